//! Backups of a large SQLite store to a directory: the cost of a snapshot to requests, and the time to recover.

mod seed;

use std::{
    fs::{self, File},
    io,
    path::Path,
    sync::Arc,
    time::Duration,
};

use anyhow::ensure;
use serde_json::json;
use sqlx::{ConnectOptions as _, Connection as _, sqlite::SqliteConnectOptions};
use tokio::{
    runtime::Builder,
    task::JoinSet,
    time::{Instant, interval, sleep},
};
use wcdn_proto::Span;
use wcdn_tests::{
    backups::{Deployment, RECOVER},
    storm::any_blob,
};

use crate::{
    figures::{Figures, Unit, millis, quantile},
    process::{forget_peak, resident},
};

/// Files in the store, in a full run and in a quick one.
pub(crate) const FILES: u32 = 1_000_000;
pub(crate) const QUICK_FILES: u32 = 20_000;

/// Targets: p99 relative to idle, memory growth, and recovery time relative to a download and an integrity check.
const LATENCY_RATIO: f64 = 1.5;
const MEMORY_GROWTH_MIB: f64 = 64.0;
const RECOVERY_RATIO: f64 = 3.0;

/// Interval between requests. Uploads and purges alternate.
const REQUEST_INTERVAL: Duration = Duration::from_millis(20);
const WARM_UP: Duration = Duration::from_secs(3);

/// Number of idle samples. The lowest p99 counts, because one stall in the baseline would hide the cost of the snapshot.
const IDLE_SAMPLES: u32 = 3;

/// The control plane repeats its first census after this multiple of its duration, and then every ten minutes.
const CENSUS_PAUSE_FACTOR: u32 = 20;

const POLL: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_secs(1_800);

/// Milliseconds from the scheduled start of each request, so that a stall counts for every request that it delays.
struct Latencies {
    uploads: Vec<f64>,
    purges: Vec<f64>,
}

/// The p99 latencies without a snapshot, in milliseconds.
struct IdleP99 {
    upload: f64,
    purge: f64,
}

pub(crate) fn measure(files: u32, is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    ensure!(files > 0, "--files is 0; use at least 1");
    let idle_time = Duration::from_secs(if is_quick { 3 } else { 20 });
    Builder::new_multi_thread().enable_all().build()?.block_on(Box::pin(async {
        let mut figures =
            Figures::new(format!("backups: snapshot and recovery of {files} files on SQLite"));
        let mut deployment = Box::pin(Deployment::create(|topology| {
            // The first snapshot waits for a catalog round.
            topology.control.backup.catalog_interval = Span::secs(5);
        }))
        .await;
        deployment.start().await;
        deployment.api().has_vault(json!({"name": "photos", "renew": true})).await;
        deployment.kill().await;
        seed::add_files(&deployment.seat.store(), files).await?;
        figures.context(
            "database",
            mebibytes(fs::metadata(deployment.seat.store())?.len()),
            Unit::MiB,
        );

        deployment.start().await;
        let idle = measure_idle(&deployment, idle_time).await?;
        measure_snapshot(&deployment, idle, &mut figures).await?;
        deployment.wait_until_backed_up().await;
        deployment.destroy().await;
        measure_recovery(&deployment, files, &mut figures).await?;
        Ok(vec![figures])
    }))
}

/// Times requests after the startup jobs, and before backups are enabled.
async fn measure_idle(deployment: &Deployment, time: Duration) -> anyhow::Result<IdleP99> {
    let started = Instant::now();
    for job in ["census", "round"] {
        wait_until(job, async || Ok(last_renewal_job(deployment, job).await > 0.0)).await?;
    }
    // Wait for the second census too, unless it starts well after the measurement.
    let census_time = started.elapsed();
    if census_time * CENSUS_PAUSE_FACTOR < 2 * (WARM_UP + time * IDLE_SAMPLES) {
        sleep(census_time * (CENSUS_PAUSE_FACTOR + 2)).await;
    }
    deployment.operator().sees(1).await;
    time_requests(deployment, sleep(WARM_UP)).await;
    let mut lowest = IdleP99 { upload: f64::INFINITY, purge: f64::INFINITY };
    for _ in 0..IDLE_SAMPLES {
        let (mut sample, ()) = time_requests(deployment, sleep(time)).await;
        lowest.upload = lowest.upload.min(quantile(&mut sample.uploads, 0.99));
        lowest.purge = lowest.purge.min(quantile(&mut sample.purges, 0.99));
    }
    Ok(lowest)
}

