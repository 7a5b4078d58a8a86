//! Unary and server-streaming gRPC calls to a full node.

use std::time::Duration;

use http::{StatusCode, uri::PathAndQuery};
use tonic::{Request, Response, Status, Streaming, client::Grpc, transport::Channel};
use tonic_prost::ProstCodec;
use tower::ServiceExt as _;

use super::{FullNode, Headers, channel};

/// Timeout for one call, including the connection and the response body.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum response size in bytes.
const MAX_RESPONSE_BYTES: usize = 16 << 20;

/// An HTTP/2 connection that opens on first use and reopens after a failure.
#[derive(Debug)]
pub(crate) struct Connection {
    channel: Channel,
    headers: Headers,
}

impl Connection {
    /// Creates a connection. It must be called inside a Tokio runtime.
    pub(crate) fn new(node: &FullNode) -> Self {
        let channel = channel::connect_lazy(&node.http, &node.url);
        Self { channel, headers: node.headers.clone() }
    }

    /// Calls the unary method at `path`.
    pub(crate) async fn call<Q, A>(
        &self,
        path: &'static str,
        message: Q,
    ) -> Result<Response<A>, Status>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        let mut answer = None;
        let keep_first = |message: A| {
            answer.get_or_insert(message);
        };
        let response = self.stream(path, message, keep_first).await?;
        let answer = answer.ok_or_else(|| Status::internal("the response has no message"))?;
        Ok(response.map(|()| answer))
    }

    /// Calls the method at `path`, and passes each message of the response to `on_message`.
    pub(crate) async fn stream<Q, A>(
        &self,
        path: &'static str,
        message: Q,
        mut on_message: impl FnMut(A) + Send,
    ) -> Result<Response<()>, Status>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        let mut request = Request::new(message);
        request.set_timeout(CALL_TIMEOUT);
        self.headers.insert_into(request.metadata_mut());
        let channel = self.channel.clone().map_err(transport_status).map_result(reject_http_error);
        let mut grpc = Grpc::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES);
        let call = async move {
            grpc.ready().await?;
            let path = PathAndQuery::from_static(path);
            let response: Response<Streaming<A>> =
                grpc.server_streaming(request, path, ProstCodec::<Q, A>::default()).await?;
            let (metadata, mut messages, extensions) = response.into_parts();
            while let Some(message) = messages.message().await? {
                on_message(message);
            }
            Ok::<_, Status>(Response::from_parts(metadata, (), extensions))
        };
        // The timeout of tonic ends when the response headers arrive.
        tokio::time::timeout(CALL_TIMEOUT, Box::pin(call)).await.unwrap_or_else(|_| {
            Err(Status::deadline_exceeded(format!("no response within {CALL_TIMEOUT:?}")))
        })
    }
}

fn transport_status(error: tonic::transport::Error) -> Status {
    Status::from_error(error.into())
}

/// Turns the HTTP error of a proxy into a status. Otherwise tonic would parse the error page as a gRPC message, and
/// would report a 404 as an unimplemented method.
fn reject_http_error(
    result: Result<http::Response<tonic::body::Body>, Status>,
) -> Result<http::Response<tonic::body::Body>, Status> {
    let response = result?;
    let message = || format!("HTTP status {}", response.status());
    match response.status() {
        StatusCode::OK => Ok(response),
        StatusCode::TOO_MANY_REQUESTS => Err(Status::resource_exhausted(message())),
        _ => Err(Status::unavailable(message())),
    }
}
