//! How many of what runs, and on which ports.

use std::{
    net::SocketAddr,
    path::PathBuf,
    str::FromStr,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::Duration,
};

use wcdn_control_plane::config::BackupChoice;
use wcdn_daemon::congestion::CongestionControl;
use wcdn_node::config::OriginSpec;
use wcdn_proto::{Liveness, Region, Span};
use wcdn_walrus::{Encoding, Network};

use crate::{latency::Latency, standin::sites};

static IS_BENCHMARK: AtomicBool = AtomicBool::new(false);

/// What a [`Cluster`](crate::Cluster) consists of.
#[derive(Debug, Clone)]
pub struct Topology {
    /// Which Walrus the edges fill from.
    pub network: WalrusNetwork,
    /// Number of regions that have edges, from the start of [`REGIONS`].
    pub regions: usize,
    /// Edges in each region, 1 to 5.
    pub edges_per_region: u16,
    /// Which ports are taken.
    pub ports: Ports,
    /// Where everything is kept that is to be there the next time; a temporary folder, and memory for
    /// the blobs of the stand-in Walrus, if not given.
    pub data: Option<PathBuf>,
    /// A migrated SQLite database that the first control plane to start copies, instead of running the migrations.
    pub store_template: Option<PathBuf>,
    /// Whether each region has a `redis-server`, if one is installed.
    pub redis: bool,
    /// Shards of the stand-in Walrus; fewer make ids cheap, for tests.
    pub encoding: Encoding,
    /// The latency profile of the Walrus simulator.
    pub latency: Latency,
    /// Number of simulated aggregators, from 1 to [`AGGREGATORS`].
    pub aggregators: u16,
    /// How long the stand-in answers 404 for a blob just stored, as real aggregators may.
    pub visible_after: Duration,
    /// Time after which the simulator enters the next epoch, and blobs expire. To make control planes notice a change
    /// quickly, shorten `control.walrus.refresh_interval` instead; below a minute, that also disables the full nodes' rate limit.
    pub epoch_duration: Duration,
    /// The largest blob that the stand-in's publisher takes.
    pub max_body: usize,
    /// Number of simulated Sui full nodes. All but the first listen on free ports. The last of several is also the archive.
    pub full_nodes: u16,
    /// The rate at which control planes may call each simulated full node for Walrus Sites, instead of the default.
    /// Setting it also disables the full nodes' own rate limit.
    pub full_node_requests_per_second: Option<u32>,
    /// Whether there is a Tusky of each dialect beside the stand-in Walrus.
    pub tusky: bool,
    /// Files in the account that the first of them has.
    pub tusky_files: usize,
    /// Whether there are IPFS gateways, for edges whose configuration names none.
    pub ipfs: bool,
    /// Whether there is a control plane.
    pub control_plane: bool,
    /// Whether the nodes of a region read through each other; they know of each other by the control
    /// plane's gossip.
    pub peers: bool,
    /// Whether regions fill from each other's caches. Their listeners use free ports.
    pub region_fills: bool,
    /// Where edges reach each other, in their order, if something stands in between.
    pub peer_ways: Vec<SocketAddr>,
    /// How many there are, 1 to 5; several share a PostgreSQL database, which is started if
    /// [`Self::control`] names none.
    pub control_planes: u16,
    /// Ports of the first for gRPC and for the operator, if they are not to follow from `ports`.
    pub control_ports: Option<(u16, u16)>,
    /// Where edges reach it, in their order, if something stands in between.
    pub control_ways: Vec<SocketAddr>,
    /// What edges fill from, in their order, if something stands between them and the origins.
    pub origin_ways: Vec<Vec<OriginSpec>>,
    /// Its configuration, before its own names, ports and files are put in.
    pub control: wcdn_control_plane::Config,
    /// The API key that it knows; one is made if not given.
    pub api_key: Option<String>,
    /// The configuration of every edge, before its own names, ports and origins are put in.
    pub edge: wcdn_node::Config,
}

