//! Terminates TLS for a control plane on the same host, which cannot read the edge's certificate.
//!
//! The proxy copies bytes without parsing HTTP. The control plane applies its own timeouts and rate limits, to the client
//! address in the PROXY header. A separate port keeps the dashboard's origin apart from tenants' content.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use rustls::ServerConfig;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::{TcpListener, TcpSocket, TcpStream},
    sync::Semaphore,
    time::{sleep, timeout},
};
use tokio_rustls::TlsAcceptor;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_daemon::listen;

use super::tls::ALPN;
use crate::{
    config::{ApiProxy, Config},
    edge::Edge,
    secrets::Secrets,
};

/// Maximum number of open connections: half of the control plane's default, which leaves capacity for local clients.
/// Further ones wait in the listen queue.
const MAX_CONNECTIONS: usize = 2_048;

/// Timeout of each step before forwarding starts.
const SETUP_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a client may leave one buffer unread. The control plane's own close would wait behind those bytes.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);

/// Delay after a failed accept, which usually means that no file descriptor is left.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);

/// The size of one TLS record.
const BUFFER_BYTES: usize = 16 << 10;

/// The proxy with its bound port.
pub(super) struct Proxy {
    listener: TcpListener,
    forwarder: Arc<Forwarder>,
}

struct Forwarder {
    config: ApiProxy,
    tls: Arc<ServerConfig>,
    edge: Arc<Edge>,
}

impl Proxy {
    /// Binds `api_proxy.listen`, if it is set.
    pub(super) fn bind(
        config: &Config,
        secrets: &Secrets,
        edge: &Arc<Edge>,
    ) -> io::Result<Option<Self>> {
        let Some(address) = config.api_proxy.listen else { return Ok(None) };
        let certificates = secrets.certificates.as_ref();
        let certificates = certificates.ok_or_else(|| io::Error::other("no TLS certificate"))?;
        let forwarder = Arc::new(Forwarder {
            config: config.api_proxy.clone(),
            tls: certificates.server_config(&ALPN, None),
            edge: Arc::clone(edge),
        });
        Ok(Some(Self { listener: listen::bind(address, config.listen.reuse_port)?, forwarder }))
    }

    /// Accepts connections until `refuse`, and closes them at `cut`. The proxy cannot see which are idle, so they do not
    /// delay a drain.
    pub(super) async fn serve(
        self,
        tasks: TaskTracker,
        refuse: CancellationToken,
        cut: CancellationToken,
    ) {
        let slots = Arc::new(Semaphore::new(MAX_CONNECTIONS));
        let accepting = async {
            while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
                let stream = match self.listener.accept().await {
                    Ok((stream, _)) => stream,
                    Err(error) => {
                        tracing::warn!(%error, "cannot accept an API connection");
                        sleep(ACCEPT_BACKOFF).await;
                        continue;
                    }
                };
                let forwarder = Arc::clone(&self.forwarder);
                tasks.spawn(cut.clone().run_until_cancelled_owned(async move {
                    if let Err(error) = Box::pin(forwarder.forward(stream)).await {
                        tracing::debug!(%error, "API connection closed with an error");
                    }
                    drop(slot);
                }));
            }
        };
        refuse.run_until_cancelled(accepting).await;
    }
}

impl Forwarder {
    async fn forward(&self, mut stream: TcpStream) -> io::Result<()> {
        let viewers = &self.edge.viewers;
        stream.set_nodelay(true)?;
        let address = timeout(SETUP_TIMEOUT, viewers.proxies.peer(&mut stream)).await??;
        let limit = viewers.limits.load().max_connections_per_client;
        let account = viewers.clients.account(address);
        let Some(_slot) = account.connect(limit) else {
            return Err(io::Error::other("the client reached limits.max_connections_per_client"));
        };
        let handshake = TlsAcceptor::from(Arc::clone(&self.tls)).accept(stream);
        let client = timeout(SETUP_TIMEOUT, handshake).await??;
        let upstream = timeout(SETUP_TIMEOUT, self.connect(address)).await??;

        let (mut from_client, to_client) = tokio::io::split(client);
        let (from_upstream, mut to_upstream) = upstream.into_split();
        // Dropping the write half passes the client's close on to the control plane.
        let requests = async move { tokio::io::copy(&mut from_client, &mut to_upstream).await };
        let mut responses = pin!(copy_responses(from_upstream, to_client));
        tokio::select! {
            result = &mut responses => result,
            // An early response, such as 413, must still reach the client.
            _ = requests => timeout(SEND_TIMEOUT, responses).await?,
        }
    }

    /// Opens a connection to the control plane on behalf of `client`.
    async fn connect(&self, client: IpAddr) -> io::Result<TcpStream> {
        let ApiProxy { upstream, source, .. } = self.config;
        let socket = if source.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.bind(SocketAddr::new(source, 0))?;
        let mut stream = socket.connect(upstream).await?;
        stream.set_nodelay(true)?;
        stream.write_all(proxy_header(client).as_bytes()).await?;
        Ok(stream)
    }
}

async fn copy_responses(
    mut upstream: impl AsyncRead + Unpin,
    mut client: impl AsyncWrite + Unpin,
) -> io::Result<()> {
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        let length = upstream.read(&mut buffer).await?;
        if length == 0 {
            return timeout(SEND_TIMEOUT, client.shutdown()).await?;
        }
        timeout(SEND_TIMEOUT, client.write_all(&buffer[..length])).await??;
        timeout(SEND_TIMEOUT, client.flush()).await??;
    }
}

/// Returns a version 1 header. The control plane uses only the source address.
fn proxy_header(client: IpAddr) -> String {
    match client {
        IpAddr::V4(client) => format!("PROXY TCP4 {client} {} 0 0\r\n", Ipv4Addr::LOCALHOST),
        IpAddr::V6(client) => format!("PROXY TCP6 {client} {} 0 0\r\n", Ipv6Addr::LOCALHOST),
    }
}

#[cfg(test)]
mod tests {
    use wcdn_daemon::proxy::protocol;

    use super::*;

    #[tokio::test]
    async fn the_header_carries_ipv4_and_ipv6_clients() {
        for text in ["192.0.2.7", "2001:db8::7"] {
            let client: IpAddr = text.parse().unwrap();
            let header = proxy_header(client);
            assert_eq!(protocol::read(&mut header.as_bytes()).await.unwrap(), Some(client));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_stops_reading_is_disconnected() {
        let (client, _unread) = tokio::io::duplex(1);
        let error = copy_responses(&b"response"[..], client).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    }
}
