//! Who calls is settled by the head of a call: strangers cost no message that is read and kept.

use std::{
    future::Future,
    mem,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use http::{Request, Response, request::Parts};
use tonic::{Status, body::Body, server::NamedService};
use tower::Service;
use wcdn_core::{
    auth::Caller,
    limits::{Decision, windows::ReceiveWindow},
    ops::parse::entries,
    refusal::Refusal,
    services::Services,
};
use wcdn_proto::pb::{
    BULK_METADATA_KEY,
    edge::v1::{
        edge_service_server::EdgeServiceServer, hosting_service_server::HostingServiceServer,
        pending_service_server::PendingServiceServer, route_service_server::RouteServiceServer,
        vault_replica_service_server::VaultReplicaServiceServer,
        warm_feed_service_server::WarmFeedServiceServer,
    },
};

use super::{
    admit, connections::ConnectionInfo, handlers::GrpcHandlers, response::refusal_to_status,
};
use crate::operator;

/// Authenticates every call, and routes it to the operator services or to `S`.
#[derive(Debug, Clone)]
pub(crate) struct Gate<S> {
    services: Arc<Services>,
    inner: S,
}

impl<S> Gate<S> {
    pub(crate) fn new(services: Arc<Services>, inner: S) -> Self {
        Self { services, inner }
    }
}

impl<S> Service<Request<Body>> for Gate<S>
where
    S: Service<Request<Body>, Response = Response<Body>> + Clone + Send + 'static,
    S::Future: Send,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, S::Error>> + Send>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        // The one that said it is ready takes the call.
        let another = self.inner.clone();
        let mut inner = mem::replace(&mut self.inner, another);
        let services = Arc::clone(&self.services);
        Box::pin(async move {
            let (mut head, body) = request.into_parts();
            let passed = pass(&services, &mut head).await;
            let connection = head.extensions.get::<ConnectionInfo>();
            let _active =
                connection.and_then(|it| it.window.as_ref()).map(ReceiveWindow::begin_request);
            let budget = match &passed {
                Ok(()) => head.extensions.get::<Caller>().and_then(|caller| caller.budget.clone()),
                Err(Refusal::RateLimited { budget }) => Some(Decision::clone(budget)),
                Err(_) => None,
            };
            let mut response = match passed {
                Ok(()) if head.extensions.get::<Caller>().is_some() => {
                    operator::call(&services, Request::from_parts(head, body)).await
                }
                Ok(()) => inner.call(Request::from_parts(head, body)).await?,
                Err(refusal) => refusal_to_status(&services.metrics, refusal).into_http(),
            };
            // The codec cannot add the error details that every other refusal has.
            let status = response.extensions().get::<Status>();
            if let Some(refusal) = status.and_then(entries::refusal_from_status) {
                response = refusal_to_status(&services.metrics, refusal).into_http();
            }
            if let Some(budget) = budget {
                budget.tell(response.headers_mut());
            }
            Ok(response)
        })
    }
}

/// Checks the connection limit. An edge's bulk call moves its connection to the limit for those.
fn is_within_limit(services: &Services, head: &Parts, connection: &ConnectionInfo) -> bool {
    if head.headers.contains_key(BULK_METADATA_KEY)
        && admit::recognise_edge(&services.access, head).is_ok()
        && let Some(slot) = connection.slot.upgrade()
    {
        return slot.move_to_bulk();
    }
    !connection.is_excess
}

/// Notes who calls, for those who answer. Health and reflection are for everybody, as often as an address may.
async fn pass(services: &Services, head: &mut Parts) -> Result<(), Refusal> {
    if head.extensions.get().is_some_and(|it: &ConnectionInfo| !is_within_limit(services, head, it))
    {
        return Err(Refusal::TooManyConnections);
    }
    let service = head.uri.path().split('/').nth(1).unwrap_or_default();
    if operator::has_service(service) {
        let caller = admit::recognise_operator(services, head).await?;
        head.extensions.insert(caller);
    } else if service == EdgeServiceServer::<GrpcHandlers>::NAME
        || service == PendingServiceServer::<GrpcHandlers>::NAME
        || service == RouteServiceServer::<GrpcHandlers>::NAME
        || service == VaultReplicaServiceServer::<GrpcHandlers>::NAME
        || service == WarmFeedServiceServer::<GrpcHandlers>::NAME
        || service == HostingServiceServer::<GrpcHandlers>::NAME
    {
        let member = admit::recognise_edge(&services.access, head)?;
        head.extensions.insert(member);
        // Edges send only small messages.
        if let Some(ConnectionInfo { window: Some(window), .. }) =
            head.extensions.get::<ConnectionInfo>()
        {
            window.release();
        }
    } else {
        services.access.check_anonymous_rate_limit(admit::address(&services.access, head)).await?;
    }
    Ok(())
}
