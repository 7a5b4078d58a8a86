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
pub(crate) struct TrafficCount {
    pub(crate) requests: u64,
    pub(crate) bytes: u64,
}

/// A sharded map of counts, with one lock per shard.
#[derive(Debug)]
pub(super) struct ShardedCounts<K> {
    shards: [Mutex<HashMap<K, TrafficCount, RandomState>>; SHARDS],
    hasher: RandomState,
}

/// Number of shards. Far more than the number of contending CPUs.
pub(super) const SHARDS: usize = 64;

impl AddAssign for TrafficCount {
    fn add_assign(&mut self, other: Self) {
        self.requests = self.requests.saturating_add(other.requests);
        self.bytes = self.bytes.saturating_add(other.bytes);
    }
}

impl<K> Default for ShardedCounts<K> {
    fn default() -> Self {
        Self { shards: array::from_fn(|_| Mutex::default()), hasher: RandomState::default() }
    }
}

impl<K: Hash + Eq + Clone> ShardedCounts<K> {
    /// Adds `count` to the total for `key`.
    pub(super) fn add(&self, key: &K, count: TrafficCount) {
        let mut shard = self.shards[self.shard_index(key)].lock();
        match shard.get_mut(key) {
            Some(sum) => *sum += count,
            None => {
                shard.insert(key.clone(), count);
            }
        }
    }

    /// Returns the shard index of a key.
    pub(super) fn shard_index(&self, key: &impl Hash) -> usize {
        usize::try_from(self.hasher.hash_one(key) % SHARDS as u64).unwrap_or_default()
    }

    /// Takes and resets all counts.
    pub(super) fn take_counts(&self) -> impl Iterator<Item = (K, TrafficCount)> {
        self.shards.iter().flat_map(|shard| std::mem::take(&mut *shard.lock()))
    }
}
