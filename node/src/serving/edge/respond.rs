//! The Respond stage: conditions, ranges, encoding and headers, for every kind of resource and source.

mod attribution;
mod encoding;
mod failure;
pub(super) mod finish;
mod multipart;
mod preconditions;

use std::{mem, ops::Range};

use http::{
    HeaderMap, HeaderValue, Response, StatusCode,
    header::{ACCEPT_RANGES, CONTENT_RANGE, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG, IF_RANGE},
};

use self::{encoding::PendingVariant, preconditions::Precondition};
use super::{
    authorize::Authorized,
    body::Body,
    context::Edge,
    error::{Code, ServeError},
    named_headers::NamedHeaders,
    range::{self, Resolved},
    read::source::{ByteSource, Content},
    reply::{Page, Reply},
    request::Request,
    resource::Resource,
    response::{About, CacheResult, Facts},
    response_headers::{Hit, ResponseHeaders},
    selection::ByteSelection,
};
use crate::{
    content::{
        ServedFrom, etag,
        media_type::MediaType,
        owner_headers::{OwnerHeaders, REPRESENTATION_HEADERS},
    },
    entry::Level,
};

/// The reason that open content has no response.
pub(super) enum NoReply {
    Failed(ServeError),
    /// The response should be built again once the content is compressed.
    Compressing(Box<Compressing>),
}

/// Content whose response waits for a compressed variant.
pub(super) struct Compressing {
    pub(super) content: Content,
    pub(super) variant: PendingVariant,
}

impl From<ServeError> for NoReply {
    fn from(error: ServeError) -> Self {
        Self::Failed(error)
    }
}

/// Returns the bytes that the response will need, so that they can be read before it is built.
pub(super) fn needed_bytes<'a>(
    edge: &Edge,
    request: &'a Request,
    resource: &Resource,
) -> ByteSelection<'a> {
    select_bytes(request, resource, || {
        let etag = etag::etag(&resource.identity.content);
        preconditions::if_range_holds(request, &resource.expected_facts(edge, etag, Level::Full))
    })
}

fn select_bytes<'a>(
    request: &'a Request,
    resource: &Resource,
    if_range_holds: impl FnOnce() -> bool,
) -> ByteSelection<'a> {
    ByteSelection::of(request, || {
        // The range refers to the missing file, not to the site's error page. Edges can differ in a resized image's bytes.
        resource.status() == StatusCode::OK
            && resource.image().is_none()
            && (!request.headers.contains_key(IF_RANGE) || if_range_holds())
    })
}

/// Returns a 304 if the resource's validators alone show that the client's copy is current. `cached` is the content, if it is in
/// memory.
pub(super) fn revalidate(
    edge: &Edge,
    request: &Request,
    resource: &Authorized<Resource>,
    cached: Option<&Content>,
) -> Result<Option<Reply>, ServeError> {
    if resource.status() != StatusCode::OK || !preconditions::is_revalidation(request) {
        return Ok(None);
    }
    // The client may keep its copy for long only if this edge has verified the same bytes.
    let verified = cached.filter(|content| content.is_verified());
    let is_verified = resource.is_always_verified() || verified.is_some();
    let level = if is_verified { Level::Full } else { Level::Origin };
    let id = &resource.identity.content;
    // Verified content has its `ETag` already formatted.
    let etag =
        verified.map_or_else(|| etag::etag(id), |content| content.facts.about.etag().clone());
    let facts = resource.expected_facts(edge, etag, level);
    let varies_by_encoding = encoding::is_enabled(edge, request, &facts);
    let Precondition::NotModified(etag) =
        preconditions::evaluate(request, &facts, varies_by_encoding)
    else {
        return Ok(None);
    };
    let mut reply =
        Reply::from(not_modified(ResponseHeaders::for_revalidation(&facts), &facts, etag));
    reply.varies_by_encoding = varies_by_encoding;
    reply.guard = Some(resource.guard(&edge.log, id)?);
    Ok(Some(reply))
}

/// Builds the response for a resource whose content is open.
///
/// # Errors
/// If a precondition fails, a range cannot be satisfied, or the content is a blocked replica. At most once per request,
/// if a compressed variant will be ready soon.
pub(super) fn with_content(
    edge: &Edge,
    request: &Request,
    resource: &Authorized<Resource>,
    mut content: Content,
) -> Result<Reply, NoReply> {
    let guard = Some(resource.guard(&edge.log, &content.id)?);
    resource.describe(edge, &mut content.facts);
    if request.is_relayed
        && let Some(terms) = &mut content.facts.terms
    {
        terms.use_version_etag();
    }
    let status = resource.status();
    let varies_by_encoding = encoding::is_eligible(edge, request, &content);
    if request.has_conditions
        && status == StatusCode::OK
        && let Some(response) =
            check_preconditions(edge, request, &content.facts, varies_by_encoding)?
    {
        return Ok(Reply { guard, varies_by_encoding, ..response.into() });
    }
    if varies_by_encoding
        && let Some(variant) = encoding::select_variant(edge, request, &mut content)
    {
        return Err(NoReply::Compressing(Box::new(Compressing { content, variant })));
    }
    let source = content.facts.served_from();
    let result = Some(content.facts.result);
    let (hit, response) = match &request.byte_range {
        Some(range) => (None, with_exact_range(edge, content, range.clone())?),
        None => {
            let bytes = select_bytes(request, resource, || {
                preconditions::if_range_holds(request, &content.facts)
            });
            with_ranges(edge, content, status, &bytes)?
        }
    };
    Ok(Reply {
        response,
        hit,
        source,
        result,
        guard,
        file: None,
        is_declined: false,
        varies_by_encoding,
        varies_by_accept: false,
    })
}

