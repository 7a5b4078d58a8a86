//! Files and indexes that this edge already holds, for other edges. Nothing here contacts an origin or a peer.

use std::{future::poll_fn, ops::Range, sync::Arc};

use bytes::{BufMut as _, Bytes, BytesMut};
use prost::Message as _;
use tokio::time::timeout;
use wcdn_types::{BlobId, ContentId, QuiltPatchId};

use super::{
    CachedQuiltIndex, Load, Quilts, StoredFile, file_entry, from_disk::DiskRange, key, whole,
};
use crate::{
    cache::{
        Lookup,
        disk::{Object, Stored},
        payload::PayloadSource,
    },
    entry::{self, Entry, Key, Record, SLICE, budget::Reservation},
    event_log::LogFreshness,
    peer::quilt_parts::{LOOKUP_TIMEOUT, MAX_RANGE_BYTES, PartRequest, PartResponse},
};

/// A response that counts against the memory budget until it is sent.
struct ReservedResponse {
    encoded: Vec<u8>,
    _memory: Reservation,
}

impl AsRef<[u8]> for ReservedResponse {
    fn as_ref(&self) -> &[u8] {
        &self.encoded
    }
}

impl Quilts {
    /// Returns an encoded [`PartResponse`], or `None` if this edge has no verified copy or cannot read it in time.
    pub(crate) async fn respond_to_peer(&self, request: &PartRequest) -> Option<Bytes> {
        timeout(request.timeout(), self.read_for_peer(request)).await.ok()?
    }

    async fn read_for_peer(&self, request: &PartRequest) -> Option<Bytes> {
        let log = self.cache().log();
        let quilt = BlobId::try_from(&request.quilt[..]).ok()?;
        if request.length > MAX_RANGE_BYTES
            || log.confirmation() == LogFreshness::Fenced
            || log.is_blocked(&ContentId::Blob(quilt))
        {
            return None;
        }
        let range = request.offset..request.offset.checked_add(request.length)?;
        if let Some(total) = request.quilt_length {
            let (entry, within, _) = self.held_row(quilt, total, range).await?;
            return self.respond_with_entry(entry, within).await;
        }
        if request.end_column == 0 {
            let index = Box::pin(self.held_index(quilt)).await?;
            return self.respond_with_entry(Arc::new(self.index_entry(&index)?), range).await;
        }
        let start = u16::try_from(request.start_column).ok()?;
        let end = u16::try_from(request.end_column).ok()?;
        let id = QuiltPatchId::new(quilt, start, end).ok()?;
        if log.is_blocked(&ContentId::Patch(id)) {
            return None;
        }
        if let Some(entry) = Box::pin(self.held_file(id)).await {
            return self.respond_with_entry(entry, range).await;
        }
        let file = Box::pin(self.open_stored(id, LOOKUP_TIMEOUT)).await?;
        Box::pin(self.respond_with_large_file(&file, range)).await
    }

    /// Returns a verified index from this edge's memory or disk.
    pub(super) async fn held_index(&self, id: BlobId) -> Option<Arc<CachedQuiltIndex>> {
        // An index does not record whether it was verified.
        if !self.fills().checks() {
            return None;
        }
        if let Some(index) = self.kept(&id) {
            return Some(index);
        }
        if let Some(index) = Box::pin(self.stored_index(id, LOOKUP_TIMEOUT)).await {
            return Some(index);
        }
        let quilt = self.held_quilt(id).await?;
        self.extract_index(id, quilt, LOOKUP_TIMEOUT).await.ok()
    }

    /// Returns a verified file from this edge's memory or disk, unless it is too large for memory.
    pub(super) async fn held_file(&self, id: QuiltPatchId) -> Option<Arc<Entry>> {
        if let Some(entry) = self.verified_in_memory(&key(id)) {
            return Some(entry);
        }
        let entry = match Box::pin(self.load_stored(id, LOOKUP_TIMEOUT)).await {
            Some(entry) => entry,
            None => {
                let quilt = self.held_quilt(id.quilt()).await?;
                self.extract_file(id, quilt, LOOKUP_TIMEOUT).await.ok()?
            }
        };
        entry.record().level.is_verified().then_some(entry)
    }

