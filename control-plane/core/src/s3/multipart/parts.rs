//! Receiving, copying and listing the parts of an upload.

use std::ops::Range;

use wcdn_store::{
    now_ms,
    s3::{
        model::Object,
        multipart::{MultipartUpload, Part, PartReservation},
    },
    vaults::model::Vault,
};

use super::remove_entries;
use crate::{
    auth::Caller,
    s3::{
        api::S3Api,
        error::{S3Code, S3Error, S3Result},
        objects,
        payload::{ExpectedDigests, Payload},
    },
    uploads::spool::Spool,
};

/// The highest part number.
pub const MAX_PARTS: u32 = 10_000;

/// Stores a part, replacing any earlier one with the same number.
///
/// # Errors
/// The payload is invalid, the object would exceed a limit, the spool is full, or the upload is no longer open. An earlier
/// part with this number is then kept.
#[wcdn_boxed::boxed]
pub async fn upload_part(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    upload: &MultipartUpload,
    number: u32,
    payload: Payload,
) -> S3Result<Part> {
    let size = payload.size.ok_or_else(|| {
        S3Code::MissingContentLength
            .error("a part needs Content-Length or x-amz-decoded-content-length")
    })?;
    check_size(s3, caller, vault, upload, number, size).await?;
    receive_part(s3, caller, vault, upload, number, size, payload).await
}

/// Checks that the object stays within its limits with a part of `size` bytes.
async fn check_size(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    upload: &MultipartUpload,
    number: u32,
    size: u64,
) -> S3Result<()> {
    let store = &s3.records.store;
    let others = store.in_time(store.size_of_other_parts(&upload.id, number));
    let others = store.in_turn(vault.owner_key(), others).await?;
    objects::check_upload(s3, caller, vault, &upload.key, Some(others.saturating_add(size)))
}

/// Selects the part's checksum, and stores it in a task that outlives the request.
async fn receive_part(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    upload: &MultipartUpload,
    number: u32,
    size: u64,
    mut payload: Payload,
) -> S3Result<Part> {
    if let Some(mode) = upload.settings.checksum {
        if let Some(other) = payload.checksum_algorithm().filter(|it| *it != mode.algorithm) {
            return Err(S3Code::InvalidRequest.error(format!(
                "the part has a {} checksum, but the upload was created with {}",
                other.name(),
                mode.algorithm.name()
            )));
        }
        payload.default_checksum(mode.algorithm);
    }
    let (shared, caller, id) = (s3.clone(), caller.clone(), upload.id.clone());
    let owner = vault.settings.owner.clone();
    let spool = Spool::new_part_name(
        vault.settings.server_side_encryption || upload.settings.attributes.server_side_encryption,
        &s3.records.master_key,
    );
    let work = async move {
        store_part(&shared, &caller, &owner, &id, (number, spool), size, payload).await
    };
    s3.intake.run_detached(Box::pin(work)).await
}

/// Stores a range of an object as a part. The caller must be allowed to read `source`.
///
/// # Errors
/// As for [`upload_part`], or the source cannot be read.
#[wcdn_boxed::boxed]
pub async fn copy_part(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    upload: &MultipartUpload,
    number: u32,
    (source_vault, source): (&Vault, &Object),
    range: Range<u64>,
) -> S3Result<Part> {
    let size = range.end - range.start;
    objects::check_copy(s3, caller, source_vault, vault).await?;
    check_size(s3, caller, vault, upload, number, size).await?;
    let bytes = objects::read(s3, source, range).await?;
    let payload = Payload::new(bytes, Some(size), ExpectedDigests::default());
    // A part from an encrypted object makes the whole object encrypted.
    let mut upload = upload.clone();
    upload.settings.attributes.server_side_encryption |=
        source.details.attributes.server_side_encryption;
    receive_part(s3, caller, vault, &upload, number, size, payload).await
}

/// Lists up to `limit` parts with numbers above `after`, and returns whether more follow.
///
/// # Errors
/// The database failed.
#[wcdn_boxed::boxed]
pub async fn list_parts(
    s3: &S3Api,
    vault: &Vault,
    upload: &MultipartUpload,
    after: u32,
    limit: u32,
) -> S3Result<(Vec<Part>, bool)> {
    let store = &s3.records.store;
    let parts = store.in_time(store.list_parts(&upload.id, after, limit.saturating_add(1)));
    let mut parts = store.in_turn(vault.owner_key(), parts).await?;
    let is_truncated = limit > 0 && parts.len() > limit as usize;
    parts.truncate(limit as usize);
    Ok((parts, is_truncated))
}

/// Reserves space, receives the payload and commits the part.
async fn store_part(
    s3: &S3Api,
    caller: &Caller,
    owner: &str,
    upload: &str,
    (number, spool): (u32, String),
    size: u64,
    mut payload: Payload,
) -> S3Result<Part> {
    let (intake, store) = (&s3.intake, &s3.records.store);
    let _permit = intake.acquire_upload_permit(owner)?;
    let share = intake.reserve_spool(owner, size, Some(upload)).await?;
    let api_key = caller.key.id.as_str();
    let limits = intake.part_limits(objects::max_size(s3, caller)).await?;
    let expires_at_ms = intake.next_expiry_ms();
    let reservation =
        PartReservation { upload, api_key, number, spool: &spool, size, expires_at_ms };
    store.reserve_part(reservation, limits).await??;
    drop(share);

    if let Err(error) = intake.spool_part(&spool, &mut payload, stalled).await {
        discard(s3, &spool).await;
        return Err(error);
    }
    let digests = payload.digests();
    let (md5, checksum) = (digests.md5, digests.checksum);
    let part = Part { number, spool, size, md5, checksum, created_at_ms: now_ms() };
    // After a database failure the part may still have been committed. Otherwise its reservation expires.
    match store.commit_part(upload, &part, intake.next_expiry_ms()).await? {
        Ok(replaced) => {
            remove_entries(s3, replaced).await;
            Ok(part)
        }
        Err(refused) => {
            discard(s3, &part.spool).await;
            Err(refused.into())
        }
    }
}

/// Deletes the entry and the reservation of a part that was not committed.
async fn discard(s3: &S3Api, spool: &str) {
    s3.intake.remove_spooled(spool).await;
    let store = &s3.records.store;
    // If this fails, the reservation expires.
    drop(store.remove_upload(spool, None).await);
}

fn stalled() -> S3Error {
    S3Code::RequestTimeout.error("no data arrived before the timeout; send the part again")
}
