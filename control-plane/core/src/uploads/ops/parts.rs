//! Resumable uploads, which span several requests.

use std::{collections::HashSet, pin::pin};

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    files::model::File,
    uploads::{Upload, UploadConcatRole, UploadedVersion},
};

use super::{
    audit_refusal, check_file_is_current, derive_upload_id_from_token, head, note_refused,
};
use crate::{
    auth::{Caller, Operation},
    records::Records,
    refusal::Refusal,
    uploads::{NewUpload, PartParams, UploadPipeline, UploadStream, UploadWriter, spool::Spool},
    vaults,
};

/// Parameters for creating a resumable upload.
#[derive(Debug, Default)]
pub struct ResumableUploadParams {
    pub head: admin::UploadHead,
    /// The metadata as it appeared in the request header.
    pub metadata: String,
    pub length: Option<u64>,
    /// Whether this is a partial upload, to be concatenated with others.
    pub is_part: bool,
}

/// Creates an upload with an unguessable ID.
///
/// # Errors
/// The upload could never be accepted as a file.
#[wcdn_boxed::boxed]
pub async fn start_upload(
    records: &Records,
    intake: &UploadPipeline,
    caller: &Caller,
    params: ResumableUploadParams,
) -> Result<UploadWriter, Refusal> {
    let ResumableUploadParams { head: description, metadata, length, is_part } = params;
    let mut owner = caller.share_name().to_owned();
    // A partial upload does not name its vault, which may be any encrypted one.
    let mut is_sealed =
        is_part && records.store.in_time(records.store.has_encrypted_vaults()).await?;
    if !is_part {
        // Fail early, before the client sends any data.
        let vault = head::parse_upload_spec(records, caller, description.clone()).await?.vault;
        head::check_fits_quota(&vault, length)?;
        is_sealed = vault.settings.server_side_encryption;
        owner = vault.settings.owner;
    } else if caller.key.settings.owners.is_empty()
        && let Ok(vault) = vaults::ops::find(records, caller, &owner).await
    {
        // Keys for different vaults of one owner use the same share.
        owner = vault.settings.owner;
    }
    let (id, key) = (Spool::new_entry_name(), caller.key.id.to_string());
    let kind = if is_part { UploadConcatRole::Part } else { UploadConcatRole::Whole };
    let max_file = caller.key.settings.max_file;
    let new_upload = NewUpload {
        id,
        key,
        owner,
        head: description,
        metadata,
        length,
        kind,
        max_file,
        is_sealed,
    };
    intake.create_resumable(new_upload).await?.ok_or(Refusal::UploadBusy)
}

/// Appends a part, and creates the file if it was the last. Returns the upload's state and the new file.
///
/// # Errors
/// The reason for the failure. Received bytes are kept unless the whole upload is rejected.
#[wcdn_boxed::boxed]
pub async fn append_part(
    records: &Records,
    caller: &Caller,
    mut writer: UploadWriter,
    part: PartParams,
    bytes: UploadStream<'_>,
) -> Result<(Upload, Option<File>), Refusal> {
    if writer.upload_state().version.is_some() {
        return Ok((writer.release().await?, None));
    }
    if let Err(refusal) = writer.receive_part(part, bytes).await {
        writer.release().await?;
        return Err(refusal);
    }
    Box::pin(finish_upload(records, caller, writer)).await
}

/// Returns the state of the caller's upload. A complete upload that has no file yet, because the control plane crashed
/// or the scanner was down, is finished now.
///
/// # Errors
/// [`Refusal::NoUpload`], both for a missing upload and for another key's.
#[wcdn_boxed::boxed]
pub async fn get_upload(
    records: &Records,
    intake: &UploadPipeline,
    caller: &Caller,
    id: &str,
) -> Result<Upload, Refusal> {
    let upload = intake.find_upload(id, caller.key.id.as_str()).await?;
    let is_complete = upload.length == Some(upload.received);
    if upload.version.is_some() || upload.kind != UploadConcatRole::Whole || !is_complete {
        return Ok(upload);
    }
    let (records, task_intake, caller) = (records.clone(), intake.clone(), caller.clone());
    let work = async move {
        let writer = task_intake.resume_upload(&upload.id, caller.key.settings.max_file).await?;
        Box::pin(finish_upload(&records, &caller, writer)).await.map(|(upload, _file)| upload)
    };
    intake.run_detached(work).await
}

/// Concatenates partial uploads into a file, then deletes them. A repeated request returns the same upload.
///
/// # Errors
/// A part is missing or incomplete, or the file is rejected.
#[wcdn_boxed::boxed]
pub async fn concatenate(
    records: &Records,
    intake: &UploadPipeline,
    caller: &Caller,
    params: ResumableUploadParams,
    ids: Vec<String>,
) -> Result<Upload, Refusal> {
    let request = format!("final\n{}\n{}", params.metadata, ids.join(" "));
    let id = derive_upload_id_from_token(&caller.key.id, &request);
    let result = Box::pin(concatenate_once(records, intake, caller, params, ids, &id)).await;
    // An earlier request has deleted the parts, possibly while this one waited for them.
    if matches!(result, Err(Refusal::NoUpload | Refusal::UploadBusy))
        && let Ok(earlier) = intake.find_upload(&id, caller.key.id.as_str()).await
    {
        Box::pin(check_file_is_current(records, caller, &earlier)).await?;
        return Ok(earlier);
    }
    result
}

