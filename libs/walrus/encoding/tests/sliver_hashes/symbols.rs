//! Rows from single symbols of theirs.

use bytes::Bytes;
use wcdn_encoding::{
    Encoding, SliverHashes,
    symbols::{Symbol, Symbols, decode_source_row},
};

#[test]
fn row_is_recovered_from_any_sufficient_set_of_verified_symbols() {
    for (shards, length) in [(4, 100), (10, 5_001), (1000, 700_000)] {
        let encoding = Encoding::new(shards).unwrap();
        let bytes = (0_u64..).map(|n| (n * 2_654_435_761).to_be_bytes()[4]);
        let blob: Bytes = bytes.take(length).collect();
        let hashes = SliverHashes::compute(encoding, std::slice::from_ref(&blob)).unwrap();
        let all = Symbols::new(encoding, std::slice::from_ref(&blob)).unwrap();
        assert!(all.get(shards, 0).is_none() && all.get(0, shards).is_none());
        for number in [0, 1, encoding.rows() - 1, shards - 1] {
            let every = (0..shards).map(|column| all.get(number, column).unwrap());
            let mut some: Vec<_> = every.filter(|it| !it.column.is_multiple_of(3)).collect();
            some.extend(all.get(number, 0));
            assert!(some.iter().all(|symbol| hashes.verify_symbol(symbol)), "{shards} {number}");
            let needed = usize::from(encoding.columns());
            let some: Vec<_> = some.into_iter().map(|it| (it.column, it.bytes)).collect();
            assert!(decode_source_row(encoding, &some[..needed - 1]).is_err(), "one is lacking");
            assert!(
                hashes.is_row(number, &decode_source_row(encoding, &some).unwrap()),
                "{shards} {number}"
            );
        }
    }
}

#[test]
fn altered_or_misplaced_symbol_fails_verification() {
    let (encoding, blob) = (Encoding::new(10).unwrap(), Bytes::from_static(b"some walrus"));
    let hashes = SliverHashes::compute(encoding, std::slice::from_ref(&blob)).unwrap();
    let right = Symbols::new(encoding, &[blob]).unwrap().get(0, 1).unwrap();
    assert!(hashes.verify_symbol(&right));
    let changes: [fn(&mut Symbol); 9] = [
        |it| it.row = 1,
        |it| it.column = 2,
        |it| it.column = 10,
        |it| it.row += 16,
        |it| it.bytes = Bytes::from_static(b"xx"),
        |it| it.bytes = Bytes::new(),
        |it| it.path[1][0] ^= 1,
        |it| it.path.truncate(3),
        |it| it.path.push([0; 32]),
    ];
    for change in changes {
        let mut wrong = right.clone();
        change(&mut wrong);
        assert!(!hashes.verify_symbol(&wrong), "{wrong:?}");
    }
}
