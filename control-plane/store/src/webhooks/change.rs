//! Updating, disabling and deleting webhooks.

use serde_json::json;

use super::{
    CORRUPT_WEBHOOK_ERROR, WebhookRefused, audit_detail, audit_entry, find_by_id_or_name,
    join_with_newlines,
    model::{Url, Webhook, WebhookId, events::EventPattern},
    transfer::transfer_webhooks,
    update_subscriptions,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditDraft},
    },
    keys::succession::Succession,
    now_ms,
    revision::RevisionPrecondition,
    sql,
    vaults::model::VaultId,
};

/// A partial update of a webhook. Fields that are `None` stay unchanged.
#[derive(Debug, Clone, Default)]
pub struct WebhookChange {
    pub name: Option<String>,
    pub url: Option<Url>,
    pub events: Option<Vec<EventPattern>>,
    pub vaults: Option<Vec<VaultId>>,
    pub enabled: Option<bool>,
    pub replaces: RevisionPrecondition,
}

/// The reason shown for a webhook that was disabled because its API key is no longer valid.
const API_KEY_INVALID_REASON: &str = "the API key that created this webhook expired, was revoked, or was rotated without a grace period";

/// Disables a webhook that cannot continue, and emits an event about it.
pub(super) async fn disable_webhook(
    tx: &mut Tx,
    id: &WebhookId,
    reason: &str,
) -> Result<(), StoreError> {
    let found: Option<(String, String)> = sqlx::query_as(
        "UPDATE webhooks SET enabled = 0, disabled_reason = $1 WHERE id = $2 AND enabled = 1 \
         RETURNING name, created_by",
    )
    .bind(reason)
    .bind(id.as_str())
    .fetch_optional(&mut **tx)
    .await?;
    let Some((name, creator)) = found else { return Ok(()) };
    update_subscriptions(tx, &[webhook_disabled_audit_entry(id.as_str(), &name, &creator, reason)])
        .await
}

/// Disables the webhooks that a key created. Otherwise its former holder would keep receiving events.
pub(crate) async fn disable_webhooks_of_api_key(tx: &mut Tx, key: &str) -> Result<(), StoreError> {
    let disabled: Vec<(String, String)> = sqlx::query_as(
        "UPDATE webhooks SET enabled = 0, disabled_reason = $1 \
         WHERE created_by = $2 AND enabled = 1 RETURNING id, name",
    )
    .bind(API_KEY_INVALID_REASON)
    .bind(key)
    .fetch_all(&mut **tx)
    .await?;
    if disabled.is_empty() {
        return Ok(());
    }
    let draft = |(id, name): &(String, String)| {
        webhook_disabled_audit_entry(id, name, key, API_KEY_INVALID_REASON)
    };
    update_subscriptions(tx, &disabled.iter().map(draft).collect::<Vec<_>>()).await
}

fn webhook_disabled_audit_entry(id: &str, name: &str, creator: &str, reason: &str) -> AuditDraft {
    let detail = json!({"name": name, "reason": reason, "madeBy": creator});
    AuditDraft::system(AuditAction::WEBHOOK_DISABLE, id, detail)
}

