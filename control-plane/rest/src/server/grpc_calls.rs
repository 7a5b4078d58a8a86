//! Serves the operator gRPC API on the HTTP port, so that the CLI can use the dashboard's address.
//!
//! The edge and health services are only on the gRPC port.

use std::sync::Arc;

use axum::{
    Extension, Router,
    body::Body,
    extract::{Request, State},
    middleware::{self, Next},
    response::Response,
};
use http::{Version, header::CONTENT_TYPE};
use wcdn_core::{limits::connections::PeerAddress, services::Services};
use wcdn_grpc::server::OperatorApi;

/// Path prefixes of the gRPC packages that this port serves.
const PACKAGES: [&str; 2] = ["/wcdn.admin.v1.", "/grpc.reflection."];

/// Routes operator gRPC calls to their services, and every other request to `rest`.
pub(crate) fn add_to_router(rest: Router, services: &Arc<Services>) -> Router {
    rest.layer(middleware::from_fn_with_state(OperatorApi::new(services), dispatch_grpc_call))
}

async fn dispatch_grpc_call(
    State(api): State<OperatorApi>,
    Extension(PeerAddress(peer)): Extension<PeerAddress>,
    request: Request,
    rest: Next,
) -> Response {
    if !is_operator_call(&request) {
        return rest.run(request).await;
    }
    api.call(peer, request.map(tonic::body::Body::new)).await.map(Body::new)
}

/// gRPC requires HTTP/2. A call that a proxy downgraded to HTTP/1.1 must not run, because its status trailer would be lost.
fn is_operator_call(request: &Request) -> bool {
    let content_type = request.headers().get(CONTENT_TYPE).map(|value| value.as_bytes());
    request.version() == Version::HTTP_2
        && PACKAGES.iter().any(|package| request.uri().path().starts_with(package))
        && matches!(content_type, Some(b"application/grpc" | b"application/grpc+proto"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_operator_grpc_calls_over_http2_bypass_rest() {
        const STATUS: &str = "/wcdn.admin.v1.AdminService/GetStatus";
        for (version, path, content_type, expected) in [
            (Version::HTTP_2, STATUS, "application/grpc", true),
            (Version::HTTP_2, STATUS, "application/grpc+proto", true),
            (Version::HTTP_11, STATUS, "application/grpc", false),
            (Version::HTTP_2, STATUS, "application/grpc-web", false),
            (Version::HTTP_2, "/wcdn.edge.v1.EdgeService/Session", "application/grpc", false),
            (Version::HTTP_2, "/api/v1/files", "application/grpc", false),
        ] {
            let request = Request::post(path).version(version).header(CONTENT_TYPE, content_type);
            let request = request.body(Body::empty()).unwrap();
            assert_eq!(is_operator_call(&request), expected, "{request:?}");
        }
    }
}
