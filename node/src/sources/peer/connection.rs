//! The connection to one peer: opened when it is needed, shared by all that is asked of it.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use bytes::Bytes;
use http_body_util::Empty;
use hyper::client::conn::http2;
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::Mutex;
use rustls::{ClientConfig, pki_types::ServerName};
use tokio::{
    net::TcpStream,
    sync::Semaphore,
    time::{Instant, timeout},
};
use tokio_rustls::TlsConnector;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_types::Liveness;

use super::tls::NAME;
use crate::peer::executor::TrackedExecutor;

/// What requests go out by.
pub(super) type Sender = http2::SendRequest<Empty<Bytes>>;

/// How connections are opened.
#[derive(Debug)]
pub(super) struct Dialer {
    pub(super) tls: Arc<ClientConfig>,
    pub(super) connect_timeout: Duration,
    pub(super) windows: Windows,
    pub(super) liveness: Liveness,
    pub(super) tasks: TaskTracker,
    pub(super) shutdown: CancellationToken,
}

/// One connection to one address, if it is open.
#[derive(Debug)]
pub(super) struct Connection {
    address: SocketAddr,
    open: Mutex<Option<Sender>>,
    /// One opens it, the others wait for that.
    opening: Semaphore,
    /// The time of the last TCP connect timeout. The requests that were waiting for that attempt fail with it.
    timed_out_at: Mutex<Option<Instant>>,
}

/// Why there is no connection.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConnectionError {
    #[error("connection timed out after {0:?}")]
    Late(Duration),
    #[error("cannot connect")]
    Tcp(#[from] io::Error),
    #[error("HTTP/2 handshake failed")]
    Http(#[from] hyper::Error),
}

/// Bytes of one body, and of all, that may come before they are asked for. Those of a body lie in room
/// that its fill has reserved.
#[derive(Debug, Clone, Copy)]
pub(super) struct Windows {
    pub(super) stream: u32,
    connection: u32,
}

impl Windows {
    pub(super) const LOCAL: Self = Self { stream: 512 << 10, connection: 8 << 20 };

    /// Returns the windows for a long link, which carries one window per round trip. They are a small share of
    /// `cache_memory`, from which each transfer reserves its window.
    pub(super) fn between_regions(cache_memory: u64) -> Self {
        let share = u32::try_from(cache_memory / 32).unwrap_or(u32::MAX);
        let connection = share.clamp(1 << 20, 32 << 20);
        Self { stream: connection / 2, connection }
    }
}

/// How long a peer may be silent before it is asked whether it is there, and how long it may take to
/// answer that: a hung process, or a network that swallows packets, holds nobody up for longer.
const PING_AFTER: Duration = Duration::from_secs(1);
const PING_TIMEOUT: Duration = Duration::from_secs(2);

impl Connection {
    pub(super) fn new(address: SocketAddr) -> Self {
        Self {
            address,
            open: Mutex::default(),
            opening: Semaphore::new(1),
            timed_out_at: Mutex::default(),
        }
    }

    /// What to send a request by; opens the connection if there is none.
    pub(super) async fn sender(&self, dialer: &Dialer) -> Result<Sender, ConnectionError> {
        if let Some(sender) = self.ready() {
            return Ok(sender);
        }
        // A busy peer's kernel accepts the connection at once, but the handshake waits for the process. It gets as long
        // as a ping does, so that a peer is not ejected for a delay that an open connection would tolerate.
        let patience = dialer.connect_timeout.max(dialer.liveness.scale(PING_TIMEOUT));
        let queued_at = Instant::now();
        let opening = timeout(patience, async {
            let _turn = self.opening.acquire().await;
            match self.ready() {
                Some(sender) => Ok(sender),
                None if self.has_timed_out_since(queued_at) => {
                    Err(ConnectionError::Late(dialer.connect_timeout))
                }
                None => self.connect(dialer).await,
            }
        });
        opening.await.map_err(|_| ConnectionError::Late(patience))?
    }

    fn ready(&self) -> Option<Sender> {
        self.open.lock().as_ref().filter(|sender| !sender.is_closed()).cloned()
    }

    fn has_timed_out_since(&self, time: Instant) -> bool {
        self.timed_out_at.lock().is_some_and(|timed_out_at| timed_out_at > time)
    }

    async fn connect(&self, dialer: &Dialer) -> Result<Sender, ConnectionError> {
        let Ok(tcp) = timeout(dialer.connect_timeout, TcpStream::connect(self.address)).await
        else {
            *self.timed_out_at.lock() = Some(Instant::now());
            return Err(ConnectionError::Late(dialer.connect_timeout));
        };
        let tcp = tcp?;
        tcp.set_nodelay(true)?;
        let name = ServerName::try_from(NAME).map_err(io::Error::other)?;
        let tls = TlsConnector::from(Arc::clone(&dialer.tls)).connect(name, tcp).await?;
        let (sender, connection) = builder(dialer).handshake(TokioIo::new(tls)).await?;
        let (address, shutdown) = (self.address, dialer.shutdown.clone());
        dialer.tasks.spawn(async move {
            if let Some(Err(error)) = shutdown.run_until_cancelled_owned(connection).await {
                tracing::debug!(%address, %error, "connection to a peer closed");
            }
        });
        *self.open.lock() = Some(sender.clone());
        Ok(sender)
    }

    /// Has the next request open another connection: on this one nothing comes. What is under way on
    /// it runs to its own end.
    pub(super) fn forget(&self) {
        self.open.lock().take();
    }
}

fn builder(dialer: &Dialer) -> http2::Builder<TrackedExecutor> {
    let mut builder = http2::Builder::new(TrackedExecutor::new(&dialer.tasks));
    builder
        .timer(TokioTimer::new())
        .initial_stream_window_size(dialer.windows.stream)
        .initial_connection_window_size(dialer.windows.connection)
        .keep_alive_interval(PING_AFTER)
        .keep_alive_timeout(dialer.liveness.scale(PING_TIMEOUT));
    builder
}
