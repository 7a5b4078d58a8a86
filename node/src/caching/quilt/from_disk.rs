//! Quilt files and indexes in the disk cache.
//!
//! A quilt that is fetched whole is stored like any blob, by the edge that owns it, and its files are not stored again.
//! A file that is fetched by column is stored by the edge that fetches it.

use std::{ops::Range, sync::Arc, time::Duration, time::SystemTime};

use bytes::Bytes;
use futures_util::stream;
use wcdn_types::{BlobId, Position, QuiltPatchId};
use wcdn_walrus::quilt::QuiltIndex;

use super::{
    CachedQuiltIndex, File, Load, QuiltServeError, Quilts,
    file_entry::{self, Provenance},
    key,
    stored_quilt::StoredQuilt,
};
use crate::{
    cache::{
        Cache, Lookup,
        disk::{Object, Stored, stream::DiskStream},
        fill::error::FillError,
        payload::PayloadSource,
    },
    clients::Account,
    content::{OwnerMetadata, etag, media_type::MediaType},
    entry::{
        self, Entry, Level,
        quilt_index::{IndexWithoutReservation, QuiltLayout},
    },
    overload::ShedReason,
};

/// A verified quilt file of which the disk has some or all bytes, or which is streamed from a peer.
#[derive(Debug)]
pub(crate) struct StoredFile {
    pub(super) quilts: Quilts,
    pub(super) id: QuiltPatchId,
    pub(super) location: Location,
    pub(crate) length: u64,
    pub(super) provenance: Provenance,
    pub(crate) metadata: OwnerMetadata,
}

/// The location of a [`StoredFile`].
#[derive(Debug)]
pub(super) enum Location {
    /// A disk object of its own.
    Object,
    /// A quilt on disk, in which a header of `head` bytes precedes the content.
    Quilt {
        quilt: StoredQuilt,
        head: u64,
    },
    Peer,
}

/// Returns the disk object of a file. It does not depend on the end column.
pub(super) fn object(id: QuiltPatchId) -> Object {
    Object::quilt_file(id.quilt(), id.start())
}

impl Quilts {
    /// Finds a file that is stored on its own, or one that is too large for memory in a stored quilt.
    pub(crate) async fn open_stored(
        &self,
        id: QuiltPatchId,
        timeout: Duration,
    ) -> Option<StoredFile> {
        match self.describe_stored(id).await {
            Some(file) => Some(file),
            None => self.open_in_stored_quilt(id, timeout).await,
        }
    }

    /// Loads a file into memory, unless it is missing from the disk or part of a quilt that is loaded whole.
    pub(super) async fn load_stored(
        &self,
        id: QuiltPatchId,
        timeout: Duration,
    ) -> Option<Arc<Entry>> {
        if let Some(file) = self.describe_stored(id).await
            && let Some(entry) = file.load(timeout).await
        {
            return Some(entry);
        }
        let (quilt, patch) = self.find_in_stored_quilt(id, timeout).await?;
        self.load_once(id, timeout, quilt.read_file(&self.context, &patch)).await
    }

    async fn describe_stored(&self, id: QuiltPatchId) -> Option<StoredFile> {
        let stored = self.cache().disk()?.describe(object(id)).await?;
        StoredFile::new(self, id, Location::Object, stored)
    }

    /// Runs `read` and caches its entry, unless a concurrent request has done so.
    async fn load_once(
        &self,
        id: QuiltPatchId,
        timeout: Duration,
        read: impl Future<Output = Option<Entry>>,
    ) -> Option<Arc<Entry>> {
        let _permit = self.single_flight.acquire(Load::File(id), timeout).await?;
        if let Lookup::Hit(entry) = self.cache().lookup(&key(id)) {
            return Some(entry);
        }
        let entry = Arc::new(read.await?);
        self.cache().admit_with_variants(key(id), &entry).await;
        self.admits(&id.quilt(), entry.record().token).then_some(entry)
    }

    /// Queues the verified index of a quilt that is fetched by column.
    pub(super) fn store_index(&self, id: BlobId, index: &CachedQuiltIndex) {
        if let Some(disk) = self.cache().disk()
            && let Some(entry) = self.index_entry(index)
        {
            disk.store(Object::quilt_index(id), 0, &Arc::new(entry));
        }
    }

