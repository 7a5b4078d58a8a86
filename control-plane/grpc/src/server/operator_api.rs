//! The operator services as a handler that another listener can call.

use std::{
    net::IpAddr,
    sync::{Arc, Weak},
};

use http::{Request, Response};
use tokio::time::timeout_at;
use tonic::{Status, body::Body, metadata::MetadataMap};
use tower::ServiceExt as _;
use wcdn_core::services::Services;

use super::{
    admit::deadline,
    call_timeout::CallTimeoutMiddleware,
    connections::ConnectionInfo,
    gate::Gate,
    reflection::{self, Reflection},
};

/// The `wcdn.admin.v1` services and reflection, with the same authentication, limits and call timeout as on the gRPC port.
#[derive(Clone)]
pub struct OperatorApi(CallTimeoutMiddleware<Gate<Reflection>>);

#[wcdn_boxed::boxed]
impl OperatorApi {
    pub fn new(services: &Arc<Services>) -> Self {
        let gate = Gate::new(Arc::clone(services), reflection::operator_services());
        Self(CallTimeoutMiddleware::new(services.limits.call_timeout.duration(), gate))
    }

    /// Handles one call that arrived on a connection from `peer`.
    pub async fn call(self, peer: IpAddr, mut request: Request<Body>) -> Response<Body> {
        request.extensions_mut().insert(ConnectionInfo {
            peer,
            has_certificate: false,
            is_excess: false,
            slot: Weak::new(),
            window: None,
        });
        // On the gRPC port, tonic's server enforces the client's deadline.
        let deadline = deadline(&MetadataMap::from_headers(request.headers().clone()));
        let call = self.0.oneshot(request);
        let Ok(response) = match deadline {
            Some(deadline) => timeout_at(deadline, call)
                .await
                .unwrap_or_else(|_| Ok(Status::cancelled("Timeout expired").into_http())),
            None => call.await,
        };
        response
    }
}
