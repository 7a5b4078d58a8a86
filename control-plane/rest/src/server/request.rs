//! What every request passes on its way in, and every response on its way out.

use std::{
    net::IpAddr,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
};

use axum::{
    Json,
    extract::{FromRequestParts, Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};
use http::{
    HeaderName, HeaderValue, Method, StatusCode,
    header::{
        CACHE_CONTROL, CONNECTION, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE,
        X_CONTENT_TYPE_OPTIONS,
    },
    request::Parts,
};
use serde::de::DeserializeOwned;
use tokio::time::timeout;
use wcdn_core::{
    auth::{AccessControl, Caller, Operation, request_id},
    limits::{
        Decision,
        connections::{ExcessConnection, PeerAddress},
        whole_seconds,
    },
    metrics::Metrics,
    refusal::Refusal,
    services::Services,
};
use wcdn_daemon::line_ends::leads_beyond;

use super::{
    bodies::{BodyBudget, BodyShare},
    cors::{Cors, is_preflight},
    discard::UnreadBody,
    error::Problem,
    paths, read,
    read::Nothing,
    timeouts::UnderWay,
};

const X_REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
const PROBLEM: HeaderValue = HeaderValue::from_static("application/problem+json");

/// A request, as far as all of them are alike.
#[derive(Debug)]
pub(crate) struct Context {
    pub(crate) request_id: String,
    pub(crate) address: Option<IpAddr>,
    /// What is left to whoever asks, once that is known.
    budget: OnceLock<Decision>,
    /// Whether the path names the one thing that it is about.
    names_one: AtomicBool,
}

impl Context {
    /// Notes that the path names the one thing that the request is about.
    pub(crate) fn names_one(&self) {
        self.names_one.store(true, Ordering::Relaxed);
    }
}

/// Where a handler finds out who asks.
#[derive(Debug)]
pub(crate) struct ApiCall {
    pub(crate) services: Arc<Services>,
    pub(crate) head: Parts,
    context: Arc<Context>,
}

impl ApiCall {
    /// Who asks, if they may ask for this.
    ///
    /// # Errors
    /// Why not.
    pub(crate) async fn admit(&self, operation: Operation) -> Result<Caller, Problem> {
        let (caller, Nothing {}) = self.admit_asking(operation).await?;
        Ok(caller)
    }

    /// The same, with what they ask for in the query, which is nothing elsewhere.
    ///
    /// # Errors
    /// Why not, and what the query should not say.
    pub(crate) async fn admit_asking<Q: DeserializeOwned>(
        &self,
        operation: Operation,
    ) -> Result<(Caller, Q), Problem> {
        let Services { access, records, .. } = &*self.services;
        let address = self.context.address;
        let caller = access.admit(records, &self.head.headers, address, operation).await?;
        self.admitted(caller)
    }

    /// Who signs in, if their key is good.
    ///
    /// # Errors
    /// Why not.
    pub(crate) async fn sign_in(&self) -> Result<Caller, Problem> {
        let Services { access, records, .. } = &*self.services;
        let address = self.context.address;
        let caller = access.sign_in(records, &self.head.headers, address).await?;
        let (caller, Nothing {}) = self.admitted(caller)?;
        Ok(caller)
    }

    fn admitted<Q: DeserializeOwned>(&self, caller: Caller) -> Result<(Caller, Q), Problem> {
        if let Some(budget) = &caller.budget {
            drop(self.context.budget.set(budget.clone()));
        }
        // The same name in the answer and in the audit log.
        let caller = Caller { request_id: self.context.request_id.clone(), ..caller };
        Ok((caller, read::query(&self.head.uri)?))
    }

    /// Lets anybody in, as often as an address may.
    ///
    /// # Errors
    /// [`Refusal::RateLimited`].
    pub(crate) async fn anybody(&self) -> Result<(), Problem> {
        if let Some(budget) =
            self.services.access.check_anonymous_rate_limit(self.context.address).await?
        {
            drop(self.context.budget.set(budget));
        }
        Ok(())
    }

    /// From where the request comes.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        self.context.address
    }
}

impl FromRequestParts<Arc<Services>> for ApiCall {
    type Rejection = Problem;

    async fn from_request_parts(
        head: &mut Parts,
        services: &Arc<Services>,
    ) -> Result<Self, Problem> {
        let context: &Arc<Context> = head.extensions.get().expect("every request is handled");
        let context = Arc::clone(context);
        Ok(Self { services: Arc::clone(services), head: head.clone(), context })
    }
}

