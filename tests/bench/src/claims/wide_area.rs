//! Transfers between regions. The Python package `wide_area` measures them, because it builds on
//! the lab's packet-level links.

use std::{
    path::Path,
    process::{Command, Stdio},
};

use anyhow::{Context as _, ensure};
use serde::Deserialize;

use super::disk;
use crate::{
    figures::{Figures, Rounds, Unit},
    process::{program, sibling},
};

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let simulator = sibling("wcdn-dev")?;
    let programs = simulator.parent().context("wcdn-dev has no parent directory")?;
    let package = Path::new(env!("CARGO_MANIFEST_DIR")).join("wide_area");
    let mut command = Command::new(program("python3")?);
    command.arg("-B").arg(package).arg(programs).arg("--json");
    if is_quick {
        command.args(["--quick", "--rounds", "1"]);
    }
    let disk_index = disk::index::bytes_per_object(if is_quick { 100_000 } else { 1_000_000 });
    if let Ok(bytes) = &disk_index {
        command.arg(format!("--disk-index-bytes={bytes}"));
    }
    let output = command.stderr(Stdio::inherit()).output()?;
    let text = String::from_utf8(output.stdout)?;
    let mut tables = text.lines().map(parse_table).collect::<anyhow::Result<Vec<_>>>()?;
    // A case that reports its own failure does not invalidate the others.
    let is_reported = tables.iter().any(|table| table.error.is_some());
    ensure!(output.status.success() || is_reported, "wide_area failed with {}", output.status);
    if let Err(error) = &disk_index {
        tables.push(Figures::failed("wide-area: total memory for warm files", error));
    }
    Ok(tables)
}

/// One line of the package's output, as defined in `wide_area/measurement.py`.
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

fn parse_table(line: &str) -> anyhow::Result<Figures> {
    let table: Table =
        serde_json::from_str(line).with_context(|| format!("invalid table: {line}"))?;
    let mut figures = Figures::new(format!("wide-area: {}", table.title));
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
        let figures = parse_table(line).unwrap();
        assert_eq!(figures.verdicts().collect::<Vec<_>>(), [false, true]);
    }
}
