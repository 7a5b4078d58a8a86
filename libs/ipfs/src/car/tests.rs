use proptest::prelude::*;

use super::*;
use crate::{Codec, base, import};

/// A folder with two files, "one" of the byte 0 and "two" of the bytes 0 and 1, as `@ipld/car` of npm writes it.
const CAR: &str = "\
    3aa265726f6f747381d82a582500017012209ddfc4280dc429c336e25421a65e03a95689c36557cc29abf93326\
    6197a52c1b6776657273696f6e01\
    8601017012209ddfc4280dc429c336e25421a65e03a95689c36557cc29abf933266197a52c1b\
    122d0a24015512206e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d12036f6e65\
    1801122d0a2401551220b413f47d13ee2fe6c845b2ee141af81de858df4ec549a58b7970bb96645bc8d2120374\
    776f18020a020801\
    25015512206e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d00\
    2601551220b413f47d13ee2fe6c845b2ee141af81de858df4ec549a58b7970bb96645bc8d20001";

type Blocks = Vec<(Cid, Bytes)>;

fn bytes() -> Vec<u8> {
    base::decode_multibase(b'f', CAR.as_bytes()).unwrap()
}

/// The folder and its blocks, in the order of the CAR.
fn blocks() -> Blocks {
    let (mut files, mut blocks) = (Vec::new(), Vec::new());
    let entries = [("one", &[0_u8][..]), ("two", &[0, 1][..])].map(|(name, bytes)| {
        let cid = import::file(bytes, &mut |cid, block| files.push((cid, block)));
        (name.to_owned(), cid, bytes.len() as u64)
    });
    import::folder(&entries, &mut |cid, block| blocks.push((cid, block)));
    blocks.extend(files);
    blocks
}

/// All blocks of a stream that comes in these pieces, and whether it may end behind them.
fn read<'a>(pieces: impl IntoIterator<Item = &'a [u8]>) -> Result<(Blocks, bool), InvalidCar> {
    let (mut reader, mut blocks) = (Reader::new(), Vec::new());
    for piece in pieces {
        reader.push(Bytes::copy_from_slice(piece));
        while let Some(block) = reader.next()? {
            blocks.push(block);
        }
    }
    Ok((blocks, reader.is_at_boundary()))
}

#[test]
fn a_stream_is_written_as_others_write_it_and_read_back() {
    let blocks = blocks();
    let mut written = header(&blocks[0].0);
    blocks.iter().for_each(|(cid, block)| written.extend(section(cid, block)));
    assert_eq!(written, bytes());
    assert_eq!(read([&written[..]]), Ok((blocks, true)));
}

#[test]
fn a_stream_may_end_behind_a_block_and_nowhere_else() {
    let (bytes, blocks) = (bytes(), blocks());
    let mut ends = vec![header(&blocks[0].0).len()];
    for (cid, block) in &blocks {
        ends.push(ends[ends.len() - 1] + section(cid, block).len());
    }
    for end in 0..=bytes.len() {
        let (read, is_at_boundary) = read([&bytes[..end]]).unwrap();
        assert_eq!(is_at_boundary, ends.contains(&end), "{end}");
        assert_eq!(read.len(), ends[1..].iter().filter(|at| **at <= end).count(), "{end}");
    }
}

#[test]
fn cidv0_is_written_in_its_original_form() {
    let old: Cid = "Qmf412jQZiuVUtdgnB36FXFX7xg5V6KEbSJ4dpQuhkLyfD".parse().unwrap();
    let new: Cid = old.to_string().parse().unwrap();
    let beginning = |cid: &Cid| section(cid, b"").first_chunk::<3>().copied();
    assert_eq!(beginning(&old), Some([34, 0x12, 0x20]));
    assert_eq!(beginning(&new), Some([36, 1, 0x70]));
    assert!(header(&old).windows(4).any(|part| part == [0x58, 35, 0, 0x12]));
}

#[test]
fn invalid_block_stream_is_rejected() {
    let behind_header =
        |bytes: &[u8]| read([&header(&blocks()[0].0)[..], bytes]).expect_err("it is no block");
    let mut announced = Vec::new();
    varint::write_varint(&mut announced, MAX_SECTION_BYTES as u64 + 1);
    assert_eq!(behind_header(&announced), InvalidCar::Length, "before any of it comes");
    assert_eq!(behind_header(&[0]), InvalidCar::Length);
    assert_eq!(behind_header(&[0xff; varint::MAX_BYTES]), InvalidCar::Length);
    let large = vec![0; MAX_BLOCK + 1];
    assert_eq!(
        behind_header(&section(&Cid::from_block(Codec::Raw, &large), &large)),
        InvalidCar::Length
    );
    let cid = Cid::from_block(Codec::Raw, b"one");
    assert_eq!(behind_header(&section(&cid, b"two")), InvalidCar::OtherBlock(cid));
    assert_eq!(behind_header(&[2, 1, 0x55]), InvalidCar::Cid(InvalidCid::Length));
    // A page, and the first bytes of version 2.
    let page = "<!doctype html>".repeat(9);
    for other in [page.as_bytes(), b"\x0a\xa1\x67version\x02", &[0], &[0xff; varint::MAX_BYTES]] {
        assert_eq!(read([other]), Err(InvalidCar::Header), "{other:?}");
    }
}

#[test]
fn the_largest_block_passes() {
    let largest = vec![7; MAX_BLOCK];
    let cid = Cid::from_block(Codec::Raw, &largest);
    let bytes = [header(&cid), section(&cid, &largest)].concat();
    let (blocks, is_at_boundary) = read(bytes.chunks(10_000)).unwrap();
    assert!(is_at_boundary && blocks == [(cid, Bytes::from(largest))]);
}

proptest! {
    #[test]
    fn however_a_stream_is_cut_its_blocks_are_the_same(
        cuts in prop::collection::vec(any::<prop::sample::Index>(), 0..20),
    ) {
        let bytes = bytes();
        let mut cuts: Vec<_> = cuts.iter().map(|cut| cut.index(bytes.len() + 1)).collect();
        cuts.extend([0, bytes.len()]);
        cuts.sort_unstable();
        let pieces = cuts.windows(2).map(|cut| &bytes[cut[0]..cut[1]]);
        prop_assert_eq!(read(pieces), Ok((blocks(), true)));
    }

    #[test]
    fn a_stream_with_a_changed_byte_gives_no_false_block(at: prop::sample::Index, to: u8) {
        let mut bytes = bytes();
        let at = at.index(bytes.len());
        bytes[at] = to;
        let blocks = blocks();
        if let Ok((read, _)) = read([&bytes[..]]) {
            let are_true = read.iter().all(|(cid, block)| cid.verifies(block));
            prop_assert!(are_true && read.len() <= blocks.len(), "{read:?}");
        }
    }

    #[test]
    fn arbitrary_bytes_yield_only_verified_blocks(bytes: Vec<u8>, has_header: bool) {
        let header = if has_header { header(&blocks()[0].0) } else { Vec::new() };
        if let Ok((read, _)) = read([&header[..], &bytes]) {
            prop_assert!(read.iter().all(|(cid, block)| cid.verifies(block)));
        }
    }
}
