//! Streaming verification of a large body. Each row is verified before readers receive it.

use std::sync::Arc;

use bytes::BytesMut;
use wcdn_walrus::SliverHashes;

use super::{
    assemble::{Stop, Trouble},
    error::FillError,
    receive::PartialBody,
    slicing,
    task::{LONG_PROOF_PATIENCE, PROOF_PATIENCE, Task},
};
use crate::{cache::length, entry::Part, overload::ShedReason};

/// Hashes that verify a body, and the bytes awaiting verification.
pub(super) struct RowVerifier {
    pub(super) hashes: Arc<SliverHashes>,
    /// Unverified bytes from the current source, starting at a row boundary.
    unverified: BytesMut,
}

/// Minimum bytes to verify at once. Shorter rows are batched.
const MIN_BATCH_BYTES: usize = 256 << 10;

impl RowVerifier {
    pub(super) fn new(hashes: Arc<SliverHashes>) -> Self {
        Self { hashes, unverified: BytesMut::new() }
    }

    /// Discards the incomplete row when the source changes, so that a corrupt row can be attributed to one source.
    pub(super) fn discard_incomplete_row(&mut self) {
        self.unverified.clear();
    }
}

impl Task {
    /// Returns the state for streaming verification of a blob of `total` bytes, if the body is served before it is
    /// complete and the hashes arrive in time.
    ///
    /// # Errors
    /// [`Trouble::Lied`] if `total` is not the blob's length.
    pub(super) async fn row_verifier_for(
        &self,
        total: u64,
    ) -> Result<Option<RowVerifier>, Trouble> {
        let limits = &self.shared.limits;
        let is_streamed = match self.fill.key.part {
            Part::Whole => total > limits.hold,
            Part::Slice(_) => true,
            Part::Probe | Part::Beginning | Part::Patch { .. } => false,
        };
        let Some(pending_hashes) = self.coming().filter(|_| is_streamed && limits.proves_rows)
        else {
            return Ok(None);
        };
        // Readers of a verified blob expect every slice to be verified.
        let must_verify = matches!(self.fill.key.part, Part::Slice(_))
            && length::cached(&self.shared.cache, self.fill.key.id)
                .is_some_and(|(_, level)| level.is_verified());
        let timeout = if must_verify { LONG_PROOF_PATIENCE } else { PROOF_PATIENCE };
        match pending_hashes.wait_until_overdue(timeout).await {
            // `/byte-range` does not state the length, so a slice's wrong length came from another origin.
            Some(hashes)
                if hashes.length() != total
                    && self.slice().is_some()
                    && self.total == Some(total) =>
            {
                Err(Trouble::Stop(Stop::Failed(FillError::Unverifiable { total })))
            }
            Some(hashes) if hashes.length() != total => Err(Trouble::Lied),
            hashes => Ok(hashes.map(RowVerifier::new)),
        }
    }

    /// Buffers `bytes`, verifies the complete rows, and passes them to readers.
    ///
    /// # Errors
    /// [`Trouble::Lied`] if a row is corrupt. Readers never receive that row.
    pub(super) async fn verify_rows(
        &self,
        partial: &mut PartialBody,
        bytes: &[u8],
    ) -> Result<(), Trouble> {
        let (received, length) = (partial.got, partial.length);
        let Some(RowVerifier { hashes, unverified }) = &mut partial.rows else {
            return Ok(());
        };
        unverified.extend_from_slice(bytes);
        let is_end = received + unverified.len() as u64 >= length;
        let complete = match is_end {
            true => unverified.len(),
            false => unverified.len() - unverified.len() % hashes.row_len(),
        };
        if complete == 0 || complete < MIN_BATCH_BYTES && !is_end {
            return Ok(());
        }
        let (rows, start) = (unverified.split_to(complete), partial.base + received);
        let (hashes, range) = (Arc::clone(hashes), start..start + complete as u64);
        let slices = slicing::split_into_slices(received, &rows);
        drop(rows);
        if unverified.is_empty() {
            // Release the remainder, which would keep the whole buffer allocated during verification.
            *unverified = BytesMut::new();
        }
        match self.shared.verifier.rows(self.fill.key.id, hashes, range, slices.clone()).await {
            Some(true) => {
                self.add(partial, slices);
                Ok(())
            }
            Some(false) => Err(Trouble::Lied),
            None => Err(Trouble::Stop(Stop::Failed(FillError::Shed(ShedReason::Verify)))),
        }
    }
}
