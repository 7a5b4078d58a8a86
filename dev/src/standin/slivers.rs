//! BCS encoding of slivers, as storage nodes send them:
//!
//! ```text
//! ULEB128 byte count ‖ symbols ‖ symbol size u16 LE ‖ row or column index u16 LE
//! ```
//!
//! Only source columns, which hold the blob's own bytes, are supported.

use std::time::Duration;

use wcdn_walrus::{Encoding, symbols::Symbols};

/// Time that an aggregator waits for a row that no storage node returns.
pub(super) const MISSING_SLIVER_TIMEOUT: Duration = Duration::from_secs(10);

/// Encodes a source row as a primary sliver.
pub(super) fn encode_source_row(encoding: Encoding, blob: &[u8], row: u16) -> Option<Vec<u8>> {
    let symbol = encoding.symbol_size(blob.len() as u64).ok()?;
    let length = usize::from(encoding.columns()) * symbol;
    (row < encoding.rows()).then(|| {
        let symbols = zero_padded_bytes(blob, usize::from(row) * length, length);
        encode_sliver(&symbols, symbol, row)
    })
}

/// Encodes a source column as a secondary sliver.
pub(super) fn encode_source_column(
    encoding: Encoding,
    blob: &[u8],
    column: u16,
) -> Option<Vec<u8>> {
    let symbol = encoding.symbol_size(blob.len() as u64).ok()?;
    let offset = |row| (row * usize::from(encoding.columns()) + usize::from(column)) * symbol;
    (column < encoding.columns()).then(|| {
        let rows = 0..usize::from(encoding.rows());
        let symbols: Vec<u8> =
            rows.flat_map(|row| zero_padded_bytes(blob, offset(row), symbol)).collect();
        encode_sliver(&symbols, symbol, column)
    })
}

/// Returns bytes of the source matrix, zero-padded past the end of the blob.
fn zero_padded_bytes(blob: &[u8], offset: usize, length: usize) -> Vec<u8> {
    let rest = blob.get(offset..).unwrap_or_default();
    let mut bytes = rest[..rest.len().min(length)].to_vec();
    bytes.resize(length, 0);
    bytes
}

/// Encodes a recovery row as a primary sliver.
pub(super) fn encode_recovery_row(
    encoding: Encoding,
    matrix: &Symbols,
    row: u16,
) -> Option<Vec<u8>> {
    let symbols = (0..encoding.columns()).map(|column| Some(matrix.get(row, column)?.bytes));
    let symbols = symbols.collect::<Option<Vec<_>>>()?.concat();
    Some(encode_sliver(&symbols, symbols.len() / usize::from(encoding.columns()), row))
}

fn encode_sliver(symbols: &[u8], symbol: usize, number: u16) -> Vec<u8> {
    let mut out = Vec::with_capacity(symbols.len() + 8);
    put_uleb128_length(&mut out, symbols.len());
    out.extend_from_slice(symbols);
    let symbol = u16::try_from(symbol).expect("a symbol is at most 65,534 bytes");
    out.extend_from_slice(&symbol.to_le_bytes());
    out.extend_from_slice(&number.to_le_bytes());
    out
}

/// Appends a length as ULEB128.
pub(super) fn put_uleb128_length(out: &mut Vec<u8>, mut length: usize) {
    while length >= 0x80 {
        out.push(length.to_le_bytes()[0] | 0x80);
        length >>= 7;
    }
    out.push(length.to_le_bytes()[0]);
}
