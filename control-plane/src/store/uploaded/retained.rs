//! Uploads that could not be stored. Their bytes stay in the spool until their owner retries or deletes them.

use serde_json::json;
use wcdn_proto::{BlobId, pb::admin::v1::VersionState};

use super::{
    attempts,
    open::{ids, tell},
    spent, stored,
};
use crate::{
    model::blob_key::BlobKey,
    store::{Store, StoreError, jobs::Fence, now_ms, sql, statement::Statement},
};

impl Store {
    /// Stops storing uploads, and retains their bytes. `blob` is the blob or quilt that they would have been on Walrus.
    ///
    /// An upload that was to extend a certified blob stays certified until that expires.
    pub(crate) async fn give_up_blobs(
        &self,
        fence: Fence,
        blob: &BlobId,
        payer: &str,
        blobs: &[BlobKey],
        problem: &str,
    ) -> Result<(), StoreError> {
        let mut tx = self.write().await?;
        fence.hold(&mut tx).await?;
        spent::settle(&mut tx, blob, 0, now_ms()).await?;
        attempts::write_off(&mut tx, blob, payer, blobs).await?;
        // The metric for recent failures counts by `received_at_ms`.
        let mut update =
            Statement::new(&tx, "UPDATE blobs SET retained = spool, spool = '', received_at_ms = ");
        update.bind(sql(now_ms())).push(", problem = ").bind(problem.to_owned());
        update.push(", state = CASE WHEN state = 3 THEN 3 ELSE ");
        update.bind(stored(VersionState::Failed)).push(" END WHERE spool <> '' AND id IN ");
        update.list(ids(blobs)).push(" RETURNING id, state");
        let rows: Vec<(Vec<u8>, i64)> = update.build_as().fetch_all(&mut *tx).await?;
        let mut insert = Statement::new(
            &tx,
            "INSERT INTO retained_spool (name) SELECT DISTINCT retained FROM blobs \
             WHERE retained <> '' AND id IN ",
        );
        insert.list(ids(blobs)).push(" ON CONFLICT DO NOTHING");
        insert.build().execute(&mut *tx).await?;
        let failed = rows.into_iter().filter(|(_, state)| *state == stored(VersionState::Failed));
        let failed = failed.map(|(id, _)| id).collect();
        tell(&mut tx, "file.fail", blob, failed, json!({"problem": problem})).await?;
        Ok(tx.commit().await?)
    }
}
