//! Columns of a blob against their hashes: files of quilts lie in whole columns, and are proved without the
//! rest of the quilt.

use std::ops::Range;

use bytes::Bytes;

use super::{
    Engine, SliverHashes,
    check::{self, Differs, Side},
};
use crate::rope::Rope;

/// A column that is not the blob's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("part of the blob (column {column}) failed verification against the blob ID")]
pub struct ColumnMismatch {
    /// The column.
    pub column: u16,
}

impl SliverHashes {
    /// Bytes of a column of the source.
    pub fn column_len(&self) -> usize {
        usize::from(self.encoding.rows()) * self.symbol_len()
    }

    /// Checks columns of the source. `bytes` are theirs, read down the first one, then the next; what is
    /// missing at the end is zero.
    ///
    /// # Errors
    /// The first column that differs; also one that the source does not have, or behind which there are more
    /// bytes.
    pub fn check_columns(
        &self,
        columns: Range<u16>,
        bytes: &[Bytes],
    ) -> Result<(), ColumnMismatch> {
        self.check_columns_by(Engine::best(self.encoding), columns, bytes)
    }

    /// As [`Self::check_columns`], by a particular engine.
    ///
    /// # Errors
    /// As of [`Self::check_columns`].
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
