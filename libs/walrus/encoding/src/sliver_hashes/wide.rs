//! The hashes of a blob on a public network, by a processor that computes several lanes at once.
//!
//! In steps that threads may share: first rows are extended, 64 at a time, then columns, as many. Eight
//! of them (more where symbols are tiny) are extended, hashed and folded at once, into their own trees and into those
//! that cross them, in squares of as many as there are lanes; neither the extended matrix nor its leaf hashes
//! ever exist. What is left of a step is a node for each line that crosses it.
//!
//! ```text
//!            667 columns    extension
//!           ┌─────────────┬───────┐
//!  320 rows │ hashed by the steps │   which need no later byte: they may be taken while the blob arrives
//!           │       of rows       │
//!           ├─────────────┴───────┤
//!   14 rows │ hashed by the steps │
//! extension │      of columns     │
//!           └─────────────────────┘
//! ```

use std::{
    ops::Range,
    sync::{
        OnceLock,
        atomic::{
            AtomicUsize,
            Ordering::{AcqRel, Acquire},
        },
    },
};

use super::{
    CODE, COLUMNS, ROWS, Roots, Turn,
    cells::{Cells, SHORT, width},
    code::Code,
    cross_trees::{
        CrossTreeBuilder, PART_TREE_HEIGHT, SLIVERS_PER_PART, SYMBOL_TILES_PER_YIELD,
        SliverBatchHashes,
    },
    trees::{Node, Trees},
};
use crate::{
    lanes::{Lanes, blake2b::SLACK},
    source::BlobSource,
};

/// Steps of rows, and of columns. [`SLIVERS_PER_PART`] is a multiple of all widths.
const ROW_STEPS: usize = ROWS.div_ceil(SLIVERS_PER_PART);
const PARTS: usize = CODE.div_ceil(SLIVERS_PER_PART);
const STEPS: usize = ROW_STEPS + PARTS;

/// Steps that have rows of the blob alone, and hash them; and their rows.
const BANDS: usize = ROWS / SLIVERS_PER_PART;
const HASHED: usize = BANDS * SLIVERS_PER_PART;

/// Bytes of a symbol beyond which rows are read one by one: eight would be a fortieth of the blob, beside their cells.
const LONG: usize = 128;

/// Size up to which a read from a row is widened to later columns. Smaller reads are dominated by the system call.
const READ_AHEAD_BYTES: usize = 16 << 10;

/// Buffer for the source symbols of adjacent columns.
struct ColumnBuffer {
    bytes: Vec<u8>,
    /// Columns per read: a multiple of the cells' width that divides [`SLIVERS_PER_PART`].
    span: usize,
    /// Bytes from one row to the next. Zero without read-ahead, when all rows reuse the same bytes.
    stride: usize,
}

impl ColumnBuffer {
    fn new(source: &BlobSource, size: usize) -> Self {
        let fitting = match source {
            BlobSource::Memory(_) => 0,
            BlobSource::Place(_) => READ_AHEAD_BYTES / size,
        };
        let span = 1_usize << fitting.clamp(width(size), SLIVERS_PER_PART).ilog2();
        let stride = if span > width(size) { span * size } else { 0 };
        Self { bytes: vec![0; (ROWS - 1) * stride + span * size + SLACK], span, stride }
    }
}

/// A blob whose hashes are being computed.
#[derive(Debug)]
pub(crate) struct Wide<L: Lanes> {
    source: BlobSource,
    /// Bytes of a symbol.
    size: usize,
    trees: Trees<L>,
    /// The symbols that extend rows, those of a step each; shorter where the last are zero. Empty where the blob is
    /// not in memory: then they are kept beside it.
    recovery: [OnceLock<Vec<u8>>; ROW_STEPS],
    /// What became of the first rows, and of columns below them.
    bands: [OnceLock<SliverBatchHashes<L>>; BANDS],
    parts: [OnceLock<SliverBatchHashes<L>>; PARTS],
    taken: AtomicUsize,
    done: AtomicUsize,
}

impl<L: Lanes> Wide<L> {
    pub(crate) fn new(lanes: L, source: BlobSource, size: usize) -> Self {
        Self {
            source,
            size,
            trees: Trees::new(lanes, size),
            recovery: [const { OnceLock::new() }; ROW_STEPS],
            bands: [const { OnceLock::new() }; BANDS],
            parts: [const { OnceLock::new() }; PARTS],
            taken: AtomicUsize::new(0),
            done: AtomicUsize::new(0),
        }
    }

