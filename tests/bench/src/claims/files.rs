//! How fast a million files are listed by REST, page by page, from either store.

use anyhow::Context as _;
use tokio::runtime::Builder;
use wcdn_dev::{Cluster, Topology};

use super::pages;
use crate::figures::{Figures, Unit, quantile};

/// Files of the vault.
const FILES: u32 = 1_000_000;

/// What was promised of a page.
const P99: f64 = 10.0;

/// Lists as people ask for them. Names are `0000/0000042.png`: a thousand in a folder.
const LISTS: [(&str, &str); 5] = [
    ("all", "files"),
    ("one vault", "files?vault=bench"),
    ("one folder", "files?vault=bench&prefix=0012/"),
    ("name search", "files?vault=bench&q=77"),
    ("empty trash", "files?trashed=true"),
];

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let files = if is_quick { FILES / 50 } else { FILES };
    let mut all = Vec::new();
    for (store, control_planes) in [("SQLite", 1), ("PostgreSQL", 2)] {
        all.push(runtime.block_on(list(store, control_planes, files))?);
    }
    Ok(all)
}

async fn list(store: &str, control_planes: u16, files: u32) -> anyhow::Result<Figures> {
    let topology = Topology { control_plane: true, control_planes, ..Topology::for_tests() };
    let cluster = Box::pin(Cluster::start(&topology)).await?;
    let control_plane = cluster.control_plane().context("the cluster has no control plane")?;
    control_plane.internals().add_files("bench", files).await?;
    let mut figures =
        Figures::new(format!("files: latency per page of 100, {files} files on {store}"));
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
