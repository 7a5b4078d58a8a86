//! One connection of a viewer, from accept to close.

use std::{
    error::Error,
    future::{Future, poll_fn},
    net::IpAddr,
    pin::Pin,
    sync::Arc,
    task::Poll,
};

use parking_lot::Mutex;
use socket2::SockRef;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    pin,
    time::{Instant, timeout},
};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use super::{
    Edge,
    accept::refusal,
    http1,
    http2::{self, streams::Streams},
    metrics::EdgeMetrics,
    protocol::Protocol,
    protocol_detection::Peeked,
    request_id::RequestIds,
    signals::{Aside, Signal, Signals},
    socket::{Plain, ResetFlag, Socket},
    timeouts::{Action, Progress, Timeouts},
    tls_writer::TlsWriter,
};
use crate::{
    clients::{Account, Admitted},
    config::Limits,
    event_log::{Log, guard::BlockableIds},
    overload::ShedReason,
};

/// A viewer's connection, as a request sees it.
#[derive(Debug)]
pub(super) struct Connection {
    /// The viewer, or the proxy that speaks for many.
    pub(super) peer: IpAddr,
    /// Who pays for requests, unless a proxy says that they are another's.
    pub(super) account: Account,
    /// Whether requests may name their client: the peer is a trusted proxy.
    pub(super) is_proxy: bool,
    /// Whether it came to the port for TLS.
    pub(super) is_encrypted: bool,
    /// The host name from the TLS handshake (SNI).
    pub(super) server_name: Option<Box<str>>,
    pub(super) ids: RequestIds,
    pub(super) progress: Arc<Progress>,
    /// Where requests are counted that run beside each other: over HTTP/2.
    pub(super) streams: Option<Arc<Streams>>,
    /// What is withheld.
    pub(super) log: Arc<Log>,
    /// Where responses are counted: by way of the connection, so that cores share no count of who does so.
    pub(super) metrics: Arc<EdgeMetrics>,
    /// Over HTTP/1.1, what was sent last, and may still be on its way.
    pub(super) sending: Mutex<Option<BlockableIds>>,
    reset: ResetFlag,
}

impl Connection {
    /// Creates a connection without a socket. `tls_host` is the server name, if the viewer would use TLS.
    pub(super) fn for_dry_run(edge: &Edge, address: IpAddr, tls_host: Option<&str>) -> Self {
        let viewer = Viewer {
            address,
            account: edge.viewers.clients.own_account(),
            is_proxy: false,
            is_encrypted: tls_host.is_some(),
            server_name: tls_host.map(Box::from),
            log: Arc::clone(&edge.log),
            metrics: Arc::clone(&edge.metrics),
            reset: ResetFlag::default(),
        };
        viewer.connection(None)
    }

    /// Takes responses for cut that still send what is withheld by now, as far as is known: how many
    /// were not cut before, if there are any at all.
    pub(super) fn cut_withheld(&self) -> Option<u64> {
        match &self.streams {
            Some(streams) => streams.cut_withheld(&self.log),
            None => {
                let sending = *self.sending.lock();
                sending.filter(|subject| subject.is_blocked(&self.log)).map(|_| 1)
            }
        }
    }
}

/// Which port a connection came to.
#[derive(Clone)]
pub(crate) enum Transport {
    /// The plain one.
    Plain,
    /// The one for TLS.
    Tls(TlsAcceptor),
}

/// Bytes that the system takes of us before it has sent them.
const UNSENT: u32 = 512 << 10;

/// Serves a connection until it ends, is given up, or the node stops.
pub(super) async fn run(
    edge: Arc<Edge>,
    transport: Transport,
    stream: TcpStream,
    peer: IpAddr,
    _entered: Admitted,
    shutdown: CancellationToken,
) {
    edge.metrics.connections.inc();
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "cannot set TCP_NODELAY");
    }
    // What the system holds back for a slow viewer leaves in smaller pieces: so it is seen that it takes some.
    if let Err(error) = SockRef::from(&stream).set_tcp_notsent_lowat(UNSENT) {
        tracing::debug!(%error, "cannot set TCP_NOTSENT_LOWAT");
    }
    let reset = ResetFlag::default();
    {
        // Outlives the `select!`, so that it does not end before its fate is known.
        let conversing = std::pin::pin!(converse(&edge, transport, stream, &reset, peer, shutdown));
        let (mut cut, aside) = (std::pin::pin!(edge.cut.cancelled()), Aside::new());
        tokio::select! {
            biased;
            () = conversing => {}
            () = poll_fn(|cx| aside.poll(cx, |cx| cut.as_mut().poll(cx))) => reset.set(),
        }
    }
    edge.metrics.connections.dec();
}

