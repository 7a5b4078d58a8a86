//! The parts of multipart uploads.
//!
//! Each part's spool entry belongs to a row of `uploads`, like a partial resumable upload whose `parts` column names the
//! multipart upload. Space reservations, reconciliation, the orphan sweep and the migration to PostgreSQL therefore cover
//! parts, also on control planes that predate the S3 API. The row expires by itself only while the part is arriving.

use serde_json::json;

use super::{CORRUPT_UPLOAD_ERROR, MultipartRefused, decode, lock_and_extend};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, files::quota::has_quota_for_part, number,
    s3::model::ObjectChecksum, sql,
};

/// A part that was received completely.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    pub number: u32,
    pub spool: String,
    pub size: u64,
    pub md5: [u8; 16],
    pub checksum: Option<ObjectChecksum>,
    /// Unix time in milliseconds.
    pub created_at_ms: u64,
}

/// A request for the spool space of a part that is about to arrive.
#[derive(Debug, Clone, Copy)]
pub struct PartReservation<'a> {
    pub upload: &'a str,
    /// ID of the API key that sends the part.
    pub api_key: &'a str,
    pub number: u32,
    pub spool: &'a str,
    pub size: u64,
    /// The new expiry of the upload, and that of the reservation.
    pub expires_at_ms: u64,
}

/// The spool space that parts may take.
#[derive(Debug, Clone, Copy)]
pub struct PartLimits {
    /// Unused bytes.
    pub free_bytes: u64,
    /// Maximum bytes for the multipart and resumable uploads of one API key.
    pub max_bytes_per_key: u64,
    /// The size to which one upload may grow regardless, while the key's other uploads take at most an eighth of its share.
    pub max_upload_bytes: u64,
    /// Reservations that expire before this time are idle, and no longer hold space.
    pub idle_cutoff_ms: u64,
}

/// The least that a part counts towards its key's share, which bounds the number of tiny parts.
const MIN_CHARGE_BYTES: i64 = 256 << 10;

impl Store {
    /// Reserves space for a part, and protects its spool entry from the orphan sweep. [`Store::remove_upload`] with the
    /// entry's name cancels the reservation.
    pub async fn reserve_part(
        &self,
        part: PartReservation<'_>,
        limits: PartLimits,
    ) -> Result<Result<(), MultipartRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            if let Err(refused) = lock_and_extend(&mut tx, part.upload, part.expires_at_ms).await? {
                return Ok(Rollback(Err(refused)));
            }
            if !has_quota_for_part(&mut tx, part.upload, part.api_key, (part.number, part.size))
                .await?
            {
                return Ok(Rollback(Err(MultipartRefused::OverQuota)));
            }
            if !has_space(&mut tx, part, limits).await? {
                return Ok(Rollback(Err(MultipartRefused::NoSpace)));
            }
            sqlx::query(
                "INSERT INTO uploads (id, key, head, metadata, length, received, kind, parts, \
                 spool, expires_at_ms, writer, writer_until_ms, file, owner) \
                 VALUES ($1, $2, $3, '', $4, 0, 1, $5, $1, $6, '', 0, '', \
                 COALESCE( (SELECT v.owner FROM s3_uploads m JOIN vaults v ON v.id = m.vault \
                 WHERE m.id = $5), ''))",
            )
            .bind(part.spool)
            .bind(part.api_key)
            .bind(Vec::<u8>::new())
            .bind(sql(part.size))
            .bind(part.upload)
            .bind(sql(part.expires_at_ms))
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    /// Adds a reserved part to its upload. Returns the spool entry of the part that it replaces.
    pub async fn commit_part(
        &self,
        upload: &str,
        part: &Part,
        expires_at_ms: u64,
    ) -> Result<Result<Option<String>, MultipartRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            if let Err(refused) = lock_and_extend(&mut tx, upload, expires_at_ms).await? {
                return Ok(Rollback(Err(refused)));
            }
            let kept = sqlx::query(
                "UPDATE uploads SET length = $1, received = $1, expires_at_ms = $2 WHERE id = $3",
            );
            let kept = kept.bind(sql(part.size)).bind(i64::MAX).bind(&part.spool);
            if kept.execute(&mut *tx).await?.rows_affected() == 0 {
                // The reservation expired while the part was arriving.
                return Ok(Rollback(Err(MultipartRefused::NotOpen)));
            }
            let replaced: Option<String> = sqlx::query_scalar(
                "DELETE FROM uploads WHERE id IN \
                 (SELECT entry FROM s3_parts WHERE upload = $1 AND number = $2) RETURNING spool",
            )
            .bind(upload)
            .bind(i64::from(part.number))
            .fetch_optional(&mut *tx)
            .await?;
            sqlx::query(
                "INSERT INTO s3_parts (upload, number, entry, md5, checksum, created_at_ms) \
                 VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (upload, number) DO UPDATE SET \
                 entry = excluded.entry, md5 = excluded.md5, checksum = excluded.checksum, \
                 created_at_ms = excluded.created_at_ms",
            )
            .bind(upload)
            .bind(i64::from(part.number))
            .bind(&part.spool)
            .bind(&part.md5[..])
            .bind(json!(part.checksum).to_string())
            .bind(sql(part.created_at_ms))
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, Ok(replaced)))
        })
        .await
    }

    /// Lists up to `limit` parts with numbers above `after`, in order. Parts whose data was lost are omitted.
    pub async fn list_parts(
        &self,
        upload: &str,
        after: u32,
        limit: u32,
    ) -> Result<Vec<Part>, StoreError> {
        type Row = (i64, String, i64, Vec<u8>, String, i64);
        let rows: Vec<Row> = sqlx::query_as(
            "SELECT p.number, u.spool, u.length, p.md5, p.checksum, p.created_at_ms \
             FROM s3_parts p JOIN uploads u ON u.id = p.entry \
             WHERE p.upload = $1 AND p.number > $2 ORDER BY p.number LIMIT $3",
        )
        .bind(upload)
        .bind(i64::from(after))
        .bind(i64::from(limit))
        .fetch_all(&self.readers)
        .await?;
        let into_part = |(part_number, spool, size, md5, checksum, created_at_ms): Row| {
            Ok(Part {
                number: part_number.try_into().map_err(|_| CORRUPT_UPLOAD_ERROR)?,
                spool,
                size: number(size),
                md5: md5.try_into().map_err(|_| CORRUPT_UPLOAD_ERROR)?,
                checksum: decode(&checksum)?,
                created_at_ms: number(created_at_ms),
            })
        };
        rows.into_iter().map(into_part).collect()
    }

    /// Returns the total size of an upload's parts, without the part with this number.
    pub async fn size_of_other_parts(&self, upload: &str, except: u32) -> Result<u64, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT CAST(COALESCE(SUM(u.length), 0) AS BIGINT) FROM s3_parts p \
             JOIN uploads u ON u.id = p.entry WHERE p.upload = $1 AND p.number <> $2",
        );
        Ok(number(select.bind(upload).bind(i64::from(except)).fetch_one(&self.readers).await?))
    }
}

