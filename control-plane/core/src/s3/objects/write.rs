//! Writing objects through the upload pipeline.

use std::{collections::BTreeMap, pin::pin};

use bytes::Bytes;
use data_encoding::HEXLOWER;
use futures_util::{StreamExt as _, TryFutureExt as _, TryStreamExt as _, stream};
use tokio::time::timeout;
use wcdn_store::{
    files::model::NewVersion,
    s3::model::{
        Object, ObjectAttributes, ObjectDetails, ObjectKey, ObjectRefused, ObjectWrite,
        WriteConditions, WrittenObject,
    },
    vaults::model::Vault,
};

use crate::{
    auth::{Caller, Operation},
    purge::ops::note_refused,
    refusal::Refusal,
    s3::{
        api::S3Api,
        error::{S3Code, S3Error, S3Result},
        payload::Payload,
    },
    uploads::{UploadSpec, spool::Spool},
};

/// Size above which a write's conditions are also checked before its body is received.
const EARLY_CONDITION_BYTES: u64 = 1 << 20;

/// Maximum size of a folder marker, whose bytes are kept in the database. It has a body only if that cannot be a file.
const MAX_MARKER_BYTES: u64 = 1 << 10;

/// Returns the size in bytes of the largest object that the caller may write.
pub fn max_size(s3: &S3Api, caller: &Caller) -> u64 {
    s3.intake.max_object_bytes(match caller.key.settings.max_file {
        0 => s3.config.object_limit(s3.intake.config()),
        own_limit => own_limit,
    })
}

/// Checks the key and the size of an object that is yet to be received.
pub fn check_upload(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    key: &str,
    size: Option<u64>,
) -> S3Result<()> {
    s3.intake.check_enabled().map_err(|refusal| audit_refusal(s3, caller, refusal))?;
    if ObjectKey::parse(key)?.file_name().is_none()
        && size.is_some_and(|size| size > MAX_MARKER_BYTES)
    {
        return Err(marker_too_large());
    }
    let checked = s3.intake.check_size_limits(vault, max_size(s3, caller), size.unwrap_or(0));
    checked.map_err(|refusal| audit_refusal(s3, caller, refusal))
}

/// Receives an object. Returns once it is durable and visible to reads.
#[wcdn_boxed::boxed]
pub async fn put(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    key: &str,
    attributes: ObjectAttributes,
    conditions: WriteConditions,
    payload: Payload,
) -> S3Result<Object> {
    check_upload(s3, caller, vault, key, payload.size)?;
    let details = ObjectDetails { attributes, ..ObjectDetails::default() };
    let write = ObjectWrite { key: ObjectKey::parse(key)?, details, conditions };
    let upload = Upload::new(s3, caller, vault, write, payload.size);
    s3.intake.run_detached(Box::pin(upload.receive(payload))).await
}

/// Joins the spool entries of a multipart upload, each with its length, and adds them as an object. The entries are kept.
#[expect(
    clippy::too_many_arguments,
    reason = "mirrors `put`, with entries in place of the payload"
)]
pub async fn put_assembled(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    key: &str,
    details: ObjectDetails,
    conditions: WriteConditions,
    parts: Vec<(String, u64)>,
    length: u64,
) -> S3Result<Object> {
    let write = ObjectWrite { key: ObjectKey::parse(key)?, details, conditions };
    let upload = Upload::new(s3, caller, vault, write, Some(length));
    s3.intake.run_detached(Box::pin(upload.admit(parts, length))).await
}

/// One write, with everything that its detached task needs.
struct Upload {
    s3: S3Api,
    caller: Caller,
    spec: UploadSpec,
    write: ObjectWrite,
}

impl Upload {
    fn new(
        s3: &S3Api,
        caller: &Caller,
        vault: &Vault,
        write: ObjectWrite,
        size: Option<u64>,
    ) -> Self {
        // A request can ask for encryption in any bucket.
        let mut vault = vault.clone();
        vault.settings.server_side_encryption |= write.details.attributes.server_side_encryption;
        let spec = UploadSpec {
            vault,
            name: write.key.name().clone(),
            tags: Vec::new(),
            metadata: BTreeMap::new(),
            epochs: 0,
            max_file: max_size(s3, caller),
            media_type: declared_type(&write.details.attributes).to_owned(),
            size,
            author: caller.author(),
            fence: None,
            is_type_final: true,
            headers: write.details.attributes.headers.clone(),
            remaining_files: None,
        };
        Self { s3: s3.clone(), caller: caller.clone(), spec, write }
    }

