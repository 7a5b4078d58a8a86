//! The probe of a publisher, which stores nothing.

use bytes::Bytes;
use http::{Method, Request, StatusCode};
use http_body_util::Full;
use wcdn_walrus::{BaseUrl, HttpClient};

use crate::{ProbeFailure, with_timeout};

/// Checks that a Walrus publisher has its store route.
///
/// A publisher rejects HEAD on that route with 405, or with 400 or 401 if it requires a token. A 404 means that the
/// route does not exist, as on an aggregator.
///
/// # Errors
/// [`ProbeFailure::Failed`].
pub async fn store_route(http: &HttpClient, url: &BaseUrl) -> Result<(), ProbeFailure> {
    match head(http, url, "/v1/blobs").await? {
        StatusCode::NOT_FOUND => Err(ProbeFailure::Failed(
            "it has no /v1/blobs route, so it is not a publisher".to_owned(),
        )),
        _ => Ok(()),
    }
}

/// Sends a HEAD request for `path`, and returns the status.
///
/// # Errors
/// [`ProbeFailure::Failed`], also for a 5xx status.
pub async fn head(
    http: &HttpClient,
    url: &BaseUrl,
    path: &str,
) -> Result<StatusCode, ProbeFailure> {
    let mut request = Request::new(Full::<Bytes>::default());
    *request.method_mut() = Method::HEAD;
    *request.uri_mut() = url.join(path);
    let response =
        async { http.send(request).await.map_err(|error| ProbeFailure::from_error(&error)) };
    match with_timeout(response).await?.status() {
        status if status.is_server_error() => {
            Err(ProbeFailure::Failed(format!("it returns {status}")))
        }
        status => Ok(status),
    }
}
