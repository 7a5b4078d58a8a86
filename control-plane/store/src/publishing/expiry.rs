//! Expiry of uploaded blobs on Walrus, and the warnings and renewals that precede it.

mod blob;
pub(crate) mod imported;
mod losses;
mod page;
pub(crate) mod parts;
mod totals;

use serde_json::json;
use wcdn_proto::BlobId;

pub use self::{
    blob::{Audience, Holder, PrivatePlainFiles, RenewalProblem, StoredBlob, StoredLength},
    imported::{CheckedExpiry, DueImport, ImportExpiry},
    losses::ExpiryLoss,
    page::{Cohort, ExpiryPage, PAGE_ROWS},
    totals::ExpiryTotals,
};
use super::{CORRUPT_BLOB_ERROR, live_version::is_unrenewed_import};
use crate::{
    Commit, Store, StoreError, audit,
    audit::model::{AuditAction, AuditDraft},
    db::states::with_states,
    files::names,
    jobs::FencingToken,
    number, sql,
};

/// An upcoming expiry, shared by all blobs with the same end epoch.
#[derive(Debug, Clone, Copy)]
pub struct UpcomingExpiry {
    /// The epoch at whose start the blobs expire.
    pub epoch: u32,
    /// The estimated time of expiry, in Unix milliseconds.
    pub at_ms: u64,
    /// The warning threshold, in days before expiry.
    pub days: u32,
}

/// The number of expiring files in one vault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExpiringFiles {
    pub vault: String,
    pub files: u64,
}

const DAY_MS: u64 = 86_400_000;

/// Number of rows expired per transaction. Other writers wait during it.
const EXPIRE_BATCH_SIZE: i64 = 1_000;

impl Store {
    /// Records an expiry warning for the next `limit` vaults in `totals`, and returns them; none once all have been warned.
    pub async fn record_expiry_warnings(
        &self,
        fence: FencingToken,
        totals: &ExpiryTotals,
        limit: usize,
    ) -> Result<Vec<ExpiringFiles>, StoreError> {
        let UpcomingExpiry { epoch, at_ms, days } = totals.expiry;
        let last: Option<String> =
            sqlx::query_scalar("SELECT vault FROM told WHERE epoch = $1 AND days = $2")
                .bind(i64::from(epoch))
                .bind(i64::from(days))
                .fetch_optional(&self.readers)
                .await?;
        if last.as_ref().is_some_and(String::is_empty) {
            return Ok(Vec::new());
        }
        let last = last.unwrap_or_default();
        let vaults: Vec<_> =
            totals.vaults.iter().filter(|(id, _)| **id > last).take(limit).collect();
        let draft = |(id, ExpiringFiles { vault, files }): &(&String, &ExpiringFiles)| {
            let detail = json!({"name": vault, "files": files, "endsAtMs": at_ms, "days": days});
            AuditDraft::system(AuditAction::VAULT_EXPIRING, (*id).clone(), detail)
        };
        let drafts: Vec<AuditDraft> = vaults.iter().map(draft).collect();
        self.transaction(fence, |mut tx| async {
            sqlx::query(
                "INSERT INTO told (epoch, days, vault) VALUES ($1, $2, $3) \
                 ON CONFLICT (epoch, days) DO UPDATE SET vault = excluded.vault",
            )
            .bind(i64::from(epoch))
            .bind(i64::from(days))
            .bind(vaults.last().map(|(id, _)| (*id).clone()).unwrap_or_default())
            .execute(&mut *tx)
            .await?;
            audit::append(&mut tx, &drafts).await?;
            Ok(Commit(tx, vaults.iter().map(|&(_, files)| files.clone()).collect()))
        })
        .await
    }

    /// Saves the number of files that expire soon, and how to extend imported ones. Another control plane may evaluate the alerts.
    pub async fn set_files_expiring(
        &self,
        fence: FencingToken,
        files: u64,
        extend_advice: &str,
    ) -> Result<(), StoreError> {
        self.execute(fence, || {
            sqlx::query(
                "INSERT INTO expiry_counts (one, files_expiring, renewals_overdue, extend_advice) \
                 VALUES (1, $1, 0, $2) ON CONFLICT (one) DO UPDATE SET files_expiring = \
                 excluded.files_expiring, extend_advice = excluded.extend_advice",
            )
            .bind(sql(files))
            .bind(extend_advice.to_owned())
        })
        .await
        .map(drop)
    }

