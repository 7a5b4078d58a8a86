//! The response headers that a site may set.

use http::HeaderName;

/// The kind of host name that serves a website.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HostKind {
    /// Website vaults share one origin with each other and with the edge.
    Shared,
    /// A deployed site has its own origin.
    Own,
}

/// Netlify's directive for passwords. It is never a response header.
pub(super) const BASIC_AUTH: &str = "basic-auth";

impl HostKind {
    /// Returns whether `_headers` may set this header.
    pub(super) fn allows(self, name: &HeaderName, value: &str) -> bool {
        if self == Self::Shared {
            return is_allowed_header(name);
        }
        let value = value.to_ascii_lowercase();
        match name.as_str() {
            // Cookies of the parent domain belong to other sites too.
            "set-cookie" => {
                !value.split(';').skip(1).any(|it| it.trim_start().starts_with("domain"))
            }
            "clear-site-data" => !value.contains("cookies") && !value.contains(['*', '\\']),
            "allow" | "alt-svc" | "expect-ct" | "last-modified" | "retry-after"
            | "www-authenticate" => true,
            _ => is_allowed_header(name) || is_allowed_on_own_host(name),
        }
    }
}

/// Headers that control transfer or validation.
const TRANSFER_HEADERS: [&str; 18] = [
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
const HOST_WIDE_HEADERS: [&str; 13] = [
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
const EDGE_CONTROLLED_HEADERS: [&str; 9] = [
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
const RESERVED_PREFIXES: [&str; 6] =
    ["access-control-", "edge-control", "surrogate-", "x-accel-", "x-lighttpd-", "x-sendfile"];

/// Suffix of targeted cache control headers (RFC 9213).
const TARGETED_CACHE_CONTROL_SUFFIX: &str = "-cache-control";

/// Returns whether a site may set this header on its files.
pub(super) fn is_allowed_header(name: &HeaderName) -> bool {
    let name = name.as_str();
    let is_listed = [&TRANSFER_HEADERS[..], &HOST_WIDE_HEADERS, &EDGE_CONTROLLED_HEADERS]
        .iter()
        .any(|it| it.contains(&name));
    let has_reserved_prefix = RESERVED_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
    !is_listed
        && name != BASIC_AUTH
        && !has_reserved_prefix
        && !name.ends_with(TARGETED_CACHE_CONTROL_SUFFIX)
}

/// Returns whether a reserved header only describes the transfer, or configures the cache of another CDN. Edges do both
/// themselves, so a site works the same without its rule for that header.
pub(super) fn is_managed_by_edge(name: &str) -> bool {
    TRANSFER_HEADERS.contains(&name) && name != "location"
        || EDGE_CONTROLLED_HEADERS.contains(&name)
        || name == "edge-control"
        || name.starts_with("surrogate-")
        || name.ends_with(TARGETED_CACHE_CONTROL_SUFFIX)
}

/// Returns whether a Walrus Site may set this header. It has an origin of its own, so it may set more than other sites,
/// but nothing that affects sibling host names, as cookies do.
pub(super) fn is_allowed_on_own_host(name: &HeaderName) -> bool {
    const ORIGIN_WIDE_HEADERS: [&str; 6] = [
        "accept-ch",
        "critical-ch",
        "nel",
        "report-to",
        "service-worker-allowed",
        "strict-transport-security",
    ];
    let text = name.as_str();
    ORIGIN_WIDE_HEADERS.contains(&text)
        || text.starts_with("access-control-")
        || text == "x-content-type-options"
        || is_allowed_header(name) && !text.starts_with("proxy-")
}
