//! Individual symbols of the extended matrix, with their Merkle proofs.
//!
//! A row can be decoded from any of its symbols, given as many as the source has columns. Each symbol is also stored on
//! a different storage node than the row.

use bytes::Bytes;
use reed_solomon_simd::{ReedSolomonDecoder, ReedSolomonEncoder};

use crate::{
    BlobTooLarge, Encoding, SliverHashes,
    merkle::{self, Tree},
    rope::Rope,
};

/// A symbol with its position and proof.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Symbol {
    /// Row index.
    pub row: u16,
    /// Column index.
    pub column: u16,
    /// Symbol data.
    pub bytes: Bytes,
    /// Merkle path from the symbol to the root of its column.
    pub path: Vec<[u8; 32]>,
}

/// An error for fewer symbols than the source has columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "cannot rebuild part of the blob: {needed} erasure-coded pieces are needed, but only {found} are available"
)]
pub struct TooFewSymbols {
    /// Number of symbols available.
    pub found: usize,
    /// Number of source columns.
    pub needed: u16,
}

const SYMBOL_SHAPE_INVARIANT: &str = "symbols are as many and as long as the code was made for";

impl SliverHashes {
    /// Verifies a symbol against the hash of its column.
    pub fn verify_symbol(&self, symbol: &Symbol) -> bool {
        let n = self.encoding().n_shards();
        let is_inside = symbol.row < n && symbol.column < n;
        is_inside
            && symbol.bytes.len() == self.symbol_len()
            && symbol.path.len() == usize::from(n).next_power_of_two().ilog2() as usize
            && self.pair(n - 1 - symbol.column).is_some_and(|(_, column)| {
                merkle::root_by(&symbol.bytes, usize::from(symbol.row), &symbol.path) == column
            })
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `verify_symbol`")]
    pub fn is_symbol(&self, symbol: &Symbol) -> bool {
        self.verify_symbol(symbol)
    }
}

/// Decodes the source part of a row from its symbols, each paired with a distinct column index.
///
/// # Errors
/// [`TooFewSymbols`].
///
/// # Panics
/// Panics if the symbols differ in length.
pub fn decode_source_row(
    encoding: Encoding,
    symbols: &[(u16, Bytes)],
) -> Result<Bytes, TooFewSymbols> {
    let (needed, found) = (encoding.columns(), symbols.len());
    let symbols = symbols.get(..usize::from(needed)).ok_or(TooFewSymbols { found, needed })?;
    let size = symbols[0].1.len();
    let extra = usize::from(encoding.n_shards() - needed);
    let mut decoder =
        ReedSolomonDecoder::new(usize::from(needed), extra, size).expect(SYMBOL_SHAPE_INVARIANT);
    let mut row = vec![0; usize::from(needed) * size];
    for (column, bytes) in symbols {
        match column.checked_sub(needed) {
            None => {
                row[usize::from(*column) * size..][..size].copy_from_slice(bytes);
                decoder.add_original_shard(usize::from(*column), bytes)
            }
            Some(extra) => decoder.add_recovery_shard(usize::from(extra), bytes),
        }
        .expect(SYMBOL_SHAPE_INVARIANT);
    }
    for (column, bytes) in decoder.decode().expect(SYMBOL_SHAPE_INVARIANT).restored_original_iter()
    {
        row[column * size..][..size].copy_from_slice(bytes);
    }
    Ok(row.into())
}

#[doc(hidden)]
#[deprecated(note = "renamed to `decode_source_row`")]
pub fn row(encoding: Encoding, symbols: &[(u16, Bytes)]) -> Result<Bytes, TooFewSymbols> {
    decode_source_row(encoding, symbols)
}

/// A fully encoded blob, as held by all storage nodes together, that can return any symbol.
#[derive(Debug)]
pub struct Symbols {
    encoding: Encoding,
    size: usize,
    blob: Rope,
    /// The recovery symbols of each source row.
    row_recovery: Vec<Vec<u8>>,
    /// The Merkle tree of each column.
    trees: Vec<Tree>,
}

impl Symbols {
    /// Encodes a blob given as consecutive slices. Uses half the blob's size in memory, and about ten CPU seconds per
    /// GiB.
    ///
    /// # Errors
    /// [`BlobTooLarge`].
    pub fn new(encoding: Encoding, slices: &[Bytes]) -> Result<Self, BlobTooLarge> {
        let blob = Rope::new(slices.to_vec());
        let size = encoding.symbol_size(blob.length())?;
        let (row_recovery, trees) = (Vec::new(), Vec::new());
        let mut this = Self { encoding, size, blob, row_recovery, trees };
        let (columns, n) = (encoding.columns(), encoding.n_shards());
        this.row_recovery = (0..encoding.rows())
            .map(|row| {
                compute_recovery_symbols(
                    (0..columns).map(|column| this.source_symbol(row, column)),
                    n,
                    size,
                )
            })
            .collect();
        let column = |column| merkle::leaves(&this.column_symbols(column), size);
        this.trees = (0..n).map(|number| Tree::over(column(number))).collect();
        Ok(this)
    }

