//! Resized images on an edge: the cost of a cached variant, and the latency of hits while workers are saturated.

use std::{
    fs,
    sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    thread,
};

use anyhow::{Context as _, ensure};
use futures_util::future::try_join_all;
use http::Method;
use serde_json::json;
use tokio::runtime::Runtime;
use wcdn_dev::{ProcessCluster, Topology};
use wcdn_tests::{client::Client, operator::Operator, uploader::Uploader};

use super::names::{Cost, pin};
use crate::{
    cpu,
    figures::{Figures, Rounds, Unit, quantile},
    paced,
};

/// One of the photos of the `resize` scenario.
const PHOTO: &str = "/usr/share/backgrounds/mate/nature/Garden.jpg";

/// Copies of the photo. Their variants must outlast all rounds of the storm.
const COPIES: usize = 64;

const STORM_CLIENTS: usize = 32;

/// Chromium's header for images.
const ACCEPT: &str = "image/avif,image/webp,image/apng,image/svg+xml,image/*,*/*;q=0.8";

const VARIANT: &str = "/cdn/n/photos/0.jpg?width=256&format=auto";

/// A file with the same bytes as [`VARIANT`].
const NAMED: &str = "/cdn/n/photos/thumbnail.webp";

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let rounds = if is_quick { 1 } else { 5 };
    let runtime = Runtime::new()?;
    let topology = Topology { control_plane: true, regions: 1, ..Topology::for_tests() };
    let cluster = runtime.block_on(Box::pin(ProcessCluster::start(&topology)))?;
    let edge = &cluster.edges()[0];
    // Workers inherit the affinity, so they compete with the edge for one CPU.
    pin(edge.run.pid)?;
    runtime.block_on(Box::pin(upload(&cluster)))?;
    let mut urls = Vec::new();
    for copy in 1..COPIES {
        for width in &topology.edge.images.widths {
            let url = format!("{}/cdn/n/photos/{copy}.jpg?width={width}", edge.url);
            urls.extend(["jpeg", "webp"].map(|format| format!("{url}&format={format}")));
        }
    }
    let port = edge.url.rsplit(':').next().context("the edge URL has no port")?.parse()?;
    let figures =
        vec![hits(edge.run.pid, &edge.url, rounds)?, storm(&runtime, port, &urls, rounds)?];
    runtime.block_on(cluster.stop());
    Ok(figures)
}

async fn upload(cluster: &ProcessCluster) -> anyhow::Result<()> {
    let photo = fs::read(PHOTO).context("cannot read the photo; install mate-backgrounds")?;
    let edge = &cluster.edges()[0].url;
    let control_plane = cluster.control_plane();
    let operator = Operator::new(control_plane.grpc, &control_plane.key);
    let api = format!("http://{}/api/v1", control_plane.http);
    let rest = Uploader { client: Client::default(), api, key: control_plane.key.clone() };
    rest.has_vault(json!({"name": "photos", "access": "public", "resizeImages": true})).await;
    let mut ids = Vec::new();
    for copy in 0..COPIES {
        // Decoders ignore trailing bytes, which give each copy its own ID.
        let content = [&photo[..], &copy.to_le_bytes()[..]].concat();
        ids.push(rest.upload(&format!("{copy}.jpg"), &content.into()).await);
    }
    for id in &ids {
        rest.sees(id, "certified", 0).await;
    }
    operator.sees(1).await;
    operator.barrier().await;
    let request = rest.client.request(Method::GET, &format!("{edge}{VARIANT}"));
    let variant = request.header("accept", ACCEPT).send().await;
    ensure!(variant.header("content-type") == "image/webp", "no variant: {variant:?}");
    rest.sees(&rest.upload("thumbnail.webp", &variant.body).await, "certified", 0).await;
    operator.barrier().await;
    rest.client.get_into_memory(&format!("{edge}{NAMED}")).await;
    Ok(())
}

fn hits(pid: u32, edge: &str, rounds: u16) -> anyhow::Result<Figures> {
    let mut costs = [Rounds::default(), Rounds::default()];
    for _ in 0..rounds {
        for (path, costs) in [NAMED, VARIANT].iter().zip(&mut costs) {
            let measure = || Cost::of(pid, &format!("{edge}{path}"), &[("accept", ACCEPT)], 1);
            costs.0.push(cpu::undisturbed(|cost: &Cost| cost.foreign, measure)?.millis);
        }
    }
    let [named, variant] = costs;
    let ratios = variant.relative_to(&named);
    let mut figures = Figures::new("variants: CPU time per 1000 cache hits of a thumbnail");
    figures.context("named URL", named.median(), Unit::Millis);
    figures.at_most("cached variant, relative to named URL", ratios.median(), 1.1, Unit::Times);
    figures.spread(&ratios);
    Ok(figures)
}

fn storm(runtime: &Runtime, port: u16, urls: &[String], rounds: u16) -> anyhow::Result<Figures> {
    let next = AtomicUsize::new(0);
    let mut idle = Rounds::default();
    let mut busy = Rounds::default();
    for _ in 0..rounds {
        idle.0.push(hit_p99(port)?);
        let is_over = AtomicBool::new(false);
        let p99 = thread::scope(|scope| {
            let clients = scope.spawn(|| {
                let clients = (0..STORM_CLIENTS).map(|_| request_variants(urls, &next, &is_over));
                runtime.block_on(try_join_all(clients))
            });
            let p99 = hit_p99(port);
            is_over.store(true, Relaxed);
            clients.join().expect("the clients do not panic")?;
            p99
        })?;
        busy.0.push(p99);
    }
    let ratios = busy.relative_to(&idle);
    let mut figures = Figures::new("variants: p99 of 2000 hits per second, on the worker's CPU");
    figures.context("idle", idle.median(), Unit::Millis);
    figures.at_most("resize storm, relative to idle", ratios.median(), 1.2, Unit::Times);
    figures.spread(&ratios);
    Ok(figures)
}

async fn request_variants(
    urls: &[String],
    next: &AtomicUsize,
    is_over: &AtomicBool,
) -> anyhow::Result<()> {
    let client = Client::default();
    while !is_over.load(Relaxed) {
        let url = urls.get(next.fetch_add(1, Relaxed)).context("the storm ran out of variants")?;
        let reply = client.get(url).await;
        ensure!(
            reply.header("x-source") == "edge" && reply.status.is_success(),
            "{url} was not resized: {}",
            reply.status
        );
    }
    Ok(())
}

/// Uses a fixed rate. Hits at full speed would starve the worker, and leave no storm to measure.
fn hit_p99(port: u16) -> anyhow::Result<f64> {
    let paths = vec![NAMED.to_owned(); 6_000];
    let reads = cpu::pinned_to(1, || paced::read(port, &paths, 4, Some(2_000.0)))?.reads;
    let mut millis: Vec<f64> = reads.iter().map(|read| read.millis).collect();
    Ok(quantile(&mut millis, 0.99))
}
