//! Storage of outbound webhooks, their event outbox and their deliveries.

mod change;
pub mod deliveries;
mod fan_out;
mod listeners;
pub mod model;
pub(crate) mod outbox;
pub(crate) mod transfer;

use std::collections::BTreeSet;

use serde_json::{Value, json};
use sqlx::AnyConnection;

pub use self::change::WebhookChange;
pub(crate) use self::change::disable_webhooks_of_api_key;
use self::model::{Webhook, WebhookId, events::EventPattern};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{row::from_row, states::with_states},
    keys::succession::TransferRefused,
    number, sql,
};

/// Maximum number of webhooks in total, and per API key.
const MAX_WEBHOOKS: i64 = 1_000;
const MAX_WEBHOOKS_PER_API_KEY: i64 = 50;

const CORRUPT_WEBHOOK_ERROR: StoreError = StoreError::Damaged { what: "webhook" };

/// The reason why creating or updating a webhook is rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WebhookRefused {
    /// The webhook does not exist.
    NotFound,
    /// A webhook with this name already exists.
    NameTaken,
    /// The total or per-key limit has been reached.
    LimitReached { resource: &'static str, limit: i64 },
    /// The API key that created the webhook has expired or was revoked.
    CreatorKeyInvalid,
    /// The creator's key, which has this ID, is no longer valid, and the caller's key cannot take over.
    NotTransferable { key_id: String, refused: TransferRefused },
    /// The revision is not one of the expected ones.
    Changed,
}

from_row! {
    struct Row {
        id: String,
        name: String,
        url: String,
        events: String,
        vaults: String,
        enabled: i64,
        disabled_reason: String,
        created_at_ms: i64,
        created_by: String,
        secret: i64,
        former_until_ms: i64,
        last_success_at_ms: i64,
        failures: i64,
        failing_since_ms: i64,
        waiting: i64,
    }
}

/// Selects webhooks `w`. The `counted` form includes each one's number of pending deliveries.
macro_rules! select {
    (counted $rest:literal) => {
        with_states!(select!(
            "(SELECT COUNT(*) FROM deliveries d \
             WHERE d.webhook = w.id AND d.state = {delivery.waiting})",
            $rest
        ))
    };
    ($rest:literal) => {
        select!("CAST(0 AS BIGINT)", $rest)
    };
    ($waiting:literal, $rest:literal) => {
        concat!(
            "SELECT w.id, w.name, w.url, w.events, w.vaults, w.enabled, w.disabled_reason, \
             w.created_at_ms, w.created_by, w.secret, w.former_until_ms, w.last_success_at_ms, \
             w.failures, w.failing_since_ms, ",
            $waiting,
            " AS waiting FROM webhooks w ",
            $rest
        )
    };
}
use select;

impl Row {
    fn into_webhook(self) -> Result<Webhook, StoreError> {
        let vaults: Result<_, ()> = self.vaults.lines().map(str::parse).collect();
        Ok(Webhook {
            id: self.id.parse().map_err(|()| CORRUPT_WEBHOOK_ERROR)?,
            name: self.name,
            url: self.url.parse().map_err(|_| CORRUPT_WEBHOOK_ERROR)?,
            events: parse_event_patterns(&self.events),
            vaults: vaults.map_err(|()| CORRUPT_WEBHOOK_ERROR)?,
            enabled: self.enabled != 0,
            disabled_reason: self.disabled_reason,
            created_at_ms: number(self.created_at_ms),
            created_by: self.created_by,
            last_success_at_ms: number(self.last_success_at_ms),
            failures: u32::try_from(self.failures).unwrap_or(u32::MAX),
            failing_since_ms: number(self.failing_since_ms),
            pending_deliveries: number(self.waiting),
            secret_version: u32::try_from(self.secret).map_err(|_| CORRUPT_WEBHOOK_ERROR)?,
            previous_secret_until_ms: number(self.former_until_ms),
        })
    }
}

/// Parses stored event patterns. Unknown patterns from a newer version are ignored.
fn parse_event_patterns(text: &str) -> Vec<EventPattern> {
    text.lines().filter_map(|line| line.parse().ok()).collect()
}

