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
    ("of an action that is nearly all", "audit?action=purge"),
    ("of an action that is rare", "audit?action=control_plane.start"),
    ("of a class", "audit?class=system"),
    ("of a target that there is not", "audit?target=nothing"),
    ("of an outcome", "audit?outcome=refused"),
    ("of an outcome that there is not", "audit?outcome=failed"),
    ("of an outcome that all have", "audit?outcome=done"),
    ("of an action with an outcome", "audit?action=key.used&outcome=refused"),
    ("of a topic with an outcome", "audit?action=key.&outcome=refused"),
    ("of a time that has all", "audit?from=2020-01-01T00:00:00Z&until=2100-01-01T00:00:00Z"),
    ("of a time long ago", "audit?until=2020-01-01T00:00:00Z"),
    ("of a time to come", "audit?from=2100-01-01T00:00:00Z"),
    ("of a key that did nothing", "audit?key=idle"),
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
    let control_plane = cluster.control_plane().context("there is a control plane")?;
    let (client, url) = (Client::default(), format!("http://{}/api/v1/keys", control_plane.http));
    let making = client.request(Method::POST, &url).header("x-api-key", &control_plane.key);
    let making = making.header("content-type", "application/json");
    let made = making.body(r#"{"name": "idle", "scopes": ["cache:read"]}"#).send().await;
    ensure!(made.status.is_success(), "no key: {}", made.status);
    let operator = Operator::new(control_plane.grpc, &control_plane.key);
    stream::iter(0..entries)
        .for_each_concurrent(CALLS, async |_| {
            operator.begin_purge(&[any_blob()]).await;
        })
        .await;
    let mut figures = Figures::new(format!("audit: pages of 100 of {entries} entries on {store}"));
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
    Ok(figures)
}
