//! Upload operations, both single-request and resumable.

mod accepted;
mod head;
mod parts;
pub mod review;
pub mod urls;
mod wait;

use std::pin::pin;

use bytes::Bytes;
use futures_util::stream;
use tokio::{task::coop::consume_budget, time::timeout};
use tonic::{Status, Streaming};
use wcdn_proto::{
    KeyId, Scope,
    pb::admin::v1::{self as admin, VersionState, upload_file_request::Part as Message},
};
use wcdn_store::{
    base32,
    files::model::{File, FileName},
    publishing::lost::SEARCHING_MESSAGE,
    uploads::{Upload, UploadConcatRole},
    vaults::{model::Vault, normalize_nfc},
};

pub use self::{
    accepted::AcceptedFiles,
    head::parse_upload_spec as read_head,
    parts::{
        ResumableUploadParams, append_part, concatenate, get_upload, start_upload, terminate_upload,
    },
    wait::until_served,
};
use super::{NewUpload, UploadPipeline, UploadSpec, UploadStream};
use crate::{
    auth::{Caller, Operation},
    files::{ops, ops::FileView},
    ops::parse,
    publishing::{Publishing, ops::warn_if_unstorable},
    purge::ops::note_refused,
    records::Records,
    refusal::Refusal,
    uploads,
};

/// Key derivation context for upload IDs that are derived from a token.
const UPLOAD_ID_KDF_CONTEXT: &str = "wcdn 2026 upload token";

/// Receives and stores a file. Rejected uploads are recorded in the audit log.
#[wcdn_boxed::boxed]
pub async fn ingest(
    records: &Records,
    intake: &UploadPipeline,
    spec: &UploadSpec,
    bytes: UploadStream<'_>,
) -> Result<File, Refusal> {
    audit_refusal(records, spec, intake.ingest(spec, bytes).await)
}

fn audit_refusal<T>(
    records: &Records,
    spec: &UploadSpec,
    result: Result<T, Refusal>,
) -> Result<T, Refusal> {
    result.inspect_err(|refusal| {
        note_refused(
            records,
            const { Operation::UploadFile.audit_action() },
            spec.author.clone(),
            refusal,
        )
    })
}

#[wcdn_boxed::boxed]
pub async fn upload_stream(
    records: &Records,
    intake: &UploadPipeline,
    publishing: &Publishing,
    view: &FileView,
    caller: &Caller,
    messages: Streaming<admin::UploadFileRequest>,
) -> Result<admin::UploadFileResponse, Refusal> {
    let (records, task_intake, task_caller) = (records.clone(), intake.clone(), caller.clone());
    let work = async move { receive_upload(&records, &task_intake, &task_caller, messages).await };
    let (spec, mut file) = intake.run_detached(work).await?;
    warn_if_unstorable(publishing, &spec.vault, spec.epochs, &mut file).await;
    let (file, terms) =
        (Some(file_visible_to_uploader(view, caller, &file)), Some(view.upload_terms(&spec)));
    Ok(admin::UploadFileResponse { file, terms })
}

/// Returns the file as its uploader may see it. The upload may have replaced an existing file, so tags and metadata are
/// hidden from callers without read access.
pub fn file_visible_to_uploader(view: &FileView, caller: &Caller, file: &File) -> admin::File {
    let mut visible = view.file(file);
    if caller.needs(Scope::FilesRead).is_err() {
        visible.tags.clear();
        visible.metadata.clear();
    }
    visible
}

/// Adds the warning of [`warn_if_unstorable`] to the file of a finished resumable upload.
///
/// # Errors
/// The database failed.
#[wcdn_boxed::boxed]
pub async fn with_storage_warning(
    records: &Records,
    publishing: &Publishing,
    upload: &Upload,
    mut file: File,
) -> Result<File, Refusal> {
    if let Some(vault) = records.store.in_time(records.store.vault(file.vault.as_str())).await? {
        warn_if_unstorable(publishing, &vault, upload.head.epochs, &mut file).await;
    }
    Ok(file)
}

