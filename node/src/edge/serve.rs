//! One request, from its head to its response.
//!
//! What can be answered from memory or from the URL alone is answered without a future of its own
//! ([`Answer::Ready`]); only what must wait is boxed.

pub(super) mod dry_run;

use std::{future::Future, net::IpAddr, ops::Range, pin::Pin, sync::Arc};

use http::{
    HeaderMap, HeaderName, HeaderValue, Method, Request, Response, StatusCode, header,
    request::Parts,
    uri::{Authority, PathAndQuery},
};
use tokio::time::Instant;
use tracing::Instrument as _;
use wcdn_types::{BlobId, ContentId, KeyId};

use super::{
    Edge, acme_challenge, admission, api_key,
    blocked::{is_confirmed, may_ask},
    body::{Body, End, Sent},
    connection::Connection,
    encoding,
    error::{Code, ServeError},
    http2::streams::Stream,
    ipfs, lookup, named,
    outgoing::Outgoing,
    own_content::OwnContent,
    path::{Family, Target},
    range, repacked,
    request_id::RequestId,
    respond::{Found, Reply, respond},
    response::{self, CacheResult},
};
use crate::{
    access_log::Pending,
    cache::payload::PayloadSource,
    clients::Account,
    edge::trace,
    entry::quilt_index::CachedQuiltIndex,
    event_log::{Log, guard::BlocklistGuard},
    hosting::SiteHost,
    traffic::{ResponseSummary, ViewerInfo},
};

/// A request, as far as the answer depends on it.
pub(super) struct Asked {
    pub(super) headers: HeaderMap,
    /// Whether any of them is a condition or asks for a part: most requests have none to look for.
    pub(super) has_conditions: bool,
    pub(super) is_head: bool,
    /// The range of the aggregator's byte-range route.
    pub(super) byte_range: Option<Range<u64>>,
    /// The path and the query, if a name or something of IPFS is asked for.
    pub(super) path: Option<PathAndQuery>,
    /// The site, if the request is for a site's host name.
    pub(super) site: Option<SiteHost>,
    /// The URI's authority, if a request for a site has one.
    pub(super) authority: Option<Authority>,
    pub(super) is_preflight: bool,
    /// Who asks, as a trusted proxy says or by the connection.
    pub(super) client: IpAddr,
    pub(super) family: Family,
    id: RequestId,
    pub(super) began: Instant,
    pub(super) connection: Arc<Connection>,
    /// Who pays in the place of whoever opened the connection: by an API key, or as a proxy says.
    instead: Option<Account>,
    /// The API key that it shows, if that counts for something.
    key: Option<KeyId>,
    /// The request, over HTTP/2.
    pub(super) stream: Option<Arc<Stream>>,
    log: Option<Box<Pending>>,
}

/// What makes a response depend on more than what is asked for.
const CONDITIONS: [HeaderName; 4] =
    [header::IF_MATCH, header::IF_NONE_MATCH, header::IF_RANGE, header::RANGE];

impl Asked {
    /// Who pays for what it makes the edge fetch.
    pub(super) fn account(&self) -> &Account {
        self.instead.as_ref().unwrap_or(&self.connection.account)
    }

    /// Returns whether the request is for a Walrus Site's host name.
    pub(super) fn is_walrus_site(&self) -> bool {
        self.site.as_ref().is_some_and(SiteHost::is_walrus_site)
    }

    /// Returns a plain GET request from the same client, with which a lookup finds the whole body.
    pub(super) fn for_whole_body(&self) -> Self {
        let plain = Self::new(&self.connection, &Request::new(()).into_parts().0);
        Self { client: self.client, instead: self.instead.clone(), ..plain }
    }
}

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
    let nothing = Request::new(()).into_parts().0;
    finish(edge, Asked::new(connection, &nothing), Err(error))
}

impl Asked {
    /// A request by all that its head says but for the fields.
    fn new(connection: &Arc<Connection>, head: &Parts) -> Self {
        Self {
            headers: HeaderMap::new(),
            has_conditions: head.headers.keys().any(|name| CONDITIONS.contains(name)),
            is_head: head.method == Method::HEAD,
            byte_range: None,
            path: None,
            site: None,
            authority: None,
            is_preflight: false,
            client: connection.peer,
            family: Family::of(head.uri.path()),
            id: connection.ids.of(&head.headers),
            began: Instant::now(),
            connection: Arc::clone(connection),
            instead: None,
            key: None,
            stream: None,
            log: None,
        }
    }
}

