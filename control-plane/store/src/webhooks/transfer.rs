//! Moving webhooks to another API key.

use serde_json::json;
use wcdn_proto::Scope;

use super::{
    MAX_WEBHOOKS_PER_API_KEY, Row, audit_detail, audit_entry, join_with_newlines,
    model::{Webhook, WebhookId},
    select, update_subscriptions,
};
use crate::{
    StoreError, Tx,
    audit::{author::Author, model::AuditAction},
    keys::succession::{
        Succession, TransferProblem, TransferRefused, narrow_events, narrow_vaults,
    },
};

/// Moves all webhooks of a key, or `only` one, and returns them. After a refusal, the caller must roll back unless
/// `only` is set.
pub(crate) async fn transfer_webhooks(
    tx: &mut Tx,
    keys: &Succession<'_>,
    only: Option<&WebhookId>,
    author: &Author,
) -> Result<Result<Vec<Webhook>, TransferRefused>, StoreError> {
    let only = only.map_or("", WebhookId::as_str);
    // Locks the rows, so that the new filters are derived from the latest ones.
    sqlx::query("UPDATE webhooks SET name = name WHERE created_by = $1 AND ($2 = '' OR id = $2)")
        .bind(&keys.from.name)
        .bind(only)
        .execute(&mut **tx)
        .await?;
    let rows: Vec<Row> = sqlx::query_as(select!(
        "WHERE w.created_by = $1 AND ($2 = '' OR w.id = $2) ORDER BY w.name"
    ))
    .bind(&keys.from.name)
    .bind(only)
    .fetch_all(&mut **tx)
    .await?;
    let owned: i64 = sqlx::query_scalar("SELECT COUNT(*) FROM webhooks WHERE created_by = $1")
        .bind(&keys.to.name)
        .fetch_one(&mut **tx)
        .await?;
    let mut moved = Vec::new();
    let mut entries = Vec::new();
    for (row, owned) in rows.into_iter().zip(owned..) {
        let before = row.into_webhook()?;
        let after = match reassign(&before, keys, owned) {
            Ok(after) => after,
            Err(problem) => {
                return Ok(Err(TransferRefused {
                    resource: "webhook",
                    name: before.name,
                    problem,
                }));
            }
        };
        sqlx::query("UPDATE webhooks SET created_by = $1, events = $2, vaults = $3 WHERE id = $4")
            .bind(&after.created_by)
            .bind(join_with_newlines(&after.events))
            .bind(join_with_newlines(&after.vaults))
            .bind(after.id.as_str())
            .execute(&mut **tx)
            .await?;
        let detail = json!({"before": audit_detail(&before), "after": audit_detail(&after)});
        entries.push(audit_entry(AuditAction::WEBHOOK_UPDATE, &after.id, detail, author));
        moved.push(after);
    }
    if !entries.is_empty() {
        update_subscriptions(tx, &entries).await?;
    }
    Ok(Ok(moved))
}

/// Returns a webhook as it is under the new key, which already has `owned` webhooks.
fn reassign(
    webhook: &Webhook,
    keys: &Succession<'_>,
    owned: i64,
) -> Result<Webhook, TransferProblem> {
    let scopes = keys.to.settings.scopes;
    if !scopes.has(Scope::HooksAdmin) {
        return Err(TransferProblem::ScopeMissing(Scope::HooksAdmin));
    }
    if owned >= MAX_WEBHOOKS_PER_API_KEY {
        let limit = MAX_WEBHOOKS_PER_API_KEY;
        return Err(TransferProblem::LimitReached { resource: "webhooks per key", limit });
    }
    Ok(Webhook {
        created_by: keys.to.name.clone(),
        vaults: narrow_vaults(&webhook.vaults, &keys.from_vaults, &keys.to_vaults)?,
        events: narrow_events(&webhook.events, keys.from.settings.scopes, scopes)?,
        ..webhook.clone()
    })
}
