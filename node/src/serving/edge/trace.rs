//! Spans of requests, where traces are built in (feature `otlp`): without it a hit costs none.

use http::{StatusCode, request::Parts};
use tracing::Span;

use crate::access_log::without_link;

/// The span of a request, whose fills are its children.
pub(crate) fn request(request: &Parts, node: &str) -> Span {
    if cfg!(feature = "otlp") {
        let path = without_link(request.uri.path());
        tracing::info_span!(
            "edge_request",
            node,
            method = %request.method,
            path = &*path,
            status = tracing::field::Empty,
            source = tracing::field::Empty,
        )
    } else {
        Span::none()
    }
}

/// Notes in the span of the current request what came of it.
pub(crate) fn answered(status: StatusCode, source: &'static str) {
    if cfg!(feature = "otlp") {
        let span = Span::current();
        span.record("status", status.as_u16());
        span.record("source", source);
    }
}
