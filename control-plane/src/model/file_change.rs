//! File changes that must reach edges through the event log.

use std::fmt;

use serde::{Deserialize, Serialize};
use wcdn_proto::{CertifiedBlob, ContentId};

use super::{
    blob_key::BlobKey,
    fence::Fence,
    file::FileId,
    vault::{VaultId, VaultScope},
};

/// A set of files to delete permanently, with all their versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Deletion {
    /// The files with these IDs.
    Files(Vec<FileId>),
    /// The files of a vault. One transaction deletes one batch of them.
    OfVault(VaultId),
    /// The files trashed before this time, also one batch per transaction: Unix time in milliseconds.
    LongTrashed(u64),
}

/// A filter that selects files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Selector {
    /// Vault ID or name.
    pub(crate) vault: Option<String>,
    pub(crate) owner: Option<String>,
    /// A tag of the file or of its vault.
    pub(crate) tag: Option<String>,
    /// File name prefix.
    pub(crate) prefix: Option<String>,
    /// Glob for file names: `*` matches any characters, `?` matches one.
    pub(crate) pattern: Option<String>,
    /// Restricts the selection to vaults that the caller can access.
    pub(crate) reach: VaultScope,
}

impl Selector {
    /// Selects every file within `reach`.
    pub(crate) fn all(reach: VaultScope) -> Self {
        Self { vault: None, owner: None, tag: None, prefix: None, pattern: None, reach }
    }

    /// Returns the digest that identifies a purge of these files under an idempotency token.
    pub(crate) fn purge_digest(&self, force: bool) -> [u8; 32] {
        let mut hash = blake3::Hasher::new();
        hash.update(super::change::DIGEST_CONTEXT);
        for part in ["purge", "", "", &self.to_string(), if force { "force" } else { "" }] {
            hash.update(&(part.len() as u64).to_le_bytes()).update(part.as_bytes());
        }
        *hash.finalize().as_bytes()
    }
}

/// A record that Walrus has certified uploaded bytes.
#[derive(Debug, Clone)]
pub(crate) struct Certification {
    /// One blob, or all blobs that share a quilt.
    pub(crate) blobs: Vec<Certified>,
    /// The blob on Walrus, as announced to edges.
    pub(crate) announced: CertifiedBlob,
    pub(crate) publisher: String,
    /// The Sui object ID; empty if the blob was already on Walrus.
    pub(crate) object: String,
    /// Number of epochs purchased.
    pub(crate) epochs: u32,
    /// The default number of epochs, for uploads that specify none.
    pub(crate) configured_epochs: u32,
    pub(crate) end_epoch: u32,
    /// The ID of the vault that ordered the storage. Rows of other vaults get the end epoch at no cost.
    pub(crate) payer: String,
    /// Total cost in FROST.
    pub(crate) cost_frost: u64,
    /// The part of `cost_frost` that is an estimate.
    pub(crate) estimated_cost_frost: u64,
    /// Fencing token of the publishing job, which runs on one control plane at a time.
    pub(crate) fence: Fence,
}

/// One blob of a certification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Certified {
    pub(crate) id: BlobKey,
    /// The ID that edges serve the bytes under.
    pub(crate) content: ContentId,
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
