//! Multipart uploads: their creation, completion lease, abortion and expiry.
//!
//! A transaction locks an upload's row before it changes the upload's parts.

mod list;
mod parts;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::json;

pub use self::{
    list::{UploadListQuery, UploadPage},
    parts::{Part, PartLimits, PartReservation},
};
use super::model::{ChecksumAlgorithm, ObjectAttributes, ObjectChecksum};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, db::row::from_row, now_ms, number, sql,
    vaults::model::VaultId,
};

/// A multipart upload.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MultipartUpload {
    /// IDs sort by creation time.
    pub id: String,
    /// The object key, as the client sent it.
    pub key: String,
    /// ID of the API key that created the upload.
    pub api_key: String,
    pub settings: UploadSettings,
    /// Unix time in milliseconds.
    pub created_at_ms: u64,
    /// `None` while the upload is open.
    pub completion: Option<Completion>,
}

/// The properties of the future object, which are fixed when the upload is created.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UploadSettings {
    pub attributes: ObjectAttributes,
    pub checksum: Option<ChecksumMode>,
}

/// The way in which an object's checksum is derived from those of its parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChecksumMode {
    pub algorithm: ChecksumAlgorithm,
    /// Whether the checksum covers the parts' checksums instead of the object's bytes.
    pub is_composite: bool,
}

/// The result of a completed upload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Completion {
    /// Without quotes.
    pub etag: String,
    pub checksum: Option<ObjectChecksum>,
}

/// The exclusive right to complete an upload. No part can change while it is held.
#[derive(Debug)]
pub struct CompletionLease {
    upload: String,
    token: String,
    /// Whether an earlier attempt ended without a known outcome, and so may have written the object.
    pub follows_interruption: bool,
}

/// The reason why an upload was not changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MultipartRefused {
    /// The upload was completed or aborted, or has expired.
    NotOpen,
    /// Another request holds the completion lease.
    Completing,
    /// The part does not fit into the spool, or into the API key's share of it.
    NoSpace,
    /// The part does not fit into the quota of the vault or of the API key.
    OverQuota,
}

/// The time after its last renewal at which a completion lease expires.
const LEASE_MS: i64 = 10_000;

const CORRUPT_UPLOAD_ERROR: StoreError = StoreError::Damaged { what: "multipart upload" };

from_row! {
    struct Row {
        id: String,
        name: Vec<u8>,
        api_key: String,
        settings: String,
        created_at_ms: i64,
        completion: String,
    }
}

impl Row {
    fn into_upload(self) -> Result<MultipartUpload, StoreError> {
        Ok(MultipartUpload {
            id: self.id,
            key: String::from_utf8(self.name).map_err(|_| CORRUPT_UPLOAD_ERROR)?,
            api_key: self.api_key,
            settings: decode(&self.settings)?,
            created_at_ms: number(self.created_at_ms),
            completion: if self.completion.is_empty() { None } else { decode(&self.completion)? },
        })
    }
}

impl ChecksumMode {
    /// Returns the value of `x-amz-checksum-type`.
    pub fn checksum_type(self) -> &'static str {
        if self.is_composite { "COMPOSITE" } else { "FULL_OBJECT" }
    }
}

impl Store {
    /// Adds an open upload. Returns false, and adds nothing, if its API key already has `max_open` of them.
    pub async fn add_multipart_upload(
        &self,
        vault: &VaultId,
        upload: &MultipartUpload,
        expires_at_ms: u64,
        max_open: u64,
    ) -> Result<bool, StoreError> {
        self.execute(None, || {
            sqlx::query(
                "INSERT INTO s3_uploads (id, vault, name, api_key, settings, created_at_ms, \
                 expires_at_ms, lease, lease_until_ms, completion) \
                 SELECT $1, $2, $3, $4, $5, $6, $7, '', 0, '' WHERE \
                 (SELECT COUNT(*) FROM s3_uploads WHERE api_key = $4 AND completion = '') < $8",
            )
            .bind(&upload.id)
            .bind(vault.as_str())
            .bind(upload.key.as_bytes())
            .bind(&upload.api_key)
            .bind(json!(upload.settings).to_string())
            .bind(sql(upload.created_at_ms))
            .bind(sql(expires_at_ms))
            .bind(sql(max_open))
        })
        .await
        .map(|rows| rows == 1)
    }

    /// Returns an open or completed upload of this vault, unless it has expired.
    pub async fn find_multipart_upload(
        &self,
        vault: &VaultId,
        id: &str,
    ) -> Result<Option<MultipartUpload>, StoreError> {
        let row: Option<Row> = sqlx::query_as(
            "SELECT id, name, api_key, settings, created_at_ms, completion FROM s3_uploads \
             WHERE id = $1 AND vault = $2 AND expires_at_ms > $3",
        )
        .bind(id)
        .bind(vault.as_str())
        .bind(sql(now_ms()))
        .fetch_optional(&self.readers)
        .await?;
        row.map(Row::into_upload).transpose()
    }

