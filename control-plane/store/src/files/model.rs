//! Files and their versions.

mod name;

use std::collections::BTreeMap;

use wcdn_crypto::content::ciphertext_len;
use wcdn_ipfs::Cid;
use wcdn_proto::{BlobId, ContentId, RemovalTarget, pb::admin::v1::VersionState};

pub use self::name::{FileName, InvalidFileName};
pub use crate::validate::MAX_TAGS;
use crate::{
    audit::author::Author,
    publishing::blob_key::is_split,
    vaults::model::{VaultId, id},
};

/// Maximum number of metadata fields of a file.
pub const MAX_FIELDS: usize = 50;

id! {
    /// The id of a file.
    FileId, "fil"
}

/// A stored file record: a name in a vault, and its current version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct File {
    pub id: FileId,
    pub vault: VaultId,
    pub vault_name: String,
    /// The site whose vault holds the file, if its name could be a deploy's. Read it with [`File::site_and_path`].
    pub hosted_site: String,
    /// The vault's custom domain that the file's URL uses; empty if there is none.
    pub url_host: String,
    pub name: FileName,
    pub tags: Vec<String>,
    pub metadata: BTreeMap<String, String>,
    pub current: Version,
    pub versions: u32,
    /// Unix time in milliseconds, like all times here; 0 means unset.
    pub created_at_ms: u64,
    pub changed_at_ms: u64,
    pub trashed_at_ms: u64,
    pub revision: u64,
    /// The effect on a deploy of the write that returned this record, if any.
    pub warning: String,
}

/// One immutable version of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Version {
    /// Starts at 1.
    pub number: u32,
    /// Blob ID of the version's own bytes.
    pub blob: BlobId,
    pub size: u64,
    /// BLAKE3 hash; `None` if the bytes never passed through WCDN.
    pub digest: Option<[u8; 32]>,
    /// IPFS CID; `None` if the bytes never passed through WCDN, or only before CIDs were recorded.
    pub cid: Option<Cid>,
    pub media_type: String,
    pub created_at_ms: u64,
    pub created_by: String,
    pub stored: BlobStorageStatus,
    /// If set, `size` and `digest` describe the plaintext, and all IDs describe the ciphertext.
    pub encryption: Option<Box<Encryption>>,
    /// Whether the vault has server-side encryption.
    pub is_in_encrypted_vault: bool,
    /// Whether the file's vault serves it by ID: the file is not in the trash, and the vault is public or has end-to-end encryption.
    pub is_public_by_id: bool,
}

/// The key and the plaintext's properties of a version with server-side encryption.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Encryption {
    pub key: WrappedKey,
    pub size: u64,
    /// For a version from a catalog, this is the importer's claim. Clients compare their downloads with it.
    pub digest: [u8; 32],
    /// `None` for a version from a catalog, so that an unverified hash never selects a key or extends a block.
    pub cid: Option<Cid>,
    /// `None` if the ciphertext never passed through this deployment.
    pub ciphertext_digest: Option<[u8; 32]>,
}

/// A content key, encrypted with a master key.
#[derive(Clone, PartialEq, Eq)]
pub struct WrappedKey {
    pub id: String,
    pub master_key_id: String,
    pub bytes: Vec<u8>,
}

impl std::fmt::Debug for WrappedKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WrappedKey").field("id", &self.id).finish_non_exhaustive()
    }
}

impl Version {
    /// Returns whether the version is stored as several blobs. It then has no content ID.
    pub fn is_split(&self) -> bool {
        match self.encryption.as_ref().map_or(self.digest, |it| it.ciphertext_digest) {
            Some(digest) => is_split(&self.blob, &digest),
            // Any other imported version has a content ID.
            None => self.stored.content.is_none(),
        }
    }

    /// Returns whether the API reports server-side encryption. An empty version needs no key for that, because it stores no bytes.
    pub fn has_server_side_encryption(&self) -> bool {
        // A linked blob has no digest, and its size may be unknown.
        let is_empty = self.size == 0 && self.digest.is_some();
        self.encryption.is_some() || (is_empty && self.is_in_encrypted_vault)
    }

    /// Describes the bytes on Walrus, which differ from the file's if it is encrypted.
    #[must_use]
    pub fn to_stored(&self) -> Self {
        let mut stored = self.clone();
        if let Some(encryption) = stored.encryption.take() {
            (stored.size, stored.digest) =
                (ciphertext_len(encryption.size), encryption.ciphertext_digest);
        }
        stored
    }

    /// Returns the ID by which the version is blocked. A file that waits for its batch has only a CID.
    pub fn removal_target(&self) -> Option<RemovalTarget> {
        let cid = || self.cid.clone().map(RemovalTarget::Ipfs);
        let imported_split = || self.is_split().then(|| ContentId::Blob(self.blob).into());
        self.stored.content.map(RemovalTarget::Walrus).or_else(cid).or_else(imported_split)
    }
}

