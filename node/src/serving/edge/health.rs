//! `/health`, which DNS servers and load balancers poll to decide whether this edge should receive new viewers.
//!
//! It depends only on local state. An outage of Walrus affects every region alike, so moving viewers would only lose cache hits.

use http::{
    HeaderValue, Response, StatusCode,
    header::{CACHE_CONTROL, CONTENT_TYPE},
};

use super::{body::Body, context::Edge};
use crate::event_log::LogFreshness;

/// Returns 200, or 503 with the cause as the body.
#[cold]
pub(super) fn response(edge: &Edge) -> Response<Body> {
    let cause = failure_cause(edge);
    let mut response = Response::new(Body::bytes(cause.unwrap_or("OK")));
    if cause.is_some() {
        *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
    }
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    // `wcdn doctor` compares the name with the edges of its deployment.
    if let Ok(name) = HeaderValue::from_str(edge.response_headers.node()) {
        headers.insert("x-edge", name);
    }
    response
}

/// Returns the most serious cause. The response is public, so it omits the operator's reason for a cordon or a drain.
fn failure_cause(edge: &Edge) -> Option<&'static str> {
    if edge.viewers.is_shutting_down() {
        Some("shutting_down")
    } else if edge.log.confirmation() == LogFreshness::Fenced {
        Some("fenced")
    } else if !edge.hosting.has_sites(&edge.names) {
        Some("sites_not_loaded")
    } else if edge.viewers.cordon.is_set() {
        Some("cordoned")
    } else if edge.viewers.region_drain.is_drained() {
        Some("region_drained")
    } else {
        None
    }
}
