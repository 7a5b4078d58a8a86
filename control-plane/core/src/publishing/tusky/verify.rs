//! Verifies that a quilt built by a third party contains a file, byte for byte.
//!
//! A patch ID gives a file's location but does not hash its content. The quilt is therefore fetched once, as regions
//! will later fetch it, and verified against its blob ID, which covers all of its files.

use std::sync::Arc;

use tokio::task::spawn_blocking;
use wcdn_proto::{BlobId, CertifiedBlob, QuiltPatchId};

use super::lookup_cache::CacheEntryState;
use crate::{
    publishing::{
        PublishingLeader,
        columns::{PatchDigests, SpooledQuilt},
        fetching::reserved::ReservedBlob,
    },
    uploads::spool::ReserveFailure,
};

/// The result of verifying a file in a quilt.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum QuiltPatchVerdict {
    /// No source returned the quilt.
    Unavailable,
    /// The control plane could not hold the quilt.
    Local(ReserveFailure),
    /// Another task is inspecting the quilt.
    InFlight,
    /// The quilt has different data at that position, or none.
    Mismatch,
    /// The quilt contains the file. Holds the quilt's details.
    Verified(CertifiedBlob),
}

/// A verified quilt and the digests of its files.
#[derive(Debug)]
pub(super) struct VerifiedQuilt {
    info: CertifiedBlob,
    files: PatchDigests,
}

impl PublishingLeader {
    /// Checks whether the quilt has a file with this BLAKE3 digest at the patch's position.
    pub(super) async fn verify_patch(
        &self,
        patch: &QuiltPatchId,
        digest: &[u8; 32],
    ) -> QuiltPatchVerdict {
        let id = patch.quilt();
        let quilt = match self.tusky_state.quilts.lookup(&id) {
            CacheEntryState::Hit(quilt) => quilt,
            CacheEntryState::InFlight => return QuiltPatchVerdict::InFlight,
            CacheEntryState::Miss(guard) => {
                let quilt = match self.fetch_verified_quilt(&id).await {
                    Ok(Some(quilt)) => Arc::new(quilt),
                    Ok(None) => return QuiltPatchVerdict::Unavailable,
                    Err(cause) => return QuiltPatchVerdict::Local(cause),
                };
                guard.complete(Arc::clone(&quilt));
                quilt
            }
        };
        quilt.check_patch(patch, digest)
    }

    async fn fetch_verified_quilt(
        &self,
        quilt: &BlobId,
    ) -> Result<Option<VerifiedQuilt>, ReserveFailure> {
        let Some(ReservedBlob { fetched, entry }) = self.fetch_reserved(quilt, None).await? else {
            return Ok(None);
        };
        let files = self.hash_quilt_files(entry.name(), fetched.info.length).await;
        self.remove_from_spool(entry.name()).await;
        Ok(files.map(|files| VerifiedQuilt { info: fetched.info, files }))
    }

    /// Hashes the files of a quilt. The result is empty if the blob is not a quilt.
    async fn hash_quilt_files(&self, spool_name: &str, length: u64) -> Option<PatchDigests> {
        let file = self.shared.spool.open_entry(spool_name).await.ok()?;
        let encoding = self.shared.encoding;
        let task = spawn_blocking(move || match SpooledQuilt::open(encoding, file, length)? {
            Some(mut quilt) => quilt.compute_digests(),
            None => Ok(PatchDigests::new()),
        });
        task.await.ok()?.ok()
    }
}

impl VerifiedQuilt {
    fn check_patch(&self, patch: &QuiltPatchId, digest: &[u8; 32]) -> QuiltPatchVerdict {
        let columns = (patch.start(), patch.end());
        match self
            .files
            .iter()
            .any(|(file_columns, found)| *file_columns == columns && found == digest)
        {
            true => QuiltPatchVerdict::Verified(self.info),
            false => QuiltPatchVerdict::Mismatch,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patch_is_verified_by_its_column_range_and_digest() {
        let id = BlobId::from_bytes([7; 32]);
        let told = CertifiedBlob { id, length: 100, digest: [9; 32] };
        let quilt = VerifiedQuilt { info: told, files: vec![((1, 3), [1; 32]), ((3, 4), [2; 32])] };
        let looked = |start, end, digest| {
            quilt.check_patch(&QuiltPatchId::new(id, start, end).unwrap(), &[digest; 32])
        };
        assert_eq!(looked(1, 3, 1), QuiltPatchVerdict::Verified(told));
        assert_eq!(
            [looked(3, 4, 1), looked(1, 4, 1)],
            [QuiltPatchVerdict::Mismatch, QuiltPatchVerdict::Mismatch]
        );
    }
}