impl Store {
    /// Updates a webhook. If it still belongs to the old key of `succession`, the new key takes it over first.
    pub async fn update_webhook(
        &self,
        id: &WebhookId,
        change: WebhookChange,
        succession: Option<&Succession<'_>>,
        author: &Author,
    ) -> Result<Result<Webhook, WebhookRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            sqlx::query("UPDATE webhooks SET name = name WHERE id = $1")
                .bind(id.as_str())
                .execute(&mut *tx)
                .await?;
            let Some(mut before) = find_by_id_or_name(&mut tx, id.as_str()).await? else {
                return Ok(Rollback(Err(WebhookRefused::NotFound)));
            };
            if !change.replaces.allows_revision(before.revision()) {
                return Ok(Rollback(Err(WebhookRefused::Changed)));
            }
            if let Some(keys) = succession.filter(|keys| keys.from.name == before.created_by) {
                match transfer_webhooks(&mut tx, keys, Some(id), author).await? {
                    Ok(mut moved) => {
                        before = moved.pop().ok_or(CORRUPT_WEBHOOK_ERROR)?;
                        let entry = keys.audit_entry(&[before.name.as_str()], &[], author);
                        audit::append(&mut tx, &[entry]).await?;
                    }
                    // The webhook of an expired key is still enabled, and enabling it again is not an error.
                    Err(_) if before.enabled => {}
                    Err(refused) => {
                        let key_id = keys.from.id.to_string();
                        return Ok(Rollback(Err(WebhookRefused::NotTransferable {
                            key_id,
                            refused,
                        })));
                    }
                }
            }
            let is_reenabled = change.enabled == Some(true) && !before.enabled;
            if is_reenabled && !is_api_key_active(&mut tx, &before.created_by).await? {
                return Ok(Rollback(Err(WebhookRefused::CreatorKeyInvalid)));
            }
            let change = change.clone();
            let after = Webhook {
                name: change.name.unwrap_or_else(|| before.name.clone()),
                url: change.url.unwrap_or_else(|| before.url.clone()),
                events: change.events.unwrap_or_else(|| before.events.clone()),
                vaults: change.vaults.unwrap_or_else(|| before.vaults.clone()),
                enabled: change.enabled.unwrap_or(before.enabled),
                ..before.clone()
            };
            if let Err(error) = write_webhook(&mut tx, &after).await {
                let is_taken = error.as_database_error().is_some_and(|it| it.is_unique_violation());
                let refused = Rollback(Err(WebhookRefused::NameTaken));
                return if is_taken { Ok(refused) } else { Err(error.into()) };
            }
            if is_reenabled {
                // A re-enabled webhook starts with no failure history.
                sqlx::query(
                    "UPDATE webhooks SET enabled_at_ms = $1, disabled_reason = '', failures = 0, \
                     failing_since_ms = 0, rests_until_ms = 0 WHERE id = $2",
                )
                .bind(sql(now_ms()))
                .bind(id.as_str())
                .execute(&mut *tx)
                .await?;
            }
            let detail = json!({"before": audit_detail(&before), "after": audit_detail(&after)});
            let entry = audit_entry(AuditAction::WEBHOOK_UPDATE, id, detail, author);
            update_subscriptions(&mut tx, &[entry]).await?;
            let after =
                find_by_id_or_name(&mut tx, id.as_str()).await?.ok_or(CORRUPT_WEBHOOK_ERROR)?;
            Ok(Commit(tx, Ok(after)))
        })
        .await
    }

    /// Rotates a webhook's secret. The previous secret also signs until `former_until_ms`. Returns `None` if the
    /// webhook does not exist.
    pub async fn rotate_webhook_secret(
        &self,
        id: &WebhookId,
        former_until_ms: u64,
        author: &Author,
    ) -> Result<Option<Webhook>, StoreError> {
        self.transaction(None, |mut tx| async {
            sqlx::query(
                "UPDATE webhooks SET secret = secret + 1, former_until_ms = $1 WHERE id = $2",
            )
            .bind(sql(former_until_ms))
            .bind(id.as_str())
            .execute(&mut *tx)
            .await?;
            let Some(webhook) = find_by_id_or_name(&mut tx, id.as_str()).await? else {
                return Ok(Rollback(None));
            };
            let detail = json!({"name": webhook.name, "formerUntilMs": former_until_ms});
            audit::append(&mut tx, &[audit_entry(AuditAction::WEBHOOK_ROTATE, id, detail, author)])
                .await?;
            Ok(Commit(tx, Some(webhook)))
        })
        .await
    }

    /// Deletes a webhook. Its deliveries are pruned later, on the normal schedule. Returns false if it does not exist.
    pub async fn remove_webhook(
        &self,
        id: &WebhookId,
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let name: Option<String> =
                sqlx::query_scalar("DELETE FROM webhooks WHERE id = $1 RETURNING name")
                    .bind(id.as_str())
                    .fetch_optional(&mut *tx)
                    .await?;
            let Some(name) = name else { return Ok(Rollback(false)) };
            let entry = audit_entry(AuditAction::WEBHOOK_DELETE, id, json!({"name": name}), author);
            update_subscriptions(&mut tx, &[entry]).await?;
            Ok(Commit(tx, true))
        })
        .await
    }
}

/// Returns whether the key with this name is neither revoked nor expired.
async fn is_api_key_active(tx: &mut Tx, key: &str) -> Result<bool, StoreError> {
    let found: Option<String> = sqlx::query_scalar(
        "SELECT id FROM api_keys WHERE name = $1 AND revoked_at_ms = 0 \
         AND (expires_at_ms = 0 OR expires_at_ms > $2)",
    )
    .bind(key)
    .bind(sql(now_ms()))
    .fetch_optional(&mut **tx)
    .await?;
    Ok(found.is_some())
}

async fn write_webhook(tx: &mut Tx, webhook: &Webhook) -> Result<(), sqlx::Error> {
    // Disabling a webhook manually records no reason.
    sqlx::query(
        "UPDATE webhooks SET name = $1, url = $2, events = $3, vaults = $4, enabled = $5, \
         disabled_reason = CASE WHEN $5 = enabled THEN disabled_reason ELSE '' END WHERE id = $6",
    )
    .bind(&webhook.name)
    .bind(webhook.url.to_string())
    .bind(join_with_newlines(&webhook.events))
    .bind(join_with_newlines(&webhook.vaults))
    .bind(i64::from(webhook.enabled))
    .bind(webhook.id.as_str())
    .execute(&mut **tx)
    .await
    .map(drop)
}
