//! Expiry, prices and balances as epochs pass.

use serde_json::json;
use wcdn_walrus::{
    Balance, BlobStatus, FullNode as Client, Headers, PublisherError, QuiltPart, SUI_COIN_TYPE,
    StorageNode,
};

use super::*;
use crate::{
    skip_epochs::{Arrival, EpochSkipper},
    standin::{
        chain::{FIRST_PRICES, STAKING_OBJECT, SYSTEM_OBJECT},
        funds::{GAS_PER_BLOB_MIST, WAL_COIN_TYPE, WALLET_ADDRESS},
    },
};

const DAY_MS: u64 = 86_400_000;

fn permanent(epochs: u32) -> StoreOptions {
    StoreOptions { epochs: Some(epochs), permanent: true, ..StoreOptions::default() }
}

async fn buy(walrus: &Walrus, body: &'static str, epochs: u32) -> Stored {
    walrus.publisher.store(body.into(), permanent(epochs)).await.unwrap()
}

fn full_node(walrus: &Walrus) -> Client {
    let http = HttpClient::new(HttpOptions::default());
    Client::new(&http, &walrus.standin.full_node_url, Headers::default())
}

fn storage_node(walrus: &Walrus) -> StorageNode {
    StorageNode::new(HttpClient::new(HttpOptions::default()), walrus.node().clone())
}

#[tokio::test]
async fn an_expired_quilt_disappears_from_every_route_and_can_be_stored_again() {
    let walrus = walrus(|_| {}).await;
    let store = async || {
        let part = QuiltPart { identifier: "a".into(), content: "a file".into(), tags: [].into() };
        walrus.publisher.store_quilt(vec![part], permanent(2)).await.unwrap()
    };
    let quilt = store().await;
    let id = quilt.blob_id();
    let routes = [
        (walrus.reads_from(), format!("/v1/blobs/{id}")),
        (walrus.reads_from(), format!("/v1/blobs/{id}/byte-range?start=0&length=1")),
        (walrus.reads_from(), format!("/v1/blobs/by-quilt-patch-id/{}", quilt.patches[0].id)),
        (walrus.reads_from(), format!("/v1/blobs/by-quilt-id/{id}/a")),
        (walrus.reads_from(), format!("/v1/quilts/{id}/patches")),
        (walrus.node(), format!("/v1/blobs/{id}/metadata")),
        (walrus.node(), format!("/v1/blobs/{id}/slivers/0/primary")),
    ];
    let assert_all = async |status: u16| {
        for (daemon, path) in &routes {
            assert_eq!(get(daemon, path, "").await.0, status, "{path}");
        }
    };
    walrus.standin.chain.change(|state| state.epoch = 35);
    assert_all(200).await;
    walrus.standin.chain.change(|state| state.epoch = 36);
    assert_all(404).await;
    let node = storage_node(&walrus);
    assert_eq!(node.status(&id).await.unwrap(), BlobStatus::Nonexistent);
    assert_eq!(node.epoch().await.unwrap(), 36);

    let again = store().await.stored;
    assert!(matches!(again, Stored::NewlyCreated { end_epoch: 38, .. }), "{again:?}");
    assert_all(200).await;
}

#[tokio::test]
async fn a_blob_lasts_until_its_longest_purchase_ends() {
    let walrus = walrus(|_| {}).await;
    let id = buy(&walrus, "both", 1).await.blob_id();
    let deletable = StoreOptions { epochs: Some(2), ..StoreOptions::default() };
    walrus.publisher.store("both".into(), deletable).await.unwrap();
    let sample = walrus.store("sample").await;
    walrus.standin.exempt_from_expiry(sample);
    assert_eq!(walrus.standin.end_epoch(&id), Some(36));

    walrus.standin.chain.change(|state| state.epoch = 35);
    let status = storage_node(&walrus).status(&id).await.unwrap();
    assert_eq!(status, BlobStatus::Deletable { is_certified: true });
    walrus.standin.chain.change(|state| state.epoch = 36);
    assert_eq!(walrus.standin.end_epoch(&id), None);
    assert!(walrus.aggregator.blob(&sample).await.is_ok());
}

#[tokio::test]
async fn epochs_advance_by_themselves_from_the_start_that_was_set() {
    let walrus = walrus(|_| {}).await;
    let started_ms = 4_000_000_000_000;
    walrus.standin.chain.set_epoch(40, started_ms);
    tokio::time::pause();
    tokio::time::advance(Duration::from_millis(2 * DAY_MS + 1)).await;
    tokio::time::resume();
    let found = full_node(&walrus).committee(&STAKING_OBJECT).await.unwrap();
    assert_eq!((found.epoch, found.epoch_duration_ms), (42, DAY_MS));
    assert_eq!(found.ends_at_ms, Some(started_ms + 3 * DAY_MS));
}

