//! One request, from its head to its response.
//!
//! What can be answered from memory or from the URL alone is answered without a future of its own
//! ([`Answer::Ready`]); only what must wait is boxed.

pub(super) mod dry_run;

use std::{future::Future, pin::Pin, sync::Arc};

use http::{HeaderMap, HeaderValue, Response, StatusCode, header, request::Parts};
use tracing::Instrument as _;
use wcdn_types::{BlobId, ContentId};

use super::{
    acme_challenge, admission, api_key,
    blocked::{is_confirmed, may_ask},
    body::{Body, End, Sent},
    cache_key::blob_key,
    connection::Connection,
    context::Edge,
    encoding,
    error::{Code, ServeError},
    ipfs, lookup, named,
    outgoing::Outgoing,
    own_content::OwnContent,
    path::{Family, Target},
    range,
    read::{
        quilt_file,
        source::{Content, ReadRequest},
        walrus,
    },
    repacked,
    request::Request,
    respond::{Reply, respond},
    response::{self, CacheResult},
    selection::ByteSelection,
    trace,
};
use crate::{
    access_log::Pending,
    cache::payload::PayloadSource,
    entry::quilt_index::CachedQuiltIndex,
    event_log::{Log, guard::BlocklistGuard},
    traffic::{ResponseSummary, ViewerInfo},
};

/// A response, now or later.
#[allow(clippy::large_enum_variant, reason = "a box would cost every hit an allocation")]
pub(super) enum Answer {
    /// Now.
    Ready(Outgoing),
    /// Once bytes have come.
    Waiting(Pin<Box<dyn Future<Output = Outgoing> + Send>>),
}

/// Answers a request. Its body, if it has one, is none of ours.
pub(super) fn serve(edge: &Arc<Edge>, connection: &Arc<Connection>, head: Parts) -> Answer {
    let span = trace::request(&head, edge.response_headers.node());
    match span.in_scope(|| begin(edge, connection, head)) {
        Answer::Waiting(response) if !span.is_none() => {
            Answer::Waiting(Box::pin(response.instrument(span)))
        }
        answer => answer,
    }
}

/// Answers what is no request.
pub(super) fn refuse(edge: &Edge, connection: &Arc<Connection>, error: ServeError) -> Outgoing {
    let nothing = http::Request::new(()).into_parts().0;
    finish(edge, Request::new(edge, connection, &nothing), Err(error))
}

fn begin(edge: &Arc<Edge>, connection: &Arc<Connection>, mut head: Parts) -> Answer {
    let mut request = Request::new(edge, connection, &head);
    let client = request.client;
    if !edge.access_log.is_off() {
        request.log =
            Pending::begin(&edge.access_log, client, &head, request.id.as_str(), request.began);
    }
    request.headers = std::mem::take(&mut head.headers);
    if let Some(site) = edge.hosting.find_site(|| admission::host(&head, &request.headers)) {
        request.log.iter_mut().for_each(|log| log.set_site(site.name()));
        (request.site, request.family) = (Some(site), Family::Cdn);
    }
    if let Some(response) = acme_challenge::answer(edge, &head) {
        return Answer::Ready(finish(edge, request, Ok(response.into())));
    }
    let passed = admission::admit(edge, &mut request)
        .and_then(|()| admission::pass(edge, &mut request, &head));
    let target = match passed {
        Ok(target) => target,
        Err(refusal) => return Answer::Ready(finish(edge, request, *refusal)),
    };
    let patch_error = match quickly(edge, &request, &target) {
        Some(Err(error)) if repacked::may_have_moved(edge, &request, &target, &error) => {
            Some(error)
        }
        Some(result) => return Answer::Ready(finish(edge, request, result)),
        None => None,
    };
    let edge = Arc::clone(edge);
    Answer::Waiting(Box::pin(async move {
        let result = slowly(&edge, &request, target, patch_error).await;
        finish(&edge, request, result)
    }))
}

fn own_content(edge: &Edge, request: &Request, blob: Option<BlobId>) -> OwnContent {
    let is_cached = || blob.is_some_and(|id| edge.cache.may_hold(&blob_key(id)));
    edge.own_content.for_request(|| api_key::is_internal_read(edge, &request.headers), is_cached)
}

