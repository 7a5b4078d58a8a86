//! Completion of a fill: sharing its result, and removing it from the table of active fills.

use std::sync::Arc;

use super::{Fill, Shared, Table};
use crate::entry::{Entry, Key, Part};

impl Shared {
    /// Offers an entry fetched from origins to the region's Redis. Warm blobs are on two disks, and would flush it.
    pub(super) fn offer_to_redis(&self, key: Key, entry: &Arc<Entry>) {
        if let Some(redis) = &self.redis
            && key.part == Part::Whole
            && self.cache.log().positions.trusts_caches()
            && !self.cache.log().warm.contains(&key.id)
        {
            redis.offer(key.id, entry);
        }
    }

    /// Notifies other regions that a blob was verified.
    pub(super) fn announce_verified_blob(&self, key: Key, entry: &Entry) {
        if let Some(notes) = &self.notes
            && key.part == Part::Whole
        {
            notes.tell(key.id, entry.record());
        }
    }

    /// Removes a fill from the table if `is_idle`, which runs under the table's lock. Returns whether it did.
    pub(super) fn remove_if_idle(&self, fill: &Fill, is_idle: impl Fn() -> bool) -> bool {
        let mut table = self.table.lock();
        let idle = is_idle();
        if idle {
            remove_fill_unless_replaced(&mut table, fill);
        }
        idle
    }

    /// Removes a finished fill from the table.
    pub(super) fn remove_finished(&self, fill: &Fill) {
        remove_fill_unless_replaced(&mut self.table.lock(), fill);
    }
}

/// Removes `fill`, but not a newer fill for the same key.
fn remove_fill_unless_replaced(table: &mut Table, fill: &Fill) {
    let key = (fill.key, fill.network);
    if table.get(&key).is_some_and(|current| std::ptr::eq(Arc::as_ptr(current), fill)) {
        table.remove(&key);
    }
}
