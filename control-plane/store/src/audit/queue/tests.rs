use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use wcdn_proto::audit::{AuditChain, AuditEntry};

use super::*;
use crate::{
    audit::{Filter, Order, append, append_to_chain, model::AuditAction},
    testing::{Backend, StoreExt as _, wait_for_blocked},
};

fn draft(target: &str) -> AuditDraft {
    AuditDraft::system(AuditAction::NODE_LOST, target, json!({"text": "é\"\n\0", "share": 0.1}))
}

/// Begins a transaction and records one entry in it.
async fn begin_audited(store: &Store, target: &str) -> Tx {
    let mut tx = store.write().await.unwrap();
    append(&mut tx, &[draft(target)]).await.unwrap();
    tx
}

/// Reads the whole log, and verifies its hashes, numbers and timestamps.
async fn verified_entries(store: &Store) -> Vec<AuditEntry> {
    let entries = store.audit(&Filter::default(), Order::OldestAfter(0), 10_000).await.unwrap();
    let mut chain = AuditChain::default();
    entries.iter().try_for_each(|entry| chain.follow(entry)).unwrap();
    assert!(entries.is_sorted_by_key(|entry| entry.at_ms));
    entries
}

/// Returns the targets of all entries, and checks that the webhook events have the same order and no gaps.
async fn targets(store: &Store) -> Vec<String> {
    let targets: Vec<_> = verified_entries(store).await.into_iter().map(|it| it.target).collect();
    let events = sqlx::query_as("SELECT number, subject FROM outbox ORDER BY number");
    let events: Vec<(i64, String)> = events.fetch_all(&store.readers).await.unwrap();
    assert_eq!(events, (1..).zip(targets.clone()).collect::<Vec<_>>());
    targets
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_open_transaction_blocks_neither_other_writers_nor_readers() {
    let (fresh, store) = Backend::Postgres.store().await;
    let other = fresh.open().await;
    store.run("UPDATE audit_head SET wanted = '*'").await;
    let slow = begin_audited(&store, "slow").await;
    let aborted = begin_audited(&store, "aborted").await;
    begin_audited(&other, "fast").await.commit().await.unwrap();
    assert_eq!(targets(&other).await, ["fast"]);
    aborted.rollback().await.unwrap();
    slow.commit().await.unwrap();
    // The writer stops before it chains its entry.
    store.close().await;
    assert_eq!(other.audit_ends(0).await.unwrap().last.seq, 2);
    assert_eq!(targets(&other).await, ["fast", "slow"]);
    assert_eq!(verified_entries(&other).await[1].detail.get(), draft("").detail.to_string());
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_older_control_plane_that_holds_the_head_blocks_no_writer() {
    let (fresh, store) = Backend::Postgres.store().await;
    let (older, watcher) = (fresh.open().await, fresh.open().await);
    let mut locking = older.write().await.unwrap();
    append_to_chain(&mut locking, &[draft("old")]).await.unwrap();
    begin_audited(&store, "new").await.commit().await.unwrap();
    let release = async {
        wait_for_blocked(&watcher, 1).await;
        locking.commit().await.unwrap();
    };
    let (entries, ()) = tokio::join!(verified_entries(&store), release);
    assert_eq!(entries.iter().map(|it| &it.target).collect::<Vec<_>>(), ["old", "new"]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn concurrent_replicas_chain_each_entry_once_and_in_order() {
    let (fresh, store) = Backend::Postgres.store().await;
    store.run("UPDATE audit_head SET wanted = '*'").await;
    let backlog: Vec<_> = (0..=ROWS).map(|n| draft(&format!("backlog-{n:04}"))).collect();
    let mut tx = store.write().await.unwrap();
    append(&mut tx, &backlog).await.unwrap();
    tx.commit().await.unwrap();
    let fresh = &fresh;
    join_all(["a", "b", "c"].map(|replica| async move {
        let store = fresh.open().await;
        for n in 0..10 {
            let target = format!("{replica}-{n}");
            begin_audited(&store, &target).await.commit().await.unwrap();
            let filter = Filter { target: Some(target), ..Filter::default() };
            assert_eq!(store.audit(&filter, Order::OldestAfter(0), 9).await.unwrap().len(), 1);
        }
    }))
    .await;
    let entries = verified_entries(&store).await;
    let events = store.outbox().await;
    for (prefix, count) in [("backlog-", ROWS + 1), ("a-", 10), ("b-", 10), ("c-", 10)] {
        let of_entries = entries.iter().map(|entry| entry.target.as_str());
        let of_events = events.iter().map(|event| event["data"]["id"].as_str().unwrap());
        for all in [of_entries.collect::<Vec<_>>(), of_events.collect()] {
            let own: Vec<_> = all.into_iter().filter(|it| it.starts_with(prefix)).collect();
            assert!(own.len() == count && own.is_sorted(), "{own:?}");
        }
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_new_subscription_waits_for_changes_that_did_not_see_it() {
    let (fresh, store) = Backend::Postgres.store().await;
    let other = fresh.open().await;
    let change = begin_audited(&store, "unseen").await;
    let mut subscribing = other.write().await.unwrap();
    let release = async {
        wait_for_blocked(&store, 1).await;
        change.commit().await.unwrap();
    };
    tokio::join!(lock_subscriptions(&mut subscribing), release).0.unwrap();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_entry_that_the_chain_cannot_store_fails_its_own_transaction() {
    let (_fresh, store) = Backend::Postgres.store().await;
    let incompressible: String = (0..4_000).map(|_| rand::random_range('!'..='~')).collect();
    for target in ["\0", &incompressible] {
        let mut tx = store.write().await.unwrap();
        assert!(append(&mut tx, &[draft(target)]).await.is_err());
    }
    assert!(verified_entries(&store).await.is_empty());
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_log_stays_readable_after_its_head_was_rewound() {
    let (_fresh, store) = Backend::Postgres.store().await;
    begin_audited(&store, "first").await.commit().await.unwrap();
    store.run("UPDATE audit_head SET seq = 0").await;
    begin_audited(&store, "second").await.commit().await.unwrap();
    assert!(store.chain_audit().await.is_err());
    assert_eq!(verified_entries(&store).await[0].target, "first");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn webhooks_and_alert_queries_continue_with_a_damaged_head() {
    for damage in ["UPDATE audit_head SET seq = 0", "UPDATE audit_head SET hash = ''"] {
        let (_fresh, store) = Backend::Postgres.store().await;
        let fence = store.take_job("webhooks", "test", Duration::ZERO).await.unwrap().unwrap();
        begin_audited(&store, "first").await.commit().await.unwrap();
        store.run("UPDATE audit_head SET wanted = '*'").await;
        assert!(!store.is_audit_head_damaged().await.unwrap());
        store.run(damage).await;
        begin_audited(&store, "second").await.commit().await.unwrap();
        assert!(store.is_audit_head_damaged().await.unwrap());
        assert!(store.fan_out_events(fence).await.unwrap());
        assert!(!store.fan_out_events(fence).await.unwrap(), "the event is sent only once");
        store.count_audit_entries("node.lost", Duration::ZERO, 0).await.unwrap();
        let queued = sqlx::query_scalar("SELECT target FROM audit_queue");
        let queued: Vec<String> = queued.fetch_all(&store.readers).await.unwrap();
        assert_eq!(queued, ["second"]);
    }
}
