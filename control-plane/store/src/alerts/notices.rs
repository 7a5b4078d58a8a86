//! Storage of rule evaluation results and queued notifications.
//!
//! Rule states, alerts and the notification queue change in one transaction. After a failover, no delivered
//! notification is repeated and no resolution is lost.

use std::collections::BTreeMap;

use prost::Message as _;
use serde_json::json;
use wcdn_proto::pb::admin::v1 as admin;

use super::{
    AlertRow,
    model::{
        AlertChanges, AlertWriteTimestamps, NotificationNextStep, QueuedNotification,
        ResolvedAlert, RuleAndSubject,
    },
};
use crate::{
    Commit, Store, StoreError, Tx, audit,
    audit::model::{AuditAction, AuditDraft},
    db::row::from_row,
    jobs::FencingToken,
    number, sql,
};

/// Maximum number of notifications loaded at once. Those for one channel are merged into one message.
const MAX_NOTICES_PER_READ: i64 = 5_000;

from_row! {
    struct NoticeRow {
        channel: String,
        ended: i64,
        queued_at_ms: i64,
        alert: Vec<u8>,
        ended_at_ms: i64,
        told: String,
    }
}

impl Store {
    /// Loads the saved evaluation state of each rule and subject.
    pub async fn alert_rule_states(&self) -> Result<Vec<(RuleAndSubject, String)>, StoreError> {
        let rows: Vec<(String, String, String)> =
            sqlx::query_as("SELECT rule, subject, standing FROM alert_standings")
                .fetch_all(&self.readers)
                .await?;
        let read = |(rule, subject, state)| (RuleAndSubject { rule, subject }, state);
        Ok(rows.into_iter().map(read).collect())
    }

