//! File operations: get, update, trash, restore, delete and watch.

mod delete;
mod export_key;
pub mod exposed;
pub mod ipfs_aliases;
pub mod list;
pub mod names;
mod view;

use std::sync::Arc;

use tokio::time::{Instant, timeout};
use wcdn_proto::{
    Scope,
    pb::{admin::v1 as admin, edge::v1::Restriction},
};
use wcdn_store::{
    StoreError,
    audit::author::Author,
    files::{
        FileChange, FileRefused, deployed,
        model::{File, FileId, FileName},
    },
    members::model::Role,
    publishing::batch_hints::BatchHint,
    vaults::model::VaultId,
};

pub use self::{
    delete::{delete, delete_version},
    export_key::export_key,
    list::{list, list_folder},
    view::{FileView, encode_path},
};
use crate::{
    auth::Caller,
    imports::check_vault_renews,
    ops::{
        page::{PageBuilder, invalid_page_token_error},
        parse,
        streams::{ResponseReceiver, ResponseSender, StreamFactory},
    },
    records::Records,
    refusal::Refusal,
    uploads::UploadPipeline,
    vaults::ops,
};

/// Maximum number of files in one call.
const MAX_FILES: usize = 1_000;

/// Polling interval for file state changes that do not appear in the event log.
const WATCH_POLL_INTERVAL: std::time::Duration = std::time::Duration::from_secs(1);

/// Finds a file that the caller can access, by ID or by `vault/name`. A trashed file is found only by ID.
///
/// # Errors
/// [`Refusal::NoFile`], both for a missing file and for another tenant's.
#[wcdn_boxed::boxed]
pub async fn find(records: &Records, caller: &Caller, id_or_path: &str) -> Result<File, Refusal> {
    let not_found = || Refusal::NoFile { file: id_or_path.chars().take(200).collect() };
    // Stored text never contains NUL.
    if id_or_path.contains('\0') {
        return Err(not_found());
    }
    let found = match (id_or_path.parse::<FileId>(), id_or_path.split_once('/')) {
        (Ok(id), _) => records.store.in_time(records.store.file(&id)).await?,
        (_, Some((vault, name))) => {
            let name = FileName::parse(name).map_err(|_| not_found())?;
            match records.store.in_time(records.store.vault(vault)).await? {
                Some(vault) => {
                    let lookup = records.store.find_file_by_name(vault.id.as_str(), &name);
                    records.store.in_time(lookup).await?
                }
                None => None,
            }
        }
        (Err(()), None) => None,
    };
    let Some(file) = found else { return Err(not_found()) };
    // Do not reveal anything about the file's vault.
    ops::find(records, caller, file.vault.as_str()).await.map_err(|refusal| match refusal {
        Refusal::NoVault { .. } => not_found(),
        other => other,
    })?;
    Ok(file)
}

pub async fn get(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    request: admin::GetFileRequest,
) -> Result<admin::GetFileResponse, Refusal> {
    let file = find(records, caller, &request.file).await?;
    let file = view.file_with_parts(&records.store, &file).await?;
    Ok(admin::GetFileResponse { file: Some(file) })
}

