//! The key of one vault's record of uploaded bytes.

use std::{fmt, num::NonZeroU64};

use wcdn_proto::BlobId;

/// The key of a row in the `blobs` table: a blob ID, and a suffix if another row had that ID already.
///
/// Each vault has its own row, so identical bytes share neither a quilt, a status nor a cost between vaults.
/// The suffix is never shown to callers: it would reveal that another vault has the same bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BlobKey {
    blob: BlobId,
    suffix: Option<NonZeroU64>,
}

/// Returns the ID that keys a row whose real blob ID was never computed, from the BLAKE3 digest of its bytes.
///
/// Walrus does not know this ID, so such a row is only ever stored inside a quilt, and callers must never be shown the ID.
pub fn placeholder_id(digest: &[u8; 32]) -> BlobId {
    BlobId::from_bytes(blake3::derive_key("wcdn 2026-12-27 placeholder blob ID", digest))
}

/// Returns the placeholder that keys the row of a split file, from the BLAKE3 digest of all its stored bytes.
pub fn split_id(digest: &[u8; 32]) -> BlobId {
    BlobId::from_bytes(blake3::derive_key("wcdn split file ID, version 1", digest))
}

/// Returns whether `id` is the [`split_id`] for bytes with this digest.
pub fn is_split(id: &BlobId, digest: &[u8]) -> bool {
    digest.try_into().is_ok_and(|digest| split_id(digest) == *id)
}

/// Returns whether `id` is the [`placeholder_id`] or the [`split_id`] for bytes with this digest. Linked content has an empty digest.
pub fn is_placeholder(id: &BlobId, digest: &[u8]) -> bool {
    digest.try_into().is_ok_and(|digest| placeholder_id(digest) == *id) || is_split(id, digest)
}

impl BlobKey {
    /// Creates a key with a random suffix.
    pub fn random(blob: BlobId) -> Self {
        Self { blob, suffix: Some(NonZeroU64::MIN | rand::random::<u64>()) }
    }

    /// Parses a stored key.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let (blob, suffix) = bytes.split_first_chunk::<32>()?;
        let suffix = match suffix {
            [] => None,
            suffix => Some(NonZeroU64::new(u64::from_be_bytes(suffix.try_into().ok()?))?),
        };
        Some(Self { blob: BlobId::from_bytes(*blob), suffix })
    }

    /// Returns the bounds of all stored keys of a blob: the first is inclusive, the second exclusive.
    pub fn key_range(blob: &BlobId) -> (Vec<u8>, Vec<u8>) {
        (blob.as_bytes().to_vec(), [&blob.as_bytes()[..], &[u8::MAX; 9]].concat())
    }

    /// Returns the ID that the bytes have as a blob of their own, or their [placeholder](placeholder_id).
    pub fn blob(self) -> BlobId {
        self.blob
    }

    /// Returns the stored form.
    pub fn to_vec(self) -> Vec<u8> {
        let suffix = self.suffix.into_iter().flat_map(|suffix| suffix.get().to_be_bytes());
        self.blob.as_bytes().iter().copied().chain(suffix).collect()
    }
}

impl From<BlobId> for BlobKey {
    fn from(blob: BlobId) -> Self {
        Self { blob, suffix: None }
    }
}

impl fmt::Display for BlobKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.blob.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_keys_parse_and_sort_within_the_range_of_their_blob() {
        let blob = BlobId::from_bytes([7; 32]);
        let (from, before) = BlobKey::key_range(&blob);
        for key in
            [blob.into(), BlobKey::random(blob), BlobKey { blob, suffix: Some(NonZeroU64::MAX) }]
        {
            assert_eq!(BlobKey::parse(&key.to_vec()), Some(key));
            assert!(from <= key.to_vec() && key.to_vec() < before);
        }
        assert_eq!(BlobKey::from(blob).to_vec(), blob.as_bytes());
        assert_eq!([31, 33, 41].map(|length| BlobKey::parse(&vec![7; length])), [None; 3]);
    }
}
