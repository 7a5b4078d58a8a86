//! File nodes: inline data, followed by the data of their parts.

use std::ops::Range;

use bytes::Bytes;

use super::{Entry, InvalidNode, unixfs::UnixFs};
use crate::Cid;

/// A file, or a part of one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileNode {
    /// Total size in bytes. For a part, it must equal [`Part::size`].
    pub size: u64,
    /// Inline data, which precedes the parts.
    pub data: Bytes,
    /// The parts, in order. Their sizes and `data` add up to `size`.
    pub parts: Vec<Part>,
}

/// A part of a file, in a block of its own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    /// CID of the part, which is itself a file node.
    pub cid: Cid,
    /// Number of file bytes in the part and its descendants.
    pub size: u64,
}

/// The portion of a byte range that is stored inline or in one part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Piece {
    /// Inline data.
    Bytes(Bytes),
    /// A range within a part.
    Part {
        /// CID of the part.
        cid: Cid,
        /// Expected size of the whole part in bytes. A different size means that the file is invalid.
        size: u64,
        /// The requested bytes, relative to the start of the part.
        range: Range<u64>,
    },
}

impl FileNode {
    pub(super) fn from_raw_block(block: Bytes) -> Self {
        Self { size: block.len() as u64, data: block, parts: Vec::new() }
    }

    pub(super) fn new(
        data: Bytes,
        links: Vec<Entry>,
        unixfs: &UnixFs<'_>,
    ) -> Result<Self, InvalidNode> {
        let mut sizes = unixfs.block_sizes.iter();
        let sum = sizes.try_fold(data.len() as u64, |sum, size| sum.checked_add(*size));
        if links.len() != unixfs.block_sizes.len() || sum != Some(unixfs.size) {
            return Err(InvalidNode::Sizes);
        }
        if links.iter().any(|link| !link.name.is_empty()) {
            return Err(InvalidNode::Malformed);
        }
        let part = |(link, size): (Entry, &u64)| Part { cid: link.cid, size: *size };
        let parts = links.into_iter().zip(&unixfs.block_sizes).map(part).collect();
        Ok(Self { size: unixfs.size, data, parts })
    }

    /// Splits a range into inline data and ranges of parts, in order. Bytes past the end of the file are omitted.
    pub fn pieces_in_range(&self, range: Range<u64>) -> Vec<Piece> {
        let inline_len = self.data.len() as u64;
        let mut pieces = Vec::new();
        if let Some(range) = overlap(&range, 0, inline_len) {
            let to_index =
                |offset: u64| usize::try_from(offset).expect("it lies in bytes that are in memory");
            pieces.push(Piece::Bytes(self.data.slice(to_index(range.start)..to_index(range.end))));
        }
        let mut start = inline_len;
        for Part { cid, size } in &self.parts {
            if let Some(range) = overlap(&range, start, *size) {
                pieces.push(Piece::Part { cid: cid.clone(), size: *size, range });
            }
            start = start.saturating_add(*size);
        }
        pieces
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `pieces_in_range`")]
    pub fn within(&self, range: Range<u64>) -> Vec<Piece> {
        self.pieces_in_range(range)
    }
}

/// Intersects `range` with `size` bytes at `start`. The result is relative to `start`, or `None` if it is empty.
fn overlap(range: &Range<u64>, start: u64, size: u64) -> Option<Range<u64>> {
    let relative = |offset: u64| offset.saturating_sub(start).min(size);
    let inner = relative(range.start)..relative(range.end);
    (!inner.is_empty()).then_some(inner)
}
