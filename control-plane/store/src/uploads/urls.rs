//! Upload URLs. A URL's upload has the URL's own ID, so a URL never has more than one unfinished upload.

use std::collections::BTreeMap;

use serde_json::json;

use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    base32,
    db::row::from_row,
    files::model::{File, FileId},
    keys::api_key::ApiKeyHash,
    number, sql,
    vaults::model::Vault,
};

/// The permission to upload one file.
#[derive(Debug, Clone)]
pub struct UploadUrl {
    /// See [`UploadUrl::id_of`].
    pub id: String,
    /// The ID of the API key that created the URL.
    pub key: String,
    /// The hash of the secret that the key used. Rotating a leaked secret therefore also invalidates its URLs.
    pub key_hash: ApiKeyHash,
    /// The vault's ID.
    pub vault: String,
    pub name: String,
    pub max_bytes: u64,
    /// The allowed media ranges, in lowercase.
    pub types: Vec<String>,
    /// The fields that the upload adds to the metadata of its file.
    pub metadata: BTreeMap<String, String>,
    /// Unix time in milliseconds.
    pub expires_at_ms: u64,
    /// The result, once an upload has completed.
    pub completed: Option<CompletedUpload>,
}

/// The version that an upload URL created, as it was at that time.
#[derive(Debug, Clone)]
pub struct CompletedUpload {
    pub file: FileId,
    pub version: u32,
    pub size: u64,
    pub media_type: String,
}

/// Distinguishes the uploads of URLs from all others.
const ID_PREFIX: &str = "url-";

/// Time after its expiry for which a URL is kept, so that a client that lost the last response can read the result.
const RESULT_GRACE_MS: u64 = 10 * 60 * 1_000;

const CORRUPT_URL_ERROR: StoreError = StoreError::Damaged { what: "upload URL" };

from_row! {
    struct Row {
        id: String,
        key: String,
        key_hash: Vec<u8>,
        vault: String,
        name: String,
        max_bytes: i64,
        types: String,
        expires_at_ms: i64,
        file: String,
        version: i64,
        size: i64,
        media_type: String,
        metadata: String,
    }
}

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT id, key, key_hash, vault, name, max_bytes, types, expires_at_ms, file, \
             version, size, media_type, metadata FROM upload_urls ",
            $rest
        )
    };
}

impl UploadUrl {
    /// Returns the ID of the URL whose token has this hash.
    pub fn id_of(token_hash: &ApiKeyHash) -> String {
        format!("{ID_PREFIX}{}", base32::encode(&token_hash.as_bytes()[..20]))
    }
}

impl CompletedUpload {
    /// Describes the current version of a file.
    pub fn from_file(file: &File) -> Self {
        Self {
            file: file.id.clone(),
            version: file.current.number,
            size: file.current.size,
            media_type: file.current.media_type.clone(),
        }
    }
}

impl Row {
    fn into_url(self) -> Result<UploadUrl, StoreError> {
        let completed = match self.file.as_str() {
            "" => None,
            file => Some(CompletedUpload {
                file: file.parse().map_err(|()| CORRUPT_URL_ERROR)?,
                version: u32::try_from(self.version).map_err(|_| CORRUPT_URL_ERROR)?,
                size: number(self.size),
                media_type: self.media_type,
            }),
        };
        Ok(UploadUrl {
            id: self.id,
            key: self.key,
            key_hash: ApiKeyHash::new(self.key_hash.try_into().map_err(|_| CORRUPT_URL_ERROR)?),
            vault: self.vault,
            name: self.name,
            max_bytes: number(self.max_bytes),
            types: self.types.split_whitespace().map(str::to_owned).collect(),
            metadata: serde_json::from_str(&self.metadata).map_err(|_| CORRUPT_URL_ERROR)?,
            expires_at_ms: number(self.expires_at_ms),
            completed,
        })
    }
}

impl Store {
    /// Stores a new, unused URL.
    pub async fn add_upload_url(&self, url: &UploadUrl) -> Result<(), StoreError> {
        self.execute(None, || {
            sqlx::query(
                "INSERT INTO upload_urls (id, key, key_hash, vault, name, max_bytes, types, \
                 expires_at_ms, metadata) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
            )
            .bind(&url.id)
            .bind(&url.key)
            .bind(url.key_hash.as_bytes().to_vec())
            .bind(&url.vault)
            .bind(&url.name)
            .bind(sql(url.max_bytes))
            .bind(url.types.join(" "))
            .bind(sql(url.expires_at_ms))
            .bind(json!(url.metadata).to_string())
        })
        .await
        .map(drop)
    }

