//! Erasure of removed records, and the checkpoint. The crate's documentation explains the order.

use std::{collections::HashSet, io, mem, time::Duration};

use tokio::time::Instant;
use wcdn_types::Position;

use super::{Writer, save};
use crate::{catalog::Erasure, format::BLOCK, index::Entry, segment::erase_ranges};

const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);

impl Writer<'_> {
    /// Makes removals durable and advances the checkpoint, if that is due or `is_forced`.
    pub(crate) fn checkpoint(&mut self, is_forced: bool) -> io::Result<()> {
        let catalog = &self.shared.catalog;
        // Every removal up to this position is already in the erase list, which is drained below.
        let applied = self.check_log();
        let is_urgent = {
            let catalog = catalog.lock();
            let is_new_epoch = applied.is_some_and(|at| at.epoch != self.root.checkpoint.epoch);
            is_new_epoch || catalog.is_cleared || !catalog.discards.is_empty()
        };
        if !is_forced && !is_urgent && self.last_checkpoint.elapsed() < CHECKPOINT_INTERVAL {
            return Ok(());
        }
        self.flush()?;
        let before = self.root;
        let (is_cleared, mut erasures) = {
            let mut catalog = catalog.lock();
            catalog.discards = HashSet::new();
            (catalog.is_cleared, mem::take(&mut catalog.erasures))
        };
        if is_cleared {
            self.retire_all()?;
        } else if let Err(error) = self.erase(&mut erasures) {
            // A failed sync may have lost any of the zeroes, so all are written again.
            catalog.lock().erasures.append(&mut erasures);
            return Err(error);
        }
        self.root.checkpoint = applied.unwrap_or(before.checkpoint);
        catalog.lock().checkpoint = self.root.checkpoint;
        self.last_checkpoint = Instant::now();
        if self.root != before { save(self.volume, &self.root) } else { Ok(()) }
    }

    /// Returns the applied position, and clears the index if the event log was replaced or rolled
    /// back since the checkpoint. Returns `None` while the edge only lags behind the checkpoint.
    pub(super) fn check_log(&mut self) -> Option<Position> {
        let (applied, checkpoint) = (self.shared.applied()?, self.root.checkpoint);
        if applied < checkpoint
            && !self.shared.policy.is_rolled_back(checkpoint, self.loaded_at.elapsed())
        {
            return None;
        }
        let mut catalog = self.shared.catalog.lock();
        let records = catalog.index.records();
        if applied < checkpoint {
            catalog.clear();
        } else {
            catalog.require_epoch(applied.epoch);
        }
        let is_discarded = records > 0 && catalog.is_cleared;
        drop(catalog);
        if is_discarded {
            let reason = "the event log was replaced or rolled back";
            tracing::warn!(reason, ?checkpoint, ?applied, "discarding the disk cache");
        }
        Some(applied)
    }

    /// Retires all segments after the index was cleared. They are zeroed later, when idle.
    fn retire_all(&mut self) -> io::Result<()> {
        let start = self.volume.geometry.segment(self.root.head).start;
        if self.batch.start > start {
            self.advance_head()?;
        }
        self.root.tail = self.root.head;
        let mut catalog = self.shared.catalog.lock();
        (catalog.is_cleared, catalog.oldest_epoch) = (false, u64::MAX);
        Ok(())
    }

    /// Zeroes records, syncs, and then drops them from their tables.
    fn erase(&mut self, erasures: &mut Vec<Erasure>) -> io::Result<()> {
        erasures.retain(|(generation, _)| *generation >= self.root.tail);
        if erasures.is_empty() {
            return Ok(());
        }
        erasures.sort_unstable();
        let device = &self.volume.device;
        let by_segment = || erasures.chunk_by(|a, b| a.0 == b.0).map(|group| (group[0].0, group));
        for (generation, group) in by_segment() {
            let (listed, end) = self.list(generation);
            if generation != self.root.head && end == self.volume.geometry.segment(generation).end {
                // The table is unreadable now, so the next start must not rely on it either.
                device.zero(end - BLOCK..end)?;
            }
            let locations: Vec<u64> = group.iter().map(|(_, location)| *location).collect();
            for range in erase_ranges(&locations, &listed, end) {
                device.zero(range)?;
            }
        }
        device.sync()?;
        for (generation, group) in by_segment() {
            let is_erased =
                |entry: &Entry| group.binary_search(&(generation, entry.location())).is_ok();
            if generation == self.root.head {
                self.table.retain(|entry| !is_erased(entry));
            } else {
                self.volume.prune_table(generation, is_erased)?;
            }
        }
        Ok(())
    }
}
