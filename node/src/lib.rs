//! The edge: serves verified Walrus blobs, fast, from memory or from the best origin.
//!
//! A request goes [`edge`] → [`cache`] → [`origin`] → [`verify`], and back the same way. Each folder of `src` is one part of
//! the edge. Each part and each module imports only those before it in this list.
//!
//! **base**: configuration, limits and small utilities
//!
//! - `panic_injection`: panics for tests of work that must survive one
//! - [`config`]: every key, its default, and what makes sense
//! - `listeners`: the sockets that a node answers on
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
//!
//! **state**: the control plane's event log, and the means to replicate and store state
//!
//! - `state_file`: crash-safe writes in the state directory
//! - `storage_health`: the writes that are failing, for `wcdn status` and `wcdn doctor`
//! - `replication`: the loop that keeps copies of control plane state up to date
//! - `region_drain`: whether an operator has drained this region
//! - [`event_log`]: what the control plane's log removed, withholds or pins
//!
//! **accounting**: who requests what
//!
//! - [`access_log`]: a line for each request
//! - `traffic`: what viewers ask for, counted for control planes
//! - `clients`: viewers told apart, and what each may take
//! - `passwords`: password checks for protected sites
//!
//! **naming**: what names and hosts resolve to
//!
//! - `warm_index`: the names and blobs that the region keeps warm, on disk
//! - [`names`]: what names in vaults lead to
//! - `hosting`: host names, certificates and manifests of sites
//!
//! **sources**: where bytes come from, and their verification
//!
//! - [`entry`]: a blob, or a part of it, as it is kept in memory
//! - `fetch`: the order in which sources are tried, and the loop that fails over and hedges between them
//! - [`storage_nodes`]: what blobs are proved by
//! - [`verify`]: whether bytes are the blob they claim to be
//! - [`origin`]: which aggregator to ask, and what its failures mean
//! - `ipfs`: content of IPFS from gateways, proved block by block
//! - [`peer`]: reading through the node of the region that owns a blob
//!
//! **caching**: the cached forms of content
//!
//! - [`cache`]: memory under a byte budget, the region's Redis, and fills that many readers share
//! - `pending`: reads of uploads that are not on Walrus yet
//! - `decryption`: decrypting streams, and decrypted copies in memory
//! - `compression`: Brotli and gzip variants of cached entries, computed on background threads
//! - [`quilt`], [`object`]: names that lead to a blob
//!
//! **upkeep**: background work that keeps the caches current
//!
//! - [`pins`], [`preload`]: what is pinned is kept ready, and what is to be asked for soon is fetched
//! - `keep_warm`: copies of warm vaults and sites on disk
//! - [`events`]: what the log says becomes true in caches
//!
//! **serving**: responses to viewers and to other edges
//!
//! - `peer_server`: what other nodes of the region are answered
//! - [`edge`]: connections, what a request must pass, the response it gets
//!
//! **runtime**: the process as a whole
//!
//! - `self_test`: probes of Walrus for `wcdn doctor`
//! - [`control`]: the sessions with control planes
//! - `bootstrap`: a new edge's state from its peers, and its readiness
//! - [`metrics`]: every number, put together from those of the parts
//! - `node`: all of it, started and stopped
//!
//! [`start`] takes configuration, bound sockets and a shutdown token, and nothing else: several
//! edges run in one process without knowing of each other.

// The folders are not modules, because module paths are public: they are also the targets in log lines and log filters.
#![allow(clippy::mod_module_files, reason = "`#[path]` finds submodules only next to a `mod.rs`")]

#[path = "base/acme/mod.rs"]
pub mod acme;
#[path = "base/config/mod.rs"]
pub mod config;
#[path = "base/content/mod.rs"]
pub mod content;
#[path = "base/histogram.rs"]
pub mod histogram;
#[path = "base/listeners.rs"]
mod listeners;
#[path = "base/machine.rs"]
mod machine;
#[path = "base/overload.rs"]
pub mod overload;
#[cfg(test)]
#[path = "base/panic_injection.rs"]
mod panic_injection;
#[path = "base/rendezvous.rs"]
pub mod rendezvous;
#[path = "base/s3fifo/mod.rs"]
mod s3fifo;
#[path = "base/secrets.rs"]
mod secrets;
#[path = "base/single_flight/mod.rs"]
mod single_flight;

#[path = "state/event_log/mod.rs"]
pub mod event_log;
#[path = "state/region_drain.rs"]
mod region_drain;
#[path = "state/replication/mod.rs"]
mod replication;
#[path = "state/state_file/mod.rs"]
mod state_file;
#[path = "state/storage_health.rs"]
mod storage_health;

#[path = "accounting/access_log/mod.rs"]
pub mod access_log;
#[path = "accounting/clients/mod.rs"]
mod clients;
#[path = "accounting/passwords.rs"]
mod passwords;
#[path = "accounting/traffic/mod.rs"]
mod traffic;

#[path = "naming/hosting/mod.rs"]
mod hosting;
#[path = "naming/names/mod.rs"]
pub mod names;
#[path = "naming/warm_index/mod.rs"]
mod warm_index;

#[path = "sources/entry/mod.rs"]
pub mod entry;
#[path = "sources/fetch/mod.rs"]
mod fetch;
#[path = "sources/ipfs/mod.rs"]
mod ipfs;
#[path = "sources/origin/mod.rs"]
pub mod origin;
#[path = "sources/peer/mod.rs"]
pub mod peer;
#[path = "sources/storage_nodes/mod.rs"]
pub mod storage_nodes;
#[path = "sources/verify/mod.rs"]
pub mod verify;

#[path = "caching/cache/mod.rs"]
pub mod cache;
#[path = "caching/compression/mod.rs"]
mod compression;
#[path = "caching/decryption.rs"]
mod decryption;
#[path = "caching/object.rs"]
pub mod object;
#[path = "caching/pending/mod.rs"]
mod pending;
#[path = "caching/quilt/mod.rs"]
pub mod quilt;

#[path = "upkeep/events/mod.rs"]
pub mod events;
#[path = "upkeep/keep_warm/mod.rs"]
mod keep_warm;
#[path = "upkeep/pins/mod.rs"]
pub mod pins;
#[path = "upkeep/preload.rs"]
pub mod preload;

#[path = "serving/edge/mod.rs"]
pub mod edge;
#[path = "serving/peer_server/mod.rs"]
mod peer_server;

#[path = "runtime/bootstrap/mod.rs"]
mod bootstrap;
#[path = "runtime/control/mod.rs"]
pub mod control;
#[path = "runtime/metrics/mod.rs"]
pub mod metrics;
#[path = "runtime/node/mod.rs"]
mod node;
#[path = "runtime/self_test/mod.rs"]
mod self_test;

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