pub async fn update(
    records: &Records,
    intake: &UploadPipeline,
    view: &FileView,
    caller: &Caller,
    request: admin::UpdateFileRequest,
) -> Result<admin::UpdateFileResponse, Refusal> {
    let before = find(records, caller, &request.file).await?;
    let name = request.name.as_deref().map(parse::file_name).transpose()?;
    if let Some(name) = name.as_ref().filter(|name| **name != before.name) {
        check_rename(records, intake, &before, name).await?;
    }
    let vault = match &request.vault {
        Some(vault) => Some(resolve_move_destination(records, caller, &before, vault).await?),
        None => None,
    };
    let tags = request.tags.map(|all| parse::replaced_tags(all.tags, &before.tags));
    let fields = before.metadata.len();
    let metadata = request.metadata.map(|all| parse::replaced_metadata(all.metadata, fields));
    if let Some(renew) = request.renew {
        if renew {
            intake.check_enabled()?;
        }
        check_renewal(records, caller, &before, vault.as_ref(), renew).await?;
    }
    let change = FileChange {
        name,
        vault,
        tags: tags.transpose()?,
        metadata: metadata.transpose()?,
        renews: request.renew,
    };
    let author = caller.author().with_force(request.force);
    let file = records.store.update_file(&before.id, request.revision, change, &author).await??;
    let is_moved = (&file.vault, &file.name) != (&before.vault, &before.name)
        || had_concurrent_write(&before, &file);
    let change =
        notify_edges_if_name_changed(records, caller, is_moved && file.trashed_at_ms == 0).await;
    Ok(admin::UpdateFileResponse { file: Some(view.file(&file)), change })
}

/// Checks that turning a file's renewal on or off has that effect. `destination` is the vault that the file moves to.
async fn check_renewal(
    records: &Records,
    caller: &Caller,
    file: &File,
    destination: Option<&VaultId>,
    renew: bool,
) -> Result<(), Refusal> {
    if renew {
        let vault = ops::find(records, caller, destination.unwrap_or(&file.vault).as_str()).await?;
        return check_vault_renews(&vault);
    }
    if file.current.to_stored().digest.is_some() && !file.current.stored.skips_renewal {
        let problem = "can be turned off only for imported files; an uploaded file follows its vault's setting";
        return Err(Refusal::invalid("renew", problem));
    }
    Ok(())
}

/// Checks that the new name is allowed for the media type of every version, because all versions are served under it.
async fn check_rename(
    records: &Records,
    intake: &UploadPipeline,
    file: &File,
    name: &FileName,
) -> Result<(), Refusal> {
    let store = &records.store;
    let vault = store.in_time(store.vault(file.vault.as_str())).await?;
    // The vault was deleted concurrently.
    let vault = vault.ok_or_else(|| Refusal::NoFile { file: file.id.to_string() })?;
    let media_types = store.in_time(store.media_types(&file.id)).await?;
    media_types
        .iter()
        .try_for_each(|media| intake.check_media_type_on_rename(&vault, media, &file.name, name))
}

/// Returns whether another write came between reading `before` and the write that produced `after`. Comparing the two then
/// does not show what the later write changed.
fn had_concurrent_write(before: &File, after: &File) -> bool {
    after.revision > before.revision + 1
}

/// Notifies edges if a name changed, and returns the change. Trashed files have no name that resolves.
async fn notify_edges_if_name_changed(
    records: &Records,
    caller: &Caller,
    is_moved: bool,
) -> Option<admin::Change> {
    if is_moved { ops::try_notify_edges(records, caller).await } else { None }
}

/// Resolves and checks the destination of a move. Files cannot enter or leave an encrypted vault, because each has its
/// own keys. Only an owner may move a file out, because the caller could delete it in the destination.
async fn resolve_move_destination(
    records: &Records,
    caller: &Caller,
    file: &File,
    vault: &str,
) -> Result<VaultId, Refusal> {
    let to = ops::find(records, caller, vault).await?;
    let from = ops::find(records, caller, file.vault.as_str()).await?;
    if to.id == from.id {
        return Ok(to.id);
    }
    if !caller.is_owner(&records.store, &from).await? {
        let role = Role::Owner.as_str();
        return Err(Refusal::RoleMissing { vault: from.name, role });
    }
    if caller.key.settings.is_bound()
        && records.store.in_time(records.store.restriction(&from)).await? == Restriction::Suspended
    {
        let what = "only an operator can move files out of a suspended vault".to_owned();
        return Err(Refusal::BeyondCaller { what });
    }
    let is_encrypted = to.settings.is_encrypted || from.settings.is_encrypted;
    if is_encrypted { Err(Refusal::VaultEncrypted) } else { Ok(to.id) }
}

