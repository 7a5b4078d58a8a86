//! Header names and values that prebuilt and individual headers share.

use http::HeaderName;

pub(super) const SERVER_TIMING: HeaderName = HeaderName::from_static("server-timing");
pub(super) const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// The `Vary` value of a response that depends on nothing else.
pub(super) const ACCEPT_ENCODING: &str = "accept-encoding";