/// What is known of a connection before it is known how it speaks.
struct Viewer {
    address: IpAddr,
    account: Account,
    is_proxy: bool,
    is_encrypted: bool,
    server_name: Option<Box<str>>,
    log: Arc<Log>,
    metrics: Arc<EdgeMetrics>,
    reset: ResetFlag,
}

async fn converse(
    edge: &Arc<Edge>,
    transport: Transport,
    stream: TcpStream,
    reset: &ResetFlag,
    peer: IpAddr,
    shutdown: CancellationToken,
) {
    let mut peeked = Peeked::new(Socket::new(stream, reset.clone()));
    let address = match announced(edge, &mut peeked, peer).await {
        Ok(address) => address,
        Err(error) => {
            tracing::debug!(%peer, %error, "connection has no valid PROXY protocol header");
            return;
        }
    };
    let (account, is_proxy) =
        (edge.viewers.clients.account(address), edge.viewers.proxies.trust(address));
    let limits = edge.viewers.limits.load_full();
    // A proxy has as many connections as its many clients need.
    let most = if is_proxy { usize::MAX } else { limits.max_connections_per_client };
    let Some(_connected) = account.connect(most) else {
        edge.metrics.shed(ShedReason::ClientConnections);
        if let Some(answer) = refusal(edge, &transport, peeked) {
            answer.await;
        }
        return;
    };
    let (log, metrics, reset) = (Arc::clone(&edge.log), Arc::clone(&edge.metrics), reset.clone());
    let is_encrypted = matches!(transport, Transport::Tls(_));
    let viewer =
        Viewer { address, account, is_proxy, is_encrypted, server_name: None, log, metrics, reset };
    let opened = match transport {
        Transport::Plain => sniffed(edge, viewer, peeked, &limits, shutdown).await,
        Transport::Tls(acceptor) => {
            Box::pin(encrypted(edge, viewer, acceptor, peeked, &limits, shutdown)).await
        }
    };
    if let Err(error) = opened {
        tracing::debug!(peer = %address, %error, "connection closed during setup");
    }
}

/// Whose connection it is: a load balancer may carry another's.
async fn announced(
    edge: &Edge,
    peeked: &mut Peeked<Socket>,
    peer: IpAddr,
) -> std::io::Result<IpAddr> {
    if !edge.viewers.proxies.announce(peer) {
        return Ok(peer);
    }
    Ok(peeked.proxied().await?.unwrap_or(peer))
}

async fn encrypted(
    edge: &Arc<Edge>,
    mut viewer: Viewer,
    acceptor: TlsAcceptor,
    peeked: Peeked<Socket>,
    limits: &Limits,
    shutdown: CancellationToken,
) -> std::io::Result<()> {
    let stream = timeout(limits.handshake_timeout.duration(), acceptor.accept(peeked)).await??;
    viewer.server_name = stream.get_ref().1.server_name().map(Box::from);
    let agreed = match stream.get_ref().1.alpn_protocol() {
        Some(b"h2") => Some(Protocol::Http2),
        Some(_) => Some(Protocol::Http1),
        None => None,
    };
    let mut peeked = Peeked::new(TlsWriter::new(stream));
    let Some(agreed) = agreed else { return sniffed(edge, viewer, peeked, limits, shutdown).await };
    // The library for HTTP/2 closes a connection of which it has read nothing when it is told to end it,
    // though a request may be under way. Whoever does not speak as was agreed is refused.
    peeked.protocol(limits).await?;
    drive(edge, viewer, agreed, peeked, limits, shutdown).await;
    Ok(())
}

