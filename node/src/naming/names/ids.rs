//! The ID index: the vaults that have each ID, and the blobs that this deployment first stored.
//!
//! Events carry every change and are journaled, so the index is current at the applied position. Only a gap in the log needs a listing
//! from a control plane. Until that ends, older files are unusable, but older first-stored marks still hold, so a gap never makes an edge
//! serve an ID that it had withdrawn.

mod checkpoint;
mod looked_up;
mod overflow;
mod table;
#[cfg(test)]
mod tests;

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use parking_lot::RwLock;
use tokio::sync::Notify;
use wcdn_types::{
    BlobId, ByteSize, ContentId, NamedFile, Position, QuiltPatchId,
    pb::event::v1::{FileDetails, IdEntry},
};

pub(super) use self::looked_up::LookedUpIds;
pub(crate) use self::table::IdHolder;
use self::{looked_up::MAX_CACHED_LOOKUPS, table::Table};
use super::{FileVersion, recent::RecentlyUsedCache};
use crate::event_log::Log;

/// Estimated memory of one entry, including the unused part of the table's nodes.
const BYTES_PER_ENTRY: u64 = 256;

/// Number of requested files whose descriptions and traffic counters are kept, at about 600 bytes each.
const MAX_CACHED_VERSIONS: usize = 8_192;

/// An edge's copy of the ID index.
#[derive(Debug)]
pub(crate) struct IdIndex {
    log: Arc<Log>,
    is_enabled: bool,
    table: RwLock<Table>,
    /// The versions of recently requested files, by the address of their holder. Keeping the holder keeps that address unique.
    versions: RecentlyUsedCache<usize, (Arc<IdHolder>, Arc<FileVersion>)>,
    lookups: RecentlyUsedCache<ContentId, Arc<LookedUpIds>>,
    changed: Notify,
    /// Whether a listing has failed since the last gap.
    has_failed: AtomicBool,
    /// Whether the table has entries that are in neither the checkpoint nor the journal.
    pub(super) is_dirty: AtomicBool,
}

/// The index's knowledge of one ID.
#[derive(Debug)]
pub(crate) struct IndexedId {
    /// The vaults' files with the ID, the earliest first.
    pub(crate) holders: Vec<Arc<IdHolder>>,
    /// Whether this deployment first stored the blob, or the quilt that contains the patch.
    pub(crate) is_first_stored: bool,
    /// Whether the ID may have more entries, which did not fit in the index.
    pub(crate) is_partial: bool,
}

impl IdIndex {
    /// Creates an empty index. Without `memory`, it is disabled and stays empty.
    pub(crate) fn new(memory: Option<ByteSize>, log: Arc<Log>) -> Self {
        let capacity = memory.map_or(0, |memory| memory.bytes() / BYTES_PER_ENTRY);
        let stale_before = log.positions.applied().max(Position { epoch: 0, seq: 1 });
        Self {
            log,
            is_enabled: memory.is_some(),
            table: RwLock::new(Table::new(
                usize::try_from(capacity).unwrap_or(usize::MAX),
                stale_before,
            )),
            versions: RecentlyUsedCache::new(MAX_CACHED_VERSIONS),
            lookups: RecentlyUsedCache::new(MAX_CACHED_LOOKUPS),
            changed: Notify::new(),
            has_failed: AtomicBool::new(false),
            is_dirty: AtomicBool::new(false),
        }
    }

    pub(crate) fn find(&self, id: &ContentId) -> IndexedId {
        self.table.read().find(id)
    }

    /// Returns whether a vault has this blob, or one of its patches.
    pub(crate) fn has_file_in(&self, blob: &BlobId) -> bool {
        self.table.read().has_file_in(blob)
    }

    /// Returns the patch that a stable ID or a former patch ID stands for, unless a file is still stored under that ID.
    pub(super) fn current_patch(&self, id: QuiltPatchId) -> Option<QuiltPatchId> {
        let holders = self.find(&ContentId::Patch(id)).holders;
        let are_aliases = holders.iter().all(|holder| holder.content.is_some());
        match holders.first()?.content.as_deref() {
            Some(ContentId::Patch(current)) if are_aliases => Some(*current),
            _ => None,
        }
    }

