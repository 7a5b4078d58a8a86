//! File changes that must reach edges through the event log.

use std::fmt;

use serde::{Deserialize, Serialize};
use wcdn_proto::{CertifiedBlob, ContentId, QuiltPatchId};

use super::model::{Encryption, FileId, ReceivedBlob};
use crate::{
    jobs::fence::FencingToken,
    publishing::blob_key::BlobKey,
    vaults::model::{VaultId, VaultScope},
};

/// A set of files to delete permanently, with all their versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FileDeletion {
    /// The files with these IDs.
    Files(Vec<FileId>),
    /// The files of a vault. One transaction deletes one batch of them.
    OfVault(VaultId),
    /// The files trashed before this time, also one batch per transaction: Unix time in milliseconds.
    LongTrashed(u64),
}

/// A filter that selects files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selector {
    /// Vault ID or name.
    pub vault: Option<String>,
    pub owner: Option<String>,
    /// A tag of the file or of its vault.
    pub tag: Option<String>,
    /// File name prefix.
    pub prefix: Option<String>,
    /// Glob for file names: `*` matches any characters, `?` matches one.
    pub pattern: Option<String>,
    /// Restricts the selection to vaults that the caller can access.
    pub reach: VaultScope,
}

impl Selector {
    /// Selects every file within `reach`.
    pub fn all(reach: VaultScope) -> Self {
        Self { vault: None, owner: None, tag: None, prefix: None, pattern: None, reach }
    }
}

/// A part of a ciphertext that has been bought.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredPart {
    pub blob: CertifiedBlob,
    pub end_epoch: u32,
    pub cost_frost: u64,
}

/// The ciphertext that replaces a row.
#[derive(Debug, Clone)]
pub struct EncryptedRow {
    /// The key of the row that it replaces.
    pub plain: BlobKey,
    /// It has no spool entry.
    pub ciphertext: ReceivedBlob,
    pub encryption: Encryption,
    /// The parts before the blob that is being certified. Empty unless the ciphertext is split.
    pub earlier_parts: Vec<StoredPart>,
}

/// A record that Walrus has certified uploaded bytes.
#[derive(Debug, Clone)]
pub struct Certification {
    /// One blob, or all blobs that share a quilt.
    pub blobs: Vec<CertificationEntry>,
    /// For a repacked quilt, where each of `blobs` comes from. Otherwise empty.
    pub moves: Vec<PatchMove>,
    /// The rows of private plain text whose ciphertext this purchase completes. In a quilt, each also has a move.
    pub encrypted: Vec<EncryptedRow>,
    /// The blob on Walrus, as announced to edges.
    pub announced: CertifiedBlob,
    pub publisher: String,
    /// The Sui object ID; empty if the blob was already on Walrus.
    pub object: String,
    /// Number of epochs purchased.
    pub epochs: u32,
    /// The default number of epochs, for uploads that specify none.
    pub configured_epochs: u32,
    pub end_epoch: u32,
    /// The ID of the vault that ordered the storage. Rows of other vaults get the end epoch at no cost.
    pub payer: String,
    /// Total cost in FROST.
    pub cost_frost: u64,
    /// The part of `cost_frost` that is an estimate.
    pub estimated_cost_frost: u64,
    /// Fencing token of the publishing job, which runs on one control plane at a time.
    pub fence: FencingToken,
}

/// One blob of a certification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CertificationEntry {
    pub id: BlobKey,
    /// The ID that edges serve the bytes under.
    pub content: ContentId,
}

/// The move of one row of `blobs` into a repacked quilt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PatchMove {
    pub key: BlobKey,
    /// The row's vault when the quilt was built.
    pub vault: String,
    pub from: QuiltPatchId,
    pub to: QuiltPatchId,
}

impl PatchMove {
    /// Returns the row with its new ID.
    pub fn to_entry(&self) -> CertificationEntry {
        CertificationEntry { id: self.key, content: ContentId::Patch(self.to) }
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [
            ("vault", &self.vault),
            ("owner", &self.owner),
            ("tag", &self.tag),
            ("prefix", &self.prefix),
            ("pattern", &self.pattern),
        ];
        let filters = parts.into_iter().filter_map(|(name, value)| Some((name, value.as_ref()?)));
        for (n, (name, value)) in filters.enumerate() {
            let separator = if n == 0 { "" } else { ", " };
            write!(f, "{separator}{name} {value:?}")?;
        }
        Ok(())
    }
}