    /// Returns the URL with this ID, even if it has expired.
    pub async fn upload_url(&self, id: &str) -> Result<Option<UploadUrl>, StoreError> {
        let row: Option<Row> =
            sqlx::query_as(select!("WHERE id = $1")).bind(id).fetch_optional(&self.readers).await?;
        row.map(Row::into_url).transpose()
    }

    /// Returns a vault's URLs that follow the expiry and ID in `after`, in that order. With `key`, returns only that key's.
    pub async fn list_upload_urls(
        &self,
        vault: &str,
        key: Option<&str>,
        after: (u64, &str),
        limit: u32,
    ) -> Result<Vec<UploadUrl>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(select!(
            "WHERE vault = $1 AND ($2 = '' OR key = $2) AND (expires_at_ms, id) > ($3, $4) \
             ORDER BY expires_at_ms, id LIMIT $5"
        ))
        .bind(vault)
        .bind(key.unwrap_or_default())
        .bind(sql(after.0))
        .bind(after.1)
        .bind(i64::from(limit))
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(Row::into_url).collect()
    }

    /// Deletes an unused URL, so that no upload to it can complete. Returns false if it is used or already deleted.
    pub async fn revoke_upload_url(
        &self,
        vault: &Vault,
        url: &UploadUrl,
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let delete = sqlx::query("DELETE FROM upload_urls WHERE id = $1 AND file = ''");
            if delete.bind(&url.id).execute(&mut *tx).await?.rows_affected() == 0 {
                return Ok(Rollback(false));
            }
            let draft = AuditDraft::new_successful(
                AuditCategory::Operation,
                AuditAction::UPLOAD_URL_REVOKE,
                author.clone(),
            );
            let detail = json!({"vault": vault.name, "uploadUrl": url.id, "file": url.name});
            let draft = AuditDraft { target: vault.id.to_string(), detail, ..draft };
            audit::append(&mut tx, &[draft]).await?;
            Ok(Commit(tx, true))
        })
        .await
    }

    /// Counts the URLs of an API key that have not expired.
    pub async fn count_upload_urls(&self, key: &str, now_ms: u64) -> Result<u64, StoreError> {
        let count: i64 = sqlx::query_scalar(
            "SELECT COUNT(*) FROM upload_urls WHERE key = $1 AND expires_at_ms > $2",
        )
        .bind(key)
        .bind(sql(now_ms))
        .fetch_one(&self.readers)
        .await?;
        Ok(number(count))
    }

    /// Deletes one batch of expired URLs, and marks their uploads as expired. Returns the number of deleted URLs.
    pub async fn expire_upload_urls(&self, now_ms: u64) -> Result<u64, StoreError> {
        let cutoff_ms = sql(now_ms.saturating_sub(RESULT_GRACE_MS));
        self.transaction(None, |mut tx| async {
            sqlx::query(
                "UPDATE uploads SET expires_at_ms = 0 WHERE id IN (SELECT id FROM upload_urls \
                 WHERE expires_at_ms <= $1 ORDER BY expires_at_ms, id LIMIT 500)",
            )
            .bind(cutoff_ms)
            .execute(&mut *tx)
            .await?;
            let deleted = sqlx::query(
                "DELETE FROM upload_urls WHERE id IN (SELECT id FROM upload_urls \
                 WHERE expires_at_ms <= $1 ORDER BY expires_at_ms, id LIMIT 500)",
            )
            .bind(cutoff_ms)
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, deleted.rows_affected()))
        })
        .await
    }
}

/// Marks the URL of an upload as used, if the upload has one. Returns false if that URL is already used or deleted.
pub(super) async fn consume(tx: &mut Tx, upload: &str, file: &File) -> Result<bool, StoreError> {
    if !upload.starts_with(ID_PREFIX) {
        return Ok(true);
    }
    let completed = CompletedUpload::from_file(file);
    let updated = sqlx::query(
        "UPDATE upload_urls SET file = $1, version = $2, size = $3, media_type = $4 \
         WHERE id = $5 AND file = ''",
    )
    .bind(completed.file.to_string())
    .bind(i64::from(completed.version))
    .bind(sql(completed.size))
    .bind(completed.media_type)
    .bind(upload)
    .execute(&mut **tx)
    .await?;
    Ok(updated.rows_affected() == 1)
}

#[cfg(test)]
mod tests;
