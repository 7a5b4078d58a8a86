//! Finding a body: with the viewer, in memory, by a fill, or slice by slice.

use std::{future::pending, ops::Range, sync::Arc, time::Duration};

use http::{HeaderValue, Response, StatusCode, header};
use tokio::time::sleep;
use wcdn_types::{BlobId, ContentId, QuiltPatchId};

use super::{
    body::Body,
    conditions::{self, Match},
    context::Edge,
    encoding,
    error::ServeError,
    from_disk,
    ipfs::copies,
    range::{self, Resolved},
    request::Request,
    respond::{Found, Held, Reply, respond},
    response::{self, About, CacheResult, Facts},
    slices::Reading,
};
use crate::{
    cache::{
        Lookup,
        fill::{Fills, Obtained, Ready, Want, error::FillError},
        length,
    },
    content::{ServedFrom, Source, etag, media_type::MediaType},
    entry::{Key, Level, Part},
    quilt::{self, File},
};

/// Offset from which a range is read in slices, instead of starting a fill of the whole blob.
const FAR: u64 = 16 << 20;

/// The length against which a range is resolved before the real one is known. It exceeds that of any blob.
const UNKNOWN_LENGTH: u64 = 1 << 48;

/// Time after which an origin without a response is probably reading a whole large blob.
const LARGE_READ_DELAY: Duration = Duration::from_secs(3);

/// What is answered without waiting for a body whose validator is in the URL: a viewer who has it needs none, wherever it
/// is.
pub(super) fn known(
    edge: &Edge,
    request: &Request,
    content: ContentId,
) -> Option<Result<Reply, ServeError>> {
    let found = edge.cache.lookup(&key(&content));
    let varies_by_encoding = encoding::is_enabled_by_id(edge, request);
    match revalidated_etag(request, &found, varies_by_encoding, || etag::etag(&content)) {
        Some(etag) => {
            let reply = Reply::about(edge, content, unchanged(is_checked(&found), etag));
            Some(reply.map(|reply| Reply { varies_by_encoding, ..reply }))
        }
        None => answered(edge, request, found, content),
    }
}

/// The same for a part of one.
pub(super) fn held(
    edge: &Edge,
    request: &Request,
    content: ContentId,
) -> Option<Result<Reply, ServeError>> {
    answered(edge, request, edge.cache.lookup(&key(&content)), content)
}

fn answered(
    edge: &Edge,
    request: &Request,
    found: Lookup,
    content: ContentId,
) -> Option<Result<Reply, ServeError>> {
    match found {
        Lookup::Hit(entry) => Some(respond(edge, request, Found::hit(content, entry))),
        Lookup::Refused(absence) => Some(Err(absence.into())),
        Lookup::Miss => None,
    }
}

/// The validator, if the viewer says that it has what that is of. But what is withheld or gone is so for every viewer
/// (RFC 9110 §13.2.1), and `If-Match` comes first (§13.2.2).
pub(super) fn has_already(
    request: &Request,
    found: &Lookup,
    validator: impl FnOnce() -> HeaderValue,
) -> Option<HeaderValue> {
    revalidated_etag(request, found, false, validator)
}

/// Like [`has_already`], but also matches the `ETag` of a compressed variant if `allows_compression`.
pub(super) fn revalidated_etag(
    request: &Request,
    found: &Lookup,
    allows_compression: bool,
    validator: impl FnOnce() -> HeaderValue,
) -> Option<HeaderValue> {
    let headers = &request.headers;
    if !request.has_conditions
        || !headers.contains_key(header::IF_NONE_MATCH)
        || headers.contains_key(header::IF_MATCH)
        || matches!(found, Lookup::Refused(_))
    {
        return None;
    }
    let etag = Some(validator()).filter(|etag| !etag.is_empty())?;
    if allows_compression
        && let Some(etag) =
            encoding::revalidated_variant(request, encoding::accepted(request), &etag)
    {
        return Some(etag);
    }
    (conditions::if_none_match(headers, Some(&etag)) == Match::Listed).then_some(etag)
}

/// Whether checked bytes are here.
pub(super) fn is_checked(found: &Lookup) -> bool {
    match found {
        Lookup::Hit(entry) => entry.record().level.is_verified(),
        Lookup::Refused(_) | Lookup::Miss => false,
    }
}

/// A 304 without a look at any bytes. That the viewer's copy lasts is said only where a checked one is here.
pub(super) fn unchanged(is_checked: bool, etag: HeaderValue) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NOT_MODIFIED;
    response::validators(response.headers_mut(), Some(etag), is_checked);
    response
}

