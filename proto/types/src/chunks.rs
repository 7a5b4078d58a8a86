//! Hashes by which each 1 MiB chunk of a file is verified on its own.
//!
//! They are inner nodes of the file's BLAKE3 tree, so the list is verified against the file's digest, and computing it needs
//! no second pass over the bytes.

use std::{ops::Range, time::Duration};

use blake3::{
    Hasher,
    hazmat::{ChainingValue, HasherExt as _, Mode, merge_subtrees_non_root, merge_subtrees_root},
};

/// Size of every chunk but the last.
pub const CHUNK_BYTES: u64 = 1 << 20;

/// Time before a download leases its spool entry. A download that ends sooner costs no database write.
pub const LEASE_DELAY: Duration = Duration::from_millis(250);

/// Interval at which a download renews that lease.
pub const LEASE_RENEWAL_INTERVAL: Duration = Duration::from_secs(5);

/// Maximum number of entries in one `LeasePending` request.
pub const MAX_LEASES_PER_REQUEST: usize = 256;

/// Computes the digest and the chunk hashes of a file.
#[derive(Debug, Default)]
pub struct ChunkHasher {
    finished: Vec<ChainingValue>,
    current: Hasher,
}

impl ChunkHasher {
    /// Adds the next bytes.
    pub fn update(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            if self.current.count() == CHUNK_BYTES {
                self.finished.push(self.current.finalize_non_root());
                self.current = hasher_at(self.finished.len() as u64);
            }
            let space = usize::try_from(CHUNK_BYTES - self.current.count()).unwrap_or(usize::MAX);
            let (head, rest) = bytes.split_at(space.min(bytes.len()));
            self.current.update(head);
            bytes = rest;
        }
    }

    /// Returns the BLAKE3 digest and the concatenated chunk hashes. A file of one chunk has no chunk hashes.
    pub fn finish(mut self) -> ([u8; 32], Vec<u8>) {
        if self.finished.is_empty() {
            return (self.current.finalize().into(), Vec::new());
        }
        self.finished.push(self.current.finalize_non_root());
        (root(&self.finished), self.finished.concat())
    }
}

/// Returns the byte range of a chunk, which is empty beyond the end of the file.
pub fn chunk_range(size: u64, index: u32) -> Range<u64> {
    let start = u64::from(index) * CHUNK_BYTES;
    start.min(size)..(start + CHUNK_BYTES).min(size)
}

/// Returns whether `hashes` are the chunk hashes of the file with this size and digest.
pub fn verify_hashes(hashes: &[u8], size: u64, digest: &[u8]) -> bool {
    size > CHUNK_BYTES
        && hashes.len() as u64 == hashes_length(size)
        && root(hashes.as_chunks().0) == digest
}

/// Returns the length in bytes of the chunk hashes of a file that has several chunks.
pub fn hashes_length(size: u64) -> u64 {
    size.div_ceil(CHUNK_BYTES) * 32
}

/// Returns whether `bytes` are the chunk `index`, according to verified `hashes`.
pub fn verify_chunk(hashes: &[u8], index: u32, bytes: &[u8]) -> bool {
    (1..=CHUNK_BYTES).contains(&(bytes.len() as u64))
        && hashes.as_chunks().0.get(index as usize)
            == Some(&hasher_at(index.into()).update(bytes).finalize_non_root())
}

fn hasher_at(chunk: u64) -> Hasher {
    let mut hasher = Hasher::new();
    hasher.set_input_offset(chunk * CHUNK_BYTES);
    hasher
}

fn root(hashes: &[ChainingValue]) -> [u8; 32] {
    let [left, right] = children(hashes);
    merge_subtrees_root(&left, &right, Mode::Hash).into()
}

/// Returns the two children of the tree node that covers at least two chunks.
fn children(hashes: &[ChainingValue]) -> [ChainingValue; 2] {
    let (left, right) = hashes.split_at(hashes.len().next_power_of_two() / 2);
    [left, right].map(|hashes| match hashes {
        [hash] => *hash,
        _ => {
            let [left, right] = children(hashes);
            merge_subtrees_non_root(&left, &right, Mode::Hash)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_right_chunks_and_hashes_verify() {
        const MIB: usize = 1 << 20;
        let mut all = vec![0; 7 * MIB];
        Hasher::new().finalize_xof().fill(&mut all);
        for size in [0, 1, MIB, MIB + 1, 2 * MIB, 3 * MIB - 1, 4 * MIB + 1, 7 * MIB] {
            let (bytes, mut hasher) = (&all[..size], ChunkHasher::default());
            bytes.chunks(300_001).for_each(|piece| hasher.update(piece));
            let (digest, mut hashes) = hasher.finish();
            assert_eq!(blake3::hash(bytes), digest);
            assert_eq!(verify_hashes(&hashes, size as u64, &digest), size > MIB);
            if size <= MIB {
                continue;
            }
            for (index, chunk) in (0..).zip(bytes.chunks(MIB)) {
                assert!(verify_chunk(&hashes, index, chunk));
                assert!(!verify_chunk(&hashes, index + 1, chunk));
                assert!(!verify_chunk(&hashes, index, &chunk[1..]));
            }
            hashes[40] ^= 1;
            assert!(!verify_hashes(&hashes, size as u64, &digest));
        }
    }
}
