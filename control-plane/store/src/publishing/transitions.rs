//! The steps of a pending blob before its certification: joining a quilt, starting an attempt, and waiting for a retry.

use serde_json::{Value, json};
use wcdn_proto::{BlobId, ContentId, pb::admin::v1::VersionState};

use super::{
    attempts::{self, BeginAttemptOutcome, PublishAttempt, encode_blob_keys},
    blob_key::BlobKey,
    budget, former_patches,
    pending::PendingBlob,
    plain_text::any_needs_encryption,
    split::progress,
    state_code, trashed,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::model::{AuditAction, AuditDraft},
    db::{statement::Statement, states::with_states},
    jobs::FencingToken,
    now_ms, sql,
    webhooks::model::AffectedFile,
};

/// The reason why a blob waits for a retry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Obstacle {
    Transient,
    NeedsOperator,
    /// Every publisher rejects the blob, which also needs an operator.
    Rejected,
}

impl Store {
    /// Takes over from the previous leader. Its uploads become due, and its purchases in progress count as paid.
    pub async fn take_over_pending_uploads(&self, fence: FencingToken) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            let now = now_ms();
            budget::charge_all_reservations(&mut tx, now).await?;
            attempts::prune_unconfirmed_purchases(&mut tx, now).await?;
            trashed::resume_uploads(&mut tx, None).await?;
            sqlx::query("UPDATE blobs SET next_at_ms = $1 WHERE spool <> '' AND next_at_ms > $1")
                .bind(sql(now))
                .execute(&mut *tx)
                .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Records an attempt before its request is sent to the publisher. Every request passes here, so this enforces encryption.
    pub async fn begin_attempt(
        &self,
        fence: FencingToken,
        attempt: &PublishAttempt<'_>,
    ) -> Result<BeginAttemptOutcome, StoreError> {
        let PublishAttempt { blob, uploads, publisher, deadline_ms, .. } = attempt;
        self.transaction(fence, |mut tx| async {
            if self.is_shared() && !uploads.is_empty() {
                // A change that enables encryption either comes first, or finds the uploads in flight and reports them.
                let lock = sqlx::query("SELECT id FROM vaults WHERE id = $1 FOR SHARE");
                lock.bind(attempt.payer).execute(&mut *tx).await?;
            }
            if let Some(exceeded) = attempts::reserve_budget_for_attempt(&mut tx, attempt).await? {
                return Ok(Rollback(match exceeded {
                    budget::ExceededBudget::Deployment => BeginAttemptOutcome::OverBudget,
                    budget::ExceededBudget::Owner => BeginAttemptOutcome::OverOwnerBudget,
                    budget::ExceededBudget::Reserved => BeginAttemptOutcome::Reserved,
                }));
            }
            if !uploads.is_empty() {
                let mut select = Statement::new(&tx, "SELECT id FROM blobs WHERE attempts = 0 ");
                select
                    .push(with_states!("AND state <> {blob.certified} AND spool <> '' AND id IN "))
                    .list(encode_blob_keys(uploads));
                let to_audit: Vec<Vec<u8>> = select.build_scalar().fetch_all(&mut *tx).await?;
                let mut update = Statement::new(&tx, "UPDATE blobs SET attempts = ");
                update
                    .bind(i64::from(attempt.attempt))
                    .push(", asked = CASE WHEN is_split = 1 THEN '' ELSE ")
                    .bind((*publisher).to_owned());
                update.push(" END, next_at_ms = ").bind(sql(*deadline_ms));
                // A certified blob keeps its state.
                update.push(with_states!(
                    ", state = CASE WHEN state = {blob.certified} THEN {blob.certified} ELSE "
                ));
                update
                    .bind(state_code(VersionState::Storing))
                    .push(" END WHERE spool <> '' AND id IN ");
                update.list(encode_blob_keys(uploads));
                let found = update.build().execute(&mut *tx).await?.rows_affected();
                if found == 0 {
                    return Ok(Rollback(BeginAttemptOutcome::Deleted));
                }
                // The request still has the bytes of a missing row, which may have been replaced with their ciphertext.
                if found < uploads.len() as u64 || any_needs_encryption(&mut tx, uploads).await? {
                    return Ok(Rollback(BeginAttemptOutcome::Outdated));
                }
                progress::record_attempt(&mut tx, attempt).await?;
                write_blob_audit_entry(
                    &mut tx,
                    AuditAction::FILE_STORE,
                    blob,
                    to_audit,
                    json!({"publisher": publisher}),
                )
                .await?;
            }
            Ok(Commit(tx, BeginAttemptOutcome::Started))
        })
        .await
    }

