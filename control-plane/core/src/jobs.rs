//! The runner of all background work in a control plane.
//!
//! A [`Job`] is a function that makes one pass over its work, and a schedule. The runner owns the loop around it: leases,
//! waiting, backoff, shutdown and status. Every failure therefore reaches `wcdn status`, `wcdn doctor`, the metrics and the
//! `job-failing` alert without further code.

mod clock;
mod counters;
mod current;
mod items;
mod job;
mod lease;
mod metrics;
mod replicas;
mod run;
mod status;

use std::sync::Arc;

use futures_util::{FutureExt as _, future::join_all};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_proto::NodeId;
use wcdn_store::{Store, jobs::FencingToken};

pub use self::{
    clock::Clock,
    current::{RetryForever, record_item, report_backlog},
    job::{Job, JobError, Next},
    status::{JobFailure, JobStatus},
};
pub(crate) use self::{
    current::{Retries, expect_within},
    items::ItemTasks,
    job::on_change,
};
use self::{lease::Timing, run::Runnable, status::StatusBoard};

/// The job runner of one control plane. Clones share its state.
#[derive(Debug, Clone)]
pub struct Jobs {
    store: Store,
    /// Identifies this process in leases and reports.
    holder: Arc<str>,
    timing: Timing,
    board: Arc<StatusBoard>,
    tasks: TaskTracker,
    shutdown: CancellationToken,
}

/// The jobs that run while this control plane holds one lease.
#[derive(Default)]
pub struct LeasedJobs {
    prerequisites: Vec<Box<dyn Runnable>>,
    jobs: Vec<Box<dyn Runnable>>,
}

impl Jobs {
    /// Creates a runner whose jobs run on `tasks` until `shutdown`.
    pub fn new(
        store: Store,
        node: &NodeId,
        tasks: TaskTracker,
        shutdown: CancellationToken,
    ) -> Self {
        let holder = format!("{node} {:016x}", rand::random::<u64>()).into();
        let board = Arc::new(StatusBoard::new(node.to_string()));
        Self { store, holder, timing: lease::TIMING, board, tasks, shutdown }
    }

    /// Starts a job that every control plane runs. A shutdown drops it at any await, unless it has [`Job::at_shutdown`].
    pub fn add<S: Send + 'static>(&self, job: Job<S>) {
        let status = self.board.register(job.name);
        self.tasks.spawn(Box::new(job).run(status, self.shutdown.clone()));
    }

    /// Starts jobs that only the holder of `lease` runs. `build` creates them each time this control plane acquires the lease.
    ///
    /// They are dropped at any await when the lease ends. Each of their write transactions must hold the fencing token.
    /// Versions run side by side during an upgrade, so the name of a lease must never change.
    pub fn add_singleton(
        &self,
        lease: &'static str,
        build: impl Fn(FencingToken, &mut LeasedJobs) + Send + Sync + 'static,
    ) {
        let runner = self.clone();
        let run_term = move |fence| {
            let mut jobs = LeasedJobs::default();
            build(fence, &mut jobs);
            runner.clone().run_leased(jobs).boxed()
        };
        self.tasks.spawn(self.clone().compete_for_lease(lease, Box::new(run_term)));
    }

    /// Runs one piece of work that a request started and that may outlive it. It has no schedule and no status.
    pub fn spawn_for_request(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(self.shutdown.clone().run_until_cancelled_owned(work));
    }

    /// Returns the clock that schedules the jobs.
    pub fn clock(&self) -> &Clock {
        &self.board.clock
    }

    /// Runs the jobs of one lease. They share a task, so that all have stopped once this future is dropped.
    async fn run_leased(self, jobs: LeasedJobs) {
        let mut statuses = Vec::new();
        for stage in [jobs.prerequisites, jobs.jobs] {
            let mut running = Vec::new();
            for job in stage {
                let status = self.board.register(job.name());
                statuses.push(status.remove_on_drop());
                running.push(job.run(status, self.shutdown.clone()));
            }
            join_all(running).await;
        }
        // Releasing the lease would make another control plane repeat the finished jobs.
        std::future::pending().await
    }
}

impl LeasedJobs {
    /// Adds a job.
    pub fn add<S: Send + 'static>(&mut self, job: Job<S>) {
        self.jobs.push(Box::new(job));
    }

    /// Adds a job that must finish before the others start.
    pub fn add_prerequisite<S: Send + 'static>(&mut self, job: Job<S>) {
        self.prerequisites.push(Box::new(job));
    }
}

#[cfg(test)]
mod tests;