/// Finds whatever an id names.
pub(super) async fn content(
    edge: &Edge,
    request: &Request,
    content: ContentId,
) -> Result<Found, ServeError> {
    match content {
        ContentId::Blob(id) => blob(edge, request, id).await,
        ContentId::Patch(id) => patch(edge, request, id).await,
    }
}

/// Finds a blob: in memory, by a fill, or slice by slice; and where Walrus fails, in IPFS.
pub(super) async fn blob(edge: &Edge, request: &Request, id: BlobId) -> Result<Found, ServeError> {
    match body(edge, &edge.fills, request, id).await {
        Err(error) => Box::pin(copies::blob_from_ipfs(edge, request, id, error)).await,
        found => found,
    }
}

/// Finds what these fills get under an id.
///
/// What most misses do without is boxed: its room would be taken, and moved, for each of them.
pub(super) async fn body(
    edge: &Edge,
    fills: &Fills,
    request: &Request,
    id: BlobId,
) -> Result<Found, ServeError> {
    let content = ContentId::Blob(id);
    if let Lookup::Hit(entry) = edge.cache.lookup(&blob_key(id)) {
        return Ok(Found::hit(content, entry));
    }
    if from_disk::may_stream(edge, fills, request, id)
        && let Some(found) = Box::pin(from_disk::find(edge, fills, request, id)).await
    {
        return Ok(found);
    }
    if let Some((total, level)) = length::cached(&edge.cache, id)
        && total > fills.whole()
    {
        let result = CacheResult::Miss(level);
        return Box::pin(sliced(edge, fills, request, (id, total), result)).await;
    }
    let in_part = request.byte_range.is_some() || request.headers.contains_key(header::RANGE);
    let mut range = single_range(request, UNKNOWN_LENGTH);
    let may_probe =
        (request.is_head || in_part) && fills.probes() && !from_disk::has_small_blob(edge, id);
    // A fill of the whole blob learns the length from storage nodes while its first request runs.
    let starts_at_once = may_probe
        && !request.is_head
        && range.as_ref().is_none_or(|range| range.start < FAR)
        && fills.expects_hashes();
    // Whoever may begin no fill anyhow does not make Redis work either.
    if may_probe
        && !starts_at_once
        && !(request.account().may_charge() && Box::pin(fills.region_holds(&id)).await)
    {
        match Box::pin(probe(edge, fills, request, id)).await? {
            Probed::Found(found) => return Ok(*found),
            Probed::Length(total) => range = single_range(request, total),
            Probed::Unknown => {}
        }
    }
    let had = match range {
        None => {
            fills
                .obtain(blob_key(id), None, request.account(), Want::Beginning, edge.patience)
                .await
        }
        Some(range) => tokio::select! {
            biased;
            had = Box::pin(fills.obtain_range(blob_key(id), None, request.account(), range, edge.patience)) => had,
            found = Box::pin(slices_without_hashes(edge, fills, request, id)), if starts_at_once => return found,
        },
    };
    let (ready, reader, collapsed) = match had.map_err(|error| ServeError::from(&*error))? {
        Obtained::Filled { ready, reader, collapsed } => (ready, reader, collapsed),
        Obtained::Hit(entry) => return Ok(Found::hit(content, entry)),
    };
    let result = |level, source| match (source, collapsed) {
        (Source::Memory | Source::Redis, _) => CacheResult::Hit(level),
        (_, true) => CacheResult::Collapsed(level),
        (_, false) => CacheResult::Miss(level),
    };
    match ready {
        Ready::Entry(entry, source) => {
            let result = result(entry.record().level, source);
            Ok(Found::entry(content, entry, result, ServedFrom::of_fill(source)))
        }
        Ready::Streaming(head) => {
            let result = result(head.level, head.source);
            let about = About::Arriving { etag: head.etag, media: Some(head.media) };
            let facts = Facts::of_id(about, result, head.source);
            Ok(Found { content, facts, length: head.total, held: Held::Reader(reader) })
        }
        Ready::Large { total, .. } => {
            let level = length::cached(&edge.cache, id).map_or(Level::Origin, |(_, level)| level);
            let result = result(level, fills.source());
            Box::pin(sliced(edge, fills, request, (id, total), result)).await
        }
    }
}

/// Returns the range of a GET request for one range of a blob of `total` bytes.
fn single_range(request: &Request, total: u64) -> Option<Range<u64>> {
    match (&request.byte_range, range::of(&request.headers).resolve(total)) {
        _ if request.is_head => None,
        (Some(range), _) => Some(range.clone()),
        (None, Resolved::Single(range)) => Some(range),
        (None, Resolved::Whole | Resolved::Multi(_) | Resolved::Unsatisfiable) => None,
    }
}

