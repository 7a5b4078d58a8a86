use proptest::prelude::*;

use super::{
    protobuf::{put_bytes, put_varint_field},
    unixfs::MURMUR3,
    *,
};

const FILE: &str = "Qmf412jQZiuVUtdgnB36FXFX7xg5V6KEbSJ4dpQuhkLyfD";

fn read(block: impl Into<Bytes>) -> Result<Node, InvalidNode> {
    Node::read(&FILE.parse().unwrap(), block.into())
}

fn link(name: &str) -> Entry {
    Entry { name: name.into(), cid: Cid::from_block(Codec::Raw, name.as_bytes()), size: 1 }
}

/// A block with links of these names.
fn block(names: &[&str], said: &UnixFs<'_>) -> Vec<u8> {
    let links: Vec<_> = names.iter().map(|name| link(name)).collect();
    dag_pb::encode_node(&links, &said.encode_message())
}

fn file(size: u64, parts: &[u64]) -> UnixFs<'static> {
    UnixFs { data: b"own", size, block_sizes: parts.to_vec(), ..UnixFs::new(Kind::File) }
}

fn shard(fanout: u64) -> UnixFs<'static> {
    UnixFs { fanout, hash: MURMUR3, ..UnixFs::new(Kind::Shard) }
}

/// A block without links, whose data has these fields and no others.
fn data(write: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut data = Vec::new();
    write(&mut data);
    dag_pb::encode_node(&[], &data)
}

#[test]
fn a_leaf_of_version_0_is_a_file() {
    // What `ipfs add` makes of "hello world" without options.
    let block = b"\x0a\x11\x08\x02\x12\x0bhello world\x18\x0b";
    assert!(FILE.parse::<Cid>().unwrap().verifies(block));
    let expected = FileNode { size: 11, data: "hello world".into(), parts: Vec::new() };
    assert_eq!(read(Bytes::from_static(block)), Ok(Node::File(expected)));
}

#[test]
fn range_is_split_into_inline_bytes_and_child_blocks() {
    let Ok(Node::File(file)) = read(block(&["", "", ""], &file(18, &[10, 0, 5]))) else {
        panic!("it is a file")
    };
    let cid = link("").cid;
    let part = |size, range| Piece::Part { cid: cid.clone(), size, range };
    let own = |bytes: &'static str| Piece::Bytes(bytes.into());
    assert_eq!(file.pieces_in_range(0..18), [own("own"), part(10, 0..10), part(5, 0..5)]);
    assert_eq!(file.pieces_in_range(2..4), [own("n"), part(10, 0..1)]);
    assert_eq!(file.pieces_in_range(12..u64::MAX), [part(10, 9..10), part(5, 0..5)]);
    assert_eq!(file.pieces_in_range(13..14), [part(5, 0..1)]);
    let (end, start) = (2, 5);
    assert!(
        [18..20, 0..0, start..end].map(|range| file.pieces_in_range(range)).concat().is_empty()
    );
}

#[test]
fn folders_and_symlinks_are_read_in_any_order_of_fields() {
    let names = ["b", "a", "b"];
    let folder = UnixFs::new(Kind::Folder);
    let expected = Node::Folder(names.map(link).to_vec());
    assert_eq!(read(block(&names, &folder)), Ok(expected.clone()));
    let mut other_way_round = dag_pb::encode_node(&[], &folder.encode_message());
    other_way_round.extend(dag_pb::encode_node(&names.map(link), &[]));
    // The second block ends with data of no bytes, which is there twice then.
    other_way_round.truncate(other_way_round.len() - 2);
    assert_eq!(read(other_way_round), Ok(expected));
    let target = UnixFs { data: b"../a", ..UnixFs::new(Kind::Symlink) };
    assert_eq!(read(block(&[], &target)), Ok(Node::Symlink("../a".into())));
    assert_eq!(read(block(&["a"], &target)), Err(InvalidNode::Malformed));
}

