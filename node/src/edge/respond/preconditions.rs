//! Evaluation of conditional requests, in the order of RFC 9110 §13.2.2.

use http::{
    HeaderValue,
    header::{IF_MATCH, IF_NONE_MATCH},
};

use crate::{
    content::etag,
    edge::{
        conditions::{self, Match},
        request::Request,
        response::Facts,
    },
};

/// The result of a request's preconditions.
pub(super) enum Precondition {
    Passed,
    /// The client's copy is current. Holds its `ETag` if it is a compressed variant.
    NotModified(Option<HeaderValue>),
    /// The request has `If-None-Match: *`.
    NotModifiedIfPresent,
    /// The response is 412, with this message.
    Failed(&'static str),
}

/// Returns whether the request can get a 304 without a read.
pub(super) fn is_revalidation(request: &Request) -> bool {
    let headers = &request.headers;
    headers.contains_key(IF_NONE_MATCH)
        && !headers.contains_key(IF_MATCH)
        && request.byte_range.is_none()
}

pub(super) fn evaluate(request: &Request, facts: &Facts, varies_by_encoding: bool) -> Precondition {
    let headers = &request.headers;
    let etag = facts.validator();
    if !conditions::if_match_holds(headers, etag) {
        return Precondition::Failed("the If-Match header does not match the current ETag");
    }
    if varies_by_encoding && let Some(variant) = etag.and_then(|etag| listed_variant(request, etag))
    {
        return Precondition::NotModified(Some(variant));
    }
    match conditions::if_none_match(headers, etag) {
        Match::Listed => Precondition::NotModified(None),
        Match::Any => Precondition::NotModifiedIfPresent,
        Match::No => Precondition::Passed,
    }
}

/// Returns whether `If-Range` names the current version.
pub(super) fn if_range_holds(request: &Request, facts: &Facts) -> bool {
    conditions::if_range_holds(&request.headers, facts.validator())
}

/// Returns the `ETag` of an accepted variant that `If-None-Match` lists. `etag` is that of the uncompressed body.
fn listed_variant(request: &Request, etag: &HeaderValue) -> Option<HeaderValue> {
    let accepted = request.accepted_codings();
    let mut etags = accepted.iter().map(|coding| etag::variant_etag(etag, coding));
    etags.find(|etag| conditions::if_none_match(&request.headers, Some(etag)) == Match::Listed)
}
