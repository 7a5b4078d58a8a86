//! What a request must pass before any cache is looked at: who asks, how often, and whether it makes sense.

use std::time::Duration;

use http::{HeaderMap, Method, Response, StatusCode, Version, header, request::Parts};

use super::{
    body::Body,
    connection::Connection,
    context::Edge,
    cors,
    error::{Code, ServeError},
    path::{self, PathError, Target},
    reply::Reply,
    request::Request,
};
use crate::{hosting::SiteHost, overload::ShedReason};

/// Returns whether a request is a valid health check. On the host name of a site or a vault, the path belongs to it.
#[inline]
pub(super) fn is_health_check(edge: &Edge, head: &Parts) -> bool {
    head.uri.path() == "/health"
        && matches!(head.method, Method::GET | Method::HEAD)
        && names_one_host(head, &head.headers)
        && edge.hosting.find_host(|| host(head, &head.headers)).is_none()
}

/// What the client must pass.
pub(super) fn admit(
    edge: &Edge,
    request: &mut Request,
) -> Result<(), Box<Result<Reply, ServeError>>> {
    let refusal = |reason, message, wait| {
        edge.metrics.shed(reason);
        Box::new(Err(ServeError::limited(message, wait)))
    };
    if let Some(streams) = &request.connection.streams {
        let most = edge.viewers.limits.load().max_streams_per_client;
        let in_flight = request.account().begin(most);
        let has_room = in_flight.is_some();
        request.stream = Some(streams.begin(in_flight));
        if !has_room {
            let message = "rate limit exceeded: too many concurrent requests from this client";
            return Err(refusal(ShedReason::ClientStreams, message, Duration::ZERO));
        }
    }
    let account = request.account();
    account.request(request.began).map_err(|wait| match account.has_key() {
        true => refusal(
            ShedReason::KeyRequests,
            "rate limit exceeded: too many requests with this API key",
            wait,
        ),
        false => refusal(
            ShedReason::ClientRequests,
            "rate limit exceeded: too many requests from this IP address",
            wait,
        ),
    })
}

/// What the request must pass by itself; what it asks for, or the answer it gets at once.
pub(super) fn pass(
    edge: &Edge,
    request: &mut Request,
    head: &Parts,
) -> Result<Target, Box<Result<Reply, ServeError>>> {
    let refusal = |error: ServeError| Box::new(Err(error));
    if !names_one_host(head, &request.headers) {
        let error =
            ServeError::new(Code::InvalidHost, "the request must have exactly one Host header");
        return Err(refusal(error));
    }
    match head.method {
        Method::GET | Method::HEAD => {}
        _ if request.is_walrus_site() && !is_preflight(&head.method, &request.headers) => {
            return Err(refusal(ServeError::walrus_site_method(&head.method)));
        }
        // A deployed site's rules can set CORS headers.
        _ if request.site.is_some()
            && !request.is_walrus_site()
            && is_preflight(&head.method, &request.headers) =>
        {
            request.is_preflight = true;
        }
        Method::OPTIONS => return Err(Box::new(Ok(preflight(edge, &request.headers).into()))),
        _ if request.site.is_some() && head.method != Method::CONNECT => {
            request.rejected_method = Some(Box::new(head.method.clone()));
        }
        _ => return Err(refusal(method_not_allowed(&head.method))),
    }
    if request.site.is_some() || request.vault_host.is_some() {
        return route_by_host(edge, request, head).map_err(refusal);
    }
    let target = path::parse(head.uri.path()).map_err(|error| match error {
        PathError::Unknown if may_be_unknown_site(edge, head, &request.headers) => {
            refusal(ServeError::sites_not_loaded())
        }
        error => refusal(error.into()),
    })?;
    if let Target::Named | Target::Ipfs = target {
        request.path = head.uri.path_and_query().cloned();
    } else if head.uri.query().is_some() {
        request.id_path = head.uri.path_and_query().cloned();
    }
    let authority = head.uri.authority();
    request.authority =
        authority.filter(|_| request.headers.contains_key(header::REFERER)).cloned();
    if let Target::ByteRange(_) = target {
        let range = path::byte_range_query(head.uri.query().unwrap_or_default());
        let invalid = |error: path::QueryError| {
            refusal(ServeError::new(Code::InvalidByteRange, error.to_string()))
        };
        request.byte_range = Some(range.map_err(invalid)?);
    }
    Ok(target)
}

