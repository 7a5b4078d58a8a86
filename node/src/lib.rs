//! The edge: serves verified Walrus blobs, fast, from memory or from the best origin.
//!
//! A request goes [`edge`] → [`cache`] → [`origin`] → [`verify`], and back the same way. These are all parts, each of
//! which uses only those before it:
//!
//! - `panic_injection`: panics for tests of work that must survive one
//! - [`config`]: every key, its default, and what makes sense
//! - `listeners`: the sockets that a node answers on
//! - [`access_log`]: a line for each request
//! - [`acme`]: a certificate that the node orders itself
//! - `secrets`: keys, passwords and certificates in files of their own
//! - [`histogram`]: durations counted without a lock
//! - [`overload`]: work refused for lack of room
//! - [`rendezvous`]: who comes first for a blob, agreed upon without a word
//! - `single_flight`: request coalescing for everything except blob fills
//! - `s3fifo`: a concurrent map with S3-FIFO eviction
//! - `machine`: what this machine has, and how much of it the node takes
//! - [`content`]: what is said of bytes
//! - [`site`]: a vault as a website: which file answers a path, and what its owner says of that
//! - `state_file`: crash-safe writes in the state directory
//! - `storage_health`: the writes that are failing, for `wcdn status` and `wcdn doctor`
//! - `replication`: the loop that keeps copies of control plane state up to date
//! - `region_drain`: whether an operator has drained this region
//! - [`event_log`]: what the control plane's log removed, withholds or pins
//! - `traffic`: what viewers ask for, counted for control planes
//! - `clients`: viewers told apart, and what each may take
//! - `passwords`: password checks for protected sites
//! - `warm_index`: the names and blobs that the region keeps warm, on disk
//! - [`names`]: what names in vaults lead to
//! - `hosting`: host names, certificates and manifests of sites
//! - [`entry`]: a blob, or a part of it, as it is kept in memory
//! - `fetch`: the order in which sources are tried, and the loop that fails over and hedges between them
//! - [`storage_nodes`]: what blobs are proved by
//! - [`verify`]: whether bytes are the blob they claim to be
//! - [`origin`]: which aggregator to ask, and what its failures mean
//! - `self_test`: probes of Walrus for `wcdn doctor`
//! - `ipfs`: content of IPFS from gateways, proved block by block
//! - [`peer`]: reading through the node of the region that owns a blob
//! - [`cache`]: memory under a byte budget, the region's Redis, and fills that many readers share
//! - `pending`: reads of uploads that are not on Walrus yet
//! - `decryption`: decrypting streams, and decrypted copies in memory
//! - `compression`: Brotli and gzip variants of cached entries, computed on background threads
//! - [`quilt`], [`object`]: names that lead to a blob
//! - [`pins`], [`preload`]: what is pinned is kept ready, and what is to be asked for soon is fetched
//! - `keep_warm`: copies of warm vaults and sites on disk
//! - [`events`]: what the log says becomes true in caches
//! - `peer_server`: what other nodes of the region are answered
//! - [`edge`]: connections, what a request must pass, the response it gets
//! - [`control`]: the sessions with control planes
//! - `bootstrap`: a new edge's state from its peers, and its readiness
//! - [`metrics`]: every number, put together from those of the parts
//! - `node`: all of it, started and stopped
//!
//! [`start`] takes configuration, bound sockets and a shutdown token, and nothing else: several
//! edges run in one process without knowing of each other.

pub mod access_log;
pub mod acme;
mod bootstrap;
pub mod cache;
mod clients;
mod compression;
pub mod config;
pub mod content;
pub mod control;
mod decryption;
pub mod edge;
pub mod entry;
pub mod event_log;
pub mod events;
mod fetch;
pub mod histogram;
mod hosting;
mod ipfs;
mod keep_warm;
mod listeners;
mod machine;
pub mod metrics;
pub mod names;
mod node;
pub mod object;
pub mod origin;
pub mod overload;
#[cfg(test)]
mod panic_injection;
mod passwords;
pub mod peer;
mod peer_server;
mod pending;
pub mod pins;
pub mod preload;
pub mod quilt;
mod region_drain;
pub mod rendezvous;
mod replication;
mod s3fifo;
mod secrets;
mod self_test;
mod single_flight;
mod state_file;
mod storage_health;
pub mod storage_nodes;
mod traffic;
pub mod verify;
mod warm_index;

#[doc(hidden)]
pub use crate::listeners::Listeners as Doors;
pub use config::Config;
pub use listeners::Listeners;
pub use node::{Following, Node, Reloaded, StartError, start};
pub use secrets::Secrets;
pub use wcdn_daemon::listen::BindError;
pub use wcdn_site as site;

#[doc(hidden)]
pub mod proof {
    pub use crate::storage_nodes::{
        Membership as Members, Node, Nodes, PendingHashes as Coming, StorageNodes as Proofs,
    };
}
