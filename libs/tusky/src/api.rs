//! Authenticated requests to the Tusky API.

use bytes::Bytes;
use http::{Method, Request, Response};
use http_body_util::{BodyExt as _, Full, Limited};
use wcdn_walrus::{Body, HttpClient, Payload};

use crate::{Endpoint, RemoteFile, RemoteId, TuskyError, response};

/// An HTTP client for one account. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct ApiClient {
    http: HttpClient,
    pub(crate) endpoint: Endpoint,
}

/// Maximum response size in bytes. A page has 1,000 files, and each encrypted name takes several kB.
const MAX_RESPONSE_BYTES: usize = 16 << 20;

/// Maximum size of an error body in bytes.
const MAX_ERROR_BYTES: usize = 16 << 10;

impl ApiClient {
    pub(crate) fn new(http: HttpClient, endpoint: Endpoint) -> Self {
        Self { http, endpoint }
    }

    /// Builds a request with the account's key.
    pub(crate) fn build_request(
        &self,
        method: Method,
        path: &str,
        body: Payload,
    ) -> Request<Payload> {
        let (name, value) = self.endpoint.key.header();
        let mut request = Request::new(body);
        *request.method_mut() = method;
        *request.uri_mut() = self.endpoint.api.join(path);
        request.headers_mut().insert(name, value);
        request
    }

    /// Sends a request, and converts any unsuccessful status to an error.
    pub(crate) async fn send(
        &self,
        request: Request<Payload>,
    ) -> Result<Response<Body>, TuskyError> {
        let result = self.http.send(request).await;
        let response = result.map_err(|cause| TuskyError::Connect { cause })?;
        if response.status().is_success() {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        // If the error body is truncated or too long, the status is enough.
        let error_body = Limited::new(body, MAX_ERROR_BYTES).collect().await;
        let error_body = error_body.map(|error_body| error_body.to_bytes()).unwrap_or_default();
        Err(TuskyError::from_parts(head.status, &head.headers, &error_body))
    }

    pub(crate) async fn get(&self, path: &str) -> Result<Bytes, TuskyError> {
        read_body(self.send(self.build_request(Method::GET, path, empty_body())).await?).await
    }

    pub(crate) async fn get_file(&self, id: &RemoteId) -> Result<RemoteFile, TuskyError> {
        response::parse_single_resource(
            &self.get(&format!("/files/{id}")).await?,
            self.endpoint.dialect,
        )
    }
}

/// Returns an empty request body.
pub(crate) fn empty_body() -> Payload {
    Full::<Bytes>::default().into()
}

/// Reads a whole response body.
pub(crate) async fn read_body(response: Response<Body>) -> Result<Bytes, TuskyError> {
    let body = Limited::new(response.into_body(), MAX_RESPONSE_BYTES).collect().await;
    let body =
        body.map_err(|_| TuskyError::Answer { why: "the body is truncated or too large" })?;
    Ok(body.to_bytes())
}
