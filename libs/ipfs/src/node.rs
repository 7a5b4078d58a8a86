//! Parsed UnixFS blocks: the parts of files and folders.
//!
//! ```text
//! block      dag-pb: named links and data (`node/dag_pb.rs`)
//! └ data     UnixFS: node type, file content, part sizes (`node/unixfs.rs`)
//! ```
//!
//! A block with the raw codec contains only file content.

pub(crate) mod dag_pb;
mod file;
mod protobuf;
mod shard;
pub(crate) mod unixfs;

use bytes::Bytes;

use self::unixfs::{Kind, UnixFs};
pub use self::{
    dag_pb::Entry,
    file::{FileNode, Part, Piece},
    shard::{Shard, ShardPath, ShardStep},
};
use crate::{Cid, Codec, InvalidCid, MAX_BLOCK};

/// A parsed block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Node {
    /// A file, or a part of one.
    File(FileNode),
    /// A folder's entries in stored order. For a duplicate name, the first entry applies.
    Folder(Vec<Entry>),
    /// A shard of a large folder.
    Shard(Shard),
    /// A symbolic link, relative to its containing folder.
    Symlink(Box<str>),
}

/// Maximum number of links in a block.
pub(crate) const MAX_LINKS: usize = 20_000;

/// An error for a block that is not a valid, supported part of a file or folder.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidNode {
    /// The block exceeds the size limit.
    #[error(
        "the IPFS block is {bytes} bytes, which exceeds the limit of {}; add the file to IPFS in chunks",
        MAX_BLOCK
    )]
    TooLarge {
        /// Block size in bytes.
        bytes: usize,
    },
    /// The codec is neither raw nor dag-pb.
    #[error("the IPFS block is not a file or folder: its codec is {0:#x}, not raw or dag-pb")]
    Codec(u64),
    /// The block is not valid dag-pb, or its data is not valid UnixFS.
    #[error("the IPFS block is not a valid file or folder (dag-pb with UnixFS data)")]
    Malformed,
    /// The block exceeds the link limit.
    #[error("the IPFS block has more than {} links", MAX_LINKS)]
    Links,
    /// A link has an invalid CID.
    #[error("the IPFS block contains a link with an invalid CID")]
    Link(#[from] InvalidCid),
    /// The UnixFS type is unsupported.
    #[error(
        "the IPFS block has the unsupported UnixFS type {0}; only files, folders and symbolic links are supported"
    )]
    Kind(u64),
    /// The file size differs from the sum of its parts.
    #[error("the sizes of the file's chunks do not add up to the file size")]
    Sizes,
    /// The folder uses unsupported sharding parameters.
    #[error(
        "the IPFS folder uses unsupported sharding (fanout {fanout}, hash function {hash:#x}); the fanout \
         must be 8 to 1024 and the hash function murmur3"
    )]
    Fanout {
        /// Number of slots per shard.
        fanout: u64,
        /// Multicodec code of the hash function.
        hash: u64,
    },
}

impl Node {
    /// Parses a block without verifying it. Use [`Cid::verifies`] for that.
    ///
    /// # Errors
    /// [`InvalidNode`]. Fetching the same CID again cannot fix it.
    pub fn read(cid: &Cid, block: Bytes) -> Result<Self, InvalidNode> {
        match cid.codec() {
            _ if block.len() > MAX_BLOCK => Err(InvalidNode::TooLarge { bytes: block.len() }),
            Codec::Raw => Ok(Self::File(FileNode::from_raw_block(block))),
            Codec::DagPb => Self::read_dag_pb(&block),
            Codec::Other(codec) => Err(InvalidNode::Codec(codec)),
        }
    }

    /// Returns the number of links to other blocks.
    pub fn links(&self) -> usize {
        match self {
            Self::File(file) => file.parts.len(),
            Self::Folder(entries) => entries.len(),
            Self::Shard(shard) => shard.entries().count() + shard.child_shards().count(),
            Self::Symlink(_) => 0,
        }
    }

    fn read_dag_pb(block: &Bytes) -> Result<Self, InvalidNode> {
        let (links, data) = dag_pb::decode_node(block)?;
        let unixfs = UnixFs::decode_message(data)?;
        match unixfs.kind {
            Kind::File => {
                FileNode::new(block.slice_ref(unixfs.data), links, &unixfs).map(Self::File)
            }
            Kind::Folder => Ok(Self::Folder(links)),
            Kind::Shard => Shard::new(links, &unixfs).map(Self::Shard),
            Kind::Symlink if links.is_empty() => {
                Ok(Self::Symlink(String::from_utf8_lossy(unixfs.data).into()))
            }
            Kind::Symlink => Err(InvalidNode::Malformed),
        }
    }
}

#[cfg(test)]
mod tests;
