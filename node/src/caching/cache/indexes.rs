//! The indexes of quilts, each as valid as the quilt that it was read from.

use std::sync::Arc;

use wcdn_types::BlobId;

use crate::{entry::quilt_index::CachedQuiltIndex, s3fifo::S3Fifo};

/// Parsed indexes, by quilt.
#[derive(Debug)]
pub struct Indexes {
    entries: S3Fifo<BlobId, Arc<CachedQuiltIndex>>,
    capacity: u64,
}

impl Indexes {
    /// None yet, and no more than so many bytes of them.
    pub(super) fn new(capacity: u64) -> Self {
        Self { entries: S3Fifo::new(|indexed| indexed.weight()), capacity }
    }

    /// That of a quilt, however old.
    pub fn get(&self, quilt: &BlobId) -> Option<Arc<CachedQuiltIndex>> {
        self.entries.get(quilt)
    }

    /// Keeps one, unless it is larger than all may be.
    pub fn insert(&self, quilt: BlobId, indexed: Arc<CachedQuiltIndex>) {
        if indexed.weight() <= self.capacity {
            self.entries.insert(quilt, indexed);
            self.entries.trim(self.capacity);
        }
    }

    /// Drops one.
    pub fn remove(&self, quilt: &BlobId) {
        self.entries.remove(quilt);
    }

    /// Drops all.
    pub(super) fn clear(&self) {
        self.entries.clear();
    }
}
