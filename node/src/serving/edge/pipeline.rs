//! Runs a request through the stages: resolve, authorize, read and respond.
//!
//! [`advance`] does all of that without I/O, so a memory hit needs no future. Otherwise it names what to wait for, and runs again
//! after the wait. A response therefore reflects the names, permissions and blocks at the time that it starts.

use std::{mem, sync::Arc};

use http::request::Parts;
use tracing::Instrument as _;
use wcdn_transport::Answer;

use super::{
    acme_challenge, admission,
    authorize::{self, Authorized, AuthorizedUrl},
    connection::Connection,
    context::Edge,
    error::ServeError,
    health,
    outgoing::Outgoing,
    read::{
        self,
        source::{Content, ReadRequest},
    },
    reply::Reply,
    request::Request,
    resolve::{
        resolver::{Failure, Generated, Resolution, Resolver},
        resolver_for,
    },
    resource::Resource,
    respond::{
        self, Compressing, NoReply,
        finish::{finish, finish_reply, finish_uncounted},
    },
    trace,
};
use crate::access_log::Pending;

/// Maximum waits per request. A request needs a few, unless its name keeps changing.
const MAX_WAITS: usize = 16;

/// Number of reads after which a request gets the version that it read last, although an upload has replaced it since. A name that
/// is overwritten all the time could otherwise never be served.
const MAX_READS_OF_REPLACED_FILE: usize = 2;

/// The work that must finish before a request can advance.
enum Wait {
    Load,
    Read(Box<Authorized<Resource>>),
    Compress(Box<Resource>, Box<Compressing>),
    Recover(Failure),
}

impl From<ServeError> for Wait {
    fn from(error: ServeError) -> Self {
        Self::Recover(error.into())
    }
}

/// The result of a request's last read.
struct Opened {
    resource: Resource,
    content: Content,
    /// The number of reads so far.
    reads: usize,
}

/// Handles a request. Its body is ignored.
pub(super) fn serve(
    edge: &Arc<Edge>,
    connection: &Arc<Connection>,
    head: Parts,
) -> Answer<Outgoing> {
    let span = trace::request(&head, edge.response_headers.node());
    if span.is_none() {
        return start(edge, connection, head);
    }
    match span.in_scope(|| start(edge, connection, head)) {
        Answer::Waiting(response) => Answer::Waiting(Box::pin(response.instrument(span))),
        ready => ready,
    }
}

/// Builds the response to bytes that are not a valid request.
pub(super) fn refuse(edge: &Edge, connection: &Arc<Connection>, error: ServeError) -> Outgoing {
    let head = http::Request::new(()).into_parts().0;
    finish(edge, Request::new(edge, connection, &head), Err(error))
}

fn start(edge: &Arc<Edge>, connection: &Arc<Connection>, mut head: Parts) -> Answer<Outgoing> {
    let mut request = Request::new(edge, connection, &head);
    // Rate limits do not apply: behind a proxy, viewers could otherwise take the region out of DNS.
    if admission::is_health_check(edge, &head) {
        request.headers = head.headers;
        return Answer::Ready(finish_uncounted(edge, request, health::response(edge).into()));
    }
    let url = match admit(edge, &mut request, &mut head) {
        Ok(url) => url,
        Err(result) => return Answer::Ready(finish(edge, request, *result)),
    };
    let resolver = resolver_for(edge, &request, &url);
    let progress = match &resolver {
        Ok(resolver) => advance(edge, &request, &**resolver, &mut None),
        Err(error) => Err(error.clone().into()),
    };
    let may_recover = matches!((&resolver, &progress), (Ok(resolver), Err(Wait::Recover(failure))) if resolver.may_recover(failure));
    drop(resolver);
    let wait = match progress {
        Ok(reply) => return Answer::Ready(finish_reply(edge, request, reply)),
        Err(Wait::Recover(failure)) if !may_recover => {
            return Answer::Ready(finish(edge, request, Err(failure.error)));
        }
        Err(wait) => wait,
    };
    let edge = Arc::clone(edge);
    Answer::Waiting(Box::pin(async move {
        let result = complete(&edge, &request, &url, wait).await;
        finish(&edge, request, result)
    }))
}

/// Applies rate limits and validates the request. Returns its URL, or the response that it gets instead.
fn admit(
    edge: &Edge,
    request: &mut Request,
    head: &mut Parts,
) -> Result<AuthorizedUrl, Box<Result<Reply, ServeError>>> {
    if !edge.access_log.is_off() {
        request.log = Pending::begin(
            &edge.access_log,
            request.client,
            head,
            request.id.as_str(),
            request.began,
        );
    }
    mem::swap(&mut request.headers, &mut head.headers);
    if let Some(host) = edge.hosting.find_host(|| admission::host(head, &request.headers)) {
        request.log.iter_mut().for_each(|log| log.set_site(host.name()));
        request.set_host(host);
    }
    if let Some(response) = acme_challenge::answer(edge, head) {
        return Err(Box::new(Ok(response.into())));
    }
    admission::admit(edge, request)?;
    let target = admission::pass(edge, request, head)?;
    authorize::url(edge, request, target).map_err(|error| Box::new(Err(error)))
}

