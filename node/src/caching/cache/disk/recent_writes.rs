//! The objects whose writes were queued most recently. The store's index lists an object only once it is written.

use std::{
    hash::BuildHasher as _,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

use super::Object;

/// Hashes of objects, in a direct-mapped table.
#[derive(Debug)]
pub(super) struct RecentWrites {
    slots: Box<[AtomicU64]>,
    hasher: foldhash::fast::RandomState,
}

const SLOTS: usize = 4096;

impl RecentWrites {
    pub(super) fn new() -> Self {
        Self { slots: (0..SLOTS).map(|_| AtomicU64::new(0)).collect(), hasher: Default::default() }
    }

    pub(super) fn insert(&self, object: Object) {
        let (slot, hash) = self.slot(object);
        slot.store(hash, Relaxed);
    }

    pub(super) fn contains(&self, object: Object) -> bool {
        let (slot, hash) = self.slot(object);
        slot.load(Relaxed) == hash
    }

    fn slot(&self, object: Object) -> (&AtomicU64, u64) {
        let hash = self.hasher.hash_one(object);
        (&self.slots[usize::try_from(hash % SLOTS as u64).expect("below SLOTS")], hash)
    }
}