    /// Returns the symbol at a position, or `None` if it is out of range.
    pub fn get(&self, row: u16, column: u16) -> Option<Symbol> {
        let path = self.trees.get(usize::from(column))?.path(usize::from(row))?;
        let bytes = if row < self.encoding.rows() {
            self.source_symbol(row, column)
        } else {
            self.column_symbols(column)[usize::from(row) * self.size..][..self.size].to_vec()
        };
        Some(Symbol { row, column, bytes: bytes.into(), path })
    }

    /// Returns a symbol with the path to the root of its row instead of its column.
    pub fn get_with_row_proof(&self, row: u16, column: u16) -> Option<Symbol> {
        let symbol = self.get(row, column)?;
        let mut symbols = Vec::new();
        for column in 0..self.encoding.n_shards() {
            symbols.extend_from_slice(&self.get(row, column)?.bytes);
        }
        let path = Tree::over(merkle::leaves(&symbols, self.size)).path(usize::from(column))?;
        Some(Symbol { path, ..symbol })
    }

    /// Returns all symbols of a column.
    fn column_symbols(&self, column: u16) -> Vec<u8> {
        let rows = 0..self.encoding.rows();
        let mut symbols: Vec<u8> =
            rows.clone().flat_map(|row| self.source_symbol(row, column)).collect();
        let n = self.encoding.n_shards();
        symbols.extend(compute_recovery_symbols(
            rows.map(|row| self.source_symbol(row, column)),
            n,
            self.size,
        ));
        symbols
    }

    /// Returns a symbol of a source row.
    fn source_symbol(&self, row: u16, column: u16) -> Vec<u8> {
        let (row, columns) = (usize::from(row), usize::from(self.encoding.columns()));
        match usize::from(column).checked_sub(columns) {
            None => {
                let mut symbol = vec![0; self.size];
                let at = (row * columns + usize::from(column)) * self.size;
                self.blob.read(at as u64, &mut symbol);
                symbol
            }
            Some(column) => self.row_recovery[row][column * self.size..][..self.size].to_vec(),
        }
    }
}

/// Computes the recovery symbols that extend `symbols` to `n` in total.
fn compute_recovery_symbols(
    symbols: impl ExactSizeIterator<Item = Vec<u8>>,
    n: u16,
    size: usize,
) -> Vec<u8> {
    let (source_count, extra) = (symbols.len(), usize::from(n) - symbols.len());
    let mut encoder =
        ReedSolomonEncoder::new(source_count, extra, size).expect(SYMBOL_SHAPE_INVARIANT);
    symbols.for_each(|symbol| encoder.add_original_shard(symbol).expect(SYMBOL_SHAPE_INVARIANT));
    encoder.encode().expect(SYMBOL_SHAPE_INVARIANT).recovery_iter().flatten().copied().collect()
}
