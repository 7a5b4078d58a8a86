//! From what was found to a response: conditions, ranges, headers.

use std::{ops::Range, sync::Arc};

use http::{
    HeaderValue, Response, StatusCode,
    header::{ACCEPT_RANGES, CONTENT_RANGE, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG},
};
use wcdn_types::ContentId;

use super::{
    body::Body,
    conditions::{self, Match},
    context::Edge,
    encoding,
    error::{Code, ServeError},
    multipart,
    named::ResolvedFile,
    named_headers::NamedHeaders,
    range::{self, Resolved},
    read::source::{ByteSource, Content},
    request::Request,
    response::{CacheResult, Facts},
    response_headers::Hit,
};
use crate::{
    content::{
        ServedFrom,
        coding::AcceptedCodings,
        media_type::MediaType,
        owner_headers::{self, OwnerHeaders},
    },
    event_log::guard::BlocklistGuard,
    names::{FileVersion, VaultSettings},
};

/// A response, and what is counted and logged of it.
pub(super) struct Reply {
    pub(super) response: Response<Body>,
    /// What a hit says before all that the response has.
    pub(super) hit: Option<Hit>,
    pub(super) source: ServedFrom,
    pub(super) result: Option<CacheResult>,
    /// What it is of, if that may come to be withheld; it counts for that.
    pub(super) guard: Option<BlocklistGuard>,
    /// The vault and the file that the URL names. The response is counted for them.
    pub(super) file: Option<(Arc<VaultSettings>, Arc<FileVersion>)>,
    /// Whether the response depends on `Accept-Encoding`.
    pub(super) varies_by_encoding: bool,
}

impl Reply {
    /// A response that has no bytes of `content`, and counts for it.
    ///
    /// # Errors
    /// If it is withheld.
    pub(super) fn about(
        edge: &Edge,
        content: ContentId,
        response: Response<Body>,
    ) -> Result<Self, ServeError> {
        let guard = BlocklistGuard::new(&edge.log, content)?;
        Ok(Self { guard: Some(guard), ..response.into() })
    }

    /// Counts the response for the file that the URL names, and applies blocks of the file's other ID.
    pub(super) fn by_name_of(
        mut self,
        edge: &Edge,
        file: (Arc<VaultSettings>, Arc<FileVersion>),
    ) -> Result<Self, ServeError> {
        if let Some((guard, alias)) = self.guard.zip(file.1.alias()) {
            self.guard = Some(guard.with_alias(&edge.log, alias)?);
        }
        Ok(Self { file: Some(file), ..self })
    }
}

impl From<Response<Body>> for Reply {
    fn from(response: Response<Body>) -> Self {
        Self {
            response,
            hit: None,
            source: ServedFrom::Edge,
            result: None,
            guard: None,
            file: None,
            varies_by_encoding: false,
        }
    }
}

impl Content {
    /// The same for whom a name led to it.
    pub(super) fn led_by(mut self, edge: &Edge, lead: ResolvedFile) -> Self {
        let is_checked = self.facts.result.level().is_verified();
        let lead = lead.checked_against(&self.facts.about);
        self.facts.terms =
            Some(lead.into_headers(&edge.names, self.facts.about.etag(), is_checked));
        self
    }
}

/// Which bytes of a body a response carries.
enum Window {
    All,
    /// One range, as 206; or, for the aggregator's byte-range route, as 200.
    One(Range<u64>),
    Several(Vec<Range<u64>>),
}

/// The response to a request whose body was found.
///
/// # Errors
/// Ids that are withheld by now, conditions that fail, and ranges that cannot be satisfied.
pub(super) fn respond(
    edge: &Edge,
    request: &Request,
    mut found: Content,
) -> Result<Reply, ServeError> {
    let guard = BlocklistGuard::new(&edge.log, found.id)?;
    let (source, result) = (found.facts.served_from(), Some(found.facts.result));
    let varies_by_encoding = encoding::is_eligible(edge, request, &found);
    let accepted =
        if varies_by_encoding { encoding::accepted(request) } else { AcceptedCodings::NONE };
    let reply = |(hit, response)| {
        let (guard, file) = (Some(guard), None);
        Reply { response, hit, source, result, guard, file, varies_by_encoding }
    };
    // A page that says that there is none is sent as a whole, whatever was wanted of the one that is not there.
    if let Some(status) = found.facts.terms.as_ref().map(NamedHeaders::status)
        && status != StatusCode::OK
    {
        encoding::select_variant(edge, accepted, &mut found);
        return Ok(reply(send(edge, found, status, Window::All)));
    }
    let etag = found.facts.validator();
    if request.has_conditions {
        if !conditions::if_match_holds(&request.headers, etag) {
            return Err(ServeError::new(
                Code::PreconditionFailed,
                "the If-Match header does not match the current ETag",
            ));
        }
        let variant_etag =
            etag.and_then(|etag| encoding::revalidated_variant(request, accepted, etag));
        if variant_etag.is_some() || conditions::if_none_match(&request.headers, etag) != Match::No
        {
            let mut response = not_modified(edge, &found.facts);
            if let Some(etag) = variant_etag {
                response.headers_mut().insert(ETAG, etag);
            }
            return Ok(Reply { varies_by_encoding, ..Reply::about(edge, found.id, response)? });
        }
    }
    if varies_by_encoding {
        encoding::select_variant(edge, accepted, &mut found);
    }
    let (status, window) = match &request.byte_range {
        Some(range) => (StatusCode::OK, Window::One(explicit(range, found.length)?)),
        None => windows(request, &found)?,
    };
    Ok(reply(send(edge, found, status, window)))
}

