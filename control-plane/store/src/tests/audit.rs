//! The audit log on either database.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use serde_json::json;
use wcdn_proto::audit::{AuditChain, AuditLink};

use super::*;
use crate::audit::{
    Ends, Filter, Order,
    model::{AuditAction, AuditCategory, AuditDraft},
};

on_both!(
    pruning_keeps_the_rest_of_the_audit_chain_verifiable,
    audit_entries_can_be_filtered_by_each_field,
    rejected_change_is_not_audited_as_successful,
    a_clock_that_was_set_back_turns_no_time_back,
);

fn draft(action: &'static str, name: &str) -> AuditDraft {
    let author = Author { key_id: "0123456789".to_owned(), ..Author::internal(name) };
    let done = AuditDraft::new_successful(
        AuditCategory::Operation,
        AuditAction::from_name_for_tests(action),
        author,
    );
    AuditDraft { target: "t".to_owned(), detail: json!({"a": [1, "é\"\n"]}), ..done }
}

async fn write(store: &Store, drafts: &[AuditDraft]) {
    static NUMBER: AtomicU64 = AtomicU64::new(1);
    store.write_audit("test", NUMBER.fetch_add(1, Relaxed), drafts).await.unwrap();
}

async fn oldest(store: &Store, filter: &Filter) -> Vec<wcdn_proto::audit::AuditEntry> {
    store.audit(filter, Order::OldestAfter(0), 1_000).await.unwrap()
}

async fn pruning_keeps_the_rest_of_the_audit_chain_verifiable(on: Backend) {
    let (_fresh, store) = on.store().await;
    for n in 0..5 {
        write(&store, &[draft("purge", &n.to_string()), draft("pin", "p")]).await;
    }
    let all = oldest(&store, &Filter::default()).await;
    let mut chain = AuditChain::default();
    all.iter().try_for_each(|entry| chain.follow(entry)).unwrap();
    assert_eq!((chain.first(), chain.last()), (Some(1), 10));
    let fence = turn(&store).await;
    assert!(!store.prune_audit(0, fence).await.unwrap());
    assert_eq!(oldest(&store, &Filter::default()).await.len(), 10);
    // However old: the last one says where the chain ends.
    assert!(!store.prune_audit(u64::MAX, fence).await.unwrap());
    let left = oldest(&store, &Filter::default()).await;
    assert_eq!((left.len(), left[0].seq), (2, 10));
    assert_eq!(left[0].previous, all[8].hash);
    // That it was done is written down.
    assert_eq!((left[1].action.as_str(), left[1].count), ("audit.pruned", 9));
    assert!(left[1].detail.get().starts_with("{\"beforeMs\":"), "{}", left[1].detail);
    write(&store, &[draft("purge", "later")]).await;
    let floor = AuditLink { seq: 9, hash: all[8].hash };
    let mut chain = AuditChain::after(floor);
    let left = oldest(&store, &Filter::default()).await;
    left.iter().try_for_each(|entry| chain.follow(entry)).unwrap();
    let last = AuditLink { seq: 12, hash: left[2].hash };
    let ends = async |known| store.audit_ends(known).await.unwrap();
    assert_eq!(ends(9).await, Ends { last, floor, known: Some(floor.hash) });
    assert_eq!(ends(12).await.known, Some(last.hash));
    assert_eq!((ends(8).await.known, ends(13).await.known), (None, None));
}

async fn audit_entries_can_be_filtered_by_each_field(on: Backend) {
    let (_fresh, store) = on.store().await;
    let drafts: Vec<_> = ["key.create", "key.rotate", "purge", "keys"]
        .iter()
        .map(|action| draft(action, "ci"))
        .collect();
    write(&store, &drafts).await;
    let actions = |action: &str| Filter { action: Some(action.to_owned()), ..Filter::default() };
    assert_eq!(oldest(&store, &actions("key.")).await.len(), 2);
    assert_eq!(oldest(&store, &actions("key.rotate")).await.len(), 1);
    assert_eq!(oldest(&store, &actions("key")).await.len(), 0);
    let of = |key: &str| Filter { key: Some(key.to_owned()), ..Filter::default() };
    assert_eq!(oldest(&store, &of("0123456789")).await.len(), 4);
    assert_eq!(oldest(&store, &of("ci")).await.len(), 4);
    assert_eq!(oldest(&store, &of("ci'; DROP TABLE audit; --")).await.len(), 0);
    let at = oldest(&store, &Filter::default()).await[0].at_ms;
    let since = |from_ms, until_ms| Filter { from_ms, until_ms, ..Filter::default() };
    assert_eq!(oldest(&store, &since(at, at + 1)).await.len(), 4);
    assert_eq!(oldest(&store, &since(at + 1, 0)).await.len(), 0);
    assert_eq!(oldest(&store, &since(0, at)).await.len(), 0);
    let latest = store.audit(&Filter::default(), Order::LatestBefore(u64::MAX), 2).await.unwrap();
    assert_eq!(latest.iter().map(|entry| entry.seq).collect::<Vec<_>>(), [4, 3]);
}

async fn rejected_change_is_not_audited_as_successful(on: Backend) {
    let (_fresh, store) = on.store().await;
    append(&store, vec![Action::Pin { ids: vec![blob(1)], note: String::new() }]).await;
    append(&store, vec![Action::Purge(Purge::All), Action::Barrier]).await;
    let told = oldest(&store, &Filter::default()).await;
    let actions: Vec<_> = told.iter().map(|entry| entry.action.as_str()).collect();
    assert_eq!(actions, ["pin", "barrier"]);
}

async fn a_clock_that_was_set_back_turns_no_time_back(on: Backend) {
    let (_fresh, store) = on.store().await;
    write(&store, &[draft("first", "ci")]).await;
    let later = sql(now_ms() + 3_600_000);
    sqlx::query("UPDATE audit_head SET at_ms = $1")
        .bind(later)
        .execute(&store.writer)
        .await
        .unwrap();
    write(&store, &[draft("second", "ci")]).await;
    assert_eq!(oldest(&store, &Filter::default()).await[1].at_ms, number(later));
}
