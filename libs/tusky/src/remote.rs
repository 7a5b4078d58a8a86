//! What an account has: vaults, folders and files, as both dialects tell of them.

use std::{fmt, str::FromStr};

use wcdn_proto::{BlobId, ContentId, QuiltPatchId};

/// An id of Tusky's, which says nothing about content. It fits into a path as it is.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RemoteId(String);

/// A text that is no [`RemoteId`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{text:?} is not a valid Tusky ID; use up to 128 letters, digits, dashes, dots and underscores"
)]
pub struct InvalidRemoteId {
    text: String,
}

/// Some of what there is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page<T> {
    /// In the order in which Tusky tells it.
    pub items: Vec<T>,
    /// Where the next page begins; none if this is the last one.
    pub next: Option<String>,
}

/// A vault, or what the second dialect calls a volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteVault {
    /// Its id.
    pub id: RemoteId,
    /// Its name; ciphertext if it is encrypted.
    pub name: String,
    /// Whether its owner's programs encrypt names and contents.
    pub is_encrypted: bool,
    /// Its tags.
    pub tags: Vec<String>,
}

/// A folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteFolder {
    /// Its id.
    pub id: RemoteId,
    /// Where it is.
    pub vault: RemoteId,
    /// The folder around it; none at the root of the vault.
    pub parent: Option<RemoteId>,
    /// Its name; ciphertext in an encrypted vault.
    pub name: String,
}

/// A file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteFile {
    /// Its id, which was that of its upload.
    pub id: RemoteId,
    /// Where it is.
    pub vault: RemoteId,
    /// The folder around it; none at the root of the vault.
    pub folder: Option<RemoteId>,
    /// Its name; ciphertext in an encrypted vault.
    pub name: String,
    /// What it is.
    pub media_type: Option<String>,
    /// Bytes, as they lie there.
    pub size: u64,
    /// How far it is.
    pub status: Status,
    /// Its id as a blob, which Walrus may not have by itself: see [`Self::content_id`].
    pub blob: Option<BlobId>,
    /// Its id as one of many files in a blob.
    pub patch: Option<QuiltPatchId>,
    /// How its owner encrypted it, if so.
    pub sealing: Option<Sealing>,
    /// When it came, in Unix milliseconds.
    pub created_ms: Option<u64>,
    /// When Walrus forgets it, in Unix milliseconds.
    pub expires_ms: Option<u64>,
    /// The epoch at whose beginning that is; the second dialect does not tell it.
    pub end_epoch: Option<u32>,
}

/// How far a file is. Whether it has expired, [`RemoteFile::expires_ms`] tells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// Tusky has it, and serves it from a store of its own.
    Received,
    /// Its blob id is known, and Walrus does not have it yet.
    Encoded,
    /// Walrus has it.
    Stored,
    /// Walrus has said so on the chain.
    Certified,
    /// It is in the trash, and gone after 30 days.
    Trashed,
}

/// What Tusky's own encryption needs to be undone: it passes through here, and nobody here can undo it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sealing {
    /// The key of the file, sealed to that of its vault.
    pub key: String,
    /// Pieces that were encrypted each for itself.
    pub chunks: u64,
    /// Bytes of each but the last, as they lie there.
    pub chunk_size: u64,
}

/// A UUID has 36; the second dialect does not say how long its ids are.
const MAX_ID: usize = 128;

impl RemoteFile {
    /// What Walrus has it under, once it has it. A file that was batched has a blob id, too, under which there may be
    /// nothing: so the patch counts first.
    pub fn content_id(&self) -> Option<ContentId> {
        let is_there = matches!(self.status, Status::Stored | Status::Certified);
        let blob = self.blob.filter(|_| is_there).map(ContentId::Blob);
        self.patch.map(ContentId::Patch).or(blob)
    }
}

impl RemoteId {
    /// As Tusky writes it.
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
        let is_usual = |it: u8| it.is_ascii_alphanumeric() || b"-_.".contains(&it);
        // Dots alone lead to another place in a path.
        let is_id = (1..=MAX_ID).contains(&text.len())
            && text.bytes().all(is_usual)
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
