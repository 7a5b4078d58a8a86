//! Commit, rollback, fencing, the timeout and deadlock retries of write transactions.

use std::{
    future::pending,
    sync::atomic::{AtomicU32, Ordering::Relaxed},
    time::Duration,
};

use sqlx::Executor as _;
use tokio::{sync::Notify, time};

use crate::{
    Commit, Rollback, Store, StoreError, Tx,
    testing::{Backend, on_both, wait_for_blocked},
};

on_both!(
    only_a_commit_keeps_the_writes,
    a_superseded_token_stops_the_body_from_running,
    a_transaction_that_exceeds_the_timeout_is_rolled_back,
    an_unbounded_transaction_outlasts_the_timeout,
);

const INCREMENT: &str = "UPDATE origin_notes SET revision = revision + 1";

async fn counter(store: &Store) -> i64 {
    let select = sqlx::query_scalar("SELECT revision FROM origin_notes");
    select.fetch_one(&store.readers).await.unwrap()
}

/// Moves the clock past the timeout. The clock runs again afterwards, because the database uses real time.
async fn exceed_timeout(store: &Store) {
    time::pause();
    time::advance(store.location.patience() + Duration::from_secs(1)).await;
    time::resume();
}

async fn only_a_commit_keeps_the_writes(backend: Backend) {
    let (_fresh, store) = backend.store().await;
    let rolled_back = store.transaction(None, |mut tx| async move {
        tx.execute(INCREMENT).await?;
        Ok(Rollback("rolled back"))
    });
    assert_eq!(rolled_back.await.unwrap(), "rolled back");
    let attempts = &AtomicU32::new(0);
    let failed = store.transaction::<(), _>(None, |mut tx| async move {
        attempts.fetch_add(1, Relaxed);
        tx.execute(INCREMENT).await?;
        Err(StoreError::Damaged { what: "test" })
    });
    assert!(matches!(failed.await, Err(StoreError::Damaged { .. })));
    assert_eq!(attempts.load(Relaxed), 1);
    let committed = store.transaction(None, |mut tx| async {
        tx.execute(INCREMENT).await?;
        Ok(Commit(tx, "committed"))
    });
    assert_eq!(committed.await.unwrap(), "committed");
    assert_eq!(counter(&store).await, 1);
}

async fn a_superseded_token_stops_the_body_from_running(backend: Backend) {
    let (_fresh, store) = backend.store().await;
    let old = store.take_job("job", "a", Duration::ZERO).await.unwrap().unwrap();
    let new = store.take_job("job", "b", Duration::ZERO).await.unwrap().unwrap();
    let runs = AtomicU32::new(0);
    let body = |tx: Tx| async {
        runs.fetch_add(1, Relaxed);
        Ok(Commit(tx, ()))
    };
    for result in [
        store.transaction(old, body).await,
        store.log_transaction(old, |tx, _| body(tx)).await,
        store.unbounded_transaction(old, body).await,
        store.transaction_once(old, body).await,
        store.execute(old, || sqlx::query(INCREMENT)).await.map(drop),
    ] {
        assert!(matches!(result, Err(StoreError::Superseded { job: "job" })), "{result:?}");
    }
    assert_eq!(runs.load(Relaxed), 0);
    assert_eq!(store.execute(new, || sqlx::query(INCREMENT)).await.unwrap(), 1);
    assert_eq!(counter(&store).await, 1);
}

async fn a_transaction_that_exceeds_the_timeout_is_rolled_back(backend: Backend) {
    let (_fresh, store) = backend.store().await;
    let written = Notify::new();
    let stuck = store.transaction(None, |mut tx| async {
        tx.execute(INCREMENT).await?;
        written.notify_one();
        pending::<()>().await;
        Ok(Commit(tx, ()))
    });
    let (result, ()) = tokio::join!(stuck, async {
        written.notified().await;
        exceed_timeout(&store).await;
    });
    assert!(matches!(result, Err(StoreError::Overdue)), "{result:?}");
    store.execute(None, || sqlx::query(INCREMENT)).await.unwrap();
    assert_eq!(counter(&store).await, 1);
}

async fn an_unbounded_transaction_outlasts_the_timeout(backend: Backend) {
    let (_fresh, store) = backend.store().await;
    let slow = store.unbounded_transaction(None, |mut tx| async {
        exceed_timeout(&store).await;
        tx.execute(INCREMENT).await?;
        Ok(Commit(tx, ()))
    });
    slow.await.unwrap();
    assert_eq!(counter(&store).await, 1);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_deadlocked_body_runs_again_unless_it_may_run_only_once() {
    for is_retried in [true, false] {
        let (fresh, store) = Backend::Postgres.store().await;
        let other = fresh.open().await;
        // The long timeout makes PostgreSQL abort the transaction under test.
        let mut blocker = other.write().await.unwrap();
        blocker.execute("SET LOCAL deadlock_timeout = '1min'").await.unwrap();
        blocker.execute("UPDATE checkpoint SET seq = seq").await.unwrap();
        let deadlock = async {
            wait_for_blocked(&other, 1).await;
            blocker.execute("UPDATE origin_notes SET revision = revision").await.unwrap();
            blocker.commit().await.unwrap();
        };
        let attempts = AtomicU32::new(0);
        let body = |mut tx: Tx| async {
            let attempt = attempts.fetch_add(1, Relaxed) + 1;
            tx.execute(INCREMENT).await?;
            tx.execute("UPDATE checkpoint SET seq = seq").await?;
            Ok(Commit(tx, attempt))
        };
        if is_retried {
            assert!(tokio::join!(store.transaction(None, body), deadlock).0.unwrap() > 1);
        } else {
            let (result, ()) = tokio::join!(store.transaction_once(None, body), deadlock);
            assert!(result.unwrap_err().is_deadlock());
        }
        assert_eq!(counter(&store).await, i64::from(is_retried));
    }
}
