//! Copying objects: by reference where the store allows it, or else through the upload pipeline.

use data_encoding::HEXLOWER;
use futures_util::TryStreamExt as _;
use wcdn_store::{
    s3::model::{
        ChecksumAlgorithm, CopyTarget, Object, ObjectAttributes, ObjectDetails, ObjectKey,
        ObjectRefused, ObjectWrite, WriteConditions,
    },
    vaults::model::Vault,
};

use super::{
    download::check_not_blocked,
    read,
    write::{audit_refusal, check_upload, declared_type, finish, put},
};
use crate::{
    auth::Caller,
    refusal::Refusal,
    s3::{
        api::S3Api,
        error::S3Result,
        payload::{ExpectedDigests, Payload},
    },
};

/// Largest source without an MD5 that is read only to compute the ETag of its copy. A larger one keeps its ETag.
const MAX_REHASH_BYTES: u64 = 256 << 20;

/// Rejects a copy into or out of an encrypted vault, because each has its own keys. Also rejects a
/// suspended source.
pub async fn check_copy(s3: &S3Api, caller: &Caller, from: &Vault, to: &Vault) -> S3Result<()> {
    if (from.settings.is_encrypted || to.settings.is_encrypted) && from.id != to.id {
        return Err(audit_refusal(s3, caller, Refusal::VaultEncrypted));
    }
    super::check_restriction(s3, from, false).await
}

/// Copies an object that the caller may read. The copy gets `attributes`, and `algorithm` replaces its kind of checksum.
#[expect(
    clippy::too_many_arguments,
    reason = "mirrors `put`, with a source in place of the payload"
)]
#[wcdn_boxed::boxed]
pub async fn copy(
    s3: &S3Api,
    caller: &Caller,
    source: (&Vault, &Object),
    vault: &Vault,
    key: &str,
    mut attributes: ObjectAttributes,
    algorithm: Option<ChecksumAlgorithm>,
    conditions: WriteConditions,
) -> S3Result<Object> {
    let (source_vault, object) = source;
    check_upload(s3, caller, vault, key, Some(object.size))?;
    check_copy(s3, caller, source_vault, vault).await?;
    let algorithm = algorithm.or(checksum_algorithm(object));
    // A copy never publishes encrypted content.
    attributes.server_side_encryption |=
        vault.settings.server_side_encryption || object.details.attributes.server_side_encryption;
    let details = ObjectDetails { attributes, ..object.details.clone() };
    let mut write = ObjectWrite { key: ObjectKey::parse(key)?, details, conditions };
    if let Some(copied) =
        copy_by_reference(s3, caller, source, vault, algorithm, &mut write).await?
    {
        return Ok(copied);
    }
    let payload = open_as_payload(s3, object, algorithm).await?;
    put(s3, caller, vault, key, write.details.attributes, write.conditions, payload).await
}

/// Adds a version that shares the source's blob. Returns `None` if the bytes must be uploaded instead.
async fn copy_by_reference(
    s3: &S3Api,
    caller: &Caller,
    (source_vault, source): (&Vault, &Object),
    vault: &Vault,
    algorithm: Option<ChecksumAlgorithm>,
    write: &mut ObjectWrite,
) -> S3Result<Option<Object>> {
    let Some(content) = source.content.as_ref().filter(|_| !write.key.is_folder()) else {
        return Ok(None);
    };
    // A new type must pass the media rules, which need the bytes.
    if declared_type(&write.details.attributes) != declared_type(&source.details.attributes) {
        return Ok(None);
    }
    if write.details.attributes.server_side_encryption && content.version.encryption.is_none() {
        return Ok(None);
    }
    check_not_blocked(s3, &content.version)?;
    let (store, from) = (&s3.records.store, ObjectKey::parse(&source.key)?);
    if from.name() != write.key.name() {
        for media in store.in_time(store.media_types(&content.file)).await? {
            let name = write.key.name();
            let checked = s3.intake.check_media_type_on_rename(vault, &media, from.name(), name);
            checked.map_err(|refusal| audit_refusal(s3, caller, refusal))?;
        }
    }
    // In S3 a copy is a single part, whose ETag is its MD5.
    let needs_md5 = source.details.etag.contains('-') && source.size <= MAX_REHASH_BYTES;
    if needs_md5 || algorithm != checksum_algorithm(source) {
        if source_vault.id != vault.id {
            // The store may ask for the bytes, which would then be read twice.
            return Ok(None);
        }
        let mut payload = open_as_payload(s3, source, algorithm).await?;
        while payload.try_next().await?.is_some() {}
        let digests = payload.digests();
        write.details.etag = HEXLOWER.encode(&digests.md5);
        (write.details.checksum, write.details.parts) = (digests.checksum, Vec::new());
    }
    let target = CopyTarget { vault: vault.id.clone(), media_type: None, author: caller.author() };
    match store.copy_object(content, &target, write).await? {
        Err(ObjectRefused::NeedsBytes) => Ok(None),
        written => finish(s3, caller, written).await.map(Some),
    }
}

fn checksum_algorithm(object: &Object) -> Option<ChecksumAlgorithm> {
    object.details.checksum.as_ref().map(|checksum| checksum.algorithm)
}

/// Reads an object as a payload that computes its MD5 and a checksum.
async fn open_as_payload(
    s3: &S3Api,
    object: &Object,
    checksum_algorithm: Option<ChecksumAlgorithm>,
) -> S3Result<Payload> {
    let bytes = read(s3, object, 0..object.size).await?;
    let expected = ExpectedDigests { checksum_algorithm, ..ExpectedDigests::default() };
    Ok(Payload::new(bytes, Some(object.size), expected))
}
