//! Pending blobs: uploads that are not stored on Walrus yet, and the queries that read them.

use wcdn_proto::{BlobId, ContentId, pb::admin::v1::VersionState};

pub use super::attempts::{BeginAttemptOutcome, PublishAttempt};
use super::{
    CORRUPT_BLOB_ERROR, RequestedEpochs,
    blob_key::{BlobKey, is_placeholder, is_split},
    content_id_upper_bound,
    plain_text::needs_encryption,
    state_code,
    trashed::is_trashed,
};
use crate::{
    Store, StoreError,
    db::{row::from_row, states::with_states},
    number,
};

/// An upload that is waiting to be stored on Walrus.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PendingBlob {
    pub id: BlobKey,
    pub length: u64,
    /// The BLAKE3 digest.
    pub digest: [u8; 32],
    /// The ID of the vault that pays for storage.
    pub vault: String,
    /// Whether the upload was received before rows belonged to vaults.
    pub is_legacy: bool,
    /// The media type detected from the content.
    pub media_type: String,
    /// The name of the spool entry.
    pub spool: String,
    pub epochs: RequestedEpochs,
    /// The term that the upload set itself, if no earlier upload set one as long; otherwise 0.
    pub extend_epochs: u32,
    /// Whether the bytes are on Walrus, their vault renews, and their renewal is not failing.
    pub is_renewed: bool,
    /// Whether the upload may join a quilt.
    pub is_batchable: bool,
    /// Whether `id` is a placeholder, so that the upload can only be stored in a quilt, or in parts.
    pub is_placeholder: bool,
    /// Whether the upload is to be suspended, because all of its files are in the trash.
    pub is_trashed: bool,
    /// Whether the upload is plain text, although its vault now has server-side encryption.
    pub needs_encryption: bool,
    /// The quilt that holds or will hold the upload, if known.
    pub quilt: Option<BlobId>,
    /// The epoch at whose start the blob expires, if it is already on Walrus.
    pub end_epoch: Option<u32>,
    /// Unix time in milliseconds.
    pub received_at_ms: u64,
    pub attempts: u32,
    /// The publisher of the last attempt; empty before the first.
    pub last_publisher: String,
    /// The Tusky endpoint that stores the upload. Empty for Walrus publishers, which are used if any vault with these
    /// bytes wants them, or if a client has already been given the content ID.
    pub backend: String,
    /// The remote file, once sending has begun: the endpoint's name, a space, and the file ID.
    pub remote: String,
}

impl PendingBlob {
    /// Returns whether the upload is stored as several blobs.
    pub fn is_split(&self) -> bool {
        is_split(&self.id.blob(), &self.digest)
    }

    /// Returns whether renewal can take the place of a purchase. It cannot if the upload asks for a longer term than before.
    pub fn can_rely_on_renewal(&self, default_epochs: u32) -> bool {
        self.is_renewed
            && (self.extend_epochs == 0
                || self.epochs.default_covers(self.extend_epochs, default_epochs))
    }
}

/// The kind of backend that stores an upload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BackendKind {
    /// Walrus publishers.
    Publishers,
    /// A Tusky endpoint.
    Tusky,
}

from_row! {
    pub(super) struct Row {
        id: Vec<u8>,
        length: i64,
        digest: Vec<u8>,
        vault: String,
        legacy_vaults: i64,
        media_type: String,
        state: i64,
        spool: String,
        epochs: i64,
        extend_epochs: i64,
        is_renewed: i64,
        batches: i64,
        received_at_ms: i64,
        attempts: i64,
        asked: String,
        content: Vec<u8>,
        end_epoch: i64,
        backend: String,
        remote: String,
        trashed: i64,
        needs_encryption: i64,
    }
}

/// SQL for the endpoint that stores a row. A certified row also has a content ID, but may have expired since.
/// A placeholder row never goes to Tusky, which would store it under a blob ID that cannot be verified.
/// Use it inside `with_states!`.
macro_rules! backend {
    () => {
        "CASE WHEN b.batches = {batches.required} OR b.is_split = 1 \
         OR (LENGTH(b.content) > 0 AND b.state <> {blob.certified}) \
         THEN '' ELSE COALESCE((SELECT MIN(v.backend) FROM versions r \
         JOIN files f ON f.id = r.file JOIN vaults v ON v.id = f.vault \
         WHERE r.blob = b.id), '') END"
    };
}

pub(super) use backend;

/// SQL that is 1 if the row `b` is certified, its vault renews, and its renewal is not failing. Use it inside `with_states!`.
macro_rules! is_renewed {
    () => {
        "CAST(CASE WHEN b.state = {blob.certified} AND b.renewal_problem = '' \
         THEN COALESCE((SELECT v.renews FROM vaults v WHERE v.id = b.vault), 0) ELSE 0 END AS BIGINT)"
    };
}

