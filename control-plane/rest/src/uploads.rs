//! REST handlers for uploads: multipart forms, and resumable uploads with `tus`.

mod metadata;
mod multipart;
mod response;
pub(crate) mod tus;
pub(crate) mod urls;

use std::{pin::pin, sync::Arc};

use axum::{Json, body::Body, response::Response};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use utoipa::{IntoParams, ToSchema};
use wcdn_core::{
    auth::{Caller, Operation},
    files,
    ops::{
        parse,
        review::{MAX_ALLOWED_PATHS, parse_acceptance},
    },
    publishing::ops::warn_if_unstorable,
    refusal::Refusal,
    services::Services,
    uploads::{ops, ops::AcceptedFiles},
};
use wcdn_json::{
    files::File,
    review::{FolderUpload, ReviewedUpload},
    time,
};
use wcdn_proto::{Scope, Span, pb::admin::v1 as admin, stored_headers::STORED_HEADERS};

use self::{
    multipart::{FormPart, MultipartReader},
    response::UploadedFiles,
};
use crate::server::{error::Problem, id::Id, read, request::ApiCall, wait::capped_wait};

/// A multipart form with the files to upload. Send all other fields before the first `file` field.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it is read as it comes; this describes it")]
#[schema(rename_all = "camelCase")]
struct FileForm {
    /// ID or name of the destination vault.
    #[schema(example = "photos")]
    vault: String,
    /// Tag to add to the files. Repeat the `tag` field to add up to 50 tags.
    #[schema(required = false, example = "summer")]
    tag: String,
    /// Storage duration for the files, in Walrus epochs (storage periods). Default: the vault's setting.
    #[schema(required = false, example = 5)]
    epochs: u32,
    /// Response header for the files' named and signed URLs, as `Name: value`. Repeat the field for each of `Cache-Control`,
    /// `Content-Disposition`, `Content-Encoding`, `Content-Language`, `Cross-Origin-Resource-Policy` and `Expires`.
    #[schema(required = false, example = "Cache-Control: public, max-age=3600")]
    header: String,
    /// Number of files that the client sends after the first one in this request. Batches stay open until they have arrived.
    #[schema(required = false, example = 0)]
    remaining_files: u32,
    /// File or folder whose risks are accepted, such as a file that looks like a secret. Repeat the field for each.
    #[schema(required = false)]
    allow: String,
    /// Kind of another risk that is accepted. For an upload, the only one is `unsupported-rule`.
    #[schema(required = false)]
    accept: String,
    /// One or more files, each with a filename. Use "/" in the filename to separate folders.
    #[schema(format = Binary, example = "cat.jpg")]
    file: String,
}

/// Query parameters for uploading files.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct UploadQuery {
    /// Maximum time to wait after the upload for the files to become available on every edge. The wait ends early if a
    /// file cannot be stored. The server limits `wait` to 25 seconds. `wait` is also limited to the server's request
    /// timeout (`limits.call_timeout`) minus one second. The response status is 201 even if the wait times out or a
    /// file cannot be stored.
    #[param(value_type = Option<String>, example = "25s")]
    wait: Option<Span>,
    /// Allow overwriting a file that a site's live deploy uses. Ignored without the `files:write` scope.
    #[serde(default)]
    #[param(required = false)]
    force: bool,
}

/// The status of a resumable upload.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Upload {
    id: String,
    /// Number of bytes received and saved to disk.
    received: u64,
    /// Total size of the upload in bytes. Null if not yet known.
    length: Option<u64>,
    /// Time after which the upload can no longer be resumed.
    #[schema(format = DateTime)]
    expires_at: Option<String>,
    /// The uploaded file. Null until the upload is complete.
    file: Option<File>,
}

/// Upload files
///
/// Uploading to an existing file name creates a new version. A successful response means that each file is saved on the
/// control plane's disk, and is served at its named URL. If one file is rejected, the files that came earlier in the
/// request are still stored.
///
/// If the vault is public or not encrypted, a file with a risk that `allow` or `accept` does not name is rejected with
/// `RISKS_NOT_ACCEPTED`. To find all risks before any file is stored, send the list of files to `POST /upload-reviews`.
#[utoipa::path(post, path = "/files", tag = "files", operation_id = "uploadFiles", params(UploadQuery),
    request_body(content = FileForm, content_type = "multipart/form-data"),
    responses((status = 201, body = UploadedFiles)))]
pub(crate) async fn create(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let (caller, UploadQuery { wait, force }) = call.admit_asking(Operation::UploadFile).await?;
    let form =
        MultipartReader::new(&call.head.headers, body, call.services.intake.stall_timeout())?;
    let (services, uploader) = (Arc::clone(&call.services), caller.clone());
    let work = async move { receive_form(&services, &uploader, form, force).await };
    let files = call.services.intake.run_detached(work).await?;
    let Services { records, nodes, file_view: view, limits, lifecycle, .. } = &*call.services;
    let wait = capped_wait(wait, limits.call_timeout);
    if !wait.is_zero() {
        let served = Box::pin(ops::until_served(records, nodes, view, &caller, &files));
        // The files are stored, so a timeout, a shutdown or a store error only ends the wait.
        drop(lifecycle.end_streams.run_until_cancelled(timeout(wait, served)).await);
    }
    let files = files.into_stream(records.clone(), Arc::clone(view), caller, !wait.is_zero());
    response::created_response(files).await
}

