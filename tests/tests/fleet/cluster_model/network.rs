//! The processes under test: two regions of two edges, each edge with its own state and cache volumes.

use std::{collections::BTreeMap, fs, net::SocketAddr};

use bytes::Bytes;
use futures_util::future::join_all;
use serde_json::json;
use wcdn_dev::ports;
use wcdn_proto::{
    BlobId, ByteSize, Region, Span,
    pb::admin::v1::{Change, NodeState},
};
use wcdn_tests::{
    Fleet, eventually, operator,
    program::EdgeProcess,
    redis::Redis,
    relay::Relay,
    sites,
    uploader::{self, Uploader},
};

use crate::{
    keep_warm::support::enable_disk,
    support::{account::success, volume::Volume},
};

/// The region with Redis and the warm library.
pub(super) const HOME: &str = "home";
/// The region that reaches the control plane through a relay.
const FAR: &str = "far";
const EDGES: [(&str, &str); 4] =
    [("home-1", HOME), ("home-2", HOME), ("far-1", FAR), ("far-2", FAR)];
pub(super) const HOME_EDGES: std::ops::Range<usize> = 0..2;
pub(super) const FAR_EDGES: std::ops::Range<usize> = 2..4;

pub(super) const PART_BYTES: usize = 1 << 20;

pub(super) struct Network {
    // The edges are dropped first, because their volumes are in the fleet's directory.
    pub(super) edges: Vec<Edge>,
    pub(super) fleet: Fleet,
    pub(super) api: Uploader,
    pub(super) redis: Redis,
    pub(super) far_relay: Relay,
}

pub(super) struct Edge {
    pub(super) name: &'static str,
    pub(super) process: EdgeProcess,
    pub(super) state_volume: Volume,
    pub(super) cache_volume: Volume,
    pub(super) condition: Condition,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    Healthy,
    /// It receives changes, but its state volume may keep it from confirming them.
    CannotSave,
    /// It runs, but may miss changes.
    Disconnected,
    Stopped,
}

impl Network {
    pub(super) async fn start() -> Self {
        let fleet = Box::pin(Fleet::with(|topology| {
            uploader::quick_retries(topology);
            sites::configure(topology);
            topology.edges_per_region = 0;
            topology.control.uploads.part_size = ByteSize::new(PART_BYTES as u64);
        }))
        .await;
        let redis = Redis::start().await;
        let far_relay = Relay::bind().await.unwrap();
        far_relay.lead_to(fleet.cluster.control_plane().unwrap().grpc);
        let fill_addresses = EDGES.map(|_| stable_address());
        let mut regions: BTreeMap<Region, Vec<String>> = BTreeMap::new();
        for ((_, region), address) in EDGES.iter().zip(fill_addresses) {
            regions.entry(region.parse().unwrap()).or_default().push(address.to_string());
        }

        let data = fleet.cluster.data_dir();
        let start_edge = async |number: usize| {
            let (name, region) = EDGES[number];
            let state_volume = Volume::mount(data.join(format!("{name}-state")), 16);
            let cache_volume = Volume::mount(data.join(format!("{name}-cache")), 48);
            let process = EdgeProcess::of(&fleet, data, name, |config| {
                config.node.region = region.parse().unwrap();
                config.node.state_dir = Some(state_volume.directory());
                enable_disk(config, &cache_volume.directory());
                config.cache.disk.size = ByteSize::mib(32);
                // Without a control plane, restarted edges find each other at their previous addresses.
                config.gossip.listen = Some(stable_address());
                config.listen.peer = Some(stable_address());
                config.region_fills.listen = Some(fill_addresses[number]);
                config.region_fills.regions.clone_from(&regions);
                // The first part of a split file is then read in slices.
                config.verify.hold = ByteSize::new(PART_BYTES as u64 / 4);
                config.verify.max = ByteSize::new(PART_BYTES as u64 / 2);
                config.fetch.slice = ByteSize::new(PART_BYTES as u64);
                config.limits.misses_per_client = 0;
                config.redis.timeout = Span::secs(2);
                match region {
                    HOME => config.redis.urls = vec![redis.url()],
                    _ => config.control.endpoints = vec![format!("http://{}", far_relay.address())],
                }
            });
            let process = Box::pin(process).await;
            Edge { name, process, state_volume, cache_volume, condition: Condition::Healthy }
        };
        let edges = join_all((0..EDGES.len()).map(start_edge)).await;
        fleet.operator().sees(EDGES.len()).await;
        let api = Uploader::of(&fleet);
        Self { edges, fleet, api, redis, far_relay }
    }

    /// Waits until every healthy edge has confirmed a change, and returns all edges that have.
    pub(super) async fn wait_for_receipt(&self, change: &Change) -> Vec<usize> {
        let operator = self.fleet.operator();
        for edge in self.edges.iter().filter(|edge| edge.condition == Condition::Healthy) {
            operator.applied_by(edge.name, change).await;
        }
        let receipt = operator.receipt(change).await;
        let has_confirmed = |edge: &usize| {
            let line = operator::line(&receipt, self.edges[*edge].name);
            line.is_some_and(|line| line.state() == NodeState::Applied)
        };
        (0..self.edges.len()).filter(has_confirmed).collect()
    }

    /// Waits until the edges of the home region could serve a vault after a crash without a control plane.
    pub(super) async fn wait_until_saved(&self, vault: &str) {
        for edge in &self.edges[HOME_EDGES] {
            let directory = edge.state_volume.directory();
            eventually(&format!("{} has saved the vault and its peers", edge.name), async || {
                let vaults = fs::read(directory.join("vaults")).unwrap_or_default();
                String::from_utf8_lossy(&vaults).contains(vault) && directory.join("peers").exists()
            })
            .await;
        }
    }

    /// Kills these edges if they run, and starts them again. They count as disconnected.
    pub(super) async fn restart(&mut self, numbers: &[usize]) {
        let edges = self.edges.iter_mut().enumerate().filter(|(n, _)| numbers.contains(n));
        join_all(edges.map(|(_, edge)| {
            println!("start {}", edge.name);
            edge.condition = Condition::Disconnected;
            edge.process.start_again()
        }))
        .await;
    }

    /// Reads a blob or a quilt patch from an aggregator.
    pub(super) async fn read_from_walrus(&self, id: &str) -> Bytes {
        let route = if id.parse::<BlobId>().is_ok() { "" } else { "by-quilt-patch-id/" };
        let url = format!("{}/v1/blobs/{route}{id}", self.fleet.aggregator(0));
        success(self.fleet.client.get(&url).await).body
    }

    pub(super) async fn set_walrus_down(&self, is_down: bool) {
        println!("Walrus is down: {is_down}");
        self.fleet.fault_all(json!({"refuse": is_down})).await;
        self.fleet.fault_storage_nodes(json!({"refuse": is_down})).await;
    }
}

impl Edge {
    pub(super) fn kill(&mut self) {
        println!("kill {}", self.name);
        self.process.kill();
        self.condition = Condition::Stopped;
    }
}

fn stable_address() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], ports::quiet().unwrap()))
}
