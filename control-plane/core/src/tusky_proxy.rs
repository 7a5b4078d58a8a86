//! Proxy for the Tusky API: decides which paths and headers are forwarded in each direction.
//!
//! An existing Tusky client needs only a different URL and a WCDN API key:
//!
//! ```text
//! /tusky/{endpoint}/files/…    ──▶  the endpoint's API, with the operator's key
//! /tusky/{endpoint}/cdn/{id}   ──▶  the endpoint's file content
//! ```
//!
//! Paths for API keys and sign-in are blocked, because their responses would expose the operator's key or an
//! equivalent.

mod cookies;

use http::{
    HeaderMap, HeaderValue, StatusCode, Uri,
    header::{COOKIE, LOCATION, SET_COOKIE},
};
use wcdn_tusky::{Dialect, Endpoint};

/// Request headers that are forwarded, in addition to cookies.
const FORWARDED_REQUEST_HEADERS: [&str; 18] = [
    "client-name",
    "content-disposition",
    "content-type",
    "if-modified-since",
    "if-none-match",
    "if-range",
    "range",
    "sdk-version",
    "tus-resumable",
    "upload-checksum",
    "upload-complete",
    "upload-concat",
    "upload-defer-length",
    "upload-draft-interop-version",
    "upload-length",
    "upload-metadata",
    "upload-offset",
    "x-http-method-override",
];

/// Response headers that are forwarded, in addition to cookies and `Location`. Caching headers are omitted, because a
/// shared cache would serve the response to clients without a key.
const FORWARDED_RESPONSE_HEADERS: [&str; 28] = [
    "accept-ranges",
    "allow",
    "chunk-size",
    "content-disposition",
    "content-encoding",
    "content-range",
    "content-type",
    "encrypted-aes-key",
    "encrypted-vault-keys",
    "etag",
    "last-modified",
    "request-id",
    "retry-after",
    "tus-checksum-algorithm",
    "tus-extension",
    "tus-max-size",
    "tus-resumable",
    "tus-version",
    "upload-complete",
    "upload-concat",
    "upload-defer-length",
    "upload-expires",
    "upload-length",
    "upload-metadata",
    "upload-offset",
    "x-ratelimit-limit",
    "x-ratelimit-remaining",
    "x-ratelimit-reset",
];

/// Allowed first path segments.
const ALLOWED_PATHS_V1: [&str; 11] = [
    "blobs",
    "collections",
    "files",
    "folders",
    "me",
    "members",
    "nfts",
    "storage",
    "trash",
    "uploads",
    "vaults",
];
const ALLOWED_PATHS_V2: [&str; 4] = ["files", "folders", "uploads", "volumes"];

/// Path segments that are always rejected, whichever content URL the operator has configured.
const BLOCKED_SEGMENTS: [&str; 3] = ["api-keys", "auth", "secrets"];

/// Maps a proxy path, without its leading slash, to the upstream URL. Returns `None` if the path is not allowed.
pub fn upstream_uri(endpoint: &Endpoint, path: &str, query: Option<&str>) -> Option<Uri> {
    // The upstream server could interpret unusual characters as a different path.
    if !path.split('/').all(is_safe_segment) {
        return None;
    }
    let query = query.map(|query| format!("?{query}")).unwrap_or_default();
    let content = path.strip_prefix("cdn/");
    let allowed: &[&str] = match (endpoint.dialect, content) {
        (Dialect::V1, Some(id)) => return Some(endpoint.cdn.join(&format!("/{id}{query}"))),
        (Dialect::V2, Some(id)) => {
            return Some(endpoint.api.join(&format!("/files/{id}/download{query}")));
        }
        (Dialect::V1, None) => &ALLOWED_PATHS_V1,
        (Dialect::V2, None) => &ALLOWED_PATHS_V2,
    };
    let is_allowed = path.split('/').next().is_some_and(|first| allowed.contains(&first));
    is_allowed.then(|| endpoint.api.join(&format!("/{path}{query}")))
}

/// Returns whether a proxy path, without its leading slash, belongs to Tusky's upload API.
pub fn is_upload_path(path: &str) -> bool {
    path.split('/').next() == Some("uploads")
}

/// Returns whether a path segment is a plain ID or word that is not blocked and cannot traverse to another path.
fn is_safe_segment(part: &str) -> bool {
    let is_unreserved = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    let is_blocked = BLOCKED_SEGMENTS.iter().any(|blocked| part.eq_ignore_ascii_case(blocked));
    !is_blocked && part.bytes().all(is_unreserved) && part.bytes().any(|byte| byte != b'.')
}

/// Builds the upstream request headers: adds the operator's key and drops headers meant for the control plane.
pub fn upstream_request_headers(endpoint: &Endpoint, headers: &HeaderMap) -> HeaderMap {
    let mut forwarded = filter_headers(headers, &FORWARDED_REQUEST_HEADERS);
    let cookies = headers.get_all(COOKIE).iter().filter_map(|value| value.to_str().ok());
    let cookies = cookies::upstream_cookies(cookies);
    if let Some(cookies) = HeaderValue::try_from(cookies).ok().filter(|it| !it.is_empty()) {
        forwarded.insert(COOKIE, cookies);
    }
    let (name, key) = endpoint.key.header();
    forwarded.insert(name, key);
    forwarded
}

/// Builds the response headers for the client. `proxy_prefix` is the endpoint's proxy prefix, such as `/tusky/main`.
pub fn client_response_headers(
    endpoint: &Endpoint,
    proxy_prefix: &str,
    status: StatusCode,
    headers: &HeaderMap,
) -> HeaderMap {
    let mut forwarded = filter_headers(headers, &FORWARDED_RESPONSE_HEADERS);
    for cookie in headers.get_all(SET_COOKIE) {
        let cookie =
            cookie.to_str().ok().and_then(|text| cookies::rewrite_set_cookie(text, proxy_prefix));
        if let Some(cookie) = cookie.and_then(|text| HeaderValue::try_from(text).ok()) {
            forwarded.append(SET_COOKIE, cookie);
        }
    }
    if let Some(location) = headers.get(LOCATION) {
        let rewritten =
            location.to_str().ok().and_then(|text| api_relative_path(endpoint, status, text));
        let rewritten =
            rewritten.and_then(|path| HeaderValue::try_from(format!("{proxy_prefix}/{path}")).ok());
        forwarded.insert(LOCATION, rewritten.unwrap_or_else(|| location.clone()));
    }
    forwarded
}

fn filter_headers(headers: &HeaderMap, names: &[&str]) -> HeaderMap {
    let allowed = headers.iter().filter(|(name, _)| names.contains(&name.as_str()));
    allowed.map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// Returns a `Location` as a path relative to the API root, or `None` if it points elsewhere or is already relative.
/// The location of a 201 is always under the API, whichever host name a load balancer puts in it.
fn api_relative_path<'a>(
    endpoint: &Endpoint,
    status: StatusCode,
    location: &'a str,
) -> Option<&'a str> {
    let path = match location.split_once("://") {
        Some((_, rest)) => {
            let (host, path) = rest.split_once('/')?;
            let is_api_host = status == StatusCode::CREATED || host == endpoint.api.authority();
            is_api_host.then_some(path)?
        }
        None => location.strip_prefix('/')?,
    };
    let api = endpoint.api.join("/");
    let prefix = api.path().trim_start_matches('/');
    Some(path.strip_prefix(prefix).unwrap_or(path))
}

#[cfg(test)]
mod tests;
