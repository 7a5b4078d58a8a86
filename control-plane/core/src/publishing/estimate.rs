//! The estimated cost of files that are not uploaded yet.

use super::{PriceModel, Publishing, plan::BatchingLimits};
use crate::quilt_limits::quilt_length;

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
