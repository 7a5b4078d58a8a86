//! `wcdn files renew`: starts or stops renewing imported files.

use serde_json::json;
use wcdn_proto::pb::admin::v1::{File, ListFilesRequest, UpdateFileRequest, Version};

use super::{FILE_LIST_LABEL, MAX_PAGES, PAGE_SIZE, send_update};
use crate::{
    client::{Admin, Client},
    commands::confirm::confirm,
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    text::count,
};

/// The flags of the command.
pub(super) struct Options {
    pub(super) renew: bool,
    pub(super) force: bool,
    pub(super) yes: bool,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    mut files: Vec<String>,
    vault: Option<String>,
    Options { renew, mut force, yes }: Options,
) -> Result<CommandOutcome, Failure> {
    let state = if renew { "on" } else { "off" };
    if let Some(vault) = vault {
        files = find_files_to_change(client, vault, renew).await?;
        if !yes && !files.is_empty() {
            let selected = count(files.len() as u64, "imported file");
            let effect = if renew { "can cost WAL at once" } else { "lets them expire" };
            let question = format!("Turning renewal {state} for {selected} {effect}.");
            confirm(&question, "no file was changed")?;
        }
        // The files with the same content are all selected.
        force = true;
    }
    let total = files.len();
    for (done, file) in files.into_iter().enumerate() {
        let request =
            UpdateFileRequest { file, renew: Some(renew), force, ..UpdateFileRequest::default() };
        send_update(client, request).await.map_err(|failure| failure.partly(done, total))?;
    }
    if output.is_json() {
        output.document(&json!({"files": total, "renew": renew}))?;
    } else {
        output.remark(&format!("turned renewal {state} for {}", count(total as u64, "file")))?;
    }
    Ok(CommandOutcome::Done)
}

/// Returns the IDs of a vault's imported files that have the other setting.
async fn find_files_to_change(
    client: &mut Client,
    vault: String,
    renew: bool,
) -> Result<Vec<String>, Failure> {
    // The control plane knows the CID only of bytes that were uploaded to it.
    let differs = |version: &Version| match version.skips_renewal {
        true => renew,
        false => !renew && version.cid.is_empty(),
    };
    let must_change = |file: &File| file.current.as_ref().is_some_and(differs);
    let mut ids = Vec::new();
    let mut request =
        ListFilesRequest { vault, page_size: PAGE_SIZE, ..ListFilesRequest::default() };
    for _ in 0..MAX_PAGES {
        let rpc = async |admin: &mut Admin, request| admin.files.list_files(request).await;
        let page = client.call(FILE_LIST_LABEL, request.clone(), rpc).await?;
        ids.extend(page.files.into_iter().filter(must_change).map(|file| file.id));
        if page.next_page_token.is_empty() {
            return Ok(ids);
        }
        request.page_token = page.next_page_token;
    }
    client.present(FILE_LIST_LABEL, None, "no last page")
}
