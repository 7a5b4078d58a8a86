//! Files and their versions.

mod name;

use std::collections::BTreeMap;

use wcdn_ipfs::Cid;
use wcdn_proto::{BlobId, ContentId, pb::admin::v1::VersionState};

pub(crate) use self::name::FileName;
use super::vault::{VaultId, id};
use crate::model::author::Author;

/// Maximum number of tags of a file or a vault.
pub(crate) const MAX_TAGS: usize = 50;

/// Maximum number of metadata fields of a file.
pub(crate) const MAX_FIELDS: usize = 50;

id! {
    /// The id of a file.
    FileId, "fil"
}

/// A stored file record: a name in a vault, and its current version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct File {
    pub(crate) id: FileId,
    pub(crate) vault: VaultId,
    pub(crate) vault_name: String,
    pub(crate) name: FileName,
    pub(crate) tags: Vec<String>,
    pub(crate) metadata: BTreeMap<String, String>,
    pub(crate) current: Version,
    pub(crate) versions: u32,
    /// Unix time in milliseconds, like all times here; 0 means unset.
    pub(crate) created_at_ms: u64,
    pub(crate) changed_at_ms: u64,
    pub(crate) trashed_at_ms: u64,
    pub(crate) revision: u64,
}

/// One immutable version of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Version {
    /// Starts at 1.
    pub(crate) number: u32,
    /// Blob ID of the version's own bytes.
    pub(crate) blob: BlobId,
    pub(crate) size: u64,
    /// BLAKE3 hash; `None` if the bytes never passed through WCDN.
    pub(crate) digest: Option<[u8; 32]>,
    /// IPFS CID; `None` if the bytes never passed through WCDN, or only before CIDs were recorded.
    pub(crate) cid: Option<Cid>,
    pub(crate) media_type: String,
    pub(crate) created_at_ms: u64,
    pub(crate) created_by: String,
    pub(crate) stored: StoredState,
}

/// Storage status of uploaded bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StoredState {
    pub(crate) state: VersionState,
    /// The ID that edges serve the bytes under; `None` while a small file waits for its quilt.
    pub(crate) content: Option<ContentId>,
    /// Human-readable reason why the bytes are not stored.
    pub(crate) problem: String,
    /// Time of the next retry after a failure; 0 if none is scheduled.
    pub(crate) next_try_at_ms: u64,
    /// Whether retries will fail until an operator intervenes.
    pub(crate) needs_operator: bool,
    /// The current or most recent publisher.
    pub(crate) publisher: String,
    /// The epoch at whose start the storage expires; 0 if unknown.
    pub(crate) end_epoch: u32,
    /// In FROST.
    pub(crate) cost_frost: u64,
    /// The part of `cost_frost` that is an estimate.
    pub(crate) estimated_cost_frost: u64,
    /// Regions that have fetched the content.
    pub(crate) served_regions: Vec<String>,
}

/// A complete, validated upload to add as a file's first or next version.
#[derive(Debug, Clone)]
pub(crate) struct NewVersion {
    pub(crate) vault: VaultId,
    pub(crate) name: FileName,
    pub(crate) tags: Vec<String>,
    pub(crate) metadata: BTreeMap<String, String>,
    pub(crate) media_type: String,
    pub(crate) blob: ReceivedBlob,
    pub(crate) author: Author,
}

/// Fully received bytes, which stay in the spool until Walrus stores them.
#[derive(Debug, Clone)]
pub(crate) struct ReceivedBlob {
    pub(crate) id: BlobId,
    pub(crate) length: u64,
    /// BLAKE3 hash.
    pub(crate) digest: [u8; 32],
    /// IPFS CID; `None` if the bytes never passed through WCDN.
    pub(crate) cid: Option<Cid>,
    /// Name of the spool entry.
    pub(crate) spool: String,
    /// Storage duration in epochs; 0 uses the vault's setting.
    pub(crate) epochs: u32,
}
