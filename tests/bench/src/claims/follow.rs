//! A vault that follows a large wallet: its scans, its idle polls, and the delay of a new blob.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use http::Method;
use serde_json::{Value, json};
use tokio::{
    runtime::{Builder, Runtime},
    time::Instant,
};
use wcdn_dev::{
    ProcessCluster, Topology,
    standin::{Standin, full_node},
};
use wcdn_node::config::Only;
use wcdn_proto::ObjectId;
use wcdn_tests::{bytes, client::Client, operator::Operator, uploader::Uploader};

use crate::{
    cpu,
    figures::{Figures, Unit},
    process::{pause, resident, wait_until_idle},
};

const OWNER: ObjectId = ObjectId::from_bytes([0xa1; 32]);
const FOLLOW_PATH: &str = "/vaults/wallet/follow";

const BLOBS: usize = 100_000;
const QUICK_BLOBS: usize = 2_000;
const NEW_BLOBS: u64 = 5;

/// Storage term of every blob. It is too long for an expiry alert.
const EPOCHS: u32 = 30;

const IDLE_TIME: Duration = Duration::from_secs(60);
const QUICK_IDLE_TIME: Duration = Duration::from_secs(15);

/// Each status request counts the wallet's objects, so frequent ones would add to the measured CPU time.
const STATUS_INTERVAL: Duration = Duration::from_secs(2);

const SCAN_TIMEOUT: Duration = Duration::from_secs(1_800);
const NEW_BLOB_TIMEOUT: Duration = Duration::from_secs(180);

/// A control plane and one edge in separate processes.
struct Network<'a> {
    runtime: &'a Runtime,
    simulator: &'a Standin,
    rest: Uploader,
    control_plane_pid: u32,
    edge_pid: u32,
    edge_url: &'a str,
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let data = tempfile::tempdir()?;
    let mut topology = Topology {
        regions: 1,
        control_plane: true,
        data: Some(data.path().to_owned()),
        ..Topology::for_tests()
    };
    // Any other edge would serve a new blob before the vault has it.
    topology.edge.content.only = Some(Only::Own);
    let cluster = runtime.block_on(Box::pin(ProcessCluster::start(&topology)))?;
    let figures = Network::connect(&runtime, &cluster).and_then(|it| it.measure(is_quick));
    runtime.block_on(cluster.stop());
    Ok(vec![figures?])
}

impl<'a> Network<'a> {
    fn connect(runtime: &'a Runtime, cluster: &'a ProcessCluster) -> anyhow::Result<Self> {
        let control_plane = cluster.control_plane();
        let edge = cluster.edges().first().context("the cluster has no edge")?;
        let rest = runtime.block_on(async {
            Operator::new(control_plane.grpc, &control_plane.key).sees(1).await;
            let api = format!("http://{}/api/v1", control_plane.http);
            Uploader { client: Client::default(), api, key: control_plane.key.clone() }
        });
        Ok(Self {
            runtime,
            simulator: cluster
                .infrastructure()
                .standin()
                .context("the cluster has no simulator")?,
            rest,
            control_plane_pid: control_plane.run.pid,
            edge_pid: edge.run.pid,
            edge_url: &edge.url,
        })
    }

