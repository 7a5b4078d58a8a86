use std::net::{IpAddr, Ipv4Addr};

use tokio::time::advance;

use super::{table::MAX_CLIENTS, *};
use crate::{config::Limits, event_log::keys::KnownKey};

fn clients(change: impl FnOnce(&mut Limits)) -> Clients {
    let mut limits = Limits::default();
    change(&mut limits);
    Clients::new(&limits)
}

/// Begins a fill that asks an origin.
fn miss(account: &Account) -> Result<(), Refusal> {
    account.charge().map(|charge| charge.spend())
}

fn v4(n: u32) -> IpAddr {
    Ipv4Addr::from(n).into()
}

#[tokio::test(start_paused = true)]
async fn clients_of_one_ipv6_network_share_an_account_and_others_do_not() {
    let clients = clients(|limits| limits.miss_burst_per_client = 1);
    let account = |address: &str| clients.account(address.parse().unwrap());
    assert!(miss(&account("2001:db8::1")).is_ok());
    assert!(miss(&account("2001:db8::ffff:2")).is_err());
    assert!(miss(&account("2001:db8:0:1::1")).is_ok());
    assert!(miss(&account("192.0.2.1")).is_ok());
    assert!(miss(&account("::ffff:192.0.2.1")).is_err(), "the same, in the other notation");
}

#[tokio::test(start_paused = true)]
async fn requests_the_node_rejects_are_not_charged_to_the_client() {
    let clients = clients(|limits| {
        (limits.misses_per_client, limits.miss_burst_per_client) = (1, 5);
        limits.misses_per_second = 1;
    });
    for n in 0..4 {
        assert!(miss(&clients.account(v4(n))).is_ok());
    }
    let account = clients.account(v4(9));
    for _ in 0..100 {
        assert!(matches!(miss(&account), Err(Refusal::Node(_))));
    }
    advance(Duration::from_secs(60)).await;
    assert_eq!((0..100).filter(|_| miss(&account).is_ok()).count(), 4);
}

#[tokio::test(start_paused = true)]
async fn a_fill_that_asked_no_origin_costs_nothing() {
    let clients = clients(|limits| limits.miss_burst_per_client = 1);
    let account = clients.account(v4(1));
    for _ in 0..10 {
        drop(account.charge().unwrap());
    }
    account.charge().unwrap().spend();
    assert!(matches!(account.charge(), Err(Refusal::Client(_))));
}

#[tokio::test(start_paused = true)]
async fn concurrent_fills_are_limited_per_client() {
    let clients = clients(|limits| limits.fills_per_client = 2);
    let account = clients.account(v4(1));
    let mut under_way = vec![account.charge().unwrap(), account.charge().unwrap()];
    assert!(matches!(account.charge(), Err(Refusal::Busy)));
    assert!(!account.may_charge() && clients.account(v4(2)).may_charge());
    assert!(clients.account(v4(2)).charge().is_ok());
    under_way.pop().unwrap().spend();
    assert!(account.may_charge() && account.charge().is_ok());
}

#[tokio::test(start_paused = true)]
async fn requests_are_limited_only_where_a_rate_is_given() {
    let free = clients(|_| {});
    let account = free.account(v4(1));
    assert!((0..10_000).all(|_| account.request(Instant::now()).is_ok()));
    let mut limits = Limits { requests_per_second_per_client: 10, ..Limits::default() };
    free.limit(&limits);
    assert_eq!((0..100).filter(|_| account.request(Instant::now()).is_ok()).count(), 20);
    limits.requests_per_second_per_client = 0;
    free.limit(&limits);
    assert!(account.request(Instant::now()).is_ok());
}

#[tokio::test(start_paused = true)]
async fn open_handles_are_counted_until_dropped() {
    let clients = clients(|_| {});
    let account = clients.account(v4(1));
    let held = [account.connect(2).unwrap(), account.connect(2).unwrap()];
    assert!(clients.account(v4(1)).connect(2).is_none());
    assert!(clients.account(v4(2)).connect(2).is_some());
    drop(held);
    assert!(account.connect(1).is_some());
    let stream = account.begin(1).unwrap();
    assert!(account.begin(1).is_none());
    drop(stream);
    assert!(account.begin(1).is_some());
}

