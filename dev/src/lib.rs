//! The whole of WCDN in one process, or in one for each part, with a Walrus to go with it: for a first look, for work on
//! it, and for tests.
//!
//! - [`standin`]: a Walrus that behaves like the real one, quirks included
//! - [`walrus`]: one for a system, or alone
//! - [`latency`]: realistic delays for the Walrus simulator
//! - [`tusky`]: a Tusky of each dialect, which stores into it
//! - [`ipfs`]: gateways of IPFS
//! - [`dns`]: a DNS server for custom domains
//! - [`oidc`]: an issuer of OpenID Connect tokens, such as those of GitHub Actions
//! - [`faulty_disk`]: a file system that hangs, is slow or fails on request
//! - [`topology`]: how many of what, and on which ports
//! - [`redis`]: a `redis-server` for each region
//! - [`control_plane`]: the control plane
//! - [`GossipSocket`]: where it and edges hear of each other
//! - [`cluster`]: starts and stops it all
//! - [`process_cluster`]: the same, with each edge and the control plane in a process of its own
//! - [`seed`]: something to look at, stored through the publisher
//! - [`skip_epochs`]: moves a running Walrus simulator ahead in time
//! - [`banner`]: the table of URLs and the commands to try

pub mod banner;
pub mod cluster;
pub mod control_plane;
pub mod dns;
mod edge;
pub mod faulty_disk;
mod gossip_socket;
pub mod ipfs;
pub mod latency;
pub mod network_check;
pub mod oidc;
mod old_names;
mod origins;
pub mod process;
pub mod process_cluster;
mod read_only_key;
pub mod redis;
mod secret_file;
pub mod seed;
pub mod skip_epochs;
pub mod standin;
pub mod topology;
pub mod tusky;
pub mod walrus;
mod watchdog;

pub use wcdn_postgres::ports;

pub use cluster::Cluster;
pub use edge::Edge;
pub use gossip_socket::GossipSocket;
pub use latency::Latency;
pub use process_cluster::ProcessCluster;
pub use topology::{Ports, Topology, WalrusNetwork};
#[doc(hidden)]
pub use {
    control_plane as desk, gossip_socket::GossipSocket as GossipPlace, network_check as reach,
    process_cluster as apart, process_cluster::ProcessCluster as Apart,
};
