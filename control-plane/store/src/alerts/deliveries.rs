//! Delivery state per alert and recipient, so that a retry skips the recipients that already have the message.

use std::collections::BTreeMap;

use super::{
    model::{AlertDeliveryAttempt, AlertDeliveryOutcome, AlertWriteTimestamps},
    notices::enqueue_notice,
};
use crate::{Commit, Store, StoreError, Tx, db::row::from_row, jobs::FencingToken, number, sql};

/// Values of the `outcome` column.
pub(crate) const OUTCOME_DELIVERED: i64 = 1;
const OUTCOME_FAILED: i64 = 2;
const OUTCOME_RETRY: i64 = 3;
const OUTCOME_THROTTLED: i64 = 4;

from_row! {
    struct DeliveryRow {
        alert: String,
        recipient: String,
        resolved: i64,
        outcome: i64,
        attempts: i64,
        retry_at_ms: i64,
    }
}

impl From<DeliveryRow> for AlertDeliveryAttempt {
    fn from(row: DeliveryRow) -> Self {
        let outcome = match row.outcome {
            OUTCOME_DELIVERED => AlertDeliveryOutcome::Delivered,
            OUTCOME_FAILED => AlertDeliveryOutcome::Failed,
            OUTCOME_THROTTLED => AlertDeliveryOutcome::ThrottledUntil(number(row.retry_at_ms)),
            _ => AlertDeliveryOutcome::RetryAt(number(row.retry_at_ms)),
        };
        Self {
            alert: row.alert,
            recipient: row.recipient,
            is_resolved: row.resolved != 0,
            attempts: u32::try_from(row.attempts).unwrap_or(u32::MAX),
            outcome,
        }
    }
}

impl Store {
    /// Returns the recorded attempts for the alerts that are queued for a channel.
    pub async fn alert_deliveries(
        &self,
        channel: &str,
    ) -> Result<Vec<AlertDeliveryAttempt>, StoreError> {
        let rows: Vec<DeliveryRow> = sqlx::query_as(
            "SELECT alert, recipient, resolved, outcome, attempts, retry_at_ms \
             FROM alert_deliveries WHERE channel = $1 ORDER BY alert, recipient",
        )
        .bind(channel)
        .fetch_all(&self.readers)
        .await?;
        Ok(rows.into_iter().map(AlertDeliveryAttempt::from).collect())
    }

    /// Records the results of one request.
    pub async fn record_alert_deliveries(
        &self,
        channel: &str,
        deliveries: &[AlertDeliveryAttempt],
        times: AlertWriteTimestamps,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            for delivery in deliveries {
                let (outcome, retry_at_ms) = match delivery.outcome {
                    AlertDeliveryOutcome::Delivered => (OUTCOME_DELIVERED, 0),
                    AlertDeliveryOutcome::Failed => (OUTCOME_FAILED, 0),
                    AlertDeliveryOutcome::RetryAt(at_ms) => (OUTCOME_RETRY, at_ms),
                    AlertDeliveryOutcome::ThrottledUntil(at_ms) => (OUTCOME_THROTTLED, at_ms),
                };
                sqlx::query(
                    "INSERT INTO alert_deliveries (channel, alert, recipient, resolved, outcome, \
                     attempts, retry_at_ms) VALUES ($1, $2, $3, $4, $5, $6, $7) \
                     ON CONFLICT (channel, alert, recipient) DO UPDATE SET \
                     resolved = excluded.resolved, outcome = excluded.outcome, \
                     attempts = excluded.attempts, retry_at_ms = excluded.retry_at_ms",
                )
                .bind(channel)
                .bind(&delivery.alert)
                .bind(&delivery.recipient)
                .bind(i64::from(delivery.is_resolved))
                .bind(outcome)
                .bind(i64::from(delivery.attempts))
                .bind(sql(retry_at_ms))
                .execute(&mut *tx)
                .await?;
            }
            let delivered =
                deliveries.iter().filter(|it| it.outcome == AlertDeliveryOutcome::Delivered);
            let alerts: BTreeMap<_, _> = delivered.map(|it| (&it.alert, it.is_resolved)).collect();
            for (alert, is_resolved) in alerts {
                mark_notified(&mut tx, channel, alert, is_resolved, times).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }
}

/// Records that a channel knows of an alert, so that it is also notified when the alert resolves. Queues that notification now if
/// the alert resolved while the message was being sent.
async fn mark_notified(
    tx: &mut Tx,
    channel: &str,
    alert: &str,
    sent_as_resolved: bool,
    times: AlertWriteTimestamps,
) -> Result<(), StoreError> {
    let row: Option<(String, i64)> =
        sqlx::query_as("SELECT told, ended_at_ms FROM alerts WHERE id = $1")
            .bind(alert)
            .fetch_optional(&mut **tx)
            .await?;
    let Some((notified, ended_at_ms)) = row else { return Ok(()) };
    if !notified.lines().any(|name| name == channel) {
        sqlx::query("UPDATE alerts SET told = told || $1 WHERE id = $2")
            .bind(format!("{channel}\n"))
            .bind(alert)
            .execute(&mut **tx)
            .await?;
    }
    if ended_at_ms > 0 && !sent_as_resolved {
        enqueue_notice(tx, channel, alert, true, times).await?;
    }
    Ok(())
}
