//! The response to a connection that exceeds a connection limit.

use std::{io, sync::Arc, time::Duration};

use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt},
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};

use crate::{handler::Server, log_target, peek::Peeked, protocol::PREFACE};

const MAX_CONCURRENT: usize = 64;
const TIMEOUT: Duration = Duration::from_secs(1);

/// Bytes of the request head to wait for. Browsers send about 1 KiB.
const MAX_HEAD: usize = 8 << 10;

/// The start of the response head. The server's headers and the empty line follow.
const HTTP1_RESPONSE: &str = "HTTP/1.1 503 Service Unavailable\r\nretry-after: 1\r\n\
    connection: close\r\ncontent-length: 0\r\n";

/// An empty SETTINGS frame, and GOAWAY with `ENHANCE_YOUR_CALM`.
const HTTP2_RESPONSE: &[u8] = &[
    0, 0, 0, 4, 0, 0, 0, 0, 0, //
    0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 11,
];

/// Limits how many rejected connections get a response at once. The rest are closed silently. Clones share the limit.
#[derive(Debug, Clone)]
pub struct RejectionLimit(Arc<Semaphore>);

impl Default for RejectionLimit {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(MAX_CONCURRENT)))
    }
}

impl RejectionLimit {
    pub(crate) fn try_acquire(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.0).try_acquire_owned().ok()
    }
}

/// Sends 503 or GOAWAY and closes the connection.
pub(crate) async fn send(
    server: &impl Server,
    stream: Peeked<impl AsyncRead + AsyncWrite + Unpin>,
    _permit: OwnedSemaphorePermit,
) {
    if !matches!(timeout(TIMEOUT, respond(server, stream)).await, Ok(Ok(()))) {
        tracing::debug!(target: log_target::ACCEPT, "cannot send 503 to a connection over the connection limit");
    }
}

async fn respond(
    server: &impl Server,
    mut stream: Peeked<impl AsyncRead + AsyncWrite + Unpin>,
) -> io::Result<()> {
    // Read first: a client that is reset while it sends never sees the response.
    if stream.peek().await?.starts_with(&PREFACE[..3]) {
        stream.write_all(HTTP2_RESPONSE).await?;
    } else {
        let limit = if server.rejection_needs_head() { MAX_HEAD } else { 0 };
        let headers = server.rejection_headers(stream.peek_head(limit).await?);
        stream.write_all(format!("{HTTP1_RESPONSE}{headers}\r\n").as_bytes()).await?;
    }
    stream.shutdown().await
}
