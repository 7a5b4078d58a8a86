//! What becomes of files that edges must hear of, and what the log says of it.

use std::fmt;

use serde::{Deserialize, Serialize};
use wcdn_proto::{CertifiedBlob, ContentId};

use super::{
    blob_key::BlobKey,
    file::FileId,
    turn::Fence,
    vault::{Reach, VaultId},
};

/// Files that end for good, with all their versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Deletion {
    /// These.
    Files(Vec<FileId>),
    /// The files of a vault. One transaction deletes one batch of them.
    OfVault(VaultId),
    /// The files trashed before this time, also one batch per transaction: Unix time in milliseconds.
    LongTrashed(u64),
}

/// Files by what they have in common.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Selector {
    /// Its id or name.
    pub(crate) vault: Option<String>,
    pub(crate) owner: Option<String>,
    /// Of a file, or of its vault.
    pub(crate) tag: Option<String>,
    /// What names begin with.
    pub(crate) prefix: Option<String>,
    /// What names look like: `*` stands for any characters, `?` for one.
    pub(crate) pattern: Option<String>,
    /// And the caller may touch them.
    pub(crate) reach: Reach,
}

impl Selector {
    /// Selects every file within `reach`.
    pub(crate) fn all(reach: Reach) -> Self {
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

/// Uploaded bytes that Walrus has by now.
#[derive(Debug, Clone)]
pub(crate) struct Certification {
    /// Each of them: one, or those that share a quilt.
    pub(crate) blobs: Vec<Certified>,
    /// What edges are told of: the blob that Walrus has.
    pub(crate) told: CertifiedBlob,
    pub(crate) publisher: String,
    /// The Sui object; empty if Walrus had it already.
    pub(crate) object: String,
    /// For how many they were stored.
    pub(crate) epochs: u32,
    /// For how many whoever left that open wants them.
    pub(crate) configured_epochs: u32,
    pub(crate) end_epoch: u32,
    /// The ID of the vault that ordered the storage. Rows of other vaults get the end epoch at no cost.
    pub(crate) payer: String,
    /// In FROST, for all of them.
    pub(crate) cost_frost: u64,
    /// The part of `cost_frost` that is an estimate.
    pub(crate) estimated_cost_frost: u64,
    /// By whom: one control plane at a time stores.
    pub(crate) fence: Fence,
}

/// One of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Certified {
    pub(crate) id: BlobKey,
    /// Where edges have it.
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
        let said = parts.into_iter().filter_map(|(name, value)| Some((name, value.as_ref()?)));
        for (n, (name, value)) in said.enumerate() {
            let between = if n == 0 { "" } else { ", " };
            write!(f, "{between}{name} {value:?}")?;
        }
        Ok(())
    }
}
