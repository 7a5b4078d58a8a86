//! The UDP socket of a node: sealed, and shared by both planes.
//!
//! Everything that is sent goes through [`SealedSocket::send`]; one task of the driver reads what comes.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use tokio::net::UdpSocket;
use tracing::debug;

use crate::{
    metrics::{Direction, GossipMetrics},
    seal::{Plane, Sealer},
};

/// What the kernel is asked to keep for us: 2 MiB outlast a push of 100,000 purges (1,563 frames)
/// while this task waits for a turn. It grants what `net.core.rmem_max` allows.
const RECEIVE_BUFFER: usize = 2 << 20;

/// A socket that sends sealed datagrams.
#[derive(Debug)]
pub(crate) struct SealedSocket {
    socket: UdpSocket,
    /// Whether it is one of IPv6.
    is_v6: bool,
    sealer: Sealer,
    metrics: Arc<GossipMetrics>,
}

impl SealedSocket {
    /// Takes a bound socket.
    pub(crate) fn new(socket: UdpSocket, sealer: Sealer, metrics: Arc<GossipMetrics>) -> Self {
        if let Err(error) =
            rustix::net::sockopt::set_socket_recv_buffer_size(&socket, RECEIVE_BUFFER)
        {
            debug!(%error, "cannot enlarge the gossip socket's receive buffer");
        }
        let is_v6 = socket.local_addr().is_ok_and(|local| local.is_ipv6());
        Self { socket, is_v6, sealer, metrics }
    }

    /// Where it is bound.
    pub(crate) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Seals `payload` and hands it to the kernel, waiting for room in its queue. A datagram that
    /// the kernel refuses is lost, as any may be.
    pub(crate) async fn send(&self, plane: Plane, payload: &[u8], to: SocketAddr) {
        let datagram = self.sealer.seal(plane, payload);
        match self.socket.send_to(&datagram, on_socket(to, self.is_v6)).await {
            Ok(sent) => self.metrics.count(plane, Direction::Out, sent),
            Err(error) => {
                debug!(%to, %error, "cannot send a gossip datagram");
                self.metrics.unsent.inc();
            }
        }
    }

    /// Waits until there may be a datagram.
    pub(crate) async fn readable(&self) -> io::Result<()> {
        self.socket.readable().await
    }

    /// Takes a datagram as it came, with its length and where it came from.
    pub(crate) fn try_receive(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        self.socket.try_recv_from(buffer).map(|(length, from)| (length, off_socket(from)))
    }
}

/// The address as a socket of IPv6 must be told it: one bound to `[::]` reaches IPv4 as well.
fn on_socket(to: SocketAddr, is_v6: bool) -> SocketAddr {
    match to.ip() {
        IpAddr::V4(ip) if is_v6 => (ip.to_ipv6_mapped(), to.port()).into(),
        _ => to,
    }
}

/// The address as members tell it, whatever kind of socket received.
fn off_socket(from: SocketAddr) -> SocketAddr {
    match from.ip().to_canonical() {
        IpAddr::V4(ip) => (ip, from.port()).into(),
        IpAddr::V6(_) => from,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ipv6_socket_maps_ipv4_addresses_both_ways() {
        let (v4, v6) = ("10.0.0.5:70".parse().unwrap(), "[fe80::1%3]:70".parse().unwrap());
        let mapped = "[::ffff:10.0.0.5]:70".parse().unwrap();
        assert_eq!((on_socket(v4, true), on_socket(v4, false)), (mapped, v4));
        assert_eq!((off_socket(mapped), off_socket(v4)), (v4, v4));
        assert_eq!((on_socket(v6, true), off_socket(v6)), (v6, v6));
    }
}
