//! Blobs that nobody has yet, proved by the hashes that storage nodes give: many small ones, and a large one
//! from slow aggregators. The stand-in Walrus, the edge and its viewers share the machine.

pub(crate) mod baseline;

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use http::Method;
use http_body_util::BodyExt as _;
use serde_json::json;
use tokio::time::Instant;
use wcdn_proto::BlobId;
use wcdn_tests::{Fleet, bytes, client::Client};
use wcdn_walrus::Encoding;

use crate::figures::{Figures, Unit, quantile};

const SMALL: usize = 10_000;
const VIEWERS: usize = 24;

const LARGE: usize = 100 << 20;

/// What each of three aggregators reads in a second, and the share of storage nodes that are down.
const READ_MIB_S: f64 = 4.0;
const DEAD: f64 = 0.16;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(async {
        let fleet = Fleet::with(|topology| {
            topology.encoding = Encoding::PUBLIC;
            topology.max_body = 2 * LARGE;
        })
        .await;
        let all = vec![small(&fleet, is_quick).await?, large(&fleet, is_quick).await?];
        fleet.stop().await;
        Ok(all)
    })
}

async fn store_small(fleet: &Fleet, is_quick: bool) -> Vec<BlobId> {
    let count = if is_quick { 50 } else { 600 };
    let stored = stream::iter(0..count).map(|seed| fleet.store(bytes(seed, SMALL)));
    stored.buffer_unordered(2).collect().await
}

/// Requests each blob once, and returns the misses per second. Every response must be verified.
async fn request_each(client: &Client, edge_url: &str, ids: &[BlobId]) -> anyhow::Result<f64> {
    let began = Instant::now();
    let asked = stream::iter(ids).map(|id| async move {
        let reply = client.get(&format!("{edge_url}/cdn/{id}")).await;
        reply.complete && reply.header("cache-status").ends_with("detail=full")
    });
    let proved = asked.buffer_unordered(VIEWERS).filter(|proved| std::future::ready(*proved));
    let unverified = ids.len() - proved.count().await;
    ensure!(unverified == 0, "the edge did not verify {unverified} of {} misses", ids.len());
    Ok(ids.len() as f64 / began.elapsed().as_secs_f64())
}

async fn small(fleet: &Fleet, is_quick: bool) -> anyhow::Result<Figures> {
    let ids = store_small(fleet, is_quick).await;
    let per_second = request_each(&fleet.client, &fleet.edge(0, ""), &ids).await?;
    let mut figures =
        Figures::new("proof: verified 10 kB misses, three aggregators, hashes from storage nodes");
    figures.at_least("verified misses", per_second, 300.0, Unit::PerSecond);
    Ok(figures)
}

async fn large(fleet: &Fleet, is_quick: bool) -> anyhow::Result<Figures> {
    let (mut firsts, mut wholes) = (Vec::new(), Vec::new());
    for seed in 0..if is_quick { 1 } else { 5 } {
        fleet.fault_all(json!({})).await;
        let body = bytes(1_000 + seed, LARGE);
        let id = fleet.store(body.clone()).await;
        fleet.fault_all(json!({"read_mib_s": READ_MIB_S, "dead_rows": DEAD})).await;
        fleet.fault_storage_nodes(json!({"dead_rows": DEAD})).await;
        let (first, whole) = read(fleet, &id, &body).await?;
        firsts.push(first);
        wholes.push(whole);
    }
    let title = "proof: one 100 MiB miss, three aggregators at 4 MiB/s, 16% of storage nodes down";
    let mut figures = Figures::new(title);
    figures.at_most("first byte, p50", quantile(&mut firsts, 0.5), 2.0, Unit::Seconds);
    // Where the first row is on a node that is down.
    figures.note("first byte, max", quantile(&mut firsts, 1.0), Unit::Seconds);
    figures.at_most("complete download, max", quantile(&mut wholes, 1.0), 12.0, Unit::Seconds);
    let alone = LARGE as f64 / f64::from(1 << 20) / READ_MIB_S;
    figures.note("read time of a single aggregator", alone, Unit::Seconds);
    Ok(figures)
}

/// Seconds until the first byte and the last one.
async fn read(fleet: &Fleet, id: &BlobId, expected: &Bytes) -> anyhow::Result<(f64, f64)> {
    let (url, began) = (fleet.edge(0, &format!("/cdn/{id}")), Instant::now());
    let mut body = fleet.client.request(Method::GET, &url).response().await?.into_body();
    let (mut first, mut at) = (None, 0);
    while let Some(frame) = body.frame().await {
        let frame = frame?;
        let Some(data) = frame.data_ref() else { continue };
        first.get_or_insert_with(|| began.elapsed().as_secs_f64());
        ensure!(
            expected[at..].starts_with(data),
            "{url} returned the wrong content at offset {at}"
        );
        at += data.len();
    }
    ensure!(at == expected.len(), "{url} ended after {at} bytes");
    Ok((first.context("the response body is empty")?, began.elapsed().as_secs_f64()))
}
