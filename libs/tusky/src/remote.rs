//! Vaults, folders and files, in a form common to both API versions.

use std::{fmt, str::FromStr};

use wcdn_types::{BlobId, ContentId, QuiltPatchId};

/// A Tusky resource ID, unrelated to content. Safe to use in a URL path without encoding.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RemoteId(String);

/// An error for a string that is not a valid [`RemoteId`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{text:?} is not a valid Tusky ID; use up to 128 letters, digits, dashes, dots and underscores"
)]
pub struct InvalidRemoteId {
    text: String,
}

/// One page of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page<T> {
    /// The items, in the order that Tusky returned them.
    pub items: Vec<T>,
    /// Cursor of the next page, or `None` on the last page.
    pub next: Option<String>,
}

/// A vault, called a volume in API v2.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteVault {
    /// Vault ID.
    pub id: RemoteId,
    /// Vault name. Ciphertext if the vault is encrypted.
    pub name: String,
    /// Whether the owner's clients encrypt names and contents.
    pub is_encrypted: bool,
    /// Vault tags.
    pub tags: Vec<String>,
}

/// A folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteFolder {
    /// Folder ID.
    pub id: RemoteId,
    /// ID of the containing vault.
    pub vault: RemoteId,
    /// Parent folder, or `None` at the root of the vault.
    pub parent: Option<RemoteId>,
    /// Folder name. Ciphertext in an encrypted vault.
    pub name: String,
}

/// A file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteFile {
    /// File ID, which equals the ID of its upload.
    pub id: RemoteId,
    /// ID of the containing vault.
    pub vault: RemoteId,
    /// Parent folder, or `None` at the root of the vault.
    pub folder: Option<RemoteId>,
    /// File name. Ciphertext in an encrypted vault.
    pub name: String,
    /// Media type.
    pub media_type: Option<String>,
    /// Stored size in bytes.
    pub size: u64,
    /// Storage status.
    pub status: Status,
    /// Blob ID of the content, which may not exist on Walrus as a separate blob. See [`Self::content_id`].
    pub blob: Option<BlobId>,
    /// Patch ID, if the file is in a quilt.
    pub patch: Option<QuiltPatchId>,
    /// Encryption parameters, if the owner encrypted the file.
    pub sealing: Option<EncryptionParams>,
    /// Creation time in Unix milliseconds.
    pub created_ms: Option<u64>,
    /// Expiry time on Walrus in Unix milliseconds.
    pub expires_ms: Option<u64>,
    /// The epoch at whose start the file expires. API v2 does not report it.
    pub end_epoch: Option<u32>,
}

/// The storage status of a file. For expiry, see [`RemoteFile::expires_ms`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// Tusky has the file and serves it from its own storage.
    Received,
    /// The blob ID is known, but the file is not on Walrus yet.
    Encoded,
    /// The file is stored on Walrus.
    Stored,
    /// The file is certified on chain.
    Certified,
    /// The file is in the trash, and is deleted after 30 days.
    Trashed,
}

/// Parameters of Tusky's client-side encryption. WCDN passes them through and cannot decrypt the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EncryptionParams {
    /// The file's key, encrypted with the vault's key.
    pub key: String,
    /// Number of separately encrypted chunks.
    pub chunks: u64,
    /// Stored size in bytes of every chunk except the last.
    pub chunk_size: u64,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `EncryptionParams`")]
pub type Sealing = EncryptionParams;

/// Maximum ID length. A UUID has 36 characters; API v2 does not specify a length.
const MAX_REMOTE_ID_LEN: usize = 128;

impl RemoteFile {
    /// Returns the file's Walrus ID once it is stored. The patch ID takes precedence, because a batched file also has a
    /// blob ID that may not exist on Walrus.
    pub fn content_id(&self) -> Option<ContentId> {
        let is_stored = matches!(self.status, Status::Stored | Status::Certified);
        let blob = self.blob.filter(|_| is_stored).map(ContentId::Blob);
        self.patch.map(ContentId::Patch).or(blob)
    }
}

impl RemoteId {
    /// Returns the ID as a string.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl AsRef<str> for RemoteId {
    fn as_ref(&self) -> &str {
        &self.0
    }
}

impl FromStr for RemoteId {
    type Err = InvalidRemoteId;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_allowed = |it: u8| it.is_ascii_alphanumeric() || b"-_.".contains(&it);
        // A segment of only dots would allow path traversal.
        let is_id = (1..=MAX_REMOTE_ID_LEN).contains(&text.len())
            && text.bytes().all(is_allowed)
            && text.bytes().any(|it| it != b'.');
        if is_id {
            Ok(Self(text.to_owned()))
        } else {
            Err(InvalidRemoteId { text: text.chars().take(60).collect() })
        }
    }
}

impl fmt::Display for RemoteId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn no_id_leads_to_another_path(text in "[-a-z0-9._/%?#]{0,6}|\\PC{0,8}") {
            if let Ok(id) = text.parse::<RemoteId>() {
                let url = format!("http://a.example/files/{id}");
                let uri: http::Uri = url.parse().unwrap();
                prop_assert_eq!(uri.path(), format!("/files/{text}"));
                prop_assert!(text != "." && text != ".." && !text.contains('/'));
            }
        }
    }
}