/// A 304; it repeats what a cache needs to know, and has no length.
fn not_modified(edge: &Edge, facts: &Facts) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NOT_MODIFIED;
    let mut headers = edge.response_headers.fields(facts, edge.log.confirmation());
    headers.remove(CONTENT_TYPE);
    headers.remove(CONTENT_SECURITY_POLICY);
    owner_headers::REPRESENTATION_HEADERS.iter().for_each(|name| drop(headers.remove(name)));
    *response.headers_mut() = headers;
    response
}

fn windows(request: &Request, found: &Content) -> Result<(StatusCode, Window), ServeError> {
    let whole = Ok((StatusCode::OK, Window::All));
    // A Range means something for GET alone (RFC 9110 §14.2).
    if !request.has_conditions
        || request.is_head
        || !conditions::if_range_holds(&request.headers, found.facts.validator())
    {
        return whole;
    }
    let is_packed = found.facts.about.owner_headers().is_some_and(OwnerHeaders::is_compressed)
        || found.facts.terms.as_ref().is_some_and(NamedHeaders::is_compressed);
    match range::of(&request.headers).resolve(found.length) {
        Resolved::Whole => whole,
        Resolved::Single(range) => Ok((StatusCode::PARTIAL_CONTENT, Window::One(range))),
        // `Content-Encoding` would apply to the multipart framing too.
        Resolved::Multi(ranges) if !is_packed => {
            Ok((StatusCode::PARTIAL_CONTENT, Window::Several(ranges)))
        }
        Resolved::Multi(_) => whole,
        Resolved::Unsatisfiable => Err(ServeError::unsatisfiable(found.length)),
    }
}

/// The window of the byte-range route, which clamps nothing.
fn explicit(range: &Range<u64>, length: u64) -> Result<Range<u64>, ServeError> {
    if range.is_empty() || range.end > length {
        return Err(ServeError::new(
            Code::InvalidByteRange,
            format!(
                "invalid byte range {} to {}; the blob is {length} bytes long",
                range.start, range.end
            ),
        ));
    }
    Ok(range.clone())
}

fn send(
    edge: &Edge,
    found: Content,
    status: StatusCode,
    window: Window,
) -> (Option<Hit>, Response<Body>) {
    let Content { facts, length, source, .. } = found;
    let log = edge.log.confirmation();
    let (hit, headers, body) = match window {
        Window::All => {
            let (hit, headers) = edge.response_headers.head(facts, log);
            (hit, headers, one(source, 0..length))
        }
        Window::One(range) if status == StatusCode::PARTIAL_CONTENT => {
            let (hit, mut headers) = edge.response_headers.head(facts, log);
            headers.insert(CONTENT_RANGE, range::content_range(&range, length));
            (hit, headers, one(source, range))
        }
        // The byte-range route has the range in its URL, and looks at no other.
        Window::One(range) => {
            let mut headers = edge.response_headers.fields(&facts, log);
            headers.insert(ACCEPT_RANGES, HeaderValue::from_static("none"));
            (None, headers, one(source, range))
        }
        Window::Several(ranges) => {
            let mut headers = edge.response_headers.fields(&facts, log);
            let body = {
                let media = facts.media().cloned().unwrap_or(MediaType::OCTET_STREAM);
                let framing = multipart::Framing::new(&media, &ranges, length);
                headers.insert(CONTENT_TYPE, framing.content_type());
                framing.into_body(source, ranges)
            };
            (None, headers, body)
        }
    };
    let mut response = Response::new(body);
    *response.status_mut() = status;
    *response.headers_mut() = headers;
    (hit, response)
}

fn one(source: ByteSource, range: Range<u64>) -> Body {
    let length = range.end - range.start;
    Body::new(source.into_payload(range), length)
}