    /// Takes the next step, if there is one that can be taken while so many bytes are there; all, if none are named.
    pub(crate) fn turn(&self, there: Option<u64>, pause: &mut dyn FnMut()) -> Turn<Roots> {
        let taken = self.taken.try_update(AcqRel, Acquire, |step| {
            let is_open = match there {
                Some(there) => {
                    step < BANDS
                        && ((step + 1) * SLIVERS_PER_PART * COLUMNS * self.size) as u64 <= there
                }
                None => step < ROW_STEPS || step < STEPS && self.done.load(Acquire) >= ROW_STEPS,
            };
            is_open.then_some(step + 1)
        });
        match taken {
            Ok(step) if step < ROW_STEPS => self.extend_rows(step, pause),
            Ok(step) => self.hash_part(step - ROW_STEPS, pause),
            Err(_) => return Turn::Wait,
        }
        match self.done.fetch_add(1, AcqRel) + 1 {
            STEPS => Turn::Done(self.roots(pause)),
            ROW_STEPS => Turn::Opened,
            _ => Turn::Took,
        }
    }

    fn extend_rows(&self, step: usize, pause: &mut dyn FnMut()) {
        let (mut cells, mut code) = (Cells::new(self.size), Code::new(COLUMNS, self.size));
        let at_once = if self.size > LONG { 1 } else { cells.width() };
        let mut rows = vec![0; at_once * COLUMNS * self.size + SLACK];
        let mut recovery = Vec::new();
        let mut band =
            self.bands.get(step).map(|band| (band, CrossTreeBuilder::new(&self.trees, 0)));
        let end = ((step + 1) * SLIVERS_PER_PART).min(ROWS);
        for first in (step * SLIVERS_PER_PART..end).step_by(cells.width()) {
            pause();
            let is_there = self.read_rows(first, &mut cells, &mut rows);
            if is_there {
                code.extend(&mut cells, pause);
                self.keep(first, &cells, &mut recovery);
            }
            if let Some((_, growing)) = &mut band {
                for lane in (0..cells.width()).step_by(L::N) {
                    growing.push(is_there.then_some((&cells, lane)), Vec::new(), pause);
                }
            }
        }
        if let Some((band, growing)) = band {
            let _is_first = band.set(growing.complete_subtrees()).is_ok();
        }
        if let BlobSource::Place(_) = self.source {
            recovery = Vec::new();
        }
        let _is_first = self.recovery[step].set(recovery).is_ok();
    }

    /// Keeps the symbols that extend rows from `first` on: with the others of their step, or beside the blob.
    fn keep(&self, first: usize, cells: &Cells, recovery: &mut Vec<u8>) {
        let row = (CODE - COLUMNS) * self.size;
        if let BlobSource::Place(place) = &self.source {
            for lane in 0..cells.width() {
                append(cells, lane, recovery);
                place.keep(((first + lane) * row) as u64, recovery);
                recovery.clear();
            }
            return;
        }
        if recovery.capacity() == 0 {
            let rows = SLIVERS_PER_PART.min(
                (ROWS - first / SLIVERS_PER_PART * SLIVERS_PER_PART)
                    .next_multiple_of(width(self.size)),
            );
            recovery.reserve_exact(rows * row);
        }
        // Zeros, which came before and were not noted.
        recovery.resize(first % SLIVERS_PER_PART * row, 0);
        (0..cells.width()).for_each(|lane| append(cells, lane, recovery));
    }

    /// Reads rows from `first` on into the cells, if there is anything but zeros in them; says whether there is.
    fn read_rows(&self, first: usize, cells: &mut Cells, rows: &mut [u8]) -> bool {
        let row = COLUMNS * self.size;
        let read = |first: usize, rows: &mut [u8]| {
            let length = rows.len() - SLACK;
            self.source.read((first * row) as u64, &mut rows[..length]);
            !super::is_zero(&rows[..length])
        };
        let mut is_there = false;
        if self.size > LONG {
            for lane in 0..cells.width() {
                is_there |= read(first + lane, rows);
                for (column, symbol) in rows[..row].chunks_exact(self.size).enumerate() {
                    cells.set_whole(column, lane, symbol);
                }
            }
        } else if read(first, rows) {
            fill(cells, rows, COLUMNS);
            is_there = true;
        }
        is_there
    }

