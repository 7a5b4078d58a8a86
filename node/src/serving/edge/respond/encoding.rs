//! Content negotiation for compressed responses: which responses vary, and which variant a request gets.

use std::sync::{Arc, atomic::Ordering::Relaxed};

use http::{
    HeaderMap, HeaderValue,
    header::{CONTENT_ENCODING, VARY},
};
use wcdn_daemon::fair::OwnerKey;

use crate::{
    compression::Selection,
    content::{
        coding::{self, COMPRESSED_LENGTHS, Coding},
        etag::variant_etag,
        owner_headers::OwnerHeaders,
    },
    edge::{
        cache_key::content_cache_key,
        context::Edge,
        header_lines::Vary,
        named_headers::NamedHeaders,
        path::Family,
        read::source::{ByteSource, Content},
        request::Request,
        response::{About, Facts},
        response_headers::Hit,
    },
    entry::Entry,
    event_log::metrics::Tier,
};

/// A variant that is being computed, and that the request should wait for.
pub(in crate::edge) struct PendingVariant {
    source: Arc<Entry>,
    coding: Coding,
}

impl PendingVariant {
    /// Waits until the variant is ready, has failed or is late. Returns `content`, unless it was purged meanwhile.
    pub(in crate::edge) async fn wait(self, edge: &Edge, content: Content) -> Option<Content> {
        edge.compressor.wait_for(&self.source, self.coding).await;
        let token = self.source.record().token;
        edge.log.admits(&content.id.blob(), token, Tier::Fill).then_some(content)
    }
}

/// Returns whether the resource's settings allow compression.
pub(super) fn is_enabled(edge: &Edge, request: &Request, facts: &Facts) -> bool {
    match &facts.terms {
        _ if request.byte_range.is_some() => false,
        Some(terms) if terms.allows_compression() => true,
        Some(terms) if !terms.is_by_id() => false,
        // Only named and IPFS requests keep their path.
        _ => {
            edge.compressor.compresses_by_id()
                && request.family == Family::Cdn
                && request.path.is_none()
        }
    }
}

/// Returns whether content is compressed for some clients, now or once it is cached.
pub(super) fn is_eligible(edge: &Edge, request: &Request, content: &Content) -> bool {
    let facts = &content.facts;
    is_enabled(edge, request, facts)
        && COMPRESSED_LENGTHS.contains(&content.length)
        && facts.media().is_none_or(coding::is_compressible)
        && !facts.about.owner_headers().is_some_and(OwnerHeaders::is_compressed)
}

/// Replaces the body with an accepted variant, if one is ready. Otherwise returns the one to wait for, if any.
pub(super) fn select_variant(
    edge: &Edge,
    request: &Request,
    content: &mut Content,
) -> Option<PendingVariant> {
    let ByteSource::Memory(body) = &mut content.source else { return None };
    let is_by_id = content.facts.terms.as_ref().is_some_and(NamedHeaders::is_by_id);
    match content.facts.about {
        About::Entry(_) => {}
        About::Described(_) if is_by_id => {}
        _ => return None,
    }
    let key = content_cache_key(&content.id);
    let owner = content.facts.terms.as_ref().map_or(OwnerKey::NONE, |terms| terms.owner());
    let accepted = request.accepted_codings();
    let may_wait = || !request.has_missed_variant.swap(true, Relaxed);
    let (coding, variant) = match edge.compressor.select(owner, &key, body, accepted, may_wait) {
        Selection::Variant(coding, variant) => (coding, variant),
        Selection::Pending(coding) => {
            return Some(PendingVariant { source: Arc::clone(body), coding });
        }
        Selection::Uncompressed => return None,
    };
    content.length = variant.record().length;
    match (&mut content.facts.about, &mut content.facts.terms) {
        // An object, a CID and a former patch ID have their own `ETag` and headers.
        (About::Described(described), Some(terms)) => {
            if !described.etag.is_empty() {
                described.etag = variant_etag(&described.etag, coding);
            }
            let headers = &mut Arc::make_mut(terms.overrides.get_or_insert_default()).headers;
            headers.insert(CONTENT_ENCODING, HeaderValue::from_static(coding.as_str()));
        }
        (about, terms) => {
            if let Some(terms) = terms {
                terms.set_coding(coding, about.etag());
            }
            *about = About::Entry(Arc::clone(&variant));
        }
    }
    *body = variant;
    None
}

/// Adds a header name to `Vary`. Other values are merged into the same line, because some caches read only one.
pub(super) fn add_vary(headers: &mut HeaderMap, hit: Option<&mut Hit>, vary: Vary) {
    if !headers.contains_key(VARY) {
        match hit {
            Some(hit) => hit.vary = Some(vary),
            None => drop(headers.insert(VARY, HeaderValue::from_static(vary.as_str()))),
        }
        return;
    }
    let lines = headers.get_all(VARY).iter();
    let others = lines
        .flat_map(|line| line.as_bytes().split(|byte| *byte == b','))
        .map(<[u8]>::trim_ascii)
        .filter(|name| !name.is_empty() && !name.eq_ignore_ascii_case(vary.as_str().as_bytes()));
    let names: Vec<&[u8]> = others.chain([vary.as_str().as_bytes()]).collect();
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
            add_vary(&mut headers, None, Vary::AcceptEncoding);
            assert_eq!(headers.get_all(VARY).iter().collect::<Vec<_>>(), [expected]);
        }
    }
}
