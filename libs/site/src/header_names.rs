//! Which headers the files of a website can say. All websites share an address with each other, and with the edge.

use http::HeaderName;

/// Those that say how bytes are sent, or what they are compared by.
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

/// Those that browsers heed for a whole host, and so for all other sites at the same address.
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

/// Those by which an edge tells of itself, or keeps its promises.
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

/// How others begin. CORS is the operator's to decide; for the rest a proxy before an edge sends files of its own, or keeps what
/// is not for everybody, whatever `Cache-Control` says.
const OF_OTHERS: [&str; 6] =
    ["access-control-", "edge-control", "surrogate-", "x-accel-", "x-lighttpd-", "x-sendfile"];

/// How those end that say to some caches what `Cache-Control` says to all (RFC 9213).
const OF_CACHES: &str = "-cache-control";

/// Whether a site may say it of its own files.
pub(super) fn is_of_site(name: &HeaderName) -> bool {
    let name = name.as_str();
    let is_listed = [&OF_TRANSFER[..], &OF_HOST, &OF_EDGE].iter().any(|it| it.contains(&name));
    let is_of_others = OF_OTHERS.iter().any(|beginning| name.starts_with(beginning));
    !is_listed && !is_of_others && !name.ends_with(OF_CACHES)
}
