//! Tracking which regions have fetched an uploaded blob.

use std::collections::BTreeSet;

use serde_json::json;
use sqlx::AnyConnection;
use wcdn_proto::{BlobId, ContentId};

use super::{CORRUPT_BLOB_ERROR, blob_key::BlobKey, split};
use crate::{
    Commit, Rollback, Store, StoreError, audit,
    audit::model::{AuditAction, AuditDraft, detail::NAMED},
    db::{statement::Statement, states::with_states},
    files::{log_change::CertificationEntry, served::is_served_by_id},
    jobs::FencingToken,
    now_ms, number, sql,
    webhooks::model::AffectedFile,
};

/// Returns an upper bound for all content IDs that start with this blob ID. A patch ID is five bytes longer.
pub(crate) fn content_id_upper_bound(blob: &BlobId) -> Vec<u8> {
    [&blob.as_bytes()[..], &[u8::MAX; 6]].concat()
}

/// Selects the blobs of versions that a region may lack. The time condition makes SQLite use the index of those
/// versions. For a split file, it selects a part that the fewest regions have.
pub(super) fn select_unserved(conn: &AnyConnection, limit: u32) -> Statement {
    let mut select = Statement::new(
        conn,
        with_states!(
            "SELECT CASE WHEN b.is_split = 0 THEN SUBSTR(b.content, 1, 32) ELSE (SELECT p.content \
             FROM blobs p WHERE p.split_of = b.id ORDER BY LENGTH(p.served) LIMIT 1) END \
             FROM versions r JOIN blobs b ON b.id = r.blob \
             WHERE r.served_at_ms = 0 AND r.created_at_ms >= 0 AND b.state = {blob.certified} \
             GROUP BY 1 ORDER BY RANDOM() LIMIT "
        ),
    );
    select.bind(i64::from(limit));
    select
}

impl Store {
    /// Returns the blobs and quilts certified since `at_ms`, newest first.
    pub async fn blobs_certified_since(
        &self,
        at_ms: u64,
        limit: u32,
    ) -> Result<Vec<BlobId>, StoreError> {
        let rows: Vec<(Vec<u8>, i64)> = sqlx::query_as(with_states!(
            "SELECT SUBSTR(content, 1, 32) AS blob, MAX(certified_at_ms) AS latest FROM blobs \
             WHERE state = {blob.certified} AND certified_at_ms >= $1 AND LENGTH(content) > 0 \
             GROUP BY SUBSTR(content, 1, 32) ORDER BY latest DESC LIMIT $2"
        ))
        .bind(sql(at_ms))
        .bind(i64::from(limit))
        .fetch_all(&self.readers)
        .await?;
        let blob =
            |(id, _): (Vec<u8>, i64)| BlobId::try_from(&id[..]).map_err(|_| CORRUPT_BLOB_ERROR);
        rows.into_iter().map(blob).collect()
    }

    /// Returns those of these blobs that a file version still refers to.
    pub async fn referenced_blobs(&self, blobs: &[BlobId]) -> Result<Vec<BlobId>, StoreError> {
        let mut referenced = Vec::with_capacity(blobs.len());
        for blob in blobs {
            let found: Option<i64> = sqlx::query_scalar(with_states!(
                "SELECT state FROM blobs \
                 WHERE state = {blob.certified} AND content >= $1 AND content < $2 LIMIT 1"
            ))
            .bind(&blob.as_bytes()[..])
            .bind(content_id_upper_bound(blob))
            .fetch_optional(&self.readers)
            .await?;
            referenced.extend(found.map(|_| *blob));
        }
        Ok(referenced)
    }

    /// Returns the owner who last uploaded a blob or quilt, and the size of its files. `None` if they have been deleted.
    pub async fn uploader_of(&self, blob: &BlobId) -> Result<Option<(String, u64)>, StoreError> {
        let mut rows: Vec<(i64, String, Vec<u8>, i64)> = sqlx::query_as(with_states!(
            "SELECT received_at_ms, owner, content, length FROM blobs \
             WHERE state = {blob.certified} AND content >= $1 AND content < $2"
        ))
        .bind(&blob.as_bytes()[..])
        .bind(content_id_upper_bound(blob))
        .fetch_all(&self.readers)
        .await?;
        rows.sort_unstable();
        // Several vaults can have a row for the same bytes.
        let sizes: BTreeSet<_> =
            rows.iter().map(|(_, _, content, size)| (content, *size)).collect();
        let bytes = sizes.into_iter().map(|(_, size)| number(size)).fold(0, u64::saturating_add);
        Ok(rows.pop().map(|(_, owner, ..)| (owner, bytes)))
    }