/// What can be answered without waiting.
fn quickly(edge: &Edge, request: &Request, target: &Target) -> Option<Result<Reply, ServeError>> {
    if let Target::Status = target {
        return Some(Ok(status().into()));
    }
    let admitted = is_confirmed(&edge.log)
        .and_then(|()| own_content(edge, request, target.blob()).may_ask_for(&edge.log, target))
        .and_then(|()| may_be_asked_for(&edge.log, target));
    if let Err(error) = admitted {
        return Some(Err(error));
    }
    match target {
        Target::Status => None,
        Target::Named if acme_challenge::custom_domain_challenge(request).is_some() => None,
        Target::Named => named::try_respond_from_cache(edge, request),
        Target::Blob(id) => lookup::known(edge, request, ContentId::Blob(*id)),
        Target::ByteRange(id) => lookup::held(edge, request, ContentId::Blob(*id)),
        Target::Patch(id) => lookup::known(edge, request, ContentId::Patch(*id)),
        Target::QuiltFile { quilt, identifier } => match edge.quilts.known(*quilt, identifier)? {
            Ok(id) => match may_ask(&edge.log, &ContentId::Patch(id)) {
                Ok(()) => lookup::known(edge, request, ContentId::Patch(id)),
                Err(error) => Some(Err(error)),
            },
            Err(error) => Some(Err(error.into())),
        },
        Target::Object(_) | Target::QuiltPatches(_) | Target::Ipfs => None,
    }
}

/// Whether what a target names is withheld, as far as it names it: of others it is known once they
/// are resolved.
fn may_be_asked_for(log: &Log, target: &Target) -> Result<(), ServeError> {
    match target {
        Target::Blob(id) | Target::ByteRange(id) | Target::QuiltPatches(id) => {
            may_ask(log, &ContentId::Blob(*id))
        }
        Target::QuiltFile { quilt, .. } => may_ask(log, &ContentId::Blob(*quilt)),
        Target::Patch(id) => may_ask(log, &ContentId::Patch(*id)),
        Target::Object(_) | Target::Named | Target::Ipfs | Target::Status => Ok(()),
    }
}

/// What must be fetched first. It takes its time, in which the log may have become uncertain, or have ended a
/// pin. `patch_error` is the response to a request for a file in a quilt, unless the file has been repacked.
async fn slowly(
    edge: &Edge,
    request: &Request,
    target: Target,
    patch_error: Option<ServeError>,
) -> Result<Reply, ServeError> {
    let is_named = matches!(target, Target::Named);
    let reply = fetched(edge, request, target, patch_error).await?;
    is_confirmed(&edge.log)?;
    // What a name leads to was looked at when the response was made.
    if let Some(guard) = reply.guard.as_ref().filter(|_| !is_named) {
        let blob = guard.content_id().blob();
        own_content(edge, request, Some(blob)).may_ask(&edge.log, &blob)?;
    }
    Ok(reply)
}

async fn fetched(
    edge: &Edge,
    request: &Request,
    target: Target,
    patch_error: Option<ServeError>,
) -> Result<Reply, ServeError> {
    match target {
        Target::Blob(id) | Target::ByteRange(id) => respond(
            edge,
            request,
            walrus::open(
                &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
                ContentId::Blob(id),
            )
            .await?,
        ),
        Target::Patch(id) => {
            let in_place = Box::pin(async {
                quilt_file::open(
                    &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
                    id,
                )
                .await
            });
            respond(
                edge,
                request,
                repacked::find(edge, request, &target, patch_error, in_place).await?,
            )
        }
        Target::QuiltFile { quilt, ref identifier } => {
            let in_place = Box::pin(repacked::find_by_identifier(edge, request, quilt, identifier));
            respond(
                edge,
                request,
                repacked::find(edge, request, &target, patch_error, in_place).await?,
            )
        }
        Target::Object(object) => {
            let held = edge.objects.resolve(object, request.account(), edge.patience).await;
            let held = held.map_err(|error| ServeError::from(&*error))?;
            edge.own_content.may_ask(&edge.log, &held.blob)?;
            may_ask(&edge.log, &ContentId::Blob(held.blob))?;
            let found = walrus::open(
                &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
                ContentId::Blob(held.blob),
            )
            .await?;
            let facts = found.facts.of_object(&held);
            respond(edge, request, Content { facts, ..found })
        }
        Target::QuiltPatches(quilt) => {
            let list = edge.quilts.list(quilt, request.account(), edge.patience).await?;
            let guard = BlocklistGuard::new(&edge.log, ContentId::Blob(quilt))?;
            Ok(Reply { guard: Some(guard), ..listing(&list).into() })
        }
        Target::Named => match acme_challenge::respond_for_custom_domain(edge, request).await? {
            Some(response) => Ok(response.into()),
            None => Box::pin(named::fetch_and_respond(edge, request)).await,
        },
        Target::Ipfs => Box::pin(ipfs::handle(edge, request)).await,
        Target::Status => Ok(status().into()),
    }
}

