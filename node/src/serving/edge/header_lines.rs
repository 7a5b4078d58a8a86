//! Header names and values that prebuilt and individual headers share.

use http::HeaderName;

pub(super) const SERVER_TIMING: HeaderName = HeaderName::from_static("server-timing");
pub(super) const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
pub(super) const RESOURCE_POLICY: HeaderName =
    HeaderName::from_static("cross-origin-resource-policy");

/// The [`RESOURCE_POLICY`] that lets any page embed a response.
pub(super) const CROSS_ORIGIN: &str = "cross-origin";

/// The `Vary` value of a response that depends on nothing else.
pub(super) const ACCEPT_ENCODING: &str = "accept-encoding";

/// The request header by which the edge chose among representations. Resized images are never compressed.
#[derive(Debug, Clone, Copy)]
pub(super) enum Vary {
    Accept,
    AcceptEncoding,
}

impl Vary {
    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::Accept => "accept",
            Self::AcceptEncoding => ACCEPT_ENCODING,
        }
    }
}
