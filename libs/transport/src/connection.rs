//! Sets up a TCP connection: socket options, the PROXY header, the per-client limit, TLS and protocol detection.

use std::{
    fmt,
    future::{Future, poll_fn},
    io,
    net::IpAddr,
    pin::pin,
    sync::Arc,
};

use socket2::SockRef;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    sync::OwnedSemaphorePermit,
    time::timeout,
};
use tokio_rustls::TlsAcceptor;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    handler::{ConnectionInfo, Server},
    http1, http2,
    log_target::CONNECTION,
    peek::Peeked,
    protocol::Protocol,
    reject::{self, RejectionLimit},
    session::Session,
    signals::WakeFilter,
    socket::{RawSocket, Socket, SocketControl},
    tls_writer::TlsWriter,
};

/// Maximum unsent bytes in the kernel. With more, a slow client's progress would show too rarely for the send timeout.
/// HTTP/2 lowers it.
const NOTSENT_LOWAT: u32 = 512 << 10;

/// Whether a listener uses TLS.
#[derive(Clone)]
pub enum Transport {
    /// Plain TCP.
    Plain,
    /// TLS over TCP.
    Tls(TlsAcceptor),
}

impl fmt::Debug for Transport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Plain => "Plain",
            Self::Tls(_) => "Tls(..)",
        })
    }
}

/// The state that all connections of a listener share.
#[derive(Debug)]
pub struct Endpoint<S> {
    /// The application.
    pub server: S,
    /// Whether connections use TLS.
    pub transport: Transport,
    /// Tracks one task per connection.
    pub connections: TaskTracker,
    /// Tracks unfinished HTTP/2 requests, and the tasks that discard their bodies.
    pub requests: TaskTracker,
    /// Limits the work spent on rejected connections.
    pub rejections: RejectionLimit,
    /// Stops the listener and closes its connections gracefully.
    pub shutdown: CancellationToken,
    /// Resets all connections immediately.
    pub abort: CancellationToken,
}

impl<S> Endpoint<S> {
    /// Returns a permit to respond to a rejected connection. TLS clients get no response, which would cost a handshake.
    pub(crate) fn rejection_permit(&self) -> Option<OwnedSemaphorePermit> {
        match self.transport {
            Transport::Plain => self.rejections.try_acquire(),
            Transport::Tls(_) => None,
        }
    }
}

/// Serves a connection until it closes or the endpoint aborts it.
pub(crate) async fn run<S: Server>(
    endpoint: Arc<Endpoint<S>>,
    stream: TcpStream,
    peer: IpAddr,
    _permit: S::Permit,
) {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(target: CONNECTION, %error, "cannot set TCP_NODELAY");
    }
    if let Err(error) = SockRef::from(&stream).set_tcp_notsent_lowat(NOTSENT_LOWAT) {
        tracing::debug!(target: CONNECTION, %error, "cannot set TCP_NOTSENT_LOWAT");
    }
    let control = SocketControl::default();
    // Pinned outside `select!`, so that the reset flag is set before the socket is dropped.
    let serving = pin!(establish(&endpoint, stream, peer, &control));
    let mut abort = pin!(endpoint.abort.cancelled());
    let filter = WakeFilter::new();
    tokio::select! {
        biased;
        () = serving => {}
        () = poll_fn(|cx| filter.poll(cx, |cx| abort.as_mut().poll(cx))) => control.reset_on_drop(),
    }
}

async fn establish<S: Server>(
    endpoint: &Endpoint<S>,
    stream: TcpStream,
    mut peer: IpAddr,
    control: &SocketControl,
) {
    let server = &endpoint.server;
    let mut stream = Peeked::new(Socket::new(stream, control.clone()));
    if server.expects_proxy_header(peer) {
        match stream.read_proxy_header().await {
            Ok(source) => peer = source.unwrap_or(peer),
            Err(error) => {
                tracing::debug!(target: CONNECTION, %peer, %error, "connection has no valid PROXY protocol header");
                return;
            }
        }
    }
    let Some(client) = server.admit_client(peer) else {
        if let Some(permit) = endpoint.rejection_permit() {
            reject::send(server, stream, permit).await;
        }
        return;
    };
    let mut session = Session {
        server,
        client,
        info: ConnectionInfo { peer, is_encrypted: false, server_name: None },
        limits: server.limits(),
        progress: Arc::default(),
        requests: &endpoint.requests,
        shutdown: &endpoint.shutdown,
        socket: control,
    };
    let result = match &endpoint.transport {
        Transport::Plain => serve_http(&session, stream, None).await,
        Transport::Tls(acceptor) => Box::pin(serve_tls(&mut session, acceptor, stream)).await,
    };
    if let Err(error) = result {
        tracing::debug!(target: CONNECTION, %peer, %error, "connection closed during setup");
    }
}

async fn serve_tls<S: Server>(
    session: &mut Session<'_, S>,
    acceptor: &TlsAcceptor,
    stream: Peeked<Socket>,
) -> io::Result<()> {
    let stream = timeout(session.limits.handshake_timeout, acceptor.accept(stream)).await??;
    let (_, tls) = stream.get_ref();
    session.info.is_encrypted = true;
    session.info.server_name = tls.server_name().map(Box::from);
    let negotiated = tls.alpn_protocol().map(|name| match name {
        b"h2" => Protocol::Http2,
        _ => Protocol::Http1,
    });
    serve_http(session, Peeked::new(TlsWriter::new(stream)), negotiated).await
}

async fn serve_http<S: Server>(
    session: &Session<'_, S>,
    mut stream: Peeked<impl AsyncRead + AsyncWrite + RawSocket + Unpin + Send + 'static>,
    negotiated: Option<Protocol>,
) -> io::Result<()> {
    // Wait for the first bytes even after ALPN. At shutdown, hyper drops a connection from which it has read nothing,
    // although a request may be in flight.
    let detected = stream.detect_protocol(&session.limits).await?;
    // Boxed, so that a connection only holds the state of its own protocol.
    match negotiated.unwrap_or(detected) {
        Protocol::Http1 => Box::pin(http1::serve(session, stream)).await,
        Protocol::Http2 => Box::pin(http2::serve(session, stream)).await,
    }
    Ok(())
}
