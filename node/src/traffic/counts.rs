//! Request and byte counts by an arbitrary key.

use std::{
    array,
    collections::HashMap,
    hash::{BuildHasher as _, Hash},
    ops::AddAssign,
};

use foldhash::quality::RandomState;
use parking_lot::Mutex;

/// Requests, and the bytes that were sent for them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Count {
    pub(crate) requests: u64,
    pub(crate) bytes: u64,
}

/// A sharded map of counts, with one lock per shard.
#[derive(Debug)]
pub(super) struct Counts<K> {
    parts: [Mutex<HashMap<K, Count, RandomState>>; SHARDS],
    hasher: RandomState,
}

/// Number of shards. Far more than the number of contending CPUs.
pub(super) const SHARDS: usize = 64;

impl AddAssign for Count {
    fn add_assign(&mut self, more: Self) {
        self.requests = self.requests.saturating_add(more.requests);
        self.bytes = self.bytes.saturating_add(more.bytes);
    }
}

impl<K> Default for Counts<K> {
    fn default() -> Self {
        Self { parts: array::from_fn(|_| Mutex::default()), hasher: RandomState::default() }
    }
}

impl<K: Hash + Eq + Clone> Counts<K> {
    /// Adds `count` to the total for `key`.
    pub(super) fn add(&self, key: &K, count: Count) {
        let mut part = self.parts[self.shard_index(key)].lock();
        match part.get_mut(key) {
            Some(sum) => *sum += count,
            None => {
                part.insert(key.clone(), count);
            }
        }
    }

    /// Returns the shard index of a key.
    pub(super) fn shard_index(&self, key: &K) -> usize {
        usize::try_from(self.hasher.hash_one(key) % SHARDS as u64).unwrap_or_default()
    }

    /// Takes and resets all counts.
    pub(super) fn take(&self) -> impl Iterator<Item = (K, Count)> {
        self.parts.iter().flat_map(|part| std::mem::take(&mut *part.lock()))
    }
}
