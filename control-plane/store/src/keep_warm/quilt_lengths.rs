//! Replacing the estimated size of a warm quilt with its length.

use std::collections::BTreeSet;

use wcdn_proto::BlobId;

use crate::{
    Commit, Store, StoreError, files::names, jobs::FencingToken,
    publishing::content_id_upper_bound, sql,
};

/// Delay before a length is requested again, if the size is still an estimate.
const RETRY_MS: u64 = 5 * 60_000;

impl Store {
    /// Returns up to `limit` warm quilts whose length should be requested now.
    pub async fn warm_quilts_to_measure(
        &self,
        now_ms: u64,
        limit: u32,
    ) -> Result<BTreeSet<BlobId>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT blob FROM warm_blobs WHERE measure_at_ms > 0 AND measure_at_ms <= $1 \
             ORDER BY measure_at_ms LIMIT $2",
        );
        let select = select.bind(sql(now_ms)).bind(i64::from(limit));
        let ids: Vec<Vec<u8>> = select.fetch_all(&self.readers).await?;
        Ok(ids.into_iter().filter_map(|id| id.try_into().ok().map(BlobId::from_bytes)).collect())
    }

    /// Records a quilt's length, or `None` for a failed request. The charge changes with the name events of the quilt's files.
    pub async fn record_warm_quilt_length(
        &self,
        fence: FencingToken,
        quilt: &BlobId,
        length: Option<u64>,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        self.log_transaction(fence, |mut tx, _| async move {
            sqlx::query(
                "UPDATE warm_blobs SET measure_at_ms = $1 WHERE blob = $2 AND measure_at_ms > 0",
            )
            .bind(sql(now_ms + RETRY_MS))
            .bind(quilt.as_bytes().to_vec())
            .execute(&mut *tx)
            .await?;
            let Some(length) = length else { return Ok(Commit(tx, ())) };
            // A length that an upload or a renewal has recorded is verified, so it stays.
            let patches: Vec<Vec<u8>> = sqlx::query_scalar(
                "UPDATE blobs SET walrus_length = COALESCE(NULLIF(walrus_length, 0), $1) \
                 WHERE content > $2 AND content < $3 RETURNING id",
            )
            .bind(sql(length))
            .bind(quilt.as_bytes().to_vec())
            .bind(content_id_upper_bound(quilt))
            .fetch_all(&mut *tx)
            .await?;
            names::enqueue_for_blobs(&mut tx, &patches).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}
