//! The records that a renewal writes before and after it downloads a blob.

use wcdn_proto::BlobId;

use super::{
    budget::{self, ExceededBudget, Purchase},
    content_id_upper_bound,
    expiry::{Cohort, RenewalProblem, parts},
};
use crate::{
    Commit, Rollback, Store, StoreError, db::states::with_states, jobs::FencingToken, now_ms, sql,
};

impl Store {
    /// Sets budget aside for a renewal, so that it downloads only what it can pay for. Returns the budget that has too
    /// little left, if any. The first request to a publisher takes over the claim.
    pub async fn claim_renewal_budget(
        &self,
        fence: FencingToken,
        purchase: &Purchase<'_>,
    ) -> Result<Option<ExceededBudget>, StoreError> {
        self.transaction(fence, |mut tx| async {
            Ok(match budget::claim_for_renewal(&mut tx, purchase, now_ms()).await? {
                None => Commit(tx, None),
                exceeded => Rollback(exceeded),
            })
        })
        .await
    }

    /// Returns the claim of a renewal to the budget, unless a request has taken it over.
    pub async fn release_renewal_budget(
        &self,
        fence: FencingToken,
        blob: &BlobId,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            budget::release_renewal_claim(&mut tx, blob).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Records why blobs have not been renewed. The files of the cohort show the message; another tenant's copy may end later.
    pub async fn set_renewal_problems(
        &self,
        fence: FencingToken,
        problems: &[(BlobId, Cohort, RenewalProblem)],
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            for (blob, cohort, problem) in problems {
                sqlx::query(with_states!(
                    "UPDATE blobs SET renewal_problem = $1, renewal_failed_ms = $2, \
                     renewal_retry_ms = $3 WHERE content >= $4 AND content < $5 \
                     AND end_epoch = $6 AND state IN ({blob.certified}, {blob.expired})"
                ))
                .bind(problem.message.clone())
                .bind(sql(problem.failed_at_ms))
                .bind(sql(problem.retry_at_ms))
                .bind(blob.as_bytes().to_vec())
                .bind(content_id_upper_bound(blob))
                .bind(i64::from(cohort.end_epoch()))
                .execute(&mut *tx)
                .await?;
            }
            let blobs = Vec::from_iter(problems.iter().map(|(blob, ..)| *blob));
            parts::update_files(&mut tx, &blobs).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Records whether a search has shown that no edge has any part of an expired blob. If so, it does not hold back a full purge.
    pub async fn set_blob_missing(
        &self,
        fence: FencingToken,
        blob: &BlobId,
        is_missing: bool,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            sqlx::query(
                "UPDATE blobs SET missing = $1 WHERE content >= $2 AND content < $3 \
                 AND recoverable = 1 AND missing <> $1",
            )
            .bind(i64::from(is_missing))
            .bind(blob.as_bytes().to_vec())
            .bind(content_id_upper_bound(blob))
            .execute(&mut *tx)
            .await?;
            parts::update_files(&mut tx, &[*blob]).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Records the size of a blob or quilt that was stored before sizes were recorded, or only linked.
    pub async fn set_walrus_length(
        &self,
        fence: FencingToken,
        blob: &BlobId,
        length: u64,
    ) -> Result<(), StoreError> {
        let update = || {
            sqlx::query("UPDATE blobs SET walrus_length = $1 WHERE content >= $2 AND content < $3")
                .bind(sql(length))
                .bind(blob.as_bytes().to_vec())
                .bind(content_id_upper_bound(blob))
        };
        self.execute(fence, update).await.map(drop)
    }

    /// Returns the time of the saved census, if there is one.
    pub async fn census_time(&self) -> Result<Option<u64>, StoreError> {
        let select = sqlx::query_scalar("SELECT taken_at_ms FROM renewal_census");
        Ok(select.fetch_optional(&self.readers).await?.map(crate::number))
    }

    /// Returns the saved census, as JSON.
    pub async fn saved_census(&self) -> Result<Option<String>, StoreError> {
        let select = sqlx::query_scalar("SELECT census FROM renewal_census");
        Ok(select.fetch_optional(&self.readers).await?)
    }

    /// Saves a census for the other control planes and for the next start.
    pub async fn save_census(
        &self,
        fence: FencingToken,
        taken_at_ms: u64,
        census: &str,
    ) -> Result<(), StoreError> {
        let upsert = || {
            sqlx::query(
                "INSERT INTO renewal_census (one, taken_at_ms, census) VALUES (1, $1, $2) \
                 ON CONFLICT (one) DO UPDATE SET taken_at_ms = excluded.taken_at_ms, \
                 census = excluded.census",
            )
            .bind(sql(taken_at_ms))
            .bind(census.to_owned())
        };
        self.execute(fence, upsert).await.map(drop)
    }

    /// Checks whether more than `count` uploads are recorded, without reading the rest.
    pub async fn has_more_blobs_than(&self, count: u32) -> Result<bool, StoreError> {
        let select = sqlx::query("SELECT id FROM blobs LIMIT 1 OFFSET $1").bind(i64::from(count));
        Ok(select.fetch_optional(&self.readers).await?.is_some())
    }
}
