//! What only one may do is done by one.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::SeqCst},
};

use futures_util::FutureExt as _;
use tokio::sync::mpsc;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_store::Store;

use super::*;
use crate::{
    jobs::Job,
    testing::{Backend, TestStore, on_both},
};

on_both!(superseded_lease_cannot_write);

const SHORT: Duration = Duration::from_millis(200);

/// Outlasts a stall of the host. Leases expire by the database's clock, which a test cannot pause.
const LEASE: Duration = Duration::from_secs(6);

/// Longer than anything takes that is to happen.
const PATIENCE: Duration = Duration::from_secs(20);

async fn superseded_lease_cannot_write(on: Backend) {
    let (_fresh, store) = on.store().await;
    let first = store.take_job("a", "one", Duration::ZERO).await.unwrap().unwrap();
    let second = store.take_job("a", "two", PATIENCE).await.unwrap().unwrap();
    assert!(second.number() > first.number());
    assert!(!store.renew_job(first, PATIENCE).await.unwrap());
    assert!(store.renew_job(second, PATIENCE).await.unwrap());
    let mut tx = store.write().await.unwrap();
    assert!(matches!(first.hold(&mut tx).await, Err(StoreError::Superseded { job: "a" })));
    second.hold(&mut tx).await.unwrap();
    tx.commit().await.unwrap();
    store.leave_job(first).await.unwrap();
    if store.is_shared() {
        assert_eq!(store.take_job("a", "three", PATIENCE).await.unwrap(), None);
    }
    store.leave_job(second).await.unwrap();
    assert!(store.take_job("a", "three", PATIENCE).await.unwrap().is_some());
    assert!(store.take_job("b", "one", PATIENCE).await.unwrap().is_some());
}

/// A control plane that says when it has a turn and when it has it no longer.
struct Replica {
    store: Store,
    shutdown: CancellationToken,
    tasks: TaskTracker,
    turns: mpsc::Receiver<FencingToken>,
    /// Of all.
    working: Arc<AtomicUsize>,
}

struct Working(Arc<AtomicUsize>);

impl Drop for Working {
    fn drop(&mut self) {
        self.0.fetch_sub(1, SeqCst);
    }
}

impl Replica {
    async fn start(fresh: &TestStore, working: &Arc<AtomicUsize>) -> Self {
        let (store, tasks) = (fresh.open().await, TaskTracker::new());
        let shutdown = CancellationToken::new();
        let name = "control-plane".parse().unwrap();
        let mut jobs = Jobs::new(store.clone(), &name, tasks.clone(), shutdown.clone());
        jobs.timing = Timing { lease: LEASE, renew: SHORT, margin: 2 * SHORT };
        let (told, turns) = mpsc::channel(16);
        let count = Arc::clone(working);
        jobs.add_singleton("a", move |fence, leased| {
            assert_eq!(count.fetch_add(1, SeqCst), 0, "somebody works already");
            let working = Working(Arc::clone(&count));
            told.try_send(fence).unwrap();
            leased.add(Job::new("work", working, |_| std::future::pending::<()>().boxed()));
        });
        Self { store, shutdown, tasks, turns, working: Arc::clone(working) }
    }

    async fn has_a_turn(&mut self) -> FencingToken {
        tokio::time::timeout(PATIENCE, self.turns.recv()).await.expect("a turn").unwrap()
    }

    async fn stop(self) {
        self.shutdown.cancel();
        self.tasks.close();
        self.tasks.wait().await;
        self.store.close().await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn standby_takes_over_when_the_leader_stops() {
    let (fresh, working) = (Backend::Postgres.fresh().await, Arc::default());
    let mut first = Replica::start(&fresh, &working).await;
    let before = first.has_a_turn().await;
    let mut second = Replica::start(&fresh, &working).await;
    // Longer than the lease of one that is not renewed.
    let waited = tokio::time::timeout(LEASE + 2 * SHORT, second.turns.recv()).await;
    assert!(waited.is_err(), "two at once");
    first.stop().await;
    assert!(second.has_a_turn().await.number() > before.number());
    second.stop().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn leader_that_cannot_renew_stops_before_the_next_starts() {
    let (fresh, working) = (Backend::Postgres.fresh().await, Arc::default());
    let mut first = Replica::start(&fresh, &working).await;
    let before = first.has_a_turn().await;
    // Its connections are all in use, as if the server did not answer; another one's are not.
    let mut taken = Vec::new();
    while let Ok(tx) = first.store.write().await {
        taken.push(tx);
    }
    let mut second = Replica::start(&fresh, &working).await;
    assert!(second.has_a_turn().await.number() > before.number());
    assert_eq!(second.working.load(SeqCst), 1);
    drop(taken);
    second.stop().await;
    first.has_a_turn().await;
    first.stop().await;
}
