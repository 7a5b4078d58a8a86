//! Rows that are missing, computed from others.

use bytes::Bytes;
use wcdn_encoding::{
    Encoding, Rope, SliverHashes,
    recovery::{Row, TooFewRows, compute_recovery_rows, recover},
};

/// The blob's own rows.
fn own(encoding: Encoding, blob: &Bytes) -> Vec<Row> {
    let length = encoding.symbol_size(blob.len() as u64).unwrap() * usize::from(encoding.columns());
    let rope = Rope::new(vec![blob.clone()]);
    let row = |row: u16| {
        let mut bytes = vec![0; length];
        rope.read(u64::from(row) * length as u64, &mut bytes);
        (row, Bytes::from(bytes))
    };
    (0..encoding.rows()).map(row).collect()
}

fn recovered(encoding: Encoding, rows: &[Row]) -> Result<Vec<Row>, TooFewRows> {
    let numbers: Vec<_> = rows.iter().map(|(row, _)| *row).collect();
    recover(encoding, rows[0].1.len(), &numbers, |row, at, to| {
        let (_, bytes) = rows.iter().find(|(number, _)| *number == row).unwrap();
        to.copy_from_slice(&bytes[at..at + to.len()]);
    })
}

#[test]
fn a_blob_is_recovered_from_any_rows_that_are_enough() {
    for (shards, length) in [(4, 100), (10, 2_290), (10, 5_000), (1000, 30_000), (1000, 1_500_001)]
    {
        let encoding = Encoding::new(shards).unwrap();
        let bytes = (0_u64..).map(|n| (n * 2_654_435_761).to_be_bytes()[4]);
        let blob: Bytes = bytes.take(length).collect();
        let own = own(encoding, &blob);
        let extended = compute_recovery_rows(encoding, std::slice::from_ref(&blob)).unwrap();
        assert_eq!(extended.len(), usize::from(shards - encoding.rows()));
        let lost = |row: &Row| row.0.is_multiple_of(3);
        let mut rows: Vec<_> = own.iter().filter(|row| !lost(row)).cloned().collect();
        let missing: Vec<_> = own.iter().filter(|row| lost(row)).cloned().collect();
        let here = extended.iter().rev().take(missing.len() - 1).cloned();
        rows.extend(here);
        assert!(recovered(encoding, &rows).is_err(), "one is lacking");
        rows.push(extended[0].clone());
        assert_eq!(recovered(encoding, &rows).unwrap(), missing, "{shards} {length}");
    }
}

#[test]
fn extension_symbols_verify_like_the_blobs_own_rows() {
    let encoding = Encoding::PUBLIC;
    let blob = Bytes::from(vec![7; 20_000]);
    let hashes = SliverHashes::compute(encoding, std::slice::from_ref(&blob)).unwrap();
    let extended = compute_recovery_rows(encoding, &[blob]).unwrap();
    for (row, bytes) in [extended[0].clone(), extended[665].clone()] {
        assert!(hashes.is_row(row, &bytes));
        assert!(!hashes.is_row(row - 1, &bytes));
    }
}
