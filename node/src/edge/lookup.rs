//! Finding a body: with the viewer, in memory, by a fill, or slice by slice.

use http::{HeaderValue, Response, StatusCode, header};
use wcdn_types::ContentId;

use super::{
    body::Body,
    cache_key::content_cache_key,
    conditions::{self, Match},
    context::Edge,
    encoding,
    error::ServeError,
    read::source::Content,
    request::Request,
    respond::{Reply, respond},
    response,
};
use crate::{cache::Lookup, content::etag};

/// What is answered without waiting for a body whose validator is in the URL: a viewer who has it needs none, wherever it
/// is.
pub(super) fn known(
    edge: &Edge,
    request: &Request,
    content: ContentId,
) -> Option<Result<Reply, ServeError>> {
    let found = edge.cache.lookup(&content_cache_key(&content));
    let varies_by_encoding = encoding::is_enabled_by_id(edge, request);
    match revalidated_etag(request, &found, varies_by_encoding, || etag::etag(&content)) {
        Some(etag) => {
            let reply = Reply::about(edge, content, unchanged(is_checked(&found), etag));
            Some(reply.map(|reply| Reply { varies_by_encoding, ..reply }))
        }
        None => answered(edge, request, found, content),
    }
}

/// The same for a part of one.
pub(super) fn held(
    edge: &Edge,
    request: &Request,
    content: ContentId,
) -> Option<Result<Reply, ServeError>> {
    answered(edge, request, edge.cache.lookup(&content_cache_key(&content)), content)
}

fn answered(
    edge: &Edge,
    request: &Request,
    found: Lookup,
    content: ContentId,
) -> Option<Result<Reply, ServeError>> {
    match found {
        Lookup::Hit(entry) => Some(respond(edge, request, Content::hit(content, entry))),
        Lookup::Refused(absence) => Some(Err(absence.into())),
        Lookup::Miss => None,
    }
}

/// The validator, if the viewer says that it has what that is of. But what is withheld or gone is so for every viewer
/// (RFC 9110 §13.2.1), and `If-Match` comes first (§13.2.2).
pub(super) fn has_already(
    request: &Request,
    found: &Lookup,
    validator: impl FnOnce() -> HeaderValue,
) -> Option<HeaderValue> {
    revalidated_etag(request, found, false, validator)
}

/// Like [`has_already`], but also matches the `ETag` of a compressed variant if `allows_compression`.
pub(super) fn revalidated_etag(
    request: &Request,
    found: &Lookup,
    allows_compression: bool,
    validator: impl FnOnce() -> HeaderValue,
) -> Option<HeaderValue> {
    let headers = &request.headers;
    if !request.has_conditions
        || !headers.contains_key(header::IF_NONE_MATCH)
        || headers.contains_key(header::IF_MATCH)
        || matches!(found, Lookup::Refused(_))
    {
        return None;
    }
    let etag = Some(validator()).filter(|etag| !etag.is_empty())?;
    if allows_compression
        && let Some(etag) =
            encoding::revalidated_variant(request, encoding::accepted(request), &etag)
    {
        return Some(etag);
    }
    (conditions::if_none_match(headers, Some(&etag)) == Match::Listed).then_some(etag)
}

/// Whether checked bytes are here.
pub(super) fn is_checked(found: &Lookup) -> bool {
    match found {
        Lookup::Hit(entry) => entry.record().level.is_verified(),
        Lookup::Refused(_) | Lookup::Miss => false,
    }
}

/// A 304 without a look at any bytes. That the viewer's copy lasts is said only where a checked one is here.
pub(super) fn unchanged(is_checked: bool, etag: HeaderValue) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NOT_MODIFIED;
    response::validators(response.headers_mut(), Some(etag), is_checked);
    response
}