/// Returns the progress of the upload with the given token.
pub async fn get(
    records: &Records,
    intake: &UploadPipeline,
    publishing: &Publishing,
    view: &FileView,
    caller: &Caller,
    request: admin::GetUploadRequest,
) -> Result<admin::GetUploadResponse, Refusal> {
    let token = parse::token(request.token)?.ok_or(Refusal::NoUpload)?;
    let upload = intake
        .find_upload(&derive_upload_id_from_token(&caller.key.id, &token), caller.key.id.as_str())
        .await?;
    let file = match &upload.version {
        Some(_) => {
            let file = file_of_finished_upload(records, intake, caller, &upload).await?;
            Some(with_storage_warning(records, publishing, &upload, file).await?)
        }
        None => None,
    };
    let file = file.map(|file| file_visible_to_uploader(view, caller, &file));
    Ok(admin::GetUploadResponse { received: upload.received, file })
}

/// Returns the file of a finished upload. If the file no longer matches, deletes the upload so that the client sends it
/// again.
async fn file_of_finished_upload(
    records: &Records,
    intake: &UploadPipeline,
    caller: &Caller,
    upload: &Upload,
) -> Result<File, Refusal> {
    if let Some(file) = current_file(records, caller, upload).await? {
        return Ok(file);
    }
    intake.delete_upload(&upload.id).await?;
    Err(Refusal::NoUpload)
}

/// Rejects a finished upload whose name no longer resolves to it, so that the client uploads again.
///
/// # Errors
/// [`Refusal::NoUpload`] if the file is being deleted, was deleted, trashed, renamed or moved, has another current version, or is not stored.
#[wcdn_boxed::boxed]
pub async fn check_file_is_current(
    records: &Records,
    caller: &Caller,
    upload: &Upload,
) -> Result<(), Refusal> {
    if upload.version.is_some() && current_file(records, caller, upload).await?.is_none() {
        return Err(Refusal::NoUpload);
    }
    Ok(())
}

/// Returns the file of a finished upload, if it still has the uploaded name and version.
async fn current_file(
    records: &Records,
    caller: &Caller,
    upload: &Upload,
) -> Result<Option<File>, Refusal> {
    let uploaded = upload.version.as_ref().ok_or(Refusal::NoUpload)?;
    // Checked first: a job that deletes the file between the two reads is then noticed by the second.
    if records.store.in_time(records.store.is_being_deleted(&uploaded.file)).await? {
        return Ok(None);
    }
    match ops::find(records, caller, uploaded.file.as_str()).await {
        Ok(file)
            if file.current.number == uploaded.version
                && file_matches_upload(&file, &upload.head) =>
        {
            Ok(Some(file))
        }
        Ok(_) | Err(Refusal::NoFile { .. }) => Ok(None),
        Err(refusal) => Err(refusal),
    }
}

/// Returns whether the file is still at the uploaded path, and is on Walrus or queued for it.
fn file_matches_upload(file: &File, description: &admin::UploadHead) -> bool {
    let is_lost = matches!(file.current.stored.state, VersionState::Failed | VersionState::Expired)
        || file.current.stored.problem == SEARCHING_MESSAGE;
    let is_in_vault = file.vault.as_str() == description.vault
        || normalize_nfc(&file.vault_name) == normalize_nfc(&description.vault);
    let name_matches = FileName::parse(&description.name).is_ok_and(|name| name == file.name);
    is_in_vault && name_matches && file.trashed_at_ms == 0 && !is_lost
}

async fn receive_upload(
    records: &Records,
    intake: &UploadPipeline,
    caller: &Caller,
    mut messages: Streaming<admin::UploadFileRequest>,
) -> Result<(UploadSpec, File), Refusal> {
    let first = timeout(intake.stall_timeout(), messages.message()).await;
    let first =
        first.map_err(|_| Refusal::UploadBroken)?.map_err(|status| stream_read_refusal(&status))?;
    let Some(Message::Head(description)) = first.and_then(|first| first.part) else {
        return Err(Refusal::invalid(
            "head",
            "is missing; the first message must describe the file",
        ));
    };
    let (token, offset) = (parse::token(description.token.clone())?, description.offset);
    let spec = head::parse_upload_spec(records, caller, description.clone()).await?;
    let bytes = pin!(stream::unfold(messages, |mut messages| async move {
        next_bytes(&mut messages).await.transpose().map(|next| (next, messages))
    }));
    let Some(token) = token else {
        return match offset {
            0 => ingest(records, intake, &spec, bytes).await.map(|file| (spec, file)),
            _ => Err(Refusal::invalid(
                "token",
                "is missing; an upload without a token must start at offset 0",
            )),
        };
    };
    let file = receive_resumable(
        records,
        intake,
        caller,
        &spec.vault,
        (token.as_str(), description),
        offset,
        bytes,
    );
    file.await.map(|file| (spec, file))
}

