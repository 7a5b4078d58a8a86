//! Access control for webhook events. A webhook receives only what its creator's key may see, and nothing once that key
//! is no longer valid.

use std::collections::BTreeSet;

use super::{
    CORRUPT_WEBHOOK_ERROR, Row,
    model::{
        Event, Webhook, WebhookId,
        events::{EventPattern, required_scope},
    },
    select,
};
use crate::{
    StoreError, Tx, db::statement::Statement, keys, keys::model::Key, members::consent, now_ms,
    sql, vaults::model::VaultScope,
};

/// An active webhook, with the permissions that filter its events.
#[derive(Debug)]
pub(super) struct ActiveWebhook {
    webhook: Webhook,
    /// The API key that created the webhook. `scope` holds the vaults that it may access.
    creator: Key,
    scope: VaultScope,
}

/// Returns all enabled webhooks whose key is valid.
pub(super) async fn load_active_webhooks(tx: &mut Tx) -> Result<Vec<ActiveWebhook>, StoreError> {
    let rows: Vec<Row> =
        sqlx::query_as(select!("WHERE w.enabled = 1")).fetch_all(&mut **tx).await?;
    if rows.is_empty() {
        return Ok(Vec::new());
    }
    let names: BTreeSet<String> = rows.iter().map(|row| row.created_by.clone()).collect();
    let creators = keys::good(tx, names).await?;
    let memberships = memberships_of(tx, &creators).await?;
    let mut listeners = Vec::with_capacity(rows.len());
    for row in rows {
        let webhook = row.into_webhook()?;
        let Some(creator) = creators.iter().find(|key| key.name == webhook.created_by) else {
            continue;
        };
        let mut scope = VaultScope::from_key_settings(&creator.settings);
        if let VaultScope::Only { vaults, .. } = &mut scope {
            for (_, vault, consents) in memberships.iter().filter(|it| it.0 == creator.id.as_str())
            {
                let vault = vault.parse().map_err(|()| CORRUPT_WEBHOOK_ERROR)?;
                // Naming the vault in a webhook is consent for that webhook.
                if *consents || webhook.vaults.contains(&vault) {
                    vaults.push(vault);
                }
            }
        }
        listeners.push(ActiveWebhook { webhook, creator: creator.clone(), scope });
    }
    Ok(listeners)
}

/// Returns the memberships of the restricted keys among `keys`: key ID, vault ID, and whether the key consented.
async fn memberships_of(
    tx: &mut Tx,
    keys: &[Key],
) -> Result<Vec<(String, String, bool)>, StoreError> {
    let bound = keys.iter().filter(|key| key.settings.is_bound());
    let bound: Vec<String> = bound.map(|key| key.id.to_string()).collect();
    if bound.is_empty() {
        return Ok(Vec::new());
    }
    let mut select = Statement::new(
        tx,
        "SELECT member, vault, consent FROM members WHERE (until_ms = 0 OR until_ms > ",
    );
    select.bind(sql(now_ms())).push(") AND member IN ").list(bound);
    select.push(" ORDER BY vault, member");
    let rows: Vec<(String, String, i64)> = select.build_as().fetch_all(&mut **tx).await?;
    let mut memberships = Vec::with_capacity(rows.len());
    for (member, vault, stored) in rows {
        let consents = consent::is_consent_given(tx, &vault, &member, stored).await?;
        memberships.push((member, vault, consents));
    }
    Ok(memberships)
}

impl ActiveWebhook {
    pub(super) fn id(&self) -> &WebhookId {
        &self.webhook.id
    }

    /// Returns whether the webhook subscribes to an event and may receive it.
    pub(super) fn accepts(&self, event: &Event) -> bool {
        let Webhook { events, vaults, .. } = &self.webhook;
        let is_subscribed = match events.is_empty() {
            true => EventPattern::is_matched_by_wildcard(&event.kind),
            false => events.iter().any(|pattern| pattern.matches(&event.kind)),
        };
        let matches_vault =
            vaults.is_empty() || vaults.iter().any(|vault| vault.as_str() == event.vault);
        is_subscribed && matches_vault && self.may_receive(event)
    }

    fn may_receive(&self, event: &Event) -> bool {
        // A key always receives events about itself.
        if event.key == self.creator.id.as_str() {
            return true;
        }
        let has_scope =
            required_scope(&event.kind).is_none_or(|scope| self.creator.settings.scopes.has(scope));
        let can_access_vault = match &self.scope {
            VaultScope::All => true,
            VaultScope::Only { owners, vaults } => {
                // Other events without a vault concern the whole deployment.
                (!event.vault.is_empty() || event.kind.starts_with("tenant."))
                    && (owners.contains(&event.owner)
                        || vaults.iter().any(|vault| vault.as_str() == event.vault))
            }
        };
        has_scope && can_access_vault
    }
}
