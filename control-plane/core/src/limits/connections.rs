//! From where connections come, and how many each client may have.

use std::{io, net::IpAddr, sync::Arc, time::Duration};

use tokio::{net::TcpStream, time::timeout};
use wcdn_daemon::proxy::{Customer, Proxies};

use crate::limits::concurrency::{ConcurrencyLimits, Permit};

/// The request extension with the address that a connection comes from, or the one in its PROXY header.
#[derive(Debug, Clone, Copy)]
pub struct PeerAddress(pub IpAddr);

/// How many connections each client of a port may have.
#[derive(Debug)]
pub struct ConnectionLimits {
    proxies: Proxies,
    connections: Arc<ConcurrencyLimits<Customer>>,
}

/// Room for a connection of a client; a proxy, which speaks for many, has as many as there are.
#[derive(Debug)]
pub struct ConnectionPermit(
    #[expect(dead_code, reason = "held until it is dropped")] Option<Permit<Customer>>,
);

/// How long a PROXY header may take.
const ANNOUNCE: Duration = Duration::from_secs(10);

impl ConnectionLimits {
    /// So many connections for each, behind these proxies.
    pub fn new(proxies: Proxies, most: usize) -> Self {
        Self { proxies, connections: ConcurrencyLimits::new(most) }
    }

    /// From where a connection comes, by the word of a PROXY header if it must bring one, and room for it.
    ///
    /// # Errors
    /// If it brings none in time, or its client has as many as it may.
    pub async fn admit(&self, stream: &mut TcpStream) -> io::Result<(IpAddr, ConnectionPermit)> {
        let peer = timeout(ANNOUNCE, self.proxies.peer(stream)).await??;
        if self.proxies.trust(peer) {
            return Ok((peer, ConnectionPermit(None)));
        }
        match self.connections.acquire(peer.into()) {
            Some(permit) => Ok((peer, ConnectionPermit(Some(permit)))),
            None => Err(io::Error::other(format!(
                "{peer} reached the per-client connection limit (limits.max_connections_per_client)"
            ))),
        }
    }
}
