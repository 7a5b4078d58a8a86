//! Downloads blobs from edges or aggregators into the spool, using constant memory.

mod lost;
mod postpone;
pub(super) mod reserved;
pub(super) mod search;

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::{task::spawn_blocking, time::timeout};
use wcdn_proto::{BlobId, CertifiedBlob};
use wcdn_walrus::{Aggregator, AggregatorError, BlobResponse, BodyError, QuiltPart};

use super::{PublishingLeader, columns::SpooledQuilt, request::PublishContent};
use crate::{
    refusal::Refusal,
    uploads::spool::{Spool, SpoolError},
};

/// A downloaded blob, and the name of its entry in the spool's reserve.
#[derive(Debug)]
pub(super) struct FetchedBlob {
    pub(super) spool_name: String,
    pub(super) info: CertifiedBlob,
}

/// The reason why a download from one source failed.
#[derive(Debug, thiserror::Error)]
enum FetchError {
    #[error("the origin did not return the blob")]
    Request(#[from] AggregatorError),
    #[error("the blob download was interrupted")]
    Interrupted(#[from] BodyError),
    #[error("the origin sent no data for {} s", DOWNLOAD_IDLE_TIMEOUT.as_secs())]
    Stalled,
    #[error("the downloaded data does not match the blob ID")]
    Mismatch,
    #[error("the blob is too large to verify in memory ({length} bytes)")]
    TooLarge { length: u64 },
    #[error("the blob is larger than uploads.max_spool")]
    ExceedsSpool,
    #[error("cannot write the downloaded blob to the upload spool")]
    Spool(#[from] SpoolError),
    #[error("cannot verify the blob: {}", .0.message())]
    Verification(Refusal),
}

/// Idle timeout for a source. Aggregators send nothing until they have the whole blob.
const DOWNLOAD_IDLE_TIMEOUT: Duration = Duration::from_secs(180);

/// Number of bytes written to the spool at once.
const CHUNK_SIZE: usize = 1 << 20;

/// Maximum size of a blob that must be verified by its ID. It covers an imported S3 object of the default maximum size, encrypted.
const MAX_BYTES_WITHOUT_DIGEST: u64 = 6 << 30;

/// Maximum padding in a quilt that WCDN built. With more, it would cost more than two quilts.
pub(super) const MAX_QUILT_PADDING: u64 = 32 << 20;

impl PublishingLeader {
    /// Converts a download to the form in which it is sent to a publisher.
    ///
    /// A quilt, which has no known digest, is returned as its files, because publishers accept larger quilts than
    /// blobs. The exception is a quilt whose files would produce a different quilt, which would be paid for instead.
    pub(super) async fn prepare_for_publisher(
        &self,
        FetchedBlob { spool_name, info }: FetchedBlob,
        digest: Option<[u8; 32]>,
    ) -> (CertifiedBlob, PublishContent) {
        let parts = match digest {
            Some(_) => None,
            None => self.unpack_quilt(&spool_name, info.length).await,
        };
        let Some(parts) = parts else { return (info, PublishContent::Spooled(spool_name)) };
        self.remove_from_spool(&spool_name).await;
        (info, PublishContent::Files(parts))
    }

    async fn unpack_quilt(&self, spool_name: &str, length: u64) -> Option<Vec<QuiltPart>> {
        let shared = &*self.shared;
        if length > shared.batching.max_bytes.saturating_add(MAX_QUILT_PADDING) {
            return None;
        }
        let file = shared.spool.open_entry(spool_name).await.ok()?;
        // Unpacking and checking a quilt needs several times its size in memory.
        let _guard = self.unpack_lock.lock().await;
        let encoding = shared.encoding;
        let task = spawn_blocking(move || match SpooledQuilt::open(encoding, file, length)? {
            Some(mut quilt) => quilt.extract_files_if_reproducible(),
            None => Ok(None),
        });
        // After a read error here, sending the blob fails too, and reports the error.
        task.await.ok()?.ok()?
    }

    /// Returns the edges and aggregators to download a blob from, in order.
    async fn sources_of(&self, blob: &BlobId) -> Vec<Aggregator> {
        let store = self.store();
        // The settings only order the sources, so a database error does not stop the download.
        let warm = store.in_time(store.warm_settings_of_blob(blob)).await.unwrap_or_default();
        self.shared.publishers.download_sources(&self.shared.nodes, &warm)
    }

    /// Writes a response to a spool entry, and verifies it.
    async fn save_verified(
        &self,
        response: BlobResponse,
        spool_name: &str,
        blob: &BlobId,
        digest: Option<[u8; 32]>,
    ) -> Result<CertifiedBlob, FetchError> {
        let spool = &self.shared.spool;
        let (length, actual) = copy_to_spool(response, spool, spool_name).await?;
        let is_valid = match digest {
            Some(digest) => actual == digest,
            None => {
                let identifying = self.shared.hasher.hash_spooled_file(spool, spool_name, length);
                identifying.await.map_err(FetchError::Verification)?.id == *blob
            }
        };
        let info = CertifiedBlob { id: *blob, length, digest: actual };
        if is_valid { Ok(info) } else { Err(FetchError::Mismatch) }
    }

    /// Deletes a downloaded blob from the spool.
    pub(super) async fn remove_from_spool(&self, spool_name: &str) {
        if let Err(error) = self.shared.spool.remove(spool_name).await {
            // The sweep for orphaned spool entries will delete it.
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot delete a fetched blob from the spool"
            );
        }
    }
}

/// Writes a response to a new spool entry, and returns its length and BLAKE3 digest.
async fn copy_to_spool(
    mut response: BlobResponse,
    spool: &Spool,
    spool_name: &str,
) -> Result<(u64, [u8; 32]), FetchError> {
    // An empty blob needs a spool entry too.
    spool.append(spool_name, 0, Bytes::new()).await?;
    let (mut hasher, mut buffer, mut offset) = (blake3::Hasher::new(), BytesMut::new(), 0);
    loop {
        let chunk = next_chunk(&mut response).await?;
        let is_end = chunk.is_none();
        buffer.extend_from_slice(&chunk.unwrap_or_default());
        if buffer.len() >= CHUNK_SIZE || (is_end && !buffer.is_empty()) {
            let piece = buffer.split().freeze();
            hasher.update(&piece);
            let length = piece.len() as u64;
            spool.append(spool_name, offset, piece).await?;
            offset += length;
        }
        if is_end {
            break;
        }
    }
    Ok((offset, *hasher.finalize().as_bytes()))
}

/// Requests a blob, and rejects it if it is too large to verify.
async fn request_verifiable(
    source: &Aggregator,
    blob: &BlobId,
    digest: Option<[u8; 32]>,
) -> Result<BlobResponse, FetchError> {
    let response = request_blob(source, blob).await?;
    if digest.is_none() && response.total() > MAX_BYTES_WITHOUT_DIGEST {
        return Err(FetchError::TooLarge { length: response.total() });
    }
    Ok(response)
}

async fn request_blob(source: &Aggregator, blob: &BlobId) -> Result<BlobResponse, FetchError> {
    let response = timeout(DOWNLOAD_IDLE_TIMEOUT, source.bypassing_cached_404().blob(blob)).await;
    Ok(response.map_err(|_| FetchError::Stalled)??)
}

async fn next_chunk(response: &mut BlobResponse) -> Result<Option<Bytes>, FetchError> {
    let chunk = timeout(DOWNLOAD_IDLE_TIMEOUT, response.chunk()).await;
    Ok(chunk.map_err(|_| FetchError::Stalled)??)
}
