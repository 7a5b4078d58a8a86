//! Requests to the API of one account.

use bytes::Bytes;
use http::{Method, Request, Response};
use http_body_util::{BodyExt as _, Full, Limited};
use wcdn_walrus::{Body, HttpClient, Payload};

use crate::{Endpoint, RemoteFile, RemoteId, TuskyError, answer};

/// The API of one account. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct Api {
    http: HttpClient,
    pub(crate) endpoint: Endpoint,
}

/// Bytes of an answer that are read: a page has 1,000 files, and a name of some kB each where it is encrypted.
const MAX_ANSWER: usize = 16 << 20;

/// Bytes of an error that are read.
const MAX_ERROR: usize = 16 << 10;

impl Api {
    pub(crate) fn new(http: HttpClient, endpoint: Endpoint) -> Self {
        Self { http, endpoint }
    }

    /// A request with the key.
    pub(crate) fn request(&self, method: Method, path: &str, body: Payload) -> Request<Payload> {
        let (name, value) = self.endpoint.key.header();
        let mut request = Request::new(body);
        *request.method_mut() = method;
        *request.uri_mut() = self.endpoint.api.join(path);
        request.headers_mut().insert(name, value);
        request
    }

    /// Sends a request; what comes is a success.
    pub(crate) async fn send(
        &self,
        request: Request<Payload>,
    ) -> Result<Response<Body>, TuskyError> {
        let answer = self.http.send(request).await;
        let response = answer.map_err(|cause| TuskyError::Connect { cause })?;
        if response.status().is_success() {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        // An error that breaks off, or has no end, has said enough by its status.
        let words = Limited::new(body, MAX_ERROR).collect().await;
        let words = words.map(|words| words.to_bytes()).unwrap_or_default();
        Err(TuskyError::from_parts(head.status, &head.headers, &words))
    }

    pub(crate) async fn get(&self, path: &str) -> Result<Bytes, TuskyError> {
        whole(self.send(self.request(Method::GET, path, nothing())).await?).await
    }

    pub(crate) async fn file(&self, id: &RemoteId) -> Result<RemoteFile, TuskyError> {
        answer::one(&self.get(&format!("/files/{id}")).await?, self.endpoint.dialect)
    }
}

/// What a request carries that only asks.
pub(crate) fn nothing() -> Payload {
    Full::<Bytes>::default().into()
}

/// All that an answer says.
pub(crate) async fn whole(response: Response<Body>) -> Result<Bytes, TuskyError> {
    let body = Limited::new(response.into_body(), MAX_ANSWER).collect().await;
    let body =
        body.map_err(|_| TuskyError::Answer { why: "the body is truncated or too large" })?;
    Ok(body.to_bytes())
}
