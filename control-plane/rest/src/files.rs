//! REST handlers for files and their versions.

pub(crate) mod delete_version;
pub(crate) mod exposed;
pub(crate) mod keys;
mod wait;

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{
    StatusCode,
    header::{ETAG, LOCATION},
};
use serde::Deserialize;
use utoipa::IntoParams;
use wcdn_core::{
    auth::{Caller, Operation},
    files::ops,
    refusal::Refusal,
    services::Services,
};
use wcdn_json::{
    Page,
    files::{
        ChangedFile, DeletedFiles, File, FileList, FilePage, FilePatch, FileResults, Version,
        VersionChoice,
    },
    keys::moment,
    purge::Purged,
};
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::revision::RevisionPrecondition;

use self::wait::wait_until_served;
use crate::{
    purge::{Wait, purged_with_warning},
    server::{
        error::Problem,
        etags,
        force::ForceQuery,
        id::Id,
        paths::HOME,
        read,
        read::{Cursor, list_query},
        request::ApiCall,
        wait::capped_wait,
    },
};

/// Maximum number of attempts to apply a patch when concurrent updates conflict.
const MAX_PATCH_ATTEMPTS: usize = 5;

list_query! {
    /// Query parameters for listing files. All given filters must match.
    #[serde(rename_all = "camelCase")]
    pub(crate) struct FilesQuery {
        /// Filter by vault ID or name. Default: all vaults that the API key can access.
        #[serde(default)]
        #[param(required = false)]
        vault: String,
        /// Only return files whose names start with this prefix.
        #[serde(default)]
        #[param(required = false)]
        prefix: String,
        /// Set to "/" to list one folder level. With `delimiter` set, the response lists the subfolders of `prefix` in
        /// `folders` and omits the files inside those subfolders. Each subfolder counts as one item towards `limit`.
        /// `delimiter` requires `vault`, and cannot be combined with `q`, `tag`, `blobId` or `expiresBefore`.
        #[serde(default)]
        #[param(required = false)]
        delimiter: String,
        /// Only return files whose names contain this text (case-insensitive).
        #[serde(default)]
        #[param(required = false)]
        q: String,
        #[serde(default)]
        #[param(required = false)]
        tag: String,
        /// Only return files that have a version with this Walrus ID. If several small files are stored together in one
        /// blob, that blob's ID matches all of them.
        #[serde(default)]
        #[param(required = false)]
        blob_id: String,
        /// List the files in the trash instead of the active files.
        #[serde(default)]
        #[param(required = false)]
        trashed: bool,
        /// Only return files whose `endsAt` is before this time (RFC 3339). This includes files that have already expired,
        /// and files that are renewed automatically. Files whose `endsAt` is null never match. A page can be short or
        /// empty, so continue until `next` is null.
        #[param(format = DateTime)]
        expires_before: Option<String>,
        /// Omit the files in the vaults of hosted sites.
        #[serde(default)]
        #[param(required = false)]
        exclude_sites: bool,
    }
}

/// List files
///
/// Returns files sorted by vault and name. To browse a vault folder by folder, set `delimiter`.
#[utoipa::path(get, path = "/files", tag = "files", operation_id = "listFiles", params(FilesQuery),
    responses((status = 200, body = FilePage)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<FilePage>, Problem> {
    let (caller, query) = call.admit_asking::<FilesQuery>(Operation::ListFiles).await?;
    let expires_before = match query.expires_before {
        None => 0,
        // The start of 1970 must not disable the filter.
        time => moment("expiresBefore", time)?.max(1),
    };
    let request = admin::ListFilesRequest {
        page_size: query.limit.0,
        page_token: query.cursor,
        vault: query.vault,
        prefix: query.prefix,
        query: query.q,
        tag: query.tag,
        trashed: query.trashed,
        content_id: query.blob_id,
        ids: Vec::new(),
        expires_before,
        exclude_sites: query.exclude_sites,
    };
    let Services { records, file_view: view, .. } = &*call.services;
    Ok(Json(match query.delimiter.as_str() {
        "" => FilePage::new(call.services.run(&caller, request).await?, None),
        "/" => {
            let (list, folders) = ops::list_folder(records, view, &caller, request).await?;
            FilePage::new(list, Some(folders))
        }
        _ => return Err(Refusal::invalid("delimiter", "must be \"/\"").into()),
    }))
}

/// Get a file
///
/// Returns the file's details, current version and URLs.
#[utoipa::path(get, path = "/files/{id}", tag = "files", operation_id = "getFile",
    params(("id" = String, Path, description = "File ID, or the file's path as `vault/name` with each slash encoded as %2F."), Wait),
    responses((status = 200, body = File, headers(("etag" = String)))))]