    /// Acquires the completion lease of an open upload, and extends the upload's expiry.
    pub async fn acquire_completion_lease(
        &self,
        id: &str,
        expires_at_ms: u64,
    ) -> Result<Result<CompletionLease, MultipartRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            if let Err(refused) = lock_and_extend(&mut tx, id, expires_at_ms).await? {
                return Ok(Rollback(Err(refused)));
            }
            let previous: String = sqlx::query_scalar("SELECT lease FROM s3_uploads WHERE id = $1")
                .bind(id)
                .fetch_one(&mut *tx)
                .await?;
            let token = format!("{:032x}", rand::random::<u128>());
            sqlx::query(
                "UPDATE s3_uploads SET lease = $1, \
                 lease_until_ms = CAST(unixepoch('subsec') * 1000 AS BIGINT) + $2 WHERE id = $3",
            )
            .bind(&token)
            .bind(LEASE_MS)
            .bind(id)
            .execute(&mut *tx)
            .await?;
            let follows_interruption = !previous.is_empty();
            let lease = CompletionLease { upload: id.to_owned(), token, follows_interruption };
            Ok(Commit(tx, Ok(lease)))
        })
        .await
    }

    /// Extends a lease and its upload's expiry, unless another request has taken over.
    pub async fn renew_completion_lease(
        &self,
        lease: &CompletionLease,
        expires_at_ms: u64,
    ) -> Result<(), StoreError> {
        self.execute(None, || {
            sqlx::query(
                "UPDATE s3_uploads SET \
                 lease_until_ms = CAST(unixepoch('subsec') * 1000 AS BIGINT) + $1, \
                 expires_at_ms = $2 WHERE id = $3 AND lease = $4",
            )
            .bind(LEASE_MS)
            .bind(sql(expires_at_ms))
            .bind(&lease.upload)
            .bind(&lease.token)
        })
        .await
        .map(drop)
    }

    /// Releases the lease of a failed completion. `is_interrupted` sets the next lease's `follows_interruption`.
    pub async fn release_completion_lease(
        &self,
        lease: &CompletionLease,
        is_interrupted: bool,
    ) -> Result<(), StoreError> {
        self.execute(None, || {
            sqlx::query(
                "UPDATE s3_uploads SET lease = $1, lease_until_ms = 0 WHERE id = $2 AND lease = $3",
            )
            .bind(if is_interrupted { lease.token.as_str() } else { "" })
            .bind(&lease.upload)
            .bind(&lease.token)
        })
        .await
        .map(drop)
    }

    /// Records that the object was written, even if the lease has expired meanwhile, and deletes the parts. Returns their
    /// spool entries.
    pub async fn finish_multipart_upload(
        &self,
        id: &str,
        completion: &Completion,
    ) -> Result<Vec<String>, StoreError> {
        self.transaction(None, |mut tx| async {
            sqlx::query(
                "UPDATE s3_uploads SET completion = $1, settings = '{}', lease = '', \
                 lease_until_ms = 0 WHERE id = $2",
            )
            .bind(json!(completion).to_string())
            .bind(id)
            .execute(&mut *tx)
            .await?;
            let entries = parts::delete_all(&mut tx, id).await?;
            Ok(Commit(tx, entries))
        })
        .await
    }

    /// Deletes an open upload and its parts. Returns their spool entries.
    pub async fn abort_multipart_upload(
        &self,
        id: &str,
    ) -> Result<Result<Vec<String>, MultipartRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            if let Err(refused) = lock_and_extend(&mut tx, id, 0).await? {
                return Ok(Rollback(Err(refused)));
            }
            sqlx::query("DELETE FROM s3_uploads WHERE id = $1").bind(id).execute(&mut *tx).await?;
            let entries = parts::delete_all(&mut tx, id).await?;
            Ok(Commit(tx, Ok(entries)))
        })
        .await
    }

    /// Lists the uploads that have expired or whose vault was deleted, at most 1,000 at a time.
    pub async fn expired_multipart_uploads(&self, now_ms: u64) -> Result<Vec<String>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT id FROM s3_uploads u WHERE expires_at_ms <= $1 \
             OR NOT EXISTS (SELECT 1 FROM vaults v WHERE v.id = u.vault) LIMIT 1000",
        );
        Ok(select.bind(sql(now_ms)).fetch_all(&self.readers).await?)
    }

    /// Deletes an upload and its parts, if it has expired or its vault was deleted. Returns the parts' spool entries.
    pub async fn expire_multipart_upload(
        &self,
        id: &str,
        now_ms: u64,
    ) -> Result<Vec<String>, StoreError> {
        self.transaction(None, |mut tx| async {
            let deleted = sqlx::query(
                "DELETE FROM s3_uploads WHERE id = $1 AND (expires_at_ms <= $2 \
                 OR NOT EXISTS (SELECT 1 FROM vaults v WHERE v.id = s3_uploads.vault))",
            )
            .bind(id)
            .bind(sql(now_ms))
            .execute(&mut *tx)
            .await?;
            if deleted.rows_affected() == 0 {
                return Ok(Rollback(Vec::new()));
            }
            let entries = parts::delete_all(&mut tx, id).await?;
            Ok(Commit(tx, entries))
        })
        .await
    }
}

/// Locks an upload that is open and not being completed, and sets its expiry. The caller must roll back after a refusal.
async fn lock_and_extend(
    tx: &mut Tx,
    id: &str,
    expires_at_ms: u64,
) -> Result<Result<(), MultipartRefused>, StoreError> {
    let lease_left_ms: Option<i64> = sqlx::query_scalar(
        "UPDATE s3_uploads SET expires_at_ms = $1 WHERE id = $2 AND completion = '' \
         RETURNING lease_until_ms - CAST(unixepoch('subsec') * 1000 AS BIGINT)",
    )
    .bind(sql(expires_at_ms))
    .bind(id)
    .fetch_optional(&mut **tx)
    .await?;
    Ok(match lease_left_ms {
        None => Err(MultipartRefused::NotOpen),
        Some(1..) => Err(MultipartRefused::Completing),
        Some(_) => Ok(()),
    })
}

fn decode<T: DeserializeOwned>(json: &str) -> Result<T, StoreError> {
    serde_json::from_str(json).map_err(|_| CORRUPT_UPLOAD_ERROR)
}

#[cfg(test)]
mod tests;
