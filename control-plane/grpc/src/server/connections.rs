//! Connections, as many at once as there is room for.

use std::{
    io,
    net::IpAddr,
    pin::Pin,
    sync::{Arc, Weak},
    task::{Context, Poll},
    time::Duration,
};

use futures_util::{
    FutureExt as _, Stream, StreamExt as _,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::{TcpListener, TcpStream},
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{Sleep, sleep, timeout},
};
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tokio_util::{
    either::Either,
    sync::{CancellationToken, WaitForCancellationFutureOwned},
};
use tonic::transport::server::Connected;
use wcdn_core::{
    limits::{connections::ConnectionLimits, windows::ReceiveWindow},
    secrets::ServerTls,
};

use super::slot::Slot;

/// A plain or encrypted connection.
pub(crate) type Connection = Admitted<Either<TcpStream, TlsStream<TcpStream>>>;

/// The connections of the port, as they become ready.
pub(crate) type ConnectionStream = BoxStream<'static, io::Result<Connection>>;

/// A connection, and its permit among those that may be. It ends when it is cut: the library itself waits
/// for as long as somebody reads a stream.
pub(crate) struct Admitted<S> {
    stream: S,
    info: ConnectionInfo,
    cut: Pin<Box<WaitForCancellationFutureOwned>>,
    /// Until it has said what a client says first: from then on it is watched by pings.
    silent: Option<Pin<Box<Sleep>>>,
    heard: usize,
    slot: Arc<Slot>,
}

/// Where connections come in.
pub(crate) struct Incoming {
    pub(crate) listener: TcpListener,
    pub(crate) clients: ConnectionLimits,
    /// Connections at once.
    pub(crate) most: usize,
    pub(crate) cut: CancellationToken,
}

/// Who came, as far as a connection tells.
#[derive(Debug, Clone)]
pub(crate) struct ConnectionInfo {
    /// By the word of a PROXY header, if it must bring one.
    pub(crate) peer: IpAddr,
    /// Whether it has shown a certificate, which the handshake has checked.
    pub(crate) has_certificate: bool,
    /// Whether the connection is above its client's limit. Its calls are rejected.
    pub(crate) is_excess: bool,
    /// The permits. A call that outlives its connection must not keep them.
    pub(crate) slot: Weak<Slot>,
    /// Absent if the call arrived on the REST port.
    pub(crate) window: Option<ReceiveWindow>,
}

/// How long a connection may take to begin: once it is encrypted, if it is.
const BEGIN: Duration = Duration::from_secs(10);

/// How long a connection above its client's limit stays open to receive errors.
const EXCESS_LIFETIME: Duration = Duration::from_secs(2);

/// How long a TLS handshake may take.
const HANDSHAKE: Duration = Duration::from_secs(10);

/// What is spoken.
const ALPN: [&[u8]; 1] = [b"h2"];

/// Bytes that every client begins with (RFC 9113 §3.4).
const PREFACE: usize = 24;

/// Connections as they come. Whoever is slow to say who it is holds up nobody else.
pub(crate) fn plain(incoming: Incoming) -> ConnectionStream {
    let (most, cut) = (incoming.most.max(1), incoming.cut.clone());
    let arrived = accept(incoming).map(move |arriving| {
        let cut = cut.clone();
        async move {
            let (stream, info, slot) = arriving.await?;
            Ok(Connection::new(Either::Left(stream), info, slot, &cut))
        }
    });
    arrived.buffer_unordered(most).boxed()
}

/// The same, encrypted: each begins with the certificate that is current then.
pub(crate) fn encrypted(incoming: Incoming, tls: &ServerTls) -> ConnectionStream {
    let config = tls.certificates.server_config(&ALPN, tls.clients.as_ref());
    let acceptor = TlsAcceptor::from(config);
    let (most, cut) = (incoming.most.max(1), incoming.cut.clone());
    let encrypted = accept(incoming).map(move |arriving| {
        let (acceptor, cut) = (acceptor.clone(), cut.clone());
        async move {
            let (stream, info, slot) = arriving.await?;
            let handshake = timeout(HANDSHAKE, acceptor.accept(stream)).await;
            let stream = handshake.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
            let stream = stream.inspect_err(
                |error| tracing::debug!(%error, "TLS handshake failed on the gRPC port"),
            )?;
            let shown = stream.get_ref().1.peer_certificates();
            let has_certificate = shown.is_some_and(|chain| !chain.is_empty());
            let info = ConnectionInfo { has_certificate, ..info };
            Ok(Connection::new(Either::Right(stream), info, slot, &cut))
        }
    });
    encrypted.buffer_unordered(most).boxed()
}