/// What requests are handled with.
#[derive(Debug, Clone)]
pub(crate) struct AppState {
    pub(crate) services: Arc<Services>,
    pub(crate) body_budget: BodyBudget,
    pub(crate) cors: Arc<Cors>,
}

/// Handles a request to its end.
pub(crate) async fn handle(
    State(AppState { services, body_budget, cors }): State<AppState>,
    mut request: Request,
    next: Next,
) -> Response {
    let context = Arc::new(Context {
        request_id: request_id(request.headers()),
        address: address(&services.access, &request),
        budget: OnceLock::new(),
        names_one: AtomicBool::new(false),
    });
    // The audit log finds it there.
    let name = HeaderValue::try_from(&context.request_id).expect("it is visible ASCII");
    request.headers_mut().insert(X_REQUEST_ID, name.clone());
    request.extensions_mut().insert(Arc::clone(&context));
    let path = request.uri().path().to_owned();
    let origin = cors.asked(request.headers());
    let is_preflight = is_preflight(&request);
    let is_head = request.method() == Method::HEAD;
    // Until it is answered.
    let _under_way = request.extensions().get::<UnderWay>().map(UnderWay::begin);
    let taken = BodyShare::default();
    let (head, body) = request.into_parts();
    let brings_files = paths::is_upload_request(&head);
    let leftover = UnreadBody::new(head.version, brings_files);
    let body = leftover.track(body, &head.headers);
    let is_held = !brings_files || paths::needs_body_buffering(&head, &body);
    let body = if is_held { body_budget.admit(body, &taken) } else { body };
    let request = Request::from_parts(head, body);
    let is_excess = request.extensions().get::<ExcessConnection>().is_some();
    let is_last = is_excess || leads_beyond(request.version(), request.headers());
    let answered = if is_preflight {
        cors.preflight(request.headers())
    } else if is_excess {
        Problem::from(Refusal::TooManyConnections).into_response()
    } else if brings_files {
        next.run(request).await
    } else {
        let patience = services.limits.call_timeout.duration();
        timeout(patience, next.run(request))
            .await
            .unwrap_or_else(|_| Problem::Overdue.into_response())
    };
    leftover.discard(&services.lifecycle);
    let mut response = with_problem(&services.metrics, answered, &context, &path, is_head);
    let headers = response.headers_mut();
    headers.insert(X_REQUEST_ID, name);
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    if let Some(budget) = context.budget.get() {
        budget.tell(headers);
    }
    if paths::is_upload_url(&path) {
        Cors::allow_any_origin(headers);
    } else {
        cors.allow(origin, headers);
    }
    if is_last && response.status() != StatusCode::SWITCHING_PROTOCOLS {
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

/// A refusal gets its body; whatever else there is stays as it is.
fn with_problem(
    metrics: &Metrics,
    mut answered: Response,
    context: &Context,
    path: &str,
    is_head: bool,
) -> Response {
    let Some(problem) = answered.extensions_mut().remove::<Arc<Problem>>() else {
        return answered;
    };
    let (code, status) = problem.code();
    metrics.refused(code);
    // The path may contain a signed URL in place of an ID.
    let path = wcdn_proto::VaultUrl::redact(paths::without_upload_token(path));
    let document =
        problem.document(&path, &context.request_id, context.names_one.load(Ordering::Relaxed));
    let mut response = (status, Json(document)).into_response();
    let headers = response.headers_mut();
    // What the router said besides, such as Allow.
    for (name, value) in answered.headers() {
        headers.entry(name).or_insert(value.clone());
    }
    headers.insert(CONTENT_TYPE, PROBLEM);
    if status == StatusCode::UNAUTHORIZED {
        let scheme = HeaderValue::from_static("Bearer realm=\"wcdn\"");
        headers.insert(WWW_AUTHENTICATE, scheme);
    }
    if let Problem::Refused(refusal) = &*problem {
        if let Some(wait) = refusal.retry_after() {
            headers.insert(RETRY_AFTER, whole_seconds(wait).max(1).into());
        }
        if let Refusal::RateLimited { budget } = refusal {
            drop(context.budget.set(Decision::clone(budget)));
        }
    }
    if is_head {
        *response.body_mut() = axum::body::Body::empty();
    }
    response
}

/// From where a request comes, by the word of a trusted proxy if one brings it.
fn address(access: &AccessControl, request: &Request) -> Option<IpAddr> {
    let PeerAddress(peer) = *request.extensions().get::<PeerAddress>()?;
    Some(access.client_address(peer, request.headers()))
}