/// The Walrus behind the edges.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WalrusNetwork {
    /// The stand-in, in this process.
    Local,
    /// A public one.
    Public(Network),
}

/// A word that names no network.
#[derive(Debug, thiserror::Error)]
#[error("unknown network {0:?}; use local, testnet or mainnet")]
pub struct UnknownNetwork(String);

impl FromStr for WalrusNetwork {
    type Err = UnknownNetwork;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "local" => Ok(Self::Local),
            "testnet" => Ok(Self::Public(Network::Testnet)),
            "mainnet" => Ok(Self::Public(Network::Mainnet)),
            other => Err(UnknownNetwork(other.to_owned())),
        }
    }
}

/// Which ports are taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ports {
    /// Those that the documentation names.
    Documented,
    /// Whatever is free.
    Any,
}

/// The stand-in's publisher; its aggregators follow, then its storage nodes, then its full node.
pub const PUBLISHER_PORT: u16 = 4590;

/// The API of the first dialect of Tusky; its CDN follows, then the API of the second one.
pub const TUSKY_PORT: u16 = 4580;

/// The first IPFS gateway; the others follow.
pub const IPFS_PORT: u16 = 4583;

/// The HTTP API of the DNS simulator.
pub const DNS_API_PORT: u16 = 4586;

/// IPFS gateways.
pub const GATEWAYS: u16 = 3;

/// Aggregators of the stand-in.
pub const AGGREGATORS: u16 = 3;

/// Number of simulated storage nodes with a documented port. A latency profile may add more, on free ports.
pub const STORAGE_NODES: u16 = 3;

/// The control plane's port for REST; that for gRPC and datagrams is one above, and those of further ones
/// follow in twos.
pub const CONTROL_PORT: u16 = 4500;

/// Its port for the operator; those of further ones follow.
pub const CONTROL_ADMIN_PORT: u16 = 4600;

/// The S3 port of the first control plane; those of further ones follow.
pub const S3_PORT: u16 = 4550;

/// The port of the first region's Redis; those of the others follow in tens.
pub const REDIS_PORT: u16 = 4610;

/// How far the port of an edge for its peers is above that for viewers.
pub const PEER_PORT: u16 = 200;

/// Regions, and the port of the first edge in each; its admin port is one above.
pub const REGIONS: [(&str, u16); 3] =
    [("us-west", 4510), ("eu-west", 4520), ("asia-pacific", 4530)];

impl Default for Topology {
    fn default() -> Self {
        let mut control = wcdn_control_plane::Config::default();
        // A development network holds nothing that is worth a backup.
        control.backup.destination = Some(BackupChoice::Declined);
        Self {
            network: WalrusNetwork::Local,
            regions: REGIONS.len(),
            edges_per_region: 1,
            ports: Ports::Documented,
            data: None,
            store_template: None,
            redis: true,
            encoding: Encoding::PUBLIC,
            latency: Latency::INSTANT,
            aggregators: AGGREGATORS,
            visible_after: Duration::ZERO,
            epoch_duration: Duration::from_secs(86_400),
            max_body: crate::standin::MAX_BODY,
            full_nodes: 1,
            full_node_requests_per_second: None,
            tusky: true,
            tusky_files: 0,
            ipfs: true,
            control_plane: true,
            control_planes: 1,
            peers: true,
            region_fills: false,
            peer_ways: Vec::new(),
            control_ports: None,
            control_ways: Vec::new(),
            origin_ways: Vec::new(),
            control,
            api_key: None,
            edge: wcdn_node::Config::default(),
        }
    }
}

