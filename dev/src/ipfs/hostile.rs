//! Malicious block graphs: inconsistent, or built to exhaust a reader.

use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use wcdn_ipfs::Cid;

use super::blocks::BlockStore;

/// A kind of malicious graph.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MaliciousDagKind {
    /// A single-block file that exceeds the block size limit.
    LargeBlock,
    /// A two-part file whose second part does not match its CID.
    OtherBytes,
    /// A two-part file whose node overstates the length of the second part.
    LongerPart,
    /// A two-part file whose node understates the length of the second part.
    ShorterPart,
    /// A small file under a chain of 1,000 nodes.
    Deep,
    /// A 2 EiB file made of a few dozen blocks: each node links to the next one twice.
    Endless,
    /// A folder with a duplicate name and a path traversal name.
    Names,
    /// A directory shard that declares a fanout of 2³⁰.
    WideShard,
}

/// Deprecated. This is a re-export because variants cannot be imported through a type alias.
#[doc(hidden)]
pub use MaliciousDagKind as Hostile;

/// Returns the content of a file part, distinct for each `n`.
fn distinct_file_chunk(n: u8) -> Bytes {
    vec![n; 100_000].into()
}

/// Adds a graph and returns its root CID.
pub(super) fn add_hostile_dag(blocks: &BlockStore, graph: MaliciousDagKind) -> Cid {
    let leaf = |n: u8| store_block(blocks, RAW_CODEC, distinct_file_chunk(n));
    let length = distinct_file_chunk(0).len() as u64;
    match graph {
        MaliciousDagKind::LargeBlock => {
            store_block(blocks, RAW_CODEC, vec![7_u8; (2 << 20) + 1].into())
        }
        MaliciousDagKind::OtherBytes => {
            let (first, second) = (leaf(1), compute_cid(RAW_CODEC, &distinct_file_chunk(2)));
            blocks.insert(second.clone(), distinct_file_chunk(3));
            store_block(blocks, DAG_PB, encode_file_node(&[(first, length), (second, length)]))
        }
        MaliciousDagKind::LongerPart => store_block(
            blocks,
            DAG_PB,
            encode_file_node(&[(leaf(1), length), (leaf(4), length + 1)]),
        ),
        MaliciousDagKind::ShorterPart => store_block(
            blocks,
            DAG_PB,
            encode_file_node(&[(leaf(1), length), (leaf(5), length - 1)]),
        ),
        MaliciousDagKind::Deep => (0..1_000).fold(leaf(6), |child, _| {
            store_block(blocks, DAG_PB, encode_file_node(&[(child, length)]))
        }),
        MaliciousDagKind::Endless => {
            let end = (store_block(blocks, RAW_CODEC, vec![0_u8; 1 << 18].into()), 1 << 18);
            let twice = |(cid, size): (Cid, u64), _| {
                let node = encode_file_node(&[(cid.clone(), size), (cid, size)]);
                (store_block(blocks, DAG_PB, node), 2 * size)
            };
            (0..43).fold(end, twice).0
        }
        MaliciousDagKind::Names => {
            let links = [("../out", 7), ("twice", 8), ("twice", 9)];
            let links = links.map(|(name, n)| (name, leaf(n), length));
            store_block(blocks, DAG_PB, encode_dag_pb_node(&links, &[0x08, 1]))
        }
        MaliciousDagKind::WideShard => {
            let mut unixfs = vec![0x08, 5, 0x28, 0x22, 0x30];
            put_varint(&mut unixfs, 1 << 30);
            store_block(blocks, DAG_PB, encode_dag_pb_node(&[], &unixfs))
        }
    }
}

/// Block codecs.
const RAW_CODEC: u8 = 0x55;
const DAG_PB: u8 = 0x70;

fn store_block(blocks: &BlockStore, codec: u8, block: Bytes) -> Cid {
    let cid = compute_cid(codec, &block);
    blocks.insert(cid.clone(), block);
    cid
}

/// Computes the SHA-256 CID of a block.
fn compute_cid(codec: u8, block: &[u8]) -> Cid {
    let cid = [&[1, codec, 0x12, 32][..], digest(&SHA256, block).as_ref()].concat();
    Cid::try_from(&cid[..]).expect("a codec and a digest make a CID")
}

/// Encodes a file node with the given declared part sizes.
fn encode_file_node(parts: &[(Cid, u64)]) -> Bytes {
    let size = parts.iter().map(|(_, size)| size).sum();
    let mut unixfs = vec![0x08, 2, 0x18];
    put_varint(&mut unixfs, size);
    for (_, size) in parts {
        unixfs.push(0x20);
        put_varint(&mut unixfs, *size);
    }
    let links: Vec<_> = parts.iter().map(|(cid, size)| ("", cid.clone(), *size)).collect();
    encode_dag_pb_node(&links, &unixfs)
}

/// Encodes a dag-pb node: its links, then its UnixFS data.
fn encode_dag_pb_node(links: &[(&str, Cid, u64)], unixfs: &[u8]) -> Bytes {
    let mut node = Vec::new();
    for (name, cid, size) in links {
        let mut link = Vec::new();
        put_bytes_field(&mut link, 0x0a, &cid.to_bytes());
        put_bytes_field(&mut link, 0x12, name.as_bytes());
        link.push(0x18);
        put_varint(&mut link, *size);
        put_bytes_field(&mut node, 0x12, &link);
    }
    put_bytes_field(&mut node, 0x0a, unixfs);
    node.into()
}

fn put_bytes_field(buffer: &mut Vec<u8>, key: u8, bytes: &[u8]) {
    buffer.push(key);
    put_varint(buffer, bytes.len() as u64);
    buffer.extend_from_slice(bytes);
}

/// Appends a varint.
fn put_varint(buffer: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        buffer.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    buffer.push(number.to_le_bytes()[0]);
}
