//! Purge receipts from 1,000 edges in 20 regions, on simulated time.
//!
//! Membership, both gossip state machines and the receipt tracker are the production code. Sockets,
//! encryption, sessions and disks are omitted, and computation takes no simulated time.

mod control_plane;
mod edge;
mod fleet;
mod geography;
mod member;
mod network;

use std::{
    env, fs,
    process::{self, Command},
    time::Duration,
};

use anyhow::{Context, ensure};
use tokio::{
    runtime::Builder,
    time::{Instant, sleep},
};

use self::fleet::Fleet;
use crate::{
    cpu,
    figures::{Figures, Unit, quantile},
    process::resident,
};

const EDGES: u16 = 1_000;
const QUICK_EDGES: u16 = 100;

/// Purges in each phase.
const PURGES: u32 = 100;

const TARGET_MS: f64 = 1_000.0;

/// Time from the first purge until membership traffic reflects the purges.
const WARMUP: Duration = Duration::from_secs(3);

/// Runs the simulation in a child process that has a simulated clock.
pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let folder = tempfile::tempdir()?;
    fs::write(folder.path().join("clock.c"), include_str!("large_fleet/clock.c"))?;
    let compiled = Command::new("cc")
        .args(["-shared", "-fPIC", "-O2", "-o", "clock.so", "clock.c"])
        .current_dir(folder.path())
        .status()
        .context("cannot run cc; install a C compiler")?;
    ensure!(compiled.success(), "cannot compile the simulated clock: {compiled}");

    let edges = if is_quick { QUICK_EDGES } else { EDGES };
    let output = Command::new(env::current_exe()?)
        .args(["simulate-fleet", &edges.to_string()])
        .env("LD_PRELOAD", folder.path().join("clock.so"))
        .output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "the simulation failed with {}: {errors}", output.status);
    Ok(vec![serde_json::from_slice(&output.stdout)?])
}

/// Runs the simulation in this process, and prints its figures as JSON.
pub(crate) fn simulate(edges: u16) -> anyhow::Result<()> {
    let started = Instant::now();
    // With I/O enabled, the runtime waits in `epoll_wait`, where the simulated clock advances.
    let runtime = Builder::new_current_thread().enable_all().build()?;
    ensure!(started.elapsed().is_zero(), "the simulated clock is not loaded");
    let figures = runtime.block_on(run(edges))?;
    println!("{}", serde_json::to_string(&figures)?);
    Ok(())
}

async fn run(edges: u16) -> anyhow::Result<Figures> {
    let title = format!("large-fleet: {edges} simulated edges in 20 regions, 1 % loss");
    let mut figures = Figures::new(title);
    let fleet = Fleet::start(edges).await?;

    let (latencies, ()) = tokio::join!(
        fleet.purge(PURGES, Duration::from_millis(50)),
        add_membership_cost(&mut figures, &fleet, edges),
    );
    add_latency(&mut figures, "20 purges per second", latencies?);

    // A single purge is the slower case, because no later Ack replaces a lost one. Simulating
    // membership for all of this phase would take many minutes.
    fleet.stop_membership.cancel();
    let latencies = fleet.purge(PURGES, Duration::from_secs(1)).await?;
    add_latency(&mut figures, "single purges, fixed membership", latencies);

    figures.note("peak memory of the simulation", resident(process::id(), "VmHWM:")?, Unit::MiB);
    Ok(figures)
}

/// Adds the latency rows of a phase, with the p99 last.
fn add_latency(figures: &mut Figures, phase: &str, mut latencies: Vec<f64>) {
    figures.note(format!("{phase}: receipt p50"), quantile(&mut latencies, 0.5), Unit::Millis);
    figures.note(format!("{phase}: receipt max"), quantile(&mut latencies, 1.0), Unit::Millis);
    let p99 = quantile(&mut latencies, 0.99);
    figures.at_most(format!("{phase}: receipt p99"), p99, TARGET_MS, Unit::Millis);
}

/// Measures two rounds of membership after the warmup.
async fn add_membership_cost(figures: &mut Figures, fleet: &Fleet, edges: u16) {
    sleep(WARMUP).await;
    fleet.network.take_traffic();
    let cpu_before = cpu::of_tree(process::id());
    let period = Duration::from_secs(2);
    sleep(period).await;
    let cpu_used = cpu::of_tree(process::id()) - cpu_before;
    let traffic = fleet.network.take_traffic();

    let edge_seconds = f64::from(edges) * period.as_secs_f64();
    let rate = traffic.bytes as f64 / 1e3 / edge_seconds;
    let lost = traffic.lost_messages as f64 / traffic.messages as f64;
    figures.context("membership traffic sent per edge", rate, Unit::KilobytesPerSecond);
    figures.note("membership messages lost", lost * 100.0, Unit::Percent);
    figures.note("bytes in the member digest", traffic.digest_bytes as f64, Unit::Count);
    figures.note("running members presumed dead", fleet.presumed_dead() * 100.0, Unit::Percent);
    figures.note(
        "CPU per edge, with network simulation",
        cpu_used / edge_seconds * 100.0,
        Unit::Percent,
    );
}
