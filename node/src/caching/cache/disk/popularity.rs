//! Decides when content that streams from disk is read often enough to move into memory.
//!
//! A part is promoted once its streamed bytes exceed its size, because loading it would have been cheaper by then. Only
//! recent reads count, so a scan of a large video never evicts anything.

use std::hash::BuildHasher as _;

use parking_lot::Mutex;

use crate::entry::Key;

/// Bytes recently streamed per part, in a direct-mapped table.
#[derive(Debug)]
pub(super) struct Popularity {
    table: Mutex<Table>,
    hasher: foldhash::fast::RandomState,
    /// A part's count restarts after this many bytes of other traffic; it would not have stayed in memory for longer.
    window: u64,
}

#[derive(Debug)]
struct Table {
    /// Total bytes streamed.
    clock: u64,
    slots: Box<[Slot]>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Slot {
    hash: u64,
    last_read: u64,
    bytes: u64,
}

const SLOTS: usize = 4096;

/// The cost of a read, however small, in bytes.
const MIN_READ_COST: u64 = 256 << 10;

impl Popularity {
    /// Creates the table for a memory cache of `memory` bytes.
    pub(super) fn new(memory: u64) -> Self {
        let table = Table { clock: 0, slots: vec![Slot::default(); SLOTS].into() };
        Self { table: Mutex::new(table), hasher: Default::default(), window: memory / 2 }
    }

    /// Counts a read of `bytes` from a part of `size` bytes, and returns whether to promote the part.
    pub(super) fn record(&self, key: Key, bytes: u64, size: u64) -> bool {
        let (hash, cost) = (self.hasher.hash_one(key), bytes.max(MIN_READ_COST));
        let Table { clock, slots } = &mut *self.table.lock();
        let slot = &mut slots[usize::try_from(hash % SLOTS as u64).expect("below SLOTS")];
        let is_recent = slot.hash == hash && *clock - slot.last_read <= self.window;
        let earlier = if is_recent { slot.bytes } else { 0 };
        *clock += cost;
        *slot = Slot { hash, last_read: *clock, bytes: earlier + cost };
        earlier >= size
    }
}

#[cfg(test)]
mod tests {
    use wcdn_types::BlobId;

    use super::*;
    use crate::entry::Part;

    const MIB: u64 = 1 << 20;

    fn slice(n: u32) -> Key {
        Key { id: BlobId::from_bytes([1; 32]), part: Part::Slice(n) }
    }

    #[test]
    fn repeated_ranges_are_promoted_and_scans_larger_than_memory_are_not() {
        let popularity = Popularity::new(64 * MIB);
        let scan = |_| (0..20).any(|n| popularity.record(slice(n), 8 * MIB, 8 * MIB));
        assert!(!(0..3).any(scan));
        let reads = (1..100).find(|_| popularity.record(slice(50), MIB, 8 * MIB));
        assert_eq!(reads, Some(9));
    }
}
