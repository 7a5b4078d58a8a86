//! The disk cache tier. This file holds the helpers that its tests share.

#[path = "disk/cache_file.rs"]
mod cache_file;
#[path = "disk/faults.rs"]
mod faults;
#[path = "disk/images.rs"]
mod images;
#[path = "disk/pins.rs"]
mod pins;
#[path = "disk/process.rs"]
mod process;
#[path = "disk/quilts.rs"]
mod quilts;
#[path = "disk/replacement.rs"]
mod replacement;
#[path = "disk/restarts.rs"]
mod restarts;
#[path = "disk/serving.rs"]
mod serving;
#[path = "disk/status.rs"]
mod status;
#[path = "disk/variants.rs"]
mod variants;
#[path = "disk/volumes.rs"]
mod volumes;

use std::{
    ops::{Deref, DerefMut},
    path::{Path, PathBuf},
};

use tempfile::TempDir;
use wcdn_dev::Topology;
use wcdn_node::Config;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{Fleet, eventually};
use wcdn_walrus::Encoding;

/// A fleet with a control plane, in which every edge has a disk cache.
struct DiskFleet {
    fleet: Fleet,
    data: TempDir,
}

/// Enables a 64 MiB disk cache. Its timeout is long enough that a busy test machine does not look like a hung disk.
fn enable_disk(config: &mut Config, directory: &Path) {
    config.cache.disk.path = directory.to_owned();
    config.cache.disk.size = ByteSize::mib(64);
    config.cache.disk.timeout = Span::secs(30);
    // Tests count origin fetches.
    config.fetch.hedge = 0.0;
    config.verify.recheck = 0.0;
}

/// Returns an encoding with enough rows to verify single slices, without which large blobs are not stored.
fn sliceable_encoding() -> Encoding {
    Encoding::new(200).unwrap()
}

impl DiskFleet {
    /// Starts the fleet, by default with one edge, and waits until every edge is connected and its disk is ready.
    async fn start(change: impl FnOnce(&mut Topology)) -> Self {
        let data = tempfile::tempdir().unwrap();
        let fleet = Fleet::single(|topology| {
            topology.control_plane = true;
            topology.max_body = 64 << 20;
            enable_disk(&mut topology.edge, data.path());
            change(topology);
        })
        .await;
        let fleet = Self { fleet, data };
        let edges = fleet.cluster.edges().len();
        fleet.operator().sees(edges).await;
        for edge in 0..edges {
            fleet.wait_until_ready(edge).await;
        }
        fleet
    }

    /// Restarts an edge gracefully, which empties its memory, and waits until it uses its disk again.
    async fn restart(&mut self, edge: usize, change: impl FnOnce(&mut Config)) {
        self.restart_edge(edge, change).await;
        self.wait_until_ready(edge).await;
    }

    async fn wait_until_ready(&self, edge: usize) {
        let url = format!("{}/readyz", self.cluster.edges()[edge].admin_url);
        eventually("the edge and its disk are ready", || async {
            self.client.get(&url).await.status.is_success()
                && self.metric_of(edge, "wcdn_disk_state", "ready").await == 1.0
        })
        .await;
        // An edge that confirms a barrier has caught up with the event log.
        self.operator().sees(self.cluster.edges().len()).await;
        self.operator().barrier().await;
    }

    /// Waits until an edge's disk holds at least `records` records, of up to 1 MiB each, and no write is queued.
    async fn wait_until_written(&self, edge: usize, records: usize) {
        eventually("the content is on disk", || async {
            self.metric_of(edge, "wcdn_disk_records", "").await >= records as f64
                && self.metric_of(edge, "wcdn_disk_queued_bytes", "").await == 0.0
        })
        .await;
    }

    /// Returns the path of an edge's cache file, by node ID.
    fn cache_file(&self, node: &str) -> PathBuf {
        self.data.path().join(node).join("cache.bin")
    }

    async fn stop(self) {
        self.fleet.stop().await;
    }
}

impl Deref for DiskFleet {
    type Target = Fleet;

    fn deref(&self) -> &Fleet {
        &self.fleet
    }
}

impl DerefMut for DiskFleet {
    fn deref_mut(&mut self) -> &mut Fleet {
        &mut self.fleet
    }
}
