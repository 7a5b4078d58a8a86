//! The blobs that this region keeps warm, and the disk space that this edge reserves for them.
//!
//! A blob takes 8 bytes: a 56-bit keyed hash of its ID, and flags. The IDs are in the warm index on disk. The set
//! gives viewers no access and identifies no content, so a collision cannot cause a wrong response.

use std::{hash::BuildHasher as _, mem};

use parking_lot::{Condvar, Mutex};
use wcdn_types::BlobId;

/// The warm blobs of this region.
#[derive(Debug, Default)]
pub(crate) struct WarmSet {
    table: Mutex<Table>,
    loaded: Condvar,
}

#[derive(Debug, Default)]
struct Table {
    /// Sorted entries. There are no buckets until the first blob is added.
    buckets: Vec<Vec<u64>>,
    hasher: foldhash::quality::RandomState,
    /// The disk space of operators' pins, which take priority.
    pinned_bytes: u64,
    /// The disk space of all reservations. Only the end of a sweep lowers it.
    reserved_bytes: u64,
    /// The disk space of the entries that are [`COUNTED`].
    counted_bytes: u64,
    is_loading: bool,
    has_changed: bool,
}

const BUCKETS: usize = 1 << 10;

const FLAGS: u64 = 0xff;
/// The disk must not evict the blob. New entries have this flag, so that a restart loses nothing.
const PROTECTED: u64 = 1;
/// The blob is included in `reserved_bytes`.
const RESERVED: u64 = 1 << 1;
/// The blob was in the index at some time since the sweep began.
const LISTED: u64 = 1 << 2;
/// The sweep has counted the blob's reservation. Several vaults can list one blob.
const COUNTED: u64 = 1 << 3;
/// The last fetch failed.
const FAILED: u64 = 1 << 4;
/// Viewers read the blob from its keepers in slices.
const LARGE: u64 = 1 << 5;

impl WarmSet {
    /// Returns whether a blob is kept warm. While a saved set is loading, any blob may be.
    pub(crate) fn contains(&self, id: &BlobId) -> bool {
        let mut table = self.table.lock();
        table.entry(id).is_some() || table.is_loading && !table.buckets.is_empty()
    }

    /// Returns whether a blob is warm, and too large to copy from a keeper before a response starts.
    pub(crate) fn is_large(&self, id: &BlobId) -> bool {
        self.table.lock().has(id, LARGE)
    }

    /// Returns whether the last fetch of a blob failed.
    pub(crate) fn has_failed(&self, id: &BlobId) -> bool {
        self.table.lock().has(id, FAILED)
    }

    /// Returns whether the disk must not evict a blob.
    pub(crate) fn is_protected(&self, id: &BlobId) -> bool {
        self.table.lock().has(id, PROTECTED)
    }

    /// Blocks the thread while the set is loading.
    pub(crate) fn block_until_loaded(&self) {
        self.loaded.wait_while(&mut self.table.lock(), |table| table.is_loading);
    }

    /// Sets whether the saved set is loading. The caller must limit the duration.
    pub(crate) fn set_loading(&self, is_loading: bool) {
        self.table.lock().is_loading = is_loading;
        self.loaded.notify_all();
    }

    /// Adds a blob, or confirms that it is still in the index.
    pub(crate) fn insert(&self, id: &BlobId, is_large: bool) {
        let flags = if is_large { LISTED | LARGE } else { LISTED };
        let mut table = self.table.lock();
        table.buckets.resize_with(BUCKETS, Vec::new);
        let (bucket, hash) = table.locate(id);
        let bucket = &mut table.buckets[bucket];
        match search(bucket, hash) {
            Ok(at) => bucket[at] |= flags,
            Err(at) => {
                if bucket.len() == bucket.capacity() {
                    // Doubling would leave a third of the memory unused.
                    bucket.reserve_exact(bucket.len() / 8 + 4);
                }
                bucket.insert(at, hash | flags | PROTECTED);
            }
        }
    }

    /// Returns whether a blob has a reservation, or one of `cost` bytes would fit in `capacity`.
    pub(crate) fn fits(&self, id: &BlobId, cost: u64, capacity: u64) -> bool {
        let mut table = self.table.lock();
        table.has(id, RESERVED) || table.fits(table.reserved_bytes, cost, capacity)
    }

    /// Reserves `cost` bytes for a blob, or renews its reservation. A blob that does not fit becomes evictable.
    pub(crate) fn reserve(&self, id: &BlobId, cost: u64, capacity: u64) -> bool {
        let mut table = self.table.lock();
        let Some(entry) = table.entry(id).copied() else { return false };
        if entry & COUNTED != 0 {
            return true;
        }
        // A new blob gets only free space, so it never displaces one that the sweep has not reached yet.
        let is_new = entry & RESERVED == 0;
        let used = if is_new { table.reserved_bytes } else { table.counted_bytes };
        let fits = table.fits(used, cost, capacity);
        table.set(id, PROTECTED | RESERVED | COUNTED, fits);
        if fits {
            table.counted_bytes += cost;
        }
        if fits && is_new {
            table.reserved_bytes += cost;
        }
        fits
    }

    /// Lets the disk evict a blob. The next sweep frees its reservation.
    pub(crate) fn release(&self, id: &BlobId) {
        let mut table = self.table.lock();
        let was_reserved = table.has(id, RESERVED);
        table.has_changed |= was_reserved;
        table.set(id, PROTECTED | RESERVED | COUNTED, false);
    }

