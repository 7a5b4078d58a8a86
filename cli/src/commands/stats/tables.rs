//! Traffic statistics as JSON, CSV or human-readable tables.

use std::io;

use serde::Serialize;
use wcdn_json::analytics::{Figures, MonthlyUsage, TopEntry, Traffic, TrafficPoint};
use wcdn_proto::{
    pb::admin::v1::{self as admin, GetTrafficResponse, GetUsageResponse, TopKind},
    written::escape_spreadsheet_formulas,
};

use super::amounts::format_count;
use crate::{
    output::Output,
    table::Table,
    text::{self, bytes},
};

/// The output format of a report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReportFormat {
    Table,
    Json,
    /// CSV.
    Csv,
}

#[derive(Debug, Serialize)]
struct TopListJson {
    top: Vec<TopEntry>,
}

impl ReportFormat {
    pub(super) fn new(output: &Output, is_csv: bool) -> Self {
        match (output.is_json(), is_csv) {
            (true, _) => Self::Json,
            (_, true) => Self::Csv,
            _ => Self::Table,
        }
    }
}

/// Prints the time series as JSON, or as CSV with one row per interval.
pub(super) fn print_traffic(
    output: &Output,
    format: ReportFormat,
    response: GetTrafficResponse,
) -> io::Result<()> {
    // Differs from REST: time 0 is the Unix epoch, not null.
    let complete_until = text::time(response.complete_until_ms);
    let mut traffic = Traffic { complete_until, ..response.into() };
    for point in &mut traffic.points {
        point.at = text::time(point.at_ms);
    }
    if format == ReportFormat::Json {
        return output.document(&traffic);
    }
    let line = |point: TrafficPoint| {
        let at = point.at.unwrap_or_default();
        [vec![at], point.figures.cells()].concat()
    };
    write_csv(&[&["at"][..], Figures::NAMES].concat(), traffic.points.into_iter().map(line))
}

/// Prints a top list.
pub(super) fn print_top_list(
    output: &Output,
    format: ReportFormat,
    kind: TopKind,
    entries: &[admin::Top],
) -> io::Result<()> {
    match format {
        ReportFormat::Json => {
            output.document(&TopListJson { top: entries.iter().cloned().map(Into::into).collect() })
        }
        ReportFormat::Csv if kind == TopKind::Failure => {
            let line = |it: &admin::Top| {
                let counts = [it.requests, it.bytes].map(|count| count.to_string());
                [
                    vec![failing_path(it)],
                    counts.to_vec(),
                    vec![it.file.clone(), it.status.to_string()],
                ]
                .concat()
            };
            write_csv(&["name", "requests", "bytes", "file", "status"], entries.iter().map(line))
        }
        ReportFormat::Csv => {
            let line = |it: &admin::Top| {
                let counts = [it.requests, it.bytes].map(|count| count.to_string());
                [vec![it.name.clone()], counts.to_vec(), vec![it.file.clone()]].concat()
            };
            write_csv(&["name", "requests", "bytes", "file"], entries.iter().map(line))
        }
        ReportFormat::Table if kind == TopKind::Failure => print_failures(output, entries),
        // Scripts read the numbers of quiet output, so it has no marks.
        ReportFormat::Table if !output.is_quiet() && entries.iter().any(|it| it.sampled) => {
            print_estimates(output, entries)
        }
        ReportFormat::Table => {
            let mut table = Table::new(["REQUESTS", "BYTES", "NAME", "FILE"]);
            for it in entries {
                let (requests, bytes) = (format_count(it.requests), bytes(it.bytes));
                let on_site = format!("{}{}", it.site, it.path);
                let (name, file) = match (on_site.is_empty(), it.file.is_empty()) {
                    (true, _) => (&it.name, &it.file),
                    (false, true) => (&on_site, &it.file),
                    (false, false) => (&it.name, &on_site),
                };
                table.row([requests.into(), bytes.into(), name.into(), file.into()]);
            }
            output.table(&table)?;
            if entries.is_empty() { output.remark("no requests in this period") } else { Ok(()) }
        }
    }
}

/// Returns `SITE/PATH` or `VAULT/NAME`.
fn failing_path(entry: &admin::Top) -> String {
    if entry.site.is_empty() { entry.file.clone() } else { format!("{}{}", entry.site, entry.path) }
}

fn print_failures(output: &Output, entries: &[admin::Top]) -> io::Result<()> {
    if entries.is_empty() {
        return output.remark("no failed requests in this period");
    }
    let mut table = Table::new(["REQUESTS", "BYTES", "STATUS", "PATH"]);
    for it in entries {
        table.row([
            format_count(it.requests).into(),
            bytes(it.bytes).into(),
            it.status.to_string().into(),
            failing_path(it).into(),
        ]);
    }
    output.table(&table)
}

fn print_estimates(output: &Output, entries: &[admin::Top]) -> io::Result<()> {
    let mut table = Table::new(["REQUESTS", "BYTES", "NAME"]);
    for it in entries {
        let requests = format!("~{}", format_count(it.requests));
        let size = format!("~{}", bytes(it.bytes));
        table.row([requests.into(), size.into(), (&it.name).into()]);
    }
    output.table(&table)?;
    output.remark("~ estimated: responses under 1 MiB are sampled, 1 in 64")
}

/// Prints each vault's monthly usage.
pub(super) fn print_monthly_vault_usage(
    output: &Output,
    format: ReportFormat,
    response: GetUsageResponse,
) -> io::Result<()> {
    let complete_until = text::time(response.complete_until_ms);
    match format {
        ReportFormat::Json => output.document(&MonthlyUsage { complete_until, ..response.into() }),
        ReportFormat::Csv => {
            let names =
                ["requests", "bytes", "uploads", "upload_bytes", "cost_frost", "stored_bytes"];
            let line = |it: admin::Usage| {
                let counts = [
                    it.requests,
                    it.bytes,
                    it.uploads,
                    it.upload_bytes,
                    it.cost_frost,
                    it.stored_bytes,
                ];
                let counts = counts.map(|count| count.to_string()).to_vec();
                [vec![response.month.clone(), it.owner, it.vault], counts].concat()
            };
            let names = [&["month", "owner", "vault"][..], &names].concat();
            write_csv(&names, response.usages.into_iter().map(line))
        }
        ReportFormat::Table => {
            let mut table =
                Table::new(["TENANT", "VAULT", "REQUESTS", "BYTES", "UPLOADS", "STORED", "COST"]);
            for it in &response.usages {
                table.row([
                    (&it.owner).into(),
                    (&it.vault).into(),
                    format_count(it.requests).into(),
                    bytes(it.bytes).into(),
                    format!("{} ({})", format_count(it.uploads), bytes(it.upload_bytes)).into(),
                    bytes(it.stored_bytes).into(),
                    text::cost(it.cost_frost, it.estimated_cost_frost).into(),
                ]);
            }
            output.table(&table)?;
            let complete_time = complete_until.unwrap_or_default();
            output.remark(&format!(
                "usage for {}; data is complete up to {complete_time}",
                response.month
            ))
        }
    }
}

/// Writes CSV, escaping cells that a spreadsheet would run as formulas.
fn write_csv(names: &[&str], lines: impl Iterator<Item = Vec<String>>) -> io::Result<()> {
    let mut table = csv::Writer::from_writer(crate::output::data());
    table.write_record(names)?;
    for line in lines {
        table.write_record(line.iter().map(|cell| escape_spreadsheet_formulas(cell)))?;
    }
    table.flush()
}
