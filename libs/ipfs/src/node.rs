//! Blocks that were read: parts of files and folders, as UnixFS makes them.
//!
//! ```text
//! block      dag-pb: links with names, and data (`node/dag_pb.rs`)
//!   data     UnixFS: what the block is, bytes of a file, sizes of its parts (`node/unixfs.rs`)
//! ```
//!
//! A block of the codec raw is the bytes of a file and nothing else.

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

/// What a block is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Node {
    /// A file, or a part of one.
    File(FileNode),
    /// A folder, in the order that it has. If a name stands there twice, the first one counts.
    Folder(Vec<Entry>),
    /// A part of a folder with very many entries.
    Shard(Shard),
    /// A path to somewhere else, relative to the folder that this stands in.
    Symlink(Box<str>),
}

/// Links of one block.
pub(crate) const MAX_LINKS: usize = 20_000;

/// Why a block is no part of a file or of a folder, or none that is served.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidNode {
    /// It has more bytes than a block may have.
    #[error(
        "the IPFS block is {bytes} bytes, which exceeds the limit of {}; add the file to IPFS in chunks",
        MAX_BLOCK
    )]
    TooLarge {
        /// Bytes of it.
        bytes: usize,
    },
    /// Its codec is another one.
    #[error("the IPFS block is not a file or folder: its codec is {0:#x}, not raw or dag-pb")]
    Codec(u64),
    /// It is not dag-pb, or what is in it is not UnixFS.
    #[error("the IPFS block is not a valid file or folder (dag-pb with UnixFS data)")]
    Malformed,
    /// It has more links than are followed.
    #[error("the IPFS block has more than {} links", MAX_LINKS)]
    Links,
    /// One of its links leads nowhere.
    #[error("the IPFS block contains a link with an invalid CID")]
    Link(#[from] InvalidCid),
    /// It is something that UnixFS has a number for, and that is not served.
    #[error(
        "the IPFS block has the unsupported UnixFS type {0}; only files, folders and symbolic links are supported"
    )]
    Kind(u64),
    /// A file is longer or shorter than its parts.
    #[error("the sizes of the file's chunks do not add up to the file size")]
    Sizes,
    /// A folder is divided in a way that nobody does.
    #[error(
        "the IPFS folder uses unsupported sharding (fanout {fanout}, hash function {hash:#x}); the fanout \
         must be 8 to 1024 and the hash function murmur3"
    )]
    Fanout {
        /// Into how many parts.
        fanout: u64,
        /// By which function, as multicodec numbers it.
        hash: u64,
    },
}

impl Node {
    /// Reads a block. That its bytes are those of the CID is for [`Cid::verifies`] to say.
    ///
    /// # Errors
    /// [`InvalidNode`]: no other bytes of the same CID would do.
    pub fn read(cid: &Cid, block: Bytes) -> Result<Self, InvalidNode> {
        match cid.codec() {
            _ if block.len() > MAX_BLOCK => Err(InvalidNode::TooLarge { bytes: block.len() }),
            Codec::Raw => Ok(Self::File(FileNode::raw(block))),
            Codec::DagPb => Self::read_dag_pb(&block),
            Codec::Other(codec) => Err(InvalidNode::Codec(codec)),
        }
    }

    /// How many other blocks it leads to.
    pub fn links(&self) -> usize {
        match self {
            Self::File(file) => file.parts.len(),
            Self::Folder(entries) => entries.len(),
            Self::Shard(shard) => shard.entries().count() + shard.deeper().count(),
            Self::Symlink(_) => 0,
        }
    }

    fn read_dag_pb(block: &Bytes) -> Result<Self, InvalidNode> {
        let (links, data) = dag_pb::read(block)?;
        let said = UnixFs::read(data)?;
        match said.kind {
            Kind::File => FileNode::new(block.slice_ref(said.data), links, &said).map(Self::File),
            Kind::Folder => Ok(Self::Folder(links)),
            Kind::Shard => Shard::new(links, &said).map(Self::Shard),
            Kind::Symlink if links.is_empty() => {
                Ok(Self::Symlink(String::from_utf8_lossy(said.data).into()))
            }
            Kind::Symlink => Err(InvalidNode::Malformed),
        }
    }
}

#[cfg(test)]
mod tests;