fn status() -> Response<Body> {
    let mut response = Response::new(Body::bytes("OK"));
    let plain = HeaderValue::from_static("text/plain; charset=utf-8");
    response.headers_mut().insert(header::CONTENT_TYPE, plain);
    // Without it a cache may answer for an edge that is gone, for as long as it likes.
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

fn listing(indexed: &Arc<CachedQuiltIndex>) -> Response<Body> {
    let bytes = indexed.listing();
    let length = bytes.len() as u64;
    let held = PayloadSource::Reserved(bytes, Arc::clone(indexed) as _);
    let mut response = Response::new(Body::new(held, length));
    let json = HeaderValue::from_static("application/json");
    response.headers_mut().insert(header::CONTENT_TYPE, json);
    let nosniff = HeaderValue::from_static("nosniff");
    response.headers_mut().insert(header::X_CONTENT_TYPE_OPTIONS, nosniff);
    response::validators(response.headers_mut(), None, false);
    response
}

/// Makes an error a response, adds what every response has, and notes that it began.
fn finish(edge: &Edge, mut request: Request, result: Result<Reply, ServeError>) -> Outgoing {
    let Reply { mut response, mut hit, source, result, guard, file, varies_by_encoding } =
        result.unwrap_or_else(|error| failure(&request, &error).into());
    let (elapsed, status) = (request.began.elapsed(), response.status());
    let (client, headers) = (request.client, &request.headers);
    let asker = ViewerInfo { client, headers, is_proxied: request.connection.is_proxy };
    let is_sampled = edge.metrics.record_response(source, status, elapsed, &asker);
    trace::answered(status, source.as_str());
    // What is the same for everybody is among what every hit says.
    if hit.is_none() || edge.cors.depends_on_origin() {
        match request.site.is_some() {
            true => edge.cors.allow_by_default(response.headers_mut(), &request.headers),
            false => edge.cors.allow(response.headers_mut(), &request.headers),
        }
    }
    if varies_by_encoding {
        encoding::add_vary(response.headers_mut(), hit.as_mut());
    }
    let is_custom_domain = request.is_custom_domain();
    let hsts = if is_custom_domain { &edge.custom_domain_hsts } else { &edge.hsts };
    if let Some(hsts) = hsts.as_ref().filter(|_| request.connection.is_encrypted) {
        // The site's owner may have set one.
        response
            .headers_mut()
            .entry(header::STRICT_TRANSPORT_SECURITY)
            .or_insert_with(|| hsts.clone());
    }
    let has_none = [StatusCode::NOT_MODIFIED, StatusCode::NO_CONTENT].contains(&status);
    let length = (!has_none).then(|| response.body().length());
    if request.is_head {
        *response.body_mut() = Body::empty();
    }
    let served = file.as_ref().map(|(vault, _)| vault);
    let summary = ResponseSummary { status, length: response.body().length(), is_sampled };
    let details = match summary.may_be_counted() {
        true => named::response_details(edge, &request, served, summary, &asker),
        false => None,
    };
    if request.log.is_some()
        && let Some(vault) = named::vault_of(edge, &request, served)
    {
        request.log.iter_mut().for_each(|log| log.set_vault(vault.id()));
    }
    let is_unbilled = file.is_none()
        && (request.site.is_some() || api_key::is_internal_read(edge, &request.headers));
    let cache = result.map(CacheResult::as_str);
    let log = request.log.map(|log| log.answered(status, cache, source.as_str()));
    let (connection, stream) = (request.connection, request.stream);
    let subject = guard.as_ref().map(BlocklistGuard::ids);
    match (&stream, subject) {
        (None, subject) => *connection.sending.lock() = subject,
        (Some(stream), Some(subject)) => stream.sends(subject),
        (Some(_), None) => {}
    }
    let end = End {
        connection,
        stream,
        guard,
        log,
        file,
        details,
        is_unbilled,
        key: request.key,
        sent: Sent::default(),
    };
    let response = response.map(|body| body.when_ended(end));
    Outgoing { response, hit, length, elapsed, source, id: request.id }
}

fn failure(request: &Request, error: &ServeError) -> Response<Body> {
    let (id, is_walrus_site) = (request.id.as_str(), request.is_walrus_site());
    let (text, media) =
        match request.site.is_some().then(|| error.html_page(&request.headers, id)).flatten() {
            Some(page) => (page, "text/html; charset=utf-8"),
            None => (error.body(request.family, id), "application/json"),
        };
    let mut headers = HeaderMap::with_capacity(12);
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    if let Some(seconds) = error.retry_after() {
        headers.insert(header::RETRY_AFTER, seconds);
    }
    match error.code() {
        Code::MethodNotAllowed => {
            let methods = if is_walrus_site { "GET, HEAD" } else { "GET, HEAD, OPTIONS" };
            headers.insert(header::ALLOW, HeaderValue::from_static(methods));
        }
        Code::Unauthenticated => {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        Code::PasswordRequired => {
            let challenge = r#"Basic realm="Protected site", charset="UTF-8""#;
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
        }
        Code::RangeNotSatisfiable => {
            let length = error.length().unwrap_or_default();
            headers.insert(header::CONTENT_RANGE, range::unsatisfied(length));
        }
        _ => {}
    }
    let mut response = Response::new(Body::bytes(text));
    *response.status_mut() = error.status();
    *response.headers_mut() = headers;
    response
}