/// Deletes an upload's parts, and returns their spool entries. Parts that are still arriving fail to commit.
pub(super) async fn delete_all(tx: &mut Tx, upload: &str) -> Result<Vec<String>, StoreError> {
    let entries = sqlx::query_scalar(
        "DELETE FROM uploads WHERE id IN (SELECT entry FROM s3_parts WHERE upload = $1) \
         RETURNING spool",
    )
    .bind(upload)
    .fetch_all(&mut **tx)
    .await?;
    sqlx::query("DELETE FROM s3_parts WHERE upload = $1").bind(upload).execute(&mut **tx).await?;
    Ok(entries)
}

/// Returns whether a part fits alongside all unfinished uploads, and into its key's share.
async fn has_space(
    tx: &mut Tx,
    part: PartReservation<'_>,
    limits: PartLimits,
) -> Result<bool, StoreError> {
    let (reserved, this_upload, other_uploads): (i64, i64, i64) = sqlx::query_as(
        "SELECT CAST(COALESCE(SUM(held - received), 0) AS BIGINT), \
         CAST(COALESCE(SUM(CASE WHEN parts = $1 THEN held ELSE 0 END), 0) AS BIGINT), \
         CAST(COALESCE(SUM(CASE WHEN parts = $1 \
         OR key <> $2 THEN 0 WHEN held < $3 THEN $3 ELSE held END), 0) AS BIGINT) \
         FROM (SELECT key, parts, received, CASE WHEN expires_at_ms > $4 \
         AND length > received THEN length ELSE received END AS held FROM uploads \
         WHERE spool <> '' AND id NOT IN (SELECT entry FROM s3_parts \
         WHERE upload = $1 AND number = $5)) AS unfinished",
    )
    .bind(part.upload)
    .bind(part.api_key)
    .bind(MIN_CHARGE_BYTES)
    .bind(sql(limits.idle_cutoff_ms))
    .bind(i64::from(part.number))
    .fetch_one(&mut **tx)
    .await?;
    let (this_upload, other_uploads) =
        (number(this_upload).saturating_add(part.size), number(other_uploads));
    let is_within_share = this_upload.saturating_add(other_uploads) <= limits.max_bytes_per_key;
    let is_exempt =
        other_uploads <= limits.max_bytes_per_key / 8 && this_upload <= limits.max_upload_bytes;
    Ok(number(reserved).saturating_add(part.size) <= limits.free_bytes
        && (is_within_share || is_exempt))
}