/// A connection, from where it comes, and its permits, once it has said so.
type Arriving = BoxFuture<'static, io::Result<(TcpStream, ConnectionInfo, Arc<Slot>)>>;

/// Accepts whenever there is room; meanwhile others wait in the system's queue.
fn accept(incoming: Incoming) -> impl Stream<Item = Arriving> {
    let Incoming { listener, clients, most, .. } = incoming;
    let (room, clients) = (Arc::new(Semaphore::new(most)), Arc::new(clients));
    let bulk = Arc::new(Semaphore::new(most));
    stream::unfold((listener, room, clients, bulk), |(listener, room, clients, bulk)| async {
        let permit = Arc::clone(&room).acquire_owned().await.ok()?;
        loop {
            match listener.accept().await {
                Ok((stream, _)) => {
                    let arriving =
                        arrive(stream, Arc::clone(&clients), permit, Arc::clone(&bulk)).boxed();
                    return Some((arriving, (listener, room, clients, bulk)));
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection on the gRPC port");
                    sleep(Duration::from_millis(50)).await;
                }
            }
        }
    })
}

async fn arrive(
    mut stream: TcpStream,
    clients: Arc<ConnectionLimits>,
    permit: OwnedSemaphorePermit,
    bulk_limit: Arc<Semaphore>,
) -> io::Result<(TcpStream, ConnectionInfo, Arc<Slot>)> {
    stream.set_nodelay(true)?;
    #[cfg(target_os = "linux")]
    wcdn_core::limits::connections::limit_unsent_bytes(&stream);
    let entered = clients.admit_with_excess(&mut stream).await;
    let (peer, own, excess) = entered
        .inspect_err(|error| tracing::debug!(%error, "connection rejected on the gRPC port"))?;
    let slot = Arc::new(Slot::new(permit, own, bulk_limit));
    let info = ConnectionInfo {
        peer,
        has_certificate: false,
        is_excess: excess.is_some(),
        slot: Arc::downgrade(&slot),
        window: None,
    };
    Ok((stream, info, slot))
}

impl<S> Admitted<S> {
    fn new(stream: S, info: ConnectionInfo, slot: Arc<Slot>, cut: &CancellationToken) -> Self {
        let cut = Box::pin(cut.clone().cancelled_owned());
        let silent = Some(Box::pin(sleep(if info.is_excess { EXCESS_LIFETIME } else { BEGIN })));
        Self { stream, info, cut, silent, heard: 0, slot }
    }

    pub(super) fn peer(&self) -> IpAddr {
        self.info.peer
    }

    pub(super) fn set_window(&mut self, window: ReceiveWindow) {
        self.info.window = Some(window);
    }
}

impl<S> Connected for Admitted<S> {
    type ConnectInfo = ConnectionInfo;

