//! The response headers that a site may set. All sites share one origin with each other and with the edge.

use http::HeaderName;

/// Headers that control transfer or validation.
const OF_TRANSFER: [&str; 18] = [
    "accept-ranges",
    "age",
    "allow",
    "connection",
    "content-length",
    "content-range",
    "date",
    "etag",
    "keep-alive",
    "last-modified",
    "location",
    "proxy-authenticate",
    "proxy-connection",
    "retry-after",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

/// Headers that browsers apply to the whole host, and so to all other sites on it.
const OF_HOST: [&str; 13] = [
    "accept-ch",
    "alt-svc",
    "clear-site-data",
    "critical-ch",
    "expect-ct",
    "nel",
    "public-key-pins",
    "report-to",
    "service-worker-allowed",
    "set-cookie",
    "set-cookie2",
    "strict-transport-security",
    "www-authenticate",
];

/// Headers that the edge sets to describe itself or enforce its guarantees.
const OF_EDGE: [&str; 9] = [
    "cache-status",
    "server",
    "server-timing",
    "via",
    "x-cache",
    "x-content-type-options",
    "x-quilt-patch-identifier",
    "x-request-id",
    "x-source",
];

/// Reserved header prefixes. CORS is the operator's decision. The others make a proxy in front of the edge serve its
/// own files, or cache private content regardless of `Cache-Control`.
const OF_OTHERS: [&str; 6] =
    ["access-control-", "edge-control", "surrogate-", "x-accel-", "x-lighttpd-", "x-sendfile"];

/// Suffix of targeted cache control headers (RFC 9213).
const OF_CACHES: &str = "-cache-control";

/// Returns whether a site may set this header on its files.
pub(super) fn is_of_site(name: &HeaderName) -> bool {
    let name = name.as_str();
    let is_listed = [&OF_TRANSFER[..], &OF_HOST, &OF_EDGE].iter().any(|it| it.contains(&name));
    let is_of_others = OF_OTHERS.iter().any(|beginning| name.starts_with(beginning));
    !is_listed && !is_of_others && !name.ends_with(OF_CACHES)
}