/// Serves a large blob in slices if no storage node reported its length. The request for the whole blob would time out.
/// Never completes otherwise.
async fn slices_without_hashes(
    edge: &Edge,
    fills: &Fills,
    request: &Request,
    id: BlobId,
) -> Result<Found, ServeError> {
    sleep(LARGE_READ_DELAY).await;
    if let Ok(None) = verified_length(fills, request, id).await
        && let Ok((total, level)) =
            length::fetch(fills, &edge.cache, id, request.account(), edge.patience).await
        && total > fills.whole()
    {
        return sliced(edge, fills, request, (id, total), CacheResult::Miss(level)).await;
    }
    pending().await
}

/// Returns a blob's length from storage nodes, which respond much sooner than an aggregator.
async fn verified_length(
    fills: &Fills,
    request: &Request,
    id: BlobId,
) -> Result<Option<u64>, ServeError> {
    if request.is_head || !fills.expects_hashes() {
        return Ok(None);
    }
    // Refunded, because no origin is contacted.
    let _charge = fills.charge(request.account()).map_err(|error| ServeError::from(&error))?;
    let Some(pending_hashes) = fills.request_hashes(id) else { return Ok(None) };
    pending_hashes.hedge_now();
    Ok(pending_hashes.wait_until_overdue(Duration::ZERO).await.map(|hashes| hashes.length()))
}

/// The result of looking up a blob's length before fetching it.
enum Probed {
    /// The request is served without a fill of the whole blob.
    Found(Box<Found>),
    Length(u64),
    Unknown,
}

/// Learns the length first, where fetching the whole might be a waste: for HEAD, which needs no
/// more, and for ranges, which decides how they are fetched.
async fn probe(
    edge: &Edge,
    fills: &Fills,
    request: &Request,
    id: BlobId,
) -> Result<Probed, ServeError> {
    let known = length::cached(&edge.cache, id);
    let (total, level) = match known {
        Some(known) => known,
        None if let Some(total) = verified_length(fills, request, id).await? => {
            (total, Level::Full)
        }
        None => {
            match length::fetch(fills, &edge.cache, id, request.account(), edge.patience).await {
                Ok(known) => known,
                Err(error) => match &*error {
                    FillError::NotFound
                    | FillError::Blocked
                    | FillError::Shed(_)
                    | FillError::Throttled { .. } => {
                        return Err(ServeError::from(&*error));
                    }
                    // An empty blob has no first byte; and if origins are at fault, the fill of the
                    // whole tells it better.
                    _ => return Ok(Probed::Unknown),
                },
            }
        }
    };
    if total > fills.whole() || level.is_verified() && is_far(fills, request, &id, total) {
        let result = CacheResult::Miss(level);
        return Ok(Probed::Found(Box::new(
            sliced(edge, fills, request, (id, total), result).await?,
        )));
    }
    if !request.is_head {
        return Ok(Probed::Length(total));
    }
    let (result, source) = match known {
        Some(_) => (CacheResult::Hit(level), Source::Memory),
        None => (CacheResult::Asked(level), fills.source()),
    };
    let facts = Facts { source, ..unseen(fills, (&id, total), None, result) };
    let content = ContentId::Blob(id);
    Ok(Probed::Found(Box::new(Found { content, facts, length: total, held: Held::Nothing })))
}

/// Whether a range is had sooner by itself than with all that is before it: readers of archives and tables begin at the end, and films
/// are seeked in. Where the whole is on its way, whoever may begin no fill waits for that.
fn is_far(fills: &Fills, request: &Request, id: &BlobId, total: u64) -> bool {
    let start = single_range(request, total).map_or(0, |range| range.start);
    let reached = fills.reached(id);
    let far = reached.unwrap_or(0).saturating_add(FAR);
    (far..total).contains(&start)
        && fills.proves_slices()
        && (reached.is_none() || request.account().may_charge())
}