    /// Returns whether a blob has a reservation.
    pub(crate) fn is_reserved(&self, id: &BlobId) -> bool {
        self.table.lock().has(id, RESERVED)
    }

    /// Records the result of a fetch.
    pub(crate) fn set_failed(&self, id: &BlobId, has_failed: bool) {
        let mut table = self.table.lock();
        table.set(id, FAILED, has_failed);
        table.has_changed = true;
    }

    /// Records the disk space that pins use.
    pub(crate) fn set_pinned_bytes(&self, bytes: u64) {
        let mut table = self.table.lock();
        let previous = mem::replace(&mut table.pinned_bytes, bytes);
        table.has_changed |= previous != bytes;
    }

    /// Starts a pass over the index, which must insert every blob, and renew or release every reservation.
    pub(crate) fn begin_sweep(&self) {
        let mut table = self.table.lock();
        table.counted_bytes = 0;
        table.buckets.iter_mut().flatten().for_each(|entry| *entry &= !(LISTED | COUNTED));
    }

    /// Removes the blobs that the sweep did not list, and frees the space that it did not renew.
    pub(crate) fn finish_sweep(&self) {
        let mut table = self.table.lock();
        for bucket in &mut table.buckets {
            bucket.retain(|entry| entry & LISTED != 0);
            bucket.shrink_to(bucket.len() * 2);
        }
        // Blobs that did not fit may fit now.
        let has_freed_space = table.counted_bytes < table.reserved_bytes;
        table.has_changed |= has_freed_space;
        table.reserved_bytes = table.counted_bytes;
    }

    /// Requests a sweep if any of these blobs is warm.
    pub(crate) fn recheck(&self, ids: &[BlobId]) {
        if ids.iter().any(|id| self.contains(id)) {
            self.recheck_all();
        }
    }

    /// Requests a sweep.
    pub(crate) fn recheck_all(&self) {
        self.table.lock().has_changed = true;
    }

    /// Returns whether a sweep was requested since the last call.
    pub(crate) fn take_change(&self) -> bool {
        mem::take(&mut self.table.lock().has_changed)
    }
}

impl Table {
    /// Returns the bucket and the hash of a blob.
    fn locate(&self, id: &BlobId) -> (usize, u64) {
        let hash = self.hasher.hash_one(id);
        let [low, high, ..] = hash.to_le_bytes();
        (usize::from(u16::from_le_bytes([low, high])) % BUCKETS, hash & !FLAGS)
    }

    fn entry(&mut self, id: &BlobId) -> Option<&mut u64> {
        let (bucket, hash) = self.locate(id);
        let bucket = self.buckets.get_mut(bucket)?;
        let at = search(bucket, hash).ok()?;
        bucket.get_mut(at)
    }

    fn has(&mut self, id: &BlobId, flag: u64) -> bool {
        self.entry(id).is_some_and(|entry| *entry & flag != 0)
    }

    fn set(&mut self, id: &BlobId, flags: u64, is_set: bool) {
        if let Some(entry) = self.entry(id) {
            *entry = if is_set { *entry | flags } else { *entry & !flags };
        }
    }

    fn fits(&self, used: u64, cost: u64, capacity: u64) -> bool {
        used.saturating_add(cost) <= capacity.saturating_sub(self.pinned_bytes)
    }
}

fn search(bucket: &[u64], hash: u64) -> Result<usize, usize> {
    bucket.binary_search_by_key(&hash, |entry| entry & !FLAGS)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(n: u32) -> BlobId {
        BlobId::from_bytes(*blake3::hash(&n.to_le_bytes()).as_bytes())
    }

    /// Sweeps blobs of 10 bytes on a disk of 20, and returns those that have space.
    fn sweep(set: &WarmSet, listed: &[u32]) -> Vec<u32> {
        set.begin_sweep();
        let mut reserved = listed.to_vec();
        reserved.retain(|n| {
            set.insert(&id(*n), false);
            set.reserve(&id(*n), 10, 20)
        });
        set.finish_sweep();
        reserved
    }

    #[test]
    fn a_new_blob_waits_for_space_instead_of_displacing_a_stored_one() {
        let set = WarmSet::default();
        assert_eq!(sweep(&set, &[2, 2, 3]), [2, 2, 3]);
        assert_eq!(sweep(&set, &[1, 2, 3]), [2, 3]);
        assert!(!set.is_protected(&id(1)));
        assert!(!set.take_change());

        sweep(&set, &[1, 2]);
        assert!(!set.contains(&id(3)));
        assert!(set.take_change());
        assert_eq!(sweep(&set, &[1, 2]), [1, 2]);
    }

    #[test]
    fn pins_take_space_from_warm_blobs() {
        let set = WarmSet::default();
        sweep(&set, &[1, 2]);
        set.set_pinned_bytes(5);
        assert!(set.take_change());
        assert_eq!(sweep(&set, &[1, 2]), [1]);
        assert!(!set.is_protected(&id(2)));
    }

    #[test]
    fn a_loaded_blob_is_protected_and_takes_under_ten_bytes() {
        let set = WarmSet::default();
        (0..100_000).for_each(|n| set.insert(&id(n), false));
        assert!(set.is_protected(&id(7)));
        assert!(!set.contains(&id(100_000)));
        let entries: usize = set.table.lock().buckets.iter().map(Vec::capacity).sum();
        assert!(entries * size_of::<u64>() < 1_000_000, "{entries}");
    }
}
