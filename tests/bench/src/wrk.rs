//! The load generator wrk, and what it says.

use std::{
    fs,
    path::Path,
    process::{Command, Output, Stdio},
    time::Duration,
};

use anyhow::{Context, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde::Serialize;

use crate::process::{pause, wait_until};

/// What one run of wrk measured.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub(crate) struct Load {
    pub(crate) requests: u64,
    /// Bytes received, including incomplete responses.
    pub(crate) bytes: f64,
    pub(crate) per_second: f64,
    pub(crate) p50_ms: f64,
    pub(crate) p99_ms: f64,
}

/// Runs wrk on processor 1 against a URL.
pub(crate) fn run(url: &str, connections: u32, seconds: u32) -> anyhow::Result<Load> {
    run_on(1, url, connections, seconds)
}

/// Runs wrk on processor 1 with extra request headers. To replace wrk's own, spell `Host` with a capital.
pub(crate) fn run_with_headers(
    url: &str,
    headers: &[(&str, &str)],
    connections: u32,
    seconds: u32,
) -> anyhow::Result<Load> {
    let mut command = command(1, connections, seconds);
    for (name, value) in headers {
        command.arg("-H").arg(format!("{name}: {value}"));
    }
    read(&mut command, url)
}

/// The same on another processor.
pub(crate) fn run_on(
    processor: usize,
    url: &str,
    connections: u32,
    seconds: u32,
) -> anyhow::Result<Load> {
    read(&mut command(processor, connections, seconds), url)
}

/// The same on processor 1 with one more header, and what OpenSSL is to read first.
pub(crate) fn run_with(
    url: &str,
    header: Option<&str>,
    openssl: &Path,
    connections: u32,
    time: Duration,
) -> anyhow::Result<Load> {
    // wrk accepts only whole seconds. After SIGINT, it stops at its next 100 ms tick and prints its results.
    let mut command = command(1, connections, u32::try_from(time.as_secs())? + 1);
    command.env("OPENSSL_CONF", openssl);
    if let Some(header) = header {
        command.args(["-H", header]);
    }
    let child = command.arg(url).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let child = child.context("cannot run wrk; `make bench` installs it")?;
    // The signal would kill a process that has not installed its handler yet.
    let status = format!("/proc/{}/status", child.id());
    wait_until("wrk has started", || {
        fs::read_to_string(&status).is_ok_and(|it| handles_sigint(&it))
    })?;
    pause(time.saturating_sub(Duration::from_millis(50)));
    kill_process(Pid::from_child(&child), Signal::INT)?;
    results(&child.wait_with_output()?, url)
}

/// Checks the mask of caught signals in the text of `/proc/<pid>/status`. An exited process needs no handler.
fn handles_sigint(status: &str) -> bool {
    let mask = status
        .lines()
        .find_map(|line| u64::from_str_radix(line.strip_prefix("SigCgt:")?.trim(), 16).ok());
    status.contains("(zombie)") || mask.is_some_and(|mask| mask & 0b10 != 0)
}

fn command(processor: usize, connections: u32, seconds: u32) -> Command {
    let mut command = Command::new("taskset");
    command
        .args(["-c", &processor.to_string(), "wrk", "--latency", "-t1"])
        .arg(format!("-c{connections}"))
        .arg(format!("-d{seconds}s"));
    command
}

fn read(command: &mut Command, url: &str) -> anyhow::Result<Load> {
    let output = command.arg(url).output().context("cannot run wrk; `make bench` installs it")?;
    results(&output, url)
}

fn results(output: &Output, url: &str) -> anyhow::Result<Load> {
    let text = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "wrk failed: {}", String::from_utf8_lossy(&output.stderr));
    ensure!(!text.contains("Non-2xx"), "{url} returned errors:\n{text}");
    parse(&text).with_context(|| format!("cannot parse the output of wrk:\n{text}"))
}

fn parse(text: &str) -> Option<Load> {
    let after =
        |label: &str| text.lines().find_map(|line| line.trim().strip_prefix(label)).map(str::trim);
    let (requests, rest) = text.lines().find_map(|line| line.trim().split_once(" requests in "))?;
    Some(Load {
        requests: requests.parse().ok()?,
        bytes: bytes(rest.split_once(", ")?.1.strip_suffix("B read")?)?,
        per_second: after("Requests/sec:")?.parse().ok()?,
        p50_ms: millis(after("50%")?)?,
        p99_ms: millis(after("99%")?)?,
    })
}

fn bytes(text: &str) -> Option<f64> {
    let (number, power) = [("K", 1), ("M", 2), ("G", 3), ("", 0)]
        .into_iter()
        .find_map(|(prefix, power)| Some((text.strip_suffix(prefix)?, power)))?;
    Some(number.parse::<f64>().ok()? * 1_024_f64.powi(power))
}

fn millis(text: &str) -> Option<f64> {
    let (number, factor) = [("us", 1e-3), ("ms", 1.0), ("s", 1e3)]
        .into_iter()
        .find_map(|(unit, factor)| Some((text.strip_suffix(unit)?, factor)))?;
    Some(number.parse::<f64>().ok()? * factor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_output_of_wrk_is_understood() {
        let text = "Running 3s test @ http://127.0.0.1:1/x\n  1 threads and 64 connections\n\
            Thread Stats   Avg      Stdev     Max   +/- Stdev\n    Latency   600.00us  1ms 20ms 95%\n\
            Latency Distribution\n     50%  523.00us\n     75%  600.00us\n     90%  700.00us\n\
                 99%    1.19ms\n  316605 requests in 3.00s, 400.00MB read\n\
            Requests/sec: 105535.12\nTransfer/sec:    133.33MB\n";
        let expected = Load {
            requests: 316_605,
            bytes: 419_430_400.0,
            per_second: 105_535.12,
            p50_ms: 0.523,
            p99_ms: 1.19,
        };
        assert_eq!(parse(text), Some(expected));
        assert_eq!(parse("unable to connect"), None);
    }
}