impl Topology {
    /// A small Walrus, ids that cost microseconds, free ports, no Tusky, no IPFS, no Redis, no control plane and no
    /// reading through peers: for tests.
    ///
    /// # Panics
    /// Never: 100 shards are a valid number.
    pub fn for_tests() -> Self {
        wcdn_failure_report::install();
        let encoding = Encoding::new(100).expect("100 shards make a code");
        let (redis, control_plane, peers) = (false, false, false);
        let (ports, tusky, ipfs) = (Ports::Any, false, false);
        let mut topology =
            Self { ports, tusky, ipfs, redis, control_plane, peers, encoding, ..Self::default() };
        // The image worker is not in the same directory as a test binary.
        topology.edge.images.program = crate::process::find("wcdn-image").unwrap_or_default();
        // They ask as fast as they can.
        topology.control.limits.key_per_minute = 0;
        if !IS_BENCHMARK.load(Relaxed) {
            // Background fetches would change hit and request counts. Tests of these features enable them.
            (topology.control.healing.warm, topology.control.storing.preload) = (false, false);
            topology.control.uploads.match_blocked_blobs = false;
            // Tests fund a wallet with the exact cost.
            topology.control.storing.price_margin_percent = 0;
            // Otherwise every test of an outage would wait for its 503.
            topology.edge.control.restart_wait = Span::secs(0);
            topology.relax_timeouts();
            topology.use_system_congestion_control();
        }
        topology
    }

    /// Makes [`Self::for_tests`] keep the production timeouts, warming and preloading for the rest of this process. Benchmarks call
    /// this, because they start their systems with the helpers of tests.
    pub fn use_production_defaults() {
        IS_BENCHMARK.store(true, Relaxed);
    }

    /// Replaces BBR with the host's default algorithm. Loopback connections gain nothing from BBR, and a host without it
    /// would cause warnings.
    pub fn use_system_congestion_control(&mut self) {
        let edge = &mut self.edge.listen.congestion_control;
        let control = &mut self.control.listen.congestion_control;
        for setting in [edge, control] {
            if *setting == CongestionControl::default() {
                *setting = CongestionControl::system();
            }
        }
    }

    /// Lengthens the timeouts that only detect a dead peer, so that a busy host does not trigger them. A test shortens the one
    /// that it tests.
    fn relax_timeouts(&mut self) {
        let (edge, control) = (&mut self.edge, &mut self.control);
        (edge.liveness, control.liveness) = (Liveness::Relaxed, Liveness::Relaxed);
        (edge.cluster.lease, control.receipts.lease) = (Span::secs(30), Span::secs(30));
        control.receipts.lost_after = Span::secs(90);
        control.store.acquire_timeout = Span::secs(30);
        control.store.statement_timeout = Span::secs(30);
        control.health.timeout = Span::secs(20);
        edge.cache.disk.timeout = Span::secs(20);
        edge.fetch.connect_timeout = Span::secs(8);
        edge.peer.connect_timeout = Span::secs(5);
        edge.verify.wait = Span::secs(20);
        edge.images.low_priority = false;
        edge.redis.timeout = Span::secs(2);
    }

    /// Restores the production pings, leases and verification priority, for a test of how a dead node is detected.
    pub fn use_production_liveness(&mut self) {
        (self.edge.liveness, self.control.liveness) = (Liveness::Production, Liveness::Production);
        self.control.receipts = wcdn_control_plane::Config::default().receipts;
        self.edge.cluster.lease = wcdn_node::Config::default().cluster.lease;
    }

    /// Serves Walrus Sites under [`sites::DOMAIN`]. This also enables the control plane, which reads them from Sui.
    pub fn enable_walrus_sites(&mut self) {
        self.control_plane = true;
        self.control.walrus_sites.domain = sites::DOMAIN.to_owned();
    }

    /// Every edge: its region, its number in it from 1, and its port.
    pub fn edges(&self) -> impl Iterator<Item = (Region, u16, u16)> + '_ {
        REGIONS.into_iter().take(self.regions).flat_map(move |(region, base)| {
            let region: Region = region.parse().expect("regions are names");
            (0..self.edges_per_region).map(move |n| (region.clone(), n + 1, base + 2 * n))
        })
    }
}
