//! Imports a list of files that are already on Walrus, without transferring their content.
//!
//! The whole list is parsed first, then sent in sequential batches. Files that were already imported get no new
//! version, so an interrupted import can be run again.

use std::{collections::BTreeMap, io, time::Duration};

use serde::Serialize;
use tokio::time::sleep;
use wcdn_proto::{
    Backoff, ContentId,
    pb::admin::v1::{ImportFilesRequest, ImportFilesResponse, ListedFile, ListedResult},
};

use super::table::{self, FileRow, InvalidRow};
use crate::{
    args::ImportListArgs,
    client::{Admin, Client},
    failure::Failure,
    files,
    list::InvalidList,
    outcome::CommandOutcome,
    output::{Output, complain},
    progress::Progress,
    table::Table,
    text::{NOTHING, UNKNOWN_EXPIRY, count, wal},
};

const CALL_LABEL: &str = "the import";

/// Files per request; the API's limit.
const BATCH_SIZE: usize = 100;

/// Number of times that a request is repeated for files that timed out, and the delays before them.
const MAX_RETRIES: u32 = 3;
const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(4));

/// Maximum size of a list, in bytes.
const MAX_LIST_BYTES: u64 = 256 << 20;

/// Maximum number of problems or warnings to print.
const MAX_PRINTED_PROBLEMS: usize = 100;

/// Maximum number of lines that are listed for one problem.
const MAX_LINES_PER_PROBLEM: usize = 10;

/// A parsed list, ready to import.
pub(in crate::commands) struct ListImport {
    rows: Vec<FileRow>,
    args: ImportListArgs,
}

/// Differs from REST, which has one list for imported and failed files.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct ListImportJson<'a> {
    files: Vec<ImportedFileJson<'a>>,
    failures: Vec<FailedFileJson<'a>>,
    dry_run: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    renewal_cost_frost: Option<u64>,
}

#[derive(Debug, Serialize)]
struct ImportedFileJson<'a> {
    name: &'a str,
    id: Option<&'a str>,
    size: u64,
}

#[derive(Debug, Serialize)]
struct FailedFileJson<'a> {
    name: &'a str,
    problem: &'a str,
}

impl ListImport {
    pub(super) fn from_args(args: ImportListArgs) -> Result<Self, InvalidList> {
        let path = || args.file.clone();
        let unreadable = |cause| InvalidList::Unreadable { path: path(), cause };
        let text = files::read_text(&args.file, MAX_LIST_BYTES + 1).map_err(unreadable)?;
        if text.len() as u64 > MAX_LIST_BYTES {
            return Err(unreadable(io::ErrorKind::FileTooLarge.into()));
        }
        let table::ParsedFileList { rows, invalid_rows, warnings, is_json } =
            table::parse_file_list(&text);
        for warning in warnings.iter().take(MAX_PRINTED_PROBLEMS) {
            complain(warning);
        }
        if warnings.len() > MAX_PRINTED_PROBLEMS {
            complain(&format!("and {} more warnings", warnings.len() - MAX_PRINTED_PROBLEMS));
        }
        if !invalid_rows.is_empty() {
            let details =
                describe_invalid_rows(&invalid_rows, if is_json { "entry" } else { "line" });
            match args.lenient {
                true => complain(&format!("skipped: {details}")),
                false => {
                    return Err(InvalidList::Rows { wrong: invalid_rows.len(), told: details });
                }
            }
        }
        match rows.is_empty() {
            true => Err(InvalidList::Nothing { path: path() }),
            false => Ok(Self { rows, args }),
        }
    }

    /// Imports the list and prints the results.
    pub(super) async fn execute(
        self,
        client: &mut Client,
        output: &Output,
    ) -> Result<CommandOutcome, Failure> {
        // The control plane may wait for storage nodes before it adds each batch.
        client.raise_call_timeout(Duration::from_secs(30));
        let mut results = Vec::with_capacity(self.rows.len());
        let progress = Progress::new(output.is_quiet());
        for (batch, rows) in self.rows.chunks(BATCH_SIZE).enumerate() {
            // A batch with quilts can have more files than one response.
            let mut page_token = Some(String::new());
            while let Some(token) = page_token {
                let response = self.import_page(client, rows, token).await.map_err(|failure| {
                    progress.clear();
                    failure.partly(batch * BATCH_SIZE, self.rows.len())
                })?;
                results.extend(response.results);
                page_token = Some(response.next_page_token).filter(|next| !next.is_empty());
                let unsent = self.rows.len() - batch * BATCH_SIZE - rows.len();
                let known = count((results.len() + unsent) as u64, "file");
                progress.changed(&format!("processed {} of {known}", results.len()));
            }
        }
        let total = results.len();
        progress.clear();
        self.print_results(output, &results)?;
        match results.iter().filter(|result| !result.reason.is_empty()).count() {
            0 => Ok(CommandOutcome::Done),
            failed => {
                Err(Failure::NotAll { failed, of: total, what: "files could not be imported" })
            }
        }
    }

