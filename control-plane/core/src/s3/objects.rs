//! Object operations. An object is the current version of a file, or a folder marker.

mod copy;
mod download;
mod source;
mod split;
mod write;

use std::{future::ready, ops::Range};

use bytes::Bytes;
use futures_util::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use wcdn_crypto::content::Decryptor;
use wcdn_proto::pb::{admin::v1::VersionState, edge::v1::Restriction};
use wcdn_store::{
    s3::model::{
        ListQuery, Object, ObjectContent, ObjectKey, ObjectPage, ObjectRefused, ObjectWrite,
        WriteConditions,
    },
    vaults::model::Vault,
};

pub use self::{
    copy::{check_copy, copy},
    write::{check_upload, max_size, put, put_assembled},
};
use super::{
    api::S3Api,
    error::{S3Code, S3Error, S3Result},
};
use crate::{auth::Caller, refusal::Refusal};

/// Looks up an object's metadata.
///
/// # Errors
/// `NoSuchKey`, also for an expired or lost object, so that clients upload it again.
#[wcdn_boxed::boxed]
pub async fn head(s3: &S3Api, vault: &Vault, key: &str) -> S3Result<Object> {
    let object = find_for_read(s3, vault, key).await?;
    if object.is_absent() {
        let state = object.content.map(|content| content.version.stored.state);
        return Err(S3Code::NoSuchKey.error(match state {
            Some(VersionState::Expired) => "the object has expired on Walrus; upload it again",
            _ => "the object's data was lost before it reached Walrus; upload it again",
        }));
    }
    Ok(object)
}

/// Looks up an object whose bytes are going to be read. For an expired or lost one, the read reports the error.
///
/// # Errors
/// `NoSuchKey`, also for a key that a vault cannot hold.
#[wcdn_boxed::boxed]
pub async fn find_for_read(s3: &S3Api, vault: &Vault, key: &str) -> S3Result<Object> {
    let (store, key) = (&s3.records.store, ObjectKey::parse(key).map_err(|_| not_found())?);
    store.in_time(store.find_object(&vault.id, &key)).await?.ok_or_else(not_found)
}

/// Rejects a request for a suspended vault's objects. A traffic cap stops only downloads, so that uploads and copies work.
#[wcdn_boxed::boxed]
pub async fn check_restriction(s3: &S3Api, vault: &Vault, is_download: bool) -> S3Result<()> {
    let restriction = s3.records.store.in_time(s3.records.store.restriction(vault)).await?;
    let code = match restriction {
        Restriction::Suspended => S3Code::Suspended,
        Restriction::OwnerTrafficCap if is_download => S3Code::OwnerTrafficCap,
        Restriction::SiteTrafficCap if is_download => S3Code::SiteTrafficCap,
        Restriction::VaultTrafficCap if is_download => S3Code::VaultTrafficCap,
        _ => return Ok(()),
    };
    Err(code.error(restriction.message()))
}

/// Like [`read`], and bills the request and its bytes to the vault.
#[wcdn_boxed::boxed]
pub async fn serve(
    s3: &S3Api,
    vault: &Vault,
    object: &Object,
    range: Range<u64>,
) -> S3Result<BoxStream<'static, S3Result<Bytes>>> {
    let (chunks, store, vault) =
        (read(s3, object, range).await?, s3.records.store.clone(), vault.clone());
    store.count_served_traffic(&vault, 1, 0);
    Ok(chunks
        .inspect_ok(move |chunk| store.count_served_traffic(&vault, 0, chunk.len() as u64))
        .boxed())
}

/// Streams a range of an object. The stream ends with an error if its bytes turn out to be wrong.
///
/// # Errors
/// The content is blocked or expired, or no source returns its first bytes.
#[wcdn_boxed::boxed]
pub async fn read(
    s3: &S3Api,
    object: &Object,
    range: Range<u64>,
) -> S3Result<BoxStream<'static, S3Result<Bytes>>> {
    if range.end > object.size {
        let message = format!("the range ends beyond the object's {} bytes", object.size);
        return Err(S3Code::InvalidRange.error(message));
    }
    match &object.content {
        _ if range.is_empty() => Ok(stream::empty().boxed()),
        Some(content) => match &content.version.encryption {
            None => split::start(s3, content, range).await,
            Some(encryption) => {
                let key = s3.records.master_key.unwrap_key(&encryption.key)?.payload_key();
                let mut decryptor = Decryptor::new(key, encryption.size, range);
                let chunks =
                    read_stored(s3, content, decryptor.needed()).await?.map(move |chunk| {
                        decryptor
                            .update(&chunk?)
                            .map(Bytes::from)
                            .map_err(|error| S3Code::InternalError.error(error.to_string()))
                    });
                Ok(chunks.try_filter(|chunk| ready(!chunk.is_empty())).boxed())
            }
        },
        None => {
            let offset = |offset| usize::try_from(offset).unwrap_or(usize::MAX);
            let bytes = object.marker_body.get(offset(range.start)..offset(range.end));
            Ok(stream::iter(bytes.map(Bytes::copy_from_slice).map(Ok)).boxed())
        }
    }
}

