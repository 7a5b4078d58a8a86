//! Verifies a blob's rows against its hashes, in steps that several threads can share.

use std::{
    ops::Range,
    sync::{
        Arc,
        atomic::{
            AtomicU16, AtomicUsize,
            Ordering::{AcqRel, Acquire, Release},
        },
    },
};

use bytes::Bytes;

use super::{
    Engine, RowMismatch, SliverHashes, Turn,
    check::{self, Differs, Side},
};
use crate::rope::Rope;

/// Number of rows per step: as many as are extended at once when symbols are shortest.
const ROWS_PER_STEP: u16 = 32;

/// Sentinel for no row.
const NO_ROW: u16 = u16::MAX;

/// A verification in progress for all or part of a blob. With the sliver hashes known, it takes 2,000 hashes per row
/// that holds data, instead of 4 million for the blob.
#[derive(Debug)]
pub struct RowVerification {
    hashes: Arc<SliverHashes>,
    engine: Engine,
    /// The rows that hold data.
    rows: Range<u16>,
    /// The bytes of those rows.
    rope: Rope,
    steps_claimed: AtomicUsize,
    steps_done: AtomicUsize,
    /// The lowest mismatching row found so far.
    first_mismatch: AtomicU16,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `RowVerification`")]
pub type Proving = RowVerification;

impl RowVerification {
    /// Starts verifying the rows that cover `range`. `slices` holds their bytes, from the first row in
    /// [`SliverHashes::rows_of`] to the end of the last row or of the blob.
    ///
    /// # Errors
    /// Returns the first row if the slices have the wrong total length.
    pub fn new(
        hashes: Arc<SliverHashes>,
        range: &Range<u64>,
        slices: Vec<Bytes>,
    ) -> Result<Self, RowMismatch> {
        let engine = Engine::best(hashes.encoding);
        Self::with_engine(engine, hashes, range, slices)
    }

    pub(super) fn with_engine(
        engine: Engine,
        hashes: Arc<SliverHashes>,
        range: &Range<u64>,
        slices: Vec<Bytes>,
    ) -> Result<Self, RowMismatch> {
        let (rows, rope) = (hashes.rows_of(range), Rope::new(slices));
        let covered = hashes.bytes_of(&rows);
        if rope.length() != covered.end - covered.start {
            return Err(RowMismatch { row: rows.start });
        }
        let (steps_claimed, steps_done, first_mismatch) =
            (AtomicUsize::new(0), AtomicUsize::new(0), AtomicU16::new(NO_ROW));
        Ok(Self { hashes, engine, rows, rope, steps_claimed, steps_done, first_mismatch })
    }

    /// Runs the next step, if any, and calls `pause` between batches of rows. The caller that finishes the last step
    /// receives the result, with the first mismatching row.
    pub fn run_next_step(&self, pause: &mut dyn FnMut()) -> Turn<Result<(), RowMismatch>> {
        let steps = self.rows.len().div_ceil(ROWS_PER_STEP.into()).max(1);
        let step = self.steps_claimed.fetch_add(1, AcqRel);
        if step >= steps {
            // Clamp the counter, so that repeated calls cannot overflow it.
            self.steps_claimed.store(steps, Release);
            return Turn::Wait;
        }
        let first =
            self.rows.start + u16::try_from(step).expect("there are few rows") * ROWS_PER_STEP;
        let rows = first.min(self.rows.end)..first.saturating_add(ROWS_PER_STEP).min(self.rows.end);
        let (begin, row_len) = (self.rows.start, self.hashes.row_len() as u64);
        let read = |row: u16, to: &mut [u8]| self.rope.read(u64::from(row - begin) * row_len, to);
        let method = (self.engine, Side::Rows);
        if let Err(Differs(row)) = check::lines(method, &self.hashes, rows, read, pause) {
            self.first_mismatch.fetch_min(row, AcqRel);
        }
        if self.steps_done.fetch_add(1, AcqRel) + 1 < steps {
            return Turn::Took;
        }
        Turn::Done(match self.first_mismatch.load(Acquire) {
            NO_ROW => Ok(()),
            row => Err(RowMismatch { row }),
        })
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `run_next_step`")]
    pub fn turn(&self, pause: &mut dyn FnMut()) -> Turn<Result<(), RowMismatch>> {
        self.run_next_step(pause)
    }

    /// Runs all steps.
    pub(super) fn finish(&self) -> Result<(), RowMismatch> {
        loop {
            if let Turn::Done(result) = self.run_next_step(&mut || {}) {
                return result;
            }
        }
    }
}