    /// Reads the symbols of columns in the rows of the source; whether there are any but zeros. A step must read its
    /// columns in order, because `buffer` holds those that were read ahead.
    fn read_columns(
        &self,
        columns: Range<usize>,
        cells: &mut Cells,
        buffer: &mut ColumnBuffer,
    ) -> bool {
        let (size, mut is_zero) = (self.size, true);
        let consumed = columns.start % buffer.span;
        let end = (columns.start + buffer.span).min(CODE);
        let source = columns.start.min(COLUMNS)..end.min(COLUMNS);
        let extra = columns.start.max(COLUMNS) - COLUMNS..end.max(COLUMNS) - COLUMNS;
        for row in 0..ROWS {
            let line = &mut buffer.bytes[row * buffer.stride..];
            if consumed == 0 {
                let (from_source, rest) = line.split_at_mut(source.len() * size);
                self.source.read(((row * COLUMNS + source.start) * size) as u64, from_source);
                self.read_recovery(row, extra.start, &mut rest[..extra.len() * size]);
            }
            for lane in 0..cells.width() {
                cells.set(row, lane, &line[(consumed + lane) * size..]);
            }
            is_zero = is_zero && cells.are_zero(row, 0, columns.len());
        }
        !is_zero
    }

    /// Reads symbols that extend a row, from a column on.
    fn read_recovery(&self, row: usize, extra: usize, to: &mut [u8]) {
        if let BlobSource::Place(place) = &self.source {
            if !to.is_empty() {
                place.kept(((row * (CODE - COLUMNS) + extra) * self.size) as u64, to);
            }
            return;
        }
        let recovery =
            self.recovery[row / SLIVERS_PER_PART].get().expect("rows are extended first");
        let at = (row % SLIVERS_PER_PART * (CODE - COLUMNS) + extra) * self.size;
        match recovery.get(at..at + to.len()) {
            Some(symbols) => to.copy_from_slice(symbols),
            None => to.fill(0),
        }
    }

    fn hash_part(&self, part: usize, pause: &mut dyn FnMut()) {
        let columns = part * SLIVERS_PER_PART..((part + 1) * SLIVERS_PER_PART).min(CODE);
        let (mut cells, mut code) = (Cells::new(self.size), Code::new(ROWS, self.size));
        let mut buffer = ColumnBuffer::new(&self.source, self.size);
        let mut growing = CrossTreeBuilder::new(&self.trees, HASHED);
        for first in columns.step_by(cells.width()) {
            let strip = first..(first + cells.width()).min(CODE);
            pause();
            let is_there = self.read_columns(strip.clone(), &mut cells, &mut buffer);
            if is_there {
                code.extend(&mut cells, pause);
            }
            for lane in (0..strip.len()).step_by(L::N) {
                let above = finished(&self.bands).map(|band| band.across[(first + lane) / L::N]);
                growing.push(is_there.then_some((&cells, lane)), above.collect(), pause);
            }
        }
        let _is_first = self.parts[part].set(growing.complete_subtrees()).is_ok();
    }

    /// What all steps together have found.
    fn roots(&self, pause: &mut dyn FnMut()) -> Roots {
        let below = (0..(CODE - HASHED) / L::N).flat_map(|at| {
            if at % SYMBOL_TILES_PER_YIELD == 0 {
                pause();
            }
            let mut nodes: Vec<Node<L>> =
                finished(&self.parts).map(|part| part.across[at]).collect();
            let root = self.trees.root(PART_TREE_HEIGHT, &mut nodes);
            self.trees.digests(root)
        });
        let roots = |parts| {
            finished(parts).flat_map(|part: &SliverBatchHashes<L>| part.roots.iter().copied())
        };
        (roots(&self.bands[..]).chain(below).collect(), roots(&self.parts[..]).collect())
    }
}

/// What became of steps that are taken.
fn finished<L: Lanes>(
    parts: &[OnceLock<SliverBatchHashes<L>>],
) -> impl Iterator<Item = &SliverBatchHashes<L>> {
    parts.iter().map(|part| part.get().expect("steps are taken in their order"))
}

/// Fills cells with rows that follow each other, of so many symbols each: rows in lanes, a column on each
/// line. Or with columns, rows on each line.
pub(super) fn fill(cells: &mut Cells, rows: &[u8], symbols: usize) {
    let size = cells.size();
    for column in 0..symbols {
        if size == SHORT {
            let (all, _) = rows.as_chunks();
            cells.set_short_line(column, |lane| all[lane * symbols + column]);
            continue;
        }
        for lane in 0..cells.width() {
            cells.set(column, lane, &rows[(lane * symbols + column) * size..]);
        }
    }
}

/// Appends the symbols that extend the row of a lane.
fn append(cells: &Cells, lane: usize, to: &mut Vec<u8>) {
    (COLUMNS..CODE).for_each(|line| to.extend_from_slice(cells.symbol(line, lane)));
}
