//! The one loop that keeps an edge's copies of control plane state up to date.
//!
//! To replicate a new kind of state, implement [`Replica`] and start it in `node::follow::replicas`. The replica knows its
//! version, its messages and its storage. [`run`] decides when to pull, retries, and reports failures.
//!
//! The driver does not hand state to a new edge, because that copy must be one cut of all kinds under one signed log position. Add
//! a field for the new kind to `EdgeState`, fill it in `peer_server::state`, and apply it in `bootstrap::import`.
//!
//! A replica never confirms an event. An event invalidates the affected entries and is journaled before it is confirmed, so a replica
//! that lags or cannot be saved lacks entries, and never has revoked ones.

mod report;
#[cfg(test)]
mod tests;

use std::time::Duration;

use tokio::{
    sync::Notify,
    time::{sleep, timeout},
};
use wcdn_types::Backoff;

pub(crate) use self::report::PullFailures;
use self::report::Reporter;
use crate::storage_health::{StorageHealth, WriteError};

/// Minimum pause after a failure, even if changes keep arriving.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(100);

/// Backoff after a failed write.
const STORAGE_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

/// One kind of state that an edge copies from the control plane.
pub(crate) trait Replica: Send + Sync {
    /// The name that operators see in logs and storage problems.
    const NAME: &'static str;
    const SCHEDULE: Schedule;

    /// Returns the signal that is notified when there may be something to pull, or a session has started.
    fn changed(&self) -> &Notify;

    /// Fetches the changes since the replica's version, and applies them.
    fn pull(&mut self) -> impl Future<Output = Result<Progress, SyncError>> + Send;

    /// Writes the changes that are only in memory. It runs after every pull, even a failed one, so it must keep them until a write
    /// succeeds. A replica needs none if it applies changes on disk, or if it is part of the name cache's checkpoint.
    fn save(&mut self) -> impl Future<Output = Result<(), WriteError>> + Send {
        async { Ok(()) }
    }
}

/// The timing of a replica's pulls.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Schedule {
    /// Minimum pause after a pull, so that a burst of changes shares few calls.
    pub(crate) min_interval: Duration,
    /// Further pause if no change is announced.
    pub(crate) idle_interval: Duration,
    /// Further pause after a failed pull. A change ends it.
    pub(crate) backoff: Backoff,
    /// Whether a pull is useless while the disk fails. A change then does not end the backoff after a failed write.
    pub(crate) pull_needs_disk: bool,
}

/// The state of a replica after a pull.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    /// Nothing is left until the next change.
    Current,
    /// More work is ready.
    Behind,
}

/// The reason that a replica is not up to date.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SyncError {
    /// No control plane is connected, new enough and caught up. It is not logged, because sessions report outages.
    #[error("no control plane can supply the data")]
    Unavailable,
    #[error("{0}")]
    Failed(String),
    #[error(transparent)]
    Storage(#[from] WriteError),
}

/// Keeps a replica up to date. Never returns.
pub(crate) async fn run<R: Replica>(mut replica: R, health: StorageHealth, failures: PullFailures) {
    let mut pacer = Pacer::new(R::SCHEDULE);
    let mut reporter = Reporter::new(R::NAME, health, failures);
    loop {
        let pulled = Box::pin(replica.pull()).await;
        let saved = replica.save().await;
        reporter.record(&pulled, &saved);
        let result = saved.map_err(SyncError::from).and(pulled);
        let pause = pacer.pause_after(&result);
        sleep(pause.fixed).await;
        let _has_changed = timeout(pause.until_change, replica.changed().notified()).await.is_ok();
    }
}

/// The wait between two pulls.
struct Pause {
    fixed: Duration,
    /// The rest of the wait, which a change ends.
    until_change: Duration,
}

/// Chooses the pauses of one replica.
struct Pacer {
    schedule: Schedule,
    source_backoff: Backoff,
    storage_backoff: Backoff,
}

impl Pacer {
    fn new(schedule: Schedule) -> Self {
        Self { schedule, source_backoff: schedule.backoff, storage_backoff: STORAGE_BACKOFF }
    }

    fn pause_after(&mut self, result: &Result<Progress, SyncError>) -> Pause {
        let Schedule { min_interval, idle_interval, pull_needs_disk, .. } = self.schedule;
        let retry_delay = min_interval.max(MIN_RETRY_DELAY);
        if result.is_ok() {
            *self = Self::new(self.schedule);
        }
        let (fixed, until_change) = match result {
            Ok(Progress::Current) => (min_interval, idle_interval),
            Ok(Progress::Behind) => (min_interval, Duration::ZERO),
            Err(SyncError::Storage(_)) if pull_needs_disk => {
                (self.storage_backoff.next_delay(), Duration::ZERO)
            }
            Err(SyncError::Storage(_)) => (retry_delay, self.storage_backoff.next_delay()),
            Err(SyncError::Unavailable | SyncError::Failed(_)) => {
                (retry_delay, self.source_backoff.next_delay())
            }
        };
        Pause { fixed, until_change }
    }
}
