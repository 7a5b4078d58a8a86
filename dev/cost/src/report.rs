//! The tables that end a test run.

use std::{
    collections::BTreeMap,
    io::{self, Write},
};

use crate::record::{Cost, Kind, Record, Subject};

/// Number of rows in each table, except that of the phases.
const TOP_ROWS: usize = 20;

/// A label and its cost.
type Row = (String, Cost);

/// Writes the phases in the order in which they ended, then the crates, test programs and tests that took most CPU time.
pub(crate) fn write(out: &mut impl Write, records: &[Record]) -> io::Result<()> {
    let of_kind = |kind| records.iter().filter(move |record| record.subject.kind == kind);
    let phases: Vec<Row> =
        of_kind(Kind::Phase).map(|record| (record.subject.group.clone(), record.cost)).collect();
    write_table(out, "Phases", &phases, phases.len())?;

    let crates = sum_by(of_kind(Kind::Crate), full_name);
    write_table(out, "Crates, without the C code of build scripts", &crates, TOP_ROWS)?;

    let programs = sum_by(of_kind(Kind::Test), |subject| subject.group.clone());
    write_table(out, "Test programs", &programs, TOP_ROWS)?;

    let single_tests = of_kind(Kind::Test).filter(|record| !record.subject.name.is_empty());
    write_table(out, "Tests", &sum_by(single_tests, full_name), TOP_ROWS)
}

fn full_name(subject: &Subject) -> String {
    format!("{} {}", subject.group, subject.name)
}

/// Sums the records that have the same label, and sorts the sums by descending CPU time.
fn sum_by<'a>(
    records: impl Iterator<Item = &'a Record>,
    label: impl Fn(&Subject) -> String,
) -> Vec<Row> {
    let mut sums = BTreeMap::<String, Cost>::new();
    for record in records {
        let sum = sums.entry(label(&record.subject)).or_default();
        sum.cpu_seconds += record.cost.cpu_seconds;
        sum.wall_seconds += record.cost.wall_seconds;
    }
    let mut rows = Vec::from_iter(sums);
    rows.sort_by(|(_, a), (_, b)| b.cpu_seconds.total_cmp(&a.cpu_seconds));
    rows
}

fn write_table(out: &mut impl Write, title: &str, rows: &[Row], limit: usize) -> io::Result<()> {
    if rows.is_empty() {
        return Ok(());
    }
    writeln!(out, "\n{:>8} {:>8}  {title}", "CPU (s)", "Wall (s)")?;
    for (label, cost) in rows.iter().take(limit) {
        writeln!(out, "{:8.1} {:8.1}  {label}", cost.cpu_seconds, cost.wall_seconds)?;
    }
    // Commands overlap, so a sum of their wall times would mean nothing.
    let total: f64 = rows.iter().map(|(_, cost)| cost.cpu_seconds).sum();
    writeln!(out, "{total:8.1} {:8}  total of all {}", "", rows.len())
}
