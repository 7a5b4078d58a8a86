//! Verifies columns against their hashes. A file in a quilt occupies whole columns, so it can be verified without the
//! rest of the quilt.

use std::ops::Range;

use bytes::Bytes;

use super::{
    Engine, SliverHashes,
    check::{self, Differs, Side},
};
use crate::rope::Rope;

/// An error for a column that does not match the blob's hashes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("part of the blob (column {column}) failed verification against the blob ID")]
pub struct ColumnMismatch {
    /// Column index.
    pub column: u16,
}

impl SliverHashes {
    /// Returns the length of a source column in bytes.
    pub fn column_len(&self) -> usize {
        usize::from(self.encoding.rows()) * self.symbol_len()
    }

    /// Verifies source columns. `bytes` holds them in column-major order; missing trailing bytes count as zero.
    ///
    /// # Errors
    /// Returns the first column that does not match, is out of range, or is followed by excess bytes.
    pub fn check_columns(
        &self,
        columns: Range<u16>,
        bytes: &[Bytes],
    ) -> Result<(), ColumnMismatch> {
        self.check_columns_by(Engine::best(self.encoding), columns, bytes)
    }

    /// Like [`Self::check_columns`], but with a specific engine.
    ///
    /// # Errors
    /// See [`Self::check_columns`].
    pub fn check_columns_by(
        &self,
        engine: Engine,
        columns: Range<u16>,
        bytes: &[Bytes],
    ) -> Result<(), ColumnMismatch> {
        let (rope, length) = (Rope::new(bytes.to_vec()), self.column_len() as u64);
        if columns.end > self.encoding.columns() {
            return Err(ColumnMismatch { column: self.encoding.columns().max(columns.start) });
        }
        if rope.length() > columns.len() as u64 * length {
            return Err(ColumnMismatch { column: columns.end.saturating_sub(1) });
        }
        let first = columns.start;
        let read = |column: u16, to: &mut [u8]| rope.read(u64::from(column - first) * length, to);
        let checked = check::lines((engine, Side::Columns), self, columns, read, &mut || {});
        checked.map_err(|Differs(column)| ColumnMismatch { column })
    }
}
