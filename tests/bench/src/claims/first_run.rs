//! CPU time of `make run` and `make build` in a clean clone, compared with an earlier commit.

use std::{
    fs,
    io::{self, Read, Write},
    net::{TcpListener, TcpStream},
    panic::catch_unwind,
    path::Path,
    process::Command,
    time::Duration,
};

use anyhow::{Context, anyhow, ensure};
use tempfile::TempDir;
use tokio::time::Instant;

use super::proof;
use crate::{
    cpu,
    figures::{Figures, Unit},
    process::{self, Process},
};

/// The commit that the targets are relative to.
pub(crate) const BASELINE: &str = "7123ac25";

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The first edge of `wcdn-dev`, whose ports are fixed.
const EDGE: &str = "127.0.0.1:4510";

const TIMEOUT: Duration = Duration::from_secs(3_600);

pub(crate) fn measure(baseline: &str) -> anyhow::Result<Vec<Figures>> {
    let old = Checkout::new(baseline)?;
    // HEAD is built first, because it is more likely to fail.
    let now = run_cpu_seconds(Checkout::new("HEAD")?)?;
    let before = run_cpu_seconds(old)?;
    let mut figures =
        Figures::new("first-run: `make run` in a clean clone, until its first response");
    figures.at_most(format!("CPU time, relative to {baseline}"), now / before, 0.8, Unit::Times);
    figures.detail(format!("{now:.0} s and {before:.0} s"));
    Ok(vec![figures])
}

/// Compares the CPU time of `make build`, and then the two edges that it built.
pub(crate) fn measure_build(baseline: &str) -> anyhow::Result<Vec<Figures>> {
    let edges = tempfile::tempdir()?;
    // This copy is kept for `proof --baseline-edge`.
    let old_edge = std::env::current_exe()?.with_file_name("wcdn-node-baseline");
    let new_edge = edges.path().join("current");
    let old = Checkout::new(baseline)?;
    let now = build_cpu_seconds(Checkout::new("HEAD")?, &new_edge)?;
    let before = build_cpu_seconds(old, &old_edge)?;
    let mut figures = Figures::new("build: `make build` in a clean clone");
    figures.at_most(format!("CPU time, relative to {baseline}"), now / before, 0.7, Unit::Times);
    figures.detail(format!("{now:.0} s and {before:.0} s"));
    // A failure here must not discard the result of two long builds.
    let misses = catch_unwind(|| proof::baseline::compare(&old_edge, &new_edge, false))
        .unwrap_or_else(|_| Err(anyhow!("the comparison panicked")))
        .unwrap_or_else(|error| Figures::failed("build: verified misses", &error));
    Ok(vec![figures, misses])
}

/// A clean clone, which is deleted with its build when dropped.
struct Checkout {
    folder: TempDir,
    commit: String,
}

impl Checkout {
    fn new(commit: &str) -> anyhow::Result<Self> {
        let folder = tempfile::tempdir()?;
        let clone = folder.path();
        run(clone, "git", &["clone", "--shared", REPOSITORY, "."])?;
        run(clone, "git", &["checkout", "--detach", commit])?;
        // Otherwise, only the first commit would pay for the downloads that both need.
        run(clone, "cargo", &["fetch", "--locked"])?;
        Ok(Self { folder, commit: commit.to_owned() })
    }

    fn make(&self, goal: &str) -> Command {
        let clone = self.folder.path();
        let mut command = Command::new("make");
        command.arg(goal).current_dir(clone);
        // The build must inherit neither a cache nor the arguments of `make bench`.
        command.env("CARGO_TARGET_DIR", clone.join("target")).env("RUSTC_WRAPPER", "");
        command.env_remove("MAKEFLAGS").env_remove("ARGS");
        command
    }
}

impl Drop for Checkout {
    fn drop(&mut self) {
        // The background build of `make run` still writes for a moment after `make` exits.
        let clone = self.folder.path();
        let what = format!("{} is deleted", clone.display());
        if let Err(error) = process::wait_until(&what, || fs::remove_dir_all(clone).is_ok()) {
            eprintln!("{error}");
        }
    }
}

/// Runs `make build`, and keeps only its `wcdn-node`, as the file `edge`.
fn build_cpu_seconds(checkout: Checkout, edge: &Path) -> anyhow::Result<f64> {
    let commit = &checkout.commit;
    let (_, before) = cpu::of_this_and_ended()?;
    let status = checkout.make("build").stdout(io::stderr()).status()?;
    ensure!(status.success(), "`make build` failed at {commit}");
    let (_, after) = cpu::of_this_and_ended()?;
    eprintln!("build: {commit} used {:.0} CPU-seconds", after - before);
    fs::copy(checkout.folder.path().join("target/release/wcdn-node"), edge)?;
    Ok(after - before)
}

fn run_cpu_seconds(checkout: Checkout) -> anyhow::Result<f64> {
    drop(TcpListener::bind(EDGE).with_context(|| format!("{EDGE} is in use; stop wcdn-dev"))?);
    let commit = &checkout.commit;
    let mut make = Process::start(&mut checkout.make("run"))?;
    let started = Instant::now();
    while probe().is_err() {
        ensure!(!make.has_ended(), "`make run` failed at {commit}");
        ensure!(started.elapsed() < TIMEOUT, "`make run` timed out at {commit}");
        process::pause(Duration::from_millis(200));
    }
    Ok(cpu::of_tree_and_ended(make.pid()))
}

fn probe() -> io::Result<()> {
    let mut stream = TcpStream::connect(EDGE)?;
    stream.set_read_timeout(Some(Duration::from_secs(5)))?;
    stream.write_all(b"GET / HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n")?;
    stream.read_exact(&mut [0])
}

fn run(folder: &Path, program: &str, arguments: &[&str]) -> anyhow::Result<()> {
    let output = Command::new(program).args(arguments).current_dir(folder).output()?;
    ensure!(output.status.success(), "{program}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}
