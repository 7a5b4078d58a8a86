//! Fetches single rows of a blob, which storage nodes call primary slivers. Their BCS format is:
//!
//! ```text
//! ULEB128 byte count ‖ symbols ‖ symbol size u16 LE ‖ row index u16 LE
//! ```

use bytes::{Buf as _, Bytes};
use tokio::task::spawn_blocking;
use wcdn_encoding::SliverHashes;
use wcdn_types::BlobId;

use super::{StorageNode, StorageNodeError, read_exact_body};
use crate::bcs::put_length;

impl StorageNode {
    /// Fetches and verifies a row of a blob's extended matrix. Only the node that owns the row's shard has it; see
    /// [`shard_of`].
    ///
    /// # Errors
    /// [`StorageNodeError`].
    pub async fn row(
        &self,
        id: &BlobId,
        hashes: &SliverHashes,
        row: u16,
    ) -> Result<Bytes, StorageNodeError> {
        let length = hashes.row_len();
        let mut length_prefix = Vec::new();
        put_length(&mut length_prefix, length);
        let expected = length_prefix.len() + length + 4;
        let body = self.get_body(&format!("/v1/blobs/{id}/slivers/{row}/primary")).await?;
        let sliver =
            read_exact_body(body, expected).await.ok_or(StorageNodeError::Length { expected })?;
        let mut sliver = Bytes::from(sliver);
        let is_row = sliver.starts_with(&length_prefix) && sliver.ends_with(&row.to_le_bytes());
        sliver.advance(length_prefix.len());
        sliver.truncate(length);
        // Verification takes 100 ms of CPU for the longest rows.
        let (hashes, bytes) = (hashes.clone(), sliver.clone());
        let verification = spawn_blocking(move || hashes.is_row(row, &bytes));
        match is_row && verification.await.unwrap_or(false) {
            true => Ok(sliver),
            false => Err(StorageNodeError::OtherRow { row }),
        }
    }
}

/// Returns the shard that stores a row. Rows are rotated by the blob ID, read as a big-endian number.
pub fn shard_of(id: &BlobId, row: u16, n_shards: u16) -> u16 {
    let n = u32::from(n_shards);
    let rotation = id.as_bytes().iter().fold(0, |rest, byte| (rest * 256 + u32::from(*byte)) % n);
    u16::try_from((rotation + u32::from(row)) % n).expect("it is less than the number of shards")
}