pub(crate) async fn get(call: ApiCall, file: Id) -> Result<Response, Problem> {
    let (caller, Wait { wait }) = call.admit_asking(Operation::GetFile).await?;
    let mut file =
        load_file_and_check_revision(&call, &caller, file.read()?, &RevisionPrecondition::Any)
            .await?;
    let wait = capped_wait(wait, call.services.limits.call_timeout);
    if !wait.is_zero() {
        file = wait_until_served(&call, &caller, file, wait).await?;
    }
    Ok(file_response(file))
}

/// Update a file
///
/// Changes the file's name, vault, tags or metadata. Omitted fields are unchanged (RFC 7396). To see which edges have
/// applied a rename, pass the response's `change.id` to `GET /changes/{id}`.
#[utoipa::path(patch, path = "/files/{id}", tag = "files", operation_id = "updateFile",
    params(("id" = String, Path, description = "File ID, or the file's path as `vault/name` with each slash encoded as %2F."), ForceQuery,
        ("If-Match" = String, Header, description = "Only apply the request if the file's current ETag is one of these ETags. Use * to match any ETag.")),
    request_body = FilePatch,
    responses((status = 200, body = ChangedFile, headers(("etag" = String)))))]
pub(crate) async fn update(call: ApiCall, file: Id, body: Body) -> Result<Response, Problem> {
    let (caller, ForceQuery { force }) = call.admit_asking(Operation::UpdateFile).await?;
    let file = file.read()?;
    let if_match = etags::if_match(&call.head.headers)?;
    let patch: FilePatch = read::json(&call.head, body, read::BODY).await?;
    let mut attempts_left = MAX_PATCH_ATTEMPTS;
    loop {
        match apply_patch(&call, &caller, &file, patch.clone(), &if_match, force).await {
            // A concurrent update won. Retry, because its revision may also satisfy `If-Match`.
            Err(Problem::Refused(Refusal::FileChanged { .. })) if attempts_left > 1 => {
                attempts_left -= 1
            }
            result => {
                let admin::UpdateFileResponse { file, change } = result?;
                return Ok(changed_file_response(file.unwrap_or_default(), change));
            }
        }
    }
}

/// Applies a patch to the file's current revision. Fails on an `If-Match` mismatch or a concurrent update.
async fn apply_patch(
    call: &ApiCall,
    caller: &Caller,
    file: &str,
    patch: FilePatch,
    if_match: &RevisionPrecondition,
    force: bool,
) -> Result<admin::UpdateFileResponse, Problem> {
    let request = patch.into_request(
        &load_file_and_check_revision(call, caller, file.to_owned(), if_match).await?,
    );
    Ok(call.services.run(caller, admin::UpdateFileRequest { force, ..request }).await?)
}

/// Delete a file permanently
///
/// Deletes all versions of the file. The file's content is purged from every edge, unless the same content is still in
/// use elsewhere. To see which edges have applied the purge, get its receipt from `GET /purges/{id}`.
#[utoipa::path(delete, path = "/files/{id}", tag = "files", operation_id = "deleteFile",
    params(("id" = String, Path, description = "File ID, or the file's path as `vault/name` with each slash encoded as %2F."), ForceQuery,
        ("If-Match" = Option<String>, Header, description = "Only apply the request if the file's current ETag is one of these ETags. Use * to match any ETag.")),
    responses((status = 202, body = Purged, headers(("location" = String)))))]
pub(crate) async fn delete(call: ApiCall, file: Id) -> Result<Response, Problem> {
    let (caller, ForceQuery { force }) = call.admit_asking(Operation::DeleteFiles).await?;
    let file = file.read()?;
    let if_match = etags::if_match_is_sent(&call.head.headers)?;
    let file = load_file_and_check_revision(&call, &caller, file, &if_match).await?.id;
    let request = admin::DeleteFilesRequest { files: vec![file.clone()], block: false, force };
    let response = call.services.run(&caller, request).await?;
    let warning = Some(deploy_warning(&response.results)?).filter(|text| !text.is_empty());
    // A concurrent request may have deleted the file.
    let change = response.change.ok_or(Refusal::NoFile { file })?;
    Ok(purged_with_warning(admin::PurgeResponse { change: Some(change), matched: 0 }, warning))
}

