//! Reads of pending files by edges, which verify the bytes themselves.

use std::time::Duration;

use bytes::Bytes;
use futures_util::TryStreamExt as _;
use tokio::time::timeout;
use wcdn_daemon::fair::{Capacity, FairSemaphore, OwnerKey};
use wcdn_proto::{
    chunks::{MAX_LEASES_PER_REQUEST, chunk_range},
    pb::edge::v1::{
        LeasePendingRequest, LeasePendingResponse, ReadPendingRequest, ReadPendingResponse,
    },
};
use wcdn_store::files::model::{FileId, NameChange};

use crate::{
    refusal::Refusal,
    s3::{api::S3Api, objects},
};

/// Concurrent reads from the spool, each of which may use a database connection, and from Walrus. Each holds one chunk.
const SPOOL_SLOTS: Capacity = Capacity { shared: 4, reserved: 2 };
const WALRUS_SLOTS: Capacity = Capacity { shared: 48, reserved: 16 };

/// Longest wait for a slot. The edge then tries another control plane.
const MAX_WAIT: Duration = Duration::from_secs(4);

const BUSY: Refusal = Refusal::Full { what: "reads of pending files" };

/// The limits on concurrent reads.
#[derive(Debug)]
pub struct PendingReads {
    spool_slots: FairSemaphore,
    walrus_slots: FairSemaphore,
}

impl Default for PendingReads {
    fn default() -> Self {
        Self {
            spool_slots: FairSemaphore::new(SPOOL_SLOTS),
            walrus_slots: FairSemaphore::new(WALRUS_SLOTS),
        }
    }
}

#[wcdn_boxed::boxed]
impl PendingReads {
    /// Returns one chunk of an upload, or its chunk hashes.
    ///
    /// # Errors
    /// [`Refusal::NoUpload`] if the version no longer exists, and [`Refusal::NoSource`] if reading it from Walrus fails.
    pub async fn read(
        &self,
        s3: &S3Api,
        request: ReadPendingRequest,
    ) -> Result<ReadPendingResponse, Refusal> {
        let ReadPendingRequest { upload, file, version, chunk, owner_key } = request;
        let (upload, file): (_, FileId) = upload.zip(file.parse().ok()).ok_or(Refusal::NoUpload)?;
        let (store, owner) = (&s3.records.store, OwnerKey(owner_key));
        let slot = timeout(MAX_WAIT, self.spool_slots.acquire(owner)).await.map_err(|_| BUSY)?;
        let Some(range) = chunk.map(|index| chunk_range(upload.size, index)) else {
            let hashes = store.in_time(store.chunk_hashes(&file, version, &upload.digest)).await?;
            if hashes.is_none() {
                // The version may have just been encrypted. The edge routes the request again, and needs that event.
                drop(slot);
                s3.records.log.names.announce(NameChange::Replaced, false).await;
            }
            return Ok(ReadPendingResponse { data: hashes.ok_or(Refusal::NoUpload)?.into() });
        };
        if is_entry_name(&upload.entry)
            && let Ok(data) = s3.intake.spool().read_range(&upload.entry, range.clone()).await
        {
            return Ok(ReadPendingResponse { data });
        }
        // A response that began before certification, and has no lease, continues from Walrus.
        let object = store
            .in_time(store.find_version_as_object(&file, version))
            .await?
            .ok_or(Refusal::NoUpload)?;
        let content = object.content.as_ref().ok_or(Refusal::NoUpload)?;
        // One that began before the version was encrypted continues with the plain text.
        let encryption = content.version.encryption.as_ref();
        let wants_plain_text = encryption.is_some_and(|it| it.digest[..] == upload.digest[..]);
        drop(slot);
        let _slot = timeout(MAX_WAIT, self.walrus_slots.acquire(owner)).await.map_err(|_| BUSY)?;
        let read = async {
            let pieces = if wants_plain_text {
                objects::read(s3, &object, range).await?
            } else {
                objects::read_stored(s3, content, range).await?
            };
            pieces.try_collect::<Vec<Bytes>>().await
        };
        let stored = content.version.stored.content;
        let pieces = Box::pin(read)
            .await
            .map_err(|_| stored.map_or(Refusal::NoUpload, |id| Refusal::NoSource { id }))?;
        Ok(ReadPendingResponse { data: pieces.concat().into() })
    }
}

/// Creates or renews an edge's leases on spool entries.
///
/// # Errors
/// [`Refusal::StoreFailed`] if the database does not record them.
#[wcdn_boxed::boxed]
pub async fn lease(
    s3: &S3Api,
    request: LeasePendingRequest,
) -> Result<LeasePendingResponse, Refusal> {
    let mut leases = request.leases;
    leases.truncate(MAX_LEASES_PER_REQUEST);
    leases.retain(|lease| is_entry_name(&lease.entry));
    let spool = s3.intake.spool().clone();
    // The write must finish even if it takes longer than the edge waits.
    let write = async move { spool.lease(&leases).await.map_err(Refusal::from) };
    s3.intake.run_detached(write).await?;
    Ok(LeasePendingResponse {})
}

/// Returns whether a name from an edge is safe to use in a path.
fn is_entry_name(name: &str) -> bool {
    name.len() == 32 && name.bytes().all(|byte| byte.is_ascii_alphanumeric())
}