/// Returns the request's host. An authority in the URI takes precedence over `Host` (RFC 9112 §3.2.2).
pub(super) fn host<'a>(head: &'a Parts, headers: &'a HeaderMap) -> Option<&'a [u8]> {
    head.uri.host().map(str::as_bytes).or_else(|| Some(headers.get(header::HOST)?.as_bytes()))
}

/// Returns whether the request may be for a site that this edge has never loaded. An IP address is never a site.
fn may_be_unknown_site(edge: &Edge, head: &Parts, headers: &HeaderMap) -> bool {
    let is_domain = |host: &[u8]| host.contains(&b'.') && host.iter().any(u8::is_ascii_alphabetic);
    edge.hosting.lacks_host_list()
        && !edge.names.has_loaded_sites()
        && host(head, headers).is_some_and(is_domain)
}

/// Routes any path on the host name of a site or a vault to it.
fn route_by_host(edge: &Edge, request: &mut Request, head: &Parts) -> Result<Target, ServeError> {
    let Connection { is_encrypted, is_proxy, server_name, .. } = &*request.connection;
    let is_covered = |host| edge.hosting.connection_covers(server_name.as_deref(), host);
    if *is_encrypted && !*is_proxy && !host(head, &request.headers).is_some_and(is_covered) {
        let message = "the certificate of this TLS connection does not cover the requested host; open a new \
            connection with that host name in SNI";
        return Err(ServeError::new(Code::Misdirected, message));
    }
    if request.site.as_ref().is_some_and(SiteHost::is_unused) {
        return Err(ServeError::site_not_found());
    }
    if request.site.is_some() || request.headers.contains_key(header::REFERER) {
        request.authority = head.uri.authority().cloned();
    }
    request.path = Some(head.uri.path_and_query().ok_or(PathError::Unknown)?.clone());
    Ok(Target::Named)
}

/// What HTTP/1.1 demands of every request (RFC 9112 §3.2), and what HTTP/2 has instead: an
/// `:authority`, which a `Host` may repeat but not contradict (RFC 9113 §8.3.1).
fn names_one_host(head: &Parts, headers: &HeaderMap) -> bool {
    let mut hosts = headers.get_all(header::HOST).iter();
    let named = match head.version {
        Version::HTTP_2 => head.uri.authority().map(|authority| authority.as_str().as_bytes()),
        Version::HTTP_11 => None,
        _ => return true,
    };
    match (named, hosts.next()) {
        (None, None) => false,
        (Some(named), Some(host)) if !named.eq_ignore_ascii_case(host.as_bytes()) => false,
        _ => hosts.next().is_none(),
    }
}

fn is_preflight(method: &Method, headers: &HeaderMap) -> bool {
    method == Method::OPTIONS
        && headers.contains_key(header::ORIGIN)
        && headers.contains_key(header::ACCESS_CONTROL_REQUEST_METHOD)
}

pub(super) fn preflight(edge: &Edge, headers: &HeaderMap) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NO_CONTENT;
    // Of itself it invites keys only where they count for something.
    let fields =
        if edge.viewers.clients.limits_keys() { cors::FIELDS_WITH_KEYS } else { cors::FIELDS };
    cors::preflight(response.headers_mut(), headers, fields);
    response
}

pub(super) fn method_not_allowed(method: &Method) -> ServeError {
    ServeError::new(
        Code::MethodNotAllowed,
        format!("method {method} is not allowed; an edge accepts GET, HEAD and OPTIONS"),
    )
}
