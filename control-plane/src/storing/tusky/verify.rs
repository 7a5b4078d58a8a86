//! Verifies that a quilt built by a third party contains a file, byte for byte.
//!
//! A patch ID gives a file's location but does not hash its content. The quilt is therefore fetched once, as regions
//! will later fetch it, and verified against its blob ID, which covers all of its files.

use std::sync::Arc;

use tokio::task::spawn_blocking;
use wcdn_proto::{BlobId, CertifiedBlob, QuiltPatchId};

use super::lookup_cache::CacheLookup;
use crate::storing::{
    StoringLeader,
    columns::{Digests, SpooledQuilt},
    fetching::Fetched,
};

/// The result of verifying a file in a quilt.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum PatchCheck {
    /// No source returned the quilt.
    Nobody,
    /// Another task is inspecting the quilt.
    Sought,
    /// The quilt has different data at that position, or none.
    Other,
    /// The quilt contains the file. Holds the quilt's details.
    Same(CertifiedBlob),
}

/// A verified quilt and the digests of its files.
#[derive(Debug)]
pub(super) struct VerifiedQuilt {
    told: CertifiedBlob,
    files: Digests,
}

impl StoringLeader {
    /// Checks whether the quilt has a file with this BLAKE3 digest at the patch's position.
    pub(super) async fn verify_patch(&self, patch: &QuiltPatchId, digest: &[u8; 32]) -> PatchCheck {
        let id = patch.quilt();
        let quilt = match self.remotes.quilts.lookup(&id) {
            CacheLookup::Known(quilt) => quilt,
            CacheLookup::Sought => return PatchCheck::Sought,
            CacheLookup::Open(search) => {
                let Some(quilt) = self.fetch_verified_quilt(&id).await.map(Arc::new) else {
                    return PatchCheck::Nobody;
                };
                search.complete(Arc::clone(&quilt));
                quilt
            }
        };
        quilt.check_patch(patch, digest)
    }

    async fn fetch_verified_quilt(&self, quilt: &BlobId) -> Option<VerifiedQuilt> {
        let Fetched { place, told } = self.fetch_blob(quilt, None).await?;
        let files = self.hash_quilt_files(&place, told.length).await;
        self.remove_from_spool(&place).await;
        Some(VerifiedQuilt { told, files: files? })
    }

    /// Hashes the files of a quilt. The result is empty if the blob is not a quilt.
    async fn hash_quilt_files(&self, place: &str, length: u64) -> Option<Digests> {
        let file = self.shared.spool.file(place).await.ok()?;
        let encoding = self.shared.encoding;
        let looking = spawn_blocking(move || match SpooledQuilt::open(encoding, file, length)? {
            Some(mut quilt) => quilt.digests(),
            None => Ok(Digests::new()),
        });
        looking.await.ok()?.ok()
    }
}

impl VerifiedQuilt {
    fn check_patch(&self, patch: &QuiltPatchId, digest: &[u8; 32]) -> PatchCheck {
        let place = (patch.start(), patch.end());
        match self.files.iter().any(|(at, found)| *at == place && found == digest) {
            true => PatchCheck::Same(self.told),
            false => PatchCheck::Other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_believed_to_be_in_a_quilt_where_its_bytes_are() {
        let id = BlobId::from_bytes([7; 32]);
        let told = CertifiedBlob { id, length: 100, digest: [9; 32] };
        let quilt = VerifiedQuilt { told, files: vec![((1, 3), [1; 32]), ((3, 4), [2; 32])] };
        let looked = |start, end, digest| {
            quilt.check_patch(&QuiltPatchId::new(id, start, end).unwrap(), &[digest; 32])
        };
        assert_eq!(looked(1, 3, 1), PatchCheck::Same(told));
        assert_eq!([looked(3, 4, 1), looked(1, 4, 1)], [PatchCheck::Other, PatchCheck::Other]);
    }
}