    /// Returns the advice that the latest expiry check saved; empty if there is none.
    pub async fn extend_advice(&self) -> Result<String, StoreError> {
        let select = sqlx::query_scalar::<_, String>("SELECT extend_advice FROM expiry_counts");
        Ok(select.fetch_optional(&self.readers).await?.unwrap_or_default())
    }

    /// Returns the result of the latest expiry check.
    pub async fn files_expiring(&self) -> Result<u64, StoreError> {
        let select = sqlx::query_scalar("SELECT files_expiring FROM expiry_counts");
        Ok(select.fetch_optional(&self.readers).await?.map_or(0, number))
    }

    /// Marks the blobs whose end epoch is `epoch` or earlier as expired, and returns their number. `epoch` must be confirmed.
    ///
    /// An import that is not renewed becomes due for a check instead, because its owner may have extended it.
    pub async fn expire_blobs(&self, fence: FencingToken, epoch: u32) -> Result<u64, StoreError> {
        let mut count = 0;
        loop {
            let batch = self.unbounded_transaction(fence, |mut tx| async {
                sqlx::query("DELETE FROM told WHERE epoch <= $1")
                    .bind(i64::from(epoch))
                    .execute(&mut *tx)
                    .await?;
                // A blob that is being stored again is checked after that succeeds or fails.
                // An imported split file expires after a check has found one of its parts gone.
                let expired: Vec<Vec<u8>> = sqlx::query_scalar(with_states!(concat!(
                    "UPDATE blobs SET state = {blob.expired}, recoverable = 0 WHERE id IN \
                     (SELECT b.id FROM blobs b WHERE b.state = {blob.certified} AND b.end_epoch > 0 \
                     AND b.end_epoch <= $1 AND b.spool = '' AND (CASE WHEN b.is_split = 0 \
                     THEN b.expiry_check_ms ELSE (SELECT COALESCE(MIN(CASE WHEN \
                     p.state = {blob.certified} THEN p.expiry_check_ms ELSE 0 END), 0) \
                     FROM blobs p WHERE p.split_of = b.id) END = 0 OR NOT ",
                    is_unrenewed_import!(),
                    ") LIMIT $2) RETURNING id"
                )))
                .bind(i64::from(epoch))
                .bind(EXPIRE_BATCH_SIZE)
                .fetch_all(&mut *tx)
                .await?;
                // Their names may now resolve to a version that is still on Walrus, or to nothing. Those of recoverable rows keep their target.
                names::enqueue_for_blobs(&mut tx, &expired).await?;
                losses::record_expiry(&mut tx, &expired).await?;
                parts::mark_recoverable(&mut tx, &expired).await?;
                Ok(Commit(tx, expired))
            });
            let expired = batch.await?;
            count += expired.len() as u64;
            if expired.is_empty() {
                self.schedule_checks_of_ended_imports(fence, epoch).await?;
                return Ok(count);
            }
        }
    }

    /// Records the end epoch of a linked blob or quilt, for its files that have none.
    pub async fn set_end_epoch(
        &self,
        fence: FencingToken,
        blob: &BlobId,
        end_epoch: u32,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            // A patch id is the id of its quilt followed by five bytes.
            let last = [&blob.as_bytes()[..], &[u8::MAX; 5][..]].concat();
            sqlx::query(with_states!(
                "UPDATE blobs SET end_epoch = $1 WHERE content >= $2 AND content <= $3 \
                 AND state = {blob.certified} AND end_epoch = 0"
            ))
            .bind(i64::from(end_epoch))
            .bind(&blob.as_bytes()[..])
            .bind(last)
            .execute(&mut *tx)
            .await?;
            parts::update_files(&mut tx, &[*blob]).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns the BLAKE3 digest of an uploaded blob. Quilts have none, nor do blobs that were only linked.
    pub async fn blob_blake3_digest(&self, blob: &BlobId) -> Result<Option<[u8; 32]>, StoreError> {
        let digest: Option<Vec<u8>> = sqlx::query_scalar(
            "SELECT digest FROM blobs WHERE content = $1 AND LENGTH(digest) = 32 LIMIT 1",
        )
        .bind(&blob.as_bytes()[..])
        .fetch_optional(&self.readers)
        .await?;
        digest.map(|digest| digest[..].try_into().map_err(|_| CORRUPT_BLOB_ERROR)).transpose()
    }
}

#[cfg(test)]
mod tests;
