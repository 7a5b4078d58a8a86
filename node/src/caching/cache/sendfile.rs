//! Memory accounting for frequently sent bodies that are also kept in files for `sendfile`.

use std::fs::File;

use super::Cache;
use crate::entry::{
    Entry,
    sendfile::{Charges, LEAST_CHARGED},
};

impl Entry {
    /// Returns a file that holds the bytes from `offset` to the end of their slice, at the same offset. Only frequently
    /// sent slices have a file; each call counts as one send.
    pub fn file(&self, cache: &Cache, offset: u64) -> Option<&File> {
        self.file_charged(offset, |length| cache.reserve_file_capacity(length))
    }
}

impl Cache {
    /// Reserves file and cache capacity for a slice of `length` bytes.
    fn reserve_file_capacity(&self, length: u64) -> Option<Charges> {
        let file_reservation = self.file_budget.reserve(length.max(LEAST_CHARGED))?;
        Some([file_reservation, self.reserve_bulk(length)?])
    }
}
