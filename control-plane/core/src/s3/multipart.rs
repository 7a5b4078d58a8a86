//! Multipart uploads. Each part is a spool entry, and completion concatenates the parts into the entry of a new object.
//!
//! An upload belongs to the API key that created it. Other keys need `files:write` to see or change it.

mod complete;
mod parts;
mod validate;

use wcdn_proto::Scope;
use wcdn_store::{
    now_ms,
    s3::{
        model::ObjectKey,
        multipart::{
            MultipartRefused, MultipartUpload, UploadListQuery, UploadPage, UploadSettings,
        },
    },
    vaults::model::Vault,
};

pub use self::{
    complete::{complete, expected_size},
    parts::{MAX_PARTS, copy_part, list_parts, upload_part},
    validate::{CompleteRequest, ListedPart, checksum_mode},
};
use super::{
    api::S3Api,
    error::{S3Code, S3Error, S3Result},
    objects,
};
use crate::{auth::Caller, uploads::spool::Spool};

/// Maximum number of open uploads per API key.
const MAX_OPEN_UPLOADS: u64 = 1_000;

/// Creates an upload, and returns its ID.
///
/// # Errors
/// The caller may not write this key, or has too many open uploads.
#[wcdn_boxed::boxed]
pub async fn create(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    key: &str,
    settings: UploadSettings,
) -> S3Result<String> {
    if ObjectKey::parse(key)?.is_folder() {
        let message = "a key that ends in \"/\" cannot have a multipart upload; use PutObject";
        return Err(S3Code::InvalidArgument.error(message));
    }
    objects::check_upload(s3, caller, vault, key, None)?;
    if settings.attributes.server_side_encryption || vault.settings.server_side_encryption {
        s3.records.master_key.verify(&s3.records.store).await?;
    }
    let upload = MultipartUpload {
        id: Spool::new_entry_name(),
        key: key.to_owned(),
        api_key: caller.key.id.to_string(),
        settings,
        created_at_ms: now_ms(),
        completion: None,
    };
    let (store, expires_at_ms) = (&s3.records.store, s3.intake.next_expiry_ms());
    if !store.add_multipart_upload(&vault.id, &upload, expires_at_ms, MAX_OPEN_UPLOADS).await? {
        return Err(S3Code::SlowDown.error(format!(
            "this API key has {MAX_OPEN_UPLOADS} open multipart uploads, which is the limit; complete or abort some"
        )));
    }
    Ok(upload.id)
}

/// Returns an open upload.
///
/// # Errors
/// `NoSuchUpload`, also if the upload is for another bucket or key, or is hidden from the caller.
#[wcdn_boxed::boxed]
pub async fn find_open(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    key: &str,
    id: &str,
) -> S3Result<MultipartUpload> {
    let upload = find(s3, caller, vault, key, id).await?;
    if upload.completion.is_none() { Ok(upload) } else { Err(MultipartRefused::NotOpen.into()) }
}

/// Deletes an upload and its parts.
///
/// # Errors
/// `NoSuchUpload`, or `OperationAborted` while the upload is being completed.
#[wcdn_boxed::boxed]
pub async fn abort(s3: &S3Api, upload: MultipartUpload) -> S3Result<()> {
    let shared = s3.clone();
    let work = async move {
        let store = &shared.records.store;
        let entries = store.abort_multipart_upload(&upload.id).await??;
        remove_entries(&shared, entries).await;
        Ok(())
    };
    s3.intake.run_detached(work).await
}

/// Lists the open uploads that the caller may see.
///
/// # Errors
/// `InvalidArgument` if the ID marker cannot be an upload ID.
#[wcdn_boxed::boxed]
pub async fn list(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    query: &UploadListQuery,
) -> S3Result<UploadPage> {
    if query.id_marker.as_deref().is_some_and(|id| !is_well_formed(id)) {
        let message =
            "upload-id-marker is not an upload ID; use NextUploadIdMarker of the previous page";
        return Err(S3Code::InvalidArgument.error(message));
    }
    let store = &s3.records.store;
    let list = store.list_multipart_uploads(&vault.id, required_api_key(caller), query);
    Ok(store.in_turn(vault.owner_key(), store.in_time(list)).await?)
}

impl From<MultipartRefused> for S3Error {
    fn from(refused: MultipartRefused) -> Self {
        match refused {
            MultipartRefused::NotOpen => S3Code::NoSuchUpload.error(
                "the multipart upload does not exist; \
                 it may have been completed or aborted, or have expired",
            ),
            MultipartRefused::Completing => S3Code::OperationAborted
                .error("the multipart upload is being completed, and cannot be changed meanwhile"),
            MultipartRefused::OverQuota => S3Code::QuotaExceeded.error(
                "the part would exceed the storage quota of the bucket or the API key; \
                 delete objects, or abort unused multipart uploads",
            ),
            MultipartRefused::NoSpace => S3Code::SlowDown.error(
                "the upload spool, or this API key's share of it, is full; \
                 retry later, or abort unused multipart uploads",
            ),
        }
    }
}

/// Returns an open or completed upload, if it is for this key and the caller may see it.
async fn find(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    key: &str,
    id: &str,
) -> S3Result<MultipartUpload> {
    let store = &s3.records.store;
    let found = match is_well_formed(id) {
        true => store.in_time(store.find_multipart_upload(&vault.id, id)).await?,
        false => None,
    };
    let is_visible = |upload: &MultipartUpload| {
        upload.key == key && required_api_key(caller).is_none_or(|id| id == upload.api_key)
    };
    Ok(found.filter(is_visible).ok_or(MultipartRefused::NotOpen)?)
}

/// Returns the caller's key ID, unless the caller may also access the uploads of other keys.
fn required_api_key(caller: &Caller) -> Option<&str> {
    (!caller.key.settings.scopes.has(Scope::FilesWrite)).then(|| caller.key.id.as_str())
}

/// Returns whether `id` has only characters that both databases can store and sort alike.
fn is_well_formed(id: &str) -> bool {
    id.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

async fn remove_entries(s3: &S3Api, entries: impl IntoIterator<Item = String>) {
    for name in entries {
        s3.intake.remove_spooled(&name).await;
    }
}
