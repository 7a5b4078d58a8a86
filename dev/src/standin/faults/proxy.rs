//! Behaviour of the caching proxies in front of public aggregators, and of old aggregators.

use axum::{
    extract::Request,
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use http::{HeaderValue, StatusCode, header};

use super::{Aip, Daemon, Faults, Lookup, blob_in};

/// Passes a request to the aggregator's routes, and changes the response as `faults` specify.
pub(super) async fn forward(
    daemon: &Daemon,
    faults: &Faults,
    lookup: Lookup,
    request: Request,
    next: Next,
) -> Response {
    let path = request.uri().path();
    if faults.no_byte_range && path.ends_with("/byte-range") {
        return StatusCode::NOT_FOUND.into_response();
    }
    let cached = blob_in(path).filter(|_| faults.cache_404);
    let bypasses = request.headers().contains_key(header::CACHE_CONTROL);
    if !bypasses && cached.is_some_and(|id| daemon.missed.lock().contains_key(&id)) {
        return Aip::BLOB_NOT_FOUND.into_response();
    }
    let mut response = daemon.cache.serve(lookup, next.run(request)).await;
    if let Some(id) = cached {
        match response.status() {
            StatusCode::NOT_FOUND => daemon.missed.lock().insert(id, 1),
            _ => daemon.missed.lock().remove(&id),
        };
    }
    let headers = response.headers_mut();
    if faults.drop_etag {
        headers.remove(header::ETAG);
    }
    if let Some(etag) = headers.get_mut(header::ETAG).filter(|_| faults.weak_etag) {
        let weak = [b"W/\"", etag.as_bytes(), b"\""].concat();
        *etag = HeaderValue::from_bytes(&weak).expect("quoting keeps a header value valid");
    }
    response
}