#[test]
fn modes_times_and_packed_sizes_are_understood() {
    let mut data = Vec::new();
    put_varint_field(&mut data, 7, 0o644);
    put_bytes(&mut data, 8, &[8, 1, 0x15, 0, 0, 0, 1]);
    put_bytes(&mut data, 4, &[2, 0x80, 1]);
    put_varint_field(&mut data, 3, 130);
    // Two fields of the future, of four and of eight bytes.
    data.extend([&[0x7d][..], &[0; 4], &[0x79], &[0; 8]].concat());
    put_varint_field(&mut data, 1, 2);
    let Ok(Node::File(file)) = read(dag_pb::encode_node(&[link(""), link("")], &data)) else {
        panic!("it is a file")
    };
    assert_eq!((file.size, file.parts[0].size, file.parts[1].size), (130, 2, 128));
    assert_eq!(Node::File(file).links(), 2);
}

#[test]
fn inconsistent_node_is_rejected() {
    let cases = [
        (block(&[""], &file(3, &[])), InvalidNode::Sizes),
        (block(&[], &file(4, &[1])), InvalidNode::Sizes),
        (block(&[""], &file(5, &[1])), InvalidNode::Sizes),
        (block(&[""], &file(0, &[1])), InvalidNode::Sizes),
        (block(&["", ""], &file(2, &[u64::MAX, 0])), InvalidNode::Sizes),
        (block(&["name"], &file(4, &[1])), InvalidNode::Malformed),
        (Vec::new(), InvalidNode::Malformed),
        (b"<!doctype html>".to_vec(), InvalidNode::Malformed),
        (data(|_| ()), InvalidNode::Malformed),
        (data(|data| put_varint_field(data, 1, 3)), InvalidNode::Kind(3)),
        (data(|data| data.extend([8, 2, 0x22, 1, 0x80])), InvalidNode::Malformed),
        (data(|data| data.extend([8, 2, 0x12, 9])), InvalidNode::Malformed),
        (
            [data(|data| put_varint_field(data, 1, 1)), vec![0x0a, 0]].concat(),
            InvalidNode::Malformed,
        ),
    ];
    for (at, (block, expected)) in cases.into_iter().enumerate() {
        assert_eq!(read(block), Err(expected), "{at}");
    }
}

#[test]
fn a_link_with_an_unsupported_hash_is_kept_and_never_verifies() {
    let (mut link, mut block) = (Vec::new(), data(|data| put_varint_field(data, 1, 1)));
    let sha1 = [&[1, 0x55, 0x11, 20][..], &[0; 20]].concat();
    put_bytes(&mut link, 1, &sha1);
    put_bytes(&mut block, 2, &link);
    let Ok(Node::Folder(entries)) = read(block) else { panic!("the folder is readable") };
    assert_eq!(entries[0].cid.verifiable(), Err(InvalidCid::Function(0x11)));
    assert!(!entries[0].cid.verifies(b""));
    assert_eq!(Cid::try_from(&sha1[..]), Err(InvalidCid::Function(0x11)));
    let no_cid = [data(|data| put_varint_field(data, 1, 1)), vec![0x12, 0]].concat();
    assert_eq!(read(no_cid), Err(InvalidNode::Malformed));
}

#[test]
fn blocks_and_their_lists_have_limits() {
    let raw = Cid::from_block(Codec::Raw, &[]);
    assert!(Node::read(&raw, vec![0_u8; MAX_BLOCK].into()).is_ok());
    let bytes = MAX_BLOCK + 1;
    assert_eq!(Node::read(&raw, vec![0_u8; bytes].into()), Err(InvalidNode::TooLarge { bytes }));
    assert_eq!(read(vec![0_u8; bytes]), Err(InvalidNode::TooLarge { bytes }));
    let cbor = "bafyreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e".parse().unwrap();
    assert_eq!(Node::read(&cbor, Bytes::new()), Err(InvalidNode::Codec(0x71)));

    let (folder, names) = (UnixFs::new(Kind::Folder), vec![""; MAX_LINKS + 1]);
    assert!(read(block(&names[1..], &folder)).is_ok());
    assert_eq!(read(block(&names, &folder)), Err(InvalidNode::Links));
    let sizes = vec![0; MAX_LINKS + 1];
    assert_eq!(read(data(|data| put_bytes(data, 4, &sizes))), Err(InvalidNode::Links));
}