async fn sniffed<S: AsyncRead + AsyncWrite + Plain + Unpin + Send + 'static>(
    edge: &Arc<Edge>,
    viewer: Viewer,
    mut peeked: Peeked<S>,
    limits: &Limits,
    shutdown: CancellationToken,
) -> std::io::Result<()> {
    let protocol = peeked.protocol(limits).await?;
    drive(edge, viewer, protocol, peeked, limits, shutdown).await;
    Ok(())
}

/// Serves a connection whose first bytes are here.
async fn drive<S: AsyncRead + AsyncWrite + Plain + Unpin + Send + 'static>(
    edge: &Arc<Edge>,
    viewer: Viewer,
    protocol: Protocol,
    peeked: Peeked<S>,
    limits: &Limits,
    shutdown: CancellationToken,
) {
    match protocol {
        Protocol::Http1 => {
            // A connection holds no more than it needs for the protocol that it speaks.
            Box::pin(http1::drive(edge, viewer.over_http1(), peeked, limits, shutdown)).await;
        }
        Protocol::Http2 => {
            Box::pin(http2::drive(edge, viewer.over_http2(), peeked, limits, shutdown)).await;
        }
    }
}

impl Viewer {
    fn over_http1(self) -> Connection {
        self.connection(None)
    }

    fn over_http2(self) -> Connection {
        self.connection(Some(Arc::default()))
    }

    fn connection(self, streams: Option<Arc<Streams>>) -> Connection {
        let Self {
            address: peer,
            account,
            is_proxy,
            is_encrypted,
            server_name,
            log,
            metrics,
            reset,
        } = self;
        let (ids, progress, sending) = (RequestIds::new(), Arc::default(), Mutex::default());
        Connection {
            peer,
            account,
            is_proxy,
            is_encrypted,
            server_name,
            ids,
            progress,
            streams,
            log,
            metrics,
            sending,
            reset,
        }
    }
}

/// Drives a connection to its end, and checks its timeouts periodically. Returns whether it ended without an error or a cut.
pub(super) async fn watch<C: Future<Output = Result<(), E>>, E: Error + 'static>(
    edge: &Edge,
    connection: &Connection,
    serving: C,
    close: impl Fn(Pin<&mut C>),
    mut look: impl FnMut(&Limits, Instant) -> Action,
    shutdown: CancellationToken,
) -> bool {
    pin!(serving);
    let interval = Timeouts::interval(&edge.viewers.limits.load());
    let mut signals = Signals::new(interval, edge.log.next_block_cancellation(), shutdown);
    let mut asked = false;
    loop {
        let signal = tokio::select! {
            biased;
            ended = serving.as_mut() => {
                if let Err(error) = &ended {
                    tracing::debug!(peer = %connection.peer, error = error as &dyn Error, "connection closed early");
                    // The body may have ended it, and the system not have sent all it was given.
                    if connection.cut_withheld().is_some() {
                        connection.reset.set();
                    }
                }
                if !asked && connection.progress.is_flooding() {
                    edge.metrics.shed(ShedReason::Flood);
                }
                return ended.is_ok();
            }
            signal = poll_fn(|cx| signals.poll(cx)) => signal,
            // Nobody wakes this: only `serving` makes a viewer unruly, and that was polled just now.
            () = poll_fn(|_| flooding(connection)), if !asked => {
                asked = true;
                edge.metrics.shed(ShedReason::Flood);
                close(serving.as_mut());
                continue;
            }
        };
        match signal {
            Signal::Look => {
                let (limits, now) = (edge.viewers.limits.load_full(), Instant::now());
                signals.look_again(now + Timeouts::interval(&limits));
                match look(&limits, now) {
                    Action::Fine => {}
                    Action::Close => close(serving.as_mut()),
                    Action::Cut => {
                        tracing::debug!(peer = %connection.peer, "closing a stalled connection");
                        connection.reset.set();
                        return false;
                    }
                }
            }
            Signal::Block => {
                signals.next_block(edge.log.next_block_cancellation());
                if let Some(responses) = connection.cut_withheld() {
                    edge.log.metrics.cut.inc_by(responses);
                    connection.reset.set();
                    return false;
                }
            }
            Signal::Stop => close(serving.as_mut()),
        }
    }
}

fn flooding(connection: &Connection) -> Poll<()> {
    if connection.progress.is_flooding() { Poll::Ready(()) } else { Poll::Pending }
}
