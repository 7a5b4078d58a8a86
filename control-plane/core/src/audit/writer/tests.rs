use std::time::Duration;

use tokio::time::timeout;
use wcdn_store::audit::{
    Filter, Order,
    model::{AuditAction, AuditCategory, AuditDraft},
};

use super::*;
use crate::testing::{Backend, author, on_both};

on_both!(cancelled_caller_loses_no_entries, unacknowledged_write_is_stored_once);

fn draft(action: &'static str, name: &str) -> AuditDraft {
    AuditDraft::new_successful(
        AuditCategory::Operation,
        AuditAction::from_name_for_tests(action),
        author(name),
    )
}

async fn actions(store: &Store) -> Vec<String> {
    store
        .audit(&Filter::default(), Order::OldestAfter(0), 1_000)
        .await
        .unwrap()
        .into_iter()
        .map(|entry| entry.action)
        .collect()
}

async fn cancelled_caller_loses_no_entries(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (recorder, writer) = (Recorder::default(), Writer::new("a".to_owned()));
    recorder.note(draft("first", "ci"));
    // Somebody holds what the write needs, so that it hangs until its client hangs up.
    let mut tx = store.write().await.unwrap();
    sqlx::query("UPDATE audit_head SET seq = seq").execute(&mut *tx).await.unwrap();
    let writing = writer.write(&store, &recorder, false);
    assert!(timeout(Duration::from_millis(100), writing).await.is_err(), "it hangs");
    tx.rollback().await.unwrap();
    recorder.note(draft("second", "ci"));
    writer.write(&store, &recorder, false).await.unwrap();
    assert_eq!(actions(&store).await, ["first", "second"]);
}

async fn unacknowledged_write_is_stored_once(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (recorder, writer) = (Recorder::default(), Writer::new("a".to_owned()));
    // As if the store had answered too late: it is there, and the writer does not know.
    store.write_audit("a", 1, &[draft("first", "ci")]).await.unwrap();
    recorder.note(draft("first", "ci"));
    writer.write(&store, &recorder, false).await.unwrap();
    recorder.note(draft("second", "ci"));
    writer.write(&store, &recorder, false).await.unwrap();
    // Another start of it counts for itself.
    Writer::new("b".to_owned()).write(&store, &recorder, false).await.unwrap();
    store.write_audit("b", 1, &[draft("third", "ci")]).await.unwrap();
    assert_eq!(actions(&store).await, ["first", "second", "third"]);
}