/// List the versions of a file
///
/// Returns versions, newest first.
#[utoipa::path(get, path = "/files/{id}/versions", tag = "files", operation_id = "listVersions",
    params(("id" = String, Path, description = "File ID, or the file's path as `vault/name` with each slash encoded as %2F."), Cursor),
    responses((status = 200, body = Page<Version>)))]
pub(crate) async fn versions(call: ApiCall, file: Id) -> Result<Json<Page<Version>>, Problem> {
    let (caller, Cursor { cursor, limit }) = call.admit_asking(Operation::ListVersions).await?;
    let file = file.read()?;
    let request = admin::ListVersionsRequest { file, page_size: limit.0, page_token: cursor };
    let listing = call.services.run(&caller, request);
    let list = listing.await?;
    Ok(Json(Page::new(list.versions, list.next_page_token)))
}

/// Set the current version of a file
///
/// Rolls the file back, or forward, to one of its existing versions. An expired version is rejected with `FILE_EXPIRED`.
#[utoipa::path(put, path = "/files/{id}/current", tag = "files", operation_id = "useVersion",
    params(("id" = String, Path, description = "File ID, or the file's path as `vault/name` with each slash encoded as %2F."), ForceQuery),
    request_body = VersionChoice,
    responses((status = 200, body = ChangedFile, headers(("etag" = String)))))]
pub(crate) async fn use_version(call: ApiCall, file: Id, body: Body) -> Result<Response, Problem> {
    let (caller, ForceQuery { force }) = call.admit_asking(Operation::UseVersion).await?;
    let file = file.read()?;
    let VersionChoice { version } = read::json(&call.head, body, read::BODY).await?;
    let request = admin::UseVersionRequest { file, number: version, force };
    let update = call.services.run(&caller, request);
    let admin::UseVersionResponse { file, change } = update.await?;
    Ok(changed_file_response(file.unwrap_or_default(), change))
}

/// Move a file to the trash
///
/// The file can be restored for 30 days, and is then deleted permanently. A file with server-side encryption keeps its
/// key until then. Storage is not renewed in the trash, so the file can expire earlier.
#[utoipa::path(post, path = "/files/{id}/trash", tag = "files", operation_id = "trashFile",
    params(("id" = String, Path, description = "File ID, or the file's path as `vault/name` with each slash encoded as %2F."), ForceQuery),
    responses((status = 200, body = ChangedFile, headers(("etag" = String)))))]
pub(crate) async fn trash(call: ApiCall, file: Id) -> Result<Response, Problem> {
    let (caller, ForceQuery { force }) = call.admit_asking(Operation::TrashFiles).await?;
    let file =
        load_file_and_check_revision(&call, &caller, file.read()?, &RevisionPrecondition::Any)
            .await?;
    let request = admin::TrashFilesRequest { files: vec![file.id.clone()], force };
    let response = call.services.run(&caller, request).await?;
    trash_response(&call, &caller, file, response.results, response.change).await
}

/// Restore a file from the trash
///
/// A file whose current version has expired is rejected with `FILE_EXPIRED`.
#[utoipa::path(post, path = "/files/{id}/restore", tag = "files", operation_id = "restoreFile",
    params(("id" = String, Path, description = "File ID.")),
    responses((status = 200, body = ChangedFile, headers(("etag" = String)))))]
pub(crate) async fn restore(call: ApiCall, file: Id) -> Result<Response, Problem> {
    let caller = call.admit(Operation::RestoreFiles).await?;
    let file =
        load_file_and_check_revision(&call, &caller, file.read()?, &RevisionPrecondition::Any)
            .await?;
    let request = admin::RestoreFilesRequest { files: vec![file.id.clone()] };
    let response = call.services.run(&caller, request).await?;
    trash_response(&call, &caller, file, response.results, response.change).await
}

/// Move multiple files to the trash
///
/// Each file succeeds or fails independently.
#[utoipa::path(post, path = "/files/trash", tag = "files", operation_id = "trashFiles", params(ForceQuery),
    request_body = FileList, responses((status = 200, body = FileResults)))]
pub(crate) async fn trash_many(call: ApiCall, body: Body) -> Result<Json<FileResults>, Problem> {
    let (caller, ForceQuery { force }) = call.admit_asking(Operation::TrashFiles).await?;
    let FileList { files } = read::json(&call.head, body, read::BODY).await?;
    let request = admin::TrashFilesRequest { files, force };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Restore multiple files from the trash
///
/// Each file succeeds or fails independently.
#[utoipa::path(post, path = "/files/restore", tag = "files", operation_id = "restoreFiles",
    request_body = FileList, responses((status = 200, body = FileResults)))]
