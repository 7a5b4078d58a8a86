//! Opens connections for the pool, and marks each so that the pool can tell whether it was reused.

use std::{
    io,
    pin::Pin,
    sync::{Arc, atomic::AtomicBool},
    task::{Context, Poll},
    time::Duration,
};

use http::Uri;
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper_rustls::{HttpsConnector, MaybeHttpsStream};
use hyper_util::{
    client::legacy::connect::{Connected, Connection},
    rt::TokioIo,
};
use tokio::{net::TcpStream, time::timeout};
use tower::{Service, ServiceExt as _};

use super::dial::{BoxError, Dial};

/// Resolves the host, connects over TCP, and performs the TLS handshake for `https` URLs.
///
/// hyper-util clones it twice for each request, even if it reuses a connection.
#[derive(Debug, Clone)]
pub(super) struct Connector(pub(super) Arc<HttpsConnector<Dial>>);

/// Set once a connection has delivered a response. hyper-util attaches it to responses and errors.
#[derive(Debug, Clone, Default)]
pub(super) struct ResponseReceivedFlag(pub(super) Arc<AtomicBool>);

/// An open connection.
pub(super) struct ConnectionStream {
    io: MaybeHttpsStream<TokioIo<TcpStream>>,
    has_responded: ResponseReceivedFlag,
}

/// Timeout for opening a connection, including TLS. Callers have shorter timeouts, but the pool
/// finishes a connection in the background if its request got an idle one first.
const CONNECT_AND_TLS_TIMEOUT: Duration = Duration::from_secs(60);

impl Service<Uri> for Connector {
    type Response = ConnectionStream;
    type Error = BoxError;
    type Future = Pin<Box<dyn Future<Output = Result<ConnectionStream, BoxError>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let connecting = HttpsConnector::clone(&self.0).oneshot(uri);
        Box::pin(async move {
            let io = timeout(CONNECT_AND_TLS_TIMEOUT, connecting).await??;
            Ok(ConnectionStream { io, has_responded: ResponseReceivedFlag::default() })
        })
    }
}

impl Connection for ConnectionStream {
    fn connected(&self) -> Connected {
        Connected::new().extra(self.has_responded.clone())
    }
}

impl Read for ConnectionStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(cx, buffer)
    }
}

impl Write for ConnectionStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}
