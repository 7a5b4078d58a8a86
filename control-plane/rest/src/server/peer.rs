//! The client address of a connection.

use std::net::IpAddr;

/// From where a connection comes, by the word of a PROXY header if it must bring one.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PeerAddress(pub(crate) IpAddr);
