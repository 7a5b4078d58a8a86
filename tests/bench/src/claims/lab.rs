//! Python programs that measure over the lab's packet-level links, and print tables as JSON.

use std::{
    path::Path,
    process::{Command, Stdio},
};

use anyhow::{Context as _, ensure};
use serde::Deserialize;

use crate::{
    figures::{Figures, KeyResult, Rounds, Unit},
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
    rounds: Vec<f64>,
    unit: Unit,
    limit: Option<f64>,
    detail: String,
    key_result: Option<KeyResult>,
}

fn parse_table(scenario: &str, line: &str) -> anyhow::Result<Figures> {
    let table: Table =
        serde_json::from_str(line).with_context(|| format!("invalid table: {line}"))?;
    let mut figures = Figures::new(format!("{scenario}: {}", table.title));
    figures.error = table.error;
    for row in table.rows {
        let rounds = Rounds(row.rounds);
        figures.result(row.what, rounds.median(), row.limit, row.unit);
        if !matches!(row.unit, Unit::Count) {
            figures.spread(&rounds);
        }
        figures.detail(row.detail);
        if let Some(result) = row.key_result {
            figures.key_result(result);
        }
    }
    Ok(figures)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Prints the viewer's tables for invented times, which are 0.3 s for every server.
    const VIEWER_TABLES: &str = r#"
from run_viewer import Bench, contenders, page_loads, show, transfers
servers = [contenders.WCDN, contenders.NGINX, contenders.TUNED_NGINX, contenders.CADDY]
bench = Bench(None, servers, None, None, 2, "CUBIC")
visits = {it: [page_loads.Visit(0.3, 0.3, 0.3, 1, [])] * 2 for it in servers}
transfers.measure = lambda *_: {it: [0.3, 0.3] for it in servers}
for device in (page_loads.MOBILE, page_loads.BROADBAND):
    for table in page_loads.tables(bench, device, page_loads.PageLoads(visits, visits)):
        show(table, as_json=True)
for case in transfers.CASES.values():
    show(case(bench), as_json=True)
"#;

    #[test]
    #[ignore = "needs Python"]
    fn each_target_of_the_viewer_program_is_a_key_result() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/viewer");
        let mut python = Command::new("python3");
        python.args(["-B", "-c", VIEWER_TABLES]).current_dir(folder);
        let tables = tables("viewer", python).unwrap();
        assert_eq!(tables.iter().flat_map(Figures::verdicts).count(), 5);
        for (result, target, is_met) in [
            (KeyResult::PaintAgainstNginx, "≤ 0.50x", false),
            (KeyResult::PaintAgainstTunedNginx, "≤ 0.90x", false),
            (KeyResult::LossyDownload, "≤ 2.50 s", true),
            (KeyResult::UrgentResponse, "≤ 1.20x", true),
            (KeyResult::RoundTrips, "≤ 3", true),
        ] {
            let row = tables.iter().find_map(|table| table.key_row(result)).unwrap();
            assert_eq!(row.target, Some((target.to_owned(), is_met)), "{result:?}");
        }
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
