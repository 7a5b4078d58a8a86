//! IPFS data formats, without networking: CIDs, and files and folders made of blocks.
//!
//! - [`Cid`]: identifies and verifies a block
//! - [`Node`]: a parsed block of a file or folder
//! - [`ShardPath`]: looks up a name in a sharded folder
//! - [`car`]: reads and writes streams of blocks
//! - [`import`]: encodes files and folders as block graphs
//!
//! This crate limits each block: its size, its links and the sum of its declared sizes. The caller must limit graph
//! depth and the number of blocks read per request.

mod base;
pub mod car;
mod cid;
pub mod import;
mod murmur3;
mod node;
mod varint;

pub use cid::{Cid, Codec, InvalidCid, MAX_BLOCK};
pub use node::{Entry, FileNode, InvalidNode, Node, Part, Piece, Shard, ShardPath, ShardStep};