fn begin(edge: &Arc<Edge>, connection: &Arc<Connection>, mut head: Parts) -> Answer {
    let mut asked = Asked::new(connection, &head);
    let (key, keyed) = api_key::of_request(edge, &head.headers);
    let (client, instead) = admission::client(edge, connection, &head.headers, keyed);
    (asked.client, asked.instead, asked.key) = (client, instead, key);
    if !edge.access_log.is_off() {
        asked.log = Pending::begin(&edge.access_log, client, &head, asked.id.as_str(), asked.began);
    }
    asked.headers = std::mem::take(&mut head.headers);
    if let Some(site) = edge.hosting.find_site(|| admission::host(&head, &asked.headers)) {
        asked.log.iter_mut().for_each(|log| log.set_site(site.name()));
        (asked.site, asked.family) = (Some(site), Family::Cdn);
    }
    if let Some(response) = acme_challenge::answer(edge, &head) {
        return Answer::Ready(finish(edge, asked, Ok(response.into())));
    }
    let passed =
        admission::admit(edge, &mut asked).and_then(|()| admission::pass(edge, &mut asked, &head));
    let target = match passed {
        Ok(target) => target,
        Err(refusal) => return Answer::Ready(finish(edge, asked, *refusal)),
    };
    let patch_error = match quickly(edge, &asked, &target) {
        Some(Err(error)) if repacked::may_have_moved(edge, &asked, &target, &error) => Some(error),
        Some(result) => return Answer::Ready(finish(edge, asked, result)),
        None => None,
    };
    let edge = Arc::clone(edge);
    Answer::Waiting(Box::pin(async move {
        let result = slowly(&edge, &asked, target, patch_error).await;
        finish(&edge, asked, result)
    }))
}

fn own_content(edge: &Edge, asked: &Asked, blob: Option<BlobId>) -> OwnContent {
    let is_cached = || blob.is_some_and(|id| edge.cache.may_hold(&lookup::blob_key(id)));
    edge.own_content.for_request(|| api_key::is_internal_read(edge, &asked.headers), is_cached)
}

