//! Load time of a cold deployed site, compared with reading the same files from one aggregator.

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, future::try_join_all, stream};
use tokio::{runtime::Runtime, time::Instant};
use wcdn_tests::{
    bytes,
    client::Reply,
    sites::{self, Deployer},
};

use super::{
    aggregator_stat, clear_aggregator_caches, compare, is_verified, read_directly, start,
    wait_until_idle, warm_up,
};
use crate::figures::{Figures, Rounds, Unit};

const ASSETS: u64 = 29;
const ASSET_BYTES: usize = 200_000;
const PAGE_BYTES: usize = 4_000;

/// The number of HTTP/1.1 connections that a browser opens to one host.
const BROWSER_CONNECTIONS: usize = 6;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    Ok(vec![Runtime::new()?.block_on(Box::pin(run(if is_quick { 1 } else { 3 })))?])
}

async fn run(rounds: u16) -> anyhow::Result<Figures> {
    let assets = (1..=ASSETS).map(|n| (format!("{n}.png"), letters(n, ASSET_BYTES)));
    let page = ("index.html".to_owned(), letters(100, PAGE_BYTES));
    let files: Vec<_> = std::iter::once(page).chain(assets).collect();
    let files: Vec<(&str, &str)> = files.iter().map(|(path, text)| (&**path, &**text)).collect();

    let fleet = start(3, rounds).await;
    let deployer = Deployer { operator: fleet.operator() };
    deployer.create_site("cold").await;
    deployer.deploy("cold", &files).await;
    warm_up(&fleet, rounds).await?;
    let mut edge = Rounds::default();
    let mut requests = Rounds::default();
    for round in 0..rounds.into() {
        let from_edge = async |name: &str| {
            let path = format!("/{}", name.trim_end_matches("index.html"));
            let reply = sites::get(&fleet, round, "cold.localhost", &path).await;
            ensure!(path != "/" || reply.header("x-cache") == "MISS", "the page was cached");
            ensure!(is_verified(&reply.headers), "the edge did not verify {path}");
            Ok(reply)
        };
        clear_aggregator_caches(&fleet).await;
        let before = aggregator_stat(&fleet, "/requests").await;
        edge.0.push(load_page(&files, from_edge).await?);
        wait_until_idle(&fleet).await;
        let sent = aggregator_stat(&fleet, "/requests").await - before;
        ensure!(sent > 0.0, "the site's quilt was cached");
        requests.0.push(sent);
    }

    let patches =
        files.iter().map(|(name, text)| (*name, Bytes::from(text.to_string()), "image/png"));
    let (quilt, _) = fleet.store_quilt(&patches.collect::<Vec<_>>()).await;
    let from_aggregator = async |name: &str| {
        Ok(read_directly(&fleet, &format!("/v1/blobs/by-quilt-id/{quilt}/{name}")).await)
    };
    let direct = try_join_all((0..rounds).map(|_| load_page(&files, &from_aggregator))).await?;
    fleet.stop().await;

    let mut figures = Figures::new("cold-site: 30 files and 5.8 MB over six connections");
    let what = "load time, relative to a direct read";
    compare(&mut figures, what, &edge, &Rounds(direct), Some(0.5));
    figures.note("aggregator requests", requests.median(), Unit::Count);
    Ok(figures)
}

/// Loads the page and then its assets, as a browser does, and checks their bytes. Returns the time in seconds.
async fn load_page(
    files: &[(&str, &str)],
    get: impl AsyncFn(&str) -> anyhow::Result<Reply>,
) -> anyhow::Result<f64> {
    let load = async |&(name, text): &(&str, &str)| {
        let reply = get(name).await?;
        ensure!(reply.body == text, "{name} has the wrong content, with status {}", reply.status);
        Ok(())
    };
    let (page, assets) = files.split_first().context("the site has no files")?;
    let started = Instant::now();
    load(page).await?;
    stream::iter(assets).map(Ok).try_for_each_concurrent(BROWSER_CONNECTIONS, load).await?;
    Ok(started.elapsed().as_secs_f64())
}

fn letters(seed: u64, length: usize) -> String {
    bytes(seed, length).iter().map(|byte| char::from(b'a' + byte % 26)).collect()
}
