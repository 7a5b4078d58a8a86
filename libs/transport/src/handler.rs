//! The interface between the transport and the application.

use std::{
    error::Error,
    fs::File,
    net::IpAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::SystemTime,
};

use futures_util::future::BoxFuture;
use http::request::Parts;
use http_body::Frame;
use tokio_util::sync::CancellationToken;

use crate::{limits::Limits, protocol::Protocol, streams::Streams};

/// The application behind a listener.
pub trait Server: Send + Sync + 'static {
    /// A slot in the total connection limit, held until the connection closes.
    type Permit: Send + 'static;
    /// A slot in one client's connection limit, held until the connection closes.
    type Client: Send + Sync;
    /// The label by which responses are revoked in [`Streams`].
    type Tag: Send + Sync + 'static;
    /// The request handler of one connection.
    type Handler: Handler;

    /// Returns the current limits.
    fn limits(&self) -> Limits;

    /// Admits a connection before anything is read from it. `None` rejects it.
    fn admit(&self) -> Option<Self::Permit>;

    /// Returns whether connections from `peer` must start with a PROXY protocol header.
    fn expects_proxy_header(&self, peer: IpAddr) -> bool;

    /// Admits a connection once its client address is known, before the TLS handshake. `None` rejects it.
    fn admit_client(&self, address: IpAddr) -> Option<Self::Client>;

    /// Creates a connection's handler. If the protocol is multiplexed, the handler must register each request in `streams`.
    fn handler(
        &self,
        client: &Self::Client,
        info: &ConnectionInfo,
        streams: Option<Arc<Streams<Self::Tag>>>,
    ) -> Self::Handler;

    /// Returns whether [`Self::rejection_headers`] needs the whole request head.
    fn rejection_needs_head(&self) -> bool;

    /// Returns extra header lines, each ending in CRLF, for the 503 on a rejected connection. `head` is unvalidated input.
    fn rejection_headers(&self, head: &[u8]) -> String;
}

/// The request handler of one connection.
///
/// A handler can revoke a response in progress. The connection is then reset, because nothing else discards data that the
/// protocol library or the kernel has already queued.
pub trait Handler: Sized + Send + Sync + 'static {
    /// The response type.
    type Response: Response<Self>;
    /// The response body type.
    type Body: Body<Self>;

    /// Handles a request.
    fn handle(&self, head: Parts) -> Answer<Self::Response>;

    /// Returns the response to an invalid request head. The connection closes after it.
    fn reject(&self, error: ParseError) -> Self::Response;

    /// Returns whether to close the connection gracefully. HTTP/1.1 calls this for each response, and HTTP/2 periodically.
    fn is_draining(&self, protocol: Protocol) -> bool;

    /// Returns a token that is cancelled the next time that a response may have been revoked.
    fn next_revocation(&self) -> CancellationToken;

    /// Marks revoked responses that may have unsent data as aborted. Returns how many are newly marked, or `None` if the
    /// connection has no such responses.
    fn abort_revoked(&self) -> Option<u64>;

    /// Records an event in the application's metrics.
    fn record(&self, event: Event);
}

/// A response of handler `H`. It must set `Content-Length` if its status allows a body.
pub trait Response<H: Handler>: Send + 'static {
    /// Appends the HTTP/1.1 status line and headers. The transport adds `Connection`, `Date` and the empty line.
    ///
    /// This is called at most once, so it can release anything that only the head needs.
    fn write_head(&mut self, handler: &H, now: SystemTime, head: &mut Vec<u8>);

    /// Returns the body to send after [`Self::write_head`].
    fn body_mut(&mut self) -> &mut H::Body;

    /// Converts the response for a protocol that encodes headers itself.
    fn into_http(self, handler: &H) -> http::Response<H::Body>;
}

/// A response body of handler `H`. Chunks must be contiguous, and `is_end_stream` must be true after the last one.
pub trait Body<H>:
    http_body::Body<Data: Send, Error: Error + Send + Sync> + Unpin + Send + 'static
{
    /// Returns a file that contains the rest of `chunk`, and its offset there, to send it with `sendfile`.
    fn file<'a>(chunk: &'a Self::Data, handler: &H) -> Option<(&'a File, u64)>;

    /// Like `poll_frame`, but yields at most `max_bytes`. The default ignores the limit, so a large chunk delays urgent responses.
    fn poll_chunk(
        &mut self,
        cx: &mut Context<'_>,
        _max_bytes: usize,
    ) -> PolledChunk<Self::Data, Self::Error> {
        Pin::new(self).poll_frame(cx)
    }
}

/// The result of polling a [`Body`].
pub type PolledChunk<D, E> = Poll<Option<Result<Frame<D>, E>>>;

/// A response that is available now or later.
pub enum Answer<R> {
    /// A response that needs no future or allocation.
    Ready(R),
    /// A response that has to wait. The future is dropped if the client disconnects.
    Waiting(BoxFuture<'static, R>),
}

impl<R> std::fmt::Debug for Answer<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Ready(_) => "Ready(..)",
            Self::Waiting(_) => "Waiting(..)",
        })
    }
}

/// The properties of an established connection.
#[derive(Debug)]
pub struct ConnectionInfo {
    /// The address from the PROXY header, or else the socket's peer address.
    pub peer: IpAddr,
    /// Whether the connection uses TLS.
    pub is_encrypted: bool,
    /// The host name from the TLS handshake (SNI).
    pub server_name: Option<Box<str>>,
}

/// The reason why a request head is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ParseError {
    /// The head is invalid or ambiguous.
    Malformed,
    /// The head has too many bytes or headers.
    TooLarge,
}

/// A reason why the transport closed a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    /// The client sent too many control frames.
    Flood,
    /// The handler revoked responses in progress.
    Revoked {
        /// The number of newly aborted responses.
        responses: u64,
    },
}
