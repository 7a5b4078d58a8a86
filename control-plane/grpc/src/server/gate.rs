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
        doctor_service_server::DoctorServiceServer, domain_service_server::DomainServiceServer,
        file_service_server::FileServiceServer, hook_service_server::HookServiceServer,
        import_service_server::ImportServiceServer, key_service_server::KeyServiceServer,
        link_service_server::LinkServiceServer, member_service_server::MemberServiceServer,
        site_service_server::SiteServiceServer, vault_service_server::VaultServiceServer,
        walrus_site_service_server::WalrusSiteServiceServer,
        webhook_service_server::WebhookServiceServer,
    },
    edge::v1::{
        edge_service_server::EdgeServiceServer, hosting_service_server::HostingServiceServer,
    },
};

use super::{admit, handlers::GrpcHandlers, response::refusal_to_status};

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

/// Whether a service needs an API key.
fn is_of_operators(service: &str) -> bool {
    let services = [
        AdminServiceServer::<GrpcHandlers>::NAME,
        AlertServiceServer::<GrpcHandlers>::NAME,
        AnalyticsServiceServer::<GrpcHandlers>::NAME,
        DoctorServiceServer::<GrpcHandlers>::NAME,
        KeyServiceServer::<GrpcHandlers>::NAME,
        LinkServiceServer::<GrpcHandlers>::NAME,
        AuditServiceServer::<GrpcHandlers>::NAME,
        HookServiceServer::<GrpcHandlers>::NAME,
        WebhookServiceServer::<GrpcHandlers>::NAME,
        ImportServiceServer::<GrpcHandlers>::NAME,
        VaultServiceServer::<GrpcHandlers>::NAME,
        MemberServiceServer::<GrpcHandlers>::NAME,
        FileServiceServer::<GrpcHandlers>::NAME,
        SiteServiceServer::<GrpcHandlers>::NAME,
        WalrusSiteServiceServer::<GrpcHandlers>::NAME,
        DomainServiceServer::<GrpcHandlers>::NAME,
    ];
    services.contains(&service)
}

/// Notes who calls, for those who answer. Health and reflection are for everybody, as often as an address may.
async fn pass(services: &Services, head: &mut Parts) -> Result<(), Refusal> {
    let service = head.uri.path().split('/').nth(1).unwrap_or_default();
    if is_of_operators(service) {
        let operator = admit::recognise_operator(services, head).await?;
        head.extensions.insert(operator);
    } else if service == EdgeServiceServer::<GrpcHandlers>::NAME
        || service == HostingServiceServer::<GrpcHandlers>::NAME
    {
        let member = admit::recognise_edge(&services.access, head)?;
        head.extensions.insert(member);
    } else {
        services.access.check_anonymous_rate_limit(admit::address(&services.access, head)).await?;
    }
    Ok(())
}
