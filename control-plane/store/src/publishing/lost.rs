//! Uploads whose spool entry is missing, for example after the database was restored without its spool.

use std::collections::BTreeSet;

use serde_json::json;
use wcdn_proto::{ContentId, pb::admin::v1::VersionState};

use super::{
    blob_key::{BlobKey, is_placeholder},
    pending::PendingBlob,
    transitions::write_blob_audit_entry,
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

/// The start of every problem that marks a row whose spool entry is missing. Attaching another entry clears the problem.
macro_rules! missing_entry {
    () => {
        "the uploaded data is missing from the spool; "
    };
}
pub(crate) use missing_entry;

/// SQL that is true if the row of `blobs` with this alias names a missing spool entry. Use it inside `with_states!`.
macro_rules! has_missing_entry {
    ($blobs:literal) => {
        concat!(
            "(",
            $blobs,
            ".state <> {blob.certified} AND ",
            $blobs,
            ".problem LIKE '",
            $crate::publishing::lost::missing_entry!(),
            "%')"
        )
    };
}
pub(crate) use has_missing_entry;

/// The problem of a pending file whose spool entry is missing, until the search on Walrus has a result.
pub const SEARCHING_MESSAGE: &str =
    concat!(missing_entry!(), "waiting for aggregators to report whether it is on Walrus");

/// The problem of a failed file whose retained spool entry is missing.
const UNSEARCHED_MESSAGE: &str =
    concat!(missing_entry!(), "upload the file again, or retry it to look for it on Walrus");

/// The Rust form of `has_missing_entry!`.
pub(crate) fn is_entry_missing(state: VersionState, problem: &str) -> bool {
    state != VersionState::Certified && problem.starts_with(missing_entry!())
}

impl Store {
    /// Returns the IDs under which the bytes of a pending spool entry would be on Walrus: planned patch IDs, and their own blob ID.
    pub async fn possible_locations(&self, entry: &str) -> Result<Vec<ContentId>, StoreError> {
        let select = sqlx::query_as(
            "SELECT id, digest, content FROM blobs WHERE spool <> '' AND spool = $1",
        );
        let rows: Vec<(Vec<u8>, Vec<u8>, Vec<u8>)> =
            select.bind(entry).fetch_all(&self.readers).await?;
        let mut locations = Vec::new();
        for (id, digest, content) in rows {
            let blob =
                BlobKey::parse(&id).map(BlobKey::blob).filter(|id| !is_placeholder(id, &digest));
            locations.extend(ContentId::try_from(&content[..]).ok());
            locations.extend(blob.map(ContentId::Blob));
        }
        locations.dedup();
        Ok(locations)
    }

    /// Queues the uploads of the entry `lost` with the entry `recovered`. Returns false if they were deleted or uploaded again.
    pub async fn attach_recovered_entry(
        &self,
        fence: FencingToken,
        lost: &str,
        recovered: &str,
    ) -> Result<bool, StoreError> {
        // Matching the new name too makes it safe to repeat this after a timeout.
        let update = || {
            sqlx::query(
                "UPDATE blobs SET spool = $1, problem = '', next_at_ms = $2 \
                 WHERE spool <> '' AND spool IN ($1, $3)",
            )
            .bind(recovered)
            .bind(sql(now_ms()))
            .bind(lost)
        };
        Ok(self.execute(fence, update).await? > 0)
    }

    /// Schedules another search for the uploads of a missing entry. They are never given up without a result.
    pub async fn postpone_lost_upload(
        &self,
        fence: FencingToken,
        entry: &str,
        next_at_ms: u64,
    ) -> Result<(), StoreError> {
        let update = || {
            sqlx::query(with_states!(
                "UPDATE blobs SET next_at_ms = $1, needs_operator = 1, \
                 problem = CASE WHEN state = {blob.certified} THEN '' ELSE $2 END, \
                 state = CASE WHEN state = {blob.certified} THEN {blob.certified} ELSE \
                 {blob.received} END WHERE spool <> '' AND spool = $3"
            ))
            .bind(sql(next_at_ms))
            .bind(SEARCHING_MESSAGE)
            .bind(entry)
        };
        self.execute(fence, update).await.map(drop)
    }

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

/// Leaves the uploads of these missing entries to the publishing job if it can look for them on Walrus, and fails the others. Returns
/// the number of failed rows. The job sees a retained upload once it is retried, or restored from the trash.
pub(crate) async fn fail_blobs_without_location(
    tx: &mut Tx,
    names: &[String],
) -> Result<usize, StoreError> {
    let mut update = Statement::new(
        tx,
        with_states!(
            "UPDATE blobs SET problem = CASE WHEN length > 0 AND state = {blob.failed} THEN "
        ),
    );
    update.bind(UNSEARCHED_MESSAGE.to_owned());
    update.push(" WHEN spool = '' OR length = 0 THEN problem ELSE ");
    update.bind(SEARCHING_MESSAGE.to_owned()).push(with_states!(
        " END WHERE state <> {blob.certified} AND (LENGTH(content) > 0 OR batches <> {batches.required} OR length = 0) \
         AND ((spool <> '' AND spool IN "
    ));
    update.list(names.iter().cloned()).push(") OR (retained <> '' AND retained IN ");
    update.list(names.iter().cloned()).push(")) RETURNING spool || retained");
    let searchable: Vec<String> = update.build_scalar().fetch_all(&mut **tx).await?;
    let searchable = BTreeSet::from_iter(searchable);
    let mut others = names.to_vec();
    others.retain(|name| !searchable.contains(name));
    if others.is_empty() {
        return Ok(0);
    }
    Ok(fail_lost_blobs(tx, &others).await?.len())
}

/// Detaches the pending, failed and suspended rows from these missing spool entries, and returns the keys of those that are now
/// failed. A certified blob stays certified until it expires.
async fn fail_lost_blobs(tx: &mut Tx, names: &[String]) -> Result<Vec<Vec<u8>>, StoreError> {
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