/// Reads the next bytes of an upload. Empty messages are skipped, so they do not reset the stall timeout.
async fn next_bytes(
    messages: &mut Streaming<admin::UploadFileRequest>,
) -> Result<Option<Bytes>, Refusal> {
    while let Some(message) =
        messages.message().await.map_err(|status| stream_read_refusal(&status))?
    {
        let Some(Message::Bytes(bytes)) = message.part else {
            return Err(Refusal::invalid("head", "must be sent once, before any data"));
        };
        if !bytes.is_empty() {
            return Ok(Some(bytes));
        }
        consume_budget().await;
    }
    Ok(None)
}

/// Returns the refusal for a message of an upload that could not be read.
fn stream_read_refusal(status: &Status) -> Refusal {
    parse::entries::refusal_from_status(status).unwrap_or(Refusal::UploadBroken)
}

/// Resumes the upload with this token, or starts it.
async fn receive_resumable(
    records: &Records,
    intake: &UploadPipeline,
    caller: &Caller,
    vault: &Vault,
    (token, description): (&str, admin::UploadHead),
    offset: u64,
    bytes: UploadStream<'_>,
) -> Result<File, Refusal> {
    let (id, key) = (derive_upload_id_from_token(&caller.key.id, token), caller.key.id.as_str());
    let max_file = caller.key.settings.max_file;
    let existing = match intake.find_upload(&id, key).await {
        Ok(upload) if upload.version.is_some() => {
            match file_of_finished_upload(records, intake, caller, &upload).await {
                Err(Refusal::NoUpload) => None,
                file => return file,
            }
        }
        Ok(upload) => Some(upload),
        Err(Refusal::UploadExpired | Refusal::NoUpload) => None,
        Err(refusal) => return Err(refusal),
    };
    let writer = match existing {
        Some(upload)
            if (&upload.head.vault, &upload.head.name)
                != (&description.vault, &description.name) =>
        {
            return Err(Refusal::invalid(
                "token",
                "belongs to the upload of another file; use a new token",
            ));
        }
        Some(upload) => intake.resume_upload(&upload.id, max_file).await?,
        None => {
            head::check_fits_quota(vault, description.size)?;
            let (length, metadata, kind) =
                (description.size, String::new(), UploadConcatRole::Whole);
            let (key, owner) = (key.to_owned(), vault.settings.owner.clone());
            let new_upload = NewUpload {
                id,
                key,
                owner,
                head: description,
                metadata,
                length,
                kind,
                max_file,
                is_sealed: vault.settings.server_side_encryption,
            };
            intake.create_resumable(new_upload).await?.ok_or(Refusal::UploadBusy)?
        }
    };
    let part = uploads::PartParams { offset, is_last: true, ..uploads::PartParams::default() };
    match append_part(records, caller, writer, part, bytes).await? {
        // Return the file as stored: another client may already have uploaded a newer version.
        (_, Some(file)) => Ok(file),
        (upload, None) if upload.version.is_some() => {
            file_of_finished_upload(records, intake, caller, &upload).await
        }
        // The stream ended before the declared size.
        (_, None) => Err(Refusal::UploadBroken),
    }
}

/// Derives the upload ID from a key and a token, so that any control plane can find the upload but no other key can.
fn derive_upload_id_from_token(key: &KeyId, token: &str) -> String {
    let mut hasher = blake3::Hasher::new_derive_key(UPLOAD_ID_KDF_CONTEXT);
    hasher.update(key.as_str().as_bytes()).update(b"\n").update(token.as_bytes());
    base32::encode(&hasher.finalize().as_bytes()[..20])
}
