//! A blob or quilt on Walrus, with the vaults that use it and the state of its renewal.

use wcdn_proto::{BlobId, ObjectId};

use crate::publishing::blob_key::BlobKey;

/// A blob or quilt that holds the current version of at least one file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredBlob {
    pub id: BlobId,
    pub length: StoredLength,
    /// Vaults that renew come first, and among them the one with the longest term, which pays.
    pub holders: Vec<Holder>,
    /// The sizes of a quilt's current files, including those in the trash. Empty for a standalone blob.
    pub file_sizes: Vec<u64>,
    /// Whether one vault has all of those files, and uploaded them.
    pub is_exclusive: bool,
    /// Whether a site's live deploy uses it, or a repack may merge it with such a quilt.
    pub is_live_site: bool,
    /// Whether it is a quilt that is pinned.
    pub is_pinned: bool,
    /// Whether it is a quilt that is blocked as a whole.
    pub is_blocked: bool,
    pub audience: Audience,
    pub certified_at_ms: u64,
    /// Whether a vault has imported it, and so did not choose its term.
    pub is_imported: bool,
    /// The Sui object from which it was imported, if that is known.
    pub imported_object: Option<ObjectId>,
    pub problem: RenewalProblem,
}

/// The viewers of a live site who can have learned a quilt's ID, which opens all of its files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Audience {
    /// No deploy that is or was live uses the quilt.
    Unpublished,
    /// Only deploys with a password do.
    Protected,
    Public,
}

/// The size of a blob on Walrus.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StoredLength {
    /// A quilt whose size was never recorded. Each of its columns has at least this many bytes.
    QuiltColumn(u64),
    Exact(u64),
}

/// A vault with current files in a blob.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Holder {
    pub vault: String,
    pub vault_name: String,
    pub owner: String,
    /// Whether the vault renews any of its files in the blob.
    pub renews: bool,
    pub repacks: bool,
    /// Whether a Tusky account stores the vault's files.
    pub is_remote: bool,
    /// The longest term that the vault asked for.
    pub epochs: u32,
    /// A split file counts only for the first of its parts that renew alike.
    pub files: u64,
    /// The files whose renewal should store them as ciphertext, if there are any.
    pub plain: Option<PrivatePlainFiles>,
    /// The number of private plain files that were imported, and that are renewed as they are.
    pub plain_imports: u64,
}

/// The files of one vault that are private, and that a blob holds in plain text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrivatePlainFiles {
    /// The row of one of them. For a part, it is that of the whole file.
    pub row: BlobKey,
    pub files: u64,
    /// The reason why an earlier renewal could not encrypt them; empty if none has failed.
    pub problem: String,
}

/// The reason why a blob has not been renewed. The default is no problem.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RenewalProblem {
    pub message: String,
    /// When the last attempt failed; 0 if there was none.
    pub failed_at_ms: u64,
    /// The time of the next attempt, if the problem is specific to this blob; otherwise 0.
    pub retry_at_ms: u64,
}

impl StoredBlob {
    /// Returns the vaults that can pay for a renewal, in the order in which they are asked.
    pub fn payers(&self) -> impl Iterator<Item = &Holder> {
        self.holders.iter().filter(|holder| holder.renews)
    }
}

impl StoredLength {
    /// Returns the size in bytes on a network whose quilts have this many columns.
    pub fn bytes(self, columns: u16) -> u64 {
        match self {
            Self::QuiltColumn(bytes) => bytes.saturating_mul(columns.into()),
            Self::Exact(bytes) => bytes,
        }
    }
}
