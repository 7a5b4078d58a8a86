//! Connections to a control plane for large responses.
//!
//! On the session's connection, a large response would delay events, receipts and lookups. Packet
//! loss limits the rate of each TCP connection, so concurrent calls also get separate connections.

mod pool;
#[cfg(test)]
mod tests;

use std::{
    future::poll_fn,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::{HeaderValue, Request, Response};
use http_body::Frame;
use http_body_util::{BodyExt as _, Full};
use tokio::time::{Instant, Sleep, sleep, timeout};
use tonic::{
    Code, Status,
    body::Body,
    codegen::Service,
    service::interceptor::InterceptedService,
    transport::{self, Channel, Endpoint},
};
use wcdn_types::pb::BULK_METADATA_KEY;

use self::pool::{Checkout, Pool};
use super::{Transport, endpoint::Token};

/// An authenticated transport for calls with large responses. Callers need no timeout: a call
/// fails with `DEADLINE_EXCEEDED` when it stalls.
pub(super) type BulkTransport = InterceptedService<BulkChannel, Token>;

/// Timeout for the response headers, and for each further byte.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

/// The connections of one session.
#[derive(Debug, Clone)]
pub(super) struct Connections {
    channel: BulkChannel,
    token: Token,
}

/// A channel that selects a connection for each call. It buffers requests, so they cannot stream.
#[derive(Debug, Clone)]
pub(super) struct BulkChannel {
    pool: Arc<Pool>,
    /// The last resort while the control plane rejects every other connection.
    session: Channel,
}

/// A request extension that is called whenever a part of the response body arrives.
#[derive(Clone)]
pub(super) struct OnProgress(pub(super) Arc<dyn Fn() + Send + Sync>);

/// A response body with a stall timeout.
struct TimedBody {
    inner: Body,
    stall: Pin<Box<Sleep>>,
    on_progress: Option<OnProgress>,
    /// Absent on the session's connection.
    checkout: Option<Checkout>,
}

impl Connections {
    /// Opens the session's connection. Bulk connections open on demand.
    pub(super) async fn connect(
        endpoint: Endpoint,
        token: Token,
    ) -> Result<Self, transport::Error> {
        let session = Box::pin(endpoint.connect()).await?;
        Ok(Self::new(session, endpoint, token))
    }

    /// Adds an empty pool of connections to `endpoint` to a session's connection.
    pub(super) fn new(session: Channel, endpoint: Endpoint, token: Token) -> Self {
        let pool = Arc::new(Pool::new(endpoint));
        Self { channel: BulkChannel { pool, session }, token }
    }

    /// Returns the transport for events, receipts and lookups.
    pub(super) fn session(&self) -> Transport {
        InterceptedService::new(self.channel.session.clone(), self.token.clone())
    }

    /// Returns the transport for large responses.
    pub(super) fn bulk(&self) -> BulkTransport {
        InterceptedService::new(self.channel.clone(), self.token.clone())
    }

    /// Closes the bulk connections that have reached their idle timeout.
    pub(super) fn close_idle(&self) {
        self.channel.pool.close_idle();
    }
}

impl BulkChannel {
    async fn send(self, request: Request<Body>) -> Result<Response<Body>, Status> {
        let (head, body) = request.into_parts();
        let request = Request::from_parts(head, body.collect().await?.to_bytes());
        let on_progress = request.extensions().get::<OnProgress>().cloned();
        // Each rejection shrinks the pool and pauses its growth, so this loop ends.
        while let Some(checkout) = self.pool.checkout() {
            let mut marked = request.clone();
            marked.headers_mut().insert(BULK_METADATA_KEY, HeaderValue::from_static("1"));
            let response = send_on(checkout.channel(), marked).await;
            let response = response.inspect_err(|_| checkout.discard())?;
            if !is_connection_rejected(&response) {
                return Ok(response.map(|body| TimedBody::wrap(body, on_progress, Some(checkout))));
            }
            checkout.discard();
            self.pool.pause_growth();
        }
        let response = send_on(self.session, request).await?;
        Ok(response.map(|body| TimedBody::wrap(body, on_progress, None)))
    }
}

impl Service<Request<Body>> for BulkChannel {
    type Response = Response<Body>;
    type Error = Status;
    type Future = BoxFuture<'static, Result<Response<Body>, Status>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        Box::pin(self.clone().send(request))
    }
}

async fn send_on(mut channel: Channel, request: Request<Bytes>) -> Result<Response<Body>, Status> {
    let response = async move {
        poll_fn(|cx| channel.poll_ready(cx)).await?;
        channel.call(request.map(|message| Body::new(Full::new(message)))).await
    };
    let response = timeout(STALL_TIMEOUT, response).await.map_err(|_| stalled())?;
    response.map_err(|error| Status::from_error(Box::new(error)))
}

/// Returns whether the connection is above a limit. Other limits have the same status and error
/// codes, which clients rely on, so this looks for the setting that the message names.
fn is_connection_rejected(response: &Response<Body>) -> bool {
    Status::from_header_map(response.headers()).is_some_and(|status| {
        status.code() == Code::ResourceExhausted
            && status.message().contains("limits.max_connections")
    })
}

fn stalled() -> Status {
    Status::deadline_exceeded(format!("the control plane sent no data for {STALL_TIMEOUT:?}"))
}

impl TimedBody {
    fn wrap(inner: Body, on_progress: Option<OnProgress>, checkout: Option<Checkout>) -> Body {
        Body::new(Self { inner, stall: Box::pin(sleep(STALL_TIMEOUT)), on_progress, checkout })
    }
}

impl http_body::Body for TimedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let Poll::Ready(frame) = Pin::new(&mut self.inner).poll_frame(cx) else {
            ready!(self.stall.as_mut().poll(cx));
            // A retry must not get the same connection.
            if let Some(checkout) = &self.checkout {
                checkout.discard();
            }
            return Poll::Ready(Some(Err(stalled())));
        };
        if matches!(frame, Some(Ok(_))) {
            self.stall.as_mut().reset(Instant::now() + STALL_TIMEOUT);
            if let Some(OnProgress(notify)) = &self.on_progress {
                notify();
            }
        }
        Poll::Ready(frame)
    }
}