pub(crate) async fn restore_many(call: ApiCall, body: Body) -> Result<Json<FileResults>, Problem> {
    let caller = call.admit(Operation::RestoreFiles).await?;
    let FileList { files } = read::json(&call.head, body, read::BODY).await?;
    let request = admin::RestoreFilesRequest { files };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Query parameters for deleting files.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct DeleteQuery {
    /// Also block the content of all versions, for every tenant. Requires the `blocks:write` scope and an API key that is not
    /// restricted to specific vaults or owners.
    #[serde(default)]
    #[param(required = false)]
    block: bool,
    /// Also delete files that a site's live deploy uses. This breaks the site.
    #[serde(default)]
    #[param(required = false)]
    force: bool,
}

/// Delete multiple files permanently
///
/// Deletes all versions of the files. Returns 202 if any file was deleted, and 200 otherwise.
#[utoipa::path(post, path = "/files/delete", tag = "files", operation_id = "deleteFiles", params(DeleteQuery),
    request_body = FileList,
    responses((status = 200, body = DeletedFiles),
        (status = 202, body = DeletedFiles, headers(("location" = String)))))]
pub(crate) async fn delete_many(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let (caller, DeleteQuery { block, force }) = call.admit_asking(Operation::DeleteFiles).await?;
    let FileList { files } = read::json(&call.head, body, read::BODY).await?;
    let request = admin::DeleteFilesRequest { files, block, force };
    let deleted = call.services.run(&caller, request).await?;
    let location = deleted.change.as_ref().map(|change| format!("{HOME}/purges/{}", change.id));
    let response = Json(DeletedFiles::from(deleted));
    Ok(match location {
        Some(location) => (StatusCode::ACCEPTED, [(LOCATION, location)], response).into_response(),
        None => response.into_response(),
    })
}

/// Loads a file and checks its revision against `if_match`.
async fn load_file_and_check_revision(
    call: &ApiCall,
    caller: &Caller,
    file: String,
    if_match: &RevisionPrecondition,
) -> Result<admin::File, Problem> {
    let request = admin::GetFileRequest { file };
    let lookup = call.services.run(caller, request);
    let file = lookup.await?.file.unwrap_or_default();
    let revision = file.revision;
    match if_match.allows_revision(revision) {
        true => Ok(file),
        false => Err(Refusal::FileChanged { revision }.into()),
    }
}

/// Builds the response to trashing or restoring one file, or returns that file's error.
async fn trash_response(
    call: &ApiCall,
    caller: &Caller,
    before: admin::File,
    results: Vec<admin::FileResult>,
    change: Option<admin::Change>,
) -> Result<Response, Problem> {
    let warning = deploy_warning(&results)?;
    match results.first().map(|result| result.reason.as_str()) {
        Some("") => {
            let any = RevisionPrecondition::Any;
            let file = load_file_and_check_revision(call, caller, before.id, &any).await?;
            Ok(changed_file_response(admin::File { warning, ..file }, change))
        }
        Some("FILE_NAME_TAKEN") => Err(Refusal::FileNameTaken { name: before.name }.into()),
        Some("FILE_EXPIRED") => {
            let number = before.current.map_or(0, |version| version.number);
            Err(Refusal::FileExpired { number }.into())
        }
        // The file was deleted concurrently.
        _ => Err(Refusal::NoFile { file: before.id }.into()),
    }
}

/// Returns the warning for a batch of one file, or the error if a deploy protects that file.
fn deploy_warning(results: &[admin::FileResult]) -> Result<String, Refusal> {
    let result = results.first().cloned().unwrap_or_default();
    let refusal = Refusal::FileDeployed { problem: result.message };
    if result.reason == refusal.reason() { Err(refusal) } else { Ok(result.warning) }
}

/// Builds a file response with its ETag. The storage status changes without changing the ETag, so this never returns
/// 304.
fn file_response(file: admin::File) -> Response {
    let file = File::from(file);
    ([(ETAG, etags::tag(file.revision))], Json(file)).into_response()
}

/// Builds the response for an updated file, with its ETag and the change sent to edges.
fn changed_file_response(file: admin::File, change: Option<admin::Change>) -> Response {
    let changed = ChangedFile::new(file, change);
    ([(ETAG, etags::tag(changed.file.revision))], Json(changed)).into_response()
}
