//! What a hundred nodes tell in a day of a million blobs: how fast it is counted, and in how much memory, by either store.

use std::{fs, process};

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::future::try_join_all;
use jiff::Timestamp;
use serde_json::Value;
use tokio::{runtime::Builder, task::spawn_blocking, time::Instant};
use wcdn_dev::{Cluster, Topology};
use wcdn_proto::pb::edge::v1::{ContentTraffic, ReportTrafficRequest, SourceTraffic, Traffic};

use crate::{
    figures::{Figures, Unit, millis, quantile},
    process::resident,
    viewer::Viewer,
};

const NODES: u64 = 100;
const REGIONS: u64 = 10;

/// Minutes of a day, and the blobs of a record: 1,008,000 in all.
const MINUTES: u64 = 1_440;
const OF_RECORD: u64 = 7;
const BLOBS: u64 = 1_000_000;

const MINUTE_MS: u64 = 60_000;

/// Records that are to be counted in a second: nodes tell one each ten seconds, and a day is to take a tenth of a day at most.
const PER_SECOND: f64 = 100.0;

/// MiB that it may take.
const MEMORY: f64 = 256.0;

/// How often it is asked what was asked for most.
const ASKED: usize = 20;

const MIB: f64 = 1_048_576.0;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let minutes = if is_quick { MINUTES / 60 } else { MINUTES };
    let mut all = Vec::new();
    for (store, control_planes) in [("SQLite", 1), ("PostgreSQL", 2)] {
        all.push(runtime.block_on(of_store(store, control_planes, minutes))?);
    }
    Ok(all)
}

async fn of_store(store: &str, control_planes: u16, minutes: u64) -> anyhow::Result<Figures> {
    let topology = Topology {
        control_plane: true,
        control_planes,
        edges_per_region: 0,
        ..Topology::for_tests()
    };
    let cluster = Box::pin(Cluster::start(&topology)).await?;
    let control_plane = cluster.control_plane().context("the cluster has no control plane")?;
    let internals = &control_plane.internals();
    let now_ms = u64::try_from(Timestamp::now().as_millisecond())?;
    let first_ms = (now_ms / MINUTE_MS - minutes) * MINUTE_MS;
    fs::write("/proc/self/clear_refs", "5")?;
    let (before, began) = (resident(process::id(), "VmRSS:")?, Instant::now());
    for minute in 0..minutes {
        let telling = (0..NODES).map(|node| async move {
            let taken = internals.take_traffic(told(node, minute, first_ms)).await;
            ensure!(
                taken == Some(minute + 1),
                "the record for minute {minute} of node {node} was not stored: {taken:?}"
            );
            anyhow::Ok(())
        });
        try_join_all(telling).await?;
    }
    let took = began.elapsed().as_secs_f64();
    // With whoever tells, and with SQLite: all of it is one process.
    let most = resident(process::id(), "VmHWM:")?;
    let size = internals.store_size().await?;
    let (port, key) = (control_plane.http.port(), control_plane.key.clone());
    let mut asked = spawn_blocking(move || top(port, &key)).await??;
    cluster.stop().await;
    let (records, blobs) = (NODES * minutes, BLOBS.min(NODES * minutes * OF_RECORD));
    let title = format!("traffic: {records} records from {NODES} edges, {blobs} blobs, on {store}");
    let mut figures = Figures::new(title);
    figures.at_least("ingested", records as f64 / took, PER_SECOND, Unit::PerSecond);
    figures.at_most("memory growth of the whole process", most - before, MEMORY, Unit::MiB);
    figures.note("database size", size as f64 / MIB, Unit::MiB);
    figures.note(
        "query for the most requested content, p50",
        quantile(&mut asked, 0.5),
        Unit::Millis,
    );
    Ok(figures)
}

/// What a node tells of a minute: each of its blobs was asked for once, and hardly any by another node.
fn told(node: u64, minute: u64, first_ms: u64) -> ReportTrafficRequest {
    let first = (minute * NODES + node) * OF_RECORD;
    let content = |n| ContentTraffic {
        content: id(n % BLOBS),
        requests: 1,
        bytes: 10_000,
        vault: String::new(),
    };
    let from_ms = first_ms + minute * MINUTE_MS;
    let record = Traffic {
        number: minute + 1,
        from_ms,
        until_ms: from_ms + MINUTE_MS,
        sources: vec![SourceTraffic { source: "walrus".into(), responses: vec![OF_RECORD] }],
        bytes: 10_000 * OF_RECORD,
        origin_bytes: 10_000 * OF_RECORD,
        head_classes: vec![7],
        heads: vec![OF_RECORD],
        contents: (first..first + OF_RECORD).map(content).collect(),
        ..Traffic::default()
    };
    ReportTrafficRequest {
        node: format!("node-{node}"),
        region: format!("region-{}", node % REGIONS),
        series: 1,
        records: vec![record],
    }
}

/// Ids that lie as far apart as those of blobs do, each number's its own.
fn id(n: u64) -> Bytes {
    let spread = (n + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes();
    Bytes::from(spread.repeat(4))
}

/// Milliseconds until it is known what was asked for most.
fn top(port: u16, key: &str) -> anyhow::Result<Vec<f64>> {
    let mut viewer = Viewer::connect(port)?.with_header("x-api-key", key);
    let mut took = Vec::new();
    for _ in 0..ASKED {
        let began = Instant::now();
        let body = viewer.body("/api/v1/analytics/top?kind=content")?;
        took.push(millis(began.elapsed()));
        let list: Value = serde_json::from_slice(&body)?;
        ensure!(
            list["items"].as_array().is_some_and(|items| !items.is_empty()),
            "the analytics query returned no items"
        );
    }
    Ok(took)
}
