//! The disk tier: verified cache entries in a [`Store`], between memory and Redis.
//!
//! Content is stored by object and byte offset, so a change of `fetch.slice` or `cache.memory` selects the same bytes.
//! Every failure is a cache miss.

mod inline_reads;
mod metadata;
pub(crate) mod metrics;
pub(crate) mod object;
mod policy;
mod popularity;
mod recent_writes;
mod single_record;
pub(crate) mod stream;
mod variants;

use std::{io, ops::Range, pin::pin, sync::Arc};

use bytes::{Bytes, BytesMut};
use futures_util::StreamExt as _;
use wcdn_disk::{Body, Chunk, Stats, Store, Write, WriteError};
use wcdn_types::{BlobId, ContentId, Position};

pub(crate) use self::{inline_reads::InlineRead, metadata::Stored, object::Object};
use self::{
    inline_reads::InlineReads, policy::LogPolicy, popularity::Popularity,
    recent_writes::RecentWrites,
};
use crate::{
    config,
    entry::{
        self, Entry, Key, Record, SLICE,
        budget::{Budget, Reservation},
    },
    event_log::{Log, metrics::Tier, removed::Removals},
};

/// The edge's disk cache.
#[derive(Debug)]
pub(crate) struct DiskTier {
    store: Store,
    log: Arc<Log>,
    popularity: Popularity,
    read_ahead: Budget,
    pub(super) inline_reads: InlineReads,
    recent_writes: RecentWrites,
}

/// Percentage of `cache.memory` for entries that wait to be written, and so cannot be evicted. It holds three of the
/// largest entries, which is as many as can be fetched at once.
const QUEUE_PERCENT: u64 = 40;

/// Percentage of `cache.memory` for the read-ahead of all responses.
const READ_AHEAD_PERCENT: u64 = 12;

/// Number of records that one reader has in flight.
const READ_AHEAD: usize = 4;

impl DiskTier {
    /// Opens the configured disk cache in the background. Returns `None` if there is none.
    ///
    /// # Errors
    /// If its threads cannot start.
    pub(crate) fn open(config: &config::Cache, log: &Arc<Log>) -> io::Result<Option<Self>> {
        let disk = &config.disk;
        if !disk.is_enabled() {
            return Ok(None);
        }
        let settings = wcdn_disk::Config {
            directory: disk.path.clone(),
            size: disk.size.bytes(),
            index_memory: disk.index_memory.bytes(),
            queue_bytes: config.memory.bytes() / 100 * QUEUE_PERCENT,
            write_rate: Some(disk.write_rate.bytes()).filter(|rate| *rate > 0),
            timeout: disk.timeout.duration(),
        };
        let store = Store::open(settings, Arc::new(LogPolicy(Arc::clone(log))))?;
        let popularity = Popularity::new(config.memory.bytes());
        let read_ahead = Budget::new(config.memory.bytes() / 100 * READ_AHEAD_PERCENT);
        let inline_reads = InlineReads::new(disk.timeout.duration());
        let recent_writes = RecentWrites::new();
        let tier = Self {
            store,
            log: Arc::clone(log),
            popularity,
            read_ahead,
            inline_reads,
            recent_writes,
        };
        // The saved state can be ahead of the disk's checkpoint, and those events are not replayed.
        if log.removed.epoch() > 0 {
            tier.apply_removals(log.removed.export());
            for (content, event) in log.blocked.export() {
                if event.is_set && event.at.epoch == log.removed.epoch() {
                    tier.remove_blocked(&content, event.at);
                }
            }
        }
        Ok(Some(tier))
    }

    /// Returns whether reads are allowed. The edge must first catch up with the event log, or resume its saved state.
    pub(crate) fn is_readable(&self) -> bool {
        self.log.positions.trusts_caches()
    }

    /// Returns whether any part of the object is stored. Does no I/O.
    pub(crate) fn contains_any(&self, object: Object) -> bool {
        self.is_readable() && self.store.first_offset(object.key()).is_some()
    }

    /// Returns whether any part of the object is stored, or was queued recently. Does no I/O.
    fn is_stored_or_queued(&self, object: Object) -> bool {
        self.recent_writes.contains(object) || self.contains_any(object)
    }

    /// Returns whether all of `range` is stored. Does no I/O.
    pub(crate) fn contains(&self, object: Object, range: Range<u64>) -> bool {
        self.is_readable() && self.store.contains(object.key(), range)
    }

    /// Reads the metadata of the object's first stored record.
    pub(crate) async fn describe(&self, object: Object) -> Option<Stored> {
        let offset = self.store.first_offset(object.key())?;
        let chunk = self.check(object, self.store.read(object.key(), offset..offset).await)?;
        Stored::decode(&chunk)
    }

