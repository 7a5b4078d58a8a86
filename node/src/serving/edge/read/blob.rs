//! Chooses how a blob is read: from memory, from disk, through one cache fill, or slice by slice.
//!
//! Futures that most misses do not need are boxed, because every miss would otherwise allocate and move them.

use std::{ops::Range, sync::Arc, time::Duration};

use tokio::time::sleep;
use wcdn_types::{BlobId, ContentId};

use super::{
    disk,
    slices::{SliceLayout, SliceReader},
    source::{ByteSource, Content, NoBytes, RangeReader, ReadRequest},
};
use crate::{
    cache::{
        Lookup,
        fill::{Fills, Obtained, Reader, Ready, Want, error::FillError},
        length,
        payload::PayloadSource,
    },
    content::{ServedFrom, Source, etag, media_type::MediaType},
    edge::{
        cache_key::blob_key,
        error::ServeError,
        response::{About, CacheResult, Facts},
    },
    entry::{Entry, Key, Level, Part},
};

/// Offset from which a range is read in slices, instead of starting a fill of the whole blob.
const FAR_OFFSET: u64 = 16 << 20;

/// The length against which a range is resolved before the real one is known. It exceeds that of any blob.
const UNKNOWN_LENGTH: u64 = 1 << 48;

/// Time after which an origin without a response is probably reading a whole large blob.
const LARGE_READ_DELAY: Duration = Duration::from_secs(3);

/// Opens a blob. `fills` determines whether a miss goes to Walrus or to IPFS.
pub(super) async fn open(
    read: &ReadRequest<'_>,
    fills: &Fills,
    id: BlobId,
) -> Result<Content, ServeError> {
    let cache = &read.edge.cache;
    if let Lookup::Hit(entry) = cache.lookup(&blob_key(id)) {
        return Ok(Content::hit(ContentId::Blob(id), entry));
    }
    let inline_read = fills.claim_inline_read(id, disk::SMALL_BLOB);
    if let Some(inline_read) = &inline_read
        && let Some(entry) = fills.load_inline(inline_read).await
    {
        let result = CacheResult::Hit(entry.record().level);
        return Ok(Content::entry(ContentId::Blob(id), entry, result, ServedFrom::Disk));
    }
    if disk::may_stream(read, fills, id)
        && let Some(content) = Box::pin(disk::open_blob(read, fills, id)).await
    {
        return Ok(content);
    }
    let miss = BlobMiss { read, fills, id };
    if let Some((total, level)) = length::cached(cache, id)
        && total > fills.whole()
    {
        return Box::pin(miss.open_slices(total, CacheResult::Miss(level))).await;
    }
    if fills.prefers_slices(id)
        && let Ok((total, level)) = Box::pin(miss.length_from_origins()).await
        && level.is_verified()
    {
        return Box::pin(miss.open_slices(total, CacheResult::Miss(level))).await;
    }
    miss.fetch().await
}

impl RangeReader for Reader {
    fn read(&mut self, range: Range<u64>) -> PayloadSource {
        PayloadSource::from_byte_stream(self.share().stream(range))
    }

    fn cache_fill(&self) -> Option<Reader> {
        Some(self.share())
    }
}

/// A read of a blob that is neither in memory nor streamed from disk.
#[derive(Clone, Copy)]
struct BlobMiss<'a> {
    read: &'a ReadRequest<'a>,
    fills: &'a Fills,
    id: BlobId,
}

/// The result of looking up a blob's length before fetching it.
enum Probed {
    /// The read needs no fill of the whole blob.
    Opened(Box<Content>),
    Length(u64),
    Unknown,
}