/// Builds the response for a generated page.
#[cold]
pub(super) fn with_page(edge: &Edge, request: &Request, page: Page) -> Result<Reply, ServeError> {
    let etag = page.head.response.headers().get(ETAG).cloned().unwrap_or(etag::NONE);
    let about = About::Arriving { etag, media: None };
    let facts = Facts::of_id(about, CacheResult::Asked(Level::Full), ServedFrom::Edge);
    match preconditions::evaluate(request, &facts, false) {
        // For compatibility, `If-Match` never rejects a request for a page.
        Precondition::Passed | Precondition::Failed(_) => page.render(edge),
        Precondition::NotModified(_) | Precondition::NotModifiedIfPresent => {
            let mut reply = page.head;
            let headers = mem::take(reply.response.headers_mut());
            reply.response = not_modified(headers, &facts, None);
            Ok(reply)
        }
    }
}

/// Returns a 304, or `None` if the content must be sent.
fn check_preconditions(
    edge: &Edge,
    request: &Request,
    facts: &Facts,
    varies_by_encoding: bool,
) -> Result<Option<Response<Body>>, ServeError> {
    let etag = match preconditions::evaluate(request, facts, varies_by_encoding) {
        Precondition::Passed => return Ok(None),
        Precondition::Failed(message) => {
            return Err(ServeError::new(Code::PreconditionFailed, message));
        }
        Precondition::NotModified(etag) => etag,
        Precondition::NotModifiedIfPresent => None,
    };
    let headers = edge.response_headers.fields(facts, edge.log.confirmation());
    Ok(Some(not_modified(headers, facts, etag)))
}

/// Builds a 304. Its headers replace the cached ones, so it omits those that depend on the bytes.
fn not_modified(
    mut headers: HeaderMap,
    facts: &Facts,
    variant_etag: Option<HeaderValue>,
) -> Response<Body> {
    // An owner's policy alone would replace the cached sandbox. A Walrus Site has no sandbox.
    let keeps_policy = facts.terms.as_ref().is_some_and(NamedHeaders::is_walrus_file);
    let is_omitted = |name: &&http::HeaderName| {
        REPRESENTATION_HEADERS.contains(name)
            || *name == CONTENT_TYPE
            || (*name == CONTENT_SECURITY_POLICY && !keeps_policy)
    };
    for name in headers.keys().filter(is_omitted).cloned().collect::<Vec<_>>() {
        headers.remove(name);
    }
    if let Some(etag) = variant_etag {
        headers.insert(ETAG, etag);
    }
    build(StatusCode::NOT_MODIFIED, headers, Body::empty())
}

#[inline]
fn with_ranges(
    edge: &Edge,
    content: Content,
    mut status: StatusCode,
    bytes: &ByteSelection<'_>,
) -> Result<(Option<Hit>, Response<Body>), ServeError> {
    let length = content.length;
    let range = match bytes.resolve(length) {
        Resolved::Whole => None,
        Resolved::Single(range) => Some(range),
        // `Content-Encoding` would apply to the multipart framing too.
        Resolved::Multi(_) if has_content_encoding(&content.facts) => None,
        Resolved::Multi(ranges) => return Ok((None, with_multipart(edge, content, ranges))),
        Resolved::Unsatisfiable => return Err(ServeError::unsatisfiable(length)),
    };
    let (hit, mut headers) = edge.response_headers.head(content.facts, edge.log.confirmation());
    if let Some(range) = &range {
        status = StatusCode::PARTIAL_CONTENT;
        headers.insert(CONTENT_RANGE, range::content_range(range, length));
    }
    Ok((hit, build(status, headers, body_of(content.source, range.unwrap_or(0..length)))))
}

fn with_multipart(edge: &Edge, content: Content, ranges: Vec<Range<u64>>) -> Response<Body> {
    let media = content.facts.media().cloned().unwrap_or(MediaType::OCTET_STREAM);
    let framing = multipart::Framing::new(&media, &ranges, content.length);
    let mut headers = edge.response_headers.fields(&content.facts, edge.log.confirmation());
    headers.insert(CONTENT_TYPE, framing.content_type());
    build(StatusCode::PARTIAL_CONTENT, headers, framing.into_body(content.source, ranges))
}

/// Builds the response of the aggregator's byte-range route, which has status 200 and does not clamp the range.
fn with_exact_range(
    edge: &Edge,
    content: Content,
    range: Range<u64>,
) -> Result<Response<Body>, ServeError> {
    let Range { start, end } = range;
    let length = content.length;
    let Resolved::Single(range) = ByteSelection::Exact(range).resolve(length) else {
        // Clients learn a blob's length from the end of this message, as from an aggregator's.
        let message = format!("invalid byte range {start} to {end}; blob size is {length}");
        return Err(ServeError::new(Code::InvalidByteRange, message));
    };
    let mut headers = edge.response_headers.fields(&content.facts, edge.log.confirmation());
    headers.insert(ACCEPT_RANGES, HeaderValue::from_static("none"));
    Ok(build(StatusCode::OK, headers, body_of(content.source, range)))
}

fn has_content_encoding(facts: &Facts) -> bool {
    facts.about.owner_headers().is_some_and(OwnerHeaders::is_compressed)
        || facts.terms.as_ref().is_some_and(NamedHeaders::is_compressed)
}

fn body_of(source: ByteSource, range: Range<u64>) -> Body {
    let length = range.end - range.start;
    Body::new(source.into_payload(range), length)
}

#[inline]
fn build(status: StatusCode, headers: HeaderMap, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    *response.headers_mut() = headers;
    response
}
