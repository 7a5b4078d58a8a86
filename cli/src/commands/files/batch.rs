//! Batch operations on files. Each file succeeds or fails independently.

use std::io;

use serde::Serialize;
use wcdn_json::files as json;
use wcdn_proto::{
    QuiltPatchId,
    pb::admin::v1::{
        Change, DeleteFilesRequest, FileResult, RemainingContent, RestoreFilesRequest,
        TrashFilesRequest,
    },
};

use crate::{
    args::WaitArgs,
    client::{Admin, Client},
    commands::{confirm::confirm, propagation, server_side_encryption},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    receipt::{self, ChangeDocument},
    text::{self, count},
};

const CALL_LABEL: &str = "the file update";

/// Maximum number of deleted versions that are printed.
const MAX_PRINTED: usize = 20;

/// Per-file results, as JSON.
#[derive(Debug, Serialize)]
struct BatchResultsJson<'a> {
    results: Vec<FileResultJson<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    change: Option<ChangeDocument>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    remaining: Vec<json::RemainingContent>,
}

/// Differs from REST, which has an `error` object instead of `problem`.
#[derive(Debug, Serialize)]
struct FileResultJson<'a> {
    file: &'a str,
    id: Option<&'a str>,
    problem: Option<&'a str>,
}

pub(super) async fn move_to_trash(
    client: &mut Client,
    output: &Output,
    files: Vec<String>,
    force: bool,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.files.trash_files(request).await;
    let response = client.call(CALL_LABEL, TrashFilesRequest { files, force }, rpc).await?;
    let trashed = response.results.iter().filter(|result| succeeded(result));
    let ids: Vec<&str> = trashed.map(|result| result.id.as_str()).collect();
    let action = match ids.len() {
        0 => "moved to the trash".to_owned(),
        _ => format!("moved to the trash; to undo, run `wcdn files restore {}`", ids.join(" ")),
    };
    let show = |change: Option<&Change>| print_results(output, &response.results, &action, change);
    let outcome = propagation::report_change(client, output, response.change, wait, show).await?;
    print_problems(&response.results);
    if response.keeps_keys && !output.is_json() && !output.is_quiet() {
        complain(
            "encrypted files keep their keys in the trash; to destroy a key now, run `wcdn files delete` with the file's \
             ID from `wcdn files list --trashed`",
        );
    }
    require_all_succeeded(&response.results, "files could not be moved to the trash")
        .map(|_done| outcome)
}

pub(super) async fn restore_from_trash(
    client: &mut Client,
    output: &Output,
    files: Vec<String>,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.files.restore_files(request).await;
    let response = client.call(CALL_LABEL, RestoreFilesRequest { files }, rpc).await?;
    let show =
        |change: Option<&Change>| print_results(output, &response.results, "restored", change);
    let outcome = propagation::report_change(client, output, response.change, wait, show).await?;
    print_problems(&response.results);
    require_all_succeeded(&response.results, "files could not be restored").map(|_done| outcome)
}

pub(super) async fn remove_files(
    client: &mut Client,
    output: &Output,
    files: Vec<String>,
    block: bool,
    yes: bool,
    force: bool,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    if !yes {
        let file_count = count(files.len() as u64, "file");
        let question = format!("This permanently deletes {file_count}, including all versions.");
        confirm(&question, "cancelled; nothing was deleted")?;
    }
    let rpc = async |admin: &mut Admin, request| admin.files.delete_files(request).await;
    let response = client.call(CALL_LABEL, DeleteFilesRequest { files, block, force }, rpc).await?;
    let is_printed = output.is_json() && (response.change.is_none() || !wait.wait);
    if is_printed {
        let change = response.change.as_ref().map(ChangeDocument::from);
        let remaining = response.remaining.iter().cloned().map(Into::into).collect();
        output.document(&BatchResultsJson {
            results: results_to_json(&response.results),
            change,
            remaining,
        })?;
    }
    print_problems(&response.results);
    let outcome = match response.change {
        Some(change) if !is_printed => receipt::committed(client, output, change, wait).await?,
        _ => CommandOutcome::Done,
    };
    if !is_printed && !output.is_quiet() {
        print_remaining(&response.remaining);
        print_block_advice(&response.remaining, block);
        let is_batched = |it: &RemainingContent| it.content_id.parse::<QuiltPatchId>().is_ok();
        if response.blocked && response.remaining.iter().any(is_batched) {
            complain(
                "at its next renewal, the batch that holds the content is repacked without it; the other files in that batch \
                 get new IDs, which `file.repacked` events report, and their WCDN URLs keep working",
            );
        }
        if response.destroys_keys {
            server_side_encryption::print_deletion_notice();
        }
    }
    client.present(
        CALL_LABEL,
        (response.blocked || !block).then_some(()),
        "no block, because it is too old for --block",
    )?;
    require_all_succeeded(&response.results, "files could not be deleted").map(|_done| outcome)
}

