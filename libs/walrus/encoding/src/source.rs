//! The source of a blob's bytes during hashing: memory or external storage.

use std::fmt;

use crate::rope::Rope;

/// External storage, such as a file, that holds a blob and provides scratch space.
///
/// After an I/O error, reads may return arbitrary bytes. The implementer must record the failure and discard the
/// resulting hashes.
pub trait Place: fmt::Debug + Send + Sync {
    /// Fills `to` from the blob at `offset`, with zeros past its end.
    fn read(&self, offset: u64, to: &mut [u8]);

    /// Writes to the scratch space at `offset`. The total is half the size of the blob.
    fn keep(&self, offset: u64, bytes: &[u8]);

    /// Fills `to` from the scratch space at `offset`. Unwritten bytes are zero.
    fn kept(&self, offset: u64, to: &mut [u8]);
}

/// The bytes of a blob.
#[derive(Debug)]
pub(crate) enum BlobSource {
    Memory(Rope),
    Place(Box<dyn Place>),
}

impl BlobSource {
    /// Fills `to` from `offset`, with zeros past the end.
    #[inline]
    pub(crate) fn read(&self, offset: u64, to: &mut [u8]) {
        match self {
            Self::Memory(rope) => rope.read(offset, to),
            Self::Place(place) => place.read(offset, to),
        }
    }
}
