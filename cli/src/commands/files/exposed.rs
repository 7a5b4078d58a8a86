//! `wcdn files exposed`: lists the private files whose plain text is on Walrus.

use std::io;

use serde_json::json;
use wcdn_proto::pb::admin::v1::{ExposedFile, ExposureState, ListExposedFilesRequest};

use super::{FILE_LIST_LABEL, MAX_PAGES, PAGE_SIZE};
use crate::{
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::Table,
    text::{self, NOTHING},
};

const RENEWING_ADVICE: &str = "files in the state \"renewing\" stay exposed: upload imported files again, \
    and for the others, have the operator check `wcdn alerts list`";

const DELETED_NOTICE: &str = "permanently deleted files are not listed; those that were stored in plain text \
    stay readable on Walrus until their storage expires";

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    vault: String,
) -> Result<CommandOutcome, Failure> {
    let mut files = Vec::new();
    let mut page_token = String::new();
    for _ in 0..MAX_PAGES {
        let request =
            ListExposedFilesRequest { page_size: PAGE_SIZE, page_token, vault: vault.clone() };
        let rpc = async |admin: &mut Admin, request| admin.files.list_exposed_files(request).await;
        let page = client.call(FILE_LIST_LABEL, request, rpc).await?;
        files.extend(page.files);
        page_token = page.next_page_token;
        if page_token.is_empty() {
            print(output, files)?;
            return Ok(CommandOutcome::Done);
        }
    }
    client.present(FILE_LIST_LABEL, None, "no last page")
}

fn print(output: &Output, files: Vec<ExposedFile>) -> io::Result<()> {
    if output.is_json() {
        let files = Vec::from_iter(files.into_iter().map(wcdn_json::files::ExposedFile::from));
        return output.document(&json!({"files": files}));
    }
    let mut table = Table::new(["FILE", "VERSION", "STATE", "EXPOSED UNTIL", "BLOB ID"]);
    for file in &files {
        let until = match file.state() {
            ExposureState::Renewing => "no end".to_owned(),
            _ => text::date(file.ends_at_ms).unwrap_or_else(|| "unknown".to_owned()),
        };
        let file = wcdn_json::files::ExposedFile::from(file.clone());
        table.row([
            format!("{}/{}", file.vault, file.name).into(),
            file.version.to_string().into(),
            file.state.into(),
            until.into(),
            file.blob_id.as_deref().unwrap_or(NOTHING).into(),
        ]);
    }
    output.table(&table)?;
    if files.is_empty() {
        output.remark(
            "no existing private file that is visible to this API key is on Walrus in plain text",
        )?;
    } else if files.iter().any(|file| file.state() == ExposureState::Renewing) {
        output.remark(RENEWING_ADVICE)?;
    }
    output.remark(DELETED_NOTICE)
}
