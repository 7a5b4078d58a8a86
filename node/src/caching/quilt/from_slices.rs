//! Reads from a quilt that is too large for one cache entry, and whose slices are spread over the region's edges.
//!
//! A file has bytes in every row, so a read needs all slices, but transfers only the file's part of each row.

use std::{
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::SystemTime,
};

use bytes::{Bytes, BytesMut};
use tokio::time::timeout;
use wcdn_types::{BlobId, QuiltPatchId};

use super::{
    CachedQuiltIndex, Load, Quilts,
    file_entry::{self, Provenance},
    for_peers::append,
    from_peers::SEARCH_TIMEOUT,
    key,
    stored_quilt::StoredQuilt,
    whole,
};
use crate::{
    cache::{Lookup, disk::Object, payload::PayloadSource},
    clients::Account,
    content::ServedFrom,
    entry::{Entry, Key, Level, Part, quilt_index::QuiltLayout},
};

/// The source of a quilt's rows for one read.
#[derive(Debug)]
pub(super) struct CachedSlices {
    quilts: Quilts,
    pub(super) layout: QuiltLayout,
    used_disk: AtomicBool,
    used_peer: AtomicBool,
}

impl Quilts {
    /// Reads a file that fits in memory, and caches it.
    pub(super) async fn file_from_slices(
        &self,
        layout: &QuiltLayout,
        id: QuiltPatchId,
        account: &Account,
    ) -> Option<(Arc<Entry>, ServedFrom)> {
        let slices = self.cached_slices(layout, account)?;
        let (index, _) = Box::pin(self.index_from_slices(layout, account)).await?;
        let patch =
            index.index.patches().iter().find(|it| file_entry::matches_patch_id(it, &id))?;
        let search = Box::pin(async {
            if let Lookup::Hit(entry) = self.cache().lookup(&key(id)) {
                return Some(entry);
            }
            let quilt = slices.open();
            let read = Box::pin(quilt.read_file(&self.context, patch));
            let entry = Arc::new(timeout(SEARCH_TIMEOUT, read).await.ok()??);
            self.cache().admit_with_variants(key(id), &entry).await;
            Some(entry)
        });
        let entry = self.search_once(Load::Slices(key(id)), search).await?;
        Some((entry, slices.source()))
    }

    /// Reads the index, and caches it.
    pub(super) async fn index_from_slices(
        &self,
        layout: &QuiltLayout,
        account: &Account,
    ) -> Option<(Arc<CachedQuiltIndex>, ServedFrom)> {
        let slices = self.cached_slices(layout, account)?;
        let search = Box::pin(async {
            if let Some(index) = self.kept(&layout.id) {
                return Some(index);
            }
            let quilt = slices.open();
            let read = Box::pin(quilt.read_index(&self.context));
            let (index, token) = timeout(SEARCH_TIMEOUT, read).await.ok()??;
            // A layout is cached only with its hashes, which later reads from Walrus need.
            let with_hashes = layout.hashes.is_some().then(|| layout.clone());
            self.cache_index_with_layout(layout.id, index, token, with_hashes)
        });
        let index = self.search_once(Load::Slices(whole(layout.id)), search).await?;
        Some((index, slices.source()))
    }

    fn cached_slices(&self, layout: &QuiltLayout, account: &Account) -> Option<Arc<CachedSlices>> {
        let fills = self.fills();
        if layout.length <= fills.whole() || !fills.proves_slices() || !account.may_charge() {
            return None;
        }
        Some(Arc::new(CachedSlices {
            quilts: self.clone(),
            layout: layout.clone(),
            used_disk: AtomicBool::new(false),
            used_peer: AtomicBool::new(false),
        }))
    }

    /// Finds part of a row on this edge. Returns a verified entry, the part's range in it, and its tier.
    pub(super) async fn held_row(
        &self,
        id: BlobId,
        total: u64,
        range: Range<u64>,
    ) -> Option<(Arc<Entry>, Range<u64>, ServedFrom)> {
        let slice = self.slice_key(id, total, range.start)?;
        let span = slice.part.range(total, self.fills().slice_of(total));
        if let Some(entry) = self.verified_in_memory(&slice)
            && entry.record().total == total
            && range.end - span.start <= entry.record().length
        {
            let within = range.start - span.start..range.end - span.start;
            return Some((entry, within, ServedFrom::Memory));
        }
        let cache = self.cache();
        let within = 0..range.end - range.start;
        let read = cache.disk()?.load(Object::blob(id), Some(range), |bytes| cache.reserve(bytes));
        let entry = Box::pin(read).await.filter(|entry| entry.record().total == total)?;
        Some((Arc::new(entry), within, ServedFrom::Disk))
    }

    fn slice_key(&self, id: BlobId, total: u64, offset: u64) -> Option<Key> {
        let number = u32::try_from(offset / self.fills().slice_of(total)).ok()?;
        Some(Key { id, part: Part::Slice(number) })
    }
}

impl CachedSlices {
    fn open(self: &Arc<Self>) -> StoredQuilt {
        let QuiltLayout { id, shape, .. } = self.layout;
        let level = if self.layout.hashes.is_some() { Level::Full } else { Level::Attested };
        // Slices have different tokens, and only those after the last purge are accepted.
        let token = self.quilts.cache().log().removed.least(&id);
        let provenance = Provenance { level, token, inserted: SystemTime::now() };
        StoredQuilt { id, shape, provenance, slices: Some(Arc::clone(self)) }
    }

    /// Reads part of a row from this edge or a peer.
    pub(super) async fn read_row(&self, range: Range<u64>) -> Option<Bytes> {
        let QuiltLayout { id, length, .. } = self.layout;
        if let Some((entry, within, tier)) = self.quilts.held_row(id, length, range.clone()).await {
            self.used_disk.fetch_or(tier == ServedFrom::Disk, Relaxed);
            let mut bytes = BytesMut::new();
            append(&mut bytes, PayloadSource::Entry(entry, within)).await?;
            return Some(bytes.freeze());
        }
        self.used_peer.store(true, Relaxed);
        let slice = self.quilts.slice_key(id, length, range.start)?;
        self.quilts.row_from_peers(slice, length, range).await
    }

    /// Returns the slowest tier that supplied a row.
    fn source(&self) -> ServedFrom {
        if self.used_peer.load(Relaxed) {
            ServedFrom::Peer
        } else if self.used_disk.load(Relaxed) {
            ServedFrom::Disk
        } else {
            ServedFrom::Memory
        }
    }
}
