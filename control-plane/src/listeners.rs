//! The sockets a control plane answers on, bound by whoever starts it.

use std::net::SocketAddr;

use tokio::net::{TcpListener, UdpSocket};
use wcdn_config::Listen;
use wcdn_daemon::listen::{self, BindError};

/// Bound sockets. The caller binds, so it knows every address before the control plane runs.
#[derive(Debug)]
pub struct Listeners {
    /// For operators and edges.
    pub grpc: TcpListener,
    /// For operators and browsers.
    pub http: TcpListener,
    /// For the operator: probes and metrics.
    pub admin: TcpListener,
    /// For events to edges.
    pub gossip: Option<UdpSocket>,
}

impl Listeners {
    /// Binds the addresses of the configuration, in the context of a runtime.
    ///
    /// # Errors
    /// [`BindError`] names the key and the address.
    pub fn bind(config: &Listen) -> Result<Self, BindError> {
        let open = |key, address| {
            listen::bind(address, false).map_err(|cause| BindError::new(key, address, cause))
        };
        Ok(Self {
            grpc: open("listen.grpc", config.grpc)?,
            http: open("listen.http", config.http)?,
            admin: open("listen.admin", config.admin)?,
            gossip: config.gossip.map(bind_udp).transpose()?,
        })
    }
}

fn bind_udp(address: SocketAddr) -> Result<UdpSocket, BindError> {
    listen::bind_udp(address).map_err(|cause| BindError::new("listen.gossip", address, cause))
}
