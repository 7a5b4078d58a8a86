//! Evaluation of conditional requests, in the order of RFC 9110 §13.2.2.

use http::{
    HeaderMap, HeaderName, HeaderValue,
    header::{IF_MATCH, IF_MODIFIED_SINCE, IF_NONE_MATCH, IF_RANGE, IF_UNMODIFIED_SINCE},
};

use crate::{
    content::{
        etag,
        last_modified::{LastModified, parse_http_date},
    },
    edge::{
        conditions::{self, Match},
        named_headers::NamedHeaders,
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
    let has_copy = headers.contains_key(IF_NONE_MATCH) || headers.contains_key(IF_MODIFIED_SINCE);
    has_copy && !headers.contains_key(IF_MATCH) && request.byte_range.is_none()
}

pub(super) fn evaluate(request: &Request, facts: &Facts, varies_by_encoding: bool) -> Precondition {
    let headers = &request.headers;
    let etag = facts.validator();
    if !conditions::if_match_holds(headers, etag) {
        return Precondition::Failed("the If-Match header does not match the current ETag");
    }
    let modified =
        facts.terms.as_ref().and_then(NamedHeaders::last_modified).map(LastModified::seconds);
    let is_modified_since = |name| Some(modified? > date_header(headers, name)?);
    if !headers.contains_key(IF_MATCH) && is_modified_since(IF_UNMODIFIED_SINCE) == Some(true) {
        return Precondition::Failed("the file has changed since the If-Unmodified-Since date");
    }
    if !headers.contains_key(IF_NONE_MATCH) {
        return match is_modified_since(IF_MODIFIED_SINCE) {
            Some(false) => Precondition::NotModified(None),
            Some(true) | None => Precondition::Passed,
        };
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
    let modified =
        facts.terms.as_ref().filter(|terms| terms.sends_date).and_then(NamedHeaders::last_modified);
    // No two versions of a name share a date, so it is a strong validator.
    conditions::if_range_holds(&request.headers, facts.validator())
        || modified
            .is_some_and(|date| date_header(&request.headers, IF_RANGE) == Some(date.seconds()))
}

/// Returns a header's date in Unix seconds. An invalid or repeated header is ignored (§13.1.3).
fn date_header(headers: &HeaderMap, name: HeaderName) -> Option<u64> {
    let mut values = headers.get_all(name).iter();
    let value = values.next().filter(|_| values.next().is_none())?;
    parse_http_date(value.as_bytes())
}

/// Returns the `ETag` of an accepted variant that `If-None-Match` lists. `etag` is that of the uncompressed body.
fn listed_variant(request: &Request, etag: &HeaderValue) -> Option<HeaderValue> {
    let accepted = request.accepted_codings();
    let mut etags = accepted.iter().map(|coding| etag::variant_etag(etag, coding));
    etags.find(|etag| conditions::if_none_match(&request.headers, Some(etag)) == Match::Listed)
}