/// Enables backups, and times requests until the first snapshot is stored and verified.
async fn measure_snapshot(
    deployment: &Deployment,
    idle: IdleP99,
    figures: &mut Figures,
) -> anyhow::Result<()> {
    let store = deployment.open_store().await;
    let progress = async || {
        let state = store.backup_state().await?;
        ensure!(
            state.catalog_problem.is_empty() && state.snapshot_problem.is_empty(),
            "the backup failed: {state:?}"
        );
        anyhow::Ok(state)
    };
    let census = last_renewal_job(deployment, "census").await;
    let pid = deployment.process().pid();
    forget_peak(pid)?;
    let idle_mib = resident(pid, "VmRSS:")?;

    deployment.run("recovery-file recovery.txt", 0).await;
    wait_until("catalog", async || Ok(progress().await?.catalog_at_ms > 0)).await?;
    let started = Instant::now();
    let snapshot = wait_until("snapshot", async || Ok(progress().await?.snapshot_at_ms > 0));
    let (busy, result) = time_requests(deployment, Box::pin(snapshot)).await;
    result?;
    figures.context("snapshot", started.elapsed().as_secs_f64(), Unit::Seconds);
    if last_renewal_job(deployment, "census").await != census {
        figures.detail("a renewal census also ran".to_owned());
    }
    store.close().await;

    for (what, idle_p99, mut busy) in
        [("upload", idle.upload, busy.uploads), ("purge", idle.purge, busy.purges)]
    {
        ensure!(!busy.is_empty(), "the snapshot was too short to measure; raise --files");
        let busy_p99 = quantile(&mut busy, 0.99);
        let label = format!("{what} p99 during the snapshot, relative to idle");
        figures.at_most(label, busy_p99 / idle_p99, LATENCY_RATIO, Unit::Times);
        figures.detail(format!(
            "{busy_p99:.1} ms over {} requests; idle {idle_p99:.1} ms",
            busy.len()
        ));
    }
    let growth = resident(pid, "VmHWM:")? - idle_mib;
    figures.at_most("memory growth during the snapshot", growth, MEMORY_GROWTH_MIB, Unit::MiB);
    figures.detail(format!("idle {idle_mib:.1} MiB"));
    Ok(())
}

/// Times `recover` on an empty directory. Its baseline includes no time for decryption, decompression or writing.
async fn measure_recovery(
    deployment: &Deployment,
    files: u32,
    figures: &mut Figures,
) -> anyhow::Result<()> {
    let started = Instant::now();
    let report = deployment.run(RECOVER, 0).await;
    let recovery = started.elapsed().as_secs_f64();
    ensure!(!report.contains("Problems"), "{report}");

    let started = Instant::now();
    let mut bytes = 0;
    for object in deployment.files_in("backups") {
        bytes += io::copy(&mut File::open(object)?, &mut io::sink())?;
    }
    let download = started.elapsed().as_secs_f64();
    let check = time_integrity_check(&deployment.seat.store(), files).await?;
    figures.context("backup", mebibytes(bytes), Unit::MiB);
    let label = "recovery, relative to download and integrity check";
    figures.at_most(label, recovery / (download + check), RECOVERY_RATIO, Unit::Times);
    figures.detail(format!("{recovery:.1} s; download {download:.1} s, check {check:.1} s"));
    Ok(())
}

/// Returns the seconds that the check takes with SQLite's defaults. Fails unless the timed uploads were recovered too.
async fn time_integrity_check(database: &Path, seeded_files: u32) -> anyhow::Result<f64> {
    let mut connection = SqliteConnectOptions::new()
        .filename(database)
        .disable_statement_logging()
        .connect()
        .await?;
    let started = Instant::now();
    let result: String =
        sqlx::query_scalar("PRAGMA integrity_check").fetch_one(&mut connection).await?;
    let seconds = started.elapsed().as_secs_f64();
    ensure!(result == "ok", "the recovered database is corrupt: {result}");
    let files: i64 =
        sqlx::query_scalar("SELECT COUNT(*) FROM files").fetch_one(&mut connection).await?;
    ensure!(files > i64::from(seeded_files), "only {files} files were recovered");
    connection.close().await?;
    Ok(seconds)
}

/// Sends uploads of about 10 KiB, and purges with receipts, at a fixed rate until `phase` ends.
async fn time_requests<T>(
    deployment: &Deployment,
    phase: impl Future<Output = T>,
) -> (Latencies, T) {
    let api = Arc::new(deployment.api());
    let operator = deployment.operator();
    let mut uploads = JoinSet::new();
    let mut purges = JoinSet::new();
    let sending = async {
        let mut ticks = interval(REQUEST_INTERVAL);
        loop {
            let api = Arc::clone(&api);
            let name = any_blob().to_string();
            let content = bytes::Bytes::from(name.repeat(240));
            let due = ticks.tick().await;
            uploads.spawn(async move {
                api.upload(&name, &content).await;
                millis(due.elapsed())
            });
            let operator = operator.clone();
            let due = ticks.tick().await;
            purges.spawn(async move {
                operator.purge(&[any_blob()]).await;
                millis(due.elapsed())
            });
        }
    };
    let output = tokio::select! {
        () = sending => unreachable!("the loop has no end"),
        output = phase => output,
    };
    (Latencies { uploads: uploads.join_all().await, purges: purges.join_all().await }, output)
}

/// Returns the Unix time at which the last finished "census" or "round" began, or 0.
async fn last_renewal_job(deployment: &Deployment, job: &str) -> f64 {
    deployment.seat.metric(&format!("wcdn_storing_renewal_{job}_timestamp_seconds"), "").await
}

async fn wait_until(
    job: &str,
    is_done: impl AsyncFn() -> anyhow::Result<bool>,
) -> anyhow::Result<()> {
    let started = Instant::now();
    while !is_done().await? {
        ensure!(started.elapsed() < TIMEOUT, "the first {job} did not finish within {TIMEOUT:?}");
        sleep(POLL).await;
    }
    Ok(())
}

fn mebibytes(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}