#[test]
fn shard_fanout_must_be_a_power_of_two_up_to_1024() {
    for (fanout, name) in [(8, "7a"), (16, "Fa"), (256, "FFa"), (1024, "3FFa")] {
        let Ok(Node::Shard(read)) = read(block(&[name], &shard(fanout))) else {
            panic!("{fanout}")
        };
        assert!(
            read.entries().all(|entry| &*entry.name == "a") && read.child_shards().count() == 0
        );
    }
    for fanout in [0, 1, 4, 12, 100, 2048, 1 << 63] {
        let refused = InvalidNode::Fanout { fanout, hash: MURMUR3 };
        assert_eq!(read(block(&[], &shard(fanout))), Err(refused));
    }
    let sha2 = UnixFs { hash: 0x12, ..shard(256) };
    let refused = InvalidNode::Fanout { fanout: 256, hash: 0x12 };
    assert_eq!(read(block(&[], &sha2)), Err(refused));
    for names in [&["F"][..], &["G0a"], &["\u{fc}a"], &["0\u{fc}"], &["00"; 257]] {
        assert_eq!(read(block(names, &shard(256))), Err(InvalidNode::Malformed), "{names:?}");
    }
    assert_eq!(read(block(&["8a"], &shard(8))), Err(InvalidNode::Malformed), "there are 0 to 7");
}

#[test]
fn shard_path_ends_when_the_hash_bits_run_out() {
    let slots: Vec<_> = (0..8).map(|slot| slot.to_string()).collect();
    let names: Vec<_> = slots.iter().map(String::as_str).collect();
    let Ok(Node::Shard(shard)) = read(block(&names, &shard(8))) else { panic!("it is a shard") };
    let mut path = ShardPath::new("a name");
    let steps = std::iter::from_fn(|| path.next(&shard)).take(100);
    assert_eq!(steps.count(), 21);
}

/// Blocks of every kind.
fn blocks() -> impl Strategy<Value = Vec<u8>> {
    let target = UnixFs { data: b"../a", ..UnixFs::new(Kind::Symlink) };
    let blocks = [
        block(&["", "", ""], &file(18, &[10, 0, 5])),
        block(&["a", "b"], &UnixFs::new(Kind::Folder)),
        block(&["00a", "01", "FFb"], &shard(256)),
        block(&[], &target),
    ];
    prop::sample::select(blocks.to_vec())
}

/// What holds of whatever could be read.
fn is_sound(node: &Node) -> bool {
    let Node::File(file) = node else { return true };
    let length = |piece: &Piece| match piece {
        Piece::Bytes(own) => own.len() as u64,
        Piece::Part { size, range, .. } if *range == (0..*size) => *size,
        Piece::Part { .. } => 0,
    };
    file.pieces_in_range(0..u64::MAX).iter().map(length).sum::<u64>() == file.size
}

proptest! {
    #[test]
    fn corrupted_block_is_rejected_or_a_valid_node(
        mut block in blocks(),
        at: prop::sample::Index,
        taken in 0_usize..4,
        put in prop::collection::vec(any::<u8>(), 0..4),
    ) {
        let at = at.index(block.len());
        let end = (at + taken).min(block.len());
        drop(block.splice(at..end, put));
        if let Ok(node) = read(block) {
            prop_assert!(is_sound(&node), "{node:?}");
        }
    }

    #[test]
    fn arbitrary_bytes_are_rejected_or_a_valid_node(bytes: Vec<u8>, is_data: bool) {
        let block = if is_data { dag_pb::encode_node(&[], &bytes) } else { bytes };
        if let Ok(node) = read(block) {
            prop_assert!(is_sound(&node), "{node:?}");
        }
    }
}
