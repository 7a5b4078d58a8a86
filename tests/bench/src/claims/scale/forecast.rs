//! The renewal forecast of a large store on PostgreSQL, and the time and memory of the census behind it.

use std::{ops::RangeInclusive, time::Duration};

use anyhow::{Context as _, ensure};
use http::Method;
use tokio::{
    runtime::Builder,
    time::{Instant, sleep},
};
use wcdn_dev::{Cluster, Topology, standin::chain::FIRST_EPOCH};
use wcdn_tests::{client::Client, control_plane::Seat};

use super::check_file_count;
use crate::figures::{Figures, Unit, millis, quantile};

/// Targets: the response time of the forecast, and peak memory relative to a store with a tenth of the files.
const FORECAST_MS: f64 = 1_000.0;
const MEMORY_RATIO: f64 = 1.5;

/// The length of an epoch on mainnet, and a year in such epochs.
const EPOCH: Duration = Duration::from_secs(14 * 86_400);
const TERM: u32 = 26;

/// One year of expiries. A renewal starts at most half a term early, so none is due in the current epoch.
const END_EPOCHS: RangeInclusive<u32> = FIRST_EPOCH + TERM / 2 + 1..=FIRST_EPOCH + TERM / 2 + TERM;

const FORECAST_REQUESTS: usize = 20;

const CENSUS_TIMEOUT: Duration = Duration::from_secs(3_600);
const CENSUS_POLL: Duration = Duration::from_millis(100);

/// The results for one store.
struct Measurement {
    census_seconds: f64,
    peak_mib: f64,
    /// Response times in milliseconds.
    forecasts: Vec<f64>,
}

pub(crate) fn measure(files: u32) -> anyhow::Result<Vec<Figures>> {
    check_file_count(files)?;
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let empty = runtime.block_on(Box::pin(measure_store(0)))?;
    let small = runtime.block_on(Box::pin(measure_store(files / 10)))?;
    let mut large = runtime.block_on(Box::pin(measure_store(files)))?;

    let mut figures = Figures::new(format!(
        "forecast: renewal planning for {files} files, and its ratio to {}",
        files / 10
    ));
    let slowest = quantile(&mut large.forecasts, 1.0);
    figures.at_most("GET /api/v1/usage, slowest", slowest, FORECAST_MS, Unit::Millis);
    figures.note("GET /api/v1/usage, median", quantile(&mut large.forecasts, 0.5), Unit::Millis);
    figures.context("census, time", large.census_seconds, Unit::Seconds);
    let time_ratio = large.census_seconds / small.census_seconds;
    figures.context("census, time, ratio", time_ratio, Unit::Times);
    figures.context("census, peak memory growth", large.peak_mib - empty.peak_mib, Unit::MiB);
    figures.detail(format!("{:.1} MiB in the smaller store", small.peak_mib - empty.peak_mib));
    // Growth can be close to 0, where a ratio would be noise.
    let memory_ratio = large.peak_mib / small.peak_mib;
    figures.at_most("census, peak memory, ratio", memory_ratio, MEMORY_RATIO, Unit::Times);
    figures.detail(format!("{:.1} MiB and {:.1} MiB", large.peak_mib, small.peak_mib));
    Ok(vec![figures])
}

/// Seeds a database, and measures a new process on it. A process that had already taken a census would reuse its memory.
async fn measure_store(files: u32) -> anyhow::Result<Measurement> {
    let topology = Topology {
        regions: 0,
        control_plane: true,
        // More than one selects PostgreSQL.
        control_planes: 2,
        epoch_duration: EPOCH,
        ..Topology::for_tests()
    };
    let mut cluster = Box::pin(Cluster::start(&topology)).await?;
    if files > 0 {
        let plane = cluster.control_plane().context("the cluster has no control plane")?;
        plane.internals().seed_expiring_files(files, END_EPOCHS, TERM).await?;
    }
    let seat = Seat::take_over(&mut cluster).await;

    let started = Instant::now();
    let process = seat.start().await;
    // The metric is set after the census has been saved.
    while seat.metric("wcdn_storing_renewal_census_timestamp_seconds", "").await == 0.0 {
        ensure!(started.elapsed() < CENSUS_TIMEOUT, "no census within {CENSUS_TIMEOUT:?}");
        sleep(CENSUS_POLL).await;
    }
    let census_seconds = started.elapsed().as_secs_f64();
    let peak_mib = process.peak_memory() as f64 / f64::from(1 << 20);

    let forecasts = if files > 0 { time_forecasts(&seat).await? } else { Vec::new() };
    process.kill().await;
    cluster.stop().await;
    Ok(Measurement { census_seconds, peak_mib, forecasts })
}

async fn time_forecasts(seat: &Seat) -> anyhow::Result<Vec<f64>> {
    let client = Client::default();
    let url = format!("{}/usage", seat.api_url());
    let mut times = Vec::new();
    for _ in 0..FORECAST_REQUESTS {
        let started = Instant::now();
        let reply = client.request(Method::GET, &url).header("x-api-key", &seat.key).send().await;
        times.push(millis(started.elapsed()));
        ensure!(reply.status.is_success(), "the forecast failed: {reply:?}");
        let year_frost = reply.json()["renewals"]["yearFrost"].as_u64();
        ensure!(year_frost > Some(0), "the forecast is empty: {reply:?}");
    }
    Ok(times)
}
