//! Responses that stream from the disk tier: ranges, HEAD requests and large blobs.
//!
//! Other requests load the whole blob into memory.

use wcdn_types::{BlobId, ContentId};

use super::{
    slices::{SliceLayout, SliceReader},
    source::{ByteSource, Content, ReadRequest},
};
use crate::{
    cache::{
        Lookup,
        disk::{DiskTier, Object},
        fill::Fills,
    },
    content::{ServedFrom, etag},
    edge::{
        context::Edge,
        response::{About, CacheResult, Facts},
    },
    entry::{Key, Part, Record},
};

/// Blobs up to this size are loaded whole even for a range, which costs about the same.
pub(super) const SMALL_BLOB: u64 = 256 << 10;

/// Blobs above this size stream even if requested whole, because loading them would delay the first byte.
pub(super) const LARGE_BLOB: u64 = 32 << 20;

/// Returns whether [`open_blob`] can succeed. Does no I/O.
pub(super) fn may_stream(read: &ReadRequest<'_>, fills: &Fills, id: BlobId) -> bool {
    let is_partial = !read.bytes.is_all();
    let exceeds = |disk: &DiskTier, size: u64| disk.contains(Object::blob(id), size..size + 1);
    read.edge.cache.disk().is_some_and(|disk| {
        exceeds(disk, if is_partial { SMALL_BLOB } else { LARGE_BLOB.min(fills.whole()) })
    })
}

/// Returns whether the disk holds a blob that is too small to stream, so that probing its length is needless.
pub(super) fn has_small_blob(edge: &Edge, id: BlobId) -> bool {
    let object = Object::blob(id);
    edge.cache.disk().is_some_and(|disk| {
        disk.contains(object, 0..0) && !disk.contains(object, SMALL_BLOB..SMALL_BLOB + 1)
    })
}

/// Opens a blob whose requested bytes are on disk. If a read fails later, the response continues from cache fills.
pub(super) async fn open_blob(
    read: &ReadRequest<'_>,
    fills: &Fills,
    id: BlobId,
) -> Option<Content> {
    let cache = &read.edge.cache;
    let disk = cache.disk()?;
    let object = Object::blob(id);
    let Record { total, media, level, .. } = match cache.lookup(&Key { id, part: Part::Slice(0) }) {
        Lookup::Hit(entry) if entry.record().level.is_verified() => entry.record().clone(),
        _ => disk.describe(object).await.filter(|stored| stored.range.start == 0)?.record,
    };
    let is_sliced = total > fills.whole();
    let needs_bytes = !read.bytes.is_metadata();
    let range = if needs_bytes { read.bytes.span(total)? } else { 0..total };
    let needed = if is_sliced { range.clone() } else { 0..total };
    if needs_bytes && !disk.contains(object, needed) {
        return None;
    }
    let whole = Key { id, part: Part::Whole };
    if !is_sliced && needs_bytes && disk.should_promote(whole, range.end - range.start, total) {
        return None;
    }
    let first_slice = Part::Slice(u32::try_from(range.start / fills.slice_of(total)).ok()?);
    let source = match cache.lookup(&Key { id, part: first_slice }) {
        Lookup::Hit(_) if is_sliced => ServedFrom::Memory,
        _ => ServedFrom::Disk,
    };
    let about = About::Arriving { etag: etag::etag(&id), media: Some(media) };
    let layout = SliceLayout { id, total, is_sliced };
    Some(Content {
        id: ContentId::Blob(id),
        facts: Facts::of_id(about, CacheResult::Hit(level), source),
        length: total,
        source: ByteSource::stream(SliceReader::new(read, fills, layout)),
    })
}
