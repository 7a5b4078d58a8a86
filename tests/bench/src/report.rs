//! The results of a run, saved as JSON and rendered as the benchmark page.

mod chart;
mod commit;
#[cfg(test)]
mod tests;

use std::{
    collections::BTreeMap,
    fmt::{self, Write as _},
    fs,
    path::Path,
    time::Duration,
};

use anyhow::{Context, ensure};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::{
    figures::{Figures, KeyResult, Row},
    machine, target,
};

/// The part of the page that does not depend on the results.
const METHOD: &str = include_str!("method.md");

/// File name of the chart, next to the page.
const CHART_FILE: &str = "benchmarks.svg";

/// File name of the `viewer` scenario's filmstrip, next to the page.
pub(crate) const FILMSTRIP_FILE: &str = "benchmarks-filmstrip.jpg";

const TABLE_HEADER: &str = "| Measurement | Result | Target | Details |\n|---|--:|--:|---|\n";

/// The results of one run.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Report {
    date: String,
    machine: String,
    /// This machine, if the run started on a different one.
    #[serde(skip)]
    other_machine: Option<String>,
    /// The commit that this process measures.
    #[serde(skip)]
    commit: String,
    peers: String,
    /// The command that started the run, then those that resumed it.
    commands: Vec<String>,
    scenarios: Vec<Scenario>,
}

/// The results of one scenario.
#[derive(Debug, Serialize, Deserialize)]
struct Scenario {
    name: String,
    seconds: u64,
    commit: String,
    /// The machine that measured it, if the run started on a different one.
    #[serde(skip_serializing_if = "Option::is_none")]
    other_machine: Option<String>,
    tables: Vec<Figures>,
}

impl Report {
    pub(crate) fn new() -> Self {
        Self {
            date: Timestamp::now().strftime("%Y-%m-%d").to_string(),
            machine: machine::description(),
            commit: commit::describe(Path::new(env!("CARGO_MANIFEST_DIR"))),
            peers: target::peer_versions(),
            ..Self::default()
        }
    }

    /// Returns the run that is saved in `file`, or this new run if there is none.
    pub(crate) fn resume(self, file: &Path) -> anyhow::Result<Self> {
        if !file.try_exists()? {
            return Ok(self);
        }
        let saved = Self::load(file)?;
        // The page lists one set of versions for all results.
        ensure!(
            saved.peers == self.peers,
            "{} was measured with {}, but the peers are now {}; save to another file",
            file.display(),
            saved.peers,
            self.peers
        );
        let other_machine = (self.machine != saved.machine).then_some(self.machine);
        Ok(Self { other_machine, commit: self.commit, ..saved })
    }

    fn load(file: &Path) -> anyhow::Result<Self> {
        let json = fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
        serde_json::from_slice(&json).with_context(|| format!("cannot parse {}", file.display()))
    }

    pub(crate) fn save(&self, file: &Path) -> anyhow::Result<()> {
        write(file, &serde_json::to_string_pretty(self)?)
    }

    /// Adds the results of a scenario, in place of an earlier attempt.
    pub(crate) fn add(&mut self, name: String, took: Duration, tables: Vec<Figures>) {
        let arguments: String = std::env::args().skip(1).map(|word| format!(" {word}")).collect();
        self.commands.push(format!("wcdn-bench{arguments}"));
        self.commands.dedup();
        self.scenarios.retain(|scenario| scenario.name != name);
        self.scenarios.push(Scenario {
            name,
            seconds: took.as_secs(),
            commit: self.commit.clone(),
            other_machine: self.other_machine.clone(),
            tables,
        });
    }

    /// Returns whether a scenario has run without errors.
    pub(crate) fn is_measured(&self, name: &str) -> bool {
        let scenario = self.scenarios.iter().find(|scenario| scenario.name == name);
        scenario.is_some_and(|it| it.tables.iter().all(|table| table.error.is_none()))
    }

    /// Returns one line for each measurement that failed.
    pub(crate) fn failures(&self) -> Vec<String> {
        let failure = |table: &Figures| {
            Some(format!("{}: {}", table.title, table.error.as_ref()?.lines().next()?))
        };
        self.tables().filter_map(failure).collect()
    }

    /// Writes `benchmarks.md` and its chart. `names` lists the default scenarios, in order.
    pub(crate) fn write_page(&self, folder: &Path, names: &[String]) -> anyhow::Result<()> {
        fs::create_dir_all(folder)?;
        let svg = chart::render(|result| self.key_row(result)?.finite_number())?;
        write(&folder.join(CHART_FILE), &svg)?;
        write(&folder.join("benchmarks.md"), &self.page(names)?)
    }

    fn tables(&self) -> impl Iterator<Item = &Figures> {
        self.scenarios.iter().flat_map(|scenario| &scenario.tables)
    }

