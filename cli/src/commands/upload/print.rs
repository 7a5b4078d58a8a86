//! Prints the per-file results of an upload.

use std::io;

use serde::Serialize;
use unicode_width::UnicodeWidthStr as _;
use wcdn_json::files as json;
use wcdn_proto::pb::admin::v1::File;

use super::{
    UploadResults, is_failed,
    prune::RemoteOnlyFile,
    review::Review,
    summary::{describe_url, single_file},
};
use crate::{
    commands::files::print::{blob, file_document, path, state, url, url_by_name},
    output::{Output, complain},
    table::Table,
    text::{bytes, quoted},
};

/// Rows of the table on a terminal.
const MAX_ROWS: usize = 20;

/// Columns that the size and the state take in the table on a terminal.
const SIZE_AND_STATE_WIDTH: usize = 21;

#[derive(Debug, Serialize)]
struct UploadResultsJson<'a> {
    files: Vec<json::File>,
    failed: Vec<FailedUploadJson<'a>>,
    /// Present with `--delete`.
    #[serde(skip_serializing_if = "Option::is_none")]
    deleted: Option<&'a [RemoteOnlyFile]>,
    #[serde(skip_serializing_if = "Review::is_empty")]
    risks: &'a Review,
}

#[derive(Debug, Serialize)]
struct FailedUploadJson<'a> {
    name: &'a str,
    problem: String,
}

/// Prints each file with its blob URL and named URL.
pub(super) fn print_upload_results(output: &Output, results: &UploadResults) -> io::Result<()> {
    let UploadResults { files, failed, .. } = results;
    for (name, failure) in failed {
        complain(&format!("{name}: {}", failure.line()));
    }
    if output.is_json() {
        let files = files.iter().cloned().map(file_document).collect();
        let failed = failed
            .iter()
            .map(|(name, failure)| FailedUploadJson { name, problem: failure.line_for_scripts() });
        let problem = || "not uploaded, because files that it may need are not live".to_owned();
        let held_pages =
            results.held_pages.iter().map(|name| FailedUploadJson { name, problem: problem() });
        let (failed, deleted) = (failed.chain(held_pages).collect(), results.trashed.as_deref());
        return output.document(&UploadResultsJson {
            files,
            failed,
            deleted,
            risks: &results.risks,
        });
    }
    if let Some(file) = single_file(output, results) {
        let size = bytes(file.current.as_ref().map_or(0, |version| version.size));
        output.remark(&format!("Uploaded {} ({size})", path(file)))?;
        return output.remark(&describe_url(results, file));
    }
    if output.is_interactive() && !output.is_verbose() {
        return print_compact_table(output, files);
    }
    let mut table = Table::new(["FILE", "SIZE", "STATE", "BLOB ID", "BLOB URL", "NAMED URL"]);
    for file in files {
        let version = file.current.clone().unwrap_or_default();
        table.row([
            path(file).into(),
            output.size(version.size).into(),
            state(&version),
            blob(&version).into(),
            url(&version).into(),
            url_by_name(file).into(),
        ]);
    }
    output.table(&table)
}

/// Prints a table that fits a terminal, with failed files first.
fn print_compact_table(output: &Output, files: &[File]) -> io::Result<()> {
    let width = output.width().unwrap_or(100).saturating_sub(SIZE_AND_STATE_WIDTH).max(20);
    let mut sorted: Vec<&File> = files.iter().collect();
    sorted.sort_by_key(|file| !is_failed(file));
    let mut table = Table::new(["FILE", "SIZE", "STATE"]);
    for file in sorted.into_iter().take(MAX_ROWS) {
        let version = file.current.clone().unwrap_or_default();
        table.row([
            truncate_path(&path(file), width).into(),
            output.size(version.size).into(),
            state(&version),
        ]);
    }
    output.table(&table)?;
    let Some(first) = files.first() else { return Ok(()) };
    if files.len() > MAX_ROWS {
        output.remark(&format!("and {} more", files.len() - MAX_ROWS))?;
    }
    output.remark(&format!(
        "for blob IDs, run: wcdn files list --vault {} --verbose",
        quoted(&first.vault)
    ))
}

/// Cuts the start off a path that is wider than `width`.
fn truncate_path(path: &str, width: usize) -> String {
    if path.width() <= width {
        return path.to_owned();
    }
    let mut suffixes = path.char_indices().map(|(at, _)| path.split_at(at).1);
    format!("…{}", suffixes.find(|end| end.width() < width).unwrap_or_default())
}
