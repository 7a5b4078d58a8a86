//! Path prefixes, and the requests that get special handling because of their path.

use axum::body::{Body, HttpBody as _};
use http::{Method, request::Parts};
use wcdn_core::uploads::ops::urls::PATH_PREFIX;

/// Path prefix of the REST API.
pub(crate) const HOME: &str = "/api/v1";

/// Path prefix of the Tusky proxy.
pub(crate) const TUSKY_PREFIX: &str = "/tusky/";

/// Whether a request uploads files. Such requests are streamed and have no overall timeout.
pub(crate) fn is_upload_request(head: &Parts) -> bool {
    let path = head.uri.path();
    let api_path = path.strip_prefix(HOME).unwrap_or_default();
    let is_tus = api_path == "/uploads" || api_path.starts_with("/uploads/");
    is_tus
        || is_upload_url(path)
        || path.starts_with(TUSKY_PREFIX)
        || head.method == Method::POST && (api_path == "/files" || path == "/upload/file")
}

/// Whether a path contains the token of an upload URL.
pub(crate) fn is_upload_url(path: &str) -> bool {
    path.strip_prefix(PATH_PREFIX).is_some_and(|token| !token.is_empty())
}

/// Removes the token from the path of an upload URL.
pub(crate) fn without_upload_token(path: &str) -> &str {
    if is_upload_url(path) { PATH_PREFIX } else { path }
}

/// Whether the body must be buffered before forwarding, because Tusky requires a length and the client sent none.
pub(crate) fn needs_body_buffering(head: &Parts, body: &Body) -> bool {
    head.uri.path().starts_with(TUSKY_PREFIX) && body.size_hint().exact().is_none()
}
