//! Encodes files and folders as block graphs, with the same CIDs as `ipfs add --cid-version=1`.
//!
//! Other IPFS settings give different CIDs for the same content. These settings split a file into raw blocks of 256
//! KiB, in a balanced tree with up to 174 links per node.

mod folder;

use std::{fmt, mem};

use aws_lc_rs::digest::{Context, SHA256};
use bytes::Bytes;

pub use self::folder::{folder, sharded};
use crate::{
    Cid, Codec, Entry,
    node::{
        dag_pb,
        unixfs::{Kind, UnixFs},
    },
};

/// Number of file bytes per block.
const CHUNK_BYTES: usize = 256 << 10;

/// Maximum number of links in a file node.
const MAX_LINKS: usize = 174;

/// An incremental hasher that computes a file's CID. It keeps a hash state and some links, but no content.
pub struct Hasher {
    chunk: Context,
    /// Number of bytes in the current chunk. Always less than a full chunk.
    length: usize,
    tree: TreeBuilder,
}

impl Hasher {
    /// Creates a hasher with no input.
    pub fn new() -> Self {
        Self { chunk: Context::new(&SHA256), length: 0, tree: TreeBuilder::new(MAX_LINKS) }
    }

    /// Hashes the next bytes of the file.
    pub fn update(&mut self, bytes: &[u8]) {
        let mut rest = bytes;
        while !rest.is_empty() {
            let (taken, after) = rest.split_at(rest.len().min(CHUNK_BYTES - self.length));
            self.chunk.update(taken);
            self.length += taken.len();
            if self.length == CHUNK_BYTES {
                self.end_chunk();
            }
            rest = after;
        }
    }

    /// Returns the CID of the input.
    pub fn finish(mut self) -> Cid {
        if self.length > 0 {
            self.end_chunk();
        }
        self.tree.finish(&mut |_, _| ())
    }

    fn end_chunk(&mut self) {
        let hash = mem::replace(&mut self.chunk, Context::new(&SHA256)).finish();
        let cid = Cid::from_sha2_digest(Codec::Raw, hash.as_ref());
        let length = mem::take(&mut self.length);
        self.tree.add(0, ChildLink::from_chunk(cid, length), &mut |_, _| ());
    }
}

impl Default for Hasher {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Hasher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hasher").finish_non_exhaustive()
    }
}

/// Returns the CID of a file and passes each block to `emit`. A repeated block is passed once per occurrence.
pub fn file(bytes: &[u8], emit: &mut dyn FnMut(Cid, Bytes)) -> Cid {
    import_chunked(bytes, CHUNK_BYTES, MAX_LINKS, emit)
}

fn import_chunked(
    bytes: &[u8],
    chunk: usize,
    max_links: usize,
    emit: &mut dyn FnMut(Cid, Bytes),
) -> Cid {
    let mut tree = TreeBuilder::new(max_links);
    for chunk in bytes.chunks(chunk) {
        let cid = Cid::from_block(Codec::Raw, chunk);
        emit(cid.clone(), Bytes::copy_from_slice(chunk));
        tree.add(0, ChildLink::from_chunk(cid, chunk.len()), emit);
    }
    tree.finish(emit)
}

/// A builder for the tree above a file's chunks. It emits each node as soon as it is full.
struct TreeBuilder {
    max_links: usize,
    /// Parts that have no parent yet, by level, starting with chunks. The last level is never empty.
    levels: Vec<Vec<ChildLink>>,
}

/// A child of a file node.
struct ChildLink {
    link: Entry,
    /// Number of file bytes in the part.
    size: u64,
}

impl ChildLink {
    fn from_chunk(cid: Cid, length: usize) -> Self {
        let size = length as u64;
        Self { link: Entry { name: Box::default(), cid, size }, size }
    }
}

impl TreeBuilder {
    fn new(max_links: usize) -> Self {
        Self { max_links, levels: Vec::new() }
    }

    fn add(&mut self, level: usize, part: ChildLink, emit: &mut dyn FnMut(Cid, Bytes)) {
        if level == self.levels.len() {
            self.levels.push(Vec::new());
        }
        self.levels[level].push(part);
        if self.levels[level].len() == self.max_links {
            self.flush_level(level, emit);
        }
    }

    /// Emits a parent node for the pending parts of a level.
    fn flush_level(&mut self, level: usize, emit: &mut dyn FnMut(Cid, Bytes)) {
        let parts = mem::take(&mut self.levels[level]);
        let (links, sizes): (Vec<_>, Vec<_>) =
            parts.into_iter().map(|part| (part.link, part.size)).unzip();
        let size: u64 = sizes.iter().sum();
        let unixfs = UnixFs { size, block_sizes: sizes, ..UnixFs::new(Kind::File) };
        let link = emit_node("", &links, &unixfs, emit);
        self.add(level + 1, ChildLink { link, size }, emit);
    }

    fn finish(mut self, emit: &mut dyn FnMut(Cid, Bytes)) -> Cid {
        if self.levels.is_empty() {
            let cid = Cid::from_block(Codec::Raw, &[]);
            emit(cid.clone(), Bytes::new());
            return cid;
        }
        let mut level = 0;
        loop {
            let is_last = level + 1 == self.levels.len();
            match &self.levels[level][..] {
                [root] if is_last => return root.link.cid.clone(),
                [] => (),
                _ => self.flush_level(level, emit),
            }
            level += 1;
        }
    }
}

/// Emits a dag-pb node and returns the link to it.
fn emit_node(
    name: &str,
    links: &[Entry],
    unixfs: &UnixFs<'_>,
    emit: &mut dyn FnMut(Cid, Bytes),
) -> Entry {
    let block = Bytes::from(dag_pb::encode_node(links, &unixfs.encode_message()));
    let cid = Cid::from_block(Codec::DagPb, &block);
    let child_sizes = links.iter().map(|link| link.size);
    let size = child_sizes.fold(block.len() as u64, u64::saturating_add);
    emit(cid.clone(), block);
    Entry { name: name.into(), cid, size }
}

#[cfg(test)]
mod tests;
