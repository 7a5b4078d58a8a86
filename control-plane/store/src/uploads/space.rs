//! Spool space reservations, which guarantee that every accepted upload can finish.

use super::Upload;
use crate::{Store, StoreError, Tx, db::states::with_states, number, sql};

/// The spool capacity available to unfinished uploads.
#[derive(Debug, Clone, Copy)]
pub struct SpoolCapacity {
    /// Unused bytes.
    pub free_bytes: u64,
    /// Maximum bytes for the uploads of one key, so that other keys still find space. A key's first upload may exceed
    /// it.
    pub max_bytes_per_key: u64,
    /// The size assumed for an upload of unknown length.
    pub max_upload_bytes: u64,
    /// Uploads that expire after this time count as active. The others are idle, and reserve only the bytes that they
    /// have received.
    pub idle_cutoff_ms: u64,
}

impl SpoolCapacity {
    /// Returns whether a new upload fits alongside the unfinished ones.
    pub(super) async fn is_enough_for(
        self,
        tx: &mut Tx,
        upload: &Upload,
    ) -> Result<bool, StoreError> {
        let (reserved, key_bytes): (i64, i64) = sqlx::query_as(
            "SELECT CAST(COALESCE(SUM(CASE WHEN expires_at_ms > $1 THEN whole - received ELSE 0 \
             END), 0) AS BIGINT), CAST(COALESCE(SUM(CASE WHEN key <> $2 THEN 0 WHEN \
             expires_at_ms > $1 THEN whole ELSE received END), 0) AS BIGINT) \
             FROM (SELECT key, received, expires_at_ms, \
             CASE WHEN length >= 0 THEN length WHEN received > $3 THEN received ELSE $3 END \
             AS whole FROM uploads WHERE spool <> '') AS begun",
        )
        .bind(sql(self.idle_cutoff_ms))
        .bind(&upload.key)
        .bind(sql(self.max_upload_bytes))
        .fetch_one(&mut **tx)
        .await?;
        let length = upload.length.unwrap_or(self.max_upload_bytes);
        let key_bytes = number(key_bytes);
        Ok(number(reserved).saturating_add(length) <= self.free_bytes
            && (key_bytes == 0 || key_bytes.saturating_add(length) <= self.max_bytes_per_key))
    }
}

impl Store {
    /// Returns the spool bytes that an owner holds or has reserved, and the part of them that belongs to `upload`.
    ///
    /// The only owner of a deployment may fill the spool with unfinished and pending uploads, unless the spool has failed ones.
    pub async fn spool_usage(
        &self,
        owner: &str,
        upload: Option<&str>,
        idle_cutoff_ms: u64,
        unknown_length: u64,
    ) -> Result<(u64, u64), StoreError> {
        // Older rows have no vault, and count for the owner that uploaded them.
        let (total, own): (i64, i64) = sqlx::query_as(with_states!(
            "WITH is_limited AS (SELECT 1 WHERE EXISTS (SELECT 1 FROM vaults \
             WHERE owner <> $1) OR EXISTS (SELECT 1 FROM blobs \
             WHERE retained <> '' AND state <> {blob.received})) SELECT CAST(COALESCE(SUM(held), \
             0) AS BIGINT), CAST(COALESCE(SUM(held * is_own), 0) AS BIGINT) \
             FROM ( SELECT CASE WHEN expires_at_ms <= $3 THEN received WHEN length >= 0 THEN \
             length ELSE COALESCE((SELECT NULLIF(k.max_file, 0) FROM api_keys k \
             WHERE k.id = uploads.key), CASE WHEN received > $4 THEN received ELSE $4 END) \
             END AS held, CASE WHEN $2 <> '' AND $2 IN (id, \
             parts) THEN 1 ELSE 0 END AS is_own FROM is_limited CROSS JOIN uploads \
             WHERE spool <> '' AND owner = $1 UNION ALL SELECT b.length, 0 \
             FROM is_limited CROSS JOIN vaults v CROSS JOIN blobs b \
             WHERE v.owner = $1 AND b.vault = v.id AND b.spool <> '' UNION ALL SELECT length, 0 \
             FROM blobs WHERE spool <> '' AND vault = '' \
             AND owner = $1 UNION ALL SELECT b.length, 0 \
             FROM blobs b LEFT JOIN vaults v ON v.id = b.vault \
             WHERE b.retained <> '' AND COALESCE(v.owner, b.owner) = $1) AS entries"
        ))
        .bind(owner)
        .bind(upload.unwrap_or_default())
        .bind(sql(idle_cutoff_ms))
        .bind(sql(unknown_length))
        .fetch_one(&self.readers)
        .await?;
        Ok((number(total), number(own)))
    }

    /// Returns the owner of an idle upload, and the bytes that it reserves again when it resumes.
    pub async fn lapsed_reservation(
        &self,
        id: &str,
        idle_cutoff_ms: u64,
        unknown_length: u64,
    ) -> Result<Option<(String, u64)>, StoreError> {
        let row: Option<(String, i64)> = sqlx::query_as(
            "SELECT owner, CASE WHEN length >= 0 THEN length WHEN received > $3 THEN received \
             ELSE $3 END - received FROM uploads \
             WHERE id = $1 AND spool <> '' AND expires_at_ms <= $2",
        )
        .bind(id)
        .bind(sql(idle_cutoff_ms))
        .bind(sql(unknown_length))
        .fetch_optional(&self.readers)
        .await?;
        Ok(row.map(|(owner, bytes)| (owner, number(bytes))))
    }
}