#[tokio::test]
async fn the_epoch_and_end_epochs_survive_a_restart() {
    let home = tempfile::tempdir().unwrap();
    let kept = |options: &mut StandinOptions| options.dir = Some(home.path().to_owned());
    let before = walrus(kept).await;
    let expired = buy(&before, "short", 1).await.blob_id();
    let lasting = buy(&before, "long", 5).await.blob_id();
    // Earlier versions saved only the blob itself.
    let old = before.store("old").await;
    std::fs::remove_file(home.path().join(format!("{old}.json"))).unwrap();
    before.standin.chain.change(|state| state.epoch = 36);

    let after = walrus(kept).await;
    assert_eq!(after.standin.chain.epoch(), 36);
    let ends = [expired, lasting, old].map(|id| after.standin.end_epoch(&id));
    assert_eq!(ends, [None, Some(39), Some(87)]);
    assert!(!home.path().join(expired.to_string()).exists());
    let object = |walrus: &Walrus| walrus.standin.store.lifetimes.get(&lasting).object.unwrap();
    assert_eq!(object(&after), object(&before));
    let again = buy(&after, "long", 3).await;
    assert_eq!(again, Stored::AlreadyCertified { blob: lasting, end_epoch: 39 });
}

#[tokio::test]
async fn new_prices_apply_to_purchases_and_to_the_system_object() {
    let walrus = walrus(|_| {}).await;
    let reply = ask(&walrus.standin.publisher_url, "PUT", "/_prices?storage=700&write=9", "").await;
    assert!(reply.starts_with("HTTP/1.1 200"), "{reply}");
    let stored = buy(&walrus, "one unit", 2).await;
    assert!(matches!(stored, Stored::NewlyCreated { cost: 1_409, .. }), "{stored:?}");
    let snapshot = walrus.standin.chain.snapshot();
    let state = &snapshot.ledger.walrus;
    let system = state.object(&wcdn_walrus::field_id(&SYSTEM_OBJECT, state.contract)).unwrap();
    let prices = [700_u64.to_le_bytes(), 9_u64.to_le_bytes()].concat();
    assert!(system.contents.windows(prices.len()).any(|bytes| bytes == prices.as_slice()));
}

#[tokio::test]
async fn purchases_drain_the_balances_that_the_full_node_reports() {
    let walrus = walrus(|_| {}).await;
    let node = full_node(&walrus);
    let balance = async |coin: &str| node.balance(&WALLET_ADDRESS, coin).await.unwrap();
    let cost = FIRST_PRICES.unit_cost(1);
    let unset = balance(WAL_COIN_TYPE).await.spendable;
    buy(&walrus, "first", 1).await;
    assert_eq!(balance(WAL_COIN_TYPE).await.spendable, unset - cost);

    let funds =
        json!({"wallet_frost": 500_000, "wallet_mist": GAS_PER_BLOB_MIST, "unspendable_frost": 7});
    fault(&walrus.standin.publisher_url, funds).await;
    walrus.standin.change_publisher_faults(|faults| faults.unspendable_mist = GAS_PER_BLOB_MIST);
    buy(&walrus, "second", 1).await;
    let no_gas = walrus.publisher.store("third".into(), permanent(1)).await;
    assert!(matches!(no_gas, Err(PublisherError::Internal { .. })), "{no_gas:?}");
    assert_eq!(balance(WAL_COIN_TYPE).await, Balance { spendable: 500_000 - cost, unspendable: 7 });
    assert_eq!(
        balance(SUI_COIN_TYPE).await,
        Balance { spendable: 0, unspendable: GAS_PER_BLOB_MIST }
    );
    let other = node.balance(&STAKING_OBJECT, WAL_COIN_TYPE).await.unwrap();
    assert_eq!(other, Balance::default());
}

#[tokio::test]
async fn a_step_waits_for_renewals_and_a_jump_does_not() {
    let walrus = walrus(|_| {}).await;
    let skipper = EpochSkipper::new(walrus.standin.publisher_url.clone());
    buy(&walrus, "renewed", 1).await;
    // The renewal is slow enough that a step that did not wait would come first.
    fault(&walrus.standin.publisher_url, json!({"store_ms": 200})).await;
    let (arrival, _) = tokio::join!(Box::pin(skipper.step()), Box::pin(buy(&walrus, "renewed", 3)));
    assert_eq!(arrival.unwrap(), Arrival { epoch: 35, expired: 0 });
    assert_eq!(skipper.jump(5).await.unwrap(), Arrival { epoch: 40, expired: 1 });
}
