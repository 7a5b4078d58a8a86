//! What becomes of files that edges must hear of, and what the log says of it.

use std::fmt;

use wcdn_proto::{BlobId, CertifiedBlob, ContentId};

use super::{
    blob_key::BlobKey,
    file::FileId,
    turn::Fence,
    vault::{Reach, VaultId},
};

/// Files that end for good, with all their versions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Deletion {
    /// These.
    Files(Vec<FileId>),
    /// The first ones of a vault, at most [`MOST_DELETED`].
    OfVault(VaultId),
    /// Those that were put into the trash before then, the first ones first, and as many: Unix time in milliseconds.
    LongTrashed(u64),
}

/// Files that one change deletes at most.
pub(crate) const MOST_DELETED: u32 = 10_000;

/// Files by what they have in common.
#[derive(Debug, Clone, PartialEq, Eq)]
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
    /// Only blobs behind this one, in the order of ids: what is too much for one change takes several.
    pub(crate) after: Option<BlobId>,
}

/// Blobs that one purge by a selector removes at most.
pub(crate) const MOST_SELECTED: u32 = 100_000;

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
