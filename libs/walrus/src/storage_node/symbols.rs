//! Recovery symbols, which storage nodes compute so that a client can rebuild missing rows. The response is BCS:
//!
//! ```text
//! ULEB128 count of symbols, and for each
//!   00 ‖ its column u16 LE ‖ ULEB128 count of bytes ‖ bytes ‖ its row u16 LE, with a column proof; or
//!   01 ‖ its row u16 LE ‖ ULEB128 count of bytes ‖ bytes ‖ its column u16 LE, with a row proof;
//!   ULEB128 count of hashes ‖ hashes, each 01 ‖ 32 bytes, or 00 for an empty node
//! ```
//!
//! `decodingSymbols` returns symbols without proofs:
//!
//! ```text
//! ULEB128 count of rows, and for each: row u16 LE ‖ ULEB128 count of symbols, and for each
//!   00 ‖ its column u16 LE ‖ ULEB128 count of bytes ‖ bytes
//! ```

use std::fmt::Write as _;

use bytes::Bytes;
use wcdn_encoding::{SliverHashes, symbols::Symbol};
use wcdn_types::BlobId;

use super::{StorageNode, StorageNodeError, read_limited_body};
use crate::bcs::Reader;

/// Bytes of framing per symbol in a response, and bytes per proof hash.
const SYMBOL_FRAMING_BYTES: usize = 16;
const HASH_BYTES: usize = 33;

impl StorageNode {
    /// Requests the symbols at these rows and columns, and verifies their proofs. A node holds only the columns of its
    /// own shards. Missing and invalid symbols are omitted.
    ///
    /// # Errors
    /// [`StorageNodeError`]; [`StorageNodeError::NoSymbols`] if no valid symbol remains.
    pub async fn symbols(
        &self,
        id: &BlobId,
        hashes: &SliverHashes,
        rows: &[u16],
        columns: &[u16],
    ) -> Result<Vec<Symbol>, StorageNodeError> {
        // Without `proofAxis`, a node that also holds the row returns row proofs.
        let mut path = format!("/v1/blobs/{id}/recoverySymbols?proofAxis=secondary");
        for row in rows {
            for column in columns {
                let _infallible = write!(path, "&id={row}-{column}");
            }
        }
        let height = usize::from(hashes.encoding().n_shards()).next_power_of_two().ilog2() as usize;
        let bytes_per_symbol = SYMBOL_FRAMING_BYTES + hashes.symbol_len() + height * HASH_BYTES;
        let max_bytes = SYMBOL_FRAMING_BYTES + rows.len() * columns.len() * bytes_per_symbol;
        let body = self.get_body(&path).await?;
        let response = read_limited_body(body, max_bytes).await;
        let response = response.ok_or(StorageNodeError::Length { expected: max_bytes })?;
        let is_requested = |it: &Symbol| rows.contains(&it.row) && columns.contains(&it.column);
        let mut symbols = parse_proven_symbols(&response, rows.len() * columns.len(), height)
            .ok_or(StorageNodeError::NoSymbols)?;
        symbols.retain(|symbol| is_requested(symbol) && hashes.verify_symbol(symbol));
        if symbols.is_empty() { Err(StorageNodeError::NoSymbols) } else { Ok(symbols) }
    }

    /// Requests the symbols of these source rows in every column that the node holds, without proofs.
    ///
    /// This is much cheaper for the node than [`Self::symbols`], which makes it extend and hash each column. The
    /// symbols have the right size and an empty path; the caller must verify the rows that it decodes from them.
    /// `max_columns` limits the size of the response.
    ///
    /// # Errors
    /// [`StorageNodeError`]. A node that holds none of the symbols returns an empty list.
    pub async fn unverified_symbols(
        &self,
        id: &BlobId,
        hashes: &SliverHashes,
        rows: &[u16],
        max_columns: usize,
    ) -> Result<Vec<Symbol>, StorageNodeError> {
        let mut path = format!("/v1/blobs/{id}/decodingSymbols?targetType=primary");
        for row in rows {
            let _infallible = write!(path, "&targetSlivers={row}");
        }
        let (n_shards, size) = (hashes.encoding().n_shards(), hashes.symbol_len());
        let limit = SYMBOL_FRAMING_BYTES
            + rows.len()
                * (SYMBOL_FRAMING_BYTES
                    + max_columns.min(n_shards.into()) * (SYMBOL_FRAMING_BYTES + size));
        let body = read_limited_body(self.get_body(&path).await?, limit).await;
        let body = body.ok_or(StorageNodeError::Length { expected: limit })?;
        parse_unverified_symbols(&body, rows, n_shards, size).ok_or(StorageNodeError::NoSymbols)
    }
}