    async fn receive(mut self, mut payload: Payload) -> S3Result<Object> {
        let key = &self.write.key;
        let mut head = None;
        if key.is_folder() && payload.size.is_none_or(|size| size <= MAX_MARKER_BYTES) {
            let body = read_marker_body(&self.s3, &mut payload).await?;
            if body.is_empty() || key.file_name().is_none() {
                return self.put_folder_marker(&body, &payload).await;
            }
            head = Some(body);
        }
        let intake = self.s3.intake.clone();
        let mut share = match intake.reserve_capacity(&self.spec).await {
            Ok(share) => share,
            Err(refusal) => return self.fall_back_or_refuse(refusal, head, &payload).await,
        };
        self.check_conditions_early().await?;
        let (name, mut payload_error) = (Spool::new_entry_name(), None);
        let staged = {
            let body = stream::iter(head.clone().map(Ok)).chain(payload.by_ref());
            let bytes = pin!(body.map_err(|error| {
                payload_error = Some(error);
                Refusal::UploadBroken
            }));
            intake.stage_stream(&self.spec, &name, Some(&mut share), bytes).await
        };
        match staged {
            Ok(version) => {
                self.record_digests(&payload);
                self.commit(version).await
            }
            Err(refusal) => {
                intake.remove_spooled(&name).await;
                if matches!(refusal, Refusal::UploadBroken) {
                    self.refuse(refusal);
                    // The payload reports every broken body itself, except one that stalls.
                    return Err(payload_error.unwrap_or_else(stalled));
                }
                self.fall_back_or_refuse(refusal, head, &payload).await
            }
        }
    }

    /// Stores a small body that could not become a file as a folder marker, if `refusal` allows that.
    ///
    /// A marker never reaches the spool, Walrus or an edge. `head` is present only if the key ends in "/".
    async fn fall_back_or_refuse(
        mut self,
        refusal: Refusal,
        head: Option<Bytes>,
        payload: &Payload,
    ) -> S3Result<Object> {
        let body = head.filter(|body| body.len() as u64 <= MAX_MARKER_BYTES);
        let Some(body) = body.filter(|_| !self.spec.needs_encryption()) else {
            return Err(self.refuse(refusal));
        };
        if is_content_rule(&refusal) {
            return self.put_folder_marker(&body, payload).await;
        }
        if !is_temporary(&refusal) {
            return Err(self.refuse(refusal));
        }
        // A tenant can fill its own share of the spool, so a lack of capacity must not skip the scan.
        if !matches!(refusal, Refusal::ScannerFailed) {
            let bytes = stream::iter([Ok(body.clone())]).boxed();
            let verdict = Box::pin(self.s3.intake.scan_for_viruses(bytes)).await;
            if let Err(infected @ Refusal::Infected { .. }) = verdict {
                return Err(self.refuse(infected));
            }
        }
        self.record_digests(payload);
        let UploadSpec { vault, author, .. } = &self.spec;
        let store = &self.s3.records.store;
        match store.put_fallback_marker(&vault.id, &self.write, &body, author).await? {
            Err(ObjectRefused::NeedsBytes) => Err(self.refuse(refusal)),
            written => Ok(written?),
        }
    }

    async fn admit(self, parts: Vec<(String, u64)>, length: u64) -> S3Result<Object> {
        let intake = &self.s3.intake;
        if self.spec.needs_encryption() {
            let staged = intake.stage_entries_encrypted(&self.spec, parts).await;
            let version = staged.map_err(|refusal| self.refuse(refusal))?;
            return Box::pin(self.commit(version)).await;
        }
        let name = Spool::new_entry_name();
        let staged = async {
            intake.spool().concatenate(&name, &parts).await?;
            self.check_conditions_early().await?;
            let sync = intake.spool().sync(&name).err_into();
            let staged =
                tokio::try_join!(Box::pin(intake.inspect_entry(&self.spec, &name, length)), sync);
            staged.map_err(|refusal| self.refuse(refusal))
        };
        match staged.await {
            Ok((version, ())) => self.commit(version).await,
            Err(error) => {
                intake.remove_spooled(&name).await;
                Err(error)
            }
        }
    }

    /// Avoids receiving and hashing a large object in vain. The transaction of the write decides.
    async fn check_conditions_early(&self) -> S3Result<()> {
        let ObjectWrite { key, conditions, .. } = &self.write;
        let is_small = self.spec.size.is_some_and(|size| size <= EARLY_CONDITION_BYTES);
        if is_small || *conditions == WriteConditions::default() {
            return Ok(());
        }
        let store = &self.s3.records.store;
        let current = store.in_time(store.find_object(&self.spec.vault.id, key)).await?;
        Ok(conditions.check(current.as_ref())?)
    }

    fn record_digests(&mut self, payload: &Payload) {
        let digests = payload.digests();
        self.write.details.etag = HEXLOWER.encode(&digests.md5);
        self.write.details.checksum = digests.checksum;
    }

