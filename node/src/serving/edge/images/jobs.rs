//! A bounded set of running jobs, with one job per variant.

use std::sync::Arc;

use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_daemon::fair::{Capacity, FairSemaphore, OwnerKey};

use crate::{
    content::ServedFrom,
    edge::error::ServeError,
    entry::{Entry, item::ItemKey},
    single_flight::{Flight, SingleFlight},
};

/// A variant and where it came from. `None` means that the URL must be resolved again: the file is served unchanged, or
/// it is no longer pending.
pub(in crate::edge) type JobResult = Result<Option<(Arc<Entry>, ServedFrom)>, ServeError>;

/// Jobs that outlive their requests, so that a client cannot stall or kill a worker.
#[derive(Debug)]
pub(in crate::edge) struct Jobs {
    flights: SingleFlight<ItemKey, JobResult>,
    /// Reserves part of the capacity for owners with few jobs.
    shares: FairSemaphore,
    tasks: TaskTracker,
    shutdown: CancellationToken,
}

impl Jobs {
    pub(super) fn new(capacity: usize, tasks: TaskTracker, shutdown: CancellationToken) -> Self {
        let shares = FairSemaphore::new(Capacity::of_total(capacity));
        Self { flights: SingleFlight::new(capacity), shares, tasks, shutdown }
    }

    /// Joins the job for `key`, or starts the one that `create` returns. Returns `None` if the owner's share is full.
    pub(in crate::edge) fn join<F: Future<Output = JobResult> + Send + 'static>(
        &self,
        key: ItemKey,
        owner: OwnerKey,
        create: impl FnOnce() -> Result<F, ServeError>,
    ) -> Result<Option<Flight<JobResult>>, ServeError> {
        let mut flights = self.flights.lock();
        if let Some(flight) = flights.join(&key) {
            return Ok(Some(flight));
        }
        let Some(share) = self.shares.try_acquire(owner) else { return Ok(None) };
        let job = Box::pin(create()?);
        let Some((flight, leader)) = flights.start(key, ()) else { return Ok(None) };
        self.tasks.spawn(self.shutdown.clone().run_until_cancelled_owned(async move {
            let result = job.await;
            drop(share);
            leader.finish(result);
        }));
        Ok(Some(flight))
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use wcdn_types::BlobId;

    use super::*;

    #[tokio::test]
    async fn one_owner_cannot_fill_the_queue_and_can_still_join_running_jobs() {
        let jobs = Jobs::new(8, TaskTracker::new(), CancellationToken::new());
        let is_accepted = |blob: u8, owner: &str| {
            let key = ItemKey::pending(BlobId::from_bytes([blob; 32]), None);
            jobs.join(key, OwnerKey::new(owner), || Ok(pending::<JobResult>())).unwrap().is_some()
        };
        assert_eq!((0..20).filter(|blob| is_accepted(*blob, "busy")).count(), 6);
        assert!(is_accepted(0, "busy"));
        assert!(is_accepted(30, "quiet"));
    }
}