/// Parses a `decodingSymbols` response. Rejects rows that were not requested, and symbols that cannot be decoded.
fn parse_unverified_symbols(
    body: &[u8],
    rows: &[u16],
    n_shards: u16,
    size: usize,
) -> Option<Vec<Symbol>> {
    let mut reader = Reader::new(body);
    let by_row = reader.list(|reader| {
        let row = reader.u16().filter(|row| rows.contains(row))?;
        reader.list(|reader| {
            reader.u8().filter(|axis| *axis == 0)?;
            let column = reader.u16().filter(|column| *column < n_shards)?;
            let bytes = reader.bytes().filter(|bytes| bytes.len() == size)?;
            Some(Symbol { row, column, bytes: Bytes::copy_from_slice(bytes), path: Vec::new() })
        })
    })?;
    reader.is_at_end().then(|| by_row.into_iter().flatten().collect())
}

/// Parses up to `max_symbols` symbols with `height` hashes each, and returns those that have a column proof.
fn parse_proven_symbols(body: &[u8], max_symbols: usize, height: usize) -> Option<Vec<Symbol>> {
    let mut reader = Reader::new(body);
    let mut symbols = Vec::new();
    for _ in 0..Some(reader.length()?).filter(|count| *count <= max_symbols)? {
        let has_row_proof = match reader.u8()? {
            0 => false,
            1 => true,
            _ => return None,
        };
        let column = reader.u16()?;
        let bytes = Bytes::copy_from_slice(reader.bytes()?);
        let row = reader.u16()?;
        let mut path = Vec::with_capacity(height);
        // The count is limited because an empty hash takes 1 byte on the wire but 32 in memory.
        for _ in 0..Some(reader.length()?).filter(|count| *count == height)? {
            path.push(reader.option(Reader::array)?.unwrap_or_default());
        }
        if !has_row_proof {
            symbols.push(Symbol { row, column, bytes, path });
        }
    }
    reader.is_at_end().then_some(symbols)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Row 3 with one symbol of two bytes, in column 9.
    const RESPONSE: [u8; 10] = [1, 3, 0, 1, 0, 9, 0, 2, 0xaa, 0xbb];

    #[test]
    fn unverified_symbols_must_fit_the_request() {
        let bytes = Bytes::from_static(&[0xaa, 0xbb]);
        let symbol = Symbol { row: 3, column: 9, bytes, path: Vec::new() };
        assert_eq!(parse_unverified_symbols(&RESPONSE, &[3], 10, 2), Some(vec![symbol]));
        assert_eq!(parse_unverified_symbols(&[0], &[3], 10, 2), Some(Vec::new()));
        assert_eq!(parse_unverified_symbols(&RESPONSE, &[2], 10, 2), None, "another row");
        assert_eq!(parse_unverified_symbols(&RESPONSE, &[3], 9, 2), None, "column out of range");
        assert_eq!(parse_unverified_symbols(&RESPONSE, &[3], 10, 4), None, "another size");
        assert_eq!(parse_unverified_symbols(&RESPONSE[..9], &[3], 10, 2), None, "truncated");
    }

    proptest! {
        #[test]
        fn a_damaged_response_yields_only_decodable_symbols(at in 0..RESPONSE.len(), byte: u8) {
            let mut body = RESPONSE;
            body[at] = byte;
            for symbol in parse_unverified_symbols(&body, &[3], 10, 2).unwrap_or_default() {
                prop_assert!(symbol.row == 3 && symbol.column < 10 && symbol.bytes.len() == 2);
            }
        }
    }
}
