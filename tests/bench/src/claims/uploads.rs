//! Uploads: a large one beside the bare publisher, many at once, by tus beside the server of its makers, and one that no memory
//! should hold.

pub(super) mod huge;
pub(super) mod plane;
pub(super) mod split;
mod tus;

use std::time::Duration;

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::future::join_all;
use http::{Method, StatusCode};
use tokio::{
    runtime::{Builder, Runtime},
    time::{Instant, sleep, timeout},
};
use wcdn_tests::{bytes, client::Client};

use self::{
    plane::{KEY, Plane, VAULT},
    tus::Reference,
};
use crate::figures::{Figures, Unit, millis, quantile};

/// Target for the time of an upload, relative to the publisher's.
const OF_PUBLISHER: f64 = 1.15;

/// Uploads at once, and how much memory they may take together, in MiB: half of what they are.
const AT_ONCE: usize = 200;
const MEMORY: f64 = 100.0;

/// How long Walrus may take for all that was uploaded.
const PATIENCE: Duration = Duration::from_secs(300);

const MIB: usize = 1 << 20;

/// `vault` and `filename`, as tus has them.
const METADATA: &str = "vault YmVuY2g=,filename dHVz";

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let (size, rounds) = if is_quick { (20 * MIB, 1) } else { (100 * MIB, 5) };
    let plane = Plane::start(&runtime)?;
    Ok(vec![
        large(&runtime, &plane, size, rounds)?,
        many(&runtime, &plane)?,
        by_tus(&runtime, &plane, size, rounds)?,
        huge::measure(&runtime, if is_quick { 200 } else { plane::LARGEST / MIB })?,
    ])
}

/// A file in a form with its vault.
pub(super) fn form(vault: &str, name: &str, content: &[u8]) -> Bytes {
    let part = |disposition: &str, content: &[u8]| {
        let head = format!("--frontier\r\ncontent-disposition: form-data; {disposition}\r\n\r\n");
        [head.as_bytes(), content, b"\r\n"].concat()
    };
    let vault = part("name=\"vault\"", vault.as_bytes());
    let file = part(&format!("name=\"file\"; filename=\"{name}\""), content);
    [&vault[..], &file[..], b"--frontier--\r\n"].concat().into()
}

async fn upload(client: &Client, plane: &Plane, form: Bytes) -> StatusCode {
    let asking = client.request(Method::POST, &format!("{}/files", plane.api));
    let asking = asking.header("content-type", "multipart/form-data; boundary=frontier");
    asking.header("x-api-key", KEY).body(form).send().await.status
}

/// Whatever goes on by itself would be in the way of what is measured next.
async fn until_idle(plane: &Plane) -> anyhow::Result<()> {
    let waiting = timeout(PATIENCE, async {
        while !plane.is_idle().await {
            sleep(Duration::from_millis(100)).await;
        }
    });
    waiting.await.context("timed out waiting for the uploads to reach Walrus")
}

fn large(runtime: &Runtime, plane: &Plane, size: usize, rounds: u64) -> anyhow::Result<Figures> {
    let (client, mut bare, mut ours) = (Client::default(), Vec::new(), Vec::new());
    for round in 0..rounds {
        // Never the same: what Walrus has costs nothing.
        let (first, second) = (bytes(2 * round + 1, size), bytes(2 * round + 2, size));
        let form = form(VAULT, "large", &second);
        runtime.block_on(async {
            let began = Instant::now();
            let url = format!("{}/v1/blobs", plane.publisher);
            let stored = client.request(Method::PUT, &url).body(first).send().await.status;
            bare.push(began.elapsed().as_secs_f64());
            let began = Instant::now();
            let taken = upload(&client, plane, form).await;
            ours.push(began.elapsed().as_secs_f64());
            ensure!(
                stored.is_success() && taken.is_success(),
                "an upload failed: publisher {stored}, control plane {taken}"
            );
            until_idle(plane).await
        })?;
    }
    let (bare, ours) = (quantile(&mut bare, 0.5), quantile(&mut ours, 0.5));
    let mut figures = Figures::new(format!("uploads: one {} MiB file", size / MIB));
    figures.note("direct to the publisher, until stored", bare, Unit::Seconds);
    figures.note("to the control plane, until the blob ID is returned", ours, Unit::Seconds);
    figures.at_most(
        "control plane time, relative to the publisher",
        ours / bare,
        OF_PUBLISHER,
        Unit::Times,
    );
    Ok(figures)
}

fn many(runtime: &Runtime, plane: &Plane) -> anyhow::Result<Figures> {
    let form = |n: usize| form(VAULT, &format!("many/{n}"), &bytes(1_000 + n as u64, MIB));
    let forms: Vec<_> = (0..AT_ONCE).map(form).collect();
    let client = Client::default();
    plane.process.forget_peak()?;
    let (before, began) = (plane.process.resident("VmRSS:")?, Instant::now());
    let uploads = join_all(forms.into_iter().map(|form| upload(&client, plane, form)));
    let answers = runtime.block_on(uploads);
    let took = began.elapsed().as_secs_f64();
    let most = plane.process.resident("VmHWM:")?;
    let refused = answers.iter().filter(|status| !status.is_success()).count();
    ensure!(refused == 0, "{refused} of {AT_ONCE} concurrent uploads failed");
    let mut figures = Figures::new(format!("uploads: {AT_ONCE} concurrent 1 MiB files"));
    figures.at_most("memory growth", most - before, MEMORY, Unit::MiB);
    figures.note("time until the last response", took, Unit::Seconds);
    runtime.block_on(until_idle(plane))?;
    Ok(figures)
}

fn by_tus(runtime: &Runtime, plane: &Plane, size: usize, rounds: u64) -> anyhow::Result<Figures> {
    let reference = Reference::start()?;
    let syncing = Reference::start_syncing()?;
    // The syncing peer goes first, so that it does not wait for the writes of the others.
    let endpoints =
        [syncing.endpoint.clone(), reference.endpoint.clone(), format!("{}/uploads", plane.api)];
    // Of each: all of it, what comes before the last request, and that one.
    let mut measured = [(); 3].map(|()| [Vec::new(), Vec::new(), Vec::new()]);
    for round in 0..rounds {
        let content = bytes(10_000 + round, size);
        for (endpoint, [whole, before, last]) in endpoints.iter().zip(&mut measured) {
            let began = Instant::now();
            let (last_began, at) = runtime.block_on(tus::upload(endpoint, METADATA, &content))?;
            whole.push((size / MIB) as f64 / began.elapsed().as_secs_f64());
            before.push((at / MIB) as f64 / (last_began - began).as_secs_f64());
            last.push(millis(last_began.elapsed()));
        }
        runtime.block_on(until_idle(plane))?;
    }
    let [[synced, ..], [reference, reference_before, reference_last], [ours, before, last]] =
        measured.map(|each| each.map(|mut values| quantile(&mut values, 0.5)));
    let mut figures =
        Figures::new(format!("uploads: {} MiB over tus, 8 MiB per request", size / MIB));
    figures.context("MiB uploaded", ours, Unit::PerSecond);
    figures.detail(format!("@tus/server {reference:.0}/s, or {synced:.0}/s with syncing"));
    figures.context("MiB uploaded, excluding the last request", before, Unit::PerSecond);
    figures.detail(format!("@tus/server {reference_before:.0}/s"));
    figures.context("last request, including the blob ID", last, Unit::Millis);
    figures.detail(format!("@tus/server {reference_last:.0} ms, without a blob ID"));
    Ok(figures)
}
