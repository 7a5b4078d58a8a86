//! The id of a blob, computed from its bytes.

use bytes::Bytes;
use wcdn_types::BlobId;

use crate::{BlobTooLarge, Encoding, SliverHashes};

/// Computes the id of the blob that `slices`, which follow each other, make up.
///
/// The id commits to every symbol of the extended matrix, not to the bytes alone: however small
/// the blob, it takes up to three million hashes at 1000 shards, tens of
/// milliseconds of a core that computes several at once, and a quarter of a second of another.
/// Memory beyond the input: as of [`Hashing`](crate::Hashing).
///
/// # Errors
/// [`BlobTooLarge`].
pub fn blob_id(encoding: Encoding, slices: &[Bytes]) -> Result<BlobId, BlobTooLarge> {
    Ok(SliverHashes::compute(encoding, slices)?.blob_id())
}

/// Returns the ID of the empty blob, without computing it for the public networks.
pub fn empty_blob_id(encoding: Encoding) -> BlobId {
    let known = "3GPQL3HZNnFhN_F7l5Aa-X1VOtAKwIsg9zuWk8R81v4"
        .parse()
        .ok()
        .filter(|_| encoding == Encoding::PUBLIC);
    known.unwrap_or_else(|| blob_id(encoding, &[]).expect("an empty blob is never too large"))
}
