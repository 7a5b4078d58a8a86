//! What an aggregator answers.

use std::sync::Arc;

use axum::{
    Router,
    body::Body,
    extract::{Path, Query, State},
    response::Response,
    routing::get,
};
use bytes::Bytes;
use http::{HeaderName, HeaderValue, Method, StatusCode, header, request::Parts};
use serde::Deserialize;
use wcdn_walrus::{
    BlobId, ObjectId, QuiltPatchId,
    quilt::{self, QuiltIndex, Tags},
};

use super::{
    Daemon,
    answer::{Aip, Refusal, internal, invalid_byte_range, json_response},
    path_id::IdPathParam,
    range,
    reading::RequestedBlobRange,
};

pub(super) fn routes() -> Router<Arc<Daemon>> {
    Router::new()
        .route("/v1/blobs/{blob_id}", get(blob))
        .route("/v1/blobs/{blob_id}/byte-range", get(byte_range))
        .route("/v1/blobs/by-object-id/{object_id}", get(by_object))
        .route("/v1/blobs/by-quilt-patch-id/{quilt_patch_id}", get(by_patch))
        .route("/v1/blobs/by-quilt-id/{quilt_id}/{identifier}", get(by_name))
        .route("/v1/quilts/{quilt_id}/patches", get(patches))
}

/// The only parameters there are; any other is refused.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Checks {
    #[serde(default)]
    strict_consistency_check: bool,
    #[serde(default)]
    skip_consistency_check: bool,
}

impl Checks {
    /// Whether a whole blob is compared with its hashes.
    fn are_made(&self) -> Result<bool, Aip> {
        match (self.strict_consistency_check, self.skip_consistency_check) {
            (true, true) => Err(Aip::INVALID_CHECK),
            (_, skip) => Ok(!skip),
        }
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Window {
    start: u64,
    length: u64,
}

async fn blob(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(id)): Path<IdPathParam<BlobId>>,
    Query(checks): Query<Checks>,
    asked: Parts,
) -> Result<Response, Refusal> {
    read(&daemon, &id, checks.are_made()?, &asked, &Tags::new()).await
}

async fn by_object(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(object)): Path<IdPathParam<ObjectId>>,
    Query(checks): Query<Checks>,
    asked: Parts,
) -> Result<Response, Refusal> {
    let is_checked = checks.are_made()?;
    let Some(id) = daemon.store.of_object(&object) else {
        let is_told = daemon.faults.lock().missing_object_is_404;
        return Err(if is_told { Aip::BLOB_NOT_FOUND.into() } else { internal().into() });
    };
    let attributes = daemon.store.objects.attributes(object);
    read(&daemon, &id, is_checked, &asked, &attributes).await
}

async fn read(
    daemon: &Daemon,
    id: &BlobId,
    is_checked: bool,
    asked: &Parts,
    attributes: &Tags,
) -> Result<Response, Refusal> {
    let bytes = daemon.find(id)?;
    let ignores_ranges = daemon.faults.lock().ignore_ranges;
    let range = if ignores_ranges { None } else { range::of(&asked.headers, bytes.len())? };
    let part =
        range.clone().map_or(RequestedBlobRange::Whole { is_checked }, RequestedBlobRange::Bytes);
    daemon.stats.lock().whole_reads += u64::from(range.is_none());
    daemon.simulate_read(id, bytes.len(), &part).await?;
    let body = range.clone().map_or_else(|| bytes.clone(), |range| bytes.slice(range));
    let mut response = success(body, &id.to_string(), asked, attributes);
    if let Some(range) = range {
        *response.status_mut() = StatusCode::PARTIAL_CONTENT;
        let value = format!("bytes {}-{}/{}", range.start, range.end - 1, bytes.len());
        insert(&mut response, header::CONTENT_RANGE, &value);
    }
    Ok(response)
}

async fn byte_range(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(id)): Path<IdPathParam<BlobId>>,
    Query(Window { start, length }): Query<Window>,
    asked: Parts,
) -> Result<Response, Refusal> {
    let bytes = daemon.find(&id)?;
    let end = start.checked_add(length).filter(|end| *end <= bytes.len() as u64 && length > 0);
    let window = end.and_then(|end| Some(usize::try_from(start).ok()?..usize::try_from(end).ok()?));
    let window = window.ok_or_else(|| {
        invalid_byte_range(&match start.checked_add(length) {
            _ if length == 0 => "length must be greater than 0".to_owned(),
            None => "start + length overflows".to_owned(),
            Some(end) => range::out_of_bounds(start, end, bytes.len()),
        })
    })?;
    // This route has no other word for what storage nodes do not give.
    let gathered =
        daemon.simulate_read(&id, bytes.len(), &RequestedBlobRange::Bytes(window.clone())).await;
    gathered.map_err(|_| internal())?;
    let etag = format!("{id}-{start}-{length}");
    Ok(success(bytes.slice(window), &etag, &asked, &Tags::new()))
}

