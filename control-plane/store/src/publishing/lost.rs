//! Uploads whose spool entry is missing, for example after the database was restored without its spool.

use serde_json::json;
use wcdn_proto::pb::admin::v1::VersionState;

use super::{
    blob_key::BlobKey,
    pending::{PendingBlob, write_blob_audit_entry},
};
use crate::{
    Commit, Store, StoreError, Tx,
    audit::model::AuditAction,
    db::{statement::Statement, states::with_states},
    files::{model::ReceivedBlob, names::enqueue_for_blobs},
    jobs::FencingToken,
    now_ms, sql,
    vaults::model::VaultId,
};

/// Error message for a file whose data was lost before it reached Walrus.
const DATA_LOST_MESSAGE: &str = "the uploaded data was lost; upload the file again";

impl Store {
    /// Marks a pending upload as lost, unless it has been finished, deleted or given another spool entry.
    pub async fn fail_lost_upload(
        &self,
        fence: FencingToken,
        blob: &PendingBlob,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            let failed = fail_lost_blobs(&mut tx, std::slice::from_ref(&blob.spool)).await?;
            // A placeholder has no ID to show.
            let target = match blob.is_placeholder {
                true => blob.vault.clone(),
                false => blob.id.blob().to_string(),
            };
            let detail = json!({"problem": DATA_LOST_MESSAGE});
            write_blob_audit_entry(&mut tx, AuditAction::FILE_FAIL, &target, failed, detail)
                .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns the spool entries that a vault's rows for these bytes depend on. The name is empty for a row that is marked as lost.
    pub async fn spool_entries_of_blob(
        &self,
        vault: &VaultId,
        blob: &ReceivedBlob,
    ) -> Result<Vec<String>, StoreError> {
        let (start, end) = BlobKey::key_range(&blob.id);
        let select = sqlx::query_scalar(with_states!(
            "SELECT spool || retained FROM blobs WHERE id >= $1 AND id < $2 AND (vault = '' \
             OR vault = $3) AND (LENGTH(spool || retained) > 0 OR state = {blob.failed})"
        ));
        Ok(select.bind(start).bind(end).bind(vault.as_str()).fetch_all(&self.readers).await?)
    }

    /// Queues a vault's rows for these bytes with the entry of `blob`, if they name the entry `lost` or are marked as lost. Returns
    /// whether there were any.
    pub async fn replace_lost_spool_entry(
        &self,
        vault: &VaultId,
        blob: &ReceivedBlob,
        lost: &str,
    ) -> Result<bool, StoreError> {
        let (start, end) = BlobKey::key_range(&blob.id);
        self.execute(None, || {
            sqlx::query(with_states!(
                "UPDATE blobs SET spool = $4, retained = '', problem = '', received_at_ms = $6, \
                 next_at_ms = $6, state = CASE WHEN state = {blob.certified} THEN {blob.certified} \
                 ELSE {blob.received} END WHERE id >= $1 AND id < $2 \
                 AND (vault = '' OR vault = $3) AND CASE WHEN LENGTH(spool || retained) > 0 \
                 THEN spool || retained = $5 ELSE state = {blob.failed} END"
            ))
            .bind(&start)
            .bind(&end)
            .bind(vault.as_str())
            .bind(&blob.spool)
            .bind(lost)
            .bind(sql(now_ms()))
        })
        .await
        .map(|rows| rows > 0)
    }
}

/// Detaches the pending, failed and suspended rows from these missing spool entries, and returns the keys of those that are now
/// failed. A certified blob stays certified until it expires.
pub(crate) async fn fail_lost_blobs(
    tx: &mut Tx,
    names: &[String],
) -> Result<Vec<Vec<u8>>, StoreError> {
    // The metric for recent failures counts by `received_at_ms`.
    let mut update = Statement::new(
        tx,
        with_states!(
            "UPDATE blobs SET spool = '', retained = '', state = \
             CASE WHEN state = {blob.certified} THEN {blob.certified} ELSE {blob.failed} END, \
             received_at_ms = "
        ),
    );
    update
        .bind(sql(now_ms()))
        .push(with_states!(", problem = CASE WHEN state = {blob.certified} THEN '' ELSE "));
    update.bind(DATA_LOST_MESSAGE.to_owned()).push(" END WHERE (spool <> '' AND spool IN ");
    update.list(names.iter().cloned()).push(") OR (retained <> '' AND retained IN ");
    update.list(names.iter().cloned()).push(") RETURNING id, state");
    let rows: Vec<(Vec<u8>, i64)> = update.build_as().fetch_all(&mut **tx).await?;
    let failed: Vec<_> = rows
        .into_iter()
        .filter(|(_, state)| *state != VersionState::Certified as i64)
        .map(|(id, _)| id)
        .collect();
    // Edges may have been serving them from the spool.
    enqueue_for_blobs(tx, &failed).await?;
    Ok(failed)
}
