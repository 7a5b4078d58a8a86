//! Content negotiation for compressed responses: which responses vary, and which variant a request gets.

use std::sync::Arc;

use http::{
    HeaderMap, HeaderValue,
    header::{IF_MATCH, RANGE, VARY},
};
use wcdn_daemon::fair::OwnerKey;

use super::{
    cache_key::content_cache_key,
    conditions::{self, Match},
    context::Edge,
    header_lines::ACCEPT_ENCODING,
    path::Family,
    read::source::{ByteSource, Content},
    request::Request,
    response::About,
    response_headers::Hit,
};
use crate::content::{
    coding::{self, AcceptedCodings, COMPRESSED_LENGTHS},
    etag,
    owner_headers::OwnerHeaders,
};

/// Returns whether compression is on for a request that names content by its Walrus ID.
pub(super) fn is_enabled_by_id(edge: &Edge, request: &Request) -> bool {
    // Only named and IPFS requests keep their path.
    edge.compressor.compresses_by_id() && request.family == Family::Cdn && request.path.is_none()
}

/// Returns whether a response with this body is compressed for some clients, now or once the body is cached.
pub(super) fn is_eligible(edge: &Edge, request: &Request, found: &Content) -> bool {
    let facts = &found.facts;
    let is_enabled = match &facts.terms {
        Some(terms) => terms.allows_compression(),
        None => is_enabled_by_id(edge, request),
    };
    is_enabled
        && COMPRESSED_LENGTHS.contains(&found.length)
        && facts.media().is_none_or(coding::is_compressible)
        && !facts.about.owner_headers().is_some_and(OwnerHeaders::is_compressed)
}

/// Returns the codings in which an eligible response may be sent.
///
/// Ranges and `If-Match` need a strong `ETag`, which variants lack. Clients use HEAD to learn the length for later
/// ranges, so it describes the uncompressed body too.
pub(super) fn accepted(request: &Request) -> AcceptedCodings {
    let has = |name| request.has_conditions && request.headers.contains_key(name);
    if request.is_head || has(RANGE) || has(IF_MATCH) {
        return AcceptedCodings::NONE;
    }
    AcceptedCodings::from_request(&request.headers)
}

/// Returns the `ETag` of an accepted variant that `If-None-Match` lists. `etag` is that of the uncompressed body.
pub(super) fn revalidated_variant(
    request: &Request,
    accepted: AcceptedCodings,
    etag: &HeaderValue,
) -> Option<HeaderValue> {
    let mut etags = accepted.iter().map(|coding| etag::variant_etag(etag, coding));
    etags.find(|etag| conditions::if_none_match(&request.headers, Some(etag)) == Match::Listed)
}

/// Replaces the body with an accepted variant, if one is ready.
pub(super) fn select_variant(edge: &Edge, accepted: AcceptedCodings, found: &mut Content) {
    let (About::Entry(described), ByteSource::Memory(body)) =
        (&mut found.facts.about, &mut found.source)
    else {
        return;
    };
    let key = content_cache_key(&found.id);
    let owner = found.facts.terms.as_ref().map_or(OwnerKey::NONE, |terms| terms.owner());
    let Some((coding, variant)) = edge.compressor.select(owner, &key, body, accepted) else {
        return;
    };
    found.length = variant.record().length;
    (*described, *body) = (Arc::clone(&variant), variant);
    if let Some(terms) = &mut found.facts.terms {
        terms.set_coding(coding);
    }
}

/// Adds `accept-encoding` to `Vary`. Other values are merged into the same line, because some caches read only one.
pub(super) fn add_vary(headers: &mut HeaderMap, hit: Option<&mut Hit>) {
    if !headers.contains_key(VARY) {
        match hit {
            Some(hit) => hit.varies_by_encoding = true,
            None => drop(headers.insert(VARY, HeaderValue::from_static(ACCEPT_ENCODING))),
        }
        return;
    }
    let lines = headers.get_all(VARY).iter();
    let others = lines
        .flat_map(|line| line.as_bytes().split(|byte| *byte == b','))
        .map(<[u8]>::trim_ascii)
        .filter(|name| !name.is_empty() && !name.eq_ignore_ascii_case(ACCEPT_ENCODING.as_bytes()));
    let names: Vec<&[u8]> = others.chain([ACCEPT_ENCODING.as_bytes()]).collect();
    let merged = if names.contains(&&b"*"[..]) { b"*".to_vec() } else { names.join(&b", "[..]) };
    headers.insert(VARY, HeaderValue::try_from(merged).expect("parts of header values are valid"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn vary_values_are_merged_into_one_line() {
        for (lines, expected) in [
            (&[][..], "accept-encoding"),
            (&["origin"], "origin, accept-encoding"),
            (&["Cookie, Accept-Encoding,", "origin"], "Cookie, origin, accept-encoding"),
            (&["*", "origin"], "*"),
        ] {
            let mut headers =
                lines.iter().map(|line| (VARY, HeaderValue::from_static(line))).collect();
            add_vary(&mut headers, None);
            assert_eq!(headers.get_all(VARY).iter().collect::<Vec<_>>(), [expected]);
        }
    }
}