    fn measure(&self, is_quick: bool) -> anyhow::Result<Figures> {
        let blobs = if is_quick { QUICK_BLOBS } else { BLOBS };
        self.simulator.wallets.seed(OWNER, blobs, EPOCHS)?;
        let vault = json!({"name": "wallet", "access": "public"});
        self.call(Method::POST, "/vaults", vault.to_string())?;
        let memory_before = self.edge_memory()?;

        let first_scan = self.scan(blobs)?;
        wait_until_idle(self.control_plane_pid)?;
        let cpu_before = cpu::of_tree(self.control_plane_pid);
        self.scan(blobs)?;
        let rescan_cpu = cpu::of_tree(self.control_plane_pid) - cpu_before;
        let poll_cpu = self.idle_poll_cpu(if is_quick { QUICK_IDLE_TIME } else { IDLE_TIME })?;
        let mut slowest = Duration::ZERO;
        for seed in 0..NEW_BLOBS {
            slowest = slowest.max(self.serve_new_blob(seed)?);
        }
        // The edge has served the newest blobs, so it has the IDs of the earlier ones.
        let memory = self.edge_memory()? - memory_before;

        let mut figures = Figures::new(format!("follow: a wallet with {blobs} blobs"));
        figures.at_most("first pass", first_scan.as_secs_f64(), 600.0, Unit::Seconds);
        figures.at_most("control plane CPU time per idle pass", poll_cpu, 1.0, Unit::Seconds);
        figures.context("control plane CPU time of a repeated scan", rescan_cpu, Unit::Seconds);
        figures.at_most("resident memory that the edge adds", memory, 32.0, Unit::MiB);
        let what = format!("new blob until it is served by ID, slowest of {NEW_BLOBS}");
        figures.at_most(what, slowest.as_secs_f64(), 60.0, Unit::Seconds);
        Ok(figures)
    }

    /// Follows the address, which reads all of its objects. Returns the time until the vault is in step.
    fn scan(&self, blobs: usize) -> anyhow::Result<Duration> {
        let started = Instant::now();
        let address = json!({"address": OWNER.to_string()});
        let mut follow = self.call(Method::POST, FOLLOW_PATH, address.to_string())?;
        while follow["status"] != "following" {
            ensure!(started.elapsed() < SCAN_TIMEOUT, "the scan has not ended: {follow}");
            pause(STATUS_INTERVAL);
            follow = self.call(Method::GET, FOLLOW_PATH, String::new())?;
        }
        ensure!(follow["addedBlobs"] == blobs, "the vault lacks blobs: {follow}");
        Ok(started.elapsed())
    }

    /// Returns the control plane's CPU seconds per poll of an unchanged wallet, including its other jobs.
    fn idle_poll_cpu(&self, time: Duration) -> anyhow::Result<f64> {
        let count_polls = || self.simulator.full_node.calls(full_node::Method::ListTransactions);
        let polls_before = count_polls();
        let cpu_before = cpu::of_tree(self.control_plane_pid);
        pause(time);
        let polls = count_polls() - polls_before;
        ensure!(polls > 0, "the control plane did not poll the wallet within {time:?}");
        Ok((cpu::of_tree(self.control_plane_pid) - cpu_before) / polls as f64)
    }

    /// Stores a blob, and returns the time from its certification until the edge serves it by ID.
    fn serve_new_blob(&self, seed: u64) -> anyhow::Result<Duration> {
        let content = bytes(seed, 1_001);
        let storing = self.simulator.wallets.store(OWNER, content.clone(), EPOCHS);
        let stored = self.runtime.block_on(storing)?;
        let started = Instant::now();
        let url = format!("{}/cdn/{}", self.edge_url, stored.blob);
        loop {
            let reply = self.runtime.block_on(self.rest.client.get(&url));
            if reply.status.is_success() && reply.body == content {
                return Ok(started.elapsed());
            }
            ensure!(started.elapsed() < NEW_BLOB_TIMEOUT, "{url} is not served: {reply:?}");
            pause(Duration::from_millis(100));
        }
    }

    /// Returns the edge's resident memory in MiB, once it is idle.
    fn edge_memory(&self) -> anyhow::Result<f64> {
        wait_until_idle(self.edge_pid)?;
        resident(self.edge_pid, "VmRSS:")
    }

    fn call(&self, method: Method, path: &str, body: String) -> anyhow::Result<Value> {
        let reply = self.runtime.block_on(self.rest.ask(method, path, "application/json", body));
        ensure!(reply.status.is_success(), "{path}: {reply:?}");
        Ok(reply.json())
    }
}
