//! Responses that stream from the disk tier: ranges, HEAD requests and large blobs.
//!
//! Other requests load the whole blob into memory through a cache fill.

pub(super) mod quilt_file;

use std::ops::Range;

use http::header::RANGE;
use wcdn_types::{BlobId, ContentId};

use super::{
    context::Edge,
    range::{self, Resolved},
    read_ahead::ReadAhead,
    request::Request,
    respond::{Found, Held},
    response::{About, CacheResult, Facts},
};
use crate::{
    cache::{
        Lookup,
        disk::{DiskTier, Object},
        fill::Fills,
    },
    content::{ServedFrom, etag},
    entry::{Key, Part, Record},
};

/// Blobs up to this size are loaded whole even for a range, which costs about the same.
const SMALL_BLOB: u64 = 256 << 10;

/// Blobs above this size stream even if requested whole, because loading them would delay the first byte.
const LARGE_BLOB: u64 = 32 << 20;

/// Returns whether [`find`] can succeed. Does no I/O.
pub(super) fn may_stream(edge: &Edge, fills: &Fills, request: &Request, id: BlobId) -> bool {
    let is_partial =
        request.is_head || request.byte_range.is_some() || request.headers.contains_key(RANGE);
    let exceeds = |disk: &DiskTier, size: u64| disk.contains(Object::blob(id), size..size + 1);
    edge.cache.disk().is_some_and(|disk| {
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

/// Finds a blob whose requested bytes are on disk. If a read fails later, the response continues from cache fills.
pub(super) async fn find(
    edge: &Edge,
    fills: &Fills,
    request: &Request,
    id: BlobId,
) -> Option<Found> {
    let (disk, object) = (edge.cache.disk()?, Object::blob(id));
    let Record { total, media, level, .. } =
        match edge.cache.lookup(&Key { id, part: Part::Slice(0) }) {
            Lookup::Hit(entry) if entry.record().level.is_verified() => entry.record().clone(),
            _ => disk.describe(object).await.filter(|stored| stored.range.start == 0)?.record,
        };
    let is_sliced = total > fills.whole();
    let range = requested_range(request, total, is_sliced)?;
    let needed = if is_sliced { range.clone() } else { 0..total };
    if !request.is_head && !disk.contains(object, needed) {
        return None;
    }
    let whole = Key { id, part: Part::Whole };
    if !is_sliced && !request.is_head && disk.should_promote(whole, range.end - range.start, total)
    {
        return None;
    }
    let first_slice = Part::Slice(u32::try_from(range.start / fills.slice_of(total)).ok()?);
    let source = match edge.cache.lookup(&Key { id, part: first_slice }) {
        Lookup::Hit(_) if is_sliced => ServedFrom::Memory,
        _ => ServedFrom::Disk,
    };
    let about = About::Arriving { etag: etag::etag(&id), media: Some(media) };
    let (fills, account) = (fills.clone(), request.account().clone());
    Some(Found {
        content: ContentId::Blob(id),
        facts: Facts::of_id(about, CacheResult::Hit(level), source),
        length: total,
        held: Held::Large {
            fills,
            id,
            account,
            is_proved: true,
            is_sliced,
            read_ahead: ReadAhead::default(),
        },
    })
}

/// Returns the bytes that the response will have. `None` leaves the request to a cache fill: several ranges are only
/// served from memory, and an invalid range is rejected there.
pub(super) fn requested_range(
    request: &Request,
    total: u64,
    is_sliced: bool,
) -> Option<Range<u64>> {
    match (&request.byte_range, range::of(&request.headers).resolve(total)) {
        (Some(range), _) => (!range.is_empty() && range.end <= total).then(|| range.clone()),
        (None, Resolved::Single(range)) => Some(range),
        (None, Resolved::Whole) => Some(0..total),
        (None, Resolved::Multi(_)) => is_sliced.then_some(0..total),
        (None, Resolved::Unsatisfiable) => None,
    }
}
