//! The gateway's content route and its responses.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    ops::Range,
    sync::Arc,
};

use axum::{
    Router,
    body::Body,
    extract::{Path, Query, State},
    response::{IntoResponse, Response},
    routing::get,
};
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use http::{HeaderName, HeaderValue, StatusCode, header, request::Parts};
use wcdn_ipfs::{Cid, car};

use super::{
    Gateway,
    faults::Faults,
    request::{Archive, CAR, Format, Parameters, RAW},
    walk::{BlockView, ResolvedPath, Walk},
};
use crate::standin::socket::Cut;

/// An error response: a status and a message.
#[derive(Debug)]
pub(super) struct GatewayError(pub(super) StatusCode, pub(super) String);

impl IntoResponse for GatewayError {
    fn into_response(self) -> Response {
        (self.0, format!("{}\n", self.1)).into_response()
    }
}

pub(super) fn routes() -> Router<Arc<Gateway>> {
    Router::new().route("/ipfs/{*path}", get(serve_content))
}

const IMMUTABLE_CACHE_CONTROL: &str = "public, max-age=29030400, immutable";

async fn serve_content(
    State(gateway): State<Arc<Gateway>>,
    Path(path): Path<String>,
    Query(parameters): Query<Parameters>,
    asked: Parts,
) -> Result<Response, GatewayError> {
    let mut path = path.split('/').filter(|segment| !segment.is_empty());
    let root = path.next().unwrap_or_default();
    let bad = |_| GatewayError(StatusCode::BAD_REQUEST, format!("{root:?} is no CID"));
    let root: Cid = root.parse().map_err(bad)?;
    let wanted = parameters.requested_format(&asked.headers)?;
    let faults = gateway.faults.lock().clone();
    let path: Vec<&str> = path.collect();
    let known = BlockView { blocks: Arc::clone(&gateway.blocks), lacks: faults.missing_block() };
    let found = known.find(root, &path).ok_or_else(|| missing_content_error(&asked))?;
    gateway.stats.lock().record_response(&wanted);
    let (etag, roots) = (etag(&found, &path, &wanted), roots(&found));
    let mut response = match &wanted {
        _ if etag_matches(&asked, &etag) => StatusCode::NOT_MODIFIED.into_response(),
        Format::Raw if !path.is_empty() => {
            let why = "a block has no path: ask for its CID, or for a CAR";
            return Err(GatewayError(StatusCode::BAD_REQUEST, why.into()));
        }
        Format::Raw => block(&known, &found.end, &faults, &asked)?,
        Format::Car(_) if faults.without_car => {
            return Err(GatewayError(StatusCode::NOT_ACCEPTABLE, "no CARs are here".into()));
        }
        Format::Car(archive) => self::archive(known, found, archive, &faults, &asked)?,
    };
    set_header(&mut response, header::ETAG, &etag);
    set_header(&mut response, header::CACHE_CONTROL, IMMUTABLE_CACHE_CONTROL);
    set_header(&mut response, HeaderName::from_static("x-ipfs-path"), asked.uri.path());
    set_header(&mut response, HeaderName::from_static("x-ipfs-roots"), &roots);
    set_header(&mut response, header::X_CONTENT_TYPE_OPTIONS, "nosniff");
    if !parameters.has_format() {
        let format = if wanted == Format::Raw { "raw" } else { "car" };
        let place = format!("{}?format={format}", asked.uri.path());
        set_header(&mut response, header::CONTENT_LOCATION, &place);
    }
    if let Some(kind) = &faults.content_type {
        set_header(&mut response, header::CONTENT_TYPE, kind);
    }
    Ok(response)
}

/// Serves a block, or a range of it.
fn block(
    known: &BlockView,
    cid: &Cid,
    faults: &Faults,
    asked: &Parts,
) -> Result<Response, GatewayError> {
    let block = known.get(cid).ok_or_else(|| missing_content_error(asked))?;
    let block = faults.maybe_corrupt(cid, block);
    let length = block.len();
    let (part, status) = match range(asked, length)? {
        Some(part) => (part, StatusCode::PARTIAL_CONTENT),
        None => (0..length, StatusCode::OK),
    };
    let body = stream::iter([block.slice(part.clone())]).boxed();
    let mut response = Response::new(faults.send(body, connection_cutter(asked)));
    *response.status_mut() = status;
    set_header(&mut response, header::CONTENT_TYPE, RAW);
    set_header(&mut response, header::CONTENT_LENGTH, &part.len().to_string());
    set_header(&mut response, header::ACCEPT_RANGES, "bytes");
    if status == StatusCode::PARTIAL_CONTENT {
        let part = format!("bytes {}-{}/{length}", part.start, part.end - 1);
        set_header(&mut response, header::CONTENT_RANGE, &part);
    }
    let name = format!("attachment; filename=\"{cid}.bin\"");
    set_header(&mut response, header::CONTENT_DISPOSITION, &name);
    Ok(response)
}