/// Storage status of uploaded bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlobStorageStatus {
    pub state: VersionState,
    /// The ID that edges serve the bytes under; `None` while a small file waits for its quilt.
    pub content: Option<ContentId>,
    /// Human-readable reason why the bytes are not stored.
    pub problem: String,
    /// Time of the next retry after a failure; 0 if none is scheduled.
    pub next_try_at_ms: u64,
    /// Whether retries will fail until an operator intervenes.
    pub needs_operator: bool,
    pub renewal: RenewalStatus,
    /// Whether the bytes were imported without renewal.
    pub skips_renewal: bool,
    /// The ID of the Sui object from which the bytes were imported; empty if there is none, or it is unknown.
    pub sui_object: String,
    /// The current or most recent publisher.
    pub publisher: String,
    /// The epoch at whose start the storage expires; 0 if unknown.
    pub end_epoch: u32,
    /// In FROST.
    pub cost_frost: u64,
    /// The part of `cost_frost` that is an estimate.
    pub estimated_cost_frost: u64,
    /// Regions that can serve the content.
    pub served_regions: Vec<String>,
    /// Those of them that did not preload it.
    pub preload_skipped: Vec<String>,
}

/// The renewal problems of stored bytes. The default value means that there are none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RenewalStatus {
    /// Why the last renewal failed; empty if it did not.
    pub error: String,
    /// Whether the bytes have expired, and renewal tries to store them again.
    pub is_recovering: bool,
}

/// A complete, validated upload to add as a file's first or next version.
#[derive(Debug, Clone)]
pub struct NewVersion {
    pub vault: VaultId,
    pub name: FileName,
    pub tags: Vec<String>,
    pub metadata: BTreeMap<String, String>,
    pub media_type: String,
    /// Response headers by lowercase name. An S3 write has them in its details instead.
    pub headers: BTreeMap<String, String>,
    /// Number of further files that the client announced, if any.
    pub remaining_files: Option<u32>,
    pub blob: ReceivedBlob,
    pub author: Author,
    /// Set if `blob` is ciphertext.
    pub encryption: Option<Box<Encryption>>,
}

impl NewVersion {
    /// Returns the size of the plaintext.
    pub(crate) fn size(&self) -> u64 {
        self.encryption.as_ref().map_or(self.blob.length, |it| it.size)
    }

    /// Returns the digest of the plaintext.
    pub(crate) fn digest(&self) -> [u8; 32] {
        self.encryption.as_ref().map_or(self.blob.digest, |it| it.digest)
    }
}

/// Fully received bytes, which stay in the spool until Walrus stores them.
#[derive(Debug, Clone)]
pub struct ReceivedBlob {
    pub id: BlobId,
    pub length: u64,
    /// BLAKE3 hash.
    pub digest: [u8; 32],
    /// IPFS CID; `None` if the bytes never passed through WCDN.
    pub cid: Option<Cid>,
    /// See [`wcdn_proto::chunks`].
    pub chunk_hashes: Vec<u8>,
    /// Name of the spool entry.
    pub spool: String,
    /// Storage duration in epochs; 0 uses the vault's setting.
    pub epochs: u32,
}

/// The change of a name that a write has queued for edges.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NameChange {
    None,
    Created,
    /// Edges may be serving an earlier state of the file.
    Replaced,
}

/// The result of adding a version.
#[derive(Debug)]
pub struct AddedVersion {
    pub file: File,
    /// Whether the spooled bytes are still needed. They are not if the same content was uploaded before.
    pub needs_spool: bool,
    pub name_change: NameChange,
}

/// A version that has the S3 ACL `private`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrivateVersion {
    /// The name of its file.
    pub name: String,
    pub number: u32,
}

impl PrivateVersion {
    pub(crate) fn new(name: String, number: i64) -> Self {
        Self { name, number: u32::try_from(number).unwrap_or(u32::MAX) }
    }
}

/// The reason why a file operation was rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FileRefused {
    /// The vault does not exist.
    NoVault,
    /// The file does not exist, or its trash state does not allow the operation.
    NotFound,
    /// Another file has this name.
    NameTaken(String),
    /// The file's revision is not the expected one.
    RevisionMismatch { revision: u64 },
    /// The file has no such version.
    NoVersion { number: u32 },
    /// The current version cannot be deleted on its own.
    CurrentVersion { number: u32 },
    /// The version that would be served has expired on Walrus.
    Expired { number: u32 },
    /// The vault would exceed its quota.
    VaultQuotaExceeded { max_bytes: u64 },
    /// The API key would exceed its upload quota.
    KeyQuotaExceeded { max_bytes: u64 },
    /// The move would expose other private files.
    QuiltShared,
    /// Stopping the file's renewal would also stop that of the file with this name.
    RenewalShared(String),
    /// The change would put a version with the S3 ACL `private` into a public vault.
    MarkedPrivate(PrivateVersion),
    /// A deploy uses the file. The message names the site and the path.
    Deployed(String),
    /// The change would give up the last stored copy of the file. The message gives the cause and the next step.
    LastCopy(String),
    /// The upload would add tags or metadata fields beyond the limit.
    TooMany { field: &'static str, limit: usize },
    /// Server-side encryption was turned on while the unencrypted upload was running.
    NeedsEncryption,
    /// Another writer has taken over the upload.
    Superseded,
}