/// Prints where and until when deleted content can still be read.
pub(super) fn print_remaining(remaining: &[RemainingContent]) {
    for RemainingContent {
        file,
        content_id,
        url,
        expires_at_ms,
        server_side_encryption: is_encrypted,
    } in remaining.iter().take(MAX_PRINTED)
    {
        let until = text::date(*expires_at_ms)
            .map_or("its storage expires".to_owned(), |date| format!("at least {date}"));
        let place = if url.is_empty() { content_id } else { url };
        complain(&match is_encrypted {
            true => format!("{file} stays on Walrus as ciphertext until {until}: {content_id}"),
            false => format!("{file} stays readable on Walrus until {until}: {place}"),
        });
    }
    if remaining.len() > MAX_PRINTED {
        complain(&format!("and {}", count((remaining.len() - MAX_PRINTED) as u64, "more blob")));
    }
}

fn print_block_advice(remaining: &[RemainingContent], is_blocked: bool) {
    match (remaining.iter().all(|content| content.server_side_encryption), is_blocked) {
        (true, _) => {}
        (false, true) => {
            complain("the content is blocked on the edges; other Walrus aggregators still serve it")
        }
        (false, false) if remaining.iter().all(|content| content.url.is_empty()) => complain(
            "edges stop serving it, unless another public file has the same content or someone \
                 else stored it first",
        ),
        (false, false) => complain(
            "to stop serving it, pass that URL or ID to `wcdn blocks create`; next time, add --block (an operator may \
             have to do either)",
        ),
    }
}

/// Prints the results of a batch operation.
fn print_results(
    output: &Output,
    results: &[FileResult],
    action: &str,
    change: Option<&Change>,
) -> io::Result<()> {
    if output.is_json() {
        let (results, change) = (results_to_json(results), change.map(ChangeDocument::from));
        return output.document(&BatchResultsJson { results, change, remaining: Vec::new() });
    }
    let success_count = results.iter().filter(|result| succeeded(result)).count();
    output.remark(&format!("{} {action}", count(success_count as u64, "file")))
}

fn results_to_json(results: &[FileResult]) -> Vec<FileResultJson<'_>> {
    results.iter().map(FileResultJson::from).collect()
}

fn print_problems(results: &[FileResult]) {
    for result in results {
        print_warning(&result.warning);
    }
    for result in results.iter().filter(|result| !succeeded(result)) {
        complain(&format!("{}: {}", result.file, result.message));
    }
}

fn succeeded(result: &FileResult) -> bool {
    result.reason.is_empty()
}

/// Fails unless every file succeeded.
fn require_all_succeeded(
    results: &[FileResult],
    description: &'static str,
) -> Result<CommandOutcome, Failure> {
    let (total, failed) =
        (results.len(), results.iter().filter(|result| !succeeded(result)).count());
    if failed == 0 {
        Ok(CommandOutcome::Done)
    } else {
        Err(Failure::NotAll { failed, of: total, what: description })
    }
}

impl<'a> From<&'a FileResult> for FileResultJson<'a> {
    fn from(result: &'a FileResult) -> Self {
        let non_empty = |text: &'a str| Some(text).filter(|text| !text.is_empty());
        Self { file: &result.file, id: non_empty(&result.id), problem: non_empty(&result.message) }
    }
}
