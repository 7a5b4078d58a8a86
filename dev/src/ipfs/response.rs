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
    error::GatewayError,
    faults::Faults,
    request::{CAR, CarOptions, GatewayQuery, RAW_MEDIA_TYPE, ResponseFormat},
    walk::{DagWalk, GatewayBlockStoreView, ResolvedPath},
};
use crate::standin::socket::Cut;

pub(super) fn routes() -> Router<Arc<Gateway>> {
    Router::new().route("/ipfs/{*path}", get(serve_content))
}

const IMMUTABLE_CACHE_CONTROL: &str = "public, max-age=29030400, immutable";

async fn serve_content(
    State(gateway): State<Arc<Gateway>>,
    Path(path): Path<String>,
    Query(parameters): Query<GatewayQuery>,
    request: Parts,
) -> Result<Response, GatewayError> {
    let mut path = path.split('/').filter(|segment| !segment.is_empty());
    let root = path.next().unwrap_or_default();
    let bad = |_| GatewayError(StatusCode::BAD_REQUEST, format!("{root:?} is no CID"));
    let root: Cid = root.parse().map_err(bad)?;
    let requested = parameters.requested_format(&request.headers)?;
    let faults = gateway.faults.lock().clone();
    let path: Vec<&str> = path.collect();
    let view = GatewayBlockStoreView {
        blocks: Arc::clone(&gateway.blocks),
        missing: faults.missing_block(),
    };
    let resolved = view.resolve_path(root, &path).ok_or_else(|| missing_content_error(&request))?;
    gateway.stats.lock().record_response(&requested);
    let (etag, roots) = (etag(&resolved, &path, &requested), roots_header(&resolved));
    let mut response = match &requested {
        _ if etag_matches(&request, &etag) => StatusCode::NOT_MODIFIED.into_response(),
        ResponseFormat::Raw if !path.is_empty() => {
            let message = "a block has no path: ask for its CID, or for a CAR";
            return Err(GatewayError(StatusCode::BAD_REQUEST, message.into()));
        }
        ResponseFormat::Raw => serve_block(&view, &resolved.target, &faults, &request)?,
        ResponseFormat::Car(_) if faults.without_car => {
            return Err(GatewayError(StatusCode::NOT_ACCEPTABLE, "no CARs are here".into()));
        }
        ResponseFormat::Car(archive) => {
            self::serve_car(view, resolved, archive, &faults, &request)?
        }
    };
    set_header(&mut response, header::ETAG, &etag);
    set_header(&mut response, header::CACHE_CONTROL, IMMUTABLE_CACHE_CONTROL);
    set_header(&mut response, HeaderName::from_static("x-ipfs-path"), request.uri.path());
    set_header(&mut response, HeaderName::from_static("x-ipfs-roots"), &roots);
    set_header(&mut response, header::X_CONTENT_TYPE_OPTIONS, "nosniff");
    if !parameters.has_format() {
        let format = if requested == ResponseFormat::Raw { "raw" } else { "car" };
        let location = format!("{}?format={format}", request.uri.path());
        set_header(&mut response, header::CONTENT_LOCATION, &location);
    }
    if let Some(kind) = &faults.content_type {
        set_header(&mut response, header::CONTENT_TYPE, kind);
    }
    Ok(response)
}

/// Serves a block, or a range of it.
fn serve_block(
    view: &GatewayBlockStoreView,
    cid: &Cid,
    faults: &Faults,
    request: &Parts,
) -> Result<Response, GatewayError> {
    let block = view.get(cid).ok_or_else(|| missing_content_error(request))?;
    let block = faults.maybe_corrupt(cid, block);
    let length = block.len();
    let (part, status) = match parse_range_header(request, length)? {
        Some(part) => (part, StatusCode::PARTIAL_CONTENT),
        None => (0..length, StatusCode::OK),
    };
    let body = stream::iter([block.slice(part.clone())]).boxed();
    let mut response = Response::new(faults.stream_body(body, connection_abort_handle(request)));
    *response.status_mut() = status;
    set_header(&mut response, header::CONTENT_TYPE, RAW_MEDIA_TYPE);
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
fn serve_car(
    view: GatewayBlockStoreView,
    resolved: ResolvedPath,
    options: &CarOptions,
    faults: &Faults,
    request: &Parts,
) -> Result<Response, GatewayError> {
    let CarOptions { scope, bytes, has_duplicates } = options;
    let bytes = match bytes {
        None => None,
        Some(bytes) => {
            let range = bytes.resolve(view.file_size(&resolved.target).unwrap_or(0));
            let outside =
                || GatewayError(StatusCode::BAD_REQUEST, "the file has no such bytes".into());
            Some(range.ok_or_else(outside)?)
        }
    };
    let (root, end) =
        (resolved.roots.first().unwrap_or(&resolved.target).clone(), resolved.target.clone());
    let walk = DagWalk::new(view, resolved, *scope, bytes, *has_duplicates);
    let head = Bytes::from(car::header(&root));
    let stream_faults = faults.clone();
    let sections = faults.apply_to_blocks(walk).map(move |(cid, block)| {
        Bytes::from(car::section(&cid, &stream_faults.maybe_corrupt(&cid, block)))
    });
    let body = stream::iter([head].into_iter().chain(sections)).boxed();
    let mut response = Response::new(faults.stream_body(body, connection_abort_handle(request)));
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
fn missing_content_error(request: &Parts) -> GatewayError {
    let caching = request.headers.get(header::CACHE_CONTROL).map(HeaderValue::as_bytes);
    match caching {
        Some(b"only-if-cached") => {
            GatewayError(StatusCode::PRECONDITION_FAILED, "it is not at hand".into())
        }
        _ => GatewayError(StatusCode::NOT_FOUND, "there is no such block, or no such path".into()),
    }
}

/// Returns the `ETag` of a response. It is weak for archives, because their block order may vary.
fn etag(resolved: &ResolvedPath, path: &[&str], format: &ResponseFormat) -> String {
    let ResponseFormat::Car(archive) = format else {
        return format!("\"{}.raw\"", resolved.target);
    };
    let mut hasher = DefaultHasher::new();
    (path, archive).hash(&mut hasher);
    format!("W/\"{}.car.{:x}\"", resolved.target, hasher.finish())
}

fn roots_header(resolved: &ResolvedPath) -> String {
    let roots: Vec<String> = resolved.roots.iter().map(ToString::to_string).collect();
    roots.join(",")
}

/// Returns whether `If-None-Match` matches `etag`.
fn etag_matches(request: &Parts, etag: &str) -> bool {
    let bare = |etag: &str| etag.trim().trim_start_matches("W/").to_owned();
    let if_none_match =
        request.headers.get(header::IF_NONE_MATCH).and_then(|value| value.to_str().ok());
    if_none_match.is_some_and(|if_none_match| {
        if_none_match
            .split(',')
            .any(|if_none_match| if_none_match.trim() == "*" || bare(if_none_match) == bare(etag))
    })
}

/// Parses the single range in a `Range` header, if there is one.
fn parse_range_header(
    request: &Parts,
    length: usize,
) -> Result<Option<Range<usize>>, GatewayError> {
    let Some(value) = request.headers.get(header::RANGE) else { return Ok(None) };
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

fn connection_abort_handle(request: &Parts) -> Cut {
    request.extensions.get::<Cut>().cloned().unwrap_or_default()
}

/// Sets a header, unless the value is invalid.
fn set_header(response: &mut Response<Body>, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
        response.headers_mut().insert(name, value);
    }
}
