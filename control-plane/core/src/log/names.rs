//! Background publishing of name changes that edges have not received yet.
//!
//! A caller that waits for a receipt publishes its name changes immediately. Other callers do not wait, or stop before
//! they publish. An upload wakes the publisher, and the next control plane to poll publishes the rest.

use std::time::Duration;

use futures_util::FutureExt as _;
use wcdn_store::{
    Store,
    audit::author::Author,
    files::names::NAME_BATCH_SIZE,
    log::model::{Action, Request},
};

use super::{Log, LogError};
use crate::jobs::{Job, Jobs, Next};

/// Polling interval of each control plane. Changes within one interval are published together.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of batches that one caller waits for, in case others move names faster than they are published.
const MAX_BACKLOG_BATCHES_PER_CALLER: usize = 40;

impl Log {
    pub(super) fn add_name_publisher(&self, store: &Store, jobs: &Jobs) {
        let job = Job::new("publish-names", (self.clone(), store.clone()), |(log, store)| {
            log.publish_pending_names(store).boxed()
        });
        jobs.add(
            job.every(POLL_INTERVAL).woken_by(|(log, _)| log.names.wait_for_uploads().boxed()),
        );
    }

    /// Publishes a backlog of names that callers moved, in small batches, so that the change that a caller requests next is small.
    pub(crate) async fn publish_name_backlog(&self, store: &Store) -> Result<(), LogError> {
        for _ in 0..MAX_BACKLOG_BATCHES_PER_CALLER {
            if !store.in_time(store.has_name_backlog()).await? {
                break;
            }
            self.publish_name_batch().await?;
        }
        Ok(())
    }

    /// Publishes one batch, together with the changes to the ID index, and returns the number of its names.
    pub(super) async fn publish_name_batch(&self) -> Result<u64, LogError> {
        let by = Author::internal("control-plane");
        let request = Request { action: Action::MoveNames, by, token: None };
        self.paced(self.append(request)).await.map(|change| change.ids)
    }

    async fn publish_pending_names(&self, store: &Store) -> Result<Next, LogError> {
        let announced = self.names.announced();
        let pending = store.in_time(store.count_pending_names(NAME_BATCH_SIZE)).await?;
        let mut is_drained = true;
        if pending > 0 {
            is_drained = self.publish_name_batch().await? < u64::from(NAME_BATCH_SIZE)
                || !store.in_time(store.has_caller_names()).await?;
        }
        if is_drained {
            self.names.mark_published(announced);
        }
        // After a full batch, continue without waiting for the next poll.
        Ok(Next::more_if(!is_drained || pending >= u64::from(NAME_BATCH_SIZE)))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tokio_util::{sync::CancellationToken, task::TaskTracker};
    use wcdn_gossip::frame::SigningKey;
    use wcdn_store::log::Most;

    use super::*;
    use crate::{
        log::{LogLimits, OnCommit},
        metrics::Metrics,
        testing::{Backend, StoreExt as _, on_both},
    };

    on_both!(unannounced_name_changes_are_published_without_a_stored_change);

    const MOVED: &str =
        "INSERT INTO moved_names (id, vault, name) VALUES ('1', 'photos', CAST('' AS BLOB))";

    async fn unannounced_name_changes_are_published_without_a_stored_change(on: Backend) {
        let (_fresh, store) = on.store().await;
        let (metrics, _) = Metrics::new();
        let (tasks, shutdown) = (TaskTracker::new(), CancellationToken::new());
        let key = Arc::new(SigningKey::from_seed(&[7; 32]));
        let limits = LogLimits { max_waiting: 9, most: Most { blocks: 1, pins: 1, keys: 1 } };
        let on_commit: OnCommit = Box::new(|_| {});
        let log = Log::start(store.clone(), key, limits, on_commit, metrics, shutdown, &tasks);
        let log = log.await.unwrap();
        // Whoever moved it has ended.
        store.run(MOVED).await;
        let mut heads = log.heads();
        let jobs =
            Jobs::new(store.clone(), &"test".parse().unwrap(), tasks, CancellationToken::new());
        log.add_name_publisher(&store, &jobs);
        heads.changed().await.unwrap();
        assert_eq!((log.head().seq, store.count_pending_names(9).await.unwrap()), (1, 0));
        assert!(store.unsettled(0, 9).await.unwrap().is_empty());
    }
}