pub async fn list_file_versions(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    request: admin::ListVersionsRequest,
) -> Result<admin::ListVersionsResponse, Refusal> {
    let file = find(records, caller, &request.file).await?;
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    while let Some(rows) = page.next_batch_size() {
        let before = match page.cursor() {
            [] => 0,
            number => {
                u32::from_be_bytes(number.try_into().map_err(|_| invalid_page_token_error())?)
            }
        };
        let versions =
            records.store.in_time(records.store.list_file_versions(&file.id, before, rows)).await?;
        let converted = view.versions_with_parts(&records.store, &file.id, &versions).await?;
        let keys = versions.iter().map(|version| version.number.to_be_bytes().to_vec());
        page.extend(keys.zip(converted));
    }
    let (versions, next_page_token) = page.finish();
    Ok(admin::ListVersionsResponse { versions, next_page_token })
}

pub async fn set_current_version(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    request: admin::UseVersionRequest,
) -> Result<admin::UseVersionResponse, Refusal> {
    let before = find(records, caller, &request.file).await?;
    let author = caller.author().with_force(request.force);
    let file = records.store.set_current_version(&before.id, request.number, &author).await??;
    let is_moved =
        file.current.number != before.current.number || had_concurrent_write(&before, &file);
    let change =
        notify_edges_if_name_changed(records, caller, is_moved && file.trashed_at_ms == 0).await;
    Ok(admin::UseVersionResponse { file: Some(view.file(&file)), change })
}

pub async fn trash(
    records: &Records,
    caller: &Caller,
    request: admin::TrashFilesRequest,
) -> Result<admin::TrashFilesResponse, Refusal> {
    trash_or_restore_files(records, caller, request.files, true, request.force).await
}

pub async fn restore(
    records: &Records,
    caller: &Caller,
    request: admin::RestoreFilesRequest,
) -> Result<admin::RestoreFilesResponse, Refusal> {
    let admin::TrashFilesResponse { results, change, .. } =
        trash_or_restore_files(records, caller, request.files, false, false).await?;
    Ok(admin::RestoreFilesResponse { results, change })
}

pub async fn watch_file_status(
    records: &Records,
    view: &Arc<FileView>,
    streams: &StreamFactory,
    caller: &Caller,
    request: admin::WatchFileRequest,
) -> Result<ResponseReceiver<admin::WatchFileResponse>, Refusal> {
    let permit = streams.acquire_permit(caller)?;
    let file = find(records, caller, &request.file).await?;
    // Smaller batches cost more, so a key that can only read must not close them.
    let is_unbatched = file.current.stored.content.is_none() && !file.current.is_split();
    if is_unbatched && caller.needs(Scope::FilesUpload).is_ok() {
        records.store.hint_batch(&file.vault, BatchHint::Wait, file.changed_at_ms).await;
    }
    let (records, view, watcher) = (records.clone(), Arc::clone(view), caller.clone());
    Ok(streams.spawn_operator_stream(permit, caller, |sender| async move {
        stream_updates(&records, &view, &watcher, &sender, &file.id).await
    }))
}

async fn stream_updates(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    sender: &ResponseSender<admin::WatchFileResponse>,
    id: &FileId,
) -> Result<(), Refusal> {
    let (mut heads, mut sent) = (records.log.heads(), None);
    loop {
        heads.mark_unchanged();
        let started = Instant::now();
        let file = find(records, caller, id.as_str()).await?;
        let file = view.file_with_parts(&records.store, &file).await?;
        let is_settled = view.is_in_final_state(&file);
        if sent.as_ref() != Some(&file) {
            sender.send(admin::WatchFileResponse { file: Some(file.clone()) }).await?;
            sent = Some(file);
        }
        if is_settled {
            return Ok(());
        }
        // Certification appears in the log, but fetches by regions do not, so also poll.
        drop(timeout(WATCH_POLL_INTERVAL.saturating_sub(started.elapsed()), heads.changed()).await);
    }
}

