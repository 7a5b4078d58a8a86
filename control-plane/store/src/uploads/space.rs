//! Spool space reservations, which guarantee that every accepted upload can finish.

use super::Upload;
use crate::{StoreError, Tx, number, sql};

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
            "SELECT CAST(COALESCE(SUM(CASE WHEN expires_at_ms > $1 THEN whole - received ELSE 0 END), 0) \
             AS BIGINT), \
             CAST(COALESCE(SUM(CASE WHEN key <> $2 THEN 0 WHEN expires_at_ms > $1 THEN whole \
             ELSE received END), 0) AS BIGINT) \
             FROM (SELECT key, received, expires_at_ms, CASE WHEN length < 0 THEN $3 ELSE length END \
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