pub(crate) use is_renewed;

/// Selects pending rows.
macro_rules! select {
    ($($and:tt)*) => {
        with_states!(concat!(
            "SELECT b.id, b.length, b.digest, b.media_type, b.state, b.spool, b.epochs, \
             b.batches, b.received_at_ms, b.attempts, b.asked, b.content, b.end_epoch, b.remote, \
             b.extend_epochs, \
             CASE WHEN b.vault <> '' THEN b.vault ELSE COALESCE((SELECT f.vault FROM versions r \
             JOIN files f ON f.id = r.file WHERE r.blob = b.id \
             ORDER BY r.created_at_ms LIMIT 1), '') END AS vault, \
             CASE WHEN b.vault <> '' THEN 0 ELSE (SELECT COUNT(DISTINCT f.vault) FROM versions r \
             JOIN files f ON f.id = r.file WHERE r.blob = b.id) END AS legacy_vaults, ",
            $crate::publishing::pending::is_renewed!(),
            " AS is_renewed, ",
            backend!(),
            " AS backend, CAST(CASE WHEN ",
            is_trashed!(),
            " THEN 1 ELSE 0 END AS BIGINT) AS trashed, CAST(CASE WHEN ",
            needs_encryption!(),
            " THEN 1 ELSE 0 END AS BIGINT) AS needs_encryption FROM blobs b WHERE b.spool <> '' AND ",
            $($and)*
        ))
    };
}

pub(super) use select;

impl Row {
    pub(super) fn into_pending_blob(self) -> Result<PendingBlob, StoreError> {
        let content = match self.content.is_empty() {
            true => None,
            false => Some(ContentId::try_from(&self.content[..]).map_err(|_| CORRUPT_BLOB_ERROR)?),
        };
        let quilt = match content {
            Some(ContentId::Patch(patch)) => Some(patch.quilt()),
            Some(ContentId::Blob(_)) | None => None,
        };
        let is_certified = self.state == state_code(VersionState::Certified);
        let end_epoch = u32::try_from(self.end_epoch).map_err(|_| CORRUPT_BLOB_ERROR)?;
        let id = BlobKey::parse(&self.id).ok_or(CORRUPT_BLOB_ERROR)?;
        Ok(PendingBlob {
            id,
            length: number(self.length),
            digest: self.digest[..].try_into().map_err(|_| CORRUPT_BLOB_ERROR)?,
            vault: self.vault,
            is_legacy: self.legacy_vaults > 0,
            media_type: self.media_type,
            spool: self.spool,
            epochs: RequestedEpochs::from_db_value(self.epochs),
            extend_epochs: u32::try_from(self.extend_epochs).unwrap_or(u32::MAX),
            is_renewed: self.is_renewed != 0,
            // Bytes that several vaults share stay out of quilts.
            is_batchable: self.batches != 0 && self.legacy_vaults <= 1,
            is_placeholder: is_placeholder(&id.blob(), &self.digest),
            is_trashed: self.trashed == 1,
            needs_encryption: self.needs_encryption == 1,
            quilt,
            end_epoch: is_certified.then_some(end_epoch),
            received_at_ms: number(self.received_at_ms),
            attempts: u32::try_from(self.attempts).unwrap_or(u32::MAX),
            last_publisher: self.asked,
            backend: self.backend,
            remote: self.remote,
        })
    }
}

impl Store {
    /// Returns the pending members of a quilt that is not certified yet, whether due or not, unordered.
    pub async fn pending_blobs_in_quilt(
        &self,
        quilt: &BlobId,
    ) -> Result<Vec<PendingBlob>, StoreError> {
        let mut members = self.pending_members(quilt).await?;
        members.retain(|blob| blob.end_epoch.is_none());
        Ok(members)
    }

    /// Returns all pending members of a quilt, including certified ones that were uploaded again.
    pub async fn pending_members(&self, quilt: &BlobId) -> Result<Vec<PendingBlob>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(select!("b.content >= $1 AND b.content < $2"))
            .bind(&quilt.as_bytes()[..])
            .bind(content_id_upper_bound(quilt))
            .fetch_all(&self.readers)
            .await?;
        rows.into_iter().map(Row::into_pending_blob).collect()
    }

    /// Returns the number of pending blobs.
    pub async fn count_pending_blobs(&self) -> Result<u64, StoreError> {
        let count: i64 = sqlx::query_scalar("SELECT COUNT(*) FROM blobs WHERE spool <> ''")
            .fetch_one(&self.readers)
            .await?;
        Ok(number(count))
    }
}
