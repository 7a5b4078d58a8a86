//! The hashes that are computed sequentially: the digest and the CID.

use std::{fs::File, io, os::unix::fs::FileExt as _};

use wcdn_ipfs::import;
use wcdn_proto::{
    BlobId,
    chunks::{CHUNK_BYTES, ChunkHasher},
};
use wcdn_store::publishing::blob_key::placeholder_id;

use super::ContentHashes;
use crate::uploads::spool::{Spool, SpoolError, run_blocking};

/// Read size, small enough for the bytes to stay in the CPU cache for the second hash.
const CHUNK_SIZE: usize = 256 << 10;

/// Digest and CID hashers, fed in order from the first byte.
#[derive(Debug, Default)]
pub(super) struct SequentialHasher {
    digest: ChunkHasher,
    cid: import::Hasher,
    offset: u64,
}

impl SequentialHasher {
    /// Returns the number of bytes hashed.
    pub(super) fn offset(&self) -> u64 {
        self.offset
    }

    pub(super) fn update(&mut self, bytes: &[u8]) {
        self.digest.update(bytes);
        self.cid.update(bytes);
        self.offset += bytes.len() as u64;
    }

    /// Hashes `file` from the current offset up to `until`.
    pub(super) fn hash_file_until(&mut self, file: &File, until: u64) -> io::Result<()> {
        let mut bytes = vec![0; CHUNK_SIZE];
        while self.offset < until {
            let count = usize::try_from(until - self.offset).unwrap_or(usize::MAX).min(CHUNK_SIZE);
            file.read_exact_at(&mut bytes[..count], self.offset)?;
            self.update(&bytes[..count]);
        }
        Ok(())
    }

    /// Hashes a spool entry from the current offset up to `until`.
    pub(super) async fn hash_entry_until(
        self: Box<Self>,
        spool: &Spool,
        name: &str,
        until: u64,
    ) -> Result<Box<Self>, SpoolError> {
        let mut hasher = self;
        while hasher.offset < until {
            let range = hasher.offset..until.min(hasher.offset + CHUNK_BYTES);
            let chunk = spool.read_range(name, range).await?;
            hasher = run_blocking(move || {
                hasher.update(&chunk);
                Ok(hasher)
            })
            .await?;
        }
        Ok(hasher)
    }

    /// Finalizes the hashes of a file that has no blob ID.
    pub(super) fn finish_with_placeholder(self) -> ContentHashes {
        let (digest, chunk_hashes) = self.digest.finish();
        ContentHashes { id: placeholder_id(&digest), digest, cid: self.cid.finish(), chunk_hashes }
    }

    /// Finalizes the hashes and combines them with the blob ID.
    pub(super) fn finish(self, id: BlobId) -> ContentHashes {
        ContentHashes { id, ..self.finish_with_placeholder() }
    }
}