/// Like [`read`], for the bytes on Walrus, which may be ciphertext.
pub(crate) async fn read_stored(
    s3: &S3Api,
    content: &ObjectContent,
    range: Range<u64>,
) -> S3Result<BoxStream<'static, S3Result<Bytes>>> {
    let stored = ObjectContent { version: content.version.to_stored(), ..content.clone() };
    match range.start..range.end.min(stored.version.size) {
        range if range.is_empty() => Ok(stream::empty().boxed()),
        range => split::start(s3, &stored, range).await,
    }
}

/// Returns one page of a listing.
#[wcdn_boxed::boxed]
pub async fn list(s3: &S3Api, vault: &Vault, query: &ListQuery) -> S3Result<ObjectPage> {
    let store = &s3.records.store;
    Ok(store
        .in_turn(vault.owner_key(), store.in_time(store.list_objects(&vault.id, query)))
        .await?)
}

/// Replaces an object's tags with these `key=value` file tags.
#[wcdn_boxed::boxed]
pub async fn set_tags(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    object: Object,
    tags: Vec<String>,
) -> S3Result<()> {
    let (store, author, key) = (&s3.records.store, caller.author(), ObjectKey::parse(&object.key)?);
    if object.content.is_some() {
        let exists = store.set_object_tags(&vault.id, &key, &tags, &author).await?;
        return if exists { Ok(()) } else { Err(not_found()) };
    }
    // A folder marker has no file, so it is written again.
    let conditions = WriteConditions {
        if_match: vec![object.details.etag.clone()],
        if_modified_at_ms: Some(object.modified_at_ms),
        ..WriteConditions::default()
    };
    let mut write = ObjectWrite { key, details: object.details, conditions };
    write.details.attributes.tags = tags;
    store.put_folder_marker(&vault.id, &write, &object.marker_body, &author).await??;
    Ok(())
}

/// Deletes objects, and returns one result for each. Deleting a missing object succeeds.
///
/// Edges learn of the deletion from the log's background task, so that no request waits for a second commit.
#[wcdn_boxed::boxed]
pub async fn delete(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    objects: &[(String, WriteConditions)],
) -> S3Result<Vec<S3Result<()>>> {
    let (mut keys, mut positions) = (Vec::new(), Vec::new());
    for (position, (key, conditions)) in objects.iter().enumerate() {
        if let Ok(key) = ObjectKey::parse(key) {
            keys.push((key, conditions.clone()));
            positions.push(position);
        }
    }
    let (store, author) = (&s3.records.store, caller.author());
    let deleted = store.delete_objects(&vault.id, &keys, &author).await?;
    s3.records.log.names.wake();
    release_spool_entries(s3, &deleted.released_spool).await;
    let mut results = vec![Ok(()); objects.len()];
    for (position, result) in positions.into_iter().zip(deleted.results) {
        results[position] = result.map_err(S3Error::from);
    }
    Ok(results)
}

/// Removes the spool entries of versions that were dropped before they were published.
pub(super) async fn release_spool_entries(s3: &S3Api, names: &[String]) {
    for name in names {
        s3.intake.remove_spooled(name).await;
    }
}

fn not_found() -> S3Error {
    S3Code::NoSuchKey.error("the bucket has no object with this key")
}

impl From<ObjectRefused> for S3Error {
    fn from(refused: ObjectRefused) -> Self {
        match refused {
            ObjectRefused::File(refused) => Refusal::from(refused).into(),
            ObjectRefused::NoSuchKey => not_found(),
            ObjectRefused::PreconditionFailed => S3Code::PreconditionFailed
                .error("the object does not meet the conditions of the request"),
            ObjectRefused::SourceChanged | ObjectRefused::NeedsBytes => {
                S3Code::ConditionalRequestConflict
                    .error("the source object changed during the copy; retry")
            }
        }
    }
}
