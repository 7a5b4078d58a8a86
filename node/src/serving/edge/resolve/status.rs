//! `/status`, the aggregator's liveness check.

use http::{
    HeaderValue, Response,
    header::{CACHE_CONTROL, CONTENT_TYPE},
};

use super::resolver::{Resolution, Resolver};
use crate::edge::{body::Body, error::ServeError};

/// The URL that reports that the edge is running.
pub(super) struct StatusUrl;

impl Resolver for StatusUrl {
    fn resolve(&self) -> Result<Resolution, ServeError> {
        let mut response = Response::new(Body::bytes("OK"));
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
        // A cache could otherwise keep responding for an edge that is down.
        headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
        Ok(Resolution::generated(response))
    }
}
