//! The router of each simulated daemon.

use std::sync::Arc;

use axum::{
    Router,
    body::Body,
    extract::{Request, State},
    middleware::{self, Next},
    response::Response,
};
use http::{HeaderValue, Method, header};

use super::{
    Daemon, Kind, aggregator, control, faults, publisher, storage_node, symbols, wallet_routes,
};

/// The routes of a daemon, with what every one has: routes that no fault touches, faults on the others,
/// and CORS on everything.
pub(super) fn with_manners(daemon: Arc<Daemon>) -> Router {
    let status = Router::new().route("/status", axum::routing::get(|| async { "OK" }));
    let (routes, always) = match daemon.kind {
        Kind::Publisher => {
            (publisher::routes(), status.merge(wallet_routes::routes()).merge(control::routes()))
        }
        Kind::Aggregator => {
            (aggregator::routes(), status.route("/_cache", axum::routing::delete(clear_cache)))
        }
        Kind::StorageNode(_) => {
            (storage_node::routes().merge(symbols::routes()), storage_node::health_route())
        }
    };
    routes
        .route_layer(middleware::from_fn_with_state(Arc::clone(&daemon), faults::before))
        .merge(always)
        .merge(faults::routes())
        .layer(middleware::from_fn(cors))
        .with_state(daemon)
}

async fn clear_cache(State(daemon): State<Arc<Daemon>>) {
    daemon.cache.clear();
}

/// CORS as the real daemons have it: everything allowed, nothing exposed, `OPTIONS` answered.
async fn cors(request: Request, next: Next) -> Response {
    let is_preflight = request.method() == Method::OPTIONS;
    let mut response =
        if is_preflight { Response::new(Body::empty()) } else { next.run(request).await };
    let headers = response.headers_mut();
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
    let vary = "origin, access-control-request-method, access-control-request-headers";
    headers.insert(header::VARY, HeaderValue::from_static(vary));
    if is_preflight {
        for name in [header::ACCESS_CONTROL_ALLOW_METHODS, header::ACCESS_CONTROL_ALLOW_HEADERS] {
            headers.insert(name, HeaderValue::from_static("*"));
        }
        headers.insert(header::ACCESS_CONTROL_MAX_AGE, HeaderValue::from_static("86400"));
    }
    response
}