    /// Wraps the listing of a verified index in an entry, for the disk or a peer.
    pub(super) fn index_entry(&self, index: &CachedQuiltIndex) -> Option<Entry> {
        let listing = index.listing();
        let length = listing.len() as u64;
        let memory = self.cache().reserve(entry::cost(length))?;
        let token = index.fetch_log_position();
        let provenance = Provenance { level: Level::Full, token, inserted: SystemTime::now() };
        let (record, slices) =
            file_entry::body(listing, length, MediaType::OCTET_STREAM, provenance);
        Some(Entry::new(record, etag::NONE, slices, memory))
    }

    /// Returns a quilt's index from memory or disk, unless that takes loading the whole quilt.
    pub(super) async fn stored_index(
        &self,
        id: BlobId,
        timeout: Duration,
    ) -> Option<Arc<CachedQuiltIndex>> {
        let (disk, object) = (self.cache().disk()?, Object::quilt_index(id));
        if !disk.contains_any(object) && !self.may_have_stored_quilt(id) {
            return None;
        }
        let _permit = self.single_flight.acquire(Load::Index(id), timeout).await?;
        if let Some(index) = self.kept(&id) {
            return Some(index);
        }
        let (index, token) =
            match disk.load(object, None, |bytes| self.cache().reserve(bytes)).await {
                Some(entry) => {
                    let listing = Bytes::from(entry.slices().concat());
                    (
                        QuiltIndex::from_list(self.context.encoding, &id, &listing).ok()?,
                        entry.record().token,
                    )
                }
                None => self.stored_quilt(id).await?.read_index(&self.context).await?,
            };
        self.cache_index(id, index, token)
    }

    /// Keeps a verified index in memory.
    pub(super) fn cache_index(
        &self,
        id: BlobId,
        index: QuiltIndex,
        token: Position,
    ) -> Option<Arc<CachedQuiltIndex>> {
        self.cache_index_with_layout(id, index, token, None)
    }

    /// Like [`Self::cache_index`]. With a layout, later column reads need no request for hashes.
    pub(super) fn cache_index_with_layout(
        &self,
        id: BlobId,
        index: QuiltIndex,
        token: Position,
        layout: Option<QuiltLayout>,
    ) -> Option<Arc<CachedQuiltIndex>> {
        let index = IndexWithoutReservation::new(index, id);
        let hashes = if layout.is_some() { self.context.encoding.n_shards() } else { 0 };
        let memory = self.cache().reserve(index.weight() + 64 * u64::from(hashes))?;
        let index = Arc::new(index.with_reservation(token, layout, memory));
        self.cache().indexes().insert(id, Arc::clone(&index));
        Some(index)
    }

    /// Returns the length of a quilt that is completely on disk.
    pub(super) async fn length_on_disk(&self, id: BlobId) -> Option<u64> {
        let disk = self.cache().disk()?;
        let length = disk.describe(Object::blob(id)).await?.record.total;
        disk.contains(Object::blob(id), 0..length).then_some(length)
    }
}

impl StoredFile {
    /// Returns `None` if `stored` describes another file.
    pub(super) fn new(
        quilts: &Quilts,
        id: QuiltPatchId,
        location: Location,
        stored: Stored,
    ) -> Option<Self> {
        let entry::Record { total: length, media, level, token, inserted, .. } = stored.record;
        // The `ETag` is the patch ID, which includes the end column.
        let etag = Some(stored.etag).filter(|etag| *etag == etag::etag(&id))?;
        let metadata = OwnerMetadata {
            etag,
            media: Some(media),
            owner_headers: Arc::new(stored.owner_headers),
            age: inserted.elapsed().unwrap_or_default(),
        };
        let provenance = Provenance { level, token, inserted };
        Some(Self { quilts: quilts.clone(), id, location, length, provenance, metadata })
    }

    pub(crate) fn level(&self) -> Level {
        self.provenance.level
    }