    /// Imports one page of a batch, and repeats it while files time out. Edges keep what they have read, so a retry is faster.
    async fn import_page(
        &self,
        client: &mut Client,
        rows: &[FileRow],
        page_token: String,
    ) -> Result<ImportFilesResponse, Failure> {
        let mut retries = 0;
        loop {
            let response = self.send_batch(client, rows, page_token.clone()).await?;
            if retries == MAX_RETRIES || !should_retry(&response.results) {
                return Ok(response);
            }
            sleep(RETRY_DELAYS.delay(retries)).await;
            retries += 1;
        }
    }

    /// Sends one batch, and retries once after a transient failure.
    async fn send_batch(
        &self,
        client: &mut Client,
        rows: &[FileRow],
        page_token: String,
    ) -> Result<ImportFilesResponse, Failure> {
        let file = |row: &FileRow| ListedFile {
            name: row.name.clone(),
            content_id: row.content.to_string(),
            media_type: row.media_type.clone(),
            tags: self.args.tags.clone(),
            size: row.size,
            sui_object: row.object.map(|object| object.to_string()).unwrap_or_default(),
        };
        let request = ImportFilesRequest {
            vault: self.args.vault.clone(),
            files: rows.iter().map(file).collect(),
            dry_run: self.args.dry_run,
            renew: self.args.renew,
            page_token,
        };
        let rpc = async |admin: &mut Admin, request| admin.imports.import_files(request).await;
        match client.call(CALL_LABEL, request.clone(), rpc).await {
            Err(failure) if failure.may_heal() => {
                client.turn().await;
                client.call(CALL_LABEL, request, rpc).await
            }
            result => result,
        }
    }

    fn print_results(&self, output: &Output, results: &[ListedResult]) -> io::Result<()> {
        let (failed, succeeded): (Vec<_>, Vec<_>) =
            results.iter().partition(|result| !result.reason.is_empty());
        let cost = renewal_cost(results);
        if output.is_json() {
            return output.document(&ListImportJson {
                files: succeeded.into_iter().map(ImportedFileJson::from).collect(),
                failures: failed.into_iter().map(FailedFileJson::from).collect(),
                dry_run: self.args.dry_run,
                renewal_cost_frost: cost,
            });
        }
        let mut table = Table::new(["FILE", "ID"]);
        for result in &succeeded {
            let id = if result.file.is_empty() { NOTHING } else { result.file.as_str() };
            table.row([(&result.name).into(), id.into()]);
        }
        output.table(&table)?;
        for result in &failed {
            complain(&format!("{}: {}", result.name, result.message));
        }
        if let Some(cost) = cost {
            complain(&format!(
                "imported blobs that are deletable, expire soon or have no known expiry will be stored \
                 again, which costs about {}",
                wal(cost)
            ));
        } else if !self.args.renew && !succeeded.is_empty() && !output.is_quiet() {
            complain(super::NOT_RENEWED);
        }
        let unknown = succeeded.iter().filter(|result| result.expiry_unknown).count() as u64;
        if unknown > 0 && !output.is_quiet() {
            complain(&format!("the expiry of {} is {UNKNOWN_EXPIRY}", count(unknown, "file")));
        }
        let action = if self.args.dry_run { "would be imported" } else { "imported" };
        output.remark(&format!(
            "{} {action} into {}",
            count(succeeded.len() as u64, "file"),
            self.args.vault
        ))
    }
}

/// Returns whether files timed out, and a retry would not add one of them as a version after a later row with its name.
fn should_retry(results: &[ListedResult]) -> bool {
    let timed_out =
        |result: &ListedResult| matches!(result.reason.as_str(), "DEADLINE" | "SOURCES_SILENT");
    let is_replaced = |(index, failed): (usize, &ListedResult)| {
        let name = failed.name.trim_start_matches('/');
        let replaces = |later: &ListedResult| {
            let other = later.name.trim_start_matches('/');
            let is_in_folder = failed.name.ends_with('/') && other.starts_with(name);
            later.reason.is_empty() && (other == name || is_in_folder)
        };
        timed_out(failed) && results[index..].iter().any(replaces)
    };
    results.iter().any(timed_out) && !results.iter().enumerate().any(is_replaced)
}

