//! Operations that start, inspect and stop the import of an account.

pub mod catalog;
pub mod listed;

use wcdn_proto::pb::admin::v1::{self as admin, ImportOutcome, ImportState};
use wcdn_store::{
    imports::model::{Import, ImportCounts, ImportId},
    keys::model::is_legible,
    now_ms,
};

use super::Importer;
use crate::{auth::Caller, ops::page::PageBuilder, records::Records, refusal::Refusal};

/// Characters of what names of vaults begin with.
const MAX_PREFIX: usize = 50;

pub async fn begin(
    records: &Records,
    importing: &Importer,
    caller: &Caller,
    request: admin::BeginImportRequest,
) -> Result<admin::BeginImportResponse, Refusal> {
    let admin::BeginImportRequest { publisher, vault_prefix, dry_run, renew } = request;
    if renew {
        importing.0.intake.check_enabled()?;
    }
    if !importing.accounts().any(|name| name == publisher) {
        let known = importing.accounts().collect::<Vec<_>>().join(", ");
        let known = if known.is_empty() { "none configured".to_owned() } else { known };
        let asked: String = publisher.chars().take(100).collect();
        let problem = format!("is {asked:?}; accounts that can be imported: {known}");
        return Err(Refusal::invalid("publisher", problem));
    }
    let import = Import {
        id: ImportId::new(now_ms()),
        publisher,
        prefix: prefix(vault_prefix)?,
        is_dry_run: dry_run,
        renews: renew,
        state: ImportState::Reading,
        problem: String::new(),
        started_at_ms: now_ms(),
        ended_at_ms: 0,
        author: caller.author(),
        counts: ImportCounts::default(),
    };
    let begun = records.store.begin_import(&import).await?;
    if renew && !dry_run && !begun.renews {
        let id = &begun.id;
        let problem = format!(
            "cannot be added to the running import; wait for it, or run `wcdn vaults import stop {id}`"
        );
        return Err(Refusal::invalid("renew", problem));
    }
    importing.wake();
    Ok(admin::BeginImportResponse { import: Some(begun.to_wire()) })
}

pub async fn get(
    records: &Records,
    _caller: &Caller,
    request: admin::GetImportRequest,
) -> Result<admin::GetImportResponse, Refusal> {
    let import = find(records, &request.id).await?;
    Ok(admin::GetImportResponse { import: Some(import.to_wire()) })
}

pub async fn list(
    records: &Records,
    _caller: &Caller,
    _request: admin::ListImportsRequest,
) -> Result<admin::ListImportsResponse, Refusal> {
    let imports = records.store.in_time(records.store.list_recent_imports()).await?;
    Ok(admin::ListImportsResponse { imports: imports.iter().map(Import::to_wire).collect() })
}

pub async fn files(
    records: &Records,
    _caller: &Caller,
    request: admin::ListImportFilesRequest,
) -> Result<admin::ListImportFilesResponse, Refusal> {
    let import = find(records, &request.id).await?;
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let outcome = Some(request.outcome()).filter(|it| *it != ImportOutcome::Unspecified);
    while let Some(rows) = page.next_batch_size() {
        let after = page.text_cursor()?;
        let listing = records.store.import_files(&import.id, outcome, &after, rows);
        let files = records.store.in_time(listing).await?;
        page.extend(files.iter().map(|file| (file.remote_id.as_bytes().to_vec(), file.to_wire())));
    }
    let (files, next_page_token) = page.finish();
    Ok(admin::ListImportFilesResponse { files, next_page_token })
}

pub async fn stop(
    records: &Records,
    caller: &Caller,
    request: admin::StopImportRequest,
) -> Result<admin::StopImportResponse, Refusal> {
    let id = find(records, &request.id).await?.id;
    let by = caller.author();
    let stopped = records.store.stop_import(&id, &by).await?;
    let import = stopped.ok_or_else(|| Refusal::NoImport { id: id.to_string() })?;
    Ok(admin::StopImportResponse { import: Some(import.to_wire()) })
}

fn prefix(text: String) -> Result<String, Refusal> {
    let is_short = text.chars().count() <= MAX_PREFIX && !text.contains('/');
    // What follows it may begin with any letter, so it may end with a blank.
    match text.is_empty() || (is_short && is_legible(&format!("{text}x"))) {
        true => Ok(text),
        false => {
            let problem =
                format!("must be at most {MAX_PREFIX} printable characters, without \"/\"");
            Err(Refusal::invalid("vault_prefix", problem))
        }
    }
}

async fn find(records: &Records, id: &str) -> Result<Import, Refusal> {
    let unknown = || Refusal::NoImport { id: id.chars().take(100).collect() };
    let parsed = id.parse::<ImportId>().map_err(|()| unknown())?;
    records.store.in_time(records.store.find_import(&parsed)).await?.ok_or_else(unknown)
}
