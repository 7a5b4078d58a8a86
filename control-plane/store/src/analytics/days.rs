//! Daily reports, and deletion of analytics that are past their retention.

use serde_json::Value;
use wcdn_config as config;

use super::{
    TrafficWatermarks,
    buckets::{BucketSize, TrafficDimension},
    contents::trim_finished_day,
};
use crate::{
    Commit, Rollback, Store, StoreError, audit,
    audit::model::{AuditAction, AuditDraft},
    jobs::FencingToken,
    number, sql,
};

/// Number of rows deleted per transaction. Rows with the same timestamp are deleted together, even beyond this.
const PRUNE_BATCH_SIZE: i64 = 1_000;

/// Maximum time that a node can be offline and still continue its sequence of record numbers.
const SERIES_RETENTION_MS: u64 = 90 * 86_400_000;

/// Returns the retention of analytics rows in milliseconds, or `None` if they are kept forever.
pub fn retention_ms(
    retention: &config::Analytics,
    step: BucketSize,
    subject: TrafficDimension,
) -> Option<u64> {
    let span = match (step, subject) {
        (BucketSize::Month, _) => return None,
        (BucketSize::Minute, _) => retention.minutes,
        (BucketSize::Hour, TrafficDimension::Region | TrafficDimension::Node) => retention.hours,
        // These rows are either numerous (one per vault) or large.
        (BucketSize::Hour, _) => retention.minutes,
        (BucketSize::Day, _) if subject.is_vault_top_list() => retention.hours,
        (BucketSize::Day, _) => retention.days,
    };
    Some(u64::try_from(span.duration().as_millis()).unwrap_or(u64::MAX))
}

impl Store {
    /// Returns the start time of the last reported day, or 0.
    pub async fn last_reported_day(&self) -> Result<u64, StoreError> {
        let day: Option<i64> = sqlx::query_scalar("SELECT day_ms FROM traffic_head")
            .fetch_optional(&self.readers)
            .await?;
        Ok(day.map_or(0, number))
    }

    /// Writes the report for a finished day to the audit log, unless it is already there.
    pub async fn write_daily_report(
        &self,
        day_ms: u64,
        day: &str,
        detail: Value,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        let _guard = self.traffic.write_lock.lock().await;
        self.transaction(None, |mut tx| async {
            let head = TrafficWatermarks::lock(&mut tx).await?;
            fence.hold(&mut tx).await?;
            if head.day_ms >= day_ms {
                return Ok(Rollback(()));
            }
            trim_finished_day(&mut tx, day_ms).await?;
            sqlx::query("UPDATE traffic_head SET day_ms = $1")
                .bind(sql(day_ms))
                .execute(&mut *tx)
                .await?;
            let report = AuditDraft::system(AuditAction::REPORT_DAILY, day, detail.clone());
            audit::append(&mut tx, &[report]).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Deletes one batch of analytics rows that are past their retention. Returns whether more may remain.
    pub async fn prune_analytics(
        &self,
        retention: &config::Analytics,
        now_ms: u64,
        fence: FencingToken,
    ) -> Result<bool, StoreError> {
        self.transaction(fence, |mut tx| async {
            let mut has_more = false;
            for subject in TrafficDimension::ALL {
                for step in subject.bucket_sizes().iter().copied() {
                    let Some(keep_ms) = retention_ms(retention, step, subject) else { continue };
                    // A bucket that is partly within the retention period is kept.
                    let before_ms = now_ms.saturating_sub(keep_ms).saturating_sub(step.length_ms());
                    let deleted = sqlx::query(
                        "DELETE FROM traffic WHERE step = $1 AND subject = $2 AND at_ms < $3 \
                         AND at_ms <= COALESCE((SELECT at_ms FROM traffic WHERE step = $1 \
                         AND subject = $2 AND at_ms < $3 ORDER BY at_ms LIMIT 1 OFFSET $4), $3)",
                    )
                    .bind(step.db_code())
                    .bind(subject.db_code())
                    .bind(sql(before_ms))
                    .bind(PRUNE_BATCH_SIZE)
                    .execute(&mut *tx)
                    .await?;
                    has_more |= deleted.rows_affected() > number(PRUNE_BATCH_SIZE);
                }
            }
            sqlx::query("DELETE FROM traffic_series WHERE told_at_ms < $1")
                .bind(sql(now_ms.saturating_sub(SERIES_RETENTION_MS)))
                .execute(&mut *tx)
                .await?;
            Ok(Commit(tx, has_more))
        })
        .await
    }
}
