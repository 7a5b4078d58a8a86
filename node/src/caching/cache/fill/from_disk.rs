//! Cache fills from the disk tier, and writing fetched entries to it.

use std::{ops::Range, sync::Arc};

use wcdn_types::BlobId;

use super::{Fills, Shared, body::Stop, metrics::FillResult, request::FillRequest, task::Task};
use crate::{
    cache::disk::{DiskTier, InlineRead, Object},
    entry::{self, Entry, Key, Part, Record},
    event_log::metrics::Tier,
};

impl Fills {
    /// Claims a blob for [`Self::load_inline`], if it is one disk record of at most `max_length` bytes. Does no I/O.
    ///
    /// Concurrent requests get no claim and share a fill, so at most two reads of a blob run at once.
    pub(crate) fn claim_inline_read(&self, id: BlobId, max_length: u64) -> Option<InlineRead<'_>> {
        let disk = self.shared.cache.disk()?;
        let length = disk.single_record_length(Object::blob(id))?;
        if length == 0 || length > max_length.min(self.whole()) {
            return None;
        }
        disk.inline_reads.claim(id, length)
    }

    /// Loads a small blob from disk into memory, without the task and channels of a fill. Cancel safe.
    ///
    /// After a failure, keep the claim while joining a fill, so that the fill does not wait for a hung disk again.
    pub(crate) async fn load_inline(&self, read: &InlineRead<'_>) -> Option<Arc<Entry>> {
        let Shared { cache, arriving, metrics, .. } = &*self.shared;
        let disk = cache.disk()?;
        let cost = entry::cost(read.length);
        let _share = arriving.reserve_fairly(cost)?;
        let memory = cache.reserve_by_size(cost)?;
        let object = Object::blob(read.id);
        let entry = Arc::new(disk.load_single_record(object, read.length, memory).await?);
        cache.admit_with_variants(Key { id: read.id, part: Part::Whole }, &entry).await;
        metrics.fills_total.get_or_create(&FillResult { result: "disk" }).inc();
        // A purge may have arrived while the variants were read.
        cache.log().admits(&read.id, entry.record().token, Tier::Fill).then_some(entry)
    }
}

impl Task {
    /// Loads the entry from disk. Returns `None` if it is not stored completely.
    ///
    /// # Errors
    /// [`Stop::Large`] if the blob is too large to hold in one entry.
    pub(super) async fn load_from_disk(&self) -> Result<Option<Arc<Entry>>, Stop> {
        let key = self.fill.key;
        let object = Object::blob(key.id);
        let Some(disk) = self.shared.cache.disk().filter(|disk| disk.contains_any(object)) else {
            return Ok(None);
        };
        if disk.inline_reads.has_timed_out(&key.id) {
            return Ok(None);
        }
        let reserve = |bytes| self.make_room(&self.share, bytes);
        let entry = match key.part {
            Part::Probe => self.load_length(disk).await,
            Part::Whole => {
                let whole = self.shared.limits.whole;
                let fits = |bytes| (bytes <= entry::cost(whole)).then(|| reserve(bytes))?;
                let entry = disk.load(object, None, fits).await;
                if entry.is_none()
                    && let Some(length) = self.load_length(disk).await
                    && let Record { total, token, .. } = *length.record()
                    && total > whole
                    && token >= self.least
                {
                    self.adopted.get_or_init(|| token);
                    self.shared.cache.admit(Key { part: Part::Probe, ..key }, Arc::new(length));
                    return Err(Stop::Large { total });
                }
                entry
            }
            Part::Beginning | Part::Slice(_) => disk.load(object, self.slice(), reserve).await,
            Part::Patch { .. } => None,
        };
        let entry = entry.filter(|entry| entry.record().token >= self.least).map(Arc::new);
        match &entry {
            Some(entry) => self.shared.cache.admit_with_variants(key, entry).await,
            None => *self.share.lock() = None,
        }
        Ok(entry)
    }

    /// Returns an empty entry with the blob's verified length. Responses then promise verified slices, so missing
    /// slices must be verifiable.
    async fn load_length(&self, disk: &DiskTier) -> Option<Entry> {
        let object = Object::blob(self.fill.key.id);
        let stored = disk.describe(object).await?;
        let can_verify = self.shared.limits.checks || self.is_verified_by_cid();
        if !can_verify && !disk.contains(object, 0..stored.record.total) {
            return None;
        }
        let record = Record { length: 0, digest: blake3::hash(&[]), ..stored.record };
        Some(Entry::new(
            record,
            stored.etag,
            Vec::new(),
            self.shared.cache.reserve(entry::cost(0))?,
        ))
    }
}

impl Shared {
    /// Returns whether the disk can probably serve this fill. Does no I/O.
    pub(super) fn is_on_disk(&self, request: &FillRequest) -> bool {
        let object = Object::blob(request.key.id);
        self.cache.disk().is_some_and(|disk| match request.total {
            Some(total) => disk.contains(object, self.byte_range(request.key, total)),
            None => disk.contains_any(object),
        })
    }

    /// Queues an entry for the disk, if this edge owns it. Other edges of the region request it from the owner.
    pub(super) fn offer_to_disk_if_owner(&self, key: Key, entry: &Arc<Entry>) {
        let is_owner = || self.peers_for(key).is_empty();
        if self.cache.disk().is_some() && is_owner() {
            self.offer_to_disk(key, entry);
        }
    }

    /// Queues an entry for the disk.
    pub(super) fn offer_to_disk(&self, key: Key, entry: &Arc<Entry>) {
        if let Some(disk) = self.cache.disk()
            && matches!(key.part, Part::Whole | Part::Slice(_))
        {
            let offset = self.byte_range(key, entry.record().total).start;
            disk.store(Object::blob(key.id), offset, entry);
        }
    }

    fn byte_range(&self, key: Key, total: u64) -> Range<u64> {
        key.part.range(total, self.limits.slice_of(Some(total)))
    }
}