    /// Saves the changes from one evaluation.
    pub async fn save_alert_changes(
        &self,
        changes: &AlertChanges,
        times: AlertWriteTimestamps,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            for (watched, state) in &changes.states {
                save_rule_state(&mut tx, watched, state.as_deref()).await?;
            }
            let mut drafts = Vec::new();
            for alert in &changes.fired {
                sqlx::query(
                    "INSERT INTO alerts (id, alert, ended_at_ms, told) VALUES ($1, $2, 0, '')",
                )
                .bind(&alert.id)
                .bind(alert.encode_to_vec())
                .execute(&mut *tx)
                .await?;
                let severity = alert.severity().as_str_name();
                let detail = json!({
                    "rule": alert.rule, "subject": alert.subject, "severity": severity,
                    "summary": alert.summary,
                });
                drafts.push(AuditDraft::system(AuditAction::ALERT_BEGIN, alert.id.clone(), detail));
            }
            for (id, summary) in &changes.restated {
                replace_summary(&mut tx, id, summary).await?;
            }
            for ResolvedAlert { id, rule_subject: watched, reason: why } in &changes.resolved {
                let notified: Option<String> = sqlx::query_scalar(
                    "UPDATE alerts SET ended_at_ms = $1 WHERE id = $2 AND ended_at_ms = 0 \
                     RETURNING told",
                )
                .bind(sql(times.now_ms))
                .bind(id)
                .fetch_optional(&mut *tx)
                .await?;
                for channel in notified.iter().flat_map(|notified| notified.lines()) {
                    enqueue_notice(&mut tx, channel, id, true, times).await?;
                }
                let detail = json!({"rule": watched.rule, "subject": watched.subject, "why": why});
                drafts.push(AuditDraft::system(AuditAction::ALERT_END, id.clone(), detail));
            }
            for (alert, channels) in &changes.channels {
                for channel in channels {
                    enqueue_notice(&mut tx, channel, alert, false, times).await?;
                }
            }
            audit::append_unless_damaged(&mut tx, &drafts).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns all queued notifications of each channel that has at least one due.
    pub async fn due_notices(
        &self,
        now_ms: u64,
    ) -> Result<BTreeMap<String, Vec<QueuedNotification>>, StoreError> {
        let rows: Vec<NoticeRow> = sqlx::query_as(
            "SELECT n.channel, n.ended, n.queued_at_ms, a.alert, a.ended_at_ms, a.told \
             FROM alert_notices n JOIN alerts a ON a.id = n.alert WHERE n.channel IN \
             (SELECT channel FROM alert_notices WHERE next_at_ms <= $1) \
             ORDER BY n.channel, n.alert, n.ended LIMIT $2",
        )
        .bind(sql(now_ms))
        .bind(MAX_NOTICES_PER_READ)
        .fetch_all(&self.readers)
        .await?;
        let mut due: BTreeMap<String, Vec<QueuedNotification>> = BTreeMap::new();
        for NoticeRow { channel, ended, queued_at_ms, alert, ended_at_ms, told } in rows {
            let notice = QueuedNotification {
                alert: AlertRow { alert, ended_at_ms, told }.into_alert()?,
                is_resolved: ended != 0,
                queued_at_ms: number(queued_at_ms),
            };
            due.entry(channel).or_default().push(notice);
        }
        Ok(due)
    }

    /// Deletes or reschedules a channel's notifications after a delivery attempt.
    pub async fn delete_or_reschedule_notices(
        &self,
        channel: &str,
        notices: &[(QueuedNotification, NotificationNextStep)],
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            for (notice, disposition) in notices {
                if let NotificationNextStep::RetryAt(next_at_ms) = disposition {
                    reschedule_notice(&mut tx, channel, notice, *next_at_ms).await?;
                    continue;
                }
                sqlx::query(
                    "DELETE FROM alert_notices WHERE channel = $1 AND alert = $2 AND ended = $3",
                )
                .bind(channel)
                .bind(&notice.alert.id)
                .bind(i64::from(notice.is_resolved))
                .execute(&mut *tx)
                .await?;
            }
            prune_deliveries(&mut tx).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Deletes alerts that resolved before `before_ms`.
    pub async fn prune_alerts(
        &self,
        before_ms: u64,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            sqlx::query("DELETE FROM alerts WHERE ended_at_ms > 0 AND ended_at_ms < $1")
                .bind(sql(before_ms))
                .execute(&mut *tx)
                .await?;
            sqlx::query("DELETE FROM alert_notices WHERE alert NOT IN (SELECT id FROM alerts)")
                .execute(&mut *tx)
                .await?;
            prune_deliveries(&mut tx).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

async fn replace_summary(tx: &mut Tx, id: &str, summary: &str) -> Result<(), StoreError> {
    let select = sqlx::query_scalar("SELECT alert FROM alerts WHERE id = $1").bind(id);
    let encoded: Option<Vec<u8>> = select.fetch_optional(&mut **tx).await?;
    // A missing or damaged alert must not stop the other changes.
    let Some(Ok(alert)) = encoded.map(|it| admin::Alert::decode(&it[..])) else { return Ok(()) };
    let alert = admin::Alert { summary: summary.to_owned(), ..alert };
    let update = sqlx::query("UPDATE alerts SET alert = $1 WHERE id = $2");
    update.bind(alert.encode_to_vec()).bind(id).execute(&mut **tx).await?;
    Ok(())
}

async fn save_rule_state(
    tx: &mut Tx,
    subject: &RuleAndSubject,
    state: Option<&str>,
) -> Result<(), StoreError> {
    let statement = match state {
        None => sqlx::query("DELETE FROM alert_standings WHERE rule = $1 AND subject = $2"),
        Some(_) => sqlx::query(
            "INSERT INTO alert_standings (rule, subject, standing) VALUES ($1, $2, $3) \
             ON CONFLICT (rule, subject) DO UPDATE SET standing = excluded.standing",
        ),
    };
    let mut statement = statement.bind(&subject.rule).bind(&subject.subject);
    if let Some(state) = state {
        statement = statement.bind(state);
    }
    statement.execute(&mut **tx).await?;
    Ok(())
}

pub(crate) async fn enqueue_notice(
    tx: &mut Tx,
    channel: &str,
    alert: &str,
    is_end: bool,
    times: AlertWriteTimestamps,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO alert_notices (channel, alert, ended, queued_at_ms, next_at_ms, tries) \
         VALUES ($1, $2, $3, $4, $5, 0) ON CONFLICT DO NOTHING",
    )
    .bind(channel)
    .bind(alert)
    .bind(i64::from(is_end))
    .bind(sql(times.now_ms))
    .bind(sql(times.notify_at_ms))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

async fn reschedule_notice(
    tx: &mut Tx,
    channel: &str,
    notice: &QueuedNotification,
    next_at_ms: u64,
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE alert_notices SET next_at_ms = $1 \
         WHERE channel = $2 AND alert = $3 AND ended = $4",
    )
    .bind(sql(next_at_ms))
    .bind(channel)
    .bind(&notice.alert.id)
    .bind(i64::from(notice.is_resolved))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Deletes the delivery state of alerts that are no longer queued.
async fn prune_deliveries(tx: &mut Tx) -> Result<(), StoreError> {
    sqlx::query(
        "DELETE FROM alert_deliveries WHERE NOT EXISTS (SELECT 1 FROM alert_notices n \
         WHERE n.channel = alert_deliveries.channel AND n.alert = alert_deliveries.alert)",
    )
    .execute(&mut **tx)
    .await?;
    Ok(())
}
