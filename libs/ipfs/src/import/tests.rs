use std::{
    collections::{BTreeMap, HashMap},
    ops::Range,
};

use proptest::prelude::*;

use super::*;
use crate::{Node, Piece, ShardPath, ShardStep};

type Blocks = HashMap<Cid, Bytes>;

/// So many bytes: 0 to 250, and again.
fn pattern(length: usize) -> Vec<u8> {
    let mut bytes = (0..=250).collect::<Vec<u8>>().repeat(length / 251 + 1);
    bytes.truncate(length);
    bytes
}

fn hashed<'a>(pieces: impl Iterator<Item = &'a [u8]>) -> Cid {
    let mut hasher = Hasher::new();
    pieces.for_each(|piece| hasher.update(piece));
    hasher.finish()
}

/// An entry for a folder: the file, and the bytes of its blocks.
fn entry(name: &str, bytes: &[u8]) -> (String, Cid, u64) {
    let mut size = 0;
    let cid = file(bytes, &mut |_, block| size += block.len() as u64);
    (name.to_owned(), cid, size)
}

/// What a range of a file has, read through its blocks.
fn read(blocks: &Blocks, cid: &Cid, range: Range<u64>) -> Vec<u8> {
    let block = &blocks[cid];
    assert!(cid.verifies(block), "{cid}");
    let Ok(Node::File(file)) = Node::read(cid, block.clone()) else { panic!("{cid} is no file") };
    let mut bytes = Vec::new();
    for piece in file.pieces_in_range(range) {
        match piece {
            Piece::Bytes(own) => bytes.extend_from_slice(&own),
            Piece::Part { cid, size, range } => {
                assert!(range.start < range.end && range.end <= size);
                bytes.extend(read(blocks, &cid, range));
            }
        }
    }
    bytes
}

/// What has a name in a divided folder.
fn find(blocks: &Blocks, root: &Cid, name: &str) -> Option<Cid> {
    let (mut at, mut path) = (root.clone(), ShardPath::new(name));
    loop {
        let Ok(Node::Shard(shard)) = Node::read(&at, blocks[&at].clone()) else {
            panic!("{at} is no shard")
        };
        match path.next(&shard)? {
            ShardStep::Entry(cid) => return Some(cid),
            ShardStep::Deeper(cid) => at = cid,
        }
    }
}

/// All that is in a divided folder.
fn list(blocks: &Blocks, root: &Cid) -> BTreeMap<String, Cid> {
    let Ok(Node::Shard(shard)) = Node::read(root, blocks[root].clone()) else {
        panic!("{root} is no shard")
    };
    let here = shard.entries().map(|entry| (entry.name.to_string(), entry.cid.clone()));
    here.chain(shard.child_shards().flat_map(|cid| list(blocks, cid))).collect()
}

// The CIDs below are those that `ipfs-unixfs-importer` 17.1 of npm finds with the profile `unixfs-v0-2015`,
// `cidVersion: 1` and `rawLeaves: true`. With the profile alone it finds those that tests of Kubo expect for files
// of 174 and 175 chunks.

#[test]
fn file_cids_match_reference_vectors() {
    let known = [
        (0, "bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku"),
        (1, "bafkreidogqfzz75tpkmjzjke425xqcrmpcib2p5tg44hnbirumdbpl5adu"),
        (262_144, "bafkreibruh455iawsviqslif5c7uurdcfdemh22mtnytyzvnzn75kpejxy"),
        (262_145, "bafybeiexg2oqkfnj56l7fcmawswqbijt5shq4b5rg6a546uwpkqqzwjioi"),
        // The most that one node holds, and a byte more.
        (45_613_056, "bafybeihpe5snhzneq7xs53nivmsopto5lrogo3wjynauqylqeym5a3irbm"),
        (45_613_057, "bafybeib4y7ghw2rq7bracc4xwtxrbzo7cfvagdpte2tmrkgwl6dyard3cm"),
    ];
    for (length, cid) in known {
        let bytes = pattern(length);
        assert_eq!(hashed(bytes.chunks(1_000_003)).to_string(), cid, "{length}");
        assert_eq!(file(&bytes, &mut |_, _| ()).to_string(), cid, "{length}");
    }
    let hello = hashed([&b"hello world\n"[..]].into_iter()).to_string();
    assert_eq!(hello, "bafkreifjjcie6lypi6ny7amxnfftagclbuxndqonfipmb64f2km2devei4");
}