pub(super) async fn patch(
    edge: &Edge,
    request: &Request,
    id: QuiltPatchId,
) -> Result<Found, ServeError> {
    let content = ContentId::Patch(id);
    if let Lookup::Hit(entry) = edge.cache.lookup(&quilt::key(id)) {
        return Ok(Found::hit(content, entry));
    }
    if edge.cache.disk().is_some()
        && let Some(found) = Box::pin(from_disk::quilt_file::find(edge, request, id)).await
    {
        return Ok(found);
    }
    match edge.quilts.patch(id, request.account(), edge.patience).await? {
        File::Entry(entry) if entry.is_from_disk() => {
            let result = CacheResult::Hit(entry.record().level);
            Ok(Found::entry(content, entry, result, ServedFrom::Disk))
        }
        File::Entry(entry) => {
            let result = CacheResult::Miss(entry.record().level);
            Ok(Found::entry(content, entry, result, Source::Walrus))
        }
        File::Large(file) => {
            let result = CacheResult::Miss(file.level());
            let about = About::Described(Box::new(file.file_metadata()));
            let facts = Facts::of_id(about, result, Source::Walrus);
            Ok(Found { content, facts, length: file.length(), held: Held::File(file) })
        }
    }
}

/// A blob too large to hold; what it is, its first bytes tell: those of a slice that is proved, if any can be.
async fn sliced(
    edge: &Edge,
    fills: &Fills,
    request: &Request,
    (id, total): (BlobId, u64),
    result: CacheResult,
) -> Result<Found, ServeError> {
    let is_proved = fills.checks() && result.level().is_verified();
    let (account, range) =
        (request.account().clone(), from_disk::requested_range(request, total, true));
    let range = range.filter(|_| !request.is_head).unwrap_or_default();
    let reading =
        Reading::new(edge, fills.clone(), (id, account.clone()), (total, is_proved), true, range);
    let mut read_ahead = reading.start();
    let key = Key { id, part: if is_proved { Part::Slice(0) } else { Part::Beginning } };
    let cached = |key| match edge.cache.lookup(&key) {
        Lookup::Hit(entry) if !is_proved || entry.record().level.is_verified() => {
            Some(entry.record().media.clone())
        }
        _ => None,
    };
    let media = match cached(key).or_else(|| cached(Key { id, part: Part::Beginning })) {
        Some(media) => Some(media),
        // Without them it is of no known kind, and whoever asks gets it all the same: as such, or browsers would
        // look for themselves.
        None => beginning(edge, fills, request, key, total).await.ok(),
    };
    // Storage nodes know the length of a blob that origins do not serve. An error is better than a truncated body.
    if media.is_none()
        && is_proved
        && let Some(error) =
            read_ahead.first_error(edge.patience.saturating_sub(request.began.elapsed())).await
    {
        return Err(ServeError::from(&*error));
    }
    let is_seen = media.is_some();
    let media = media.unwrap_or(MediaType::OCTET_STREAM);
    let mut facts = unseen(fills, (&id, total), Some(media.clone()), result);
    if !is_seen {
        // The type may be another next time: that is nothing to keep for ever.
        facts.name_is_immutable = false;
        facts.about = About::Arriving { etag: etag::NONE, media: Some(media) };
    }
    let held =
        Held::Large { fills: fills.clone(), id, account, is_proved, is_sliced: true, read_ahead };
    Ok(Found { content: ContentId::Blob(id), facts, length: total, held })
}

async fn beginning(
    edge: &Edge,
    fills: &Fills,
    request: &Request,
    key: Key,
    total: u64,
) -> Result<MediaType, Arc<FillError>> {
    match fills.obtain_range(key, Some(total), request.account(), 0..1, edge.patience).await? {
        Obtained::Hit(entry) => Ok(entry.record().media.clone()),
        Obtained::Filled { ready, .. } => match ready {
            Ready::Entry(entry, _) => Ok(entry.record().media.clone()),
            Ready::Streaming(head) => Ok(head.media),
            Ready::Large { .. } => Err(Arc::new(FillError::Abandoned)),
        },
    }
}

/// What is said of bytes at an origin, which are proved as they come, or never.
fn unseen(
    fills: &Fills,
    (id, total): (&BlobId, u64),
    media: Option<MediaType>,
    result: CacheResult,
) -> Facts {
    let etag = match result.level().is_verified() || !fills.checks() {
        true => etag::etag(id),
        // Slices of one that nothing proves share a validator; a whole one gets its own once it is checked.
        false if total > fills.whole() => etag::unchecked_etag(id),
        false => etag::NONE,
    };
    Facts::of_id(About::Arriving { etag, media }, result, fills.source())
}

/// What a whole blob is kept under.
pub(super) fn blob_key(id: BlobId) -> Key {
    Key { id, part: Part::Whole }
}

/// What whatever an id names is kept under.
pub(super) fn key(content: &ContentId) -> Key {
    match content {
        ContentId::Blob(id) => blob_key(*id),
        ContentId::Patch(id) => quilt::key(*id),
    }
}