/// What can be answered without waiting.
fn quickly(edge: &Edge, asked: &Asked, target: &Target) -> Option<Result<Reply, ServeError>> {
    if let Target::Status = target {
        return Some(Ok(status().into()));
    }
    let admitted = is_confirmed(&edge.log)
        .and_then(|()| own_content(edge, asked, target.blob()).may_ask_for(&edge.log, target))
        .and_then(|()| may_be_asked_for(&edge.log, target));
    if let Err(error) = admitted {
        return Some(Err(error));
    }
    match target {
        Target::Status => None,
        Target::Named if acme_challenge::custom_domain_challenge(asked).is_some() => None,
        Target::Named => named::try_respond_from_cache(edge, asked),
        Target::Blob(id) => lookup::known(edge, asked, ContentId::Blob(*id)),
        Target::ByteRange(id) => lookup::held(edge, asked, ContentId::Blob(*id)),
        Target::Patch(id) => lookup::known(edge, asked, ContentId::Patch(*id)),
        Target::QuiltFile { quilt, identifier } => match edge.quilts.known(*quilt, identifier)? {
            Ok(id) => match may_ask(&edge.log, &ContentId::Patch(id)) {
                Ok(()) => lookup::known(edge, asked, ContentId::Patch(id)),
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
    asked: &Asked,
    target: Target,
    patch_error: Option<ServeError>,
) -> Result<Reply, ServeError> {
    let is_named = matches!(target, Target::Named);
    let reply = fetched(edge, asked, target, patch_error).await?;
    is_confirmed(&edge.log)?;
    // What a name leads to was looked at when the response was made.
    if let Some(guard) = reply.guard.as_ref().filter(|_| !is_named) {
        let blob = guard.content_id().blob();
        own_content(edge, asked, Some(blob)).may_ask(&edge.log, &blob)?;
    }
    Ok(reply)
}

async fn fetched(
    edge: &Edge,
    asked: &Asked,
    target: Target,
    patch_error: Option<ServeError>,
) -> Result<Reply, ServeError> {
    match target {
        Target::Blob(id) | Target::ByteRange(id) => {
            respond(edge, asked, lookup::blob(edge, asked, id).await?)
        }
        Target::Patch(id) => {
            let in_place = Box::pin(lookup::patch(edge, asked, id));
            respond(edge, asked, repacked::find(edge, asked, &target, patch_error, in_place).await?)
        }
        Target::QuiltFile { quilt, ref identifier } => {
            let in_place = Box::pin(repacked::find_by_identifier(edge, asked, quilt, identifier));
            respond(edge, asked, repacked::find(edge, asked, &target, patch_error, in_place).await?)
        }
        Target::Object(object) => {
            let held = edge.objects.resolve(object, asked.account(), edge.patience).await;
            let held = held.map_err(|error| ServeError::from(&*error))?;
            edge.own_content.may_ask(&edge.log, &held.blob)?;
            may_ask(&edge.log, &ContentId::Blob(held.blob))?;
            let found = lookup::blob(edge, asked, held.blob).await?;
            let facts = found.facts.of_object(&held);
            respond(edge, asked, Found { facts, ..found })
        }
        Target::QuiltPatches(quilt) => {
            let list = edge.quilts.list(quilt, asked.account(), edge.patience).await?;
            let guard = BlocklistGuard::new(&edge.log, ContentId::Blob(quilt))?;
            Ok(Reply { guard: Some(guard), ..listing(&list).into() })
        }
        Target::Named => match acme_challenge::respond_for_custom_domain(edge, asked).await? {
            Some(response) => Ok(response.into()),
            None => Box::pin(named::fetch_and_respond(edge, asked)).await,
        },
        Target::Ipfs => Box::pin(ipfs::handle(edge, asked)).await,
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
fn finish(edge: &Edge, mut asked: Asked, result: Result<Reply, ServeError>) -> Outgoing {
    let Reply { mut response, mut hit, source, result, guard, file, varies_by_encoding } =
        result.unwrap_or_else(|error| failure(&asked, &error).into());
    let (elapsed, status) = (asked.began.elapsed(), response.status());
    let (client, headers) = (asked.client, &asked.headers);
    let asker = ViewerInfo { client, headers, is_proxied: asked.connection.is_proxy };
    let is_sampled = edge.metrics.record_response(source, status, elapsed, &asker);
    trace::answered(status, source.as_str());
    // What is the same for everybody is among what every hit says.
    if hit.is_none() || edge.cors.depends_on_origin() {
        match asked.site.is_some() {
            true => edge.cors.allow_by_default(response.headers_mut(), &asked.headers),
            false => edge.cors.allow(response.headers_mut(), &asked.headers),
        }
    }
    if varies_by_encoding {
        encoding::add_vary(response.headers_mut(), hit.as_mut());
    }
    let is_custom_domain = asked.site.as_ref().is_some_and(SiteHost::is_custom_domain);
    let hsts = if is_custom_domain { &edge.custom_domain_hsts } else { &edge.hsts };
    if let Some(hsts) = hsts.as_ref().filter(|_| asked.connection.is_encrypted) {
        // The site's owner may have set one.
        response
            .headers_mut()
            .entry(header::STRICT_TRANSPORT_SECURITY)
            .or_insert_with(|| hsts.clone());
    }
    let has_none = [StatusCode::NOT_MODIFIED, StatusCode::NO_CONTENT].contains(&status);
    let length = (!has_none).then(|| response.body().length());
    if asked.is_head {
        *response.body_mut() = Body::empty();
    }
    let served = file.as_ref().map(|(vault, _)| vault);
    let summary = ResponseSummary { status, length: response.body().length(), is_sampled };
    let details = match summary.may_be_counted() {
        true => named::response_details(edge, &asked, served, summary, &asker),
        false => None,
    };
    if asked.log.is_some()
        && let Some(vault) = named::vault_of(edge, &asked, served)
    {
        asked.log.iter_mut().for_each(|log| log.set_vault(vault.id()));
    }
    let is_unbilled =
        file.is_none() && (asked.site.is_some() || api_key::is_internal_read(edge, &asked.headers));
    let cache = result.map(CacheResult::as_str);
    let log = asked.log.map(|log| log.answered(status, cache, source.as_str()));
    let (connection, stream) = (asked.connection, asked.stream);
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
        key: asked.key,
        sent: Sent::default(),
    };
    let response = response.map(|body| body.when_ended(end));
    Outgoing { response, hit, length, elapsed, source, id: asked.id }
}

fn failure(asked: &Asked, error: &ServeError) -> Response<Body> {
    let (id, is_walrus_site) = (asked.id.as_str(), asked.is_walrus_site());
    let (text, media) =
        match asked.site.is_some().then(|| error.html_page(&asked.headers, id)).flatten() {
            Some(page) => (page, "text/html; charset=utf-8"),
            None => (error.body(asked.family, id), "application/json"),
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
