//! Which pages of other origins may ask, and read the answer.

use axum::{
    extract::Request,
    response::{IntoResponse, Response},
};
use http::{
    HeaderMap, HeaderValue, Method, StatusCode,
    header::{
        ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS,
        ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS,
        ACCESS_CONTROL_MAX_AGE, ACCESS_CONTROL_REQUEST_METHOD, ORIGIN, VARY,
    },
};
use wcdn_daemon::origins::{Origins, asked_for};

/// What pages of other origins may do.
#[derive(Debug, Clone)]
pub struct Cors {
    origins: Origins,
    credentials: bool,
}

/// Headers that a page may send, beyond the few that it always may; others that it asks for, too.
const ASKED: &str = "api-key, authorization, content-type, idempotency-key, if-match, if-none-match, \
    last-event-id, tus-resumable, upload-checksum, upload-concat, upload-defer-length, \
    upload-length, upload-metadata, upload-offset, x-api-key, x-http-method-override, x-request-id";

/// Headers that a page may read, beyond the few that it always may.
const EXPOSED: &str = "allow, chunk-size, encrypted-aes-key, encrypted-vault-keys, etag, location, \
    ratelimit, ratelimit-policy, retry-after, \
    tus-checksum-algorithm, tus-extension, tus-max-size, tus-resumable, tus-version, upload-concat, \
    upload-defer-length, upload-expires, upload-length, upload-metadata, upload-offset, x-request-id";

impl Cors {
    pub fn new(config: &wcdn_config::Cors) -> Self {
        Self { origins: config.origins.clone(), credentials: config.credentials }
    }

    /// What a request of this origin is allowed by; none if it comes from no page, or from one that may
    /// not.
    pub(crate) fn asked(&self, headers: &HeaderMap) -> Option<HeaderValue> {
        let origin = headers.get(ORIGIN)?;
        self.origins.allow(origin)
    }

    /// The answer to "may I?", good for a day.
    pub(crate) fn preflight(&self, of_request: &HeaderMap) -> Response {
        let mut response = StatusCode::NO_CONTENT.into_response();
        let headers = response.headers_mut();
        let asked = asked_for(of_request).unwrap_or(HeaderValue::from_static(ASKED));
        let methods = HeaderValue::from_static("GET, HEAD, POST, PUT, PATCH, DELETE");
        headers.insert(ACCESS_CONTROL_ALLOW_METHODS, methods);
        headers.insert(ACCESS_CONTROL_ALLOW_HEADERS, asked);
        headers.insert(ACCESS_CONTROL_MAX_AGE, HeaderValue::from_static("86400"));
        response
    }

    /// Lets every page read the response to a request whose URL is its only credential.
    pub(crate) fn allow_any_origin(headers: &mut HeaderMap) {
        headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
        headers.insert(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static(EXPOSED));
    }

    /// Lets a page read the response, if it may.
    pub(crate) fn allow(&self, origin: Option<HeaderValue>, headers: &mut HeaderMap) {
        if self.origins.depend() {
            headers.append(VARY, HeaderValue::from_static("origin"));
        }
        let Some(origin) = origin else {
            headers.remove(ACCESS_CONTROL_ALLOW_METHODS);
            headers.remove(ACCESS_CONTROL_ALLOW_HEADERS);
            return;
        };
        headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        headers.insert(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static(EXPOSED));
        if self.credentials {
            headers.insert(ACCESS_CONTROL_ALLOW_CREDENTIALS, HeaderValue::from_static("true"));
        }
    }
}

/// Whether a request only asks whether another one may be made.
pub(crate) fn is_preflight(request: &Request) -> bool {
    request.method() == Method::OPTIONS
        && request.headers().contains_key(ORIGIN)
        && request.headers().contains_key(ACCESS_CONTROL_REQUEST_METHOD)
}
