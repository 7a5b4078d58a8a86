//! Time from an upload's acknowledgement until three distant regions have served it.

use std::time::Duration;

use anyhow::Context as _;
use futures_util::future::join_all;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};
use wcdn_dev::Latency;
use wcdn_tests::{bytes, far::Far, uploader::Uploader, wan::Weather};
use wcdn_walrus::Encoding;

use crate::figures::{Figures, Unit, quantile};

pub(super) async fn measure(uploads: u64) -> anyhow::Result<Figures> {
    let weather = Weather::three_regions(0.01);
    let delays = weather.delays[0].clone();
    let far = Far::start(weather, 1, |it| {
        (it.latency, it.encoding) = (Latency::MAINNET, Encoding::PUBLIC)
    })
    .await;
    // A relay delays only one direction, so it gets the whole round trip.
    delays.iter().enumerate().for_each(|(edge, delay)| far.way(edge).delay(*delay * 2));
    let (fleet, rest) = (&far.fleet, Uploader::of(&far.fleet));
    rest.has_vault(json!({"name": "photos", "batch": true})).await;

    let (mut requests, mut waits) = (Vec::new(), Vec::new());
    for n in 0..uploads {
        // Every second upload overwrites a file that the edges have cached.
        let (name, content, started) =
            (format!("{}.bin", n / 2), bytes(n + 1, 10 << 10), Instant::now());
        rest.upload(&name, &content).await;
        requests.push(started.elapsed().as_secs_f64());
        let (path, acknowledged) = (format!("/cdn/n/photos/{name}"), Instant::now());
        let poll = async |edge| {
            while fleet.client.get(&fleet.edge(edge, &path)).await.body != content {
                sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(Duration::from_secs(60), join_all((0..delays.len()).map(poll)))
            .await
            .context("an edge does not serve an upload")?;
        waits.push(acknowledged.elapsed().as_secs_f64());
    }
    far.fleet.stop().await;

    let mut figures = Figures::new(format!(
        "live-uploads: {uploads} uploads of 10 KiB, three regions 20 to 120 ms apart"
    ));
    figures.note("upload request, p99", quantile(&mut requests, 0.99), Unit::Seconds);
    figures.note("acknowledged until served by all, p50", quantile(&mut waits, 0.5), Unit::Seconds);
    figures.at_most(
        "acknowledged until served by all, p99",
        quantile(&mut waits, 0.99),
        1.0,
        Unit::Seconds,
    );
    Ok(figures)
}
