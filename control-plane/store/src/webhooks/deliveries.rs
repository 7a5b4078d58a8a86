//! Webhook deliveries: the queue, the results of attempts, and the history.

use std::collections::BTreeSet;

use super::{
    CORRUPT_WEBHOOK_ERROR, Row as WebhookRow,
    change::disable_webhook,
    model::{AttemptRecord, Delivery, DeliveryId, DeliveryState, Webhook, WebhookId},
    select,
};
use crate::{
    Commit, ROWS, Store, StoreError, Tx,
    db::{row::from_row, statement::Statement, states::with_states},
    jobs::FencingToken,
    now_ms, number, sql,
};

/// The outcome of a delivery attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeliveryOutcome {
    Delivered,
    /// The delivery is retried at this time.
    Retry {
        at_ms: u64,
    },
    Failed,
}

/// The result of one attempt to deliver a message.
#[derive(Debug, Clone)]
pub struct DeliveryResult {
    pub id: DeliveryId,
    pub subject: String,
    pub attempt: AttemptRecord,
    pub outcome: DeliveryOutcome,
}

/// The results of a batch of messages sent to one webhook.
#[derive(Debug)]
pub struct DeliveryBatch {
    pub webhook: Webhook,
    pub results: Vec<DeliveryResult>,
    /// The time until which deliveries to the webhook are paused, or 0.
    pub paused_until_ms: u64,
    /// The reason to disable the webhook, if this batch does so.
    pub disable_reason: Option<String>,
    pub now_ms: u64,
}

from_row! {
    struct Row {
        id: String,
        webhook: String,
        kind: String,
        subject: String,
        body: String,
        state: i64,
        tries: i64,
        created_at_ms: i64,
        next_at_ms: i64,
        tried_at_ms: i64,
        took_ms: i64,
        status: i64,
        answer: String,
        problem: String,
    }
}

macro_rules! deliveries {
    ($rest:literal) => {
        concat!(
            "SELECT d.id, d.webhook, d.kind, d.subject, d.body, d.state, d.tries, d.created_at_ms, \
             d.next_at_ms, d.tried_at_ms, d.took_ms, d.status, d.answer, d.problem FROM deliveries d ",
            $rest
        )
    };
}

/// Number of deliveries pruned per transaction.
const PRUNE_BATCH_SIZE: i64 = 5_000;

impl Row {
    fn into_delivery(self) -> Result<Delivery, StoreError> {
        let to_u32 = |number: i64| u32::try_from(number).unwrap_or(u32::MAX);
        Ok(Delivery {
            id: self.id.parse().map_err(|()| CORRUPT_WEBHOOK_ERROR)?,
            webhook: self.webhook.parse().map_err(|()| CORRUPT_WEBHOOK_ERROR)?,
            kind: self.kind,
            subject: self.subject,
            state: DeliveryState::from_db_number(self.state).ok_or(CORRUPT_WEBHOOK_ERROR)?,
            attempts: to_u32(self.tries),
            created_at_ms: number(self.created_at_ms),
            next_attempt_at_ms: number(self.next_at_ms),
            body: self.body,
            last_attempt: AttemptRecord {
                at_ms: number(self.tried_at_ms),
                duration_ms: to_u32(self.took_ms),
                status: u16::try_from(self.status).unwrap_or(0),
                response_body: self.answer,
                problem: self.problem,
            },
        })
    }
}

impl Store {
    /// Returns the webhooks that have a delivery due.
    pub async fn webhooks_due(&self, now_ms: u64) -> Result<Vec<WebhookId>, StoreError> {
        let ids: Vec<String> = sqlx::query_scalar(
            "SELECT w.id FROM webhooks w JOIN api_keys k ON k.name = w.created_by \
             AND k.revoked_at_ms = 0 AND (k.expires_at_ms = 0 OR k.expires_at_ms > $1) \
             WHERE w.enabled = 1 AND w.rests_until_ms <= $1 AND EXISTS (SELECT 1 FROM deliveries d \
             WHERE d.webhook = w.id AND d.next_at_ms > 0 AND d.next_at_ms <= $1)",
        )
        .bind(sql(now_ms))
        .fetch_all(&self.readers)
        .await?;
        ids.into_iter().map(|id| id.parse().map_err(|()| CORRUPT_WEBHOOK_ERROR)).collect()
    }

    /// Returns a webhook, unless it is disabled or paused, or the key that created it is no longer valid.
    pub async fn active_webhook(
        &self,
        id: &WebhookId,
        now_ms: u64,
    ) -> Result<Option<Webhook>, StoreError> {
        let row: Option<WebhookRow> = sqlx::query_as(select!(
            "JOIN api_keys k ON k.name = w.created_by AND k.revoked_at_ms = 0 \
             AND (k.expires_at_ms = 0 OR k.expires_at_ms > $2) \
             WHERE w.id = $1 AND w.enabled = 1 AND w.rests_until_ms <= $2"
        ))
        .bind(id.as_str())
        .bind(sql(now_ms))
        .fetch_optional(&self.readers)
        .await?;
        row.map(WebhookRow::into_webhook).transpose()
    }

