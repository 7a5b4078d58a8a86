//! An edge process with a disk cache, which tests can kill.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use http::StatusCode;
use tempfile::TempDir;
use wcdn_node::Config;
use wcdn_proto::{BlobId, ByteSize};
use wcdn_tests::{Fleet, bytes, eventually, program::EdgeProcess};

use super::{cache_file, enable_disk, sliceable_encoding};

/// One edge process, with a control plane and origins in the test's process.
pub(super) struct DiskProcess {
    pub(super) edge: EdgeProcess,
    pub(super) fleet: Fleet,
    pub(super) cache_file: PathBuf,
    pub(super) data: TempDir,
}

pub(super) struct Blob {
    pub(super) id: BlobId,
    pub(super) body: Bytes,
}

impl DiskProcess {
    /// Starts an edge with 16 MiB of memory and its disk cache in `directory`. It does not wait for the disk.
    pub(super) async fn start(directory: &Path, change: impl FnOnce(&mut Config)) -> Self {
        let data = tempfile::tempdir().unwrap();
        let fleet = Fleet::with(|topology| {
            topology.control_plane = true;
            topology.encoding = sliceable_encoding();
            topology.edges_per_region = 0;
            topology.max_body = 64 << 20;
            topology.data = Some(data.path().to_owned());
        })
        .await;
        let edge = EdgeProcess::of(&fleet, data.path(), "edge", |config| {
            enable_disk(config, directory);
            config.cache.disk.size = ByteSize::mib(32);
            config.cache.memory = ByteSize::mib(16);
            config.fetch.slice = ByteSize::mib(1);
            config.walrus.n_shards = fleet.encoding.n_shards();
            let simulator = fleet.cluster.standin().unwrap();
            config.walrus.storage_nodes.clone_from(&simulator.storage_node_urls);
            change(config);
        })
        .await;
        Self { edge, fleet, cache_file: directory.join("cache.bin"), data }
    }

    /// Sends `SIGKILL` if the edge is running, starts it again, and waits until it uses its disk.
    pub(super) async fn restart(&mut self) {
        self.edge.start_again().await;
        self.wait_for_state("ready").await;
    }

    pub(super) async fn wait_for_state(&self, state: &str) {
        eventually(&format!("the disk is {state}"), || async {
            self.edge.metric("wcdn_disk_state", state).await == 1.0
        })
        .await;
    }

    /// Stores a blob in Walrus.
    pub(super) async fn store(&self, seed: u64, length: usize) -> Blob {
        let body = bytes(seed, length);
        Blob { id: self.fleet.store(body.clone()).await, body }
    }

    /// Stores a blob for each length, requests it, and waits until all of them are on disk.
    pub(super) async fn fill<const N: usize>(&self, lengths: [usize; N]) -> [Blob; N] {
        let mut blobs = Vec::new();
        for (seed, length) in (0..).zip(lengths) {
            let blob = self.store(seed, length).await;
            assert_ne!(self.source_of(&blob).await, "disk");
            blobs.push(blob);
        }
        let records: usize = lengths.iter().map(|length| length.div_ceil(1 << 20)).sum();
        eventually("the blobs are on disk", || async {
            self.edge.metric("wcdn_disk_records", "").await >= records as f64
                && cache_file::holds(&self.cache_file, &blobs[N - 1].body)
                && self.edge.metric("wcdn_disk_queued_bytes", "").await == 0.0
        })
        .await;
        blobs.try_into().ok().unwrap()
    }

    pub(super) fn url(&self, blob: &Blob) -> String {
        format!("{}/cdn/{}", self.edge.url, blob.id)
    }

    /// Requests a blob, checks every byte, and returns `X-Source`.
    pub(super) async fn source_of(&self, blob: &Blob) -> String {
        let reply = self.fleet.client.get(&self.url(blob)).await;
        assert_eq!(reply.status, StatusCode::OK, "{:?}", reply.headers);
        assert!(reply.complete && reply.body == blob.body, "wrong body: {:?}", reply.headers);
        reply.header("x-source").to_owned()
    }

    /// Requests a blob, and checks that the disk serves all of it.
    pub(super) async fn assert_on_disk(&self, blob: &Blob) {
        let fetches = self.fleet.fetches(&blob.id).await;
        assert_eq!(self.source_of(blob).await, "disk", "{} bytes", blob.body.len());
        assert_eq!(self.fleet.fetches(&blob.id).await, fetches, "{} bytes", blob.body.len());
    }

    /// Requests a blob, and checks that an origin serves it.
    pub(super) async fn assert_from_origin(&self, blob: &Blob) {
        let fetches = self.fleet.fetches(&blob.id).await;
        assert_ne!(self.source_of(blob).await, "disk");
        assert!(self.fleet.fetches(&blob.id).await > fetches);
    }
}
