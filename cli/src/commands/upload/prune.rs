//! `--delete`: moves the files that no longer exist locally to the trash.

use wcdn_proto::pb::admin::v1::{File, ListFilesRequest, TrashFilesRequest};

use super::{exclude::IGNORE_FILE, scan::FileSelection};
use crate::{
    client::{Admin, Client},
    failure::Failure,
    output::{complain, print_warning},
};

/// Files in one page of the list.
const PAGE_SIZE: u32 = 1_000;

/// Files that one request moves to the trash, each in a transaction of its own.
const TRASH_BATCH_SIZE: usize = 100;

/// A file of the vault that is absent locally.
#[derive(Debug, Clone, serde::Serialize)]
pub(super) struct RemoteOnlyFile {
    pub(super) id: String,
    pub(super) name: String,
}

/// Lists the files that `--delete` would move to the trash, in name order.
pub(super) async fn find_stale_files(
    client: &mut Client,
    vault: &str,
    selection: &FileSelection,
) -> Result<Vec<RemoteOnlyFile>, Failure> {
    let mut prefixes: Vec<&str> = selection.folders.iter().map(|it| it.prefix.as_str()).collect();
    prefixes.sort_unstable();
    prefixes.dedup_by(|inner, outer| inner.starts_with(*outer));
    let mut stale = Vec::new();
    for prefix in prefixes {
        let (vault, prefix) = (vault.to_owned(), prefix.to_owned());
        let mut request =
            ListFilesRequest { vault, prefix, page_size: PAGE_SIZE, ..Default::default() };
        loop {
            let rpc = async |admin: &mut Admin, request| admin.files.list_files(request).await;
            let page = client.call("the list of files", request.clone(), rpc).await?;
            let absent =
                page.files.into_iter().filter(|file| is_remote_only(selection, &file.name));
            stale.extend(absent.map(|File { id, name, .. }| RemoteOnlyFile { id, name }));
            if page.next_page_token.is_empty() {
                break;
            }
            request.page_token = page.next_page_token;
        }
    }
    Ok(stale)
}

/// Moves files to the trash, and adds each one that was moved to `trashed`.
pub(super) async fn move_to_trash(
    client: &mut Client,
    stale: &[RemoteOnlyFile],
    force: bool,
    trashed: &mut Vec<RemoteOnlyFile>,
) -> Result<(), Failure> {
    let mut failed = 0;
    for batch in stale.chunks(TRASH_BATCH_SIZE) {
        let request =
            TrashFilesRequest { files: batch.iter().map(|it| it.id.clone()).collect(), force };
        let rpc = async |admin: &mut Admin, request| admin.files.trash_files(request).await;
        let results = client.call("--delete", request, rpc).await?.results;
        for (file, result) in batch.iter().zip(results) {
            print_warning(&result.warning);
            match result.reason.as_str() {
                "" => trashed.push(file.clone()),
                // Another client has deleted it.
                "FILE_UNKNOWN" => {}
                _ => {
                    complain(&format!("{}: {}", file.name, result.message));
                    failed += 1;
                }
            }
        }
    }
    match failed {
        0 => Ok(()),
        _ => Err(Failure::NotAll {
            failed,
            of: stale.len(),
            what: "files were not moved to the trash",
        }),
    }
}

/// Whether a name is in the destination of a source folder, absent locally, and not excluded.
fn is_remote_only(selection: &FileSelection, name: &str) -> bool {
    // The contents of a skipped link to a folder are unknown, so they are kept too.
    let mut paths = name.match_indices('/').filter_map(|(at, _)| name.get(..at)).chain([name]);
    let is_skipped = paths.any(|path| selection.skipped.contains(path));
    let is_local = is_skipped || selection.files.contains_key(name);
    let folders = selection.folders.iter();
    let mut within = folders.filter_map(|it| Some((it, name.strip_prefix(&it.prefix)?))).peekable();
    !is_local
        && name.rsplit('/').next() != Some(IGNORE_FILE)
        && within.peek().is_some()
        && !within.any(|(folder, relative)| folder.rules.excludes_path_or_ancestor(relative))
}
