//! The quota that limits pins to three quarters of the disk and of the index.
//!
//! The file does not record which IDs are pinned. The quota learns of an ID from a pinned write or
//! when eviction reaches it, so it undercounts for a while after a restart.

use std::{collections::HashMap, mem};

use wcdn_types::BlobId;

use crate::{
    format::{BLOCK, Geometry, extent},
    index,
    store::Shared,
};

/// The index does not store the size of the metadata, so costs assume this much.
const ASSUMED_METADATA: usize = 256;

pub(crate) struct PinQuota {
    costs: HashMap<BlobId, u64>,
    total: u64,
    pub(crate) limit: u64,
    segment_size: u64,
    /// The share of the disk that corresponds to one index entry.
    min_cost: u64,
    /// Whether IDs may have been unpinned or removed since `costs` was last refreshed.
    is_stale: bool,
    /// Number of IDs at which `costs` is refreshed even below the limit, to bound its memory.
    refresh_at: usize,
}

impl PinQuota {
    pub(crate) fn new(Geometry { segments, segment_size }: Geometry, max_records: u64) -> Self {
        let capacity = segments * segment_size;
        Self {
            costs: HashMap::new(),
            total: 0,
            limit: capacity / 4 * 3,
            segment_size,
            min_cost: capacity / max_records,
            is_stale: false,
            refresh_at: 1024,
        }
    }

    /// Returns the share of the disk that a record takes, including the space that records of its
    /// size leave unused at the end of a segment.
    pub(crate) fn cost(&self, len: usize) -> u64 {
        let per_segment = (self.segment_size - 2 * BLOCK) / extent(len, ASSUMED_METADATA);
        (self.segment_size / per_segment).max(self.min_cost)
    }

    pub(super) fn contains(&self, id: &BlobId) -> bool {
        self.costs.contains_key(id)
    }

    /// Allows one refresh, which takes time in proportion to the number of pins.
    pub(super) fn mark_stale(&mut self) {
        self.is_stale = true;
    }

    /// Counts an ID's stored records and `added` more, unless that would exceed the limit.
    pub(super) fn admit(&mut self, shared: &Shared, id: &BlobId, added: u64) -> bool {
        let cost = self.stored_cost(shared, id) + added;
        let total_with = |quota: &Self| quota.total - quota.costs.get(id).unwrap_or(&0) + cost;
        if self.is_stale && (total_with(self) > self.limit || self.costs.len() >= self.refresh_at) {
            self.refresh(shared);
        }
        let total = total_with(self);
        if total <= self.limit {
            self.total = total;
            self.costs.insert(*id, cost);
        }
        total <= self.limit
    }

    fn refresh(&mut self, shared: &Shared) {
        let mut costs = mem::take(&mut self.costs);
        costs.retain(|id, cost| {
            *cost = self.stored_cost(shared, id);
            *cost > 0 && shared.policy.is_pinned(id)
        });
        self.total = costs.values().sum();
        self.refresh_at = costs.len() * 2 + 1024;
        (self.costs, self.is_stale) = (costs, false);
    }

    fn stored_cost(&self, shared: &Shared, id: &BlobId) -> u64 {
        let catalog = shared.catalog.lock();
        catalog.index.entries(&index::of_id(id)).iter().map(|entry| self.cost(entry.len())).sum()
    }
}
