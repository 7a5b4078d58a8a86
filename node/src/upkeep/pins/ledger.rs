//! Allocation of disk space to pins.
//!
//! A pin gets space for the whole blob before its first slice is written. Otherwise, large pins that do not fit
//! together would each fill a part of the disk, and none would finish.

use std::collections::HashMap;

use tokio::time::Instant;
use wcdn_types::BlobId;

/// The disk space of the pins assigned to this edge.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    rows: HashMap<BlobId, Row>,
    /// Pins that could not be written, and the earliest time to retry each.
    deferred: HashMap<BlobId, Instant>,
    allocated: u64,
}

#[derive(Debug, Default)]
struct Row {
    is_inspected: bool,
    length: Option<u64>,
    /// The disk space that the blob needs.
    cost: u64,
    allocated: u64,
}

impl Ledger {
    /// Adds a pin. The other methods ignore unknown pins, because a fetch can outlive its pin.
    pub(super) fn insert(&mut self, id: BlobId) {
        self.rows.entry(id).or_default();
    }

    /// Removes a pin and frees its space.
    pub(super) fn remove(&mut self, id: &BlobId) {
        self.free(id);
        self.rows.remove(id);
        self.deferred.remove(id);
    }

    /// Returns `true` the first time that it is called for a pin.
    pub(super) fn start_inspection(&mut self, id: &BlobId) -> bool {
        self.rows.get_mut(id).is_some_and(|row| !std::mem::replace(&mut row.is_inspected, true))
    }

    /// Returns the blob's length, if it is known.
    pub(super) fn length(&self, id: &BlobId) -> Option<u64> {
        self.rows.get(id)?.length
    }

    /// Returns the blob's length, if the pin has space.
    pub(super) fn allocated_length(&self, id: &BlobId) -> Option<u64> {
        self.rows.get(id).filter(|row| row.allocated > 0)?.length
    }

    /// Allocates `cost` bytes for a blob, unless all pins together would exceed `limit` bytes.
    pub(super) fn allocate(&mut self, id: &BlobId, length: u64, cost: u64, limit: u64) -> bool {
        self.free(id);
        let available = limit.saturating_sub(self.allocated);
        let Some(row) = self.rows.get_mut(id) else { return false };
        (row.length, row.cost) = (Some(length), cost);
        if cost > available {
            return false;
        }
        row.allocated = cost;
        self.allocated += row.allocated;
        self.deferred.remove(id);
        true
    }

    /// Returns the disk space of all pins.
    pub(super) fn allocated(&self) -> u64 {
        self.allocated
    }

    /// Frees a pin's space.
    pub(super) fn free(&mut self, id: &BlobId) {
        if let Some(row) = self.rows.get_mut(id) {
            self.allocated -= std::mem::take(&mut row.allocated);
        }
    }

    /// Frees a pin's space and forgets its length.
    pub(super) fn reset(&mut self, id: &BlobId) {
        self.free(id);
        self.rows.get_mut(id).into_iter().for_each(|row| row.length = None);
    }

    /// Postpones a pin until it fits, and at least until `retry_at`.
    pub(super) fn defer(&mut self, id: BlobId, retry_at: Instant) {
        if self.rows.contains_key(&id) {
            self.deferred.insert(id, retry_at);
        }
    }

    pub(super) fn is_deferred(&self, id: &BlobId) -> bool {
        self.deferred.contains_key(id)
    }

    /// Returns the deferred pins that are due and fit now, and allocates their space.
    pub(super) fn resume(&mut self, now: Instant, limit: u64) -> Vec<BlobId> {
        let due = self.deferred.iter().filter(|(_, retry_at)| **retry_at <= now);
        let mut ids: Vec<BlobId> = due.map(|(id, _)| *id).collect();
        ids.retain(|id| match self.rows.get(id) {
            Some(&Row { length: Some(length), cost, .. }) => self.allocate(id, length, cost, limit),
            _ => false,
        });
        ids
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn deferred_pins_resume_only_when_they_are_due_and_fit() {
        let [a, b, c, unknown] = [1, 2, 3, 4].map(|n| BlobId::from_bytes([n; 32]));
        let (mut ledger, now, limit) = (Ledger::default(), Instant::now(), 1_100);
        let later = now + Duration::from_secs(1);
        assert!(!ledger.allocate(&unknown, 1, 1, limit));
        [a, b, c].into_iter().for_each(|id| ledger.insert(id));
        assert!(
            ledger.allocate(&a, 1_000, 1_100, limit) && ledger.allocate(&a, 1_000, 1_100, limit)
        );
        for id in [b, c] {
            assert!(!ledger.allocate(&id, 1_000, 1_100, limit));
            ledger.defer(id, later);
        }
        assert_eq!(ledger.resume(later, limit), []);
        ledger.remove(&a);
        assert_eq!(ledger.resume(now, limit), []);
        assert_eq!(ledger.resume(later, limit).len(), 1);
        assert_ne!(ledger.is_deferred(&b), ledger.is_deferred(&c));
        assert_eq!(ledger.allocated, limit);
    }
}
