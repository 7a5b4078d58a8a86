//! Routes a URL for `wcdn cache explain` as a viewer's request is routed, without fetching the file or counting traffic.

use std::{
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

use http::Version;
use wcdn_types::{
    ContentId,
    pb::edge::v1::{DryRunRequest, DryRunResult},
};

use super::quickly;
use crate::edge::{
    admission,
    blocked::is_confirmed,
    cache_key::{blob_key, content_cache_key},
    connection::Connection,
    context::Edge,
    error::{Code, ServeError},
    ipfs, named,
    path::Target,
    repacked,
    request::Request,
    respond::Reply,
};

/// Returns the outcome of a GET request without credentials. The URL's host only selects a site, and is never contacted.
pub(crate) async fn dry_run(edge: &Edge, request: DryRunRequest) -> DryRunResult {
    route(edge, request).await.unwrap_or_else(|error| DryRunResult {
        status: error.status().as_u16().into(),
        code: error.code().as_str().to_owned(),
        message: error.message().to_owned(),
        ..DryRunResult::default()
    })
}

async fn route(edge: &Edge, request: DryRunRequest) -> Result<DryRunResult, ServeError> {
    let (request, passed) = {
        // HTTP/2 takes the host from the URI.
        let built = http::Request::get(request.url).version(Version::HTTP_2).body(());
        let malformed = |_| ServeError::new(Code::MalformedRequest, "the URL is malformed");
        let head = built.map_err(malformed)?.into_parts().0;
        let client = request.client.parse().unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
        let tls_host = head.uri.host().filter(|_| head.uri.scheme_str() == Some("https"));
        let connection = Arc::new(Connection::for_dry_run(edge, client, tls_host));
        let mut request = Request::new(edge, &connection, &head);
        request.site = edge.hosting.find_site(|| admission::host(&head, &head.headers));
        let passed = admission::pass(edge, &mut request, &head);
        (request, passed.map_err(|reply| (*reply).map(status_of)))
    };
    match passed {
        Ok(Target::Named) => {
            is_confirmed(&edge.log)?;
            Box::pin(named::dry_run(edge, &request)).await
        }
        Ok(target) => route_by_id(edge, &request, &target),
        Err(result) => result,
    }
}

fn route_by_id(
    edge: &Edge,
    request: &Request,
    target: &Target,
) -> Result<DryRunResult, ServeError> {
    match quickly(edge, request, target) {
        Some(Err(error)) if repacked::may_have_moved(edge, request, target, &error) => {}
        Some(reply) => return reply.map(status_of),
        None => {}
    }
    let mut result = DryRunResult { status: 200, needs_fetch: true, ..DryRunResult::default() };
    match target {
        Target::Ipfs => {
            ipfs::check(edge, request)?;
            // Gateways supply the content, so the health of aggregators says nothing about it.
            result.needs_fetch = false;
        }
        Target::Patch(id) => {
            result.needs_fetch = !edge.cache.may_hold(&content_cache_key(&ContentId::Patch(*id)));
        }
        Target::Blob(id) | Target::ByteRange(id) | Target::QuiltPatches(id) => {
            result.needs_fetch = !edge.cache.may_hold(&blob_key(*id));
            result.blob = id.to_string();
        }
        _ => {}
    }
    Ok(result)
}

fn status_of(reply: Reply) -> DryRunResult {
    DryRunResult { status: reply.response.status().as_u16().into(), ..DryRunResult::default() }
}
