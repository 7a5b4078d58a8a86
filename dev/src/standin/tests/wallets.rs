//! The main wallet, and its refills of the paying wallet.

use serde_json::json;
use wcdn_walrus::{FullNode as Client, Headers, PublisherError, SUI_COIN_TYPE};

use super::*;
use crate::standin::funds::{MAIN_WALLET_ADDRESS, WAL_COIN_TYPE, WALLET_ADDRESS};

/// A thousandth of a WAL or of a SUI.
const MILLI: u64 = 1_000_000;

/// The main wallet's WAL and SUI, and then the paying wallet's, in thousandths.
type Balances = [u64; 4];

fn fund(walrus: &Walrus, balances: Balances) {
    let [main_frost, main_mist, frost, mist] = balances.map(|amount| amount * MILLI);
    walrus.standin.change_publisher_faults(|faults| {
        faults.main_wallet_frost = main_frost;
        faults.main_wallet_mist = main_mist;
        faults.wallet_frost = Some(frost);
        faults.wallet_mist = Some(mist);
    });
}

async fn balances(walrus: &Walrus) -> Vec<u64> {
    let http = HttpClient::new(HttpOptions::default());
    let node = Client::new(&http, &walrus.standin.full_node_url, Headers::default());
    let mut balances = Vec::new();
    for owner in [MAIN_WALLET_ADDRESS, WALLET_ADDRESS] {
        for coin in [WAL_COIN_TYPE, SUI_COIN_TYPE] {
            balances.push(node.balance(&owner, coin).await.unwrap().spendable / MILLI);
        }
    }
    balances
}

#[tokio::test]
async fn the_main_wallet_sends_only_whole_refills_and_pays_their_gas() {
    let walrus = walrus(|_| {}).await;
    for (case, before, after) in [
        ("at the threshold", [20_000, 15_000, 6_000, 6_000], [20_000, 15_000, 6_000, 6_000]),
        ("just below it", [20_000, 15_000, 5_999, 5_999], [14_000, 14_480, 11_999, 6_499]),
        ("a new publisher", [20_000, 15_000, 0, 0], [14_000, 8_870, 6_000, 6_000]),
        ("exactly one refill", [6_000, 10, 50, 100], [0, 0, 6_050, 100]),
        ("less than a refill", [5_999, 509, 50, 100], [5_999, 509, 50, 100]),
        ("no gas", [100_000, 9, 50, 100], [100_000, 9, 50, 100]),
        ("a SUI refill takes the gas", [6_000, 510, 50, 100], [6_000, 0, 50, 600]),
    ] {
        fund(&walrus, before);
        assert_eq!(balances(&walrus).await, after, "{case}");
    }
}

#[tokio::test]
async fn only_the_paying_wallet_buys_storage() {
    let walrus = walrus(|_| {}).await;
    let store = async || walrus.publisher.store("blob".into(), StoreOptions::default()).await;
    fund(&walrus, [5_999, 100, 0, 6_000]);
    let unpaid = store().await;
    assert!(matches!(unpaid, Err(PublisherError::Internal { .. })), "{unpaid:?}");
    walrus.standin.change_publisher_faults(|faults| faults.main_wallet_frost += MILLI);
    store().await.unwrap();
    assert_eq!(balances(&walrus).await, [0, 90, 5_999, 5_990]);
}

#[tokio::test]
async fn an_interval_allows_one_refill_of_each_coin_per_round() {
    let walrus = walrus(|_| {}).await;
    let interval = Duration::from_secs(3_600);
    let wait = async |rounds: u32| {
        tokio::time::pause();
        tokio::time::advance(interval * rounds).await;
        tokio::time::resume();
    };
    fault(&walrus.standin.publisher_url, json!({"refill_interval_ms": 3_600_000})).await;
    // Rounds before the funds arrive must not count.
    wait(5).await;
    fund(&walrus, [20_000, 15_000, 0, 0]);
    assert_eq!(balances(&walrus).await, [20_000, 15_000, 0, 0]);
    wait(2).await;
    assert_eq!(balances(&walrus).await, [14_000, 13_970, 6_000, 1_000]);
}