    /// Returns a webhook's due deliveries, longest overdue first.
    pub async fn due_deliveries(
        &self,
        webhook: &WebhookId,
        now_ms: u64,
        limit: u32,
    ) -> Result<Vec<Delivery>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(deliveries!(
            "WHERE d.webhook = $1 AND d.next_at_ms > 0 AND d.next_at_ms <= $2 \
             ORDER BY d.next_at_ms LIMIT $3"
        ))
        .bind(webhook.as_str())
        .bind(sql(now_ms))
        .bind(i64::from(limit))
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(Row::into_delivery).collect()
    }

    /// Records the results of a batch, and unblocks the deliveries that were queued behind it.
    pub async fn record_delivery_batch(
        &self,
        fence: FencingToken,
        batch: &DeliveryBatch,
    ) -> Result<(), StoreError> {
        let DeliveryBatch { webhook, results, paused_until_ms, disable_reason, now_ms } = batch;
        self.transaction(fence, |mut tx| async {
            save_results(&mut tx, results).await?;
            let is_finished =
                |it: &&DeliveryResult| !matches!(it.outcome, DeliveryOutcome::Retry { .. });
            let finished = results.iter().filter(is_finished).map(|it| it.subject.as_str());
            let finished: BTreeSet<&str> = finished.filter(|subject| !subject.is_empty()).collect();
            schedule_next_delivery_per_subject(
                &mut tx,
                &webhook.id,
                &Vec::from_iter(finished),
                *now_ms,
            )
            .await?;
            let failures =
                results.iter().filter(|it| it.outcome != DeliveryOutcome::Delivered).count();
            let has_success = failures < results.len();
            sqlx::query(
                "UPDATE webhooks SET rests_until_ms = $1, \
                 last_success_at_ms = CASE WHEN $2 = 1 THEN $3 ELSE last_success_at_ms END, \
                 failures = CASE WHEN $2 = 1 THEN 0 ELSE failures + $4 END, \
                 failing_since_ms = CASE WHEN $2 = 1 THEN 0 WHEN failing_since_ms = 0 THEN $3 \
                 ELSE failing_since_ms END WHERE id = $5",
            )
            .bind(sql(*paused_until_ms))
            .bind(i64::from(has_success))
            .bind(sql(*now_ms))
            .bind(i64::try_from(failures).unwrap_or(i64::MAX))
            .bind(webhook.id.as_str())
            .execute(&mut *tx)
            .await?;
            if let Some(reason) = disable_reason {
                disable_webhook(&mut tx, &webhook.id, reason).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Lists a webhook's deliveries before the ID `before`, newest first.
    pub async fn list_webhook_deliveries(
        &self,
        webhook: &WebhookId,
        state: Option<DeliveryState>,
        before: &str,
        limit: u32,
    ) -> Result<Vec<Delivery>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut list = Statement::new(&readers, deliveries!("WHERE d.webhook = "));
        list.bind(webhook.to_string());
        // The states are literals so that the conditions match the indexes.
        list.push(match state {
            None => "",
            Some(DeliveryState::Waiting) => with_states!(" AND d.state = {delivery.waiting}"),
            Some(DeliveryState::Delivered) => with_states!(" AND d.state = {delivery.delivered}"),
            Some(DeliveryState::Failed) => with_states!(" AND d.state = {delivery.failed}"),
        });
        if !before.is_empty() {
            list.push(" AND d.id < ").bind(before.to_owned());
        }
        list.push(" ORDER BY d.id DESC LIMIT ").bind(i64::from(limit));
        let rows: Vec<Row> = list.build_as().fetch_all(&mut *readers).await?;
        rows.into_iter().map(Row::into_delivery).collect()
    }

    /// Returns the delivery with this ID.
    pub async fn find_delivery(&self, id: &DeliveryId) -> Result<Option<Delivery>, StoreError> {
        let row: Option<Row> = sqlx::query_as(deliveries!("WHERE d.id = $1"))
            .bind(id.as_str())
            .fetch_optional(&self.readers)
            .await?;
        row.map(Row::into_delivery).transpose()
    }

    /// Schedules an immediate redelivery under the same ID. A delivery that is queued behind another about the same
    /// subject keeps waiting.
    pub async fn schedule_redelivery(&self, id: &DeliveryId) -> Result<(), StoreError> {
        self.execute(None, || {
            sqlx::query(with_states!(
                "UPDATE deliveries SET state = {delivery.waiting}, next_at_ms = $1 \
                 WHERE id = $2 AND (state <> {delivery.waiting} OR next_at_ms > 0)"
            ))
            .bind(sql(now_ms()))
            .bind(id.as_str())
        })
        .await
        .map(drop)
    }

    /// Records a message that was sent directly, bypassing the queue.
    pub async fn record_unqueued_delivery(&self, delivery: &Delivery) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            sqlx::query(
                "INSERT INTO deliveries (id, webhook, number, kind, subject, body, state, \
                 created_at_ms, next_at_ms) VALUES ($1, $2, 0, $3, '', $4, $5, $6, 0)",
            )
            .bind(delivery.id.as_str())
            .bind(delivery.webhook.as_str())
            .bind(&delivery.kind)
            .bind(&delivery.body)
            .bind(delivery.state.to_number())
            .bind(sql(delivery.created_at_ms))
            .execute(&mut *tx)
            .await?;
            let outcome = match delivery.state {
                DeliveryState::Delivered => DeliveryOutcome::Delivered,
                DeliveryState::Waiting | DeliveryState::Failed => DeliveryOutcome::Failed,
            };
            let (id, attempt) = (delivery.id.clone(), delivery.last_attempt.clone());
            save_results(
                &mut tx,
                &[DeliveryResult { id, subject: String::new(), attempt, outcome }],
            )
            .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Deletes one batch of deliveries created before `before_ms`. Returns whether more may remain.
    pub async fn prune_webhook_deliveries(
        &self,
        fence: FencingToken,
        before_ms: u64,
    ) -> Result<bool, StoreError> {
        // Delivery IDs start with their timestamp.
        self.execute(fence, || {
            sqlx::query(
                "DELETE FROM deliveries WHERE id IN \
                 (SELECT id FROM deliveries WHERE id < $1 ORDER BY id LIMIT $2)",
            )
            .bind(DeliveryId::new(before_ms).as_str())
            .bind(PRUNE_BATCH_SIZE)
        })
        .await
        .map(|rows| rows == number(PRUNE_BATCH_SIZE))
    }

    /// Disables each webhook that has more than `max_pending` pending deliveries created since it was enabled. Returns their
    /// names.
    pub async fn disable_backlogged_webhooks(
        &self,
        fence: FencingToken,
        max_pending: u64,
    ) -> Result<Vec<String>, StoreError> {
        // Counting can be slow, so it runs on a reader and blocks no writer.
        let full: Vec<(String, String)> = sqlx::query_as(with_states!(
            "SELECT w.id, w.name FROM webhooks w WHERE w.enabled = 1 AND $1 < \
             (SELECT COUNT(*) FROM deliveries d WHERE d.webhook = w.id \
             AND d.state = {delivery.waiting} AND d.created_at_ms >= w.enabled_at_ms)"
        ))
        .bind(sql(max_pending))
        .fetch_all(&self.readers)
        .await?;
        if full.is_empty() {
            return Ok(Vec::new());
        }
        self.transaction(fence, |mut tx| async {
            let reason = format!("more than {max_pending} deliveries are pending");
            for (id, _) in &full {
                disable_webhook(&mut tx, &id.parse().map_err(|()| CORRUPT_WEBHOOK_ERROR)?, &reason)
                    .await?;
            }
            Ok(Commit(tx, full.iter().map(|(_, name)| name.clone()).collect()))
        })
        .await
    }
}

/// Stores the results of delivery attempts.
async fn save_results(tx: &mut Tx, results: &[DeliveryResult]) -> Result<(), StoreError> {
    for results in results.chunks(ROWS) {
        let mut update = Statement::new(
            tx,
            "UPDATE deliveries SET state = v.column2, next_at_ms = v.column3, tries = tries + 1, \
             tried_at_ms = v.column4, took_ms = v.column5, status = v.column6, answer = v.column7, \
             problem = v.column8 FROM (VALUES ",
        );
        update.rows(results, |row, DeliveryResult { id, attempt, outcome, .. }| {
            let (state, next_at_ms) = match outcome {
                DeliveryOutcome::Delivered => (DeliveryState::Delivered, 0),
                DeliveryOutcome::Retry { at_ms } => (DeliveryState::Waiting, *at_ms),
                DeliveryOutcome::Failed => (DeliveryState::Failed, 0),
            };
            row.bind(id.to_string())
                .bind(state.to_number())
                .bind(sql(next_at_ms))
                .bind(sql(attempt.at_ms))
                .bind(i64::from(attempt.duration_ms))
                .bind(i64::from(attempt.status))
                .bind(&attempt.response_body)
                .bind(&attempt.problem);
        });
        update.push(") AS v WHERE deliveries.id = v.column1");
        update.build().execute(&mut **tx).await?;
    }
    Ok(())
}

/// Makes the next pending delivery of each subject due.
async fn schedule_next_delivery_per_subject(
    tx: &mut Tx,
    webhook: &WebhookId,
    subjects: &[&str],
    now_ms: u64,
) -> Result<(), StoreError> {
    for subjects in subjects.chunks(ROWS) {
        let mut update = Statement::new(tx, "UPDATE deliveries SET next_at_ms = ");
        update.bind(sql(now_ms));
        update.push(with_states!(
            " WHERE id IN (SELECT \
             (SELECT d.id FROM deliveries d WHERE d.state = {delivery.waiting} AND d.webhook = "
        ));
        update.bind(webhook.to_string());
        update.push(" AND d.subject = v.column1 ORDER BY d.number LIMIT 1) FROM (VALUES ");
        update.rows(subjects, |row, subject| {
            row.bind((*subject).to_owned());
        });
        update.push(") AS v)");
        update.build().execute(&mut **tx).await?;
    }
    Ok(())
}
