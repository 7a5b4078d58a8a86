//! A request to store a blob on Walrus, and its result.

use wcdn_proto::{BlobId, OriginName};
use wcdn_store::publishing::blob_key::BlobKey;
use wcdn_walrus::QuiltPart;

/// A blob or quilt to store on Walrus.
#[derive(Debug)]
pub(super) struct PublishRequest {
    /// The blob ID, computed from the bytes.
    pub(super) blob: BlobId,
    pub(super) length: u64,
    pub(super) epochs: u32,
    pub(super) content: PublishContent,
    /// The pending uploads that are complete once this is stored, or the split file that it is a part of.
    pub(super) uploads: Vec<BlobKey>,
    /// The ID of the vault that pays.
    pub(super) payer: String,
    /// The number of earlier attempts. `last_publisher` is the publisher of the last one.
    pub(super) attempts: u32,
    pub(super) last_publisher: String,
}

/// The source of the bytes to publish.
#[derive(Debug)]
pub(super) enum PublishContent {
    /// The spool entry with this name.
    Spooled(String),
    /// A part of a split file, which starts at `offset` in the file's spool entry.
    Part { entry: String, offset: u64 },
    /// The files of a quilt.
    Files(Vec<QuiltPart>),
}

/// A publisher's confirmation that it stored a blob.
#[derive(Debug)]
pub(super) struct PublishConfirmation {
    pub(super) publisher: OriginName,
    /// The Sui object; empty if Walrus had the blob already.
    pub(super) object: String,
    pub(super) end_epoch: u32,
    pub(super) cost_frost: u64,
    /// The part of `cost_frost` that is an estimate.
    pub(super) estimated_cost_frost: u64,
}