    /// Reads `range` of the object, or all of it, into an entry. `reserve` provides the memory, and can decline.
    pub(crate) async fn load(
        &self,
        object: Object,
        range: Option<Range<u64>>,
        reserve: impl FnOnce(u64) -> Option<Reservation>,
    ) -> Option<Entry> {
        let is_whole = range.is_none();
        let range = match range {
            Some(range) => range,
            None => 0..self.length(object).await?,
        };
        let length = range.end - range.start;
        if !self.contains(object, range.clone()) {
            return None;
        }
        let reservation = reserve(entry::cost(length))?;
        let reads = self.records(object, range.clone()).map(|it| self.store.read(object.key(), it));
        let mut reads = pin!(futures_util::stream::iter(reads).buffered(READ_AHEAD));
        let first = self.check(object, reads.next().await?)?;
        let mut stored = Stored::decode(&first)?;
        if is_whole && stored.record.total != length {
            return None;
        }
        let mut is_one_write = stored.range == range;
        let mut pieces = vec![first.bytes];
        while let Some(chunk) = reads.next().await {
            let chunk = self.check(object, chunk)?;
            is_one_write &= chunk.metadata == first.metadata;
            stored.record.token = stored.record.token.min(chunk.token);
            pieces.push(chunk.bytes);
        }
        if pieces.iter().map(|piece| piece.len() as u64).sum::<u64>() != length {
            return None;
        }
        if !is_one_write && object.is_variant() {
            // Two compressions of the same content differ, so their records must not be mixed.
            self.discard(object);
            return None;
        }
        let slices = into_slices(pieces);
        let digest = if is_one_write { stored.record.digest } else { digest(&slices).await };
        let record = Record { length, digest, ..stored.record };
        let entry = Entry::new(record, stored.etag, slices, reservation);
        let entry = if is_one_write { entry } else { entry.with_checked_charset() };
        Some(entry.with(stored.owner_headers))
    }

    /// Returns the probable length of an object. A single short record is usually all of it, which saves a read.
    async fn length(&self, object: Object) -> Option<u64> {
        match self.store.record_end(object.key(), 0) {
            Some(end) if end < SLICE as u64 && !self.contains(object, end..end + 1) => Some(end),
            _ => Some(self.describe(object).await?.record.total),
        }
    }

    /// Splits `range` at record boundaries. Ends early at a gap.
    fn records(
        &self,
        object: Object,
        range: Range<u64>,
    ) -> impl Iterator<Item = Range<u64>> + Send {
        let mut rest = Some(range);
        std::iter::from_fn(move || {
            let Range { start, end } = rest.take()?;
            let stop = if start == end { end } else { self.record_end(object, start)?.min(end) };
            rest = (stop < end).then_some(stop..end);
            Some(start..stop)
        })
    }

    fn record_end(&self, object: Object, offset: u64) -> Option<u64> {
        self.store.record_end(object.key(), offset).filter(|end| *end > offset)
    }

    /// Rejects a chunk that was purged, or that comes from a log position that this edge does not know.
    fn check(&self, object: Object, chunk: Option<Chunk>) -> Option<Chunk> {
        chunk.filter(|chunk| {
            self.is_readable()
                && self.log.admits_peer_attested(&object.key().id, chunk.token, Tier::Fill)
        })
    }

    /// Queues a verified entry, which starts at `offset` of the object. The write is dropped if the disk is busy.
    pub(crate) fn store(&self, object: Object, offset: u64, entry: &Arc<Entry>) {
        // Pins and preloads also fetch blocked blobs.
        if entry.record().level.is_verified()
            && !self.log.is_blocked(&ContentId::Blob(object.key().id))
            && self.store.write(write(object, offset, entry))
        {
            self.recent_writes.insert(object);
        }
    }

    /// Writes a pinned entry, and waits until it is stored.
    ///
    /// # Errors
    /// If the entry is unverified, the disk is unavailable or full of pins, or the content was purged.
    pub(crate) async fn store_pinned(
        &self,
        object: Object,
        offset: u64,
        entry: &Arc<Entry>,
    ) -> Result<(), WriteError> {
        if !entry.record().level.is_verified() {
            return Err(WriteError::Unavailable);
        }
        self.store.write_pinned(write(object, offset, entry)).await
    }

    /// Counts `bytes` streamed from a part of `size` bytes. Returns whether the part should move into memory instead.
    pub(crate) fn should_promote(&self, key: Key, bytes: u64, size: u64) -> bool {
        self.popularity.record(key, bytes, size)
    }

    /// Deletes one object.
    pub(crate) fn discard(&self, object: Object) {
        self.store.discard(object.key());
        self.recheck_pins(&[object.key().id]);
    }

