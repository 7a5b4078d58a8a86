//! Requests for content that is already cached. They start no fill and wait for none, so they cannot loop.
//!
//! ```text
//! GET /cached/v1/{id}/{part}    with the headers of an ordinary request
//!     wcdn-max-body: 32768      a longer body is only announced; 0 from another region marks a background fetch
//!     wcdn-columns: 3-5         replaces the part with a file of a quilt; `wcdn-total` is then the length of the body
//!
//! 200 as for an ordinary request
//! 204 wcdn-cached: {length of the blob} | fetching | throttled | missing
//! ```
//!
//! Older edges return 400.

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Request, request};
use http_body_util::Empty;
use wcdn_types::NodeId;

use super::{client::Download, wire::Ask};
use crate::entry::Part;

/// The result of a lookup in a cache.
#[derive(Debug)]
pub(crate) enum Cached<B = Box<Download>> {
    /// The requested bytes.
    Body(B),
    /// The body exceeds the request's limit, or the blob can only be read in slices.
    Held { total: u64 },
    /// The content is not cached, but a fetch is running or about to start.
    Fetching,
    /// Another region has the content, but is at its egress limit.
    Throttled,
    /// The content is not available from this cache. It may exist on Walrus.
    Missing,
}

const PREFIX: &str = "/cached";
const MAX_BODY: &str = "wcdn-max-body";
const COLUMNS: &str = "wcdn-columns";
const CACHED: &str = "wcdn-cached";

impl<B> Cached<B> {
    pub(crate) fn is_found(&self) -> bool {
        matches!(self, Self::Body(_) | Self::Held { .. })
    }

    /// Returns the metric label.
    pub(crate) fn outcome(&self) -> &'static str {
        match self {
            Self::Body(_) => "found",
            Self::Held { .. } => "held",
            Self::Fetching => "fetching",
            Self::Throttled => "throttled",
            Self::Missing => "missing",
        }
    }

    /// Writes the headers of a 204 response.
    pub(crate) fn write(&self, headers: &mut HeaderMap) {
        let value = match self {
            Self::Held { total } => HeaderValue::from(*total),
            other => HeaderValue::from_static(other.outcome()),
        };
        headers.insert(CACHED, value);
    }

    /// Parses the headers of a 204 response.
    pub(super) fn read(headers: &HeaderMap) -> Self {
        match headers.get(CACHED).and_then(|value| value.to_str().ok()).unwrap_or_default() {
            "fetching" => Self::Fetching,
            "throttled" => Self::Throttled,
            other => other.parse().map_or(Self::Missing, |total| Self::Held { total }),
        }
    }
}

/// Returns the request that determines the length of the body. A file of a quilt is framed like a whole blob.
pub(crate) fn framing(ask: &Ask) -> Ask {
    let mut framing = ask.clone();
    if matches!(ask.key.part, Part::Patch { .. }) {
        framing.key.part = Part::Whole;
    }
    framing
}

pub(super) fn to_request(ask: &Ask, node: &NodeId, max_body: u64) -> Request<Empty<Bytes>> {
    let mut request = framing(ask).to_request(node);
    if let Part::Patch { start, end } = ask.key.part {
        let columns = HeaderValue::try_from(format!("{start}-{end}")).expect("digits are ASCII");
        request.headers_mut().insert(COLUMNS, columns);
    }
    let uri = format!("https://{}{PREFIX}{}", super::tls::NAME, request.uri().path());
    *request.uri_mut() = uri.parse().expect("the prefix keeps the path valid");
    request.headers_mut().insert(MAX_BODY, HeaderValue::from(max_body));
    request
}

/// Returns the request, its sender and its body limit, or `None` for any other kind of request.
pub(crate) fn parse_request(head: &request::Parts) -> Option<(Ask, NodeId, u64)> {
    let path = head.uri.path().strip_prefix(PREFIX)?;
    let max_body = head.headers.get(MAX_BODY)?.to_str().ok()?.parse().ok()?;
    let mut ordinary = head.clone();
    ordinary.uri = path.parse().ok()?;
    let (mut ask, node) = Ask::of_request(&ordinary).ok()?;
    if let Some(columns) = head.headers.get(COLUMNS) {
        let (start, end) = columns.to_str().ok()?.split_once('-')?;
        ask.key.part = Part::Patch { start: start.parse().ok()?, end: end.parse().ok()? };
    }
    Some((ask, node, max_body))
}
