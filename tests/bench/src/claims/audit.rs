//! How fast a long audit log is read by REST, page by page, from either store.

use anyhow::{Context, ensure};
use futures_util::{StreamExt as _, stream};
use http::Method;
use tokio::runtime::Builder;
use wcdn_dev::{Cluster, Topology};
use wcdn_tests::{client::Client, operator::Operator, storm::any_blob};

use super::pages;
use crate::figures::{Figures, Unit, quantile};

/// Entries of the log.
const ENTRIES: usize = 100_000;

/// What was promised of a page.
const P99: f64 = 10.0;

/// Changes under way at once while the log is filled: each is an entry.
const CALLS: usize = 256;

/// Lists as operators ask for them: all, what one filter finds often, rarely, and never.
const LISTS: [(&str, &str); 14] = [
    ("all", "audit"),
    ("common action", "audit?action=purge"),
    ("rare action", "audit?action=control_plane.start"),
    ("one class", "audit?class=system"),
    ("target with no matches", "audit?target=nothing"),
    ("one outcome", "audit?outcome=refused"),
    ("outcome with no matches", "audit?outcome=failed"),
    ("most common outcome", "audit?outcome=done"),
    ("action and outcome", "audit?action=key.used&outcome=refused"),
    ("action prefix and outcome", "audit?action=key.&outcome=refused"),
    ("time range with all entries", "audit?from=2020-01-01T00:00:00Z&until=2100-01-01T00:00:00Z"),
    ("time range in the distant past", "audit?until=2020-01-01T00:00:00Z"),
    ("time range in the future", "audit?from=2100-01-01T00:00:00Z"),
    ("unused API key", "audit?key=idle"),
];

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let entries = if is_quick { ENTRIES / 50 } else { ENTRIES };
    let mut all = Vec::new();
    for (store, control_planes) in [("SQLite", 1), ("PostgreSQL", 2)] {
        all.push(runtime.block_on(of_store(store, control_planes, entries))?);
    }
    Ok(all)
}

async fn of_store(store: &str, control_planes: u16, entries: usize) -> anyhow::Result<Figures> {
    let topology = Topology { control_plane: true, control_planes, ..Topology::for_tests() };
    let cluster = Box::pin(Cluster::start(&topology)).await?;
    let control_plane = cluster.control_plane().context("the cluster has no control plane")?;
    let (client, url) = (Client::default(), format!("http://{}/api/v1/keys", control_plane.http));
    let making = client.request(Method::POST, &url).header("x-api-key", &control_plane.key);
    let making = making.header("content-type", "application/json");
    let made = making
        .body(r#"{"name": "idle", "scopes": ["cache:read"], "allTenants": true}"#)
        .send()
        .await;
    ensure!(made.status.is_success(), "cannot create an API key: {}", made.status);
    let operator = Operator::new(control_plane.grpc, &control_plane.key);
    stream::iter(0..entries)
        .for_each_concurrent(CALLS, async |_| {
            operator.begin_purge(&[any_blob()]).await;
        })
        .await;
    let mut figures =
        Figures::new(format!("audit: latency per page of 100, {entries} entries on {store}"));
    let (http, key) = (control_plane.http, control_plane.key.clone());
    let reading = tokio::task::spawn_blocking(move || {
        LISTS.map(|(what, list)| pages::read(http, &key, list).map(|took| (what, took)))
    });
    for list in reading.await? {
        let (what, mut took) = list?;
        figures.note(format!("{what}, p50"), quantile(&mut took, 0.5), Unit::Millis);
        figures.at_most(format!("{what}, p99"), quantile(&mut took, 0.99), P99, Unit::Millis);
    }
    cluster.stop().await;
    Ok(figures.condensed())
}
