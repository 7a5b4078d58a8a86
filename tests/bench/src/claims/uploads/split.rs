//! The cost and the control plane's memory for a split file, from its upload to its certification.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tokio::{
    runtime::Runtime,
    time::{Instant, sleep},
};
use wcdn_tests::{bytes, client::Client, uploader::Uploader};
use wcdn_walrus::Encoding;

use super::{
    huge,
    plane::{KEY, Plane, VAULT},
};
use crate::figures::{Figures, Unit};

const PART_MIB: usize = 100;

const CERTIFICATION_TIMEOUT: Duration = Duration::from_secs(900);

pub(crate) fn measure(runtime: &Runtime, mib: usize) -> anyhow::Result<Figures> {
    let plane = Plane::start_splitting(runtime, PART_MIB)?;
    let rest = Uploader { client: Client::default(), api: plane.api.clone(), key: KEY.to_owned() };
    let started = Instant::now();
    let upload = huge::send_to(&plane, mib)?;
    let file = runtime.block_on(certified(&rest, &format!("{VAULT}%2Fhuge")))?;
    let seconds = started.elapsed().as_secs_f64();
    let peak_mib = plane.process.resident("VmHWM:")?;
    let parts = file["parts"].as_array().context("the file was not split")?.len();

    // The publisher rejects the file as one blob, so a small blob supplies the price of an encoded MiB.
    let small = runtime.block_on(rest.upload_to(VAULT, "small", &bytes(1, 1_000)));
    let small = runtime.block_on(certified(&rest, &small))?;
    let ratio = cost_per_encoded_mib(&file)? / cost_per_encoded_mib(&small)?;

    let limit = PART_MIB + 1;
    let mut figures =
        Figures::new(format!("large-files: {mib} MiB, publisher limited to {limit} MiB"));
    figures.at_most("cost relative to one blob", ratio, 1.15, Unit::Times);
    figures.detail(format!("{parts} parts"));
    figures.at_most("peak memory of the control plane", peak_mib, 200.0, Unit::MiB);
    figures.note("time until the response", upload.seconds, Unit::Seconds);
    figures.note("time until certification", seconds, Unit::Seconds);
    Ok(figures)
}

/// Waits until a file is certified, and returns it.
pub(crate) async fn certified(rest: &Uploader, id: &str) -> anyhow::Result<Value> {
    let deadline = Instant::now() + CERTIFICATION_TIMEOUT;
    loop {
        let file = rest.file(id).await;
        if file["status"] == "certified" {
            return Ok(file);
        }
        let is_pending = file["status"] != "failed" && Instant::now() < deadline;
        ensure!(is_pending, "the file was not stored: {}", file["problem"]);
        sleep(Duration::from_millis(500)).await;
    }
}

/// Divides a file's cost by the encoded size that it would have as one blob.
fn cost_per_encoded_mib(file: &Value) -> anyhow::Result<f64> {
    let size = file["size"].as_u64().context("the file has no size")?;
    let cost =
        file["costFrost"].as_f64().filter(|cost| *cost > 0.0).context("the file has no cost")?;
    Ok(cost / Encoding::PUBLIC.encoded_len(size)?.div_ceil(1 << 20) as f64)
}
