//! `wcdn deploy` of many small files, compared with sending full quilts straight to the publisher.

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::future::try_join_all;
use http::Method;
use tokio::time::Instant;
use wcdn_dev::{Latency, ProcessCluster, Topology};
use wcdn_tests::client::Client;

use super::{Folder, start};
use crate::figures::{Figures, Rounds, Unit};

const FILES: u64 = 2_000;

/// The files in a full batch. Walrus allows 666, but the index then gets one column, and padding makes the quilt cost more.
const FULL_QUILT: usize = 600;

pub(super) async fn measure(rounds: u64) -> anyhow::Result<Figures> {
    let (cluster, client) = (start(Latency::MAINNET).await?, Client::default());
    let simulator = cluster.infrastructure().standin().context("the cluster has no simulator")?;
    let publisher = format!("http://{}", simulator.publisher_url.authority());
    let paid = async || {
        client.get(&format!("{publisher}/_stats")).await.json()["paid_frost"]
            .as_f64()
            .context("the publisher reports no cost")
    };
    let reference = Folder::new(0, FILES)?;
    let quilts =
        reference.files.chunks(FULL_QUILT).map(|files| store_quilt(&client, &publisher, files));
    let call_seconds = try_join_all(quilts).await?.into_iter().fold(f64::MAX, f64::min);
    let full_cost = paid().await?;

    let [mut costs, mut stored, mut instant] = [(); 3].map(|()| Rounds::default());
    for n in 1..=2 * rounds {
        let (site, folder, paid_before) =
            (format!("site-{n}"), Folder::new(n, FILES)?, paid().await?);
        let (option, times) =
            if n % 2 == 0 { ("--instant", &mut instant) } else { ("", &mut stored) };
        let started = Instant::now();
        folder.run(&cluster, &format!("deploy . --site {site} {option}")).await?;
        times.0.push(started.elapsed().as_secs_f64());
        check_live(&cluster, &site, &folder.files[0].1).await?;
        // This uploads nothing, and returns once everything is stored.
        folder.run(&cluster, &format!("deploy . --site {site}")).await?;
        costs.0.push((paid().await? - paid_before) / full_cost);
    }
    cluster.stop().await;

    let mut figures = Figures::new(format!("live-uploads: deploy of {FILES} files of 3 kB"));
    figures.at_most("cost relative to full batches", costs.median(), 1.1, Unit::Times);
    figures.spread(&costs);
    figures.at_most(
        "time until live, relative to one publisher call",
        stored.median() / call_seconds,
        1.5,
        Unit::Times,
    );
    figures.detail(format!("deploy {:.1} s, call {call_seconds:.1} s", stored.median()));
    figures.at_most("time until live with --instant", instant.median(), 5.0, Unit::Seconds);
    figures.spread(&instant);
    Ok(figures)
}

/// Stores one quilt for the control plane's default term, and returns the seconds that it took.
async fn store_quilt(
    client: &Client,
    publisher: &str,
    files: &[(String, Bytes)],
) -> anyhow::Result<f64> {
    let mut form = Vec::new();
    for (name, content) in files {
        let head = format!("--edge\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n");
        form.extend([head.as_bytes(), content, b"\r\n"].concat());
    }
    form.extend(b"--edge--\r\n");
    let url =
        format!("{publisher}/v1/quilts?epochs={}", Topology::default().control.storing.epochs);
    let (request, started) = (client.request(Method::PUT, &url), Instant::now());
    let reply = request
        .header("content-type", "multipart/form-data; boundary=edge")
        .body(form)
        .send()
        .await;
    ensure!(reply.status.is_success(), "the publisher rejected a quilt: {reply:?}");
    Ok(started.elapsed().as_secs_f64())
}

async fn check_live(cluster: &ProcessCluster, site: &str, page: &Bytes) -> anyhow::Result<()> {
    let (client, host) = (Client::default(), format!("{site}.localhost"));
    for edge in cluster.edges() {
        let reply = client.request(Method::GET, &edge.url).header("host", &host).send().await;
        ensure!(reply.body == page, "{} does not serve the deploy: {reply:?}", edge.name);
    }
    Ok(())
}