    /// Schedules a retry, and records the reason and whether it needs action from an operator.
    pub async fn postpone_blobs(
        &self,
        fence: FencingToken,
        blobs: &[BlobKey],
        problem: &str,
        needs_operator: bool,
        next_at_ms: u64,
    ) -> Result<(), StoreError> {
        let obstacle = if needs_operator { Obstacle::NeedsOperator } else { Obstacle::Transient };
        self.transaction(fence, |mut tx| async {
            schedule_retry(&mut tx, blobs, problem, obstacle, next_at_ms).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Schedules a retry for blobs that every publisher rejects. That needs action from an operator, so an audit entry
    /// is written, once per distinct error. `blob` is the ID that they would have on Walrus.
    pub async fn postpone_rejected_blobs(
        &self,
        fence: FencingToken,
        blob: &BlobId,
        blobs: &[BlobKey],
        problem: &str,
        next_at_ms: u64,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            let mut select = Statement::new(&tx, "SELECT id FROM blobs WHERE problem <> ");
            select
                .bind(problem.to_owned())
                .push(with_states!(" AND state <> {blob.certified} AND spool <> '' AND id IN "));
            select.list(encode_blob_keys(blobs));
            let to_audit: Vec<Vec<u8>> = select.build_scalar().fetch_all(&mut *tx).await?;
            schedule_retry(&mut tx, blobs, problem, Obstacle::Rejected, next_at_ms).await?;
            let detail = json!({"problem": problem, "nextTryAtMs": next_at_ms});
            write_blob_audit_entry(&mut tx, AuditAction::FILE_DELAY, blob, to_audit, detail)
                .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Finishes an upload that is already on Walrus for long enough, unless a longer term was requested in the
    /// meantime.
    pub async fn finish_already_stored_upload(
        &self,
        fence: FencingToken,
        blob: &PendingBlob,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            budget::settle_reservation(&mut tx, &blob.quilt.unwrap_or(blob.id.blob()), 0, now_ms())
                .await?;
            sqlx::query(
                "UPDATE blobs SET spool = '', extend_epochs = 0 \
                 WHERE id = $1 AND spool = $2 AND epochs = $3",
            )
            .bind(blob.id.to_vec())
            .bind(&blob.spool)
            .bind(blob.epochs.to_db_value())
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Records the patch IDs of a planned quilt, or clears them if the quilt has changed. A client may have saved the ID that a file
    /// had before, so that ID follows the file.
    ///
    /// Returns false, and records nothing, if a row has been deleted or has left `vault` since the quilt was planned.
    pub async fn assign_patch_ids(
        &self,
        fence: FencingToken,
        vault: &str,
        assignments: &[(BlobKey, Option<ContentId>)],
    ) -> Result<bool, StoreError> {
        self.transaction(fence, |mut tx| async {
            let keys = Vec::from_iter(assignments.iter().map(|(key, _)| *key));
            former_patches::keep_planned(&mut tx, &keys).await?;
            for (id, content) in assignments {
                let row_vault: Option<String> = sqlx::query_scalar(
                    "UPDATE blobs SET content = $1 WHERE id = $2 AND spool <> '' RETURNING vault",
                )
                .bind(content.map(|content| content.to_vec()).unwrap_or_default())
                .bind(id.to_vec())
                .fetch_optional(&mut *tx)
                .await?;
                if content.is_some() && !row_vault.is_some_and(|it| it.is_empty() || it == vault) {
                    return Ok(Rollback(false));
                }
            }
            Ok(Commit(tx, true))
        })
        .await
    }
}

/// Schedules a retry. A certified blob keeps its state.
async fn schedule_retry(
    tx: &mut Tx,
    blobs: &[BlobKey],
    problem: &str,
    obstacle: Obstacle,
    next_at_ms: u64,
) -> Result<(), StoreError> {
    let mut update = Statement::new(tx, "UPDATE blobs SET next_at_ms = ");
    update.bind(sql(next_at_ms));
    update.set("needs_operator", i64::from(obstacle != Obstacle::Transient));
    update.set("is_rejected", i64::from(obstacle == Obstacle::Rejected));
    update.push(with_states!(", problem = CASE WHEN state = {blob.certified} THEN '' ELSE "));
    update.bind(problem.to_owned()).push(with_states!(
        " END, state = CASE WHEN state = {blob.certified} THEN {blob.certified} ELSE "
    ));
    update.bind(state_code(VersionState::Received)).push(" END WHERE spool <> '' AND id IN ");
    update.list(encode_blob_keys(blobs));
    update.build().execute(&mut **tx).await?;
    Ok(())
}

/// Writes an audit entry about `blobs`, unless there are none. `blob` is their ID on Walrus.
pub(super) async fn write_blob_audit_entry(
    tx: &mut Tx,
    action: AuditAction,
    blob: &(impl ToString + Sync + ?Sized),
    blobs: Vec<Vec<u8>>,
    mut detail: Value,
) -> Result<(), StoreError> {
    if blobs.is_empty() {
        return Ok(());
    }
    detail["blobs"] = json!(blobs.len());
    let files = blobs.into_iter().map(AffectedFile::WithContent).collect();
    let draft = AuditDraft::system(action, blob.to_string(), detail);
    audit::append(tx, &[AuditDraft { files, ..draft }]).await?;
    Ok(())
}
