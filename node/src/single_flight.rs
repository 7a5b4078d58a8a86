//! Request coalescing. One caller does the work; the others wait, then check whether it is done.

use std::{collections::HashMap, hash::Hash, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::{sync::OwnedMutexGuard, time::timeout};

/// A lock per key of work.
#[derive(Debug)]
pub(crate) struct SingleFlight<K> {
    permits: Mutex<HashMap<K, KeyLock>>,
    /// Maximum number of keys in progress.
    max_keys: usize,
}

/// The lock that serializes work on one key.
pub(crate) type KeyLock = Arc<tokio::sync::Mutex<()>>;

impl<K: Eq + Hash> SingleFlight<K> {
    /// Creates a table for at most `max_keys` concurrent keys.
    pub(crate) fn new(max_keys: usize) -> Self {
        Self { permits: Mutex::default(), max_keys }
    }

    /// Returns the lock for `key`, which may be held, or `None` if too many keys are in progress.
    pub(crate) fn lock_for(&self, key: K) -> Option<KeyLock> {
        let mut permits = self.permits.lock();
        if let Some(permit) = permits.get(&key) {
            return Some(Arc::clone(permit));
        }
        if permits.len() >= self.max_keys {
            permits.retain(|_, permit| Arc::strong_count(permit) > 1);
        }
        (permits.len() < self.max_keys).then(|| Arc::clone(permits.entry(key).or_default()))
    }

    /// Locks `key`. Returns `None` after `max_wait`, or if too many keys are in progress.
    pub(crate) async fn acquire(&self, key: K, max_wait: Duration) -> Option<OwnedMutexGuard<()>> {
        timeout(max_wait, self.lock_for(key)?.lock_owned()).await.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn same_key_waits_and_the_number_of_keys_is_bounded() {
        let (turns, second) = (SingleFlight::new(2), Duration::from_secs(1));
        let first = turns.acquire('a', second).await;
        assert!(first.is_some() && turns.acquire('a', second).await.is_none());
        let other = turns.acquire('b', second).await;
        assert!(other.is_some() && turns.lock_for('c').is_none());
        drop(first);
        assert!(turns.acquire('c', second).await.is_some(), "what is done makes room");
        assert!(turns.acquire('a', second).await.is_some());
    }
}