    /// Deletes all objects of these IDs, because of the event at `at`.
    pub(crate) fn remove(&self, ids: &[BlobId], at: Position) {
        ids.iter().for_each(|id| self.store.remove(id, at));
        self.recheck_pins(ids);
    }

    /// Notifies the reconcilers, which fetch deleted pins and warm blobs again.
    fn recheck_pins(&self, ids: &[BlobId]) {
        self.log.warm.recheck(ids);
        for id in ids.iter().filter(|id| self.log.pins.contains(id)) {
            self.log.pins.doubt([*id]);
        }
    }

    /// Deletes a blob that the event at `at` blocked. A blocked quilt file is part of its quilt, and stays.
    pub(crate) fn remove_blocked(&self, content: &ContentId, at: Position) {
        if let ContentId::Blob(id) = content {
            self.remove(&[*id], at);
        }
    }

    /// Deletes everything, because of the event at `at`.
    pub(crate) fn remove_all(&self, at: Position) {
        self.store.remove_all(at);
        self.log.warm.recheck_all();
        self.log.pins.doubt_all();
    }

    /// Keeps the content of log epoch `from` in epoch `to`. Call it before the removals of `to` are applied.
    pub(crate) fn carry_over(&self, from: u64, to: u64) {
        self.store.carry_over(from, to);
    }

    /// Applies purges that are known only by their removal slots, and starts their log epoch.
    pub(crate) fn apply_removals(&self, Removals { epoch, floor, slots }: Removals) {
        self.store.remove_slots(epoch, slots);
        if floor > 0 {
            self.store.remove_all(Position { epoch, seq: floor });
        }
        self.log.warm.recheck_all();
        self.log.pins.doubt_all();
    }

    /// Returns the bytes that pinned content may use. The rest is needed to rewrite it at eviction.
    pub(crate) fn pin_capacity(&self) -> u64 {
        self.store.pin_capacity()
    }

    /// Returns how much of that capacity `total` bytes use, when they are written in parts of `part` bytes.
    pub(crate) fn pin_cost(&self, total: u64, part: u64) -> u64 {
        let full = total.saturating_sub(1) / part;
        let last = self.store.pin_cost(total - full * part);
        full.saturating_mul(self.store.pin_cost(part)).saturating_add(last)
    }

    pub(crate) fn state(&self) -> wcdn_disk::State {
        self.store.state()
    }

    /// Returns the state and the counters.
    pub(crate) fn stats(&self) -> Stats {
        self.store.stats()
    }

    /// Waits until the index is loaded, or loading has failed.
    pub(crate) async fn loaded(&self) {
        self.store.loaded().await;
    }

    /// Returns whether [`Self::close`] was called.
    pub(crate) fn is_closing(&self) -> bool {
        self.store.is_closing()
    }

    /// Writes queued entries and releases the file.
    pub(crate) async fn close(&self) {
        self.store.close().await;
    }
}

/// An entry in the write queue. It stays charged to the memory budget until it is written.
struct QueuedEntry(Arc<Entry>);

impl Body for QueuedEntry {
    fn chunks(&self) -> &[Bytes] {
        self.0.slices()
    }
}

fn write(object: Object, offset: u64, entry: &Arc<Entry>) -> Write {
    Write {
        key: object.key(),
        offset,
        token: entry.record().token,
        metadata: metadata::encode(offset, entry),
        body: Box::new(QueuedEntry(Arc::clone(entry))),
    }
}

/// Cuts consecutive pieces into the slices of an entry. Copies only if they were written with other boundaries.
fn into_slices(mut pieces: Vec<Bytes>) -> Vec<Bytes> {
    pieces.retain(|piece| !piece.is_empty());
    if pieces.iter().rev().skip(1).all(|piece| piece.len() == SLICE) {
        return pieces;
    }
    let mut remaining: usize = pieces.iter().map(Bytes::len).sum();
    let (mut slices, mut slice) = (Vec::new(), BytesMut::new());
    for mut piece in pieces {
        while !piece.is_empty() {
            if slice.is_empty() {
                slice.reserve(remaining.min(SLICE));
            }
            let part = piece.split_to(piece.len().min(SLICE - slice.len()));
            slice.extend_from_slice(&part);
            remaining -= part.len();
            if slice.len() == SLICE || remaining == 0 {
                slices.push(std::mem::take(&mut slice).freeze());
            }
        }
    }
    slices
}

async fn digest(slices: &[Bytes]) -> blake3::Hash {
    let mut hasher = blake3::Hasher::new();
    for slice in slices {
        hasher.update(slice);
        tokio::task::yield_now().await;
    }
    hasher.finalize()
}
