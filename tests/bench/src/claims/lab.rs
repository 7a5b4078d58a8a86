//! Python programs that measure over the lab's packet-level links, and print tables as JSON.

use std::{
    path::Path,
    process::{Command, Stdio},
};

use anyhow::{Context as _, ensure};
use serde::Deserialize;

use crate::{
    figures::{Figures, Rounds, Unit},
    process::{program, sibling},
};

/// Returns the command for a program below `tests/bench`, which runs this build's WCDN programs.
pub(super) fn command(script: &str) -> anyhow::Result<Command> {
    let simulator = sibling("wcdn-dev")?;
    let programs = simulator.parent().context("wcdn-dev has no parent directory")?;
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join(script);
    let mut command = Command::new(program("python3")?);
    command.arg("-B").arg(script).arg(programs).arg("--json");
    Ok(command)
}

/// Runs a [`command`] to its end, and returns its tables under the scenario's name.
pub(super) fn tables(scenario: &str, mut command: Command) -> anyhow::Result<Vec<Figures>> {
    let output = command.stderr(Stdio::inherit()).output()?;
    let text = String::from_utf8(output.stdout)?;
    let tables = text.lines().map(|line| parse_table(scenario, line));
    let tables = tables.collect::<anyhow::Result<Vec<_>>>()?;
    // A case that reports its own failure does not invalidate the others.
    let is_reported = tables.iter().any(|table| table.error.is_some());
    ensure!(output.status.success() || is_reported, "{scenario} failed with {}", output.status);
    Ok(tables)
}

/// One line of a program's output, as defined in `wide_area/measurement.py`.
#[derive(Debug, Deserialize)]
struct Table {
    title: String,
    rows: Vec<Row>,
    error: Option<String>,
}

#[derive(Debug, Deserialize)]
struct Row {
    what: String,
    /// The value of each round, or `None` if the round did not complete.
    rounds: Vec<Option<f64>>,
    unit: Unit,
    limit: Option<f64>,
    detail: String,
}

fn parse_table(scenario: &str, line: &str) -> anyhow::Result<Figures> {
    let table: Table =
        serde_json::from_str(line).with_context(|| format!("invalid table: {line}"))?;
    let mut figures = Figures::new(format!("{scenario}: {}", table.title));
    figures.error = table.error;
    for row in table.rows {
        let rounds = Rounds(row.rounds.iter().map(|it| it.unwrap_or(f64::INFINITY)).collect());
        match row.limit {
            Some(limit) => figures.at_most(row.what, rounds.median(), limit, row.unit),
            None => figures.context(row.what, rounds.median(), row.unit),
        }
        figures.spread(&rounds);
        figures.detail(row.detail);
    }
    Ok(figures)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incomplete_rounds_miss_their_target() {
        let line = r#"{"title": "pending", "error": null, "rows": [
            {"what": "a", "rounds": [1, null, null], "unit": "Times", "limit": 1.3, "detail": ""},
            {"what": "b", "rounds": [0], "unit": "Count", "limit": 0, "detail": "of 8"},
            {"what": "c", "rounds": [2.5], "unit": "MiB", "limit": null, "detail": ""}]}"#;
        let figures = parse_table("wide-area", line).unwrap();
        assert_eq!(figures.verdicts().collect::<Vec<_>>(), [false, true]);
    }

    #[test]
    #[ignore = "needs Python"]
    fn a_rate_limited_link_spaces_packets_and_drops_them_when_its_queue_is_full() {
        // The link sends one packet of 1,000 bytes per second.
        let script = "from wan import Link\n\
            link = Link(rate=8000, queue=2)\n\
            down, up = link.directions\n\
            packets = [(down, 0.0)] * 4 + [(up, 0.0), (down, 1.0), (down, 9.0)]\n\
            print(*(link.enqueue(direction, 1000, now) for direction, now in packets))";
        let lab = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/lab");
        let output =
            Command::new("python3").args(["-B", "-c", script]).current_dir(lab).output().unwrap();
        let departures = String::from_utf8_lossy(&output.stdout);
        assert_eq!(departures.trim(), "1.0 2.0 3.0 None 1.0 4.0 10.0", "{output:?}");
    }
}
