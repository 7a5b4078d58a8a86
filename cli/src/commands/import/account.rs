//! Imports an account from another service. The control plane does the work; this module reports its progress.

use std::{collections::BTreeSet, io, time::Duration};

use serde::Serialize;
use tokio::time::sleep;
use wcdn_json::imports as json;
use wcdn_proto::pb::admin::v1::{
    BeginImportRequest, GetImportRequest, Import, ImportCount, ImportFile, ImportOutcome,
    ImportState, ListImportFilesRequest, StopImportRequest,
};

use crate::{
    args::ImportAccountArgs,
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    progress::Progress,
    table::Table,
    text::{self, count},
};

const CALL_LABEL: &str = "the import";

/// Interval between progress polls.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Files per page, and the maximum number of failed files to report.
const PAGE_SIZE: u32 = 1_000;
const MAX_REPORTED_FAILURES: usize = 10_000;

#[derive(Debug, Serialize)]
struct AccountImportJson<'a> {
    import: json::Import,
    failures: Vec<FailedFileJson<'a>>,
}

/// Differs from REST, which has `remoteId` for `id`.
#[derive(Debug, Serialize)]
struct FailedFileJson<'a> {
    id: &'a str,
    vault: &'a str,
    name: &'a str,
    problem: &'a str,
}

/// Starts an import, or attaches to the running one, and reports the result.
pub(super) async fn import_account(
    client: &mut Client,
    output: &Output,
    args: ImportAccountArgs,
) -> Result<CommandOutcome, Failure> {
    let ImportAccountArgs { publisher, dry_run, renew, vault_prefix } = args;
    let req = BeginImportRequest { publisher, vault_prefix, dry_run, renew };
    let rpc = async |admin: &mut Admin, request| admin.imports.begin_import(request).await;
    let response = client.call(CALL_LABEL, req, rpc).await?;
    let mut import = client.present(CALL_LABEL, response.import, "no import")?;
    if dry_run && !import.dry_run {
        complain(
            "an import of this account is already running; showing its progress instead of a dry run",
        );
    }
    let progress = Progress::new(output.is_quiet());
    let is_interrupted = tokio::select! {
        result = poll_until_finished(client, &mut import, &progress) => result.map(|()| false)?,
        signal = tokio::signal::ctrl_c() => signal.map(|()| true)?,
    };
    progress.clear();
    if is_interrupted {
        let id = &import.id;
        complain(&format!(
            "import {id} continues in the background; run the same command to follow it, or stop it with: \
             wcdn vaults import stop {id}"
        ));
        return Ok(CommandOutcome::Interrupted);
    }
    if !renew
        && !output.is_json()
        && !output.is_quiet()
        && import.linked.is_some_and(|linked| linked.files > 0)
    {
        complain(super::NOT_RENEWED);
    }
    report_result(client, output, &import).await
}

pub(super) async fn stop(
    client: &mut Client,
    output: &Output,
    id: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.imports.stop_import(request).await;
    let response = client.call(CALL_LABEL, StopImportRequest { id }, rpc).await?;
    let import = client.present(CALL_LABEL, response.import, "no import")?;
    print_import(output, &import, &[])?;
    Ok(CommandOutcome::Done)
}

/// Polls until the import ends. Transient failures are retried, because another control plane takes the import over.
async fn poll_until_finished(
    client: &mut Client,
    import: &mut Import,
    progress: &Progress,
) -> Result<(), Failure> {
    while matches!(import.state(), ImportState::Reading | ImportState::Moving) {
        progress.elapsed(&progress_line(import));
        sleep(POLL_INTERVAL).await;
        let req = GetImportRequest { id: import.id.clone() };
        let rpc = async |admin: &mut Admin, request| admin.imports.get_import(request).await;
        match client.call(CALL_LABEL, req, rpc).await {
            Ok(response) => *import = client.present(CALL_LABEL, response.import, "no import")?,
            Err(failure) if failure.may_heal() => client.turn().await,
            Err(failure) => return Err(failure),
        }
    }
    Ok(())
}

fn progress_line(import: &Import) -> String {
    let files = |count: Option<ImportCount>| count.map_or(0, |count| count.files);
    let failed = files(import.failed);
    let done = files(import.linked) + files(import.copied) + files(import.known) + failed;
    let status = match import.state() {
        ImportState::Reading => format!("{} found", count(done + files(import.left), "file")),
        _ => format!("{done} of {}", count(done + files(import.left), "file")),
    };
    let failed = if failed > 0 { format!(", {failed} failed") } else { String::new() };
    let waiting_label = if import.problem.is_empty() { "" } else { "; waiting: " };
    format!("{}: {status}{failed}{waiting_label}{}", import.id, import.problem)
}

