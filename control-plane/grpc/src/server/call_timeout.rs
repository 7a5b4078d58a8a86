//! Server-side timeout for gRPC calls. Uploads are exempt, because their duration depends on the file.

use std::{
    future::Future,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use http::{Request, Response};
use tokio::time::timeout;
use tonic::{Status, body::Body, server::NamedService};
use tower::Service;
use wcdn_proto::pb::admin::v1::file_service_server::FileServiceServer;

use super::handlers::GrpcHandlers;

/// Middleware that applies the call timeout to every service on the port.
#[derive(Debug, Clone)]
pub(crate) struct CallTimeoutMiddleware<S> {
    limit: Duration,
    inner: S,
}

/// Name of the method that is exempt from the timeout.
const UPLOAD_METHOD: &str = "UploadFile";

impl<S> CallTimeoutMiddleware<S> {
    pub(crate) fn new(limit: Duration, inner: S) -> Self {
        Self { limit, inner }
    }
}

impl<S> Service<Request<Body>> for CallTimeoutMiddleware<S>
where
    S: Service<Request<Body>, Response = Response<Body>>,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, S::Error>> + Send>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let path = request.uri().path().strip_prefix('/').and_then(|path| path.split_once('/'));
        let is_upload = path == Some((FileServiceServer::<GrpcHandlers>::NAME, UPLOAD_METHOD));
        let (limit, response) = (self.limit, self.inner.call(request));
        if is_upload {
            return Box::pin(response);
        }
        Box::pin(async move {
            match timeout(limit, response).await {
                Ok(result) => result,
                // The same status that tonic returns when the client's deadline passes.
                Err(_) => Ok(Status::cancelled("Timeout expired").into_http()),
            }
        })
    }
}
