//! Completion of an upload.
//!
//! A lease lets one request at a time assemble the parts. The parts are deleted only after the object is committed, so a
//! failure or a crash leaves the upload intact.

use std::{pin::pin, time::Duration};

use tokio::time::sleep;
use wcdn_store::{
    s3::{
        model::{Object, ObjectKey},
        multipart::{Completion, CompletionLease, MultipartRefused, MultipartUpload},
    },
    vaults::model::Vault,
};

use super::{
    MAX_PARTS, find, remove_entries,
    validate::{Assembly, CompleteRequest},
};
use crate::{
    auth::Caller,
    s3::{
        api::S3Api,
        error::{S3Code, S3Result},
        objects,
    },
    uploads::spool::Spool,
};

/// Interval between renewals of the lease.
const RENEW_INTERVAL: Duration = Duration::from_secs(2);

/// Interval between attempts to acquire a lease that another request holds.
const ACQUIRE_INTERVAL: Duration = Duration::from_millis(500);

/// Turns the listed parts into an object. A repeated or concurrent request with the same parts returns the same result.
///
/// The caller should run this in its own task: if the future is dropped, the upload stays locked until the lease expires.
///
/// # Errors
/// The request is invalid, a condition does not hold, or the object is rejected. The upload stays open.
#[wcdn_boxed::boxed]
pub async fn complete(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    key: &str,
    id: &str,
    request: &CompleteRequest,
) -> S3Result<Completion> {
    let _permit = s3.intake.acquire_upload_permit(&vault.settings.owner)?;
    let store = &s3.records.store;
    let (upload, lease) = loop {
        let upload = find(s3, caller, vault, key, id).await?;
        if let Some(completion) = upload.completion {
            let is_repeat = request.etag().is_some_and(|etag| etag == completion.etag);
            return if is_repeat { Ok(completion) } else { Err(MultipartRefused::NotOpen.into()) };
        }
        match store.acquire_completion_lease(id, s3.intake.next_expiry_ms()).await? {
            Ok(lease) => break (upload, lease),
            // The next lookup shows whether the other request completed the upload.
            Err(_) => sleep(ACQUIRE_INTERVAL).await,
        }
    };
    let attempt = async {
        let details = write_object(s3, caller, vault, &upload, &lease, request).await?.details;
        let completion = Completion { etag: details.etag, checksum: details.checksum };
        let entries = store.finish_multipart_upload(id, &completion).await?;
        S3Result::Ok((completion, entries))
    };
    match with_lease(s3, &lease, Box::pin(attempt)).await {
        Ok((completion, entries)) => {
            remove_entries(s3, entries).await;
            Ok(completion)
        }
        Err(error) => {
            // After a database failure the object may have been committed.
            let is_interrupted = lease.follows_interruption
                || matches!(error.code, S3Code::InternalError | S3Code::ServiceUnavailable);
            // If this fails, the lease expires.
            drop(store.release_completion_lease(&lease, is_interrupted).await);
            Err(error)
        }
    }
}

/// Returns the size of the object that a request would create, or `None` if the request is invalid or the parts cannot be read.
#[wcdn_boxed::boxed]
pub async fn expected_size(
    s3: &S3Api,
    vault: &Vault,
    upload: &MultipartUpload,
    request: &CompleteRequest,
) -> Option<u64> {
    let store = &s3.records.store;
    let parts = store.in_time(store.list_parts(&upload.id, 0, MAX_PARTS));
    let parts = store.in_turn(vault.owner_key(), parts).await.ok()?;
    Some(request.validate(&upload.settings, &parts).ok()?.size)
}

/// Validates the request, and writes the object unless an interrupted attempt already did.
async fn write_object(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    upload: &MultipartUpload,
    lease: &CompletionLease,
    request: &CompleteRequest,
) -> S3Result<Object> {
    let (store, key) = (&s3.records.store, upload.key.as_str());
    let stored = store.in_time(store.list_parts(&upload.id, 0, MAX_PARTS));
    let stored = store.in_turn(vault.owner_key(), stored).await?;
    let Assembly { sources, size, mut details } = request.validate(&upload.settings, &stored)?;
    details.attributes.server_side_encryption |= vault.settings.server_side_encryption
        || sources.iter().any(|(name, _)| Spool::is_sealed(name));
    objects::check_upload(s3, caller, vault, key, Some(size))?;
    let current = store.in_time(store.find_object(&vault.id, &ObjectKey::parse(key)?)).await?;
    match current.filter(|object| !object.is_absent()) {
        // Writing the object again would fail a condition such as `If-None-Match`.
        Some(object) if lease.follows_interruption && object.details == details => {
            return Ok(object);
        }
        // Fail before the slow steps, while the response can still have its own status.
        current => request.conditions.check(current.as_ref())?,
    }
    let conditions = request.conditions.clone();
    objects::put_assembled(s3, caller, vault, key, details, conditions, sources, size).await
}

/// Runs `work` while renewing the lease. `work` is polled during a renewal, because both may need the single write
/// connection.
async fn with_lease<T>(s3: &S3Api, lease: &CompletionLease, work: impl Future<Output = T>) -> T {
    let (store, mut work) = (&s3.records.store, pin!(work));
    loop {
        let renew = async {
            sleep(RENEW_INTERVAL).await;
            store.renew_completion_lease(lease, s3.intake.next_expiry_ms()).await
        };
        tokio::select! {
            output = work.as_mut() => return output,
            // Errors are ignored: a request that takes over writes a valid object too.
            _ = renew => {}
        }
    }
}