    /// Returns the version that `holder` has under `id`. Its `ETag` has that ID, even if Walrus stores it under another.
    pub(crate) fn version(&self, id: &ContentId, holder: &Arc<IdHolder>) -> Arc<FileVersion> {
        let address = Arc::as_ptr(holder).addr();
        if let Some((_, version)) = self.versions.find(&address) {
            return version;
        }
        let media_type = match &*holder.media_type {
            "" => NamedFile::UNKNOWN_MEDIA_TYPE,
            declared => declared,
        };
        let file = NamedFile {
            content: holder.content.as_deref().copied().unwrap_or(*id),
            file: holder.file.clone(),
            version: holder.version,
            media_type: media_type.into(),
        };
        let details = FileDetails { etag_id: id.to_vec().into(), ..FileDetails::default() };
        let version = FileVersion::with_details(Some(&file), &details);
        let version = Arc::new(version.unwrap_or_else(|| FileVersion::from(&file)));
        self.versions.insert_if(address, (Arc::clone(holder), Arc::clone(&version)), |_| true);
        version
    }

    /// Returns whether an ID that the index lacks, and that is not partial, belongs to no vault.
    pub(crate) fn is_complete(&self) -> bool {
        self.log.positions.trusts_caches() && self.table.read().is_listed()
    }

    /// Returns whether a starting edge has nothing to wait for: the index is listed, or cannot be listed now.
    pub(crate) fn has_settled(&self) -> bool {
        !self.is_enabled || self.has_failed.load(Relaxed) || self.table.read().is_listed()
    }

    /// Returns whether an entry was dropped for lack of memory.
    pub(crate) fn is_full(&self) -> bool {
        self.table.read().has_overflowed
    }

    /// Applies an event. Must be called before the event is marked as applied.
    pub(crate) fn apply_event(&self, entries: &[IdEntry], at: Position) {
        if self.is_enabled {
            let mut table = self.table.write();
            if at > table.settled_at {
                entries.iter().for_each(|entry| table.apply(entry, at));
            }
        }
    }

    /// Sets the position after which a restarted edge replays its journal.
    pub(super) fn start_at(&self, journal_start: Position) {
        self.table.write().stale_before = journal_start;
    }

    /// Records that the log advanced to `at` without individual events.
    pub(super) fn mark_stale_before(&self, at: Position) {
        self.table.write().mark_stale_before(at);
        self.has_failed.store(false, Relaxed);
        self.changed.notify_one();
    }

    /// Returns a signal that is notified when a listing may be due or possible. It has one listener.
    pub(crate) fn changed(&self) -> &Notify {
        &self.changed
    }

    /// Returns whether a gap must be closed. Before the first log snapshot, a listing would be discarded.
    pub(crate) fn needs_listing(&self) -> bool {
        let table = self.table.read();
        self.is_enabled && table.stale_before.epoch > 0 && !table.is_listed()
    }

    /// Frees the memory of removals that no event can undo any more. Must not run while a page is in flight.
    pub(crate) fn settle(&self) {
        self.table.write().settle(self.log.positions.applied());
    }

    /// Applies a page that was read at `at`. Returns false if the control plane is behind this edge, or in another log epoch.
    pub(crate) fn insert_page(&self, entries: &[IdEntry], at: Position) -> bool {
        let mut table = self.table.write();
        let is_usable =
            at.epoch == table.stale_before.epoch && at >= table.stale_before.max(table.settled_at);
        if is_usable {
            entries.iter().for_each(|entry| table.apply(entry, at));
        }
        is_usable
    }

    /// Records the end of a listing whose first page was read at `started_at`.
    pub(crate) fn finish_listing(&self, started_at: Position) {
        self.table.write().finish_listing(started_at);
        self.is_dirty.store(true, Relaxed);
    }

    pub(crate) fn record_failed_listing(&self) {
        self.has_failed.store(true, Relaxed);
    }
}
