//! Loads that keep a queue full with concurrent requests. Each verifies that tenant A's own requests have to wait.

use std::{cell::Cell, time::Duration};

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use futures_util::future::{join, join_all, try_join_all};
use http::{Method, StatusCode};
use tokio::time::{Instant, sleep};
use wcdn_proto::pb::admin::v1::Deploy;
use wcdn_tests::{client::Client, eventually};

use super::{Measurement, network::Network, timings::Timings};
use crate::figures::{Rounds, millis};

/// A resource is saturated if the median request takes this multiple of the time of a request that runs alone.
const MIN_SLOWDOWN: f64 = 1.5;

/// Keeps four uploads pending for each publishing slot.
pub(super) async fn publishing(
    network: &Network,
    measurement: Measurement<'_>,
) -> anyhow::Result<Timings> {
    let upload = |_: usize| async move {
        let (id, started) = (network.unique_id(), Instant::now());
        network.tenant_a.store(&format!("{id}.bin"), &wcdn_tests::bytes(id, 1_024)).await;
        anyhow::Ok(started.elapsed())
    };
    saturate(16, upload, measurement).await
}

/// Reads single large deploys. Unlike a listing, each request counts the deploy's files.
pub(super) async fn database_reads(
    network: &Network,
    deploys: &[Deploy],
    measurement: Measurement<'_>,
) -> anyhow::Result<Timings> {
    let read = |worker: usize| async move {
        let (Deploy { site, id, .. }, started) = (&deploys[worker % deploys.len()], Instant::now());
        network.tenant_a.send(Method::GET, &format!("/sites/{site}/deploys/{id}"), None).await?;
        anyhow::Ok(started.elapsed())
    };
    saturate(12, read, measurement).await
}

/// Visits the large deploys in rotation, so that the edge evicts each manifest before its next visit.
pub(super) async fn manifest_loads(
    network: &Network,
    deploys: &[Deploy],
    measurement: Measurement<'_>,
) -> anyhow::Result<Timings> {
    let next = &Cell::new(0_usize);
    let visit = |_: usize| async move {
        let Deploy { site, id, .. } = &deploys[next.replace(next.get() + 1) % deploys.len()];
        let started = Instant::now();
        let reply = network.visit(&format!("{id}--{site}")).await;
        // The edge may shed the load of the tenant that causes it.
        let is_expected = matches!(reply.status, StatusCode::OK | StatusCode::SERVICE_UNAVAILABLE);
        ensure!(is_expected, "cannot visit the deploy {id}: {reply:?}");
        anyhow::Ok(started.elapsed())
    };
    // Only the first visits fetch routes and content.
    for _ in deploys {
        visit(0).await?;
    }
    // With more workers, the rotation would reach the two manifests that are still cached.
    saturate(deploys.len() - 3, visit, measurement).await
}

/// Requests large text files until they are compressed, and purges them to repeat the work.
pub(super) async fn compression(
    network: &Network,
    measurement: Measurement<'_>,
) -> anyhow::Result<Timings> {
    const FILES: usize = 12;
    /// Brotli is many times slower in a debug build.
    const LENGTH: usize = if cfg!(debug_assertions) { 512 << 10 } else { 3 << 20 };
    let (tenant, client) = (&network.tenant_a, &Client::default());
    let store = |n: usize| async move {
        let text = HEXLOWER.encode(&wcdn_tests::bytes(network.unique_id(), LENGTH / 2));
        tenant.store(&format!("{n}.txt"), &Bytes::from(text)).await
    };
    let files = &join_all((0..FILES).map(store)).await;
    let compress = |n: usize| async move {
        let url = format!("{}/cdn/n/{}/{n}.txt", network.edge_url, tenant.name);
        let blob = files[n]["blobId"].as_str().context("the file has no blob ID")?;
        network.operator.purge(&[blob]).await;
        client.get_into_memory(&url).await;
        let started = Instant::now();
        eventually("the file is compressed", || is_compressed(client, &url)).await;
        anyhow::Ok(started.elapsed())
    };
    saturate(FILES, compress, measurement).await
}

async fn is_compressed(client: &Client, url: &str) -> bool {
    let response = client.request(Method::GET, url).header("accept-encoding", "br").open().await;
    response.is_ok_and(|(_, headers, _)| headers.contains_key("content-encoding"))
}

/// Repeats `request` on each worker during the measurement. It takes the worker's index, and returns its latency.
async fn saturate<F: Future<Output = anyhow::Result<Duration>>>(
    workers: usize,
    request: impl Fn(usize) -> F,
    measurement: Measurement<'_>,
) -> anyhow::Result<Timings> {
    let (request, is_done) = (&request, &Cell::new(false));
    let alone = Box::pin(request(0)).await?.min(Box::pin(request(0)).await?);
    let load = try_join_all((0..workers).map(|worker| async move {
        let mut times = Vec::new();
        while !is_done.get() {
            times.push(millis(Box::pin(request(worker)).await?));
        }
        anyhow::Ok(times)
    }));
    let measure = async {
        // The queue fills first.
        sleep(Duration::from_secs(1)).await;
        let timings = measurement.await;
        is_done.set(true);
        timings
    };
    let (times, timings) = join(load, measure).await;
    let (loaded, alone) = (Rounds(times?.concat()).median(), millis(alone));
    ensure!(
        loaded >= alone * MIN_SLOWDOWN,
        "not saturated: a request takes {loaded:.0} ms with {workers} workers, and {alone:.0} ms alone"
    );
    Ok(timings)
}
