//! Cache for the hashes of large blobs, whose slices are requested repeatedly.

use std::{collections::VecDeque, sync::Arc};

use parking_lot::Mutex;
use wcdn_types::BlobId;
use wcdn_walrus::SliverHashes;

/// An LRU cache of sliver hashes.
#[derive(Debug, Default)]
pub(super) struct HashCache {
    hashes: Mutex<VecDeque<(BlobId, Arc<SliverHashes>)>>,
}

/// Maximum number of entries, of 64 KiB each.
const MAX_ENTRIES: usize = 64;

/// Minimum blob length to cache hashes for. Smaller blobs are fetched once, whole.
const MIN_BLOB_BYTES: u64 = 1 << 20;

impl HashCache {
    pub(super) fn get(&self, id: &BlobId) -> Option<Arc<SliverHashes>> {
        let mut entries = self.hashes.lock();
        let index = entries.iter().position(|(cached_id, _)| cached_id == id)?;
        let found = entries.remove(index)?;
        let hashes = Arc::clone(&found.1);
        entries.push_front(found);
        Some(hashes)
    }

    pub(super) fn add(&self, id: BlobId, hashes: &Arc<SliverHashes>) {
        if hashes.length() >= MIN_BLOB_BYTES {
            self.insert(id, hashes);
        }
    }

    /// Like [`Self::add`], but for a blob of any length.
    pub(super) fn insert(&self, id: BlobId, hashes: &Arc<SliverHashes>) {
        let mut entries = self.hashes.lock();
        entries.retain(|(cached_id, _)| *cached_id != id);
        entries.truncate(MAX_ENTRIES - 1);
        entries.push_front((id, Arc::clone(hashes)));
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use wcdn_walrus::Encoding;

    use super::*;

    #[test]
    fn only_large_blobs_are_cached_and_the_least_recently_used_is_evicted() {
        let of = |length| {
            let body = [Bytes::from(vec![1; length])];
            Arc::new(SliverHashes::compute(Encoding::new(10).unwrap(), &body).unwrap())
        };
        let (large, small) = (of(1 << 20), of(100));
        let kept = HashCache::default();
        let id = |n: usize| BlobId::from_bytes([u8::try_from(n).unwrap(); 32]);
        kept.add(id(255), &small);
        assert!(kept.get(&id(255)).is_none());
        for n in 0..MAX_ENTRIES {
            kept.add(id(n), &large);
        }
        assert!(kept.get(&id(0)).is_some());
        kept.add(id(100), &large);
        assert!(kept.get(&id(0)).is_some() && kept.get(&id(1)).is_none());
    }
}
