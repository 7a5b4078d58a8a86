//! Load time of a page that neither the control plane nor the edge has seen, compared with the reference portal.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::json;
use tokio::time::Instant;
use wcdn_dev::standin::{
    Standin,
    full_node::FullNodeFaults,
    sites::{DOMAIN, SiteDefinition, SiteFile},
};
use wcdn_proto::ObjectId;
use wcdn_tests::{bytes, uploader::fault};

use super::{Hosting, portal::Portal, simulator};
use crate::figures::{Figures, Rounds, Unit, millis};

const ASSETS: usize = 29;
const FILE_BYTES: usize = 20 << 10;

/// The number of HTTP/1.1 connections that a browser opens to one host.
const BROWSER_CONNECTIONS: usize = 6;

const FULL_NODE_DELAY_MS: u64 = 50;
const WALRUS_DELAY_MS: u64 = 200;

pub(super) async fn measure(hosting: &Hosting<'_>) -> anyhow::Result<Figures> {
    let simulator = simulator(hosting)?;
    set_delays(simulator, FULL_NODE_DELAY_MS, WALRUS_DELAY_MS).await;
    let (portal, mut numbers) = (Portal::new(simulator)?, 1..=u8::MAX);
    let mut run_rounds = async |rounds, concurrency| -> anyhow::Result<(Rounds, Rounds)> {
        let (mut portal_ms, mut edge_ms) = (Rounds::default(), Rounds::default());
        for number in numbers.by_ref().take(rounds) {
            let (id, files) = publish(simulator, number).await?;
            let (name, host) = (format!("site-{number}.sui"), format!("site-{number}.{DOMAIN}"));
            simulator.sites.register_name(&name, Some(id));
            let from_portal = async |file: &SiteFile| portal.get(&name, file).await;
            portal_ms.0.push(load_page(&files, concurrency, from_portal).await?);
            let from_edge = async |file: &SiteFile| {
                let url = format!("{}{}", hosting.edge_url, file.path);
                Ok(hosting.get(&url, &[("host", &host)]).await?.body)
            };
            edge_ms.0.push(load_page(&files, concurrency, from_edge).await?);
        }
        Ok((portal_ms, edge_ms))
    };
    // This round opens the connections of both sides.
    run_rounds(1, ASSETS).await?;

    let mut figures = Figures::new(format!(
        "walrus-sites: cold page of {} files, with {FULL_NODE_DELAY_MS} ms to the full node and \
         {WALRUS_DELAY_MS} ms to aggregators",
        ASSETS + 1
    ));
    let (portal_ms, edge_ms) = run_rounds(hosting.rounds, BROWSER_CONNECTIONS).await?;
    let ratios = edge_ms.relative_to(&portal_ms);
    figures.context("six connections: portal model", portal_ms.median(), Unit::Millis);
    figures.at_most("six connections: edge, relative to portal", ratios.median(), 0.4, Unit::Times);
    figures.spread(&ratios);
    let (portal_ms, edge_ms) = run_rounds(hosting.rounds, ASSETS).await?;
    let ratio = edge_ms.relative_to(&portal_ms).median();
    figures.note("all assets at once: portal model", portal_ms.median(), Unit::Millis);
    figures.context(
        "all assets at once, as with HTTP/2: edge, relative to portal",
        ratio,
        Unit::Times,
    );
    set_delays(simulator, 0, 0).await;
    Ok(figures)
}

/// Publishes a site in one quilt. Returns its ID and its files, with the HTML first.
async fn publish(simulator: &Standin, number: u8) -> anyhow::Result<(ObjectId, Vec<SiteFile>)> {
    let assets = (0..ASSETS).map(|n| format!("/assets/{n}.png"));
    let paths = std::iter::once("/index.html".to_owned()).chain(assets);
    let seeds = u64::from(number) * 1_000..;
    let files = paths.zip(seeds).map(|(path, seed)| SiteFile::new(path, bytes(seed, FILE_BYTES)));
    let site = SiteDefinition { files: files.collect(), ..SiteDefinition::new("cold") };
    let id = ObjectId::from_bytes([number; 32]);
    simulator.sites.publish(id, &site).await?;
    Ok((id, site.files))
}

/// Loads the HTML and then the assets, as a browser does. Returns the time in milliseconds.
async fn load_page(
    files: &[SiteFile],
    concurrency: usize,
    get: impl AsyncFn(&SiteFile) -> anyhow::Result<Bytes>,
) -> anyhow::Result<f64> {
    let load = async |file: &SiteFile| {
        ensure!(get(file).await? == file.body, "{} has other content", file.path);
        Ok(())
    };
    let (html, assets) = files.split_first().context("the site has no files")?;
    let started = Instant::now();
    load(html).await?;
    stream::iter(assets).map(Ok).try_for_each_concurrent(concurrency, load).await?;
    Ok(millis(started.elapsed()))
}

/// Delays storage nodes like aggregators, because the edge may ask them for hashes.
async fn set_delays(simulator: &Standin, full_node_ms: u64, walrus_ms: u64) {
    let delay = Duration::from_millis(full_node_ms);
    simulator.full_node.set_faults(FullNodeFaults { delay, ..FullNodeFaults::default() });
    for url in simulator.aggregator_urls.iter().chain(&simulator.storage_node_urls) {
        fault(url.to_string().trim_end_matches('/'), json!({"latency_ms": walrus_ms})).await;
    }
}