    /// Records that a region has fetched these blobs.
    pub async fn mark_served_in_region(
        &self,
        fence: FencingToken,
        region: &str,
        blobs: &[BlobId],
    ) -> Result<(), StoreError> {
        self.mark_served_with_skipped(fence, region, blobs, &[]).await
    }

    /// Records that a region can serve `blobs`. It has fetched all of them except the `skipped` ones.
    pub async fn mark_served_with_skipped(
        &self,
        fence: FencingToken,
        region: &str,
        blobs: &[BlobId],
        skipped: &[BlobId],
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            for blob in blobs {
                // One region per line, without duplicates.
                sqlx::query(with_states!(
                    "UPDATE blobs SET served = served || $1, preload_skipped = \
                     CASE WHEN served = '' THEN '' ELSE preload_skipped END || $6 \
                     WHERE state = {blob.certified} AND content >= $2 AND content < $3 \
                     AND REPLACE($4 || served, $5, '') = $4 || served"
                ))
                .bind(format!("{region}\n"))
                .bind(&blob.as_bytes()[..])
                .bind(content_id_upper_bound(blob))
                .bind("\n")
                .bind(format!("\n{region}\n"))
                .bind(if skipped.contains(blob) { format!("{region}\n") } else { String::new() })
                .execute(&mut *tx)
                .await?;
                split::regions::mark_served(&mut tx, blob, region).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns blobs of versions that a region may lack. The choice is random, so that blobs that are never fetched do
    /// not starve the others.
    pub async fn unserved_blobs(&self, limit: u32) -> Result<Vec<BlobId>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let select = select_unserved(&readers, limit);
        let rows: Vec<Option<Vec<u8>>> = select.build_scalar().fetch_all(&mut *readers).await?;
        let blob = |id: Vec<u8>| BlobId::try_from(&id[..]).map_err(|_| CORRUPT_BLOB_ERROR);
        rows.into_iter().flatten().map(blob).collect()
    }

    /// Records that every region, as listed in `regions`, has fetched these blobs. Each version is reported in the
    /// audit log only once.
    pub async fn mark_served_everywhere(
        &self,
        fence: FencingToken,
        regions: &BTreeSet<String>,
        blobs: &[BlobId],
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            let (mut files, mut sample) = (Vec::new(), Vec::new());
            for blob in blobs {
                let mut versions: Vec<(String, i64)> = sqlx::query_as(with_states!(
                    "UPDATE versions SET served_at_ms = $1 WHERE served_at_ms = 0 AND blob IN \
                     (SELECT id FROM blobs WHERE state = {blob.certified} AND content >= $2 \
                     AND content < $3) RETURNING file, number"
                ))
                .bind(sql(now_ms()))
                .bind(&blob.as_bytes()[..])
                .bind(content_id_upper_bound(blob))
                .fetch_all(&mut *tx)
                .await?;
                let split_files =
                    split::regions::mark_versions_served(&mut tx, blob, regions, now_ms());
                versions.extend(split_files.await?);
                if !versions.is_empty() && sample.len() < NAMED {
                    sample.push(blob.to_string());
                }
                files.extend(
                    versions.into_iter().map(|(id, number)| AffectedFile::Version { id, number }),
                );
            }
            if files.is_empty() {
                return Ok(Rollback(()));
            }
            let detail = json!({"files": files.len(), "some": sample, "regions": regions});
            let served = AuditDraft::system(AuditAction::FILE_SERVE, "", detail);
            audit::append(&mut tx, &[AuditDraft { count: files.len() as u64, files, ..served }])
                .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns the uploads in a blob: the blob itself, or the files of a quilt. Expired ones count if they are recoverable.
    pub async fn uploads_in_blob(
        &self,
        blob: &BlobId,
    ) -> Result<Vec<CertificationEntry>, StoreError> {
        let rows: Vec<(Vec<u8>, Vec<u8>)> = sqlx::query_as(with_states!(concat!(
            "SELECT id, content FROM blobs b WHERE content >= $1 AND content < $2 AND ",
            is_served_by_id!()
        )))
        .bind(&blob.as_bytes()[..])
        .bind(content_id_upper_bound(blob))
        .fetch_all(&self.readers)
        .await?;
        let certified = |(id, content): (Vec<u8>, Vec<u8>)| {
            Ok(CertificationEntry {
                id: BlobKey::parse(&id).ok_or(CORRUPT_BLOB_ERROR)?,
                content: ContentId::try_from(&content[..]).map_err(|_| CORRUPT_BLOB_ERROR)?,
            })
        };
        rows.into_iter().map(certified).collect()
    }
}
