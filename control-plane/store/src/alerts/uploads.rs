//! The facts about rejected and overdue uploads.

use crate::{Store, StoreError, number, sql};

/// The pending uploads of one owner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnerBacklog {
    pub owner: String,
    pub bytes: u64,
}

impl Store {
    /// Records that an upload was rejected for lack of spool space, unless a later rejection is recorded.
    pub async fn record_upload_rejection(&self, at_ms: u64) -> Result<(), StoreError> {
        let upsert = || {
            sqlx::query(
                "INSERT INTO upload_rejections (one, last_at_ms) VALUES (1, $1) \
                 ON CONFLICT (one) DO UPDATE SET last_at_ms = excluded.last_at_ms \
                 WHERE upload_rejections.last_at_ms < excluded.last_at_ms",
            )
            .bind(sql(at_ms))
        };
        self.execute(None, upsert).await.map(drop)
    }

    /// Returns the time of the last such rejection, or 0 if there was none.
    pub async fn last_upload_rejection_ms(&self) -> Result<u64, StoreError> {
        let at_ms: Option<i64> =
            sqlx::query_scalar("SELECT last_at_ms FROM upload_rejections WHERE one = 1")
                .fetch_optional(&self.readers)
                .await?;
        Ok(at_ms.map_or(0, number))
    }

    /// Counts the pending uploads that arrived before `before_ms`. Time in a vault's batch delay does not count.
    pub async fn count_uploads_pending_since(&self, before_ms: u64) -> Result<u64, StoreError> {
        let count: i64 = sqlx::query_scalar(
            "SELECT COUNT(*) FROM blobs b LEFT JOIN vaults v ON v.id = b.vault \
             WHERE b.spool <> '' \
             AND b.received_at_ms \
             + CASE WHEN b.batches <> 0 THEN COALESCE(v.batch_delay_s, 0) ELSE 0 END * 1000 < $1",
        )
        .bind(sql(before_ms))
        .fetch_one(&self.readers)
        .await?;
        Ok(number(count))
    }

    /// Returns the owner with the most bytes of pending uploads.
    pub async fn largest_upload_backlog(&self) -> Result<Option<OwnerBacklog>, StoreError> {
        let row: Option<(String, i64)> = sqlx::query_as(
            "SELECT COALESCE(v.owner, b.owner) AS holder, CAST(SUM(b.length) AS BIGINT) AS held \
             FROM blobs b LEFT JOIN vaults v ON v.id = b.vault WHERE b.spool <> '' \
             GROUP BY COALESCE(v.owner, b.owner) ORDER BY held DESC, holder LIMIT 1",
        )
        .fetch_optional(&self.readers)
        .await?;
        Ok(row.map(|(owner, bytes)| OwnerBacklog { owner, bytes: number(bytes) }))
    }

    /// Returns whether any vault exists.
    pub async fn has_vaults(&self) -> Result<bool, StoreError> {
        let vault: Option<String> = sqlx::query_scalar("SELECT id FROM vaults LIMIT 1")
            .fetch_optional(&self.readers)
            .await?;
        Ok(vault.is_some())
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{Backend, on_both};

    on_both!(a_slow_replica_does_not_hide_a_later_rejection);

    async fn a_slow_replica_does_not_hide_a_later_rejection(on: Backend) {
        let (_fresh, store) = on.store().await;
        assert_eq!(store.last_upload_rejection_ms().await.unwrap(), 0);
        for (at_ms, expected) in [(20, 20), (10, 20), (30, 30)] {
            store.record_upload_rejection(at_ms).await.unwrap();
            assert_eq!(store.last_upload_rejection_ms().await.unwrap(), expected);
        }
        assert_eq!(store.count_uploads_pending_since(40).await.unwrap(), 0);
        assert_eq!(store.largest_upload_backlog().await.unwrap(), None);
        assert!(!store.has_vaults().await.unwrap());
    }
}
