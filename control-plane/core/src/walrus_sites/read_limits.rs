//! Limits on the memory and the chain calls that concurrent reads of sites use.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
    time::Duration,
};

use moka::sync::Cache;
use parking_lot::Mutex;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};
use wcdn_proto::ObjectId;

use super::full_nodes::Priority;

/// How long a site that is not stored counts as too large. Detecting it takes dozens of chain calls.
const OVERSIZED_TTL: Duration = Duration::from_secs(10 * 60);

const MAX_OVERSIZED_SITES: u64 = 1_000;

/// Exclusive access until it is dropped.
pub(super) type Permit = OwnedMutexGuard<()>;

#[derive(Debug)]
pub(super) struct ReadLimits {
    locks: Mutex<HashMap<Scope, Weak<AsyncMutex<()>>>>,
    /// Sites that were recently found to be too large.
    pub(super) oversized: Cache<ObjectId, ()>,
}

/// A group of reads that run one at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Scope {
    /// First reads of one site, under any name. Later ones find the site stored.
    Site(ObjectId),
    /// Reads that buffer a large manifest. They never wait for another priority.
    LargeRead(Priority),
}

impl Default for ReadLimits {
    fn default() -> Self {
        let oversized =
            Cache::builder().max_capacity(MAX_OVERSIZED_SITES).time_to_live(OVERSIZED_TTL);
        Self { locks: Mutex::default(), oversized: oversized.build() }
    }
}

impl ReadLimits {
    /// Waits until all earlier permits of `scope` are dropped.
    pub(super) async fn acquire(&self, scope: Scope) -> Permit {
        let lock = {
            let mut locks = self.locks.lock();
            locks.retain(|_, lock| lock.strong_count() > 0);
            let lock = locks.get(&scope).and_then(Weak::upgrade).unwrap_or_default();
            locks.insert(scope, Arc::downgrade(&lock));
            lock
        };
        lock.lock_owned().await
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn only_reads_of_the_same_scope_wait_for_each_other() {
        let limits = ReadLimits::default();
        let try_acquire = |scope| limits.acquire(scope).now_or_never();
        let site = |byte| Scope::Site(ObjectId::from_bytes([byte; 32]));
        let [sync, update] = [Priority::Sync, Priority::Update].map(Scope::LargeRead);
        let scopes = [site(1), site(2), sync, update];
        let permits = scopes.map(|scope| try_acquire(scope).unwrap());
        assert!(scopes.iter().all(|scope| try_acquire(*scope).is_none()));
        drop(permits);
        assert!(try_acquire(site(1)).is_some());
        assert_eq!(limits.locks.lock().len(), 1);
    }
}
