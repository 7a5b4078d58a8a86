//! The paid check of `wcdn doctor --upload`: stores one small file the way any upload is stored.

use futures_util::stream;
use tokio::time::timeout;
use wcdn_proto::{
    Span,
    pb::admin::v1::{
        Check, CheckStatus, DeleteFilesRequest, UploadFileRequest, UploadHead, Version,
        VersionState, WatchFileRequest, upload_file_request::Part,
    },
};

use crate::{
    client::{Admin, Client},
    failure::Failure,
    output::Output,
};

const CALL_LABEL: &str = "the test upload";

/// Uploads a file, waits until every region has it, and deletes it so that it is never retried or renewed.
pub(super) async fn check_upload(
    client: &mut Client,
    output: &Output,
    vault: String,
    time_limit: Span,
) -> Check {
    let is_for_scripts = output.is_json() || output.is_quiet();
    // Unique content, so that the publisher has to pay instead of finding the blob already stored.
    let name = format!("wcdn-doctor-{:016x}.txt", rand::random::<u64>());
    let (path, mut version) = (format!("{vault}/{name}"), None);
    let stored =
        timeout(time_limit.duration(), upload_test_file(client, &vault, name, &mut version)).await;
    let was_accepted = version.is_some();
    let (mut status, mut message, mut next_step) = match stored {
        Ok(Err(failure)) => (
            CheckStatus::Fail,
            if is_for_scripts { failure.line_for_scripts() } else { failure.line() },
            "Use an existing vault without end-to-end encryption, and a key with the files:write scope.".to_owned(),
        ),
        Ok(Ok(())) | Err(_) => evaluate_upload(&version.unwrap_or_default(), time_limit),
    };
    if was_accepted && !delete_test_file(client, &path).await.unwrap_or(false) {
        message.push_str("; the test file could not be deleted");
        let verb = if is_for_scripts { "rm" } else { "delete" };
        next_step = format!("{next_step} Run: wcdn files {verb} {path}").trim_start().to_owned();
        status = status.max(CheckStatus::Warn);
    }
    Check { name: "upload".to_owned(), subject: vault, status: status.into(), message, next_step }
}

/// Uploads the file, then keeps `version` up to date until the file is served everywhere or has failed.
async fn upload_test_file(
    client: &mut Client,
    vault: &str,
    name: String,
    version: &mut Option<Version>,
) -> Result<(), Failure> {
    // Deleting the file before it exists shows that this key will be allowed to clean up.
    delete_test_file(client, &format!("{vault}/{name}")).await?;
    let content = format!("Test file {name}, uploaded by wcdn doctor.\n");
    let size = Some(content.len() as u64);
    let head =
        UploadHead { vault: vault.to_owned(), name, size, epochs: 1, ..UploadHead::default() };
    let parts = [Part::Head(head), Part::Bytes(content.into())];
    let parts = stream::iter(parts.map(|part| UploadFileRequest { part: Some(part) }));
    let rpc = async |admin: &mut Admin, request| admin.files.upload_file(request).await;
    let file = client.send(CALL_LABEL, parts, rpc).await?.file;
    let file = client.present(CALL_LABEL, file, "no file")?;
    *version = file.current;
    let rpc = async |admin: &mut Admin, request| admin.files.watch_file(request).await;
    let mut updates = client.open(CALL_LABEL, WatchFileRequest { file: file.id }, rpc).await?;
    while let Some(update) = client.next(CALL_LABEL, &mut updates).await? {
        let current = update.file.and_then(|file| file.current).unwrap_or_default();
        if version.insert(current).needs_operator {
            break;
        }
    }
    Ok(())
}

fn evaluate_upload(version: &Version, time_limit: Span) -> (CheckStatus, String, String) {
    let Version { publisher, cost_frost, problem, .. } = version;
    if version.state() != VersionState::Certified {
        let message = match problem.is_empty() {
            true => format!("the file was not stored on Walrus within {time_limit}"),
            false => format!("the file was not stored on Walrus: {problem}"),
        };
        let next_step = "Check the publisher's wallet and log, storing.tokens and \
                         storing.max_frost_per_day.";
        return (CheckStatus::Fail, message, next_step.to_owned());
    }
    let stored = format!("{publisher} stored a test file for {cost_frost} FROST");
    let missing = version.urls.keys().filter(|region| !version.served.contains(region));
    let mut missing: Vec<&str> = missing.map(String::as_str).collect();
    missing.sort_unstable();
    match missing.is_empty() {
        true => {
            (CheckStatus::Pass, format!("{stored}, and every region fetched it"), String::new())
        }
        false => (
            CheckStatus::Fail,
            format!("{stored}, but {} did not fetch it within {time_limit}", missing.join(", ")),
            "Check that the publisher and the aggregators belong to the same network.".to_owned(),
        ),
    }
}

async fn delete_test_file(client: &mut Client, path: &str) -> Result<bool, Failure> {
    let request = DeleteFilesRequest { files: vec![path.to_owned()], ..Default::default() };
    let rpc = async |admin: &mut Admin, request| admin.files.delete_files(request).await;
    let response = client.call(CALL_LABEL, request, rpc).await?;
    Ok(response.results.iter().all(|result| result.reason.is_empty()))
}