async fn by_patch(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(id)): Path<IdPathParam<QuiltPatchId>>,
    asked: Parts,
) -> Result<Response, Refusal> {
    let quilt = daemon.find(&id.quilt())?;
    patch(&daemon, &id, quilt, &asked).await
}

async fn by_name(
    State(daemon): State<Arc<Daemon>>,
    Path((IdPathParam(quilt_id), identifier)): Path<(IdPathParam<BlobId>, String)>,
    asked: Parts,
) -> Result<Response, Refusal> {
    let (quilt, index) = index(&daemon, &quilt_id).await?;
    let found = index.find(&identifier).ok_or(Aip::PATCH_NOT_FOUND)?;
    patch(&daemon, &found.id(quilt_id), quilt, &asked).await
}

/// A quilt and its index, of which the index has been read.
async fn index(daemon: &Daemon, id: &BlobId) -> Result<(Bytes, QuiltIndex), Refusal> {
    let quilt = daemon.find(id)?;
    let index = QuiltIndex::read(daemon.store.encoding(), std::slice::from_ref(&quilt));
    let index = index.map_err(|_| internal())?;
    let columns = index.patches().first().map_or(1, |patch| patch.start);
    daemon.simulate_read(id, quilt.len(), &RequestedBlobRange::Columns(0..columns)).await?;
    Ok((quilt, index))
}

async fn patch(
    daemon: &Daemon,
    id: &QuiltPatchId,
    quilt: Bytes,
    asked: &Parts,
) -> Result<Response, Refusal> {
    let columns = RequestedBlobRange::Columns(id.start()..id.end());
    daemon.simulate_read(&id.quilt(), quilt.len(), &columns).await?;
    let patch = quilt::read_patch(daemon.store.encoding(), &[quilt], id.start(), id.end());
    let patch = patch.map_err(|_| internal())?;
    let mut response = success(patch.data, &id.quilt().to_string(), asked, &patch.tags);
    insert(&mut response, X_QUILT_PATCH_IDENTIFIER, &patch.identifier);
    Ok(response)
}

async fn patches(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(quilt_id)): Path<IdPathParam<BlobId>>,
) -> Result<Response, Refusal> {
    let (_, index) = index(&daemon, &quilt_id).await?;
    let list = index.patches().iter().map(|patch| {
        let id = patch.id(quilt_id).to_string();
        serde_json::json!({"identifier": patch.identifier, "patch_id": id, "tags": patch.tags})
    });
    Ok(json_response(StatusCode::OK, &list.collect()))
}

const X_QUILT_PATCH_IDENTIFIER: HeaderName = HeaderName::from_static("x-quilt-patch-identifier");

/// Tags and attributes that become headers.
const ALLOWED_TAGS: [&str; 7] = [
    "content-type",
    "authorization",
    "content-disposition",
    "content-encoding",
    "content-language",
    "content-location",
    "link",
];

fn success(body: Bytes, etag: &str, asked: &Parts, tags: &Tags) -> Response {
    let mut response = Response::new(Body::from(body));
    insert(&mut response, header::X_CONTENT_TYPE_OPTIONS, "nosniff");
    let caching = "public, max-age=86400, stale-while-revalidate=3600";
    insert(&mut response, header::CACHE_CONTROL, caching);
    insert(&mut response, header::ETAG, etag);
    // What the viewer accepts is what it gets, unless it has an asterisk; else what it sends.
    let headers = &asked.headers;
    let accepted = headers.get(header::ACCEPT).filter(|value| !value.as_bytes().contains(&b'*'));
    let sent = headers.get(header::CONTENT_TYPE).filter(|_| asked.method == Method::GET);
    if let Some(echo) = accepted.or(sent) {
        response.headers_mut().insert(header::CONTENT_TYPE, echo.clone());
    }
    let allowed = tags.iter().filter_map(|(name, value)| {
        let name = name.to_lowercase();
        ALLOWED_TAGS.contains(&name.as_str()).then(|| (name.parse().ok(), value))
    });
    for (name, value) in allowed {
        if let Some(name) = name.filter(|name| !response.headers().contains_key(name)) {
            insert(&mut response, name, value);
        }
    }
    response
}

/// Adds a header; a value that is none is left out, as the real daemons do.
fn insert(response: &mut Response, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
        response.headers_mut().insert(name, value);
    }
}

impl Daemon {
    /// A blob, if this aggregator serves it.
    fn find(&self, id: &BlobId) -> Result<Bytes, Aip> {
        let bytes = self.store.get(id).ok_or(Aip::BLOB_NOT_FOUND)?;
        let most = self.faults.lock().max_body.unwrap_or(usize::MAX);
        if bytes.len() > most { Err(Aip::TOO_LARGE) } else { Ok(bytes) }
    }
}
