//! The last step of every response: common headers, metrics, billing and the access log.

use std::time::Duration;

use http::{HeaderValue, StatusCode, header::STRICT_TRANSPORT_SECURITY};

use super::{
    attribution::{response_details, vault_of},
    encoding,
    failure::error_response,
};
use crate::{
    access_log::Pending,
    edge::{
        api_key,
        body::{Body, End, Sent},
        context::Edge,
        error::ServeError,
        header_lines::{CROSS_ORIGIN, RESOURCE_POLICY, Vary},
        outgoing::Outgoing,
        reply::Reply,
        request::Request,
        response::CacheResult,
        trace,
    },
    event_log::guard::BlocklistGuard,
    traffic::{ResponseDetails, ResponseSummary, ViewerInfo},
};

/// Turns a reply or an error into the response that the transport sends.
pub(in crate::edge) fn finish(
    edge: &Edge,
    request: Request,
    result: Result<Reply, ServeError>,
) -> Outgoing {
    let reply = result.unwrap_or_else(|error| error_response(&request, &error).into());
    finish_reply(edge, request, reply)
}

/// Like [`finish`], without copying the reply of a memory hit into a `Result`.
pub(in crate::edge) fn finish_reply(
    edge: &Edge,
    mut request: Request,
    mut reply: Reply,
) -> Outgoing {
    add_common_headers(edge, &request, &mut reply);
    let status = reply.response.status();
    let has_body = status != StatusCode::NOT_MODIFIED && status != StatusCode::NO_CONTENT;
    let length = has_body.then(|| reply.response.body().length());
    if request.is_head {
        *reply.response.body_mut() = Body::empty();
    }
    let elapsed = request.began.elapsed();
    let details = record_start(edge, &request, &reply, elapsed);
    let log = request.log.take().map(|log| log_start(edge, &request, &reply, log));
    let is_unbilled = reply.file.is_none()
        && (reply.is_declined
            || request.site.is_some()
            || api_key::is_internal_read(edge, &request.headers));
    // A block must also discard the bytes that wait in the connection's buffers.
    let blockable = reply.guard.as_ref().map(BlocklistGuard::ids);
    match (&request.stream, blockable) {
        (None, ids) => *request.connection.sending.lock() = ids,
        (Some(stream), Some(ids)) => stream.set_tag(ids),
        (Some(_), None) => {}
    }
    reply.response.body_mut().set_end(End {
        connection: request.connection,
        stream: request.stream,
        guard: reply.guard,
        log,
        file: reply.file,
        details,
        is_unbilled,
        key: request.key,
        sent: Sent::default(),
    });
    let Reply { response, hit, source, .. } = reply;
    Outgoing { response, hit, length, elapsed, source, id: request.id }
}

/// Finishes the reply to a health check, without metrics, billing or a log line. Its 503 would otherwise raise the error rate that
/// alerts and self-healing act on.
pub(in crate::edge) fn finish_uncounted(
    edge: &Edge,
    request: Request,
    mut reply: Reply,
) -> Outgoing {
    add_common_headers(edge, &request, &mut reply);
    if let Some(streams) = &request.connection.streams {
        // An HTTP/2 connection that carries only health checks is not idle.
        drop(streams.begin(()));
    }
    let Reply { mut response, hit, source, .. } = reply;
    let length = Some(response.body().length());
    if request.is_head {
        *response.body_mut() = Body::empty();
    }
    Outgoing { response, hit, length, elapsed: request.began.elapsed(), source, id: request.id }
}

fn add_common_headers(edge: &Edge, request: &Request, reply: &mut Reply) {
    let headers = reply.response.headers_mut();
    if edge.cors.allows_embedding(headers, &request.headers) {
        if let Some(hit) = &mut reply.hit {
            hit.is_embeddable = true;
        } else {
            // A site's rule or a stored header takes precedence.
            headers.entry(RESOURCE_POLICY).or_insert(HeaderValue::from_static(CROSS_ORIGIN));
        }
    }
    // The prebuilt headers of a hit contain the CORS headers that are the same for every origin.
    if reply.hit.is_none() || edge.cors.depends_on_origin() {
        match request.site {
            Some(_) => edge.cors.allow_by_default(headers, &request.headers),
            None => edge.cors.allow(headers, &request.headers),
        }
    }
    if reply.varies_by_encoding {
        encoding::add_vary(headers, reply.hit.as_mut(), Vary::AcceptEncoding);
    } else if reply.varies_by_accept {
        encoding::add_vary(headers, reply.hit.as_mut(), Vary::Accept);
    }
    let hsts = if request.is_custom_domain() { &edge.custom_domain_hsts } else { &edge.hsts };
    if request.connection.is_encrypted
        && let Some(hsts) = hsts
    {
        // The site's owner may have set one.
        headers.entry(STRICT_TRANSPORT_SECURITY).or_insert_with(|| hsts.clone());
    }
}

/// Counts the response. Returns the details to record when it ends, if it is part of the traffic breakdown.
fn record_start(
    edge: &Edge,
    request: &Request,
    reply: &Reply,
    elapsed: Duration,
) -> Option<Box<ResponseDetails>> {
    let status = reply.response.status();
    let viewer = ViewerInfo {
        client: request.client,
        headers: &request.headers,
        is_proxied: request.connection.is_proxy,
    };
    let is_sampled = edge.metrics.record_response(reply.source, status, elapsed, &viewer);
    trace::answered(status, reply.source.as_str());
    let body = reply.response.body();
    let is_streamed_file = reply.file.is_some() && body.is_streamed();
    let summary = ResponseSummary { status, length: body.length(), is_sampled, is_streamed_file };
    if !summary.may_be_counted() {
        return None;
    }
    let served = reply.file.as_ref().map(|(vault, _)| vault);
    response_details(edge, request, served, summary, &viewer)
}

fn log_start(edge: &Edge, request: &Request, reply: &Reply, mut log: Box<Pending>) -> Box<Pending> {
    let served = reply.file.as_ref().map(|(vault, _)| vault);
    if let Some(vault) = vault_of(edge, request, served) {
        log.set_vault(vault.id());
    }
    log.answered(
        reply.response.status(),
        reply.result.map(CacheResult::as_str),
        reply.source.as_str(),
    )
}
