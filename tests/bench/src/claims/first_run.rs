//! CPU time of `make run` in a clean clone until its first response, compared with an earlier commit.

use std::{
    io::{self, Read, Write},
    net::{TcpListener, TcpStream},
    path::Path,
    process::Command,
    time::Duration,
};

use anyhow::{Context, ensure};
use tokio::time::Instant;

use crate::{
    cpu,
    figures::{Figures, Unit},
    process::{self, Process},
};

/// The last release without image resizing.
pub(crate) const BASELINE: &str = "b025ecab";

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The first edge of `wcdn-dev`, whose ports are fixed.
const EDGE: &str = "127.0.0.1:4510";

const TIMEOUT: Duration = Duration::from_secs(3_600);

pub(crate) fn measure(baseline: &str) -> anyhow::Result<Vec<Figures>> {
    let before = cpu_seconds(baseline)?;
    let now = cpu_seconds("HEAD")?;
    let mut figures =
        Figures::new("first-run: `make run` in a clean clone, until its first response");
    figures.at_most(format!("CPU time, relative to {baseline}"), now / before, 1.05, Unit::Times);
    figures.detail(format!("{now:.0} s and {before:.0} s"));
    Ok(vec![figures])
}

fn cpu_seconds(commit: &str) -> anyhow::Result<f64> {
    drop(TcpListener::bind(EDGE).with_context(|| format!("{EDGE} is in use; stop wcdn-dev"))?);
    let folder = tempfile::tempdir()?;
    let clone = folder.path();
    run(clone, "git", &["clone", "--shared", REPOSITORY, "."])?;
    run(clone, "git", &["checkout", "--detach", commit])?;
    // Otherwise, only the first commit would pay for the downloads that both need.
    run(clone, "cargo", &["fetch", "--locked"])?;

    let mut command = Command::new("make");
    command.arg("run").current_dir(clone);
    // The build must inherit neither a cache nor the arguments of `make bench`.
    command.env("CARGO_TARGET_DIR", clone.join("target")).env("RUSTC_WRAPPER", "");
    command.env_remove("MAKEFLAGS").env_remove("ARGS");
    let mut make = Process::start(&mut command)?;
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
