//! Traffic statistics as JSON, CSV or human-readable tables.

use std::io;

use serde::Serialize;
use wcdn_proto::{
    pb::admin::v1::{self as admin, GetTrafficResponse, GetUsageResponse},
    written::without_formulas,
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

macro_rules! figures {
    ($($name:ident)*) => {
        /// Traffic metrics for one time interval.
        #[derive(Debug, Serialize)]
        #[serde(rename_all = "camelCase")]
        pub(super) struct Figures { $($name: u64,)* }

        impl Figures {
            const NAMES: &[&str] = &[$(stringify!($name)),*];

            fn cells(&self) -> Vec<String> {
                vec![$(self.$name.to_string()),*]
            }
        }

        impl From<admin::Figures> for Figures {
            fn from(figures: admin::Figures) -> Self {
                Self { $($name: figures.$name),* }
            }
        }
    };
}

figures! {
    requests memory_hits redis_hits misses redirects client_errors server_errors bytes origin_bytes p50_us p95_us p99_us
    uploads upload_bytes api_calls viewers
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Traffic {
    total: Figures,
    before: Figures,
    points: Vec<Point>,
    step_s: u64,
    complete_until: Option<String>,
}

#[derive(Debug, Serialize)]
struct Point {
    at: Option<String>,
    figures: Figures,
}

#[derive(Debug, Serialize)]
struct Tops {
    top: Vec<Top>,
}

#[derive(Debug, Serialize)]
struct Top {
    name: String,
    requests: u64,
    bytes: u64,
    file: Option<String>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Month {
    month: String,
    usages: Vec<Usage>,
    complete_until: Option<String>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Usage {
    owner: String,
    vault: String,
    requests: u64,
    bytes: u64,
    uploads: u64,
    upload_bytes: u64,
    cost_frost: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    estimated_cost_frost: Option<u64>,
    stored_bytes: u64,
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
pub(super) fn traffic(
    output: &Output,
    format: ReportFormat,
    response: GetTrafficResponse,
) -> io::Result<()> {
    let point = |point: admin::TrafficPoint| Point {
        at: text::time(point.at_ms),
        figures: point.figures.unwrap_or_default().into(),
    };
    let points: Vec<Point> = response.points.into_iter().map(point).collect();
    if format == ReportFormat::Json {
        return output.document(&Traffic {
            total: response.total.unwrap_or_default().into(),
            before: response.before.unwrap_or_default().into(),
            points,
            step_s: response.step_ms / 1_000,
            complete_until: text::time(response.complete_until_ms),
        });
    }
    let line = |point: Point| {
        let at = point.at.unwrap_or_default();
        [vec![at], point.figures.cells()].concat()
    };
    write_csv(&[&["at"][..], Figures::NAMES].concat(), points.into_iter().map(line))
}

/// Prints a top list.
pub(super) fn top(output: &Output, format: ReportFormat, entries: &[admin::Top]) -> io::Result<()> {
    let file = |it: &admin::Top| Some(it.file.clone()).filter(|file| !file.is_empty());
    match format {
        ReportFormat::Json => {
            let top = entries.iter().map(|it| Top {
                name: it.name.clone(),
                requests: it.requests,
                bytes: it.bytes,
                file: file(it),
            });
            output.document(&Tops { top: top.collect() })
        }
        ReportFormat::Csv => {
            let line = |it: &admin::Top| {
                let counts = [it.requests, it.bytes].map(|count| count.to_string());
                [vec![it.name.clone()], counts.to_vec(), vec![it.file.clone()]].concat()
            };
            write_csv(&["name", "requests", "bytes", "file"], entries.iter().map(line))
        }
        ReportFormat::Table => {
            let mut table = Table::new(["REQUESTS", "BYTES", "NAME", "FILE"]);
            for it in entries {
                let (requests, bytes) = (format_count(it.requests), bytes(it.bytes));
                table.row([requests.into(), bytes.into(), (&it.name).into(), (&it.file).into()]);
            }
            output.table(&table)?;
            if entries.is_empty() { output.remark("no requests in this period") } else { Ok(()) }
        }
    }
}

/// Prints each vault's monthly usage.
pub(super) fn usage(
    output: &Output,
    format: ReportFormat,
    response: GetUsageResponse,
) -> io::Result<()> {
    let complete_until = text::time(response.complete_until_ms);
    match format {
        ReportFormat::Json => {
            let usage = |it: admin::Usage| Usage {
                owner: it.owner,
                vault: it.vault,
                requests: it.requests,
                bytes: it.bytes,
                uploads: it.uploads,
                upload_bytes: it.upload_bytes,
                cost_frost: it.cost_frost,
                estimated_cost_frost: Some(it.estimated_cost_frost).filter(|frost| *frost > 0),
                stored_bytes: it.stored_bytes,
            };
            let usages = response.usages.into_iter().map(usage).collect();
            output.document(&Month { month: response.month, usages, complete_until })
        }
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
                Table::new(["OWNER", "VAULT", "REQUESTS", "BYTES", "UPLOADS", "STORED", "COST"]);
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
        table.write_record(line.iter().map(|cell| without_formulas(cell)))?;
    }
    table.flush()
}
