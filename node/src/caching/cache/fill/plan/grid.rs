//! The grid of range requests.
//!
//! Aggregators cache ranges by URL. The grid depends only on the shape of the body, so that all edges request the same URLs.

use std::ops::Range;

use super::Plan;
use crate::origin::speed::{MAX_RUN_BYTES, MIN_RUN_BYTES};

/// Number of cells in a blob of medium size. One mainnet aggregator gets that many requests at once.
const TARGET_CELLS: u64 = 7;

/// Maximum length of a cell of a whole blob, before it is rounded up to blocks.
pub(super) const MAX_CELL_BYTES: u64 = 4 << 20;

impl Plan {
    /// Returns the blocks of the cell that holds `block`. No range request crosses the end of a cell.
    pub(super) fn cell_of(&self, block: usize) -> Range<usize> {
        let bytes = match self.layout.is_slice {
            true => MAX_RUN_BYTES,
            false => (self.layout.length / TARGET_CELLS).clamp(MIN_RUN_BYTES, MAX_CELL_BYTES),
        };
        let size = self.block_index(bytes.next_multiple_of(self.layout.block_len));
        // A remainder of up to half a cell belongs to the cell before it.
        let last = self.blocks.len().saturating_sub(size / 2 + 1) / size;
        let cell = (block / size).min(last);
        let end = if cell == last { self.blocks.len() } else { (cell + 1) * size };
        cell * size..end
    }
}
