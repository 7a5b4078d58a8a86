//! Some rows or columns of a blob's matrix, extended, as the symbols are hashed: each behind the zero
//! that marks a leaf.

use super::CODE;
use crate::lanes::blake2b::{Inputs, SLACK};

/// Symbols of as many rows or columns as it is wide: a line holds the symbols of all of them at one
/// place.
///
/// ```text
/// line 0: 0 ‖ symbol of the first row ‖ zeros up to 8 n bytes, 0 ‖ symbol of the second one ‖ …
/// line 1: …
/// ```
#[derive(Debug)]
pub(super) struct Cells {
    bytes: Vec<u8>,
    /// Bytes of a symbol.
    size: usize,
    /// Bytes from one cell to the next.
    stride: usize,
    width: usize,
}

/// What the code works on at once: the lower bytes of 32 numbers, then their upper bytes.
pub(super) const CHUNK: usize = 64;

/// The lower or the upper bytes of a chunk.
pub(super) const HALF: usize = CHUNK / 2;

/// The smallest symbol size, which all blobs up to 435 KiB have. A line of these symbols is exactly one chunk.
pub(super) const SHORT: usize = 2;

/// How many rows or columns of symbols of `size` bytes are extended at once: as many as share chunks of
/// the code, and at least as many as there may be lanes.
pub(super) fn width(size: usize) -> usize {
    match size {
        2 => 32,
        4 => 16,
        _ => 8,
    }
}

impl Cells {
    /// Cells for symbols of `size` bytes, all zero.
    pub(super) fn new(size: usize) -> Self {
        let (stride, width) = ((1 + size).next_multiple_of(8), width(size));
        Self { bytes: vec![0; CODE * width * stride + SLACK], size, stride, width }
    }

    /// Bytes of a symbol.
    pub(super) fn size(&self) -> usize {
        self.size
    }

    /// Symbols of a line.
    pub(super) fn width(&self) -> usize {
        self.width
    }

    fn at(&self, line: usize, lane: usize) -> usize {
        (line * self.width + lane) * self.stride
    }

    /// What leaves are the hashes of: the cells from `lane` on.
    pub(super) fn inputs(&self, line: usize, lane: usize) -> Inputs<'_> {
        let bytes = &self.bytes[self.at(line, lane)..];
        Inputs { bytes, stride: self.stride, length: 1 + self.size }
    }

    /// The symbol of a cell.
    pub(super) fn symbol(&self, line: usize, lane: usize) -> &[u8] {
        &self.bytes[self.at(line, lane) + 1..][..self.size]
    }

    /// Bytes of a symbol from `from` on, with what follows it.
    pub(super) fn bytes<const COUNT: usize>(
        &self,
        line: usize,
        lane: usize,
        from: usize,
    ) -> &[u8; COUNT] {
        let at = self.at(line, lane) + 1 + from;
        self.bytes[at..].first_chunk().expect("there is slack behind the cells")
    }

    /// Whether `count` cells of a line are zero, from `lane` on.
    #[inline]
    pub(super) fn are_zero(&self, line: usize, lane: usize, count: usize) -> bool {
        let cells = &self.bytes[self.at(line, lane)..self.at(line, lane + count)];
        let (words, _) = cells.as_chunks::<8>();
        words.iter().fold(0, |all, word| all | u64::from_ne_bytes(*word)) == 0
    }

    /// Sets a cell to the first bytes of `symbol`, behind which there are [`SLACK`] more. Whole registers
    /// are moved, for the length is known only as this runs; the zeros behind it reach into cells that
    /// follow, which are to be set later.
    pub(super) fn set(&mut self, line: usize, lane: usize, symbol: &[u8]) {
        let (whole, rest) = (self.size / CHUNK, self.size % CHUNK);
        if whole > MANY {
            self.set_whole(line, lane, &symbol[..self.size]);
            return;
        }
        for n in 0..whole {
            let chunk = symbol[n * CHUNK..].first_chunk::<CHUNK>().expect("it is long enough");
            self.set_chunk(line, lane, n * CHUNK, chunk);
        }
        if rest > 0 {
            let half = |at: usize| symbol[at..].first_chunk().expect("there is slack behind it");
            let from = whole * CHUNK;
            self.set_end(line, lane, from, [half(from), half(from + rest / 2)]);
        }
    }

    /// Returns a line of [`SHORT`] symbols as a chunk.
    #[inline]
    pub(super) fn short_line(&self, line: usize) -> [u8; CHUNK] {
        let (cells, _) = self.bytes[self.at(line, 0)..].as_chunks::<8>();
        let mut chunk = [0; CHUNK];
        for (lane, cell) in cells[..HALF].iter().enumerate() {
            chunk[lane] = cell[1];
            chunk[HALF + lane] = cell[2];
        }
        chunk
    }

    /// Sets a line of [`SHORT`] symbols. `symbol` returns the one for a lane.
    #[inline]
    pub(super) fn set_short_line(&mut self, line: usize, symbol: impl Fn(usize) -> [u8; SHORT]) {
        let at = self.at(line, 0);
        let (cells, _) = self.bytes[at..].as_chunks_mut::<8>();
        for (lane, cell) in cells[..HALF].iter_mut().enumerate() {
            *cell = (u64::from(u16::from_le_bytes(symbol(lane))) << 8).to_le_bytes();
        }
    }

    /// Sets a cell to a symbol.
    pub(super) fn set_whole(&mut self, line: usize, lane: usize, symbol: &[u8]) {
        let at = self.at(line, lane) + 1;
        self.bytes[at..at + self.size].copy_from_slice(symbol);
    }

    /// Sets a chunk of a cell from `from` on.
    pub(super) fn set_chunk(&mut self, line: usize, lane: usize, from: usize, chunk: &[u8; CHUNK]) {
        let at = self.at(line, lane) + 1 + from;
        self.bytes[at..at + CHUNK].copy_from_slice(chunk);
    }

    /// Sets the end of a cell, from `from` on, to the beginnings of two halves.
    pub(super) fn set_end(
        &mut self,
        line: usize,
        lane: usize,
        from: usize,
        [low, high]: [&[u8; HALF]; 2],
    ) {
        let (at, end) = (self.at(line, lane) + 1 + from, self.size - from);
        let to = &mut self.bytes[at..at + end + HALF];
        to[..HALF].copy_from_slice(low);
        to[end / 2..end / 2 + HALF].copy_from_slice(high);
        to[end..].copy_from_slice(&[0; HALF]);
    }
}

/// Chunks from which on it is faster to have them moved by the library.
const MANY: usize = 4;