#[test]
fn folder_cids_match_reference_vectors() {
    let mut size = 0;
    let inner = folder(&[entry("\u{fc}", &pattern(3))], &mut |_, block| size += block.len());
    assert_eq!(inner.to_string(), "bafybeiarmjtn7vencbmatvwicdbbhy23edzwxues5h2nimha2fhsgs7at4");
    let entries = [
        ("sub".to_owned(), inner, size as u64 + 3),
        entry("b.txt", &pattern(1)),
        entry("a.txt", &pattern(262_145)),
        entry("Z", &[]),
    ];
    let outer = folder(&entries, &mut |_, _| ()).to_string();
    assert_eq!(outer, "bafybeidpgh35j6tleendphkdq7hpf3jbb67hr2cr53ljpk2gy54h522bl4");
}

#[test]
fn sharded_folder_matches_the_reference_cid_and_finds_every_name() {
    let entries: Vec<_> =
        (0..1000).map(|n| entry(&format!("{n}.txt"), n.to_string().as_bytes())).collect();
    let mut blocks = Blocks::new();
    let root = sharded(&entries, &mut |cid, block| drop(blocks.insert(cid, block)));
    assert_eq!(root.to_string(), "bafybeibsk3nm4aqjm6vn5cujh2copqmsgb6qvwhtil4h2c6rcrysctuh64");
    for (name, cid, _) in &entries {
        assert_eq!(find(&blocks, &root, name).as_ref(), Some(cid), "{name}");
    }
    assert_eq!(find(&blocks, &root, "1000.txt"), None);
    assert_eq!(list(&blocks, &root).len(), 1000);
}

#[test]
fn folder_is_sharded_when_names_and_cids_exceed_256_kib() {
    let known = [
        (3971, "bafybeihcqgpwzmwtm6dj7s5rdwfzj3qtneembf4fyzfpa3wx3aty642zge"),
        (3972, "bafybeie3lxvyo7udwpxzdo66tigsiwftu7rx4bmzembgh7all3aku56b7i"),
    ];
    for (count, cid) in known {
        let entries: Vec<_> = (0..count).map(|n| entry(&format!("{n:030}"), &[0])).collect();
        assert_eq!(folder(&entries, &mut |_, _| ()).to_string(), cid, "{count}");
    }
}

#[test]
fn indistinguishable_names_stop_sharding() {
    let entries = [entry("same", b"1"), entry("same", b"2")];
    let mut blocks = Blocks::new();
    let root = sharded(&entries, &mut |cid, block| drop(blocks.insert(cid, block)));
    assert_eq!((find(&blocks, &root, "same"), blocks.len()), (Some(entries[0].1.clone()), 8));
}

proptest! {
    #[test]
    fn any_range_of_a_file_is_read_as_it_was(
        bytes in prop::collection::vec(any::<u8>(), 0..400),
        chunk in 1_usize..20,
        max_links in 2_usize..6,
        one: prop::sample::Index,
        other: prop::sample::Index,
    ) {
        let mut blocks = Blocks::new();
        let mut keep = |cid, block| drop(blocks.insert(cid, block));
        let cid = import_chunked(&bytes, chunk, max_links, &mut keep);
        let (one, other) = (one.index(bytes.len() + 1), other.index(bytes.len() + 1));
        let range = one.min(other)..one.max(other);
        let read_range = read(&blocks, &cid, range.start as u64..range.end as u64);
        prop_assert_eq!(read_range, &bytes[range]);
        prop_assert_eq!(read(&blocks, &cid, 0..u64::MAX), bytes);
    }

    #[test]
    fn a_file_has_one_cid_however_its_bytes_come(
        extra in 0_usize..300_000,
        cut in 1_usize..300_000,
    ) {
        let bytes = pattern(CHUNK_BYTES + extra);
        prop_assert_eq!(hashed(bytes.chunks(cut)), file(&bytes, &mut |_, _| ()));
    }

    #[test]
    fn sharded_folder_finds_exactly_its_entries(
        names in prop::collection::btree_set("[a-z]{1,2}|\\PC{1,20}", 0..60),
        other in "[a-z]{1,2}",
    ) {
        let entries: Vec<_> = names.iter().map(|name| entry(name, name.as_bytes())).collect();
        let mut blocks = Blocks::new();
        let root = sharded(&entries, &mut |cid, block| drop(blocks.insert(cid, block)));
        for (name, cid, _) in &entries {
            let found = find(&blocks, &root, name);
            prop_assert_eq!(found.as_ref(), Some(cid));
        }
        prop_assert_eq!(find(&blocks, &root, &other).is_some(), names.contains(&other));
        let listed: Vec<String> = list(&blocks, &root).into_keys().collect();
        prop_assert_eq!(listed, names.into_iter().collect::<Vec<_>>());
    }
}
