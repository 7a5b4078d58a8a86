//! The steps that every request goes through: routing, authentication, errors, CORS headers, metrics and logs.

use std::{net::IpAddr, sync::Arc};

use axum::{
    Router,
    body::Body,
    extract::{Request, State},
    response::Response,
};
use http::{
    HeaderValue, Method,
    header::{VARY, X_CONTENT_TYPE_OPTIONS},
    request::Parts,
};
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::timeout,
};
use wcdn_core::{
    auth::{Caller, request_id},
    limits::connections::{ExcessConnection, PeerAddress},
    refusal::Refusal,
    s3::error::{S3Code, S3Error, S3Result},
    services::Services,
};

use crate::{
    anonymous::{self, PublicReads, UnsignedRead},
    auth,
    cors::{self, CrossOrigin},
    form, headers,
    limiter::LookupLimiter,
    request::{Query, S3Request},
    response,
    route::{Route, routing_parameters},
    target::Target,
    xml::MAX_DOCUMENT,
};

/// XML bodies up to this size need no share of the budget, so that large ones cannot block them.
const SMALL_DOCUMENT: u32 = 64 << 10;

struct Server {
    services: Arc<Services>,
    public_host: Option<String>,
    /// Bytes of XML bodies that may be in memory together.
    document_budget: Semaphore,
    cors_lookups: LookupLimiter,
    public_reads: PublicReads,
}

/// Request details for the steps that run after its handler.
struct Exchange {
    request_id: String,
    address: Option<IpAddr>,
    operation: &'static str,
    bucket: String,
}

/// Returns the S3 API. Requests should carry the extension [`PeerAddress`].
pub fn router(services: Arc<Services>) -> Router {
    let budget = usize::try_from(services.limits.max_bodies.bytes()).unwrap_or(usize::MAX);
    let server = Server {
        public_host: services.s3.config.public_host(),
        document_budget: Semaphore::new(budget.clamp(MAX_DOCUMENT, Semaphore::MAX_PERMITS)),
        cors_lookups: LookupLimiter::new(cors::MAX_QUEUED),
        public_reads: PublicReads::new(&services),
        services,
    };
    Router::new().fallback(handle).with_state(Arc::new(server))
}

async fn handle(State(server): State<Arc<Server>>, request: Request) -> Response {
    let services = &server.services;
    let (parts, body) = request.into_parts();
    let peer = parts.extensions.get::<PeerAddress>();
    let mut exchange = Exchange {
        request_id: request_id(&parts.headers),
        address: peer.map(|peer| services.access.client_address(peer.0, &parts.headers)),
        operation: "Unknown",
        bucket: String::new(),
    };
    let is_head = parts.method == Method::HEAD;
    let cross_origin = CrossOrigin::of_actual_request(&parts);
    let result = Box::pin(server.dispatch(parts, body, &mut exchange)).await;
    let Exchange { request_id, operation, bucket, .. } = exchange;
    // The query and the error message are not logged, because they can contain a signature.
    let code = result.as_ref().err().map(|error| error.code.name());
    if result.as_ref().is_err_and(S3Error::is_spool_full) {
        services.metrics.refused(Refusal::SpoolFull.reason());
    }
    let mut response = result.unwrap_or_else(|error| response::error(&error, &request_id));
    if let Some(cross_origin) = cross_origin {
        cross_origin.allow(&services.s3, &server.cors_lookups, &bucket, &mut response).await;
    }
    if is_head && code.is_some() {
        *response.body_mut() = Body::empty();
    }
    response::set_header(&mut response, "x-amz-request-id", &request_id);
    let headers = response.headers_mut();
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    // Without this, a browser reuses a cached response that lacks the CORS headers.
    headers.entry(VARY).or_insert(HeaderValue::from_static("Origin"));
    let status = response.status().as_u16();
    services.metrics.s3_request(operation, status);
    tracing::debug!(request_id, operation, ?bucket, status, code, "S3 request");
    response
}

impl Server {
    async fn dispatch(
        &self,
        mut parts: Parts,
        body: Body,
        exchange: &mut Exchange,
    ) -> S3Result<Response> {
        let (services, address) = (Arc::clone(&self.services), exchange.address);
        let target = Target::parse(&parts, self.public_host.as_deref())?;
        exchange.bucket.clone_from(&target.bucket);
        if parts.extensions.get::<ExcessConnection>().is_some() {
            return Err(Refusal::TooManyConnections.into());
        }
        if parts.method == Method::OPTIONS {
            exchange.operation = "Preflight";
            return cors::preflight(
                &services.s3,
                &self.cors_lookups,
                &target.bucket,
                &parts.headers,
            )
            .await;
        }
        let query = Query::parse(parts.uri.query().unwrap_or_default())?;
        let is_bucket = !target.bucket.is_empty() && target.key.is_empty();
        if parts.method == Method::POST && is_bucket && routing_parameters(&query).count() == 0 {
            exchange.operation = "PostObject";
            let id = HeaderValue::try_from(&exchange.request_id).expect("it is visible ASCII");
            parts.headers.insert("x-request-id", id);
            headers::reject_unsupported(&parts.headers)?;
            return form::post_object(services, parts, body, address, target.bucket).await;
        }
        if anonymous::is_read(&parts, &target, &query) {
            exchange.operation =
                if parts.method == Method::GET { "GetObject" } else { "HeadObject" };
            let read = UnsignedRead {
                services: &services,
                parts: &parts,
                target: &target,
                query: &query,
                address,
                request_id: &exchange.request_id,
            };
            if let Some(response) = Box::pin(self.public_reads.respond(&read)).await? {
                return Ok(response);
            }
        }
        auth::promote_query_headers(&mut parts.headers, &query)?;
        let route = Route::select(&parts, &target, &query)?;
        exchange.operation = route.name;
        let (caller, payload) =
            auth::authenticate(&services, &parts, &query, body, address, route.operation).await?;
        headers::reject_unsupported(&parts.headers)?;
        let _reserved = if route.buffers_body() { self.reserve(payload.size)? } else { None };
        let caller = Caller { request_id: exchange.request_id.clone(), ..caller };
        let Target { bucket, key } = target;
        let handled =
            (route.handler)(S3Request { services, parts, query, bucket, key, caller, payload });
        if !route.is_lookup() {
            return handled.await;
        }
        timeout(self.services.limits.call_timeout.duration(), handled).await.map_err(|_| {
            S3Code::ServiceUnavailable.error("the request exceeded limits.call_timeout; retry it")
        })?
    }

    /// Reserves memory for an XML body of the declared size.
    fn reserve(&self, size: Option<u64>) -> S3Result<Option<SemaphorePermit<'_>>> {
        let size = size.unwrap_or(u64::MAX).min(MAX_DOCUMENT as u64);
        let Ok(size @ SMALL_DOCUMENT..) = u32::try_from(size) else { return Ok(None) };
        self.document_budget.try_acquire_many(size).map(Some).map_err(|_| {
            S3Code::SlowDown.error("too many large XML requests are in progress; retry later")
        })
    }
}
