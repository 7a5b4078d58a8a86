//! Selection of the on-chain headers that an edge sends.

use http::{HeaderMap, HeaderName, HeaderValue, header::CONTENT_ENCODING};
use wcdn_types::pb::edge::v1::WalrusHeader;

use crate::header_names::is_allowed_on_own_host;

/// Maximum number of headers for one file.
pub const MAX_HEADERS: usize = 64;

/// Maximum total size of one file's header names and values, in bytes.
pub const MAX_HEADER_BYTES: usize = 16 << 10;

/// Returns a file's valid and permitted headers, up to the limits.
///
/// The caller must remove `Strict-Transport-Security` unless the host name belongs to the site's owner.
pub fn owner_headers(on_chain: &[WalrusHeader]) -> HeaderMap {
    let (mut headers, mut budget) = (HeaderMap::new(), MAX_HEADER_BYTES);
    for (name, value) in on_chain.iter().filter_map(parse) {
        let Some(rest) = budget.checked_sub(name.as_str().len() + value.len()) else { continue };
        budget = rest;
        headers.insert(name, value);
        if headers.len() == MAX_HEADERS {
            break;
        }
    }
    headers
}

fn parse(header: &WalrusHeader) -> Option<(HeaderName, HeaderValue)> {
    let name = HeaderName::try_from(&header.name).ok().filter(is_allowed_on_own_host)?;
    let value = header.value.trim_matches([' ', '\t']);
    // site-builder sets `identity` on every file, which would prevent compression.
    if name == CONTENT_ENCODING && (value.is_empty() || value.eq_ignore_ascii_case("identity")) {
        return None;
    }
    Some((name, HeaderValue::from_bytes(value.as_bytes()).ok()?))
}