#[tokio::test(start_paused = true)]
async fn client_table_is_bounded_and_overflow_shares_one_account() {
    let clients = clients(|limits| {
        (limits.misses_per_second, limits.miss_burst_per_client) = (0, 1);
    });
    // Twice as many as there is room for, so that every part is full.
    let many = u32::try_from(2 * MAX_CLIENTS).unwrap();
    let served = (0..many).filter(|n| miss(&clients.account(v4(*n))).is_ok()).count();
    assert_eq!(clients.len(), MAX_CLIENTS);
    assert!((MAX_CLIENTS..=MAX_CLIENTS + 64).contains(&served), "{served} had an account");
    assert!(miss(&clients.account(v4(many))).is_err(), "it shares");
    let busy = clients.account(v4(7)).connect(1);
    advance(Duration::from_secs(2)).await;
    for n in many..many + 2_000 {
        assert!(miss(&clients.account(v4(n))).is_ok());
    }
    assert!(clients.len() <= 2_001, "the idle ones went, but {} are left", clients.len());
    assert!(clients.account(v4(7)).connect(1).is_none(), "not the one that is connected");
    drop(busy);
}

fn key(n: u8, per_minute: u32) -> KnownKey {
    KnownKey { id: format!("000000000{n}").parse().unwrap(), per_minute }
}

#[tokio::test(start_paused = true)]
async fn a_key_is_limited_by_its_own_rate_or_by_that_of_all_keys() {
    let clients = clients(|limits| {
        (limits.requests_per_minute_per_key, limits.requests_per_second_per_client) = (10, 1);
    });
    let take =
        |account: &Account| (0..100).filter(|_| account.request(Instant::now()).is_ok()).count();
    assert_eq!(take(&clients.account(v4(1))), 2);
    assert_eq!(take(&clients.account_with_key(key(1, 0))), 10);
    assert_eq!(take(&clients.account_with_key(key(1, 0))), 0, "it is the same account");
    assert_eq!(take(&clients.account_with_key(key(2, 3))), 3);
    advance(Duration::from_secs(20)).await;
    assert_eq!(take(&clients.account_with_key(key(2, 3))), 1);
    // It is asked for less from now on; what it has spent stays spent.
    assert_eq!(take(&clients.account_with_key(key(2, 1))), 0);
    advance(Duration::from_secs(120)).await;
    assert_eq!(take(&clients.account_with_key(key(2, 1))), 1);
}

#[tokio::test(start_paused = true)]
async fn a_key_pays_for_misses_from_an_account_of_its_own() {
    let clients = clients(|limits| {
        (limits.requests_per_minute_per_key, limits.miss_burst_per_client) = (10, 1);
    });
    let payers = [
        clients.account(v4(1)),
        clients.account_with_key(key(1, 0)),
        clients.account_with_key(key(2, 0)),
    ];
    assert!(payers.iter().all(|account| miss(account).is_ok()));
    assert!(payers.iter().all(|account| matches!(miss(account), Err(Refusal::Client(_)))));
    assert_eq!(clients.len(), 3);
}

#[tokio::test(start_paused = true)]
async fn keys_are_limited_only_if_a_rate_is_configured() {
    let clients = clients(|_| {});
    assert!(!clients.limits_keys());
    clients.limit(&Limits { requests_per_minute_per_key: 1, ..Limits::default() });
    assert!(clients.limits_keys());
    clients.limit(&Limits::default());
    assert!(!clients.limits_keys());
}

#[tokio::test(start_paused = true)]
async fn read_ahead_is_limited_per_client_and_not_per_response() {
    let clients = clients(|_| ());
    let (account, other) = (clients.account(v4(1)), clients.account(v4(2)));
    let held = account.read_ahead(60, 100);
    assert!(held.is_some() && account.clone().read_ahead(60, 100).is_none());
    assert!(other.read_ahead(60, 100).is_some());
    drop(held);
    assert!(account.read_ahead(60, 100).is_some());
}

#[tokio::test(start_paused = true)]
async fn name_lookups_have_their_own_budget_per_client_and_edge() {
    let clients = clients(|_| ());
    let admitted = |client| {
        let account = clients.account(v4(client));
        (0..11_000).filter(|_| account.charge_lookup().inspect(Charge::spend).is_ok()).count()
    };
    assert_eq!(admitted(1), 10_000);
    assert_eq!(admitted(2), 6_000, "the edge's burst is used up");
    assert!(miss(&clients.account(v4(1))).is_ok());
    advance(Duration::from_secs(1)).await;
    assert_eq!(admitted(1), 500);
}
