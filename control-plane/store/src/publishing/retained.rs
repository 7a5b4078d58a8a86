//! Uploads that could not be stored. Their bytes stay in the spool until their owner retries or deletes them.

use serde_json::json;
use wcdn_proto::{BlobId, pb::admin::v1::VersionState};

use super::{
    attempts,
    attempts::encode_blob_keys,
    blob_key::{BlobKey, is_placeholder, is_split},
    budget,
    split::progress,
    state_code,
    transitions::write_blob_audit_entry,
};
use crate::{
    Commit, Store, StoreError, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{statement::Statement, states::with_states},
    files::model::FileId,
    jobs::FencingToken,
    now_ms, sql,
    vaults::model::VaultId,
};

impl Store {
    /// Stops storing uploads, and retains their bytes. `blob` is the blob or quilt that they would have been on Walrus.
    ///
    /// An upload that was to extend a certified blob stays certified until that expires.
    pub async fn give_up_blobs(
        &self,
        fence: FencingToken,
        blob: &BlobId,
        payer: &str,
        blobs: &[BlobKey],
        problem: &str,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            budget::settle_reservation(&mut tx, blob, 0, now_ms()).await?;
            attempts::charge_unconfirmed_purchases(&mut tx, blob, payer, blobs).await?;
            // The metric for recent failures counts by `received_at_ms`.
            let mut update = Statement::new(
                &tx,
                "UPDATE blobs SET retained = spool, spool = '', received_at_ms = ",
            );
            update.bind(sql(now_ms())).push(", problem = ").bind(problem.to_owned());
            update.push(with_states!(
                ", state = CASE WHEN state = {blob.certified} THEN {blob.certified} ELSE "
            ));
            update.bind(state_code(VersionState::Failed)).push(" END WHERE spool <> '' AND id IN ");
            update.list(encode_blob_keys(blobs)).push(" RETURNING id, state, digest");
            let rows: Vec<(Vec<u8>, i64, Vec<u8>)> = update.build_as().fetch_all(&mut *tx).await?;
            for (id, _, digest) in &rows {
                if let Some(key) = BlobKey::parse(id)
                    && is_split(&key.blob(), digest)
                {
                    attempts::charge_unconfirmed_parts(&mut tx, key, payer, key).await?;
                    progress::reset_attempts(&mut tx, id).await?;
                }
            }
            let mut insert = Statement::new(
                &tx,
                "INSERT INTO retained_spool (name) SELECT DISTINCT retained FROM blobs \
                 WHERE retained <> '' AND id IN ",
            );
            insert.list(encode_blob_keys(blobs)).push(" ON CONFLICT DO NOTHING");
            insert.build().execute(&mut *tx).await?;
            // A placeholder that failed before its quilt was built has no ID to show, so the entry is about its vault.
            let has_no_id = rows.iter().any(|(.., digest)| is_placeholder(blob, digest));
            let target = if has_no_id { payer.to_owned() } else { blob.to_string() };
            let failed =
                rows.into_iter().filter(|(_, state, _)| *state == state_code(VersionState::Failed));
            let failed = failed.map(|(id, ..)| id).collect();
            write_blob_audit_entry(
                &mut tx,
                AuditAction::FILE_FAIL,
                &target,
                failed,
                json!({"problem": problem}),
            )
            .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Queues the retained uploads of a file again, or those of all files in a vault that are not trashed. Returns their number.
    pub async fn retry_uploads(
        &self,
        vault: &VaultId,
        file: Option<&FileId>,
        author: &Author,
    ) -> Result<u64, StoreError> {
        self.transaction(None, |mut tx| async {
            let now = sql(now_ms());
            let mut update = Statement::new(
                &tx,
                with_states!(
                    "UPDATE blobs SET spool = retained, retained = '', attempts = 0, problem = '', \
                     state = CASE WHEN state = {blob.certified} THEN {blob.certified} \
                     ELSE {blob.received} END, received_at_ms = "
                ),
            );
            update.bind(now).push(", next_at_ms = ").bind(now).push(
                " WHERE retained <> '' AND EXISTS (SELECT 1 FROM versions r \
                 JOIN files f ON f.id = r.file WHERE r.blob = blobs.id AND f.vault = ",
            );
            update.bind(vault.to_string());
            match file {
                Some(file) => update.push(" AND f.id = ").bind(file.to_string()).push(")"),
                None => update.push(" AND f.trashed_at_ms = 0)"),
            };
            let queued = update.build().execute(&mut *tx).await?.rows_affected();
            if queued > 0 {
                let target = file.map_or_else(|| vault.to_string(), ToString::to_string);
                let draft = AuditDraft::new_successful(
                    AuditCategory::Operation,
                    AuditAction::FILE_RETRY,
                    author.clone(),
                );
                let detail = json!({"uploads": queued});
                audit::append(&mut tx, &[AuditDraft { target, detail, ..draft }]).await?;
            }
            Ok(Commit(tx, queued))
        })
        .await
    }

    /// Returns the spool names of retained uploads that have been deleted or replaced, each only once.
    pub async fn release_retained_uploads(&self) -> Result<Vec<String>, StoreError> {
        self.transaction(None, |mut tx| async {
            let names = sqlx::query_scalar(
                "DELETE FROM retained_spool WHERE NOT EXISTS (SELECT 1 FROM blobs b \
                 WHERE b.retained <> '' AND b.retained = retained_spool.name) AND NOT EXISTS \
                 (SELECT 1 FROM blobs b WHERE b.spool <> '' AND b.spool = retained_spool.name) \
                 RETURNING name",
            )
            .fetch_all(&mut *tx)
            .await?;
            Ok(Commit(tx, names))
        })
        .await
    }
}
