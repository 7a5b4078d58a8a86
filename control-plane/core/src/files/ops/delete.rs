//! Permanent deletion of files, and the report of their content that stays on Walrus.

use std::{collections::BTreeSet, sync::Arc};

use wcdn_proto::{
    ContentId, RemovalTarget, Scope,
    pb::admin::v1::{self as admin, VersionState},
};
use wcdn_store::{
    files::{
        deployed,
        log_change::FileDeletion,
        model::{File, Version},
    },
    log::model::Action,
};

use super::{FileView, batch_file_result, check_file_count, find, find_removable};
use crate::{
    auth::{Caller, Operation},
    ops::parse::MAX_BLOCKED,
    purge::ops::{append, append_as, bulk},
    records::Records,
    refusal::Refusal,
};

/// Maximum number of versions that a response lists.
const MAX_LISTED: usize = 1_000;

pub async fn delete(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    request: admin::DeleteFilesRequest,
) -> Result<admin::DeleteFilesResponse, Refusal> {
    let admin::DeleteFilesRequest { files: requested, block, force } = request;
    let author = caller.author().with_force(force);
    check_file_count(&requested)?;
    if block {
        caller.may(Operation::Block)?;
    }
    let (mut results, mut files) = (Vec::new(), Vec::<File>::new());
    for id_or_path in requested {
        let found = find_removable(records, caller, &author, &id_or_path).await;
        let found = found.map(|(file, warning)| {
            let id = file.id.clone();
            if files.iter().all(|other| other.id != id) {
                files.push(file);
            }
            (id, warning)
        });
        results.push(batch_file_result(id_or_path, found)?);
    }
    let (version_files, versions) =
        list_versions(records, &files, if block { MAX_BLOCKED + 1 } else { MAX_LISTED }).await?;
    let mut remaining = remaining_content(records, view, caller, &version_files, &versions).await?;
    if block {
        remaining.iter_mut().for_each(|content| content.url.clear());
    }
    // The block comes first, because only the files connect the IDs of their bytes.
    if block && !versions.is_empty() {
        append(records, block_action(&versions)?, caller, None).await?;
    }
    let ids = Vec::from_iter(files.into_iter().map(|file| file.id));
    let change = match ids.is_empty() {
        true => None,
        false => {
            Some(bulk::delete_files(records, caller, FileDeletion::Files(ids), None, force).await?)
        }
    };
    Ok(admin::DeleteFilesResponse {
        results,
        change,
        remaining,
        blocked: block,
        destroys_keys: versions.iter().any(|version| version.encryption.is_some()),
    })
}

/// Deletes one version of a file.
///
/// # Errors
/// The version does not exist, is the current one, or is protected by a deploy.
pub async fn delete_version(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    request: admin::DeleteVersionRequest,
) -> Result<admin::DeleteVersionResponse, Refusal> {
    let store = &records.store;
    let number = request.number;
    let file = find(records, caller, &request.file).await?;
    let list = store.list_file_versions(&file.id, number.saturating_add(1), 1);
    let version = store.in_time(list).await?.pop().filter(|it| it.number == number);
    let version = version.ok_or(Refusal::NoVersion { number })?;
    let site_file = store.in_time(store.site_file(&file)).await?;
    let site_file = site_file.filter(|it| it.uses(&version.digest.unwrap_or_default()));
    let author = caller.author().with_force(request.force);
    let warning = deployed::check(site_file.as_ref(), &author)?;
    let remaining = remaining_content(records, view, caller, &[&file], &[version]).await?;
    let action = Action::DeleteVersion { file: file.id, number };
    let change = append_as(records, action, author, None).await?;
    Ok(admin::DeleteVersionResponse { change: Some(change), remaining, warning })
}

/// Lists the blobs that stay on Walrus once these versions are deleted. `files` has the file of each version.
async fn remaining_content(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    files: &[&File],
    versions: &[Version],
) -> Result<Vec<admin::RemainingContent>, Refusal> {
    let mut remaining = Vec::new();
    // An ID gives access to the bytes.
    if caller.needs(Scope::FilesRead).is_err() {
        return Ok(remaining);
    }
    let store = &records.store;
    let bases = view.base_urls();
    let own_only = view.edge_urls().restrictions.own_only;
    let is_on_walrus = |state| matches!(state, VersionState::Storing | VersionState::Certified);
    for (file, version) in files.iter().zip(view.versions(versions)) {
        let mut ids = Vec::new();
        if version.split {
            let mut parts = store.in_time(store.split_parts(&file.id, version.number)).await?;
            parts.retain(|part| is_on_walrus(part.state));
            ids.extend(parts.iter().map(|part| part.blob.to_string()));
        } else if is_on_walrus(version.state()) && !version.content_id.is_empty() {
            ids.push(version.content_id.clone());
        }
        let serves_any_blob = !version.names_only && !version.needs_pin && !own_only;
        for content_id in ids {
            let blob = content_id.parse::<ContentId>().ok().map(|id| id.blob());
            let is_served = match blob.filter(|_| serves_any_blob) {
                Some(blob) => !store.in_time(store.is_first_stored(&blob)).await?,
                None => false,
            };
            // Unlike `blob_url`, this includes the URL of ciphertext.
            let url = bases.preferred(&format!("/cdn/{content_id}")).filter(|_| is_served);
            remaining.push(admin::RemainingContent {
                file: format!("{}/{}", file.vault_name, file.name),
                url: url.unwrap_or_default(),
                content_id,
                expires_at_ms: version.ends_at_ms,
                server_side_encryption: version.server_side_encryption,
            });
            if remaining.len() == MAX_LISTED {
                return Ok(remaining);
            }
        }
    }
    Ok(remaining)
}

/// Returns up to `limit` versions of the files, and the file of each version.
async fn list_versions<'a>(
    records: &Records,
    files: &'a [File],
    limit: usize,
) -> Result<(Vec<&'a File>, Vec<Version>), Refusal> {
    let store = &records.store;
    let mut version_files = Vec::new();
    let mut versions = Vec::new();
    for file in files {
        match u32::try_from(limit - versions.len()).unwrap_or(0) {
            0 => break,
            _ if file.versions == 1 => versions.push(file.current.clone()),
            rest => versions
                .extend(store.in_time(store.list_file_versions(&file.id, u32::MAX, rest)).await?),
        }
        version_files.resize(versions.len(), file);
    }
    Ok((version_files, versions))
}

fn block_action(versions: &[Version]) -> Result<Action, Refusal> {
    if versions.len() > MAX_BLOCKED {
        return Err(Refusal::invalid(
            "block",
            format!("covers more than {MAX_BLOCKED} versions; delete fewer files at once"),
        ));
    }
    let ids: BTreeSet<RemovalTarget> =
        versions.iter().filter_map(Version::removal_target).collect();
    let reason: Arc<str> = "the file was deleted".into();
    Ok(Action::block(ids.into_iter().map(|id| (id, Arc::clone(&reason))).collect()))
}
