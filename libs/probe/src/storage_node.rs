//! The probe of a storage node.

use wcdn_walrus::{BlobId, Encoding, SliverHashes, StorageNode};

use crate::{ProbeFailure, with_timeout};

/// Requests a blob's metadata, and verifies it against the blob ID.
///
/// # Errors
/// [`ProbeFailure::NotFound`] if the node works, but lacks or blocks the blob. Otherwise [`ProbeFailure::Failed`].
pub async fn metadata(
    node: &StorageNode,
    encoding: Encoding,
    id: &BlobId,
) -> Result<SliverHashes, ProbeFailure> {
    with_timeout(async {
        match node.hashes(encoding, id).await {
            Ok(hashes) => Ok(hashes),
            Err(error) if error.is_about_blob() => Err(ProbeFailure::NotFound),
            Err(error) => Err(ProbeFailure::from_error(&error)),
        }
    })
    .await
}
