//! Extends some rows or columns at once.
//!
//! The code works in chunks of 64 bytes: the lower bytes of 32 numbers, then their upper bytes. What a
//! symbol has beyond whole chunks has one of its own as far as the code is concerned, so that the
//! symbols of small blobs would be mostly air, and tables be looked up for each anew. Here all are
//! extended together, and as many ends as fit share a chunk; which numbers stand beside each other makes
//! no difference to what becomes of them.

use reed_solomon_simd::ReedSolomonEncoder;

use super::{
    CODE,
    cells::{CHUNK, Cells, HALF, SHORT, width},
};

/// The longest symbols of which several are extended together: all that the code works on is then a
/// megabyte, which caches hold.
const TOGETHER: usize = 128;

/// Lines that are moved to or from the code without a pause.
const LINES: usize = 128;

const INVARIANT: &str = "as many symbols as the code was made for";

/// A code for rows or for columns.
pub(crate) struct Code {
    encoder: ReedSolomonEncoder,
    originals: usize,
    /// For symbols that are extended together.
    chunks: Option<Chunks>,
}

impl Code {
    /// A code that extends lines of `size` bytes each, of which there are `originals`.
    pub(crate) fn new(originals: usize, size: usize) -> Self {
        let chunks = (size <= TOGETHER).then(|| Chunks::new(size));
        let bytes = chunks.as_ref().map_or(size, |chunks| chunks.bytes.len() - HALF);
        let encoder = ReedSolomonEncoder::new(originals, CODE - originals, bytes)
            .expect("the code of the public networks is supported");
        Self { encoder, originals, chunks }
    }

    /// Computes the lines behind the original ones; calls `pause` now and then.
    pub(crate) fn extend(&mut self, cells: &mut Cells, pause: &mut dyn FnMut()) {
        let Self { encoder, originals, chunks } = self;
        let Some(chunks) = chunks else {
            for lane in 0..cells.width() {
                pause();
                self.extend_one(cells, lane);
            }
            return;
        };
        // Moving 128 lines of short symbols is not worth a system call.
        let lines_per_pause = if cells.size() == SHORT { CODE } else { LINES };
        let mut pause_at = |line: usize| {
            if line.is_multiple_of(lines_per_pause) {
                pause();
            }
        };
        for line in 0..*originals {
            pause_at(line);
            encoder.add_original_shard(chunks.pack(cells, line)).expect(INVARIANT);
        }
        pause_at(0);
        let extended = encoder.encode().expect(INVARIANT);
        for (line, bytes) in (*originals..).zip(extended.recovery_iter()) {
            pause_at(line);
            chunks.unpack(bytes, cells, line);
        }
    }

    fn extend_one(&mut self, cells: &mut Cells, lane: usize) {
        for line in 0..self.originals {
            self.encoder.add_original_shard(cells.symbol(line, lane)).expect(INVARIANT);
        }
        let extended = self.encoder.encode().expect(INVARIANT);
        for (line, symbol) in (self.originals..).zip(extended.recovery_iter()) {
            cells.set_whole(line, lane, symbol);
        }
    }
}

/// A line as chunks: the whole ones of all symbols, then their ends. Whole registers are moved, so that
/// what is moved last decides.
struct Chunks {
    /// With half a chunk of slack.
    bytes: Vec<u8>,
    /// Symbols of a line.
    width: usize,
    /// Whole chunks of a symbol.
    whole: usize,
    /// Half of the bytes of an end.
    half: usize,
    /// Ends that share a chunk.
    shared: usize,
}

impl Chunks {
    fn new(size: usize) -> Self {
        let (width, whole, half) = (width(size), size / CHUNK, size % CHUNK / 2);
        let shared = HALF.checked_div(half).map_or(width, |fit| 1 << fit.min(width).ilog2());
        let ends = if half == 0 { 0 } else { width / shared };
        let bytes = vec![0; (width * whole + ends) * CHUNK + HALF];
        Self { bytes, width, whole, half, shared }
    }

    /// Where the lower half of an end stands.
    fn end(&self, lane: usize) -> usize {
        (self.width * self.whole + lane / self.shared) * CHUNK + lane % self.shared * self.half
    }

    fn pack(&mut self, cells: &Cells, line: usize) -> &[u8] {
        if cells.size() == SHORT {
            self.bytes[..CHUNK].copy_from_slice(&cells.short_line(line));
            return &self.bytes[..CHUNK];
        }
        for (n, chunk) in
            self.bytes.as_chunks_mut().0.iter_mut().enumerate().take(self.width * self.whole)
        {
            *chunk = *cells.bytes::<CHUNK>(line, n / self.whole, n % self.whole * CHUNK);
        }
        let (from, half) = (self.whole * CHUNK, self.half);
        if half > 0 {
            for first in (0..self.width).step_by(self.shared) {
                let lanes = first..first + self.shared;
                for lane in lanes.clone() {
                    let at = self.end(lane);
                    self.bytes[at..at + HALF]
                        .copy_from_slice(cells.bytes::<HALF>(line, lane, from));
                }
                for lane in lanes {
                    let (at, high) =
                        (self.end(lane) + HALF, cells.bytes::<HALF>(line, lane, from + half));
                    self.bytes[at..at + HALF].copy_from_slice(high);
                }
            }
        }
        &self.bytes[..self.bytes.len() - HALF]
    }

    fn unpack(&mut self, bytes: &[u8], cells: &mut Cells, line: usize) {
        let (chunks, _) = bytes.as_chunks::<CHUNK>();
        if cells.size() == SHORT {
            let chunk = &chunks[0];
            return cells.set_short_line(line, |lane| [chunk[lane], chunk[HALF + lane]]);
        }
        // Ends that share a chunk are read beyond the last.
        let bytes = if self.shared == 1 {
            bytes
        } else {
            self.bytes[..bytes.len()].copy_from_slice(bytes);
            &self.bytes
        };
        let half = |at: usize| -> &[u8; HALF] {
            bytes[at..].first_chunk().expect("there is slack behind the chunks")
        };
        for lane in 0..self.width {
            for n in 0..self.whole {
                cells.set_chunk(line, lane, n * CHUNK, &chunks[lane * self.whole + n]);
            }
            if self.half > 0 {
                let low = self.end(lane);
                cells.set_end(line, lane, self.whole * CHUNK, [half(low), half(low + HALF)]);
            }
        }
    }
}

impl std::fmt::Debug for Code {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Code").field("originals", &self.originals).finish_non_exhaustive()
    }
}
