//! Reports a replica's failures, each until the operation that failed has succeeded.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;

use super::{Progress, SyncError};
use crate::storage_health::{StorageHealth, WriteError};

/// How long pulls must keep failing before `wcdn doctor` reports it.
const PERSISTENT_AFTER: Duration = Duration::from_secs(30);

/// The replicas whose pulls fail, by name. Clones share the list.
#[derive(Debug, Clone, Default)]
pub(crate) struct PullFailures(Arc<Mutex<BTreeMap<&'static str, PullFailure>>>);

/// The failed pulls since a replica's last successful one.
#[derive(Debug)]
struct PullFailure {
    first_at: Instant,
    latest_at: Instant,
    cause: String,
}

/// Records the results of one replica.
pub(super) struct Reporter {
    replica: &'static str,
    health: StorageHealth,
    failures: PullFailures,
    /// The write that failed during a pull. An outage does not retry it, so only a successful pull clears it.
    pull_write_error: Option<WriteError>,
}

impl PullFailures {
    /// Returns a sentence for each replica whose pulls keep failing.
    pub(crate) fn problems(&self) -> Vec<String> {
        let failures = self.0.lock();
        let persistent =
            failures.iter().filter(|(_, it)| it.latest_at - it.first_at >= PERSISTENT_AFTER);
        persistent
            .map(|(replica, it)| {
                format!("cannot copy the {replica} from the control plane: {}", it.cause)
            })
            .collect()
    }

    /// Records a failed pull. Only a new cause is logged, because pulls are retried often.
    fn add(&self, replica: &'static str, cause: &str) {
        let now = Instant::now();
        let mut failures = self.0.lock();
        let previous = failures.get(replica);
        if previous.is_none_or(|it| it.cause != cause) {
            tracing::warn!(replica, error = %cause, "cannot copy state from the control plane; retrying");
        }
        let first_at = previous.map_or(now, |it| it.first_at);
        failures.insert(replica, PullFailure { first_at, latest_at: now, cause: cause.to_owned() });
    }

    fn clear(&self, replica: &str) {
        self.0.lock().remove(replica);
    }
}

impl Reporter {
    pub(super) fn new(
        replica: &'static str,
        health: StorageHealth,
        failures: PullFailures,
    ) -> Self {
        Self { replica, health, failures, pull_write_error: None }
    }

    pub(super) fn record(
        &mut self,
        pulled: &Result<Progress, SyncError>,
        saved: &Result<(), WriteError>,
    ) {
        match pulled {
            Ok(_) => {
                self.pull_write_error = None;
                self.failures.clear(self.replica);
            }
            Err(SyncError::Storage(error)) => self.pull_write_error = Some(error.clone()),
            Err(SyncError::Failed(cause)) => self.failures.add(self.replica, cause),
            Err(SyncError::Unavailable) => {}
        }
        let write_error = saved.as_ref().err().or(self.pull_write_error.as_ref());
        self.health.set(self.replica, write_error.cloned());
    }
}
