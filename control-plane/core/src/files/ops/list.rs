//! Lists of files: flat, or one folder level at a time.

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    files::{FileQuery, FolderEntry, ListPosition},
    vaults::{fold_for_search, normalize_nfc},
};

use super::{FileView, parse_ids};
use crate::{
    auth::Caller,
    ops::{
        page::{PageBuilder, invalid_page_token_error},
        parse,
    },
    records::Records,
    refusal::Refusal,
    vaults::ops,
};

/// Returns a page of the files that match every filter of the request.
pub async fn list(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    request: admin::ListFilesRequest,
) -> Result<admin::ListFilesResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let query = build_file_query(records, view, caller, request).await?;
    while let Some(rows) = page.next_batch_size() {
        let after = ListPosition::decode(page.cursor()).ok_or_else(invalid_page_token_error)?;
        let batch = records.store.in_time(records.store.list_files(&query, &after, rows)).await?;
        let mut files = batch.files.iter().map(ListPosition::encode).zip(view.files(&batch.files));
        if let Some(resume) = batch.resume {
            if files.all(|(key, file)| page.push(key, file)) {
                page.skip(resume.token());
            }
            break;
        }
        page.extend(files);
    }
    let (files, next_page_token) = page.finish();
    Ok(admin::ListFilesResponse { files, next_page_token })
}

/// Returns a page of the files directly under the request's prefix, and the subfolders on that page.
#[wcdn_boxed::boxed]
pub async fn list_folder(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    request: admin::ListFilesRequest,
) -> Result<(admin::ListFilesResponse, Vec<String>), Refusal> {
    if request.vault.is_empty() {
        return Err(Refusal::invalid("delimiter", "requires the vault parameter"));
    }
    if [&request.query, &request.tag, &request.content_id].iter().any(|it| !it.is_empty()) {
        return Err(Refusal::invalid("delimiter", "cannot be combined with q, tag or blobId"));
    }
    if request.expires_before > 0 {
        return Err(Refusal::invalid("delimiter", "cannot be combined with expiresBefore"));
    }
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let query = build_file_query(records, view, caller, request).await?;
    let edges = view.edge_urls();
    while let Some(rows) = page.next_batch_size() {
        let after = ListPosition::decode(page.cursor()).ok_or_else(invalid_page_token_error)?;
        let batch =
            records.store.in_time(records.store.list_folder_level(&query, after, rows)).await?;
        // A folder counts towards the page's limits as a file that has only a name.
        page.extend(batch.into_iter().map(|(position, entry)| match entry {
            FolderEntry::File(file) => (position.token(), view.file_with_urls(&file, &edges)),
            FolderEntry::Folder(name) => {
                (position.token(), admin::File { name, ..Default::default() })
            }
        }));
    }
    let (entries, next_page_token) = page.finish();
    let (folders, files): (Vec<_>, Vec<_>) = entries.into_iter().partition(|it| it.id.is_empty());
    let folders = folders.into_iter().map(|folder| folder.name).collect();
    Ok((admin::ListFilesResponse { files, next_page_token }, folders))
}

/// Validates the filters, and limits them to the vaults that the caller can access.
async fn build_file_query(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    request: admin::ListFilesRequest,
) -> Result<FileQuery, Refusal> {
    let terms = [("query", &request.query), ("prefix", &request.prefix), ("tag", &request.tag)];
    parse::search_terms(terms)?;
    let vault = match request.vault.is_empty() {
        true => None,
        false => Some(ops::find(records, caller, &request.vault).await?.id),
    };
    Ok(FileQuery {
        vault,
        scope: caller.accessible_vaults(&records.store).await?,
        prefix: normalize_nfc(&request.prefix),
        text: fold_for_search(&request.query),
        tag: request.tag,
        content: parse::content_filter(&request.content_id)?,
        trashed: request.trashed,
        ids: parse_ids(&request.ids)?,
        ends_before_epoch: (request.expires_before > 0)
            .then(|| view.end_epoch_bound(request.expires_before)),
        exclude_sites: request.exclude_sites,
    })
}
