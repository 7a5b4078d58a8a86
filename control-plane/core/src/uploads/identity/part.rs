//! The identity of one part of a split file.

use std::{
    fs::File,
    ops::Range,
    os::unix::fs::FileExt as _,
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use wcdn_proto::{
    CertifiedBlob,
    chunks::{CHUNK_BYTES, verify_chunk},
};
use wcdn_walrus::Hashing;

use super::{
    ContentHasher, blob_too_large_refusal, compute_sliver_hashes, progress::check_io_error,
    scratch::ScratchFiles,
};
use crate::{
    refusal::Refusal,
    uploads::spool::{Spool, SpoolError, run_blocking},
};

impl ContentHasher {
    /// Computes the blob ID and the digest of a range of whole chunks of the spool entry `name`.
    ///
    /// Returns `None` if the bytes no longer match the file's `chunk_hashes`. A part can be hashed days after its upload, and
    /// damaged bytes would pass every later check.
    ///
    /// # Errors
    /// The part is too large for Walrus, or cannot be read.
    pub(crate) async fn hash_part(
        &self,
        spool: &Spool,
        name: &str,
        range: Range<u64>,
        chunk_hashes: Bytes,
    ) -> Result<Option<CertifiedBlob>, Refusal> {
        let length = range.end - range.start;
        // The copy needs space too.
        let _disk = self.disk.reserve(2 * length).await;
        let source = Arc::new(spool.temp_file().await?);
        let Some(digest) = copy_verified(spool, name, range, chunk_hashes, &source).await? else {
            return Ok(None);
        };
        let io_error = Arc::new(OnceLock::new());
        let temp_file = spool.temp_file().await?;
        let scratch = ScratchFiles { source, temp_file, io_error: Arc::clone(&io_error) };
        let _thread = self.acquire_thread(length).await;
        let encoding = self.encoding;
        let hashing =
            run_blocking(move || Ok(Hashing::elsewhere(encoding, Box::new(scratch), length)));
        let hashing = Arc::new(hashing.await?.map_err(blob_too_large_refusal)?);
        let id = compute_sliver_hashes(Arc::clone(&hashing), 1).await?.blob_id();
        // Closing a large temporary file is slow.
        tokio::task::spawn_blocking(move || drop(hashing));
        check_io_error(&io_error)?;
        Ok(Some(CertifiedBlob { id, length, digest }))
    }
}

/// Copies a range into `copy` and returns its digest, or `None` if a chunk is damaged.
async fn copy_verified(
    spool: &Spool,
    name: &str,
    range: Range<u64>,
    chunk_hashes: Bytes,
    copy: &Arc<File>,
) -> Result<Option<[u8; 32]>, SpoolError> {
    let mut digest = Box::<blake3::Hasher>::default();
    for index in range.start / CHUNK_BYTES..range.end.div_ceil(CHUNK_BYTES) {
        let start = index * CHUNK_BYTES;
        let chunk = spool.read_range(name, start..range.end.min(start + CHUNK_BYTES)).await?;
        let hashes = chunk_hashes.clone();
        let copy = Arc::clone(copy);
        let step = run_blocking(move || {
            copy.write_all_at(&chunk, digest.count())?;
            digest.update(&chunk);
            let is_intact = u32::try_from(index).is_ok_and(|it| verify_chunk(&hashes, it, &chunk));
            Ok(is_intact.then_some(digest))
        });
        let Some(updated) = step.await? else { return Ok(None) };
        digest = updated;
    }
    Ok(Some(digest.finalize().into()))
}