async fn receive_form(
    services: &Services,
    caller: &Caller,
    mut form: MultipartReader,
    force: bool,
) -> Result<AcceptedFiles, Refusal> {
    let Services { records, intake, publishing, file_view: view, .. } = services;
    let (mut fields, mut files) = (admin::UploadHead::default(), AcceptedFiles::default());
    let mut allow = Vec::new();
    let mut accept = Vec::new();
    let mut acceptance = Default::default();
    while let Some(FormPart { name, file_name, media_type }) = form.next_part().await? {
        if name == "file" {
            if fields.vault.is_empty() {
                return Err(Refusal::invalid("vault", "is missing; send it before the first file"));
            }
            if files.is_empty() {
                acceptance = parse_acceptance(&allow, &accept)?;
            }
            let name = file_name.ok_or_else(|| Refusal::invalid("file", "has no file name"))?;
            let head = admin::UploadHead { name, media_type, force, ..fields.clone() };
            let head = ops::read_head(records, caller, head).await?;
            fields.remaining_files = fields.remaining_files.and_then(|count| count.checked_sub(1));
            let bytes = pin!(form.stream_part());
            let mut file =
                ops::review::ingest_reviewed(records, intake, &head, &acceptance, bytes).await?;
            warn_if_unstorable(publishing, &head.vault, head.epochs, &mut file).await;
            files.push(view, caller, &file);
            continue;
        }
        if !files.is_empty() {
            return Err(Refusal::invalid(
                name,
                "was sent after a file, which was uploaded without it; send all other fields before the first file",
            ));
        }
        let text = form.read_part_text(&name).await?;
        match name.as_str() {
            "vault" if !fields.vault.is_empty() => {
                return Err(Refusal::invalid(
                    "vault",
                    "was sent twice; all files in a request go to one vault",
                ));
            }
            "vault" => fields.vault = text,
            "tag" => {
                fields.tags.push(text);
                parse::check_tag_count(fields.tags.len(), 0)?;
            }
            "epochs" => {
                let invalid = |_| Refusal::invalid("epochs", "must be a whole number");
                fields.epochs = text.trim().parse().map_err(invalid)?;
            }
            "header" => {
                let invalid = |problem| Refusal::invalid("header", problem);
                let (header, value) = text
                    .split_once(':')
                    .ok_or_else(|| invalid("must have the form Name: value"))?;
                if fields.headers.len() > STORED_HEADERS.len()
                    || fields.headers.insert(header.to_owned(), value.to_owned()).is_some()
                {
                    return Err(invalid("was sent too often; send each header once"));
                }
            }
            "remainingFiles" => {
                let invalid = |_| Refusal::invalid("remainingFiles", "must be a whole number");
                fields.remaining_files = Some(text.trim().parse().map_err(invalid)?);
            }
            "allow" | "accept" if allow.len() + accept.len() >= MAX_ALLOWED_PATHS => {
                let problem = "was sent too often; name a folder instead of its files";
                return Err(Refusal::invalid(name, problem));
            }
            "allow" => allow.push(text),
            "accept" => accept.push(text),
            _ => {
                let problem = "is an unknown field; use vault, tag, epochs, header, \
                               remainingFiles, allow, accept or file";
                return Err(Refusal::invalid(name, problem));
            }
        }
    }
    match files.is_empty() {
        true => Err(Refusal::invalid("file", "is missing; send at least one file")),
        false => Ok(files),
    }
}

/// Review a folder upload
///
/// Returns the risks and warnings of uploading these files, without storing anything. There are no risks if the vault is
/// encrypted and not public.
#[utoipa::path(post, path = "/upload-reviews", tag = "files", operation_id = "reviewUpload",
    request_body = FolderUpload,
    responses((status = 200, body = ReviewedUpload)))]
pub(crate) async fn review(call: ApiCall, body: Body) -> Result<Json<ReviewedUpload>, Problem> {
    let caller = call.admit(Operation::ReviewUpload).await?;
    let upload: FolderUpload = read::manifest(&call.head, body).await?;
    Ok(Json(call.services.run(&caller, admin::ReviewUploadRequest::from(upload)).await?.into()))
}

/// Get the progress of a resumable upload
#[utoipa::path(get, path = "/uploads/{id}", tag = "files", operation_id = "getUpload",
    params(("id" = String, Path, description = "Upload ID: the last path segment of the upload's URL.")),
    responses((status = 200, body = Upload)))]
pub(crate) async fn get(call: ApiCall, upload: Id) -> Result<Json<Upload>, Problem> {
    let caller = call.admit(Operation::GetUpload).await?;
    let Services { records, intake, publishing, file_view: view, .. } = &*call.services;
    let upload = ops::get_upload(records, intake, &caller, &upload.read()?).await?;
    let file = match &upload.version {
        None => None,
        Some(result) => match files::ops::find(records, &caller, result.file.as_str()).await {
            // The current version is a later upload, possibly by another visitor of the same page.
            Ok(file)
                if file.current.number != result.version
                    && caller.needs(Scope::FilesRead).is_err() =>
            {
                None
            }
            Ok(file) => {
                let file = ops::with_storage_warning(records, publishing, &upload, file).await?;
                Some(File::from(ops::file_visible_to_uploader(view, &caller, &file)))
            }
            // The file has been deleted since the upload.
            Err(Refusal::NoFile { .. }) => None,
            Err(refusal) => return Err(refusal.into()),
        },
    };
    Ok(Json(Upload {
        id: upload.id,
        received: upload.received,
        length: upload.length,
        expires_at: time(upload.expires_at_ms),
        file,
    }))
}
