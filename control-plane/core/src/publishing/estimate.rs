//! The estimated cost of files that are not uploaded yet.

use wcdn_config::Uploads;

use super::{PriceModel, Publishing, plan::BatchingLimits};
use crate::quilt_limits::quilt_length;

/// The blobs of a split file: equal parts, and a last one that may be shorter. They are counted and not listed, because an
/// estimate accepts 50,000 files of any size.
#[derive(Debug, Clone, Copy)]
pub(super) struct SplitEstimate {
    pub(super) parts: u64,
    /// The length of a full part.
    pub(super) part_bytes: u64,
    /// The cost of a full part, in FROST.
    pub(super) part_cost: u64,
    last_cost: u64,
}

impl SplitEstimate {
    /// Returns `None` if a file of `size` stored bytes is not split. `cost` prices one blob by its length.
    pub(super) fn new(size: u64, part_size: u64, cost: impl Fn(u64) -> u64) -> Option<Self> {
        let part_bytes = Uploads::fit_part_size(part_size, size);
        (part_size > 0 && size > part_size).then(|| Self {
            parts: size.div_ceil(part_bytes),
            part_bytes,
            part_cost: cost(part_bytes),
            last_cost: cost((size - 1) % part_bytes + 1),
        })
    }

    pub(super) fn cost(self) -> u64 {
        self.part_cost.saturating_mul(self.parts - 1).saturating_add(self.last_cost)
    }

    /// Returns the whole days that the last part waits for a daily budget that nothing else uses.
    pub(super) fn days_of_waiting(self, budget: u64) -> u64 {
        let parts_per_day = (budget / self.part_cost.max(1)).max(1);
        let full_parts = self.parts - 1;
        let days = (full_parts - 1) / parts_per_day;
        let spent_on_last_day = (full_parts - days * parts_per_day).saturating_mul(self.part_cost);
        days + u64::from(spent_on_last_day.saturating_add(self.last_cost) > budget)
    }
}

impl Publishing {
    /// Returns the term of an upload from its own setting and its vault's, either of which may be 0.
    pub(super) fn effective_epochs(&self, upload_epochs: u32, vault_epochs: u32) -> u32 {
        let requested = [upload_epochs, vault_epochs].into_iter().find(|epochs| *epochs > 0);
        requested.unwrap_or(self.0.config.epochs)
    }

    /// Returns the cost in FROST of each blob that files of these sizes become.
    pub(super) fn estimate(
        &self,
        price: PriceModel,
        sizes: &[u64],
        batches: bool,
        epochs: u32,
    ) -> Vec<u64> {
        let limits = self.0.current_batching();
        let blobs = blob_lengths(&limits, sizes, batches);
        let cost = |length: &u64| {
            price.estimate(
                limits.encoding.encoded_len(*length).unwrap_or(length.saturating_mul(5)),
                epochs,
            )
        };
        blobs.iter().map(cost).collect()
    }
}

fn blob_lengths(limits: &BatchingLimits, sizes: &[u64], batches: bool) -> Vec<u64> {
    let (mut blobs, mut quilt, mut bytes, mut largest) = (Vec::new(), Vec::new(), 0, 0);
    for &size in sizes.iter().filter(|size| **size > 0 || !limits.skips_empty) {
        if !batches || size > limits.max_bytes {
            blobs.push(size);
            continue;
        }
        if !quilt.is_empty()
            && !limits.fits_in_quilt(quilt.len() + 1, bytes + size, size.max(largest))
        {
            blobs.push(quilt_length(limits.encoding, &quilt));
            (quilt, bytes, largest) = (Vec::new(), 0, 0);
        }
        quilt.push(size);
        (bytes, largest) = (bytes + size, size.max(largest));
    }
    blobs.extend((!quilt.is_empty()).then(|| quilt_length(limits.encoding, &quilt)));
    blobs
}