    fn connect_info(&self) -> ConnectionInfo {
        self.info.clone()
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Admitted<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.cut.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        // A bulk connection is no longer above its client's limit.
        if self.silent.is_some() && self.slot.is_bulk() {
            self.silent = None;
        }
        if self.silent.as_mut().is_some_and(|silent| silent.as_mut().poll(cx).is_ready()) {
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        let before = buffer.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(cx, buffer);
        self.heard = self.heard.saturating_add(buffer.filled().len() - before);
        if self.heard >= PREFACE && !self.info.is_excess {
            self.silent = None;
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Admitted<S> {
    wcdn_daemon::write_through!(stream);
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use wcdn_daemon::proxy::{Proxies, Proxy};

    use super::*;

    fn incoming(listener: TcpListener, cut: CancellationToken) -> Incoming {
        let clients = ConnectionLimits::new(Proxies::new(&Proxy::default()), 1);
        Incoming { listener, clients, most: 1, cut }
    }

    async fn pair(cut: CancellationToken) -> (TcpStream, Connection) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let client = TcpStream::connect(address).await.unwrap();
        let mut incoming = Box::pin(plain(incoming(listener, cut)));
        (client, incoming.next().await.unwrap().unwrap())
    }

    #[tokio::test(start_paused = true)]
    async fn connection_without_a_complete_preface_times_out() {
        let (mut client, mut admitted) = pair(CancellationToken::new()).await;
        client.write_all(&[0; PREFACE - 1]).await.unwrap();
        admitted.read_exact(&mut [0; PREFACE - 1]).await.unwrap();
        let ended = admitted.read_u8().await.unwrap_err();
        assert_eq!(ended.kind(), io::ErrorKind::TimedOut);
    }

    #[tokio::test(start_paused = true)]
    async fn connection_may_idle_after_the_preface_until_cancelled() {
        let cut = CancellationToken::new();
        let (mut client, mut admitted) = pair(cut.clone()).await;
        client.write_all(&[0; PREFACE]).await.unwrap();
        admitted.read_exact(&mut [0; PREFACE]).await.unwrap();
        let waiting = tokio::time::timeout(10 * BEGIN, admitted.read_u8()).await;
        assert!(waiting.is_err(), "nothing ends it");
        cut.cancel();
        let ended = admitted.read_u8().await.unwrap_err();
        assert_eq!(ended.kind(), io::ErrorKind::ConnectionAborted);
    }

    #[tokio::test]
    async fn the_next_is_accepted_when_one_has_ended() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let mut incoming = Box::pin(plain(incoming(listener, CancellationToken::new())));
        let _clients = [TcpStream::connect(address).await, TcpStream::connect(address).await];
        let first = incoming.next().await.unwrap().unwrap();
        assert!(futures_util::poll!(incoming.next()).is_pending());
        drop(first);
        assert!(incoming.next().await.unwrap().is_ok());
    }

    #[tokio::test]
    async fn proxy_header_sets_the_peer_and_a_silent_connection_blocks_no_other() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let trusted = vec!["127.0.0.0/8".parse().unwrap()];
        let proxies = Proxies::new(&Proxy { trusted, protocol: true, ..Proxy::default() });
        let cut = CancellationToken::new();
        let mut incoming = Box::pin(plain(Incoming {
            listener,
            clients: ConnectionLimits::new(proxies, 1),
            most: 2,
            cut,
        }));
        let _silent = TcpStream::connect(address).await.unwrap();
        let mut client = TcpStream::connect(address).await.unwrap();
        client.write_all(b"PROXY TCP4 192.0.2.7 198.51.100.1 4711 443\r\nPRI").await.unwrap();
        let mut admitted = incoming.next().await.unwrap().unwrap();
        assert_eq!(admitted.connect_info().peer.to_string(), "192.0.2.7");
        let mut rest = [0; 3];
        admitted.read_exact(&mut rest).await.unwrap();
        assert_eq!(&rest, b"PRI", "what follows is left");
    }

    #[tokio::test]
    async fn connections_per_client_are_limited() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let clients = ConnectionLimits::new(Proxies::new(&Proxy::default()), 1);
        let cut = CancellationToken::new();
        let mut incoming = Box::pin(plain(Incoming { listener, clients, most: 4, cut }));
        let _one = TcpStream::connect(address).await.unwrap();
        let first = incoming.next().await.unwrap().unwrap();
        let mut other = TcpStream::connect(address).await.unwrap();
        let mut excess = incoming.next().await.unwrap().unwrap();
        assert!(excess.connect_info().is_excess);
        other.write_all(&[0; PREFACE]).await.unwrap();
        assert_eq!(
            excess.read_to_end(&mut Vec::new()).await.unwrap_err().kind(),
            io::ErrorKind::TimedOut
        );
        drop(excess);
        assert_eq!(other.read(&mut [0]).await.unwrap(), 0, "it is closed");
        drop(first);
        let _again = TcpStream::connect(address).await.unwrap();
        assert!(!incoming.next().await.unwrap().unwrap().connect_info().is_excess);
    }
}
