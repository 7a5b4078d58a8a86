//! The input to verification, and its position in the blob.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;

use crate::entry::Entry;

/// Bytes to verify.
#[derive(Debug)]
pub(super) enum VerifiableBody {
    /// A whole blob. The entry carries the memory reservation, because a worker thread may be the last holder of the
    /// bytes.
    Whole(Arc<Entry>),
    /// The few rows that cover a range. Their memory is reserved with the whole body.
    Rows(Range<u64>, Vec<Bytes>),
}

impl VerifiableBody {
    pub(super) fn len(&self) -> u64 {
        match self {
            Self::Whole(entry) => entry.record().length,
            Self::Rows(_, slices) => slices.iter().map(|slice| slice.len() as u64).sum(),
        }
    }

    pub(super) fn slices(&self) -> Vec<Bytes> {
        match self {
            Self::Whole(entry) => entry.slices().to_vec(),
            Self::Rows(_, slices) => slices.clone(),
        }
    }

    /// Returns the byte range within a blob of `length` bytes.
    pub(super) fn range_in_blob(&self, length: u64) -> Range<u64> {
        match self {
            Self::Whole(_) => 0..length,
            Self::Rows(range, _) => range.clone(),
        }
    }
}
