//! The writes that are failing on this edge. `wcdn status`, `wcdn doctor`, the log and a metric all show this one list.
//!
//! Each store retries its own writes, and records the result of the latest attempt here.

use std::{
    collections::BTreeMap,
    fmt::Display,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use parking_lot::Mutex;
use prometheus_client::{metrics::gauge::Gauge, registry::Registry};
use wcdn_types::pb::edge::v1::StorageProblem;

/// A failed write.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
#[error("cannot write to {}: {cause}", path.display())]
pub(crate) struct WriteError {
    path: PathBuf,
    cause: String,
}

/// The stores whose latest write failed, by the names that operators see. Clones share the list.
#[derive(Debug, Clone, Default)]
pub(crate) struct StorageHealth {
    failures: Arc<Mutex<BTreeMap<&'static str, WriteError>>>,
    count: Gauge,
}

impl WriteError {
    pub(crate) fn new(path: &Path, cause: &impl Display) -> Self {
        Self { path: path.to_owned(), cause: cause.to_string() }
    }

    pub(crate) fn to_wire(&self, stores: &[&str]) -> StorageProblem {
        StorageProblem {
            path: self.path.display().to_string(),
            cause: self.cause.clone(),
            stores: stores.iter().map(ToString::to_string).collect(),
        }
    }
}

impl StorageHealth {
    pub(crate) fn register(&self, registry: &mut Registry) {
        registry.register(
            "storage_problems",
            "Stores, such as the event journal or the warm index, that this edge cannot write",
            self.count.clone(),
        );
    }

    /// Records the result of a write to `path`.
    pub(crate) fn record<T>(&self, store: &'static str, path: &Path, result: &io::Result<T>) {
        self.set(store, result.as_ref().err().map(|cause| WriteError::new(path, cause)));
    }

    /// Sets or clears a store's failure. Only changes are logged, because writes are retried often.
    pub(crate) fn set(&self, store: &'static str, failure: Option<WriteError>) {
        let mut failures = self.failures.lock();
        if failures.get(store) == failure.as_ref() {
            return;
        }
        if let Some(error) = failure {
            tracing::error!(store, %error, "cannot save state to disk; serving from memory and retrying");
            failures.insert(store, error);
        } else {
            tracing::info!(store, "saving state to disk works again");
            failures.remove(store);
        }
        self.count.set(i64::try_from(failures.len()).unwrap_or(i64::MAX));
    }

    pub(crate) fn is_failing(&self, store: &str) -> bool {
        self.failures.lock().contains_key(store)
    }

    /// Returns one problem for each path and cause, because a full volume fails many stores at once.
    pub(crate) fn problems(&self) -> Vec<StorageProblem> {
        let failures = self.failures.lock();
        let mut stores_by_error = BTreeMap::<&WriteError, Vec<&str>>::new();
        for (store, error) in failures.iter() {
            stores_by_error.entry(error).or_default().push(store);
        }
        stores_by_error.iter().map(|(error, stores)| error.to_wire(stores)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stores_with_the_same_error_share_a_problem_until_they_recover() {
        let health = StorageHealth::default();
        let full = WriteError::new(Path::new("/state"), &"full");
        health.set("names", Some(full.clone()));
        health.set("hosts", Some(full.clone()));
        assert_eq!(health.problems(), [full.to_wire(&["hosts", "names"])]);
        assert_eq!(health.count.get(), 2);
        health.record("hosts", Path::new("/state"), &Ok(()));
        assert_eq!(health.problems(), [full.to_wire(&["names"])]);
        assert_eq!(health.count.get(), 1);
    }
}
