//! The hashes of a blob: one of every sliver, which together give the blob id.

mod bcs;
#[cfg(target_arch = "x86_64")]
mod cells;
mod check;
#[cfg(target_arch = "x86_64")]
mod code;
mod columns;
#[cfg(target_arch = "x86_64")]
mod cross_trees;
mod hashing;
#[cfg(target_arch = "x86_64")]
mod pair_root;
mod portable;
mod row_verifier;
#[cfg(target_arch = "x86_64")]
mod trees;
#[cfg(target_arch = "x86_64")]
mod wide;

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use wcdn_types::BlobId;

#[allow(deprecated)]
pub use self::row_verifier::Proving;
pub use self::{
    bcs::InvalidMetadata,
    columns::ColumnMismatch,
    hashing::{Engine, Hashing, Turn},
    row_verifier::RowVerification,
};
#[cfg(target_arch = "x86_64")]
use crate::lanes::{avx2::Avx2, avx512::Avx512};
use crate::{
    encoding::{BlobTooLarge, Encoding},
    merkle::{self, Digest},
};

/// Rows and columns of the public networks' extended matrix.
#[cfg(target_arch = "x86_64")]
const CODE: usize = Encoding::PUBLIC.n_shards() as usize;
/// Rows of its source.
#[cfg(target_arch = "x86_64")]
const ROWS: usize = Encoding::PUBLIC.rows() as usize;
/// Columns of its source.
#[cfg(target_arch = "x86_64")]
const COLUMNS: usize = Encoding::PUBLIC.columns() as usize;

/// The encoding type in ids and metadata.
const RS2: u8 = 1;

/// Roots of all rows, and of all columns in their order.
type Roots = (Vec<Digest>, Vec<Digest>);

/// The root hash of every row and column of a blob's extended matrix.
///
/// It proves itself: [`SliverHashes::blob_id`] is computed from it. And it lets rows of a blob be
/// checked one by one, without the rest of the blob.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SliverHashes {
    encoding: Encoding,
    length: u64,
    /// Roots of rows, by row.
    primary: Vec<Digest>,
    /// Roots of columns; the one of column c stands at n − 1 − c.
    secondary: Vec<Digest>,
}

/// A row that is not the blob's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("part of the blob (row {row}) failed verification against the blob ID")]
pub struct RowMismatch {
    /// The row.
    pub row: u16,
}

impl SliverHashes {
    /// The hashes of a blob given as slices that follow each other.
    ///
    /// # Errors
    /// [`BlobTooLarge`].
    pub fn compute(encoding: Encoding, slices: &[Bytes]) -> Result<Self, BlobTooLarge> {
        Self::compute_by(Engine::best(encoding), encoding, slices)
    }

    /// As [`Self::compute`], by a particular engine.
    ///
    /// # Errors
    /// [`BlobTooLarge`].
    pub fn compute_by(
        engine: Engine,
        encoding: Encoding,
        slices: &[Bytes],
    ) -> Result<Self, BlobTooLarge> {
        let hashing = Hashing::by(engine, encoding, slices.to_vec())?;
        loop {
            if let Turn::Done(hashes) = hashing.turn(&mut || {}) {
                return Ok(hashes);
            }
        }
    }

    /// The code that they are of.
    pub fn encoding(&self) -> Encoding {
        self.encoding
    }

    /// Bytes of the blob.
    pub fn length(&self) -> u64 {
        self.length
    }

    /// The root over all pairs of hashes.
    pub fn root(&self) -> [u8; 32] {
        let pairs = self.primary.iter().zip(&self.secondary);
        let pairs = Vec::from_iter(pairs.map(|(primary, secondary)| [*primary, *secondary]));
        #[cfg(target_arch = "x86_64")]
        if self.encoding == Encoding::PUBLIC {
            if let Some(lanes) = Avx512::detect() {
                return pair_root::root(lanes, &pairs);
            }
            if let Some(lanes) = Avx2::detect() {
                return pair_root::root(lanes, &pairs);
            }
        }
        merkle::root(&merkle::leaves(pairs.as_flattened().as_flattened(), 64))
    }