async fn report_result(
    client: &mut Client,
    output: &Output,
    import: &Import,
) -> Result<CommandOutcome, Failure> {
    let failures = list_failed_files(client, &import.id).await?;
    print_import(output, import, &failures)?;
    if !output.is_json() && !output.is_quiet() {
        if let Err(failure) = print_vaults(client, output, &import.id).await {
            complain(&format!("warning: cannot list the imported vaults: {}", failure.line()));
        }
        if import.linked.is_some_and(|linked| linked.files > 0) {
            complain(
                "warning: linked files are already public on Walrus, even in a private vault, and one file's ID gives \
                 access to its whole batch; treat private files as disclosed if `wcdn doctor` reports their batch",
            );
        }
    }
    let failed = import.failed.map_or(0, |count| count.files);
    match import.state() {
        ImportState::Done if failed == 0 || import.dry_run => Ok(CommandOutcome::Done),
        ImportState::Done => {
            let counts = [import.linked, import.copied, import.known, import.failed];
            let total = counts.iter().flatten().map(|count| count.files).sum::<u64>();
            let to_usize = |count| usize::try_from(count).unwrap_or(usize::MAX);
            let description = "files could not be imported";
            Err(Failure::NotAll {
                failed: to_usize(failed),
                of: to_usize(total),
                what: description,
            })
        }
        ImportState::Stopped => {
            Err(Failure::Declined { told: "the import was stopped before it finished".to_owned() })
        }
        _ => {
            let message = format!("{}; run the same command again to resume", import.problem);
            Err(Failure::Declined { told: message })
        }
    }
}

/// Lists the files that failed, or that would fail in a dry run.
async fn list_failed_files(client: &mut Client, id: &str) -> Result<Vec<ImportFile>, Failure> {
    let mut files = Vec::new();
    visit_pages(client, id, ImportOutcome::Failed, |page| {
        files.extend(page);
        files.len() < MAX_REPORTED_FAILURES
    })
    .await?;
    Ok(files)
}

/// Names the vaults that received files, or that would in a dry run.
async fn print_vaults(client: &mut Client, output: &Output, id: &str) -> Result<(), Failure> {
    let mut vaults = BTreeSet::new();
    let paging = visit_pages(client, id, ImportOutcome::Unspecified, |page| {
        let imported = page.into_iter().filter(|file| file.outcome() != ImportOutcome::Failed);
        vaults.extend(imported.map(|file| file.vault));
        true
    });
    Progress::new(output.is_quiet())
        .during("listing the destination vaults", Box::pin(paging))
        .await?;
    if !vaults.is_empty() {
        let names = Vec::from_iter(vaults).join(", ");
        output.remark(&format!("destination vaults (new ones are private): {names}"))?;
    }
    Ok(())
}

/// Passes each page of an import's files to `visit`, until it returns false.
async fn visit_pages(
    client: &mut Client,
    id: &str,
    outcome: ImportOutcome,
    mut visit: impl FnMut(Vec<ImportFile>) -> bool,
) -> Result<(), Failure> {
    let mut page_token = String::new();
    loop {
        let req = ListImportFilesRequest {
            id: id.to_owned(),
            page_size: PAGE_SIZE,
            page_token,
            outcome: outcome.into(),
        };
        let rpc = async |admin: &mut Admin, request| admin.imports.list_import_files(request).await;
        let page = client.call(CALL_LABEL, req, rpc).await?;
        page_token = page.next_page_token;
        if !visit(page.files) || page_token.is_empty() {
            return Ok(());
        }
    }
}

fn print_import(output: &Output, import: &Import, failures: &[ImportFile]) -> io::Result<()> {
    if output.is_json() {
        let failures = failures.iter().map(FailedFileJson::from).collect();
        return output.document(&AccountImportJson { import: import_to_json(import), failures });
    }
    let labels = match import.dry_run {
        true => output.wording(
            ["would be linked (already on Walrus)", "would be copied", "would fail"],
            ["Walrus has: would be linked", "only there: would be copied", "would not come"],
        ),
        false => output.wording(
            ["linked (already on Walrus)", "copied", "failed"],
            ["linked: Walrus had them", "copied", "did not come"],
        ),
    };
    let mut table = Table::new(["FILES", "SIZE", "RESULT"]);
    for (totals, label) in [
        (import.linked, labels[0]),
        (import.copied, labels[1]),
        (import.known, output.wording("already imported", "came before")),
        (import.failed, labels[2]),
        (import.left, output.wording("remaining", "left")),
    ] {
        let ImportCount { files, bytes } = totals.unwrap_or_default();
        if files > 0 {
            let size = output.size(bytes);
            table.row([files.to_string().into(), size.into(), label.into()]);
        }
    }
    output.table(&table)?;
    let mut table = Table::new(["FILE", "ID", "ERROR"]);
    for file in failures {
        let path = format!("{}/{}", file.vault, file.name);
        table.row([path.into(), (&file.remote_id).into(), (&file.problem).into()]);
    }
    output.table(&table)?;
    let failed = import.failed.map_or(0, |count| count.files);
    match failed.saturating_sub(failures.len() as u64) {
        more @ 1.. if !failures.is_empty() => output.remark(&format!("and {more} more")),
        _ => Ok(()),
    }
}

/// Differs from REST: an unrecognized state is "unknown", and an unset `begunAt` is the Unix epoch.
fn import_to_json(import: &Import) -> json::Import {
    let begun_at = text::time(import.begun_at_ms);
    let mut document = json::Import { begun_at, ..import.clone().into() };
    text::rename_unspecified(&mut document.state);
    document
}

impl<'a> From<&'a ImportFile> for FailedFileJson<'a> {
    fn from(file: &'a ImportFile) -> Self {
        Self { id: &file.remote_id, vault: &file.vault, name: &file.name, problem: &file.problem }
    }
}
