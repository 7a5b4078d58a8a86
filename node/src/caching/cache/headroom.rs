//! Memory that large and optional work leaves available for small responses.
//!
//! The headroom is not kept empty. Cached entries may occupy it, because a reservation can evict them.

use super::Cache;
use crate::entry::{SLICE, budget::Reservation, cost};

/// The headroom is the memory budget divided by this. It holds a whole quilt and the files extracted from it.
const HEADROOM_DIVISOR: u64 = 4;

/// Upper limit of the headroom. In a full cache, each check visits this many bytes of entries.
const MAX_HEADROOM: u64 = 16 << 20;

/// Length of the largest body that counts as a small response.
const MAX_SMALL_BODY: u64 = SLICE as u64;

impl Cache {
    /// Reserves `bytes` for an entry. Only a small one may use the headroom.
    pub(crate) fn reserve_by_size(&self, bytes: u64) -> Option<Reservation> {
        if bytes <= cost(MAX_SMALL_BODY) { self.reserve(bytes) } else { self.reserve_bulk(bytes) }
    }

    /// Like [`Self::reserve`], but fails without evicting anything if less than the headroom would stay available.
    ///
    /// Simultaneous calls can each pass the check and reduce the headroom. They never exceed the budget.
    pub(crate) fn reserve_bulk(&self, bytes: u64) -> Option<Reservation> {
        if self.can_reserve_bulk(bytes) { self.reserve(bytes) } else { None }
    }

    /// Returns whether [`Self::reserve_bulk`] would succeed now. Evicts nothing.
    pub(crate) fn can_reserve_bulk(&self, bytes: u64) -> bool {
        // A slice is at least one row, so that of a huge blob might never fit next to the headroom.
        let is_oversized = bytes > self.budget.limit() / HEADROOM_DIVISOR;
        self.is_available(if is_oversized { bytes } else { bytes + self.headroom() })
    }

    /// Returns whether optional work that needs `bytes` may start. It stops before [`Self::reserve_bulk`] fails, so that
    /// one viewer's read-ahead does not take the memory that another viewer is waiting for.
    pub(crate) fn has_spare_memory(&self, bytes: u64) -> bool {
        self.is_available(bytes.saturating_add(self.headroom() * 3 / 2))
    }

    /// Returns whether free and evictable memory add up to `bytes`.
    fn is_available(&self, bytes: u64) -> bool {
        let lacking = bytes.saturating_sub(self.budget.free());
        lacking == 0 || self.memory.can_free(lacking)
    }

    fn headroom(&self) -> u64 {
        (self.budget.limit() / HEADROOM_DIVISOR).min(MAX_HEADROOM)
    }
}