/// Adds up the purchases that follow the import, in FROST. Files in one blob share a purchase.
fn renewal_cost(results: &[ListedResult]) -> Option<u64> {
    let due = results.iter().filter(|result| result.renewal_cost_frost > 0);
    let costs = due.map(|result| {
        let blob = result.content_id.parse::<ContentId>().map(|content| content.blob());
        // A result without an ID counts by itself, so that the estimate is never too low.
        (blob.map_err(|_| result.name.as_str()), result.renewal_cost_frost)
    });
    BTreeMap::from_iter(costs).into_values().reduce(u64::saturating_add)
}

/// Lists the invalid rows by `unit` and number. Consecutive rows with the same problem share one description.
fn describe_invalid_rows(invalid_rows: &[InvalidRow], unit: &str) -> String {
    let describe = |rows: &[InvalidRow]| {
        let numbers = rows.iter().take(MAX_LINES_PER_PROBLEM).map(|row| row.line.to_string());
        let numbers = Vec::from_iter(numbers).join(", ");
        let problem = &rows[0].problem;
        match rows.len().saturating_sub(MAX_LINES_PER_PROBLEM) {
            0 => format!("{unit} {numbers} ({problem})"),
            more => format!("{unit} {numbers} and {more} more ({problem})"),
        }
    };
    let mut groups = invalid_rows.chunk_by(|a, b| a.problem == b.problem);
    let described = Vec::from_iter(groups.by_ref().take(MAX_PRINTED_PROBLEMS).map(describe));
    match groups.map(<[InvalidRow]>::len).sum::<usize>() {
        0 => described.join("; "),
        more => format!("{}; and {more} more", described.join("; ")),
    }
}

impl<'a> From<&'a ListedResult> for ImportedFileJson<'a> {
    fn from(result: &'a ListedResult) -> Self {
        Self {
            name: &result.name,
            id: Some(result.file.as_str()).filter(|id| !id.is_empty()),
            size: result.size,
        }
    }
}

impl<'a> From<&'a ListedResult> for FailedFileJson<'a> {
    fn from(result: &'a ListedResult) -> Self {
        Self { name: &result.name, problem: &result.message }
    }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::{BlobId, QuiltPatchId};

    use super::*;

    #[test]
    fn a_quilt_counts_once_in_the_renewal_cost() {
        let [blob, quilt] = [1, 2].map(|n| BlobId::from_bytes([n; 32]));
        let [first, second] = [1, 2].map(|n| QuiltPatchId::new(quilt, n, n + 1).unwrap());
        let results = |costs: [u64; 3]| {
            let ids = [blob.to_string(), first.to_string(), second.to_string()];
            let results = ids.into_iter().zip(costs).map(|(content_id, renewal_cost_frost)| {
                ListedResult { content_id, renewal_cost_frost, ..ListedResult::default() }
            });
            Vec::from_iter(results)
        };
        assert_eq!(renewal_cost(&results([5, 70, 70])), Some(75));
        assert_eq!(renewal_cost(&results([0; 3])), None);
        let without_ids = ["a", "b"].map(|name| ListedResult {
            name: name.to_owned(),
            renewal_cost_frost: 5,
            ..ListedResult::default()
        });
        assert_eq!(renewal_cost(&without_ids), Some(10));
    }

    #[test]
    fn a_timeout_is_retried_unless_that_reorders_versions() {
        for (results, expected) in [
            ([("a", ""), ("b", "CONTENT_UNKNOWN")], false),
            ([("a", "DEADLINE"), ("ab", "")], true),
            ([("a", ""), ("a", "SOURCES_SILENT")], true),
            ([("a", "DEADLINE"), ("a", "")], false),
            ([("a/", "DEADLINE"), ("a/b", "")], false),
        ] {
            let results = results.map(|(name, reason)| ListedResult {
                name: name.to_owned(),
                reason: reason.to_owned(),
                ..ListedResult::default()
            });
            assert_eq!(should_retry(&results), expected, "{results:?}");
        }
    }

    #[test]
    fn a_repeated_problem_is_described_once() {
        let row = |line: u64| InvalidRow { line, problem: (line > 1).to_string() };
        assert_eq!(
            describe_invalid_rows(&Vec::from_iter((1..=94).map(row)), "line"),
            "line 1 (false); line 2, 3, 4, 5, 6, 7, 8, 9, 10, 11 and 83 more (true)"
        );
    }
}
