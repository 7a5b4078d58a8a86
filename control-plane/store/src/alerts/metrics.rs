//! Alert metrics that are computed from the database.

use std::time::Duration;

use crate::{Store, StoreError, db::states::with_states, number, sql};

/// A snapshot of the metrics computed from the database.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AlertMetricsSnapshot {
    /// Uploads that are not on Walrus yet.
    pub uploads_waiting: u64,
    /// Uploads from the last day that failed permanently.
    pub uploads_failed: u64,
    /// Failed uploads whose bytes wait in the spool.
    pub uploads_retained: u64,
    /// Storage cost in the last day, including estimates.
    pub spent_frost: u64,
    /// Names of channels and webhooks, each with whether it is failing.
    pub channels: Vec<(String, bool)>,
    pub webhooks: Vec<(String, bool)>,
}

/// Pending uploads that wait for an operator because of the same problem.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlockedUploads {
    pub problem: String,
    pub uploads: u64,
}

const DAY_MS: u64 = 86_400_000;

impl Store {
    pub async fn alert_metrics(&self, now_ms: u64) -> Result<AlertMetricsSnapshot, StoreError> {
        let day_ago = sql(now_ms.saturating_sub(DAY_MS));
        let (waiting, retained, failed, spent): (i64, i64, i64, i64) =
            sqlx::query_as(with_states!(
                "SELECT (SELECT COUNT(*) FROM blobs b LEFT JOIN vaults v ON v.id = b.vault \
                 WHERE b.spool <> '' \
                 AND (b.problem <> '' OR COALESCE(v.batch_delay_s, 0) * b.batches = 0 \
                 OR b.received_at_ms + v.batch_delay_s * 1000 <= $2)), \
                 (SELECT COUNT(*) FROM blobs WHERE retained <> '' AND state <> {blob.received}), \
                 (SELECT COUNT(*) FROM blobs WHERE state = {blob.failed} AND received_at_ms > $1 \
                 AND split_of IS NULL), \
                 (SELECT CAST(COALESCE(SUM(frost), 0) AS BIGINT) FROM spent WHERE at_ms > $1)"
            ))
            .bind(day_ago)
            .bind(sql(now_ms))
            .fetch_one(&self.readers)
            .await?;
        let channels: Vec<(String, i64)> = sqlx::query_as(
            "SELECT name, failing_since_ms FROM alert_channels WHERE enabled = 1 ORDER BY name",
        )
        .fetch_all(&self.readers)
        .await?;
        let webhooks: Vec<(String, i64)> = sqlx::query_as(
            "SELECT name, failing_since_ms FROM webhooks WHERE enabled = 1 ORDER BY name",
        )
        .fetch_all(&self.readers)
        .await?;
        let failure_status = |(name, since): (String, i64)| (name, since > 0);
        Ok(AlertMetricsSnapshot {
            uploads_waiting: number(waiting),
            uploads_failed: number(failed),
            uploads_retained: number(retained),
            spent_frost: number(spent),
            channels: channels.into_iter().map(failure_status).collect(),
            webhooks: webhooks.into_iter().map(failure_status).collect(),
        })
    }

    /// Groups the pending uploads that need an operator by their problem, the most common first. At most 1,000 problems are listed.
    pub async fn blocked_uploads(&self) -> Result<Vec<BlockedUploads>, StoreError> {
        let rows: Vec<(String, i64)> = sqlx::query_as(
            "SELECT problem, COUNT(*) AS uploads FROM blobs WHERE spool <> '' AND problem <> '' \
             AND needs_operator = 1 GROUP BY problem ORDER BY uploads DESC, problem LIMIT 1000",
        )
        .fetch_all(&self.readers)
        .await?;
        let to_group = |(problem, uploads)| BlockedUploads { problem, uploads: number(uploads) };
        Ok(rows.into_iter().map(to_group).collect())
    }

    /// Returns whether the audit head is malformed or behind the last entry. Either prevents new entries.
    pub async fn is_audit_head_damaged(&self) -> Result<bool, StoreError> {
        let damaged: i64 = sqlx::query_scalar(
            "SELECT COUNT(*) FROM audit_head WHERE one = 1 \
             AND (LENGTH(hash) <> 32 OR seq < (SELECT MAX(a.seq) FROM audit a))",
        )
        .fetch_one(&self.readers)
        .await?;
        Ok(damaged > 0)
    }

    /// Counts the audit entries of `action` within a time window, and returns the target of the latest.
    pub async fn count_audit_entries(
        &self,
        action: &str,
        window: Duration,
        now_ms: u64,
    ) -> Result<(u64, String), StoreError> {
        let from_ms = now_ms.saturating_sub(u64::try_from(window.as_millis()).unwrap_or(u64::MAX));
        self.chain_audit_unless_damaged().await?;
        // Times never decrease, so convert the start time to a sequence number, which the action index can search.
        let first: Option<i64> = sqlx::query_scalar(
            "SELECT MIN(seq) FROM audit WHERE at_ms = (SELECT MIN(at_ms) FROM audit \
             WHERE at_ms >= $1)",
        )
        .bind(sql(from_ms))
        .fetch_one(&self.readers)
        .await?;
        let Some(first) = first else { return Ok(Default::default()) };
        let (count, last): (i64, i64) = sqlx::query_as(
            "SELECT CAST(COALESCE(SUM(count), 0) AS BIGINT), COALESCE(MAX(seq), 0) FROM audit \
             WHERE action = $1 AND seq >= $2",
        )
        .bind(action)
        .bind(first)
        .fetch_one(&self.readers)
        .await?;
        let latest: Option<String> = sqlx::query_scalar("SELECT target FROM audit WHERE seq = $1")
            .bind(last)
            .fetch_optional(&self.readers)
            .await?;
        Ok((number(count), latest.unwrap_or_default()))
    }
}
