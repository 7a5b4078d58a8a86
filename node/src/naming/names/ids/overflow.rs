//! The blobs whose entries did not fit in the table. Requests for them are authorized with a lookup.

use std::array;

use wcdn_types::{BlobId, Position};

/// Size of the Bloom filter. With 5 million blobs in it, fewer than 1% of other blobs match.
pub(super) const FILTER_BYTES: usize = 8 << 20;

/// Number of positions in `changed_at`. Blobs that share one invalidate each other's lookup results.
const BUCKETS: usize = 16_384;

/// A set of blobs in constant memory. It can contain blobs that were never inserted.
#[derive(Debug)]
pub(super) struct Overflow {
    filter: Box<[u8]>,
    /// The latest change to any blob in each bucket.
    changed_at: Box<[Position]>,
}

impl Overflow {
    /// Creates a set from an encoded filter. Any blob may have changed up to `changed_at`.
    pub(super) fn new(filter: Option<&[u8; FILTER_BYTES]>, changed_at: Position) -> Self {
        Self {
            filter: filter.map_or_else(|| vec![0; FILTER_BYTES], |bytes| bytes.to_vec()).into(),
            changed_at: vec![changed_at; BUCKETS].into(),
        }
    }

    pub(super) fn filter(&self) -> &[u8] {
        &self.filter
    }

    pub(super) fn insert(&mut self, blob: &BlobId) {
        for bit in bits(blob) {
            self.filter[bit / 8] |= 1 << (bit % 8);
        }
    }

    pub(super) fn contains(&self, blob: &BlobId) -> bool {
        bits(blob).iter().all(|bit| self.filter[bit / 8] & (1 << (bit % 8)) != 0)
    }

    pub(super) fn record_change(&mut self, blob: &BlobId, at: Position) {
        let changed_at = &mut self.changed_at[bucket(blob)];
        *changed_at = at.max(*changed_at);
    }

    pub(super) fn is_unchanged_since(&self, blob: &BlobId, at: Position) -> bool {
        self.changed_at[bucket(blob)] <= at
    }
}

/// Returns a blob's bits in the filter. Checkpoints depend on this function. A stable ID is not a hash, so IDs are hashed again.
fn bits(blob: &BlobId) -> [usize; 3] {
    let hash = blake3::hash(blob.as_bytes());
    let (words, _) = hash.as_bytes().as_chunks::<4>();
    array::from_fn(|n| u32::from_le_bytes(words[n]) as usize % (FILTER_BYTES * 8))
}

fn bucket(blob: &BlobId) -> usize {
    bits(blob)[0] % BUCKETS
}