    /// Stores `body`, which [`read_marker_body`] read from `payload`.
    async fn put_folder_marker(mut self, body: &[u8], payload: &Payload) -> S3Result<Object> {
        if body.len() as u64 > MAX_MARKER_BYTES {
            return Err(marker_too_large());
        }
        if self.spec.needs_encryption() && !body.is_empty() {
            return Err(S3Code::InvalidArgument.error(
                "with encryption, a key above 1,004 bytes that ends in \"/\" can have no body",
            ));
        }
        self.record_digests(payload);
        let (store, spec) = (&self.s3.records.store, &self.spec);
        let marker =
            store.put_folder_marker(&spec.vault.id, &self.write, body, &spec.author).await??;
        // The marker may have replaced a file that edges serve.
        self.s3.records.log.names.wake();
        Ok(marker)
    }

    async fn commit(self, version: NewVersion) -> S3Result<Object> {
        let Self { s3, caller, spec, mut write } = self;
        write.details.attributes.server_side_encryption |= spec.needs_encryption();
        let (store, vault, blob) = (&s3.records.store, version.vault.clone(), version.blob.clone());
        s3.intake.wait_for_assets_if_page(&version).await;
        // After a database failure the version may still be committed, so the entry is left to the sweep.
        let written = store.in_time(store.put_object(version, write)).await;
        let written = written.map_err(|error| audit_refusal(&s3, &caller, error.into()))?;
        match &written {
            Ok(written) => s3.intake.publish_or_remove(&vault, &blob, written.needs_spool).await?,
            Err(_) => s3.intake.remove_spooled(&blob.spool).await,
        }
        finish(&s3, &caller, written).await
    }

    fn refuse(&self, refusal: Refusal) -> S3Error {
        audit_refusal(&self.s3, &self.caller, refusal)
    }
}

/// Cleans up after a write that was committed, or audits one that was rejected.
pub(super) async fn finish(
    s3: &S3Api,
    caller: &Caller,
    written: Result<WrittenObject, ObjectRefused>,
) -> S3Result<Object> {
    match written {
        Ok(WrittenObject { object, released_spool, name_change, .. }) => {
            s3.intake.remove_overwritten(released_spool);
            let is_page = object
                .content
                .as_ref()
                .is_some_and(|it| it.version.media_type.starts_with("text/html"));
            s3.records.log.names.announce(name_change, is_page).await;
            Ok(object)
        }
        Err(ObjectRefused::File(refused)) => Err(audit_refusal(s3, caller, refused.into())),
        Err(refused) => Err(refused.into()),
    }
}

/// Records a rejected upload in the audit log, and returns its S3 error.
pub(super) fn audit_refusal(s3: &S3Api, caller: &Caller, refusal: Refusal) -> S3Error {
    let action = const { Operation::UploadFile.audit_action() };
    note_refused(&s3.records, action, caller.author(), &refusal);
    refusal.into()
}

/// Returns the `Content-Type` as sent. The pipeline ignores the generic types that S3 clients send by default.
pub(super) fn declared_type(attributes: &ObjectAttributes) -> &str {
    attributes.headers.get("content-type").map_or("", String::as_str)
}

/// Reads a payload to its end, or until it is too large for a folder marker.
async fn read_marker_body(s3: &S3Api, payload: &mut Payload) -> S3Result<Bytes> {
    let mut body = Vec::new();
    while body.len() as u64 <= MAX_MARKER_BYTES {
        let next = timeout(s3.intake.stall_timeout(), payload.try_next()).await;
        let Some(chunk) = next.map_err(|_| stalled())?? else { break };
        body.extend_from_slice(&chunk);
    }
    Ok(body.into())
}

/// Returns whether an upload rule rejected the content, so that a retry cannot succeed.
fn is_content_rule(refusal: &Refusal) -> bool {
    matches!(
        refusal,
        Refusal::MediaRefused { .. } | Refusal::NotEncrypted { .. } | Refusal::Unscannable { .. }
    )
}

/// Returns whether the upload pipeline lacks capacity or its scanner, whatever the content.
fn is_temporary(refusal: &Refusal) -> bool {
    matches!(
        refusal,
        Refusal::SpoolFull | Refusal::DiskFull | Refusal::Full { .. } | Refusal::ScannerFailed
    )
}

fn marker_too_large() -> S3Error {
    S3Code::InvalidArgument
        .error("a key above 1,004 bytes that ends in \"/\" can hold at most 1 KiB")
}

fn stalled() -> S3Error {
    S3Code::RequestTimeout.error("the client stopped sending the request body; retry")
}
