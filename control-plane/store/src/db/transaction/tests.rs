//! Concurrent file changes on PostgreSQL.

use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use futures_util::future::join_all;
use sqlx::Executor as _;

use super::*;
use crate::{
    Store,
    audit::author::Author,
    files::{FileChange, model::FileId},
    testing::{Backend, add_file, add_vault, wait_for_blocked},
};

async fn move_file(store: &Store, file: &FileId, to: &VaultId) {
    let change = FileChange { vault: Some(to.clone()), ..FileChange::default() };
    store.update_file(file, 0, change, &Author::internal("test")).await.unwrap().unwrap();
}

/// Asserts that each vault's counters match its files, which have 10 bytes each.
async fn assert_counters_match(store: &Store) {
    let rows: Vec<(i64, i64, i64)> = sqlx::query_as(
        "SELECT v.files, v.bytes, (SELECT COUNT(*) FROM files f WHERE f.vault = v.id) \
         FROM vaults v",
    )
    .fetch_all(&store.readers)
    .await
    .unwrap();
    for (files, bytes, actual) in rows {
        assert_eq!((files, bytes), (actual, actual * 10));
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn opposite_moves_take_their_locks_in_the_same_order() {
    let (fresh, store) = Backend::Postgres.store().await;
    let other = fresh.open().await;
    let vaults = [add_vault(&store, "a").await, add_vault(&store, "b").await];
    let mut blocker = other.write().await.unwrap();
    let first: String = sqlx::query_scalar("SELECT id FROM vaults ORDER BY id LIMIT 1")
        .fetch_one(&mut *blocker)
        .await
        .unwrap();
    let [low, high] = if vaults[0].as_str() == first { [0, 1] } else { [1, 0] }.map(|n| &vaults[n]);
    let (up, down) =
        (add_file(&store, low, "up", 1).await, add_file(&store, high, "down", 2).await);
    let lock = "SELECT id FROM vaults WHERE id = $1 FOR UPDATE NOWAIT";
    sqlx::query(lock).bind(low.as_str()).execute(&mut *blocker).await.unwrap();
    let release = async {
        wait_for_blocked(&other, 2).await;
        // Both moves wait for the first vault, and neither holds the second.
        sqlx::query(lock).bind(high.as_str()).execute(&mut *blocker).await.unwrap();
        blocker.commit().await.unwrap();
    };
    tokio::join!(move_file(&store, &up, high), move_file(&store, &down, low), release);
    assert_eq!(store.file(&up).await.unwrap().unwrap().vault, *high);
    assert_eq!(store.file(&down).await.unwrap().unwrap().vault, *low);
    assert_counters_match(&store).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_file_that_moves_during_the_wait_is_locked_in_its_new_vault() {
    let (fresh, store) = Backend::Postgres.store().await;
    let other = fresh.open().await;
    let (old, new) = (add_vault(&store, "old").await, add_vault(&store, "new").await);
    let file = add_file(&store, &old, "a", 1).await;
    let mut mover = other.write().await.unwrap();
    mover.execute("UPDATE vaults SET files = files").await.unwrap();
    let update = sqlx::query("UPDATE files SET vault = $1").bind(new.as_str());
    update.execute(&mut *mover).await.unwrap();
    let (mut tx, files) = (store.write().await.unwrap(), [file.to_string()]);
    let release = async {
        wait_for_blocked(&other, 1).await;
        mover.commit().await.unwrap();
    };
    tokio::join!(lock_vaults_of_files(&mut tx, &files, None), release).0.unwrap();
    let unlocked: Vec<String> = sqlx::query_scalar("SELECT id FROM vaults FOR UPDATE SKIP LOCKED")
        .fetch_all(&other.writer)
        .await
        .unwrap();
    assert_eq!(unlocked, [old.to_string()]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn concurrent_moves_keep_the_vault_counters_exact() {
    let (fresh, store) = Backend::Postgres.store().await;
    let (mut vaults, mut files) = (Vec::new(), Vec::new());
    for (n, name) in (0..).zip(["a", "b", "c"]) {
        let vault = add_vault(&store, name).await;
        files.push(add_file(&store, &vault, name, n).await);
        vaults.push(vault);
    }
    let (fresh, vaults, files) = (&fresh, &vaults, &files);
    join_all((0..4).map(|mover| async move {
        let store = fresh.open().await;
        for round in 0..12 {
            move_file(&store, &files[(round + mover / 2) % 3], &vaults[(round / 2 + mover) % 3])
                .await;
        }
    }))
    .await;
    assert_counters_match(&store).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_deadlocked_transaction_is_retried_and_other_errors_are_not() {
    let (fresh, store) = Backend::Postgres.store().await;
    let other = fresh.open().await;
    let vault = add_vault(&store, "a").await;
    let file = add_file(&store, &vault, "a", 1).await;
    // This transaction breaks the lock order. Its long timeout makes PostgreSQL abort the other one.
    let mut blocker = other.write().await.unwrap();
    blocker.execute("SET LOCAL deadlock_timeout = '1min'").await.unwrap();
    blocker.execute("LOCK TABLE audit_queue").await.unwrap();
    let deadlock = async {
        wait_for_blocked(&other, 1).await;
        blocker.execute("UPDATE vaults SET files = files").await.unwrap();
        blocker.commit().await.unwrap();
    };
    let by = Author::internal("test");
    tokio::join!(store.set_trashed(&file, true, &by), deadlock).0.unwrap().unwrap();
    assert!(store.file(&file).await.unwrap().unwrap().trashed_at_ms > 0);

    let attempts = AtomicU32::new(0);
    let failing = || async {
        attempts.fetch_add(1, Relaxed);
        Err::<(), _>(StoreError::Overdue)
    };
    assert!(retry_deadlocks(failing).await.is_err());
    assert_eq!(attempts.into_inner(), 1);
}
