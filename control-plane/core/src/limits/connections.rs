//! From where connections come, and how many each client may have.

use std::{io, net::IpAddr, sync::Arc, time::Duration};

use prometheus_client::metrics::counter::Counter;
use tokio::{net::TcpStream, time::timeout};
use wcdn_daemon::proxy::{Customer, Proxies};

use crate::limits::concurrency::{ConcurrencyLimits, Permit};

/// The request extension with the address that a connection comes from, or the one in its PROXY header.
#[derive(Debug, Clone, Copy)]
pub struct PeerAddress(pub IpAddr);

/// The request extension of a connection above its client's limit. Its requests are rejected.
#[derive(Debug, Clone, Copy)]
pub struct ExcessConnection;

/// How many connections each client of a port may have.
#[derive(Debug)]
pub struct ConnectionLimits {
    proxies: Proxies,
    connections: Arc<ConcurrencyLimits<Customer>>,
    /// Connections above the limit, which stay open only to receive an error.
    excess: Arc<ConcurrencyLimits<Customer>>,
    rejected: Counter,
}

/// Room for a connection of a client; a proxy, which speaks for many, has as many as there are.
#[derive(Debug)]
pub struct ConnectionPermit(
    #[expect(dead_code, reason = "held until it is dropped")] Option<Permit<Customer>>,
);

/// Connections of one client that may wait for their error response. Further ones are closed at once.
const MAX_EXCESS_CONNECTIONS: usize = 256;

/// How long a PROXY header may take.
const ANNOUNCE: Duration = Duration::from_secs(10);

#[wcdn_boxed::boxed]
impl ConnectionLimits {
    /// So many connections for each, behind these proxies.
    pub fn new(proxies: Proxies, most: usize) -> Self {
        Self {
            proxies,
            connections: ConcurrencyLimits::new(most),
            excess: ConcurrencyLimits::new(MAX_EXCESS_CONNECTIONS),
            rejected: Counter::default(),
        }
    }

    /// Counts the connections above the limit in `rejected`.
    pub fn with_metric(self, rejected: Counter) -> Self {
        Self { rejected, ..self }
    }

    /// From where a connection comes, by the word of a PROXY header if it must bring one, and room for it.
    ///
    /// # Errors
    /// If it brings none in time, or its client has as many as it may.
    pub async fn admit(&self, stream: &mut TcpStream) -> io::Result<(IpAddr, ConnectionPermit)> {
        match self.admit_with_excess(stream).await? {
            (peer, permit, None) => Ok((peer, permit)),
            (peer, ..) => Err(limit_error(peer)),
        }
    }

    /// Like [`Self::admit`], but admits some connections above the limit, so that they can receive an error response.
    pub async fn admit_with_excess(
        &self,
        stream: &mut TcpStream,
    ) -> io::Result<(IpAddr, ConnectionPermit, Option<ExcessConnection>)> {
        let peer = timeout(ANNOUNCE, self.proxies.peer(stream)).await??;
        if self.proxies.trust(peer) {
            return Ok((peer, ConnectionPermit(None), None));
        }
        if let Some(permit) = self.connections.acquire(peer.into()) {
            return Ok((peer, ConnectionPermit(Some(permit)), None));
        }
        self.rejected.inc();
        let permit = self.excess.acquire(peer.into()).ok_or_else(|| limit_error(peer))?;
        Ok((peer, ConnectionPermit(Some(permit)), Some(ExcessConnection)))
    }
}

/// Limits the bytes that the kernel queues for a client, which can otherwise be megabytes.
///
/// The stall timeout then sees a slow reader's progress, and a keepalive ping does not time out
/// behind a large response.
#[cfg(target_os = "linux")]
pub fn limit_unsent_bytes(stream: &TcpStream) {
    const MAX_UNSENT_BYTES: u32 = 128 << 10;
    if let Err(error) = socket2::SockRef::from(stream).set_tcp_notsent_lowat(MAX_UNSENT_BYTES) {
        tracing::debug!(%error, "cannot set TCP_NOTSENT_LOWAT");
    }
}

fn limit_error(peer: IpAddr) -> io::Error {
    io::Error::other(format!(
        "{peer} reached the per-client connection limit (limits.max_connections_per_client)"
    ))
}
