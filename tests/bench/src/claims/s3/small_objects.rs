//! CPU time of small S3 requests in a default bucket, which is encrypted, relative to a public bucket, which is not.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use http::Method;
use serde_json::json;
use tokio::runtime::Runtime;
use wcdn_dev::{ProcessCluster, Topology};
use wcdn_proto::Span;
use wcdn_tests::{bytes, client::Client, operator::Operator, uploader::Uploader};
use wcdn_walrus::Encoding;

use super::{
    client::{BUCKET, S3Client},
    create_bucket,
};
use crate::{
    cpu::Stopwatch,
    figures::{Figures, Rounds, Unit},
    process::{pause, wait_until_idle},
};

/// Less than a full batch, so that the objects stay in the spool for [`BATCH_DELAY`].
const OBJECTS: u64 = 600;
const BATCH_DELAY: Span = Span::secs(8);
const OBJECT_SIZE: usize = 1 << 10;
const CONCURRENCY: usize = 8;
const MAX_RATIO: f64 = 1.15;

/// The names of the measured steps of a round, in order.
const STEPS: [&str; 4] =
    ["PUT", "GET from the spool", "storing on Walrus", "GET from an edge's memory"];

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Runtime::new()?;
    let mut plain = runtime.block_on(Box::pin(Bucket::start()))?;
    let mut default = runtime.block_on(Box::pin(Bucket::start()))?;
    runtime.block_on(plain.make_public())?;
    let mut order = [&mut plain, &mut default];
    for round in 0..if is_quick { 1 } else { 7 } {
        for bucket in &mut order {
            bucket.run_round(&runtime, round)?;
        }
        order.reverse();
    }
    let mut figures = Figures::new(
        "s3-small: CPU per 1 KiB object in a default bucket, relative to a public one",
    );
    for ((step, default), plain) in STEPS.into_iter().zip(&default.millis).zip(&plain.millis) {
        let ratios = default.relative_to(plain);
        figures.at_most(step, ratios.median(), MAX_RATIO, Unit::Times);
        figures.spread(&ratios);
        figures.detail(format!("{:.3} ms and {:.3} ms", default.median(), plain.median()));
    }
    for bucket in [plain, default] {
        runtime.block_on(bucket.cluster.stop());
    }
    Ok(vec![figures])
}

/// A bucket in a network of its own.
struct Bucket {
    cluster: ProcessCluster,
    rest: Uploader,
    s3: S3Client,
    /// The CPU time of the control plane and the edges per object, for each of [`STEPS`].
    millis: [Rounds; STEPS.len()],
}

impl Bucket {
    async fn start() -> anyhow::Result<Self> {
        let mut topology =
            Topology { encoding: Encoding::PUBLIC, control_plane: true, ..Topology::for_tests() };
        topology.control.s3.per_minute = 0;
        topology.control.storing.quilt_delay = BATCH_DELAY;
        let cluster = Box::pin(ProcessCluster::start(&topology)).await?;
        let control_plane = cluster.control_plane();
        Operator::new(control_plane.grpc, &control_plane.key).sees(cluster.edges().len()).await;
        let rest = Uploader {
            client: Client::default(),
            api: format!("http://{}/api/v1", control_plane.http),
            key: control_plane.key.clone(),
        };
        let port = control_plane.s3.context("S3 is disabled")?.port();
        let s3 = create_bucket(&rest.api, &rest.key, port).await?;
        Ok(Self { cluster, rest, s3, millis: Default::default() })
    }

    async fn make_public(&self) -> anyhow::Result<()> {
        let change = json!({"access": "public"}).to_string();
        let path = format!("/vaults/{BUCKET}");
        let reply = self.rest.ask(Method::PATCH, &path, "application/json", change).await;
        ensure!(reply.status.is_success(), "cannot make the bucket public: {reply:?}");
        Ok(())
    }

    fn run_round(&mut self, runtime: &Runtime, round: u64) -> anyhow::Result<()> {
        let ids = round * OBJECTS + 1..=(round + 1) * OBJECTS;
        let objects: Vec<_> = ids.map(|id| (id.to_string(), bytes(id, OBJECT_SIZE))).collect();
        let get_all = || runtime.block_on(self.get_all(&objects));
        let put = self.cpu_millis(|| runtime.block_on(self.put_all(&objects)))?;
        let from_spool = self.cpu_millis(get_all)?;
        ensure!(!runtime.block_on(self.is_stored(&objects[0].0))?, "the batch closed too early");
        let storing = self.cpu_millis(|| {
            while !runtime.block_on(self.is_stored(&objects[objects.len() - 1].0))? {
                pause(Duration::from_millis(500));
            }
            self.server_pids().try_for_each(wait_until_idle)
        })?;
        // The first read fills the edges' caches.
        get_all()?;
        let from_edge = self.cpu_millis(get_all)?;
        for (rounds, millis) in self.millis.iter_mut().zip([put, from_spool, storing, from_edge]) {
            rounds.0.push(millis);
        }
        Ok(())
    }

    fn server_pids(&self) -> impl Iterator<Item = u32> {
        let edges = self.cluster.edges().iter().map(|edge| edge.run.pid);
        edges.chain([self.cluster.control_plane().run.pid])
    }

    /// Returns the CPU time per object that the servers use during `step`.
    fn cpu_millis(&self, step: impl FnOnce() -> anyhow::Result<()>) -> anyhow::Result<f64> {
        let stopwatches: Vec<_> = self.server_pids().map(Stopwatch::start).collect();
        step()?;
        let seconds: anyhow::Result<f64> = stopwatches.iter().map(Stopwatch::seconds).sum();
        Ok(seconds? * 1e3 / OBJECTS as f64)
    }

    async fn put_all(&self, objects: &[(String, Bytes)]) -> anyhow::Result<()> {
        let put = async |(key, content): &(String, Bytes)| {
            self.s3.send(Method::PUT, key, &[], content.clone()).await.map(drop)
        };
        stream::iter(objects).map(Ok).try_for_each_concurrent(CONCURRENCY, &put).await
    }

    async fn get_all(&self, objects: &[(String, Bytes)]) -> anyhow::Result<()> {
        let get = async |(key, content): &(String, Bytes)| {
            let reply = self.s3.send(Method::GET, key, &[], Bytes::new()).await?;
            ensure!(reply.body == *content, "object {key} has the wrong bytes");
            Ok(())
        };
        stream::iter(objects).map(Ok).try_for_each_concurrent(CONCURRENCY, &get).await
    }

    async fn is_stored(&self, key: &str) -> anyhow::Result<bool> {
        let reply = self.s3.send(Method::HEAD, key, &[], Bytes::new()).await?;
        let state = reply.header("x-wcdn-state");
        ensure!(state != "failed", "object {key} could not be stored");
        Ok(state == "certified")
    }
}
