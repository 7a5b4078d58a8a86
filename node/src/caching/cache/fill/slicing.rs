//! Copies incoming bytes into owned buffers that end at the slice boundaries of a cache entry.
//!
//! Incoming chunks are views into read buffers or rows. Keeping a view would keep its whole buffer allocated.

use std::{mem, ops::Range};

use bytes::{Bytes, BytesMut};

use crate::entry::SLICE;

/// A splitter that copies consecutive bytes of a body into slices.
#[derive(Debug)]
pub(super) struct Slicer {
    /// Offset of the next byte in the body.
    offset: u64,
    end: u64,
    complete: Vec<Bytes>,
    partial: BytesMut,
}

impl Slicer {
    /// Creates a splitter for this range of the body.
    pub(super) fn new(range: Range<u64>) -> Self {
        let Range { start: offset, end } = range;
        Self { offset, end, complete: Vec::new(), partial: BytesMut::new() }
    }

    /// Appends the next bytes.
    pub(super) fn extend(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let capacity =
                SLICE - usize::try_from(self.offset % SLICE as u64).expect("below SLICE");
            if self.partial.is_empty() {
                let remaining =
                    usize::try_from(self.end.saturating_sub(self.offset)).unwrap_or(capacity);
                self.partial.reserve(remaining.min(capacity));
            }
            let (head, tail) = bytes.split_at(capacity.min(bytes.len()));
            self.partial.extend_from_slice(head);
            self.offset += head.len() as u64;
            if head.len() == capacity || self.offset == self.end {
                self.complete.push(mem::take(&mut self.partial).freeze());
            }
            bytes = tail;
        }
    }

    /// Returns the number of bytes until the end of the range.
    pub(super) fn remaining(&self) -> usize {
        usize::try_from(self.end.saturating_sub(self.offset)).unwrap_or(usize::MAX)
    }

    /// Takes the buffers that have reached a slice boundary or the end of the range.
    pub(super) fn take_complete_slices(&mut self) -> Vec<Bytes> {
        mem::take(&mut self.complete)
    }
}

/// Splits `bytes`, which start at offset `at` in the body, into slices.
pub(super) fn split_into_slices(at: u64, bytes: &[u8]) -> Vec<Bytes> {
    let mut slicer = Slicer::new(at..at + bytes.len() as u64);
    slicer.extend(bytes);
    slicer.take_complete_slices()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn slices_are_lossless_and_aligned_to_slice_boundaries(
            at in 0u64..3 << 20,
            pieces in prop::collection::vec(0usize..1_500_000, 0..4),
        ) {
            let length: usize = pieces.iter().sum();
            let body: Vec<u8> = (0..=250).cycle().take(length).collect();
            let mut slicing = Slicer::new(at..at + length as u64);
            let mut rest = &body[..];
            for piece in pieces {
                let (now, later) = rest.split_at(piece);
                slicing.extend(now);
                rest = later;
            }
            let cut = slicing.take_complete_slices();
            prop_assert!(cut.concat() == body);
            let mut start = at;
            for bytes in &cut {
                let end = start + bytes.len() as u64;
                prop_assert_eq!(start / SLICE as u64, (end - 1) / SLICE as u64);
                prop_assert!(end.is_multiple_of(SLICE as u64) || end == at + length as u64);
                start = end;
            }
        }
    }
}
