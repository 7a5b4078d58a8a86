//! The load generator h2load, which speaks HTTP/2, and what it says.

use std::{process::Command, time::Duration};

use anyhow::{Context, ensure};

use crate::target::Door;

/// Connections, and requests at once on each of them.
const CONNECTIONS: u32 = 16;
const STREAMS: u32 = 8;

/// What one run measured. It tells no percentiles of latency.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Load {
    pub(crate) requests: u64,
    pub(crate) per_second: f64,
}

/// Runs h2load over HTTP/2 for `time`.
pub(crate) fn run(url: &str, time: Duration) -> anyhow::Result<Load> {
    let mut command = command();
    command.args(["-c", &CONNECTIONS.to_string(), "-m", &STREAMS.to_string()]);
    read(command.arg(format!("-D{}ms", time.as_millis())).arg(url))
}

/// Requests `urls` in turn on one connection, until `count` responses are complete.
pub(crate) fn fetch(urls: &[String], door: Door, count: usize) -> anyhow::Result<()> {
    let mut command = command();
    command.arg(if door.is_http2() { format!("-m{STREAMS}") } else { "--h1".to_owned() });
    let load = read(command.args(["-n", &count.to_string()]).args(urls))?;
    ensure!(load.requests == count as u64, "{} of {count} requests completed", load.requests);
    Ok(())
}

/// Returns a command that runs on CPU 1, with the same cipher suite as wrk.
fn command() -> Command {
    let mut command = Command::new("taskset");
    command.args(["-c", "1", "h2load", "-t", "1", "--tls13-ciphers=TLS_AES_128_GCM_SHA256"]);
    command
}

fn read(command: &mut Command) -> anyhow::Result<Load> {
    let output = command.output().context("cannot run h2load; `make bench` installs it")?;
    let text = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "h2load failed: {}", String::from_utf8_lossy(&output.stderr));
    parse(&text).with_context(|| format!("the server returned errors:\n{text}"))
}

/// Nothing where a single request failed, other statuses than those of success included.
fn parse(text: &str) -> Option<Load> {
    let line = |label: &str| text.lines().find_map(|line| line.strip_prefix(label));
    let finished = line("finished in ")?.split(", ").nth(1)?;
    let per_second = finished.strip_suffix(" req/s")?.parse().ok()?;
    let counts = line("requests: ")?;
    let count = |what: &str| {
        let mut all = counts.split(", ").filter_map(|count| count.split_once(' '));
        all.find_map(|(number, name)| (name == what).then(|| number.parse::<u64>().ok()))?
    };
    let (done, succeeded) = (count("done")?, count("succeeded")?);
    (done == succeeded && done > 0).then_some(Load { requests: succeeded, per_second })
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "Stopped all clients for thread #0\n\n\
        finished in 1.00s, 15438.00 req/s, 197.24KB/s\n\
        requests: 15438 total, 15566 started, 15438 done, 15438 succeeded, 0 failed, 0 errored, \
        0 timeout\nstatus codes: 15438 2xx, 0 3xx, 0 4xx, 0 5xx\n";

    #[test]
    fn the_output_of_h2load_is_understood() {
        let expected = Load { requests: 15_438, per_second: 15_438.0 };
        assert_eq!(parse(TEXT), Some(expected));
        assert_eq!(parse("connection refused"), None);
    }

    #[test]
    fn run_with_errors_is_rejected() {
        let text = TEXT.replace("15438 succeeded, 0 failed", "15437 succeeded, 1 failed");
        assert_eq!(parse(&text), None);
    }
}
