//! Walrus blob encoding: sliver hashes and blob IDs.
//!
//! This is a separate crate so that its slow-to-compile code is compiled only once.

mod blob_id;
mod encoding;
#[cfg(target_arch = "x86_64")]
mod lanes;
mod merkle;
pub mod recovery;
mod rope;
mod sliver_hashes;
mod source;
pub mod symbols;

pub use blob_id::{blob_id, empty_blob_id};
pub use encoding::{BlobTooLarge, Encoding, InvalidShards};
pub use rope::Rope;
#[allow(deprecated)]
pub use sliver_hashes::Proving;
pub use sliver_hashes::{
    ColumnMismatch, Engine, Hashing, InvalidMetadata, RowMismatch, RowVerification, SliverHashes,
    Turn,
};
pub use source::Place;
