//! The hashes of a blob for any number of shards, on any processor.

use reed_solomon_simd::ReedSolomonEncoder;

use super::{Roots, is_zero};
use crate::{
    Encoding,
    merkle::{self, Forest, Nodes},
    source::BlobSource,
};

/// A blob laid out in rows and columns of symbols.
#[derive(Debug)]
pub(super) struct Matrix {
    encoding: Encoding,
    source: BlobSource,
    /// Bytes of a symbol.
    size: usize,
}

impl Matrix {
    pub(super) fn new(encoding: Encoding, source: BlobSource, size: usize) -> Self {
        Self { encoding, source, size }
    }

    /// The roots of all rows and columns.
    ///
    /// Column by column: a column's symbols are extended, hashed, and folded into its own tree and
    /// into the trees of all rows. Neither the extended matrix nor its leaf hashes ever exist.
    pub(super) fn roots(&self) -> Roots {
        let (n, rows) = (usize::from(self.encoding.n_shards()), usize::from(self.encoding.rows()));
        let recovery = self.recovery_columns();
        let mut coder = Coder::new(self.encoding.rows(), self.encoding.n_shards(), self.size);
        let zero_leaf = merkle::leaves(&vec![0; self.size], self.size)[0];
        let zero_root = merkle::root(&vec![zero_leaf; n]);
        let (mut forest, mut secondary) = (Forest::default(), Vec::with_capacity(n));
        let mut column = vec![0; rows * self.size];
        for c in 0..n {
            self.read_column(c, &recovery, &mut column);
            if is_zero(&column) {
                forest.push(Nodes::Same(zero_leaf));
                secondary.push(zero_root);
            } else {
                let leaves = merkle::leaves(&coder.extended(&column), self.size);
                secondary.push(merkle::root(&leaves));
                forest.push(Nodes::Each(leaves));
            }
        }
        (forest.roots().each(n), secondary)
    }

    /// The symbols that extend each row, row by row; none where the blob is not in memory: then they are kept
    /// beside it.
    fn recovery_columns(&self) -> Vec<u8> {
        let columns = usize::from(self.encoding.columns());
        let extra = usize::from(self.encoding.n_shards()) - columns;
        let rows = usize::from(self.encoding.rows());
        let mut coder = Coder::new(self.encoding.columns(), self.encoding.n_shards(), self.size);
        let (length, mut row) = (extra * self.size, vec![0; columns * self.size]);
        let held = if let BlobSource::Memory(_) = self.source { rows * length } else { 0 };
        let mut recovery = vec![0; held];
        for r in 0..rows {
            self.source.read((r * row.len()) as u64, &mut row);
            if is_zero(&row) {
                continue;
            }
            let (at, extended) = (r * length, coder.extended(&row));
            match &self.source {
                BlobSource::Memory(_) => {
                    recovery[at..at + length].copy_from_slice(&extended[row.len()..]);
                }
                BlobSource::Place(place) => place.keep(at as u64, &extended[row.len()..]),
            }
        }
        recovery
    }

    fn read_column(&self, c: usize, recovery: &[u8], to: &mut [u8]) {
        let (size, columns) = (self.size, usize::from(self.encoding.columns()));
        let extra = usize::from(self.encoding.n_shards()) - columns;
        for (r, symbol) in to.chunks_exact_mut(size).enumerate() {
            if c < columns {
                self.source.read(((r * columns + c) * size) as u64, symbol);
                continue;
            }
            let at = (r * extra + c - columns) * size;
            match &self.source {
                BlobSource::Memory(_) => symbol.copy_from_slice(&recovery[at..at + size]),
                BlobSource::Place(place) => place.kept(at as u64, symbol),
            }
        }
    }
}

/// Extends rows or columns to the number of shards.
pub(super) struct Coder {
    encoder: ReedSolomonEncoder,
    size: usize,
}

impl Coder {
    pub(super) fn new(originals: u16, n_shards: u16, size: usize) -> Self {
        let recovery = usize::from(n_shards - originals);
        let encoder = ReedSolomonEncoder::new(usize::from(originals), recovery, size)
            .expect("every encoding has a supported code");
        Self { encoder, size }
    }

    /// The symbols given, followed by those that extend them.
    pub(super) fn extended(&mut self, symbols: &[u8]) -> Vec<u8> {
        const INVARIANT: &str = "as many symbols as the code was made for";
        let mut extended = symbols.to_vec();
        for symbol in symbols.chunks_exact(self.size) {
            self.encoder.add_original_shard(symbol).expect(INVARIANT);
        }
        let result = self.encoder.encode().expect(INVARIANT);
        result.recovery_iter().for_each(|symbol| extended.extend_from_slice(symbol));
        extended
    }
}
