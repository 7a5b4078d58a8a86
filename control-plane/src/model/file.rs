//! A file: a name in a vault, and the versions that it has had.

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

/// A file as it is stored.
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
    /// Unix time in milliseconds, as all times here; 0 for never.
    pub(crate) created_at_ms: u64,
    pub(crate) changed_at_ms: u64,
    pub(crate) trashed_at_ms: u64,
    pub(crate) revision: u64,
}

/// What a file is, or was. Its content never changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Version {
    /// From 1.
    pub(crate) number: u32,
    /// Of its own bytes.
    pub(crate) blob: BlobId,
    pub(crate) size: u64,
    /// BLAKE3; none if no byte of it was here.
    pub(crate) digest: Option<[u8; 32]>,
    /// What IPFS calls the same bytes; none if no byte of it was here, or none was since this is noted.
    pub(crate) cid: Option<Cid>,
    pub(crate) media_type: String,
    pub(crate) created_at_ms: u64,
    pub(crate) created_by: String,
    pub(crate) stored: StoredState,
}

/// What became of uploaded bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StoredState {
    pub(crate) state: VersionState,
    /// Where edges have it; none while a small file waits for others.
    pub(crate) content: Option<ContentId>,
    /// Why it is not stored, for people.
    pub(crate) problem: String,
    /// When it is tried again, after it was in vain; 0 if it is not.
    pub(crate) next_try_at_ms: u64,
    /// Whether that is in vain until somebody has changed something.
    pub(crate) needs_operator: bool,
    /// The publisher that has it, or had it last.
    pub(crate) publisher: String,
    /// The epoch at whose beginning it ends; 0 if it is not known.
    pub(crate) end_epoch: u32,
    /// In FROST.
    pub(crate) cost_frost: u64,
    /// The part of `cost_frost` that is an estimate.
    pub(crate) estimated_cost_frost: u64,
    /// Regions that have fetched it.
    pub(crate) served: Vec<String>,
}

/// A file that was received whole and checked: a version more, or the first one.
#[derive(Debug, Clone)]
pub(crate) struct NewVersion {
    pub(crate) vault: VaultId,
    pub(crate) name: FileName,
    pub(crate) tags: Vec<String>,
    pub(crate) metadata: BTreeMap<String, String>,
    pub(crate) media_type: String,
    pub(crate) blob: ReceivedBlob,
    pub(crate) by: Author,
}

/// Bytes that were received whole, and are kept until Walrus has them.
#[derive(Debug, Clone)]
pub(crate) struct ReceivedBlob {
    pub(crate) id: BlobId,
    pub(crate) length: u64,
    /// BLAKE3.
    pub(crate) digest: [u8; 32],
    /// What IPFS calls them; none if none of them was here.
    pub(crate) cid: Option<Cid>,
    /// Where they are kept.
    pub(crate) spool: String,
    /// For how many epochs; 0 for what the vault has.
    pub(crate) epochs: u32,
}
