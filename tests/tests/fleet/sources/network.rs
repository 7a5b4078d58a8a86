//! Two regions of three edges, in which every source of the first edge can be made to hang.

use std::fs;

use futures_util::future::join_all;
use http::Method;
use serde_json::json;
use tempfile::TempDir;
use wcdn_node::Config;
use wcdn_proto::{BlobId, ByteSize, Span};
use wcdn_tests::{
    Fleet, eventually,
    redis::Redis,
    region::{self, NODES},
    relay::Relay,
    signal::Signal,
    uploader::Uploader,
};
use wcdn_walrus::Encoding;

use super::{
    content::Content,
    table::{Kind, Source},
};
use crate::{
    keep_warm::support::{enable_disk, keep_warm_in},
    support::account::success,
};

/// The edge under test.
pub(super) const READER: usize = 0;
/// The peer that holds the content, if the source is a peer.
const HOLDER: usize = 1;
/// The peer that always hangs.
const BYSTANDER: usize = 2;
/// The first edge of the other region.
const REMOTE: usize = NODES;

pub(super) const VAULT: &str = "library";
pub(super) const PART_BYTES: usize = 1 << 20;
/// The size above which a blob is cached in slices.
pub(super) const MAX_ENTRY_BYTES: usize = 4_600_000;

/// The deadline of a read. Two hung peers use up half of it, and the other timeouts about ten seconds. The rest is for busy hosts.
const DEADLINE: Span = Span::secs(80);

pub(super) struct Network {
    pub(super) source: Source,
    pub(super) fleet: Fleet,
    pub(super) api: Uploader,
    redis: Redis,
    /// The relay in front of each edge of the reader's region.
    peer_relays: Vec<Relay>,
    region_relay: Relay,
    disks: TempDir,
}

impl Network {
    pub(super) async fn start(source: Source) -> Self {
        let disks = tempfile::tempdir().unwrap();
        let mut peer_relays = Vec::new();
        for _ in 0..NODES {
            peer_relays.push(Relay::bind().await.unwrap());
        }
        let fleet = Box::pin(Fleet::with_ipfs(|topology| {
            // Slices can be verified only with enough shards.
            topology.encoding = Encoding::new(200).unwrap();
            topology.regions = 2;
            topology.edges_per_region = NODES as u16;
            topology.control_plane = true;
            topology.peers = true;
            topology.region_fills = true;
            topology.peer_ways = peer_relays.iter().map(Relay::address).collect();
            topology.control.uploads.part_size = ByteSize::new(PART_BYTES as u64);
            topology.edge.verify.max = ByteSize::new(MAX_ENTRY_BYTES as u64);
            enable_disk(&mut topology.edge, disks.path());
            topology.edge.verify.recheck = 0.0;
            // Only the fallback to IPFS may wait for aggregators to fail. Other reads must find their source sooner.
            if source != Source::IpfsGateway {
                topology.edge.fetch.head_timeout = DEADLINE;
                topology.edge.fetch.first_byte_timeout = DEADLINE;
            }
            topology.edge.fetch.slice = ByteSize::mib(1);
        }))
        .await;
        let api = Uploader::of(&fleet);
        api.has_vault(json!({"name": VAULT, "batch": false})).await;
        let region_relay = Relay::bind().await.unwrap();
        let remote = fleet.cluster.edges()[REMOTE].node().config();
        region_relay.lead_to(remote.region_fills.listen.unwrap());
        let remote_region = remote.node.region.clone();
        let remote_address = region_relay.address().to_string();
        let redis = Redis::start().await;
        let redis_url = redis.url();

        let mut network = Self { source, fleet, api, redis, peer_relays, region_relay, disks };
        for edge in 0..NODES {
            let configure = |config: &mut Config| {
                config.redis.urls = vec![redis_url.clone()];
                let regions = &mut config.region_fills.regions;
                regions.insert(remote_region.clone(), vec![remote_address.clone()]);
            };
            network.restart(edge, configure).await;
            network.wait_for_disk(edge, "ready").await;
        }
        region::know_each_other(&network.fleet).await;
        network
    }

    /// Returns the edges of the reader's region, in the order in which they must own each blob.
    pub(super) fn ring_order(&self) -> [usize; NODES] {
        match self.source {
            Source::OwnDisk | Source::KeeperOfDisklessOwner => [READER, HOLDER, BYSTANDER],
            Source::OwningPeer => [HOLDER, BYSTANDER, READER],
            Source::Keeper => [BYSTANDER, HOLDER, READER],
            // The reader must first give up on the owner.
            _ => [HOLDER, READER, BYSTANDER],
        }
    }