    /// Groups the names of the scenarios by `key`, and omits those without one.
    fn names_by(&self, key: fn(&Scenario) -> Option<&str>) -> BTreeMap<&str, Vec<&str>> {
        let mut names = BTreeMap::<&str, Vec<&str>>::new();
        for scenario in &self.scenarios {
            if let Some(key) = key(scenario) {
                names.entry(key).or_default().push(&scenario.name);
            }
        }
        names
    }

    fn key_row(&self, result: KeyResult) -> Option<&Row> {
        self.tables().find_map(|table| table.key_row(result))
    }

    /// Returns the first screen of the page: the chart, the key results and the filmstrip.
    fn summary(&self) -> Result<String, fmt::Error> {
        let mut summary = format!(
            "A ratio is WCDN's result divided by a peer's in the same run, and lower is better. \
             Details names the peer. LCP is the largest contentful paint.\n\
             A range in parentheses is the interquartile range across rounds. The viewer's \
             links are emulated with a round trip of 120 ms, and Walrus is simulated.\n\n\
             ![Bar chart of the ratios in the table below]({CHART_FILE})\n\n\
             {TABLE_HEADER}"
        );
        for result in KeyResult::ALL {
            match self.key_row(result) {
                Some(row) => write_row(&mut summary, result.label(), row)?,
                None => writeln!(summary, "| {} | not measured | | |", result.label())?,
            }
        }
        if self.is_measured("viewer") {
            writeln!(summary, "\n![A mobile page load from each server]({FILMSTRIP_FILE})")?;
        }
        Ok(summary)
    }

    fn page(&self, names: &[String]) -> Result<String, fmt::Error> {
        let Self { date, machine, peers, commands, scenarios, .. } = self;
        let minutes = scenarios.iter().map(|scenario| scenario.seconds).sum::<u64>().div_ceil(60);
        let command = commands.first().map_or("wcdn-bench", String::as_str);
        let verdicts: Vec<bool> = self.tables().flat_map(Figures::verdicts).collect();
        let (count, met) = (verdicts.len(), verdicts.iter().filter(|met| **met).count());
        let summary = self.summary()?;
        let mut page = format!(
            "# Benchmarks\n\n\
             {summary}\n\
             ## Full run\n\n\
             This page is generated from a run that met {met} of {count} targets. The \
             [benchmark README](../../tests/bench/README.md) describes each scenario and how to run it.\n\n\
             - Command: `{command}`, started on {date}. The scenarios took {minutes} minutes.\n\
             - Hardware: {machine}.\n\
             - Peers: {peers}.\n"
        );
        let commits = self.names_by(|it| Some(&it.commit));
        for (commit, names) in &commits {
            match commits.len() {
                1 => writeln!(page, "- Commit: {commit}.")?,
                _ => writeln!(
                    page,
                    "- **One of several commits**, for `{}`: {commit}.",
                    names.join("`, `")
                )?,
            }
        }
        if commands.len() > 1 {
            page += "- The run was resumed. The `--save` file lists every command.\n";
        }
        for (machine, names) in self.names_by(|it| it.other_machine.as_deref()) {
            writeln!(page, "- **Different hardware** for `{}`: {machine}.", names.join("`, `"))?;
        }
        let find = |name: &String| scenarios.iter().find(|scenario| scenario.name == *name);
        let missing = names.iter().filter(|name| find(name).is_none());
        let missing: Vec<&str> = missing.map(String::as_str).collect();
        if !missing.is_empty() {
            writeln!(page, "- **Not run:** `{}`.", missing.join("`, `"))?;
        }
        for failure in self.failures() {
            writeln!(page, "- **Not measured:** {failure}")?;
        }
        write!(page, "\n## Targets\n\n{TABLE_HEADER}")?;
        let requested = scenarios.iter().filter(|scenario| !names.contains(&scenario.name));
        let ordered = names.iter().filter_map(find).chain(requested);
        for table in ordered.flat_map(|scenario| &scenario.tables) {
            rows(&mut page, table)?;
        }
        Ok(page + "\n" + METHOD)
    }
}

fn rows(page: &mut String, table: &Figures) -> fmt::Result {
    let rows = table.page_rows();
    if !rows.is_empty() {
        writeln!(page, "| **{}** | | | |", table.title)?;
    }
    rows.iter().try_for_each(|row| write_row(page, &row.what, row))
}

fn write_row(page: &mut String, label: &str, row: &Row) -> fmt::Result {
    let target = match &row.target {
        Some((target, false)) => format!("{target}, **missed**"),
        Some((target, true)) => target.clone(),
        None => String::new(),
    };
    writeln!(page, "| {label} | {} | {target} | {} |", row.value, row.detail)
}

fn write(file: &Path, text: &str) -> anyhow::Result<()> {
    fs::write(file, text).with_context(|| format!("cannot write {}", file.display()))
}