    /// Returns whether the disk has all of `range`. Does no I/O.
    pub(crate) fn contains(&self, range: Range<u64>) -> bool {
        let disk = self.quilts.cache().disk();
        !matches!(self.location, Location::Object)
            || disk.is_some_and(|disk| disk.contains(object(self.id), range))
    }

    /// Returns whether the file is small enough for the memory cache.
    pub(crate) fn fits_in_memory(&self) -> bool {
        matches!(self.location, Location::Object) && self.length <= self.quilts.fills().whole()
    }

    /// Loads the whole file and its compressed variants into memory.
    pub(crate) async fn load(&self, timeout: Duration) -> Option<Arc<Entry>> {
        let cache = self.quilts.cache();
        let disk = cache.disk().filter(|_| self.fits_in_memory())?;
        let read = disk.load(object(self.id), Some(0..self.length), |bytes| cache.reserve(bytes));
        self.quilts.load_once(self.id, timeout, read).await
    }

    /// Streams `range`. If a read fails, the rest is fetched from origins and charged to `account`.
    pub(crate) fn stream_range(
        self: Arc<Self>,
        range: Range<u64>,
        account: Account,
        timeout: Duration,
    ) -> PayloadSource {
        let state = (self, DiskRange::new(range), account);
        PayloadSource::from_payload_stream(stream::try_unfold(
            state,
            move |(file, mut rest, account)| async move {
                if rest.range.is_empty() {
                    return Ok(None);
                }
                let payload = match file.read_next(&mut rest).await {
                    Some(payload) => payload,
                    None => {
                        Box::pin(file.refetch(std::mem::take(&mut rest.range), &account, timeout))
                            .await?
                    }
                };
                Ok(Some((payload, (file, rest, account))))
            },
        ))
    }

    /// Reads the next bytes of `rest`, and advances it. Never contacts an origin.
    pub(super) async fn read_next(&self, rest: &mut DiskRange) -> Option<PayloadSource> {
        let context = &self.quilts.context;
        match &self.location {
            Location::Object => rest.next(&context.cache, object(self.id)).await,
            Location::Quilt { quilt, head } => {
                quilt.read_next(context, self.id.start(), *head, &mut rest.range).await
            }
            Location::Peer => self.quilts.range_from_peers(self.id, &mut rest.range).await,
        }
    }

    /// Fetches `range` again. The response has already promised verified bytes.
    async fn refetch(
        &self,
        range: Range<u64>,
        account: &Account,
        timeout: Duration,
    ) -> Result<PayloadSource, Arc<FillError>> {
        let file =
            self.quilts.patch(self.id, account, timeout).await.map_err(|error| match error {
                QuiltServeError::Fill(error) => error,
                QuiltServeError::NoRoom => Arc::new(FillError::Shed(ShedReason::Memory)),
                QuiltServeError::NoSuchPatch | QuiltServeError::NotAQuilt(_) => {
                    Arc::new(FillError::Abandoned)
                }
            })?;
        let is_same = |level: Level, length| level.is_verified() && length == self.length;
        match file {
            File::Entry(entry) if is_same(entry.record().level, entry.record().length) => {
                Ok(PayloadSource::Entry(entry, range))
            }
            File::Large(file) if is_same(file.level(), file.length()) => {
                Ok(file.into_shared().stream_range(range))
            }
            File::Entry(_) | File::Large(_) => Err(Arc::new(FillError::OTHER_LENGTH)),
        }
    }
}

/// The unsent bytes of a response, which come from disk wherever it has them.
pub(super) struct DiskRange {
    pub(super) range: Range<u64>,
    stream: Option<DiskStream>,
}

impl DiskRange {
    pub(super) fn new(range: Range<u64>) -> Self {
        Self { range, stream: None }
    }

    /// Returns the next bytes. After `None`, the caller gets some elsewhere and advances `range`.
    pub(super) async fn next(
        &mut self,
        cache: &Arc<Cache>,
        object: Object,
    ) -> Option<PayloadSource> {
        let new = || DiskStream::new(Arc::clone(cache), object, self.range.clone());
        let mut stream = self.stream.take().unwrap_or_else(new);
        let payload = stream.next().await?;
        self.range = stream.remaining();
        self.stream = Some(stream);
        Some(payload)
    }
}
