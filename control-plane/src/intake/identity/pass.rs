//! What is computed of bytes in their order: their digest, and their CID.

use std::{fs::File, io, os::unix::fs::FileExt as _};

use wcdn_ipfs::import;
use wcdn_proto::BlobId;

use super::Identity;

/// Bytes that are read at once: they are still in the processor's cache for the second hash.
const PIECE: usize = 256 << 10;

/// From the first byte on.
#[derive(Debug, Default)]
pub(super) struct Pass {
    digest: blake3::Hasher,
    cid: import::Hasher,
    at: u64,
}

impl Pass {
    /// Bytes that it has seen.
    pub(super) fn at(&self) -> u64 {
        self.at
    }

    pub(super) fn update(&mut self, bytes: &[u8]) {
        self.digest.update(bytes);
        self.cid.update(bytes);
        self.at += bytes.len() as u64;
    }

    /// Goes on in a file, up to a place.
    pub(super) fn read(&mut self, file: &File, until: u64) -> io::Result<()> {
        let mut bytes = vec![0; PIECE];
        while self.at < until {
            let count = usize::try_from(until - self.at).unwrap_or(usize::MAX).min(PIECE);
            file.read_exact_at(&mut bytes[..count], self.at)?;
            self.update(&bytes[..count]);
        }
        Ok(())
    }

    /// What the bytes are that it has seen, which have this id.
    pub(super) fn finish(self, id: BlobId) -> Identity {
        Identity { id, digest: *self.digest.finalize().as_bytes(), cid: self.cid.finish() }
    }
}
