//! Permanent deletion of files, and the report of their content that stays on Walrus.

use std::{collections::BTreeSet, sync::Arc};

use wcdn_proto::{
    RemovalTarget, Scope,
    pb::admin::v1::{self as admin, VersionState},
};
use wcdn_store::{
    files::{
        log_change::FileDeletion,
        model::{File, Version},
    },
    log::model::Action,
};

use super::{FileView, batch_file_result, check_file_count, find_removable};
use crate::{
    auth::{Caller, Operation},
    ops::parse::MAX_BLOCKED,
    purge::ops::{append, bulk},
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
    let (names, versions) =
        list_versions(records, &files, if block { MAX_BLOCKED + 1 } else { MAX_LISTED }).await?;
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
    // An ID gives access to the bytes.
    let listed = if caller.needs(Scope::FilesRead).is_ok() { MAX_LISTED } else { 0 };
    let on_walrus = names.into_iter().zip(view.versions(&versions)).filter(|(_, version)| {
        matches!(version.state(), VersionState::Storing | VersionState::Certified)
            && !version.content_id.is_empty()
    });
    let bases = view.base_urls();
    // Unlike `blob_url`, this includes the URL of ciphertext.
    let served_url = |version: &admin::Version| {
        let is_rejected = block || version.names_only || version.needs_pin;
        bases.preferred(&format!("/cdn/{}", version.content_id)).filter(|_| !is_rejected)
    };
    let remaining = on_walrus.take(listed).map(|(file, version)| admin::RemainingContent {
        file,
        url: served_url(&version).unwrap_or_default(),
        content_id: version.content_id,
        expires_at_ms: version.ends_at_ms,
        server_side_encryption: version.server_side_encryption,
    });
    Ok(admin::DeleteFilesResponse {
        results,
        change,
        remaining: remaining.collect(),
        blocked: block,
        destroys_keys: versions.iter().any(|version| version.encryption.is_some()),
    })
}

/// Returns up to `limit` versions of the files, and the path of each version's file.
async fn list_versions(
    records: &Records,
    files: &[File],
    limit: usize,
) -> Result<(Vec<String>, Vec<Version>), Refusal> {
    let (store, mut names, mut versions) = (&records.store, Vec::new(), Vec::new());
    for file in files {
        match u32::try_from(limit - versions.len()).unwrap_or(0) {
            0 => break,
            _ if file.versions == 1 => versions.push(file.current.clone()),
            rest => versions
                .extend(store.in_time(store.list_file_versions(&file.id, u32::MAX, rest)).await?),
        }
        names.resize(versions.len(), format!("{}/{}", file.vault_name, file.name));
    }
    Ok((names, versions))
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