/// Creates the upload `joined_id` while it holds the lease of the first part.
async fn concatenate_once(
    records: &Records,
    intake: &UploadPipeline,
    caller: &Caller,
    params: ResumableUploadParams,
    ids: Vec<String>,
    joined_id: &str,
) -> Result<Upload, Refusal> {
    let mut parts = Vec::new();
    for (n, id) in ids.iter().enumerate() {
        let part = intake.find_upload(id, caller.key.id.as_str()).await?;
        if part.kind != UploadConcatRole::Part || part.length != Some(part.received) {
            let problem = format!("refers to part {} of {}, which is incomplete", n + 1, ids.len());
            return Err(Refusal::invalid("Upload-Concat", problem));
        }
        // A request can name a thousand parts, each with 32 KiB of metadata that is not used.
        parts.push(Upload { head: admin::UploadHead::default(), metadata: String::new(), ..part });
    }
    let first = ids.first().ok_or(Refusal::NoUpload)?;
    let lock = Box::pin(intake.lock_part(first)).await?;
    let join = Box::pin(join_parts(records, intake, caller, params, &parts, joined_id));
    let result = lock.with_lease(join).await;
    if result.is_err() {
        // If this fails, the lease expires.
        drop(lock.release().await);
        return result;
    }
    // The lease stays until the part is deleted.
    drop(lock);
    for id in &ids {
        // The file exists even if this fails, and leftover parts expire.
        drop(intake.delete_upload(id).await);
    }
    result
}

/// Adds the file that consists of `parts`, and records it as the upload `joined_id`.
async fn join_parts(
    records: &Records,
    intake: &UploadPipeline,
    caller: &Caller,
    params: ResumableUploadParams,
    parts: &[Upload],
    joined_id: &str,
) -> Result<Upload, Refusal> {
    // A control plane may have stopped before it deleted the parts.
    if let Ok(earlier) = intake.find_upload(joined_id, caller.key.id.as_str()).await {
        Box::pin(check_file_is_current(records, caller, &earlier)).await?;
        return Ok(earlier);
    }
    let ids = Vec::from_iter(parts.iter().map(|part| part.id.clone()));
    let length = parts.iter().map(|part| part.received).fold(0, u64::saturating_add);
    let description = admin::UploadHead { size: Some(length), ..params.head.clone() };
    let spec = head::parse_upload_spec(records, caller, description).await?;
    let bytes = pin!(
        intake.read_entries(parts.iter().map(|part| (part.spool.clone(), part.received)).collect())
    );
    // The parts hold their space in the owner's share already, unless they are in another share or are used twice.
    let is_held = parts.iter().all(|part| part.owner == spec.vault.settings.owner)
        && HashSet::<&String>::from_iter(&ids).len() == ids.len();
    let (mut share, _exemption) = match intake.reserve_capacity(&spec).await {
        Err(Refusal::SpoolFull) if is_held => {
            (None, Some(intake.0.unreserved_copy.try_lock().map_err(|_| Refusal::SpoolFull)?))
        }
        reserved => (Some(audit_refusal(records, &spec, reserved)?), None),
    };
    let file =
        audit_refusal(records, &spec, intake.ingest_reserved(&spec, share.as_mut(), bytes).await)?;
    let joined = Upload {
        id: joined_id.to_owned(),
        key: caller.key.id.to_string(),
        owner: spec.vault.settings.owner.clone(),
        head: params.head,
        metadata: params.metadata,
        length: Some(length),
        received: length,
        sealed_bytes: 0,
        kind: UploadConcatRole::Concatenated(ids),
        spool: String::new(),
        expires_at_ms: 0,
        version: Some(UploadedVersion::from_file(&file)),
    };
    intake.record_concatenated(joined).await
}

/// Deletes an upload. A file created from it is kept.
///
/// # Errors
/// [`Refusal::NoUpload`].
#[wcdn_boxed::boxed]
pub async fn terminate_upload(
    intake: &UploadPipeline,
    caller: &Caller,
    id: &str,
) -> Result<(), Refusal> {
    match intake.find_upload(id, caller.key.id.as_str()).await {
        Ok(upload) => intake.delete_upload(&upload.id).await,
        Err(refusal) => Err(refusal),
    }
}

async fn finish_upload(
    records: &Records,
    caller: &Caller,
    writer: UploadWriter,
) -> Result<(Upload, Option<File>), Refusal> {
    let upload = writer.upload_state();
    if !writer.is_complete() || upload.kind != UploadConcatRole::Whole || upload.version.is_some() {
        return Ok((writer.release().await?, None));
    }
    let description = upload.head.clone();
    // The vault may have changed owner or been deleted since the upload began.
    match head::parse_upload_spec(records, caller, description).await {
        Ok(spec) => {
            let finished = writer.finish(&spec).await.map(|(upload, file)| (upload, Some(file)));
            finished.inspect_err(|refusal| {
                note_refused(
                    records,
                    const { Operation::UploadFile.audit_action() },
                    caller.author(),
                    refusal,
                );
            })
        }
        Err(refusal) => {
            writer.release().await?;
            Err(refusal)
        }
    }
}