impl BlobMiss<'_> {
    async fn fetch(&self) -> Result<Content, ServeError> {
        let Self { read, fills, id } = *self;
        let ReadRequest { edge, account, .. } = *read;
        let mut range = self.requested_range(UNKNOWN_LENGTH);
        let may_probe = !read.bytes.is_all() && fills.probes() && !disk::has_small_blob(edge, id);
        // A fill of the whole blob learns the length from storage nodes while its first request runs.
        let starts_at_once = may_probe
            && !read.bytes.is_metadata()
            && range.as_ref().is_none_or(|range| range.start < FAR_OFFSET)
            && fills.expects_hashes();
        if may_probe && !starts_at_once && !self.is_in_region().await {
            match Box::pin(self.probe()).await? {
                Probed::Opened(content) => return Ok(*content),
                Probed::Length(total) => range = self.requested_range(total),
                Probed::Unknown => {}
            }
        }
        let key = blob_key(id);
        let obtained = match range {
            None => fills.obtain(key, None, account, Want::Beginning, edge.patience).await,
            Some(range) => {
                let fill = Box::pin(fills.obtain_range(key, None, account, range, edge.patience));
                let sliced = Box::pin(self.slices_without_hashes());
                tokio::select! {
                    biased;
                    obtained = fill => obtained,
                    content = sliced, if starts_at_once => return content,
                }
            }
        };
        self.open_fill(obtained?).await
    }

    async fn is_in_region(&self) -> bool {
        // A client that is over its miss budget must not cause work in Redis either.
        self.read.account.may_charge() && Box::pin(self.fills.region_holds(&self.id)).await
    }

    async fn open_fill(&self, obtained: Obtained) -> Result<Content, ServeError> {
        let id = ContentId::Blob(self.id);
        let (ready, reader, collapsed) = match obtained {
            Obtained::Filled { ready, reader, collapsed } => (ready, reader, collapsed),
            Obtained::Hit(entry) => return Ok(Content::hit(id, entry)),
        };
        let cache_result = |level, source| match source {
            Source::Memory | Source::Redis => CacheResult::Hit(level),
            _ if collapsed => CacheResult::Collapsed(level),
            _ => CacheResult::Miss(level),
        };
        match ready {
            Ready::Entry(entry, source) => {
                let result = cache_result(entry.record().level, source);
                Ok(Content::entry(id, entry, result, reader.served_from(source)))
            }
            Ready::Streaming(head) => {
                let about = About::Arriving { etag: head.etag, media: Some(head.media) };
                let result = cache_result(head.level, head.source);
                let facts = Facts::of_id(about, result, reader.served_from(head.source));
                Ok(Content { id, facts, length: head.total, source: ByteSource::stream(reader) })
            }
            Ready::Large { total, .. } => {
                let level = self.fills.level_of_slices();
                Box::pin(self.open_slices(total, cache_result(level, self.fills.source()))).await
            }
        }
    }

    /// Returns the first range of a range request, for a blob of `total` bytes.
    fn requested_range(&self, total: u64) -> Option<Range<u64>> {
        let bytes = &self.read.bytes;
        bytes.first_range(total).filter(|_| !bytes.is_all())
    }

    /// Opens a large blob in slices if no storage node reported its length. The request for the whole blob would time out.
    /// Never completes otherwise.
    async fn slices_without_hashes(&self) -> Result<Content, ServeError> {
        sleep(LARGE_READ_DELAY).await;
        if let Ok(None) = self.length_from_storage_nodes().await
            && let Ok((total, level)) = self.length_from_origins().await
            && total > self.fills.whole()
        {
            return self.open_slices(total, CacheResult::Miss(level)).await;
        }
        std::future::pending().await
    }

    /// Returns the verified length. Storage nodes respond much sooner than an aggregator.
    async fn length_from_storage_nodes(&self) -> Result<Option<u64>, ServeError> {
        let Self { read, fills, id } = *self;
        if read.bytes.is_metadata() {
            return Ok(None);
        }
        fills.length_from_hashes(id, read.account).await.map_err(|error| ServeError::from(&error))
    }

    async fn length_from_origins(&self) -> Result<(u64, Level), Arc<FillError>> {
        let ReadRequest { edge, account, .. } = *self.read;
        length::fetch(self.fills, self.id, account, edge.patience).await
    }

    /// Looks up the length. HEAD needs nothing else, and the length decides how a range is fetched.
    async fn probe(&self) -> Result<Probed, ServeError> {
        let cached = length::cached(&self.read.edge.cache, self.id);
        let (total, level) = match cached {
            Some(cached) => cached,
            None if let Some(total) = self.length_from_storage_nodes().await? => {
                (total, Level::Full)
            }
            None => match self.length_from_origins().await {
                Ok(fetched) => fetched,
                Err(error) if is_final(&error) => return Err(error.into()),
                // An empty blob has no first byte to probe, and a fill reports failed origins in more detail.
                Err(_) => return Ok(Probed::Unknown),
            },
        };
        // An import learns the length from such a request, and must not wait for the bytes.
        let is_rejected = level.is_verified() && self.read.bytes.is_out_of_bounds(total);
        if !is_rejected {
            if total > self.fills.whole() || level.is_verified() && self.is_far_seek(total) {
                let content = self.open_slices(total, CacheResult::Miss(level)).await?;
                return Ok(Probed::Opened(Box::new(content)));
            }
            // An unverified length only guides the fill, which also provides the length for HEAD.
            if !self.read.bytes.is_metadata() || self.fills.checks() && !level.is_verified() {
                return Ok(Probed::Length(total));
            }
        }
        let about = About::Arriving { etag: etag::etag(&self.id), media: None };
        let facts = match cached {
            Some(_) => Facts::of_id(about, CacheResult::Hit(level), Source::Memory),
            None => {
                let source = self.fills.source_of_length(&self.id, level);
                Facts::of_id(about, CacheResult::Asked(level), source)
            }
        };
        let id = ContentId::Blob(self.id);
        let source = ByteSource::stream(NoBytes);
        Ok(Probed::Opened(Box::new(Content { id, facts, length: total, source })))
    }

    /// Returns whether slices deliver the range sooner than a fill of the whole blob, as for an archive's index or a seek in a video.
    fn is_far_seek(&self, total: u64) -> bool {
        let start = self.requested_range(total).map_or(0, |range| range.start);
        let reached = self.fills.reached(&self.id);
        let far = reached.unwrap_or(0).saturating_add(FAR_OFFSET);
        // A client that is over its miss budget can still wait for a running fill.
        let may_fetch = reached.is_none() || self.read.account.may_charge();
        (far..total).contains(&start) && self.fills.proves_slices() && may_fetch
    }

    async fn open_slices(&self, total: u64, result: CacheResult) -> Result<Content, ServeError> {
        let layout = SliceLayout { id: self.id, total, is_sliced: true };
        let mut reader = SliceReader::new(self.read, self.fills, layout);
        reader.start(self.read.bytes.first_range(total).unwrap_or_default());
        let (media, first_source) = self.detect_media_type(layout).await?.unzip();
        // Without the first bytes, a later response may have another type, so this one must not be cached for long.
        let is_final = media.is_some();
        let about = About::Arriving {
            etag: if is_final { etag::etag(&self.id) } else { etag::NONE },
            // Browsers would guess a missing type.
            media: Some(media.unwrap_or(MediaType::OCTET_STREAM)),
        };
        // The headers precede the fills of the other slices, so the first bytes predict their source.
        let source = match first_source {
            Some(source @ (ServedFrom::Peer | ServedFrom::Region)) => source,
            // Cached first bytes do not show where the other slices are.
            Some(ServedFrom::Memory) => self.fills.likely_source(&self.id).into(),
            _ => self.fills.source().into(),
        };
        let mut facts = Facts::of_id(about, result, source);
        facts.name_is_immutable = is_final;
        let id = ContentId::Blob(self.id);
        Ok(Content { id, facts, length: total, source: ByteSource::stream(reader) })
    }

    /// Returns the type of a sliced blob from its first bytes, and their source.
    ///
    /// # Errors
    /// If the blob's hashes are missing, so that the other slices would fail too.
    async fn detect_media_type(
        &self,
        layout: SliceLayout,
    ) -> Result<Option<(MediaType, ServedFrom)>, ServeError> {
        let SliceLayout { id, total, .. } = layout;
        let ReadRequest { edge, account, .. } = *self.read;
        // Only whole rows can be verified.
        let part = if self.fills.checks() { Part::Slice(0) } else { Part::Beginning };
        for part in [part, Part::Beginning] {
            if let Lookup::Hit(entry) = edge.cache.lookup(&Key { id, part }) {
                return Ok(Some(cached_media_type(&entry)));
            }
        }
        let key = Key { id, part };
        let obtaining = self.fills.obtain_range(key, Some(total), account, 0..1, edge.patience);
        let obtained = match obtaining.await {
            Ok(obtained) => obtained,
            Err(error) if matches!(*error, FillError::Verifying) => return Err(error.into()),
            Err(_) => return Ok(None),
        };
        Ok(match obtained {
            Obtained::Hit(entry) => Some(cached_media_type(&entry)),
            Obtained::Filled { ready: Ready::Entry(entry, source), reader, .. } => {
                Some((entry.record().media.clone(), reader.served_from(source)))
            }
            Obtained::Filled { ready: Ready::Streaming(head), reader, .. } => {
                Some((head.media, reader.served_from(head.source)))
            }
            Obtained::Filled { ready: Ready::Large { .. }, .. } => None,
        })
    }
}

/// Returns the type and the source of a sliced blob's first bytes that are in memory. Only peers attest a part of a blob.
fn cached_media_type(entry: &Entry) -> (MediaType, ServedFrom) {
    let record = entry.record();
    let source =
        if record.level == Level::Attested { ServedFrom::Peer } else { ServedFrom::Memory };
    (record.media.clone(), source)
}

/// Returns whether a fill of the whole blob would fail like the probe.
fn is_final(error: &FillError) -> bool {
    matches!(
        error,
        FillError::NotFound
            | FillError::Blocked
            | FillError::Shed(_)
            | FillError::Throttled { .. }
            | FillError::Verifying
            | FillError::Unverifiable { .. }
    )
}