/// Runs every stage as far as cached data and the last read allow.
fn advance(
    edge: &Edge,
    request: &Request,
    resolver: &dyn Resolver,
    opened: &mut Option<Box<Opened>>,
) -> Result<Reply, Wait> {
    let resource = match resolver.resolve()? {
        Resolution::Resource(resource) => resource,
        Resolution::Generated(generated) => return Ok(bill_generated(edge, *generated)?),
        Resolution::Page(page) => return Ok(respond::with_page(edge, request, *page)?),
        Resolution::Incomplete => return Err(Wait::Load),
    };
    let resource = authorize::resource(edge, request, resource)?;
    if let Some(opened) = opened.take() {
        if resource.has_bytes_of(&opened.resource) {
            return send(edge, request, resource, opened.content);
        }
        if resource.is_same_variant(&opened.resource) {
            let content = Content { id: resource.identity.content, ..opened.content };
            return send(edge, request, resource, content);
        }
        if opened.reads >= MAX_READS_OF_REPLACED_FILE
            && let Some(earlier) = resource.overwritten_version(opened.resource)
        {
            let earlier = authorize::resource(edge, request, earlier)?;
            return send(edge, request, earlier, opened.content);
        }
    }
    let cached = match read::from_memory(&read_request(edge, request, &resource), &resource) {
        Ok(cached) => cached,
        Err(error) => {
            let error = resource.redact(error);
            return Err(read_failure(resource, error));
        }
    };
    if request.has_conditions
        && let Some(mut reply) = respond::revalidate(edge, request, &resource, cached.as_ref())?
    {
        reply.set_resource(resource.into_inner());
        return Ok(reply);
    }
    match cached {
        Some(content) => send(edge, request, resource, content),
        None => Err(Wait::Read(Box::new(resource))),
    }
}

/// Waits and advances until the request has a response.
async fn complete(
    edge: &Edge,
    request: &Request,
    url: &AuthorizedUrl,
    mut wait: Wait,
) -> Result<Reply, ServeError> {
    let mut resolver = resolver_for(edge, request, url)?;
    let mut opened = None;
    let mut reads = 0;
    for _ in 0..MAX_WAITS {
        let waited = match wait {
            Wait::Load => resolver.load().await.map_err(Wait::from),
            Wait::Recover(failure) => {
                resolver.recover(failure).await?;
                Ok(())
            }
            Wait::Read(_) if resolver.before_read().is_break() => Ok(()),
            Wait::Read(resource) => {
                reads += 1;
                Box::pin(open(edge, request, *resource, reads)).await.map(|result| opened = result)
            }
            Wait::Compress(resource, compressing) => {
                opened = Box::pin(wait_for_variant(edge, *resource, *compressing, reads)).await;
                Ok(())
            }
        };
        let progress = waited.and_then(|()| {
            authorize::check_log_freshness(&edge.log)?;
            advance(edge, request, &*resolver, &mut opened)
        });
        wait = match progress {
            Ok(reply) => return Ok(reply),
            Err(wait) => wait,
        };
    }
    Err(ServeError::unresolved())
}

/// Reads a resource. Returns `None` if its version is gone, and the URL must be resolved again.
async fn open(
    edge: &Edge,
    request: &Request,
    resource: Authorized<Resource>,
    reads: usize,
) -> Result<Option<Box<Opened>>, Wait> {
    match read::open(&read_request(edge, request, &resource), &resource).await {
        Ok(Some(content)) => {
            Ok(Some(Box::new(Opened { resource: resource.into_inner(), content, reads })))
        }
        Ok(None) if reads > MAX_READS_OF_REPLACED_FILE => {
            Err(ServeError::pending_unavailable().into())
        }
        Ok(None) => Ok(None),
        Err(error) => Err(read_failure(resource, error)),
    }
}

/// Waits for a compressed variant. Returns `None` if the content was purged meanwhile, and must be read again.
async fn wait_for_variant(
    edge: &Edge,
    resource: Resource,
    compressing: Compressing,
    reads: usize,
) -> Option<Box<Opened>> {
    let content = compressing.variant.wait(edge, compressing.content).await?;
    Some(Box::new(Opened { resource, content, reads }))
}

#[inline]
fn send(
    edge: &Edge,
    request: &Request,
    resource: Authorized<Resource>,
    content: Content,
) -> Result<Reply, Wait> {
    let mut reply = match respond::with_content(edge, request, &resource, content) {
        Ok(reply) => reply,
        Err(NoReply::Failed(error)) => return Err(error.into()),
        Err(NoReply::Compressing(compressing)) => {
            return Err(Wait::Compress(Box::new(resource.into_inner()), compressing));
        }
    };
    reply.set_resource(resource.into_inner());
    Ok(reply)
}

fn read_request<'a>(edge: &'a Edge, request: &'a Request, resource: &Resource) -> ReadRequest<'a> {
    ReadRequest::new(edge, request, respond::needed_bytes(edge, request, resource))
}

fn read_failure(resource: Authorized<Resource>, error: ServeError) -> Wait {
    Wait::Recover(Failure { error, resource: Some(Box::new(resource.into_inner())) })
}

fn bill_generated(edge: &Edge, generated: Generated) -> Result<Reply, ServeError> {
    if let Some((counters, vault)) = edge.metrics.traffic_counters().zip(generated.vault) {
        counters.record_generated(vault.id());
    }
    generated.result
}