/// Serves a CAR archive, looking up blocks as they are sent.
fn archive(
    known: BlockView,
    found: ResolvedPath,
    asked_for: &Archive,
    faults: &Faults,
    asked: &Parts,
) -> Result<Response, GatewayError> {
    let Archive { scope, bytes, has_duplicates } = asked_for;
    let bytes = match bytes {
        None => None,
        Some(bytes) => {
            let range = bytes.resolve(known.size(&found.end).unwrap_or(0));
            let outside =
                || GatewayError(StatusCode::BAD_REQUEST, "the file has no such bytes".into());
            Some(range.ok_or_else(outside)?)
        }
    };
    let (root, end) = (found.roots.first().unwrap_or(&found.end).clone(), found.end.clone());
    let walk = Walk::new(known, found, *scope, bytes, *has_duplicates);
    let head = Bytes::from(car::header(&root));
    let spoiling = faults.clone();
    let sections = faults.apply_to_blocks(walk).map(move |(cid, block)| {
        Bytes::from(car::section(&cid, &spoiling.maybe_corrupt(&cid, block)))
    });
    let body = stream::iter([head].into_iter().chain(sections)).boxed();
    let mut response = Response::new(faults.send(body, connection_cutter(asked)));
    let order = if faults.unordered { "unk" } else { "dfs" };
    let duplicates = if *has_duplicates { "y" } else { "n" };
    let kind = format!("{CAR}; version=1; order={order}; dups={duplicates}");
    set_header(&mut response, header::CONTENT_TYPE, &kind);
    set_header(&mut response, header::ACCEPT_RANGES, "none");
    let name = format!("attachment; filename=\"{end}.car\"");
    set_header(&mut response, header::CONTENT_DISPOSITION, &name);
    Ok(response)
}

/// Returns the error for missing content: 412 for an `only-if-cached` request, otherwise 404.
fn missing_content_error(asked: &Parts) -> GatewayError {
    let caching = asked.headers.get(header::CACHE_CONTROL).map(HeaderValue::as_bytes);
    match caching {
        Some(b"only-if-cached") => {
            GatewayError(StatusCode::PRECONDITION_FAILED, "it is not at hand".into())
        }
        _ => GatewayError(StatusCode::NOT_FOUND, "there is no such block, or no such path".into()),
    }
}

/// Returns the `ETag` of a response. It is weak for archives, because their block order may vary.
fn etag(found: &ResolvedPath, path: &[&str], wanted: &Format) -> String {
    let Format::Car(archive) = wanted else { return format!("\"{}.raw\"", found.end) };
    let mut hasher = DefaultHasher::new();
    (path, archive).hash(&mut hasher);
    format!("W/\"{}.car.{:x}\"", found.end, hasher.finish())
}

fn roots(found: &ResolvedPath) -> String {
    let roots: Vec<String> = found.roots.iter().map(ToString::to_string).collect();
    roots.join(",")
}

/// Returns whether `If-None-Match` matches `etag`.
fn etag_matches(asked: &Parts, etag: &str) -> bool {
    let bare = |etag: &str| etag.trim().trim_start_matches("W/").to_owned();
    let known = asked.headers.get(header::IF_NONE_MATCH).and_then(|value| value.to_str().ok());
    known.is_some_and(|known| {
        known.split(',').any(|known| known.trim() == "*" || bare(known) == bare(etag))
    })
}

/// Parses the single range in a `Range` header, if there is one.
fn range(asked: &Parts, length: usize) -> Result<Option<Range<usize>>, GatewayError> {
    let Some(value) = asked.headers.get(header::RANGE) else { return Ok(None) };
    let read = || {
        let (first, last) = value.to_str().ok()?.strip_prefix("bytes=")?.split_once('-')?;
        let range = match (first, last) {
            ("", last) => length.saturating_sub(last.parse().ok()?)..length,
            (first, "") => first.parse().ok()?..length,
            (first, last) => {
                first.parse().ok()?..last.parse::<usize>().ok()?.saturating_add(1).min(length)
            }
        };
        (range.start < range.end).then_some(range)
    };
    let refused =
        || GatewayError(StatusCode::RANGE_NOT_SATISFIABLE, "the block has no such bytes".into());
    read().map(Some).ok_or_else(refused)
}

fn connection_cutter(asked: &Parts) -> Cut {
    asked.extensions.get::<Cut>().cloned().unwrap_or_default()
}

/// Sets a header, unless the value is invalid.
fn set_header(response: &mut Response<Body>, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
}