/// Encodes a list for storage, one item per line.
fn join_with_newlines<T: ToString>(items: &[T]) -> String {
    items.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

/// Audits a change to the webhooks, and stores the union of all subscribed event patterns, which later audit log writers use to
/// filter events.
async fn update_subscriptions(tx: &mut Tx, entries: &[AuditDraft]) -> Result<(), StoreError> {
    audit::queue::lock_subscriptions(tx).await?;
    audit::append(tx, entries).await?;
    let subscriptions: Vec<String> =
        sqlx::query_scalar("SELECT events FROM webhooks WHERE enabled = 1")
            .fetch_all(&mut **tx)
            .await?;
    let mut all = BTreeSet::new();
    for events in subscriptions {
        match events.as_str() {
            "" => all.extend([EventPattern::all()]),
            events => all.extend(
                parse_event_patterns(events)
                    .into_iter()
                    .map(EventPattern::collapse_custom_to_wildcard),
            ),
        }
    }
    let all: Vec<EventPattern> = all.into_iter().collect();
    sqlx::query("UPDATE audit_head SET wanted = $1")
        .bind(join_with_newlines(&all))
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Finds a webhook by ID, or else by name.
async fn find_by_id_or_name(
    conn: &mut AnyConnection,
    id_or_name: &str,
) -> Result<Option<Webhook>, StoreError> {
    let row: Option<Row> = sqlx::query_as(select!(
        counted "WHERE w.id = $1 OR w.name = $1 \
                 ORDER BY CASE WHEN w.id = $1 THEN 0 ELSE 1 END LIMIT 1"
    ))
    .bind(id_or_name)
    .fetch_optional(conn)
    .await?;
    row.map(Row::into_webhook).transpose()
}

impl Store {
    /// Finds a webhook by ID, or else by name.
    pub async fn webhook(&self, id_or_name: &str) -> Result<Option<Webhook>, StoreError> {
        find_by_id_or_name(&mut *self.readers.acquire().await?, id_or_name).await
    }

    /// Lists webhooks in name order, optionally only those created by the key named `created_by`.
    pub async fn webhooks(&self, created_by: Option<&str>) -> Result<Vec<Webhook>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(select!(
            counted "WHERE $1 = '' OR w.created_by = $1 ORDER BY w.name"
        ))
        .bind(created_by.unwrap_or_default())
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(Row::into_webhook).collect()
    }

    /// Adds a webhook, unless its name is taken, or there are too many.
    pub async fn add_webhook(
        &self,
        webhook: &Webhook,
        author: &Author,
    ) -> Result<Result<(), WebhookRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            let (total, key_total): (i64, i64) = sqlx::query_as(
                "SELECT COUNT(*), COUNT(CASE WHEN created_by = $1 THEN 1 END) FROM webhooks",
            )
            .bind(&webhook.created_by)
            .fetch_one(&mut *tx)
            .await?;
            for (count, resource, limit) in [
                (key_total, "webhooks per key", MAX_WEBHOOKS_PER_API_KEY),
                (total, "webhooks in total", MAX_WEBHOOKS),
            ] {
                if count >= limit {
                    return Ok(Rollback(Err(WebhookRefused::LimitReached { resource, limit })));
                }
            }
            let inserted = sqlx::query(
                "INSERT INTO webhooks (id, name, url, events, vaults, enabled, enabled_at_ms, \
                 created_at_ms, created_by) VALUES ($1, $2, $3, $4, $5, 1, $6, $6, $7) \
                 ON CONFLICT DO NOTHING",
            )
            .bind(webhook.id.as_str())
            .bind(&webhook.name)
            .bind(webhook.url.to_string())
            .bind(join_with_newlines(&webhook.events))
            .bind(join_with_newlines(&webhook.vaults))
            .bind(sql(webhook.created_at_ms))
            .bind(&webhook.created_by)
            .execute(&mut *tx)
            .await?;
            if inserted.rows_affected() == 0 {
                return Ok(Rollback(Err(WebhookRefused::NameTaken)));
            }
            let entry = audit_entry(
                AuditAction::WEBHOOK_CREATE,
                &webhook.id,
                audit_detail(webhook),
                author,
            );
            update_subscriptions(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }
}

/// Describes a webhook for the audit log. Only the host of its URL is included, because the rest may contain a secret.
fn audit_detail(webhook: &Webhook) -> Value {
    let events: Vec<String> = webhook.events.iter().map(ToString::to_string).collect();
    let vaults: Vec<&str> = webhook.vaults.iter().map(|vault| vault.as_str()).collect();
    json!({
        "name": webhook.name,
        "host": webhook.url.host(),
        "events": events,
        "vaults": vaults,
        "enabled": webhook.enabled,
    })
}

fn audit_entry(action: AuditAction, id: &WebhookId, detail: Value, author: &Author) -> AuditDraft {
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    AuditDraft { target: id.to_string(), detail, ..draft }
}

#[cfg(test)]
mod tests;
