//! Recovers missing rows. The matrix is extended to one row per shard, and any subset with as many rows as the source
//! is enough to decode it.

use bytes::Bytes;
use reed_solomon_simd::{ReedSolomonDecoder, ReedSolomonEncoder};

use crate::{BlobTooLarge, Encoding, rope::Rope};

/// A row of the extended matrix: its index, and its bytes in the source columns.
pub type Row = (u16, Bytes);

/// An error for fewer rows than decoding needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "cannot rebuild the blob: {needed} erasure-coded pieces are needed, but only {found} are available"
)]
pub struct TooFewRows {
    /// Number of rows available.
    pub found: usize,
    /// Number of source rows in the blob.
    pub needed: u16,
}

/// Block size of the Reed-Solomon code in bytes.
const CHUNK_BYTES: usize = 64;

/// Number of bytes per row decoded at once. The decoder uses about 1,000 times as much memory.
const STRIPE_BYTES: usize = 16 << 10;

const SYMBOL_SHAPE_INVARIANT: &str = "symbols are as many and as long as the code was made for";

/// Recovers the source rows that are not in `rows`. Each row has `length` bytes, and `read` fills a buffer from a row
/// at an offset.
///
/// # Errors
/// [`TooFewRows`].
pub fn recover(
    encoding: Encoding,
    length: usize,
    rows: &[u16],
    read: impl Fn(u16, usize, &mut [u8]),
) -> Result<Vec<Row>, TooFewRows> {
    let needed = encoding.rows();
    if rows.len() < usize::from(needed) {
        return Err(TooFewRows { found: rows.len(), needed });
    }
    let rows = &rows[..usize::from(needed)];
    let missing: Vec<u16> = (0..needed).filter(|row| !rows.contains(row)).collect();
    if missing.is_empty() {
        return Ok(Vec::new());
    }
    let size = length / usize::from(encoding.columns());
    let extra = usize::from(encoding.n_shards() - needed);
    // Decoder setup dominates the cost, so decode several symbols at once.
    let (layout, symbols_per_stripe) =
        (ChunkLayout { size }, (STRIPE_BYTES / size.next_multiple_of(CHUNK_BYTES)).max(1));
    let mut recovered = vec![Vec::with_capacity(length); missing.len()];
    let mut symbols = vec![0; symbols_per_stripe * size];
    for at in (0..length).step_by(symbols_per_stripe * size) {
        let symbols = &mut symbols[..(length - at).min(symbols_per_stripe * size)];
        let bytes = symbols.len() / size * size.next_multiple_of(CHUNK_BYTES);
        let mut decoder = ReedSolomonDecoder::new(usize::from(needed), extra, bytes)
            .expect(SYMBOL_SHAPE_INVARIANT);
        for row in rows {
            read(*row, at, symbols);
            let packed = layout.pack(symbols);
            match row.checked_sub(needed) {
                None => decoder.add_original_shard(usize::from(*row), packed),
                Some(extra) => decoder.add_recovery_shard(usize::from(extra), packed),
            }
            .expect(SYMBOL_SHAPE_INVARIANT);
        }
        let decoded = decoder.decode().expect(SYMBOL_SHAPE_INVARIANT);
        for (row, to) in missing.iter().zip(&mut recovered) {
            let symbols =
                decoded.restored_original(usize::from(*row)).expect(SYMBOL_SHAPE_INVARIANT);
            layout.unpack(symbols, to);
        }
    }
    Ok(missing.into_iter().zip(recovered.into_iter().map(Bytes::from)).collect())
}

/// The decoder's layout for several symbols: chunks that hold the low bytes of their elements, then the high bytes. The
/// remainder of each symbol gets its own chunk.
struct ChunkLayout {
    size: usize,
}

impl ChunkLayout {
    fn pack(&self, symbols: &[u8]) -> Vec<u8> {
        let padded = self.size.next_multiple_of(CHUNK_BYTES);
        let mut packed = vec![0; symbols.len() / self.size * padded];
        for (symbol, to) in symbols.chunks_exact(self.size).zip(packed.chunks_exact_mut(padded)) {
            let (whole, end) = symbol.split_at(self.size / CHUNK_BYTES * CHUNK_BYTES);
            let (low, high) = end.split_at(end.len() / 2);
            to[..whole.len()].copy_from_slice(whole);
            to[whole.len()..][..low.len()].copy_from_slice(low);
            if !high.is_empty() {
                to[whole.len() + CHUNK_BYTES / 2..][..high.len()].copy_from_slice(high);
            }
        }
        packed
    }

    fn unpack(&self, packed: &[u8], to: &mut Vec<u8>) {
        let (whole, half) = (self.size / CHUNK_BYTES * CHUNK_BYTES, self.size % CHUNK_BYTES / 2);
        for symbol in packed.chunks_exact(self.size.next_multiple_of(CHUNK_BYTES)) {
            to.extend_from_slice(&symbol[..whole + half]);
            if half > 0 {
                to.extend_from_slice(&symbol[whole + CHUNK_BYTES / 2..][..half]);
            }
        }
    }
}

/// Computes the recovery rows of a blob, in order.
///
/// # Errors
/// [`BlobTooLarge`].
pub fn compute_recovery_rows(
    encoding: Encoding,
    slices: &[Bytes],
) -> Result<Vec<Row>, BlobTooLarge> {
    let rope = Rope::new(slices.to_vec());
    let size = encoding.symbol_size(rope.length())?;
    let (rows, columns) = (encoding.rows(), usize::from(encoding.columns()));
    let extra = usize::from(encoding.n_shards() - rows);
    let mut encoder =
        ReedSolomonEncoder::new(usize::from(rows), extra, size).expect(SYMBOL_SHAPE_INVARIANT);
    let mut extended = vec![Vec::with_capacity(columns * size); extra];
    let mut symbol = vec![0; size];
    for column in 0..columns {
        for row in 0..usize::from(rows) {
            rope.read(((row * columns + column) * size) as u64, &mut symbol);
            encoder.add_original_shard(&symbol).expect(SYMBOL_SHAPE_INVARIANT);
        }
        let encoded = encoder.encode().expect(SYMBOL_SHAPE_INVARIANT);
        extended.iter_mut().zip(encoded.recovery_iter()).for_each(|(to, symbol)| to.extend(symbol));
    }
    Ok((rows..).zip(extended.into_iter().map(Bytes::from)).collect())
}

#[doc(hidden)]
#[deprecated(note = "renamed to `compute_recovery_rows`")]
pub fn extend(encoding: Encoding, slices: &[Bytes]) -> Result<Vec<Row>, BlobTooLarge> {
    compute_recovery_rows(encoding, slices)
}
