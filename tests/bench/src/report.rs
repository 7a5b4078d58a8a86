//! The results of a run, saved as JSON and rendered as the benchmark page.

mod chart;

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
        Ok(Self { other_machine, ..saved })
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
        let other_machine = self.other_machine.clone();
        self.scenarios.push(Scenario { name, seconds: took.as_secs(), other_machine, tables });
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

    /// Writes `benchmarks.md` and its chart. `names` lists the scenarios of a full run, in order.
    pub(crate) fn write_page(&self, folder: &Path, names: &[String]) -> anyhow::Result<()> {
        fs::create_dir_all(folder)?;
        let svg = chart::render(|result| self.key_row(result)?.finite_number())?;
        write(&folder.join(CHART_FILE), &svg)?;
        write(&folder.join("benchmarks.md"), &self.page(names)?)
    }

    fn tables(&self) -> impl Iterator<Item = &Figures> {
        self.scenarios.iter().flat_map(|scenario| &scenario.tables)
    }

    fn scenarios_on_other_machines(&self) -> BTreeMap<&str, Vec<&str>> {
        let mut names = BTreeMap::<&str, Vec<&str>>::new();
        for scenario in &self.scenarios {
            if let Some(machine) = &scenario.other_machine {
                names.entry(machine).or_default().push(&scenario.name);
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
            "A ratio is WCDN's result divided by a peer's in the same run. Details names the \
             peer. Lower is better for times, and higher for rates.\n\
             A range in parentheses is the interquartile range across rounds. Walrus is \
             simulated.\n\n\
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
        if commands.len() > 1 {
            page += "- **The run was resumed**, so its results can come from different commits. \
                     The `--save` file lists every command.\n";
        }
        for (machine, names) in self.scenarios_on_other_machines() {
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
        for table in names.iter().filter_map(find).flat_map(|scenario| &scenario.tables) {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::figures::Unit;

    #[test]
    fn the_page_opens_with_every_key_result_including_losses_and_gaps() {
        let mut hits = Figures::new("hits");
        hits.at_most("large", 1.37, 1.05, Unit::Times);
        hits.key_result(KeyResult::LargePlainHit);
        hits.detail("nginx".into());
        hits.at_most("unmarked", 0.5, 1.0, Unit::Times);
        hits.at_least("undefined", f64::NAN, 1.0, Unit::Times);
        hits.key_result(KeyResult::Misses);
        let mut report = Report::default();
        report.add("hits".into(), Duration::ZERO, vec![hits]);
        let folder = tempfile::tempdir().unwrap();
        let saved = folder.path().join("run.json");
        report.save(&saved).unwrap();
        Report::load(&saved).unwrap().write_page(folder.path(), &["hits".into()]).unwrap();

        let page = fs::read_to_string(folder.path().join("benchmarks.md")).unwrap();
        let (summary, full_run) = page.split_once("## Full run").unwrap();
        let loss = "| 10 MiB hit without TLS: CPU | 1.37x | ≤ 1.05x, **missed** | nginx |";
        assert!(summary.contains(loss) && summary.contains(CHART_FILE), "{summary}");
        assert_eq!(summary.matches("not measured").count(), 10, "{summary}");
        assert!(!summary.contains("unmarked"), "{summary}");
        for text in ["met 1 of 3 targets", "| large |", "| unmarked |"] {
            assert!(full_run.contains(text), "no {text:?} in {full_run}");
        }

        // The NaN must not be drawn as a win, and the purge has no peer.
        let svg = fs::read_to_string(folder.path().join(CHART_FILE)).unwrap();
        assert!(svg.contains(">1.37x<") && !svg.contains("Purge"), "{svg}");
        assert_eq!(svg.matches("not measured").count(), 10, "{svg}");
    }

    #[test]
    fn the_page_shows_the_filmstrip_once_the_viewer_scenario_has_run() {
        let mut report = Report::default();
        assert!(!report.summary().unwrap().contains(FILMSTRIP_FILE));
        report.add("viewer".into(), Duration::ZERO, Vec::new());
        assert!(report.summary().unwrap().contains(FILMSTRIP_FILE));
    }

    #[test]
    fn a_run_is_assembled_from_invocations_with_the_same_peers() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("run.json");
        for name in ["hits", "disk", "hits"] {
            let mut report = Report::default().resume(&file).unwrap();
            report.add(name.into(), Duration::ZERO, vec![Figures::new(name)]);
            report.save(&file).unwrap();
        }
        let report = Report::default().resume(&file).unwrap();
        assert!(report.is_measured("hits") && report.is_measured("disk"));
        assert_eq!(report.tables().count(), 2);
        let upgraded = Report { peers: "nginx 2".into(), ..Report::default() };
        upgraded.resume(&file).unwrap_err();
    }

    #[test]
    fn the_page_shows_the_first_command_and_says_whether_the_run_was_resumed() {
        let mut report = Report { commands: vec!["wcdn-bench hits".into()], ..Report::default() };
        assert!(!report.page(&[]).unwrap().contains("The run was resumed"));
        report.commands.push("wcdn-bench disk --resume".into());
        let page = report.page(&[]).unwrap();
        assert!(page.contains("- Command: `wcdn-bench hits`,"), "{page}");
        assert!(page.contains("The run was resumed") && !page.contains("disk --resume"), "{page}");
    }

    #[test]
    fn the_page_names_scenarios_that_were_measured_on_different_hardware() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("run.json");
        for (machine, name) in [("x86", "hits"), ("Arm", "disk"), ("Arm", "s3"), ("x86", "id")] {
            let new = Report { machine: machine.into(), ..Report::default() };
            let mut report = new.resume(&file).unwrap();
            report.add(name.into(), Duration::ZERO, Vec::new());
            report.save(&file).unwrap();
        }
        let page = Report::load(&file).unwrap().page(&[]).unwrap();
        assert!(page.contains("- Hardware: x86."), "{page}");
        assert!(page.contains("- **Different hardware** for `disk`, `s3`: Arm."), "{page}");
        assert_eq!(page.matches("Different hardware").count(), 1, "{page}");
    }

    #[test]
    fn a_saved_partial_run_lists_missed_targets_failures_and_scenarios_not_run() {
        let mut pages = Figures::new("audit: pages").condensed();
        pages.at_most("all", 12.0, 10.0, Unit::Count);
        pages.at_most("rare", 1.0, 10.0, Unit::Count);
        pages.note("median", f64::NAN, Unit::Count);
        let mut report = Report::default();
        report.add("audit".into(), Duration::ZERO, vec![pages]);
        let failed = Figures::failed("disk", &anyhow::anyhow!("fio is missing"));
        report.add("disk".into(), Duration::ZERO, vec![failed]);
        let file = tempfile::NamedTempFile::new().unwrap();
        report.save(file.path()).unwrap();

        let report = Report::load(file.path()).unwrap();
        let names = ["audit", "disk", "herd"].map(String::from);
        assert_eq!(names.each_ref().map(|name| report.is_measured(name)), [true, false, false]);
        let page = report.page(&names).unwrap();
        for text in [
            "met 1 of 2 targets",
            "| all | 12 | ≤ 10, **missed** | highest of 2 results, of which 1 met the target |",
            "**Not measured:** disk: fio is missing",
            "**Not run:** `herd`.",
        ] {
            assert!(page.contains(text), "no {text:?} in {page}");
        }
        assert!(!page.contains("| rare") && !page.contains("| median"), "{page}");
    }
}
