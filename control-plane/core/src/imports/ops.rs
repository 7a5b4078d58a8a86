//! Files that come over from elsewhere: accounts, and what a list names.

pub mod catalog;

use std::collections::BTreeMap;

use futures_util::{StreamExt as _, stream};
use wcdn_proto::{
    ContentId,
    pb::admin::v1::{self as admin, ImportOutcome, ImportState},
};
use wcdn_store::{
    imports::model::{Import, ImportCounts, ImportId},
    keys::model::is_legible,
    now_ms,
    vaults::model::Vault,
};

use super::{
    ExistingWalrusContent, Importer, check_vault_renews, ciphertext, linking::check_not_encrypted,
};
use crate::{
    auth::{Caller, Operation},
    ops::{page::PageBuilder, parse},
    purge::ops::note_refused,
    records::Records,
    refusal::Refusal,
    uploads::UploadSpec,
    vaults::ops,
};

/// Files that a list may name in one call, and how many of them are looked for at once: all together take less time than a
/// call may.
const MAX_LISTED: usize = 100;
const AT_ONCE: usize = 50;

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

/// Adds what a list names, each by itself: what one lacks hinders no other.
pub async fn add(
    records: &Records,
    importing: &Importer,
    caller: &Caller,
    request: admin::ImportFilesRequest,
) -> Result<admin::ImportFilesResponse, Refusal> {
    let admin::ImportFilesRequest { vault, files, dry_run, renew } = request;
    let vault = ops::find(records, caller, &vault).await?;
    if renew {
        importing.0.intake.check_enabled()?;
        check_vault_renews(&vault)?;
    }
    if files.is_empty() || files.len() > MAX_LISTED {
        let problem = format!("has {} entries; expected 1 to {MAX_LISTED}", files.len());
        return Err(Refusal::invalid("files", problem));
    }
    let looking = files.into_iter().map(|file| {
        let vault = vault.clone();
        async move {
            let name = file.name.clone();
            (name, Box::pin(found(importing, caller, vault, file, renew)).await)
        }
    });
    let looked: Vec<_> = stream::iter(looking).buffered(AT_ONCE).collect().await;
    let mut results = Vec::with_capacity(looked.len());
    // One after the other: those of one name are its versions in the order of the list.
    for (name, found) in looked {
        let added = match found {
            Ok((_, linkable)) if dry_run => Ok((String::new(), linkable)),
            Ok((head, linkable)) => {
                let added = Box::pin(importing.import_by_reference(&head, linkable)).await;
                added.map(|file| (file.to_string(), linkable))
            }
            Err(refusal) => Err(refusal),
        };
        if let Err(refusal) = &added {
            note_refused(
                records,
                const { Operation::ImportFiles.audit_action() },
                caller.author(),
                refusal,
            );
        }
        results.push(result(name, added)?);
    }
    Ok(admin::ImportFilesResponse { results })
}

/// A file of a list, and how many bytes Walrus has of it.
async fn found(
    importing: &Importer,
    caller: &Caller,
    vault: Vault,
    file: admin::ListedFile,
    renews: bool,
) -> Result<(UploadSpec, ExistingWalrusContent), Refusal> {
    let content = file.content_id.parse::<ContentId>();
    let content = content.map_err(|error| Refusal::invalid("content_id", error.to_string()))?;
    let mut head = UploadSpec {
        vault,
        name: parse::portable_path(&file.name)
            .map_err(|problem| Refusal::invalid("name", problem))?,
        tags: parse::tags(file.tags)?,
        metadata: BTreeMap::new(),
        epochs: 0,
        max_file: 0,
        media_type: media_type(file.media_type)?,
        size: file.size,
        author: caller.author(),
        fence: None,
        headers: Default::default(),
        is_type_final: false,
        remaining_files: None,
    };
    check_not_encrypted(&head.vault)?;
    let linkable = importing.resolve_content(&head.vault, content, renews).await?;
    check_size(caller, linkable.bytes)?;
    ciphertext::check_listed_size(head.size, linkable.bytes)?;
    if importing.is_mislabeled_age_file(&head.media_type, head.name.as_str(), linkable).await {
        ciphertext::AGE_MEDIA_TYPE.clone_into(&mut head.media_type);
        head.is_type_final = true;
    }
    Ok((head, linkable))
}

/// Applies a tenant's file size limit, because an imported file is stored again when its vault renews.
fn check_size(caller: &Caller, bytes: u64) -> Result<(), Refusal> {
    let most = caller.key.settings.max_file;
    if caller.key.settings.is_bound() && most > 0 && bytes > most {
        return Err(Refusal::FileTooLarge { most });
    }
    Ok(())
}

/// What became of one of many. A store that fails ends all of it.
fn result(
    name: String,
    added: Result<(String, ExistingWalrusContent), Refusal>,
) -> Result<admin::ListedResult, Refusal> {
    let told = admin::ListedResult { name, ..admin::ListedResult::default() };
    match added {
        Ok((file, ExistingWalrusContent { bytes: size, renewal_cost_frost, .. })) => {
            Ok(admin::ListedResult { file, size, renewal_cost_frost, ..told })
        }
        Err(Refusal::StoreFailed) => Err(Refusal::StoreFailed),
        Err(refusal) => {
            let (reason, message) = (refusal.reason().to_owned(), refusal.message());
            Ok(admin::ListedResult { reason, message, ..told })
        }
    }
}

/// What somebody says that a file is: it is told to browsers as it stands.
fn media_type(said: String) -> Result<String, Refusal> {
    let is_short = said.len() <= 100 && said.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    match is_short && (said.is_empty() || said.contains('/')) {
        true => Ok(said),
        false => {
            Err(Refusal::invalid("media_type", "is not a valid media type, such as image/png"))
        }
    }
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