/// Trashes or restores files. Returns the result for each, and the change that updates their names on edges.
async fn trash_or_restore_files(
    records: &Records,
    caller: &Caller,
    files: Vec<String>,
    is_trashed: bool,
    force: bool,
) -> Result<admin::TrashFilesResponse, Refusal> {
    check_file_count(&files)?;
    let (mut results, mut is_moved, author) =
        (Vec::new(), false, caller.author().with_force(force));
    let mut keeps_keys = false;
    for id_or_path in files {
        let found = match is_trashed {
            true => find_removable(records, caller, &author, &id_or_path).await,
            false => find(records, caller, &id_or_path).await.map(|file| (file, String::new())),
        };
        let outcome = match found {
            Ok((file, warning)) => {
                let update = records.store.set_trashed(&file.id, is_trashed, &author);
                let set: Result<_, StoreError> = update.await;
                let set = set?.map_err(|error: FileRefused| error.into());
                is_moved |= set.is_ok() && (file.trashed_at_ms > 0) != is_trashed;
                keeps_keys |= set.is_ok() && file.current.encryption.is_some();
                if set.is_ok() && !is_moved {
                    // A concurrent request may have reversed the state after `file` was read.
                    let after = find(records, caller, file.id.as_str()).await;
                    is_moved = !after.is_ok_and(|after| after.revision == file.revision);
                }
                set.map(|()| (file.id, warning))
            }
            Err(refusal) => Err(refusal),
        };
        results.push(batch_file_result(id_or_path, outcome)?);
    }
    let change = notify_edges_if_name_changed(records, caller, is_moved).await;
    Ok(admin::TrashFilesResponse { results, change, keeps_keys })
}

/// Finds a file that no deploy protects from `author`, and the warning for its removal. The store checks again when it writes.
async fn find_removable(
    records: &Records,
    caller: &Caller,
    author: &Author,
    id_or_path: &str,
) -> Result<(File, String), Refusal> {
    let file = find(records, caller, id_or_path).await?;
    let site_file = records.store.in_time(records.store.site_file(&file)).await?;
    Ok((file, deployed::check(site_file.as_ref(), author)?))
}

/// Parses the IDs that a list is limited to.
fn parse_ids(ids: &[String]) -> Result<Vec<FileId>, Refusal> {
    if ids.len() > MAX_FILES {
        let problem = format!("has {} entries; the limit is {MAX_FILES}", ids.len());
        return Err(Refusal::invalid("ids", problem));
    }
    let ids: Result<_, ()> = ids.iter().map(|id| id.parse()).collect();
    ids.map_err(|()| Refusal::invalid("ids", "has an entry that is not a file ID (fil_…)"))
}

fn check_file_count(files: &[String]) -> Result<(), Refusal> {
    match files.len() {
        0 => Err(Refusal::invalid("files", "is empty; specify at least one file")),
        1..=MAX_FILES => Ok(()),
        count => Err(Refusal::invalid(
            "files",
            format!("has {count} entries; the maximum is {MAX_FILES}"),
        )),
    }
}

/// Builds the result for one file of a batch. A database failure fails the whole batch.
fn batch_file_result(
    file: String,
    outcome: Result<(FileId, String), Refusal>,
) -> Result<admin::FileResult, Refusal> {
    let result = admin::FileResult { file, ..admin::FileResult::default() };
    match outcome {
        Ok((id, warning)) => Ok(admin::FileResult { id: id.to_string(), warning, ..result }),
        Err(Refusal::StoreFailed) => Err(Refusal::StoreFailed),
        Err(refusal) => Ok(admin::FileResult {
            reason: refusal.reason().to_owned(),
            message: refusal.message(),
            ..result
        }),
    }
}
