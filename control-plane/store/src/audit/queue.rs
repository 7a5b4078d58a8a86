//! The PostgreSQL queue that keeps the lock on the audit head out of writing transactions.
//!
//! A transaction inserts its entries and webhook events into `audit_queue` and `outbox_queue`, so they commit with the change.
//! [`Store::chain_audit`] later moves them to `audit` and `outbox`, and numbers them under the lock. Readers call it first.
//! Control planes that predate the queue write under the same lock, so the chain has no gaps or forks during an upgrade.
//!
//! SQLite has a single writer, so a queue would only add work there.

use sqlx::Executor as _;

use super::{UnchainedEntry, extend_chain, model::AuditDraft};
use crate::{Commit, ROWS, Store, StoreError, Tx, db::statement::Statement, sql, webhooks::outbox};

/// Advisory lock ("wcdnsubs") that a transaction shares from reading the webhook subscriptions until it commits.
const SUBSCRIPTIONS_LOCK_KEY: i64 = 0x7763_646e_7375_6273;

/// Queues entries and their webhook events.
pub(super) async fn push(tx: &mut Tx, drafts: &[AuditDraft]) -> Result<(), StoreError> {
    let lock = sqlx::query("SELECT 1 FROM pg_advisory_xact_lock_shared($1)");
    tx.execute(lock.bind(SUBSCRIPTIONS_LOCK_KEY)).await?;
    let (now, subscriptions): (i64, String) = sqlx::query_as(
        "SELECT GREATEST(at_ms, CAST(unixepoch('subsec') * 1000 AS BIGINT)), wanted \
         FROM audit_head",
    )
    .fetch_one(&mut **tx)
    .await?;
    for drafts in drafts.chunks(ROWS) {
        let mut insert = Statement::new(
            tx,
            "INSERT INTO audit_queue (at_ms, class, action, outcome, key_id, key_name, address, request_id, \
             target, count, detail) VALUES ",
        );
        insert.rows(drafts.iter().map(|draft| UnchainedEntry::new(draft, now)), |row, entry| {
            row.bind(entry.at_ms)
                .bind(entry.class)
                .bind(entry.action)
                .bind(entry.outcome)
                .bind(entry.key_id)
                .bind(entry.key_name)
                .bind(entry.address)
                .bind(entry.request_id)
                .bind(entry.target)
                .bind(entry.count)
                .bind(entry.detail);
        });
        insert.build().execute(&mut **tx).await?;
    }
    outbox::enqueue_for_audit(tx, drafts, &subscriptions, now).await
}

/// Waits for the transactions that have read the webhook subscriptions, and blocks others until `tx` ends. A change that
/// commits after a new subscription therefore never misses it.
pub(crate) async fn lock_subscriptions(tx: &mut Tx) -> Result<(), StoreError> {
    if outbox::is_queued(tx) {
        let lock = sqlx::query("SELECT 1 FROM pg_advisory_xact_lock($1)");
        tx.execute(lock.bind(SUBSCRIPTIONS_LOCK_KEY)).await?;
        // Older control planes take only this lock.
        super::lock_head(tx).await?;
    }
    Ok(())
}

impl Store {
    /// Moves all committed entries into the hash chain, and all committed events into the outbox.
    ///
    /// # Cancel safety
    /// Each batch moves in one transaction, and any control plane can move the rest.
    pub async fn chain_audit(&self) -> Result<(), StoreError> {
        if !self.is_shared() {
            return Ok(());
        }
        // Otherwise concurrent readers could take every writing connection, only to wait for the head.
        let _guard = self.chaining.lock().await;
        let is_empty = "SELECT (SELECT MIN(id) FROM audit_queue) IS NULL \
            AND (SELECT MIN(id) FROM outbox_queue) IS NULL";
        if sqlx::query_scalar(is_empty).fetch_one(&self.readers).await? {
            return Ok(());
        }
        while Box::pin(self.chain_audit_batch()).await? {}
        Ok(())
    }

    /// Like [`Self::chain_audit`], but moves only the events if the head is damaged, so that readers, webhooks and alerts
    /// continue. Returns whether the entries were moved too.
    pub(crate) async fn chain_audit_unless_damaged(&self) -> Result<bool, StoreError> {
        match self.chain_audit().await {
            Err(error) if super::is_damaged_head(&error) => {}
            result => return result.map(|()| true),
        }
        let _guard = self.chaining.lock().await;
        while Box::pin(self.move_events_batch()).await? {}
        Ok(false)
    }

    /// Moves the oldest events, and leaves the entries queued. Returns whether more may remain.
    async fn move_events_batch(&self) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            super::lock_head(&mut tx).await?;
            let has_more = move_events(&mut tx).await?;
            Ok(Commit(tx, has_more))
        })
        .await
    }

    /// Moves the oldest rows of both queues. Returns whether more may remain.
    ///
    /// IDs are assigned before the commit, so a lower ID can appear later. Its transaction was concurrent with those already moved.
    async fn chain_audit_batch(&self) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let head = super::lock_head(&mut tx).await?;
            let entries: Vec<UnchainedEntry> = sqlx::query_as(
                "WITH moved AS (DELETE FROM audit_queue \
                 WHERE id = ANY (ARRAY(SELECT id FROM audit_queue ORDER BY id LIMIT $1)) \
                 RETURNING *) \
                 SELECT at_ms, class, action, outcome, key_id, key_name, address, request_id, \
                 target, count, detail FROM moved ORDER BY id",
            )
            .bind(sql(ROWS as u64))
            .fetch_all(&mut *tx)
            .await?;
            let entry_count = entries.len();
            extend_chain(&mut tx, &head, entries).await?;
            let has_more_events = move_events(&mut tx).await?;
            Ok(Commit(tx, entry_count == ROWS || has_more_events))
        })
        .await
    }
}

/// Moves the oldest queued events into the outbox. The head must be locked. Returns whether more may remain.
async fn move_events(tx: &mut Tx) -> Result<bool, StoreError> {
    let events = sqlx::query(
        "WITH moved AS (DELETE FROM outbox_queue \
         WHERE id = ANY (ARRAY(SELECT id FROM outbox_queue ORDER BY id LIMIT $1)) \
         RETURNING *), \
         counter AS (UPDATE audit_head SET events = events + (SELECT COUNT(*) FROM moved) \
         RETURNING events) \
         INSERT INTO outbox (number, kind, subject, vault, owner, key, body) \
         SELECT events + 1 - ROW_NUMBER() OVER (ORDER BY id DESC), \
         kind, subject, vault, owner, key, body FROM moved, counter",
    )
    .bind(sql(ROWS as u64))
    .execute(&mut **tx)
    .await?;
    Ok(events.rows_affected() == ROWS as u64)
}

#[cfg(test)]
mod tests;