    /// The hashes of row i and of column n − 1 − i.
    pub fn pair(&self, i: u16) -> Option<([u8; 32], [u8; 32])> {
        let i = usize::from(i);
        Some((*self.primary.get(i)?, *self.secondary.get(i)?))
    }

    /// The id that follows from the hashes and the length.
    pub fn blob_id(&self) -> BlobId {
        let mut input = [0; 41];
        input[0] = RS2;
        input[1..9].copy_from_slice(&self.length.to_le_bytes());
        input[9..].copy_from_slice(&self.root());
        BlobId::from_bytes(merkle::hash(&input))
    }

    /// Checks a blob: that its bytes are those its writer committed to. Rows without data need no look, for
    /// the length is committed to as well.
    ///
    /// # Errors
    /// The first row that differs; row 0 when the length differs.
    pub fn check(&self, slices: &[Bytes]) -> Result<(), RowMismatch> {
        self.check_by(Engine::best(self.encoding), slices)
    }

    /// As [`Self::check`], by a particular engine.
    ///
    /// # Errors
    /// As of [`Self::check`].
    pub fn check_by(&self, engine: Engine, slices: &[Bytes]) -> Result<(), RowMismatch> {
        let hashes = Arc::new(self.clone());
        RowVerification::with_engine(engine, hashes, &(0..self.length), slices.to_vec())?.finish()
    }

    /// Checks the rows that a range of a blob lies in. `rows` are the bytes of those rows, as
    /// [`SliverHashes::rows_of`] tells them, cut off at the end of the blob.
    ///
    /// # Errors
    /// The first row that differs.
    pub fn check_range(&self, range: &Range<u64>, rows: &[Bytes]) -> Result<(), RowMismatch> {
        RowVerification::new(Arc::new(self.clone()), range, rows.to_vec())?.finish()
    }

    /// Whether these are the bytes of a row of the extended matrix, but for those that extend the row itself.
    pub fn is_row(&self, row: u16, bytes: &[u8]) -> bool {
        let read = |_: u16, to: &mut [u8]| to.copy_from_slice(bytes);
        let by = (Engine::best(self.encoding), check::Side::Rows);
        row < self.encoding.n_shards()
            && bytes.len() == self.row_len()
            && check::lines(by, self, row..row + 1, read, &mut || {}).is_ok()
    }

    /// Where in the blob these rows lie.
    pub fn bytes_of(&self, rows: &Range<u16>) -> Range<u64> {
        let at = |row: u16| (u64::from(row) * self.row_len() as u64).min(self.length);
        at(rows.start)..at(rows.end).max(at(rows.start))
    }

    /// The rows that the bytes of `range` lie in.
    pub fn rows_of(&self, range: &Range<u64>) -> Range<u16> {
        let row_len = self.row_len() as u64;
        let clamp = |row: u64| u16::try_from(row).unwrap_or(u16::MAX).min(self.encoding.rows());
        let end = range.end.min(self.length);
        clamp(range.start / row_len)..clamp(end.div_ceil(row_len))
    }

    /// Bytes of a row.
    pub fn row_len(&self) -> usize {
        usize::from(self.encoding.columns()) * self.symbol_len()
    }

    /// Bytes of a symbol.
    pub fn symbol_len(&self) -> usize {
        self.encoding.symbol_size(self.length).expect("checked when the hashes were made")
    }
}

fn is_zero(bytes: &[u8]) -> bool {
    let (words, rest) = bytes.as_chunks::<64>();
    let is_zero = |word: &[u8; 64]| word.iter().fold(0, |all, byte| all | byte) == 0;
    words.iter().all(is_zero) && rest.iter().all(|byte| *byte == 0)
}
