//! Keeps vaults in step with the blobs that a Sui address owns.
//!
//! ```text
//! scan of all objects ──┐
//!                       ├─► objects in the database ─► check the sender ─► add, refresh or trash files
//! feed of changes ──────┘
//! ```
//!
//! - `reader`: finds the objects that are new, have changed or have left
//! - `batch`: decides what becomes of the objects that are due
//! - `worker`: runs both for one follow, and reports its status

mod batch;
pub mod ops;
mod reader;
mod worker;

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use wcdn_store::{
    Store, StoreError,
    follows::model::{Follow, FollowId},
    jobs::FencingToken,
};

use self::worker::Worker;
use crate::{
    committee::CommitteeTracker,
    imports::{ChainReader, Importer},
    jobs::{Clock, ItemTasks, Job, Jobs, Next},
    walrus_sites::full_nodes::PoolError,
};

/// Interval at which the list of follows is read, and workers that are due are started.
const TICK: Duration = Duration::from_secs(2);

const MAX_RUNNING_WORKERS: usize = 8;

/// Running workers compete for the full node's rate limit, so this also bounds a tenant's share of it.
const MAX_RUNNING_WORKERS_PER_TENANT: usize = 2;

const MIN_POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The polls of all follows together use one call in this many of the full node's rate limit.
const POLL_SHARE_DIVISOR: u64 = 4;

const NO_FULL_NODE: &str =
    "this deployment has no Sui full node; an operator must set walrus.full_node";

/// What the workers share while this control plane holds the lease.
struct Context {
    store: Store,
    importer: Importer,
    committees: CommitteeTracker,
    clock: Clock,
    fence: FencingToken,
}

/// The reason why a worker stopped before it had caught up.
#[derive(Debug, thiserror::Error)]
enum FollowError {
    #[error("the follow was changed or stopped")]
    Outdated,
    /// The text is for the vault's owner.
    #[error("{0}")]
    Blocked(String),
    #[error(transparent)]
    Chain(#[from] PoolError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Gives each follow a worker. A large address therefore delays no other.
struct Scheduler {
    context: Arc<Context>,
    waiting: HashMap<FollowId, Box<Worker>>,
    running: ItemTasks<FollowId, Box<Worker>>,
}

/// Adds the job that follows addresses. It runs on one control plane at a time.
pub fn add_jobs(store: &Store, importer: &Importer, committees: &CommitteeTracker, jobs: &Jobs) {
    let store = store.clone();
    let importer = importer.clone();
    let committees = committees.clone();
    let clock = jobs.clock().clone();
    jobs.add_singleton("following", move |fence, leased| {
        let context = Arc::new(Context {
            store: store.clone(),
            importer: importer.clone(),
            committees: committees.clone(),
            clock: clock.clone(),
            fence,
        });
        let scheduler =
            Scheduler { context, waiting: HashMap::new(), running: ItemTasks::default() };
        leased.add(Job::new("follow-wallets", scheduler, |it| it.run_pass().boxed()).every(TICK));
    });
}

impl Scheduler {
    async fn run_pass(&mut self) -> Result<Next, StoreError> {
        let context = Arc::clone(&self.context);
        let store = &context.store;
        self.waiting.extend(self.running.collect_finished());
        let follows = store.in_time(store.follows()).await?;
        self.start_due_workers(follows);
        let ended = store.in_time(store.ended_follow()).await?;
        // A worker that is still running could add objects after the last ones were deleted.
        let Some(ended) = ended.filter(|id| !self.running.is_running(id)) else {
            return Ok(Next::Idle);
        };
        store.prune_follow(context.fence, &ended).await?;
        if let Some(worker) = self.waiting.remove(&ended) {
            worker.clear_failure();
        }
        Ok(Next::More)
    }

    /// Starts the workers that have waited longest.
    fn start_due_workers(&mut self, follows: Vec<Follow>) {
        let now = self.context.clock.now();
        let rate = self.context.importer.chain().map_or(1, ChainReader::calls_per_second);
        let poll_interval = poll_interval(follows.len(), rate);
        let (running, mut due): (Vec<Follow>, Vec<Follow>) =
            follows.into_iter().partition(|follow| self.running.is_running(&follow.id));
        let due_at = |follow: &Follow| self.waiting.get(&follow.id)?.due_at(follow);
        due.retain(|follow| due_at(follow).is_none_or(|at| at <= now));
        due.sort_by_key(due_at);
        let mut owners = Vec::from_iter(running.into_iter().map(|follow| follow.owner));
        for follow in due {
            if !may_start(&owners, &follow.owner) {
                continue;
            }
            owners.push(follow.owner.clone());
            let worker = self.waiting.remove(&follow.id);
            let mut worker = worker.unwrap_or_else(|| Box::new(Worker::new(&follow)));
            let context = Arc::clone(&self.context);
            self.running.start(follow.id.clone(), async move {
                Box::pin(worker.run(&context, &follow, poll_interval)).await;
                worker
            });
        }
    }
}

/// Returns whether a worker of `owner` may start. `running` has the owner of each running worker.
fn may_start(running: &[String], owner: &str) -> bool {
    let own = running.iter().filter(|other| *other == owner).count();
    running.len() < MAX_RUNNING_WORKERS
        && (owner.is_empty() || own < MAX_RUNNING_WORKERS_PER_TENANT)
}

fn poll_interval(follows: usize, calls_per_second: u32) -> Duration {
    let seconds = follows as u64 * POLL_SHARE_DIVISOR / u64::from(calls_per_second);
    Duration::from_secs(seconds).max(MIN_POLL_INTERVAL)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_cannot_take_every_worker() {
        let running = |owner: &str, count: usize| vec![owner.to_owned(); count];
        assert!(may_start(&running("ann", 1), "ann"));
        assert!(!may_start(&running("ann", 2), "ann"));
        assert!(may_start(&running("ann", 2), "bob"));
        assert!(may_start(&running("", 7), ""));
        assert!(!may_start(&running("", 8), "bob"));
    }
}