    /// Returns a whole quilt. It starts no cache fill, because that would continue at an origin after a failed read.
    async fn held_quilt(&self, id: BlobId) -> Option<Arc<Entry>> {
        if let Some(quilt) = self.verified_in_memory(&whole(id)) {
            return Some(quilt);
        }
        let cache = self.cache();
        let length = self.length_on_disk(id).await.filter(|it| *it <= self.fills().whole())?;
        let _permit = self.single_flight.acquire(Load::Whole(id), LOOKUP_TIMEOUT).await?;
        if let Some(quilt) = self.verified_in_memory(&whole(id)) {
            return Some(quilt);
        }
        let reserve = |bytes| cache.reserve_by_size(bytes);
        let quilt = Arc::new(cache.disk()?.load(Object::blob(id), Some(0..length), reserve).await?);
        cache.admit(whole(id), Arc::clone(&quilt));
        Some(quilt)
    }

    pub(super) fn verified_in_memory(&self, key: &Key) -> Option<Arc<Entry>> {
        match self.cache().lookup(key) {
            Lookup::Hit(entry) if entry.record().level.is_verified() => Some(entry),
            _ => None,
        }
    }

    async fn respond_with_entry(&self, entry: Arc<Entry>, range: Range<u64>) -> Option<Bytes> {
        let length = entry.record().length;
        let range = if range.is_empty() { 0..length.min(SLICE as u64) } else { range };
        let (mut bytes, memory) = self.response_buffer(&range, length)?;
        append(&mut bytes, PayloadSource::Entry(Arc::clone(&entry), range)).await?;
        Some(encode(&entry, bytes, memory))
    }

    async fn respond_with_large_file(&self, file: &StoredFile, range: Range<u64>) -> Option<Bytes> {
        if !file.contains(0..file.length) {
            return None;
        }
        let (mut bytes, memory) = self.response_buffer(&range, file.length)?;
        let mut rest = DiskRange::new(range);
        while !rest.range.is_empty() {
            append(&mut bytes, file.read_next(&mut rest).await?).await?;
        }
        let media = file.metadata.media.clone()?;
        let (record, slices) = file_entry::body(Bytes::new(), file.length, media, file.provenance);
        let etag = file.metadata.etag.clone();
        let description = Entry::new(record, etag, slices, self.cache().reserve(entry::cost(0))?)
            .with(file.metadata.owner_headers.as_ref().clone());
        Some(encode(&description, bytes, memory))
    }

    /// Allocates a buffer for `range` of a part of `total` bytes. The reservation also covers the encoded copy.
    fn response_buffer(&self, range: &Range<u64>, total: u64) -> Option<(BytesMut, Reservation)> {
        if range.end > total {
            return None;
        }
        let length = range.end - range.start;
        let memory = self.cache().reserve_by_size(entry::cost(2 * length))?;
        Some((BytesMut::with_capacity(usize::try_from(length).ok()?), memory))
    }
}

pub(super) async fn append(bytes: &mut BytesMut, mut payload: PayloadSource) -> Option<()> {
    while let Some(chunk) = poll_fn(|cx| payload.poll_chunk(usize::MAX, cx)).await {
        bytes.put(chunk.ok()?);
    }
    Some(())
}

fn encode(description: &Entry, bytes: BytesMut, memory: Reservation) -> Bytes {
    let Record { token, .. } = description.record();
    let response = PartResponse {
        metadata: Stored::encode(description),
        token_epoch: token.epoch,
        token_seq: token.seq,
        bytes: bytes.freeze(),
    };
    Bytes::from_owner(ReservedResponse { encoded: response.encode_to_vec(), _memory: memory })
}
