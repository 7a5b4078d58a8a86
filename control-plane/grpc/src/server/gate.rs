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
    auth::Caller, limits::Decision, ops::parse::entries, refusal::Refusal, services::Services,
};
use wcdn_proto::pb::{
    admin::v1::{
        admin_service_server::AdminServiceServer, alert_service_server::AlertServiceServer,
        analytics_service_server::AnalyticsServiceServer, audit_service_server::AuditServiceServer,
        doctor_service_server::DoctorServiceServer, file_service_server::FileServiceServer,
        hook_service_server::HookServiceServer, import_service_server::ImportServiceServer,
        key_service_server::KeyServiceServer, link_service_server::LinkServiceServer,
        member_service_server::MemberServiceServer, vault_service_server::VaultServiceServer,
        webhook_service_server::WebhookServiceServer,
    },
    edge::v1::edge_service_server::EdgeServiceServer,
};

use super::{admit, handlers::Handlers, response::refuse};

/// Stands before every service of the port.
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
            let budget = match &passed {
                Ok(()) => head.extensions.get::<Caller>().and_then(|caller| caller.budget.clone()),
                Err(Refusal::RateLimited { budget }) => Some(Decision::clone(budget)),
                Err(_) => None,
            };
            let mut response = match passed {
                Ok(()) => inner.call(Request::from_parts(head, body)).await?,
                Err(refusal) => refuse(&services.metrics, refusal).into_http(),
            };
            // The codec cannot add the error details that every other refusal has.
            let status = response.extensions().get::<Status>();
            if let Some(refusal) = status.and_then(entries::from_status) {
                response = refuse(&services.metrics, refusal).into_http();
            }
            if let Some(budget) = budget {
                budget.tell(response.headers_mut());
            }
            Ok(response)
        })
    }
}

/// Whether a service needs an API key.
fn is_of_operators(service: &str) -> bool {
    let services = [
        AdminServiceServer::<Handlers>::NAME,
        AlertServiceServer::<Handlers>::NAME,
        AnalyticsServiceServer::<Handlers>::NAME,
        DoctorServiceServer::<Handlers>::NAME,
        KeyServiceServer::<Handlers>::NAME,
        LinkServiceServer::<Handlers>::NAME,
        AuditServiceServer::<Handlers>::NAME,
        HookServiceServer::<Handlers>::NAME,
        WebhookServiceServer::<Handlers>::NAME,
        ImportServiceServer::<Handlers>::NAME,
        VaultServiceServer::<Handlers>::NAME,
        MemberServiceServer::<Handlers>::NAME,
        FileServiceServer::<Handlers>::NAME,
    ];
    services.contains(&service)
}

/// Notes who calls, for those who answer. Health and reflection are for everybody, as often as an address may.
async fn pass(services: &Services, head: &mut Parts) -> Result<(), Refusal> {
    let service = head.uri.path().split('/').nth(1).unwrap_or_default();
    if is_of_operators(service) {
        let operator = admit::recognise_operator(services, head).await?;
        head.extensions.insert(operator);
    } else if service == EdgeServiceServer::<Handlers>::NAME {
        let member = admit::recognise_edge(&services.access, head)?;
        head.extensions.insert(member);
    } else {
        services.access.limit_anonymous(admit::address(&services.access, head)).await?;
    }
    Ok(())
}