    /// Gives the source a copy of the contents, and leaves none in the reader's memory.
    pub(super) async fn place(&mut self, contents: &[Content]) {
        // The edges learn where the uploaded files are stored.
        self.fleet.operator().barrier().await;
        match self.source {
            Source::OwnDisk => {
                self.load_into_owner(contents, READER).await;
                self.restart(READER, |_| {}).await;
                self.wait_for_disk(READER, "ready").await;
            }
            Source::Redis => self.load_into_redis(contents).await,
            Source::OwningPeer => self.load_into_owner(contents, HOLDER).await,
            Source::Keeper => self.keep_warm(contents).await,
            Source::KeeperOfDisklessOwner => {
                self.keep_warm(contents).await;
                let file = self.disks.path().join("not-a-directory");
                fs::write(&file, "").unwrap();
                self.restart(READER, |config| config.cache.disk.path = file.join("disk")).await;
                self.wait_for_disk(READER, "failing").await;
            }
            Source::OtherRegion | Source::OtherRegionWithHashes => {
                self.load(contents, REMOTE).await
            }
            Source::Aggregator | Source::StorageNodes | Source::IpfsGateway => {}
        }
        region::know_each_other(&self.fleet).await;
    }

    /// Makes every other source accept requests and never respond.
    pub(super) async fn hang_other_sources(&self) {
        let source = self.source;
        let hang = json!({"latency_ms": 3_600_000});
        if source != Source::Redis {
            self.redis.signal(Signal::Stop);
        }
        self.peer_relays[BYSTANDER].cut();
        if source == Source::Keeper {
            // The reader must open a new connection, so the owner hangs in the handshake.
            self.peer_relays[BYSTANDER].sever();
        }
        if source.header() != "peer" {
            self.peer_relays[HOLDER].cut();
        }
        if source.header() != "region" {
            self.region_relay.cut();
        }
        if source != Source::Aggregator {
            self.fleet.fault_all(hang.clone()).await;
        }
        if source != Source::IpfsGateway {
            self.fleet.fault_gateways(hang.clone()).await;
        }
        let storage_node_faults = match source {
            Source::StorageNodes => json!({}),
            Source::OtherRegionWithHashes => json!({"without_slivers": true, "dead_rows": 1.0}),
            _ => hang,
        };
        self.fleet.fault_storage_nodes(storage_node_faults).await;
    }

    /// Reads the contents through an edge, and waits until the edge has stored them.
    async fn load(&self, contents: &[Content], edge: usize) {
        join_all(contents.iter().map(|content| content.load(self, edge))).await;
        for edge in 0..self.fleet.cluster.edges().len() {
            eventually("the fills and disk writes have ended", async || {
                self.fleet.metric_of(edge, "wcdn_fills_in_flight", "").await == 0.0
                    && self.fleet.metric_of(edge, "wcdn_disk_queued_bytes", "").await == 0.0
            })
            .await;
        }
    }

    async fn load_into_owner(&self, contents: &[Content], owner: usize) {
        // Without a pin, each slice has another owner.
        let sliced = contents.iter().filter(|content| content.kind == Kind::SlicedRange);
        let operator = self.fleet.operator();
        operator.hold(&unlisted_blobs(sliced)).await;
        operator.barrier().await;
        self.load(contents, owner).await;
    }

    async fn load_into_redis(&self, contents: &[Content]) {
        // Redis stores whole quilts, but not their files.
        for id in unlisted_blobs(contents) {
            success(self.fleet.client.get(&self.fleet.edge(HOLDER, &format!("/cdn/{id}"))).await);
        }
        self.load(contents, HOLDER).await;
        let entries = contents.iter().map(|content| match content.kind {
            Kind::SlicedRange => 0,
            Kind::SplitFile => 2,
            _ => 1,
        });
        let expected: usize = entries.sum();
        eventually("Redis has every blob", async || {
            let records: Vec<String> = self.redis.ask(redis::cmd("KEYS").arg("wcdn:*:w")).await;
            records.len() >= expected
        })
        .await;
    }

    async fn keep_warm(&self, contents: &[Content]) {
        let link = |content: &Content| {
            let id = content.unlisted_blob?.to_string();
            // The files of a quilt go into a folder.
            let suffix = if content.kind == Kind::SlicedRange { "" } else { "/" };
            Some(json!({"name": format!("{id}{suffix}"), "blobId": id}))
        };
        let files: Vec<_> = contents.iter().filter_map(link).collect();
        let list = json!({"vault": VAULT, "files": files}).to_string();
        success(self.api.ask(Method::POST, "/imports/files", "application/json", list).await);
        // The import reads through an edge, which may be the reader.
        self.fleet.operator().purge(&unlisted_blobs(contents)).await;
        keep_warm_in(&self.api, VAULT, self.fleet.cluster.edges()[READER].region.as_str()).await;
    }

    async fn restart(&mut self, edge: usize, change: impl FnOnce(&mut Config)) {
        Box::pin(self.fleet.restart_edge(edge, change)).await;
        self.peer_relays[edge].lead_to(self.fleet.cluster.edges()[edge].peer_addr().unwrap());
    }

    async fn wait_for_disk(&self, edge: usize, state: &str) {
        let has_state = async || self.fleet.metric_of(edge, "wcdn_disk_state", state).await == 1.0;
        eventually(&format!("the disk is {state}"), has_state).await;
    }
}

fn unlisted_blobs<'a>(contents: impl IntoIterator<Item = &'a Content>) -> Vec<BlobId> {
    contents.into_iter().filter_map(|content| content.unlisted_blob).collect()
}
