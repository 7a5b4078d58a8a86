//! Sockets for gossip members.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::Context;
use tokio::net::{TcpListener, UdpSocket};

/// A gossip member's socket and its advertised address.
#[derive(Debug)]
pub struct GossipSocket {
    /// The bound socket.
    pub socket: UdpSocket,
    /// The address to which other members send datagrams.
    pub advertise: SocketAddr,
}

/// Number of free TCP ports to try when looking for one that is also free for UDP.
const MAX_BIND_ATTEMPTS: usize = 16;

impl GossipSocket {
    /// Binds a socket on localhost. Port 0 selects any free port.
    ///
    /// # Errors
    /// Fails if the port is in use.
    pub async fn bind(port: u16) -> anyhow::Result<Self> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, port)).await;
        let socket = socket.with_context(|| port_in_use_message("UDP", port))?;
        let advertise = socket.local_addr()?;
        Ok(Self { socket, advertise })
    }

    /// Binds a TCP listener and a gossip socket to the same port. Port 0 selects any free port.
    ///
    /// # Errors
    /// Fails if the port is in use.
    pub async fn bind_with_tcp(port: u16) -> anyhow::Result<(TcpListener, Self)> {
        let mut tries = if port == 0 { MAX_BIND_ATTEMPTS } else { 1 };
        loop {
            tries -= 1;
            let listener = listen_tcp(port).await?;
            match Self::bind(listener.local_addr()?.port()).await {
                Err(_) if tries > 0 => {}
                bound => return Ok((listener, bound?)),
            }
        }
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `bind_with_tcp`")]
    pub async fn beside(port: u16) -> anyhow::Result<(TcpListener, Self)> {
        Self::bind_with_tcp(port).await
    }
}

pub(crate) async fn listen_tcp(port: u16) -> anyhow::Result<TcpListener> {
    let bound = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await;
    bound.with_context(|| port_in_use_message("TCP", port))
}

fn port_in_use_message(protocol: &str, port: u16) -> String {
    format!(
        "cannot listen on 127.0.0.1:{port} ({protocol}); is another wcdn-dev (`make run`) already running?"
    )
}
