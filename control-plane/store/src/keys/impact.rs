//! Finding the resources that depend on an API key, and the access that outlives it.
//!
//! Reads of secrets are recorded only in the audit log. Its queries use the index of actions, because these actions are rare and a
//! key can have millions of entries. Appending `|| ''` to a column keeps the planner from using that column's index.

mod signed_urls;

use wcdn_proto::KeyId;

use crate::{Store, StoreError, now_ms, number, sql};

/// The kind of an [`Impact`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ImpactKind {
    Webhook,
    Hook,
    Invitation,
    /// A vault that is shared with the key.
    Membership,
    ChildKey,
    AlertChannel,
    SignedUrls,
    SigningSecret,
    /// The secret or S3 credentials of another API key.
    KeySecret,
    WebhookSecret,
    HookSecret,
    /// Another API key that the key added to a vault.
    Member,
    /// The current keys of a vault with end-to-end encryption.
    VaultKeys,
    /// Exported keys of files with server-side encryption.
    FileKeys,
}

/// A resource that depends on an API key, or outlives it. A resource without a name has the ID and name of its vault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Impact {
    pub kind: ImpactKind,
    pub id: String,
    pub name: String,
    /// The vault of a member; otherwise empty.
    pub vault_id: String,
    pub vault_name: String,
    /// 0 if it never expires, or the time is unknown.
    pub expires_at_ms: u64,
}

impl Impact {
    /// Creates an item without a vault or an expiry.
    pub fn new(kind: ImpactKind, id: String, name: String) -> Self {
        Self {
            kind,
            id,
            name,
            vault_id: String::new(),
            vault_name: String::new(),
            expires_at_ms: 0,
        }
    }
}

/// Builds a query for the columns of an [`Impact`], whose resource is `r`. The row `me` has the key's ID and name, and the time.
macro_rules! select {
    ($from:literal) => {
        select!("'', '', CAST(0 AS BIGINT)", $from)
    };
    ($vault_and_expiry:literal, $from:literal) => {
        concat!(
            "SELECT DISTINCT r.id, r.name, ",
            $vault_and_expiry,
            " FROM (SELECT id, name, CAST($2 AS BIGINT) AS now_ms FROM api_keys WHERE id = $1) me, ",
            $from,
            " ORDER BY r.name LIMIT $3"
        )
    };
}

const QUERIES: &[(ImpactKind, &str)] = &[
    (ImpactKind::Webhook, select!("webhooks r WHERE r.created_by = me.name")),
    (ImpactKind::Hook, select!("hooks r WHERE r.created_by = me.name")),
    (
        ImpactKind::Hook,
        select!(
            "revoked_hooks r WHERE r.created_by = me.name AND r.kept_until_ms > me.now_ms \
             AND r.name NOT IN (SELECT name FROM hooks)"
        ),
    ),
    (
        ImpactKind::Invitation,
        select!(
            "invitations i, vaults r WHERE r.id = i.vault AND i.uses > 0 AND i.expires_at_ms > me.now_ms \
             AND (i.created_by = me.name OR i.accepted_by LIKE '%' || me.id || '%')"
        ),
    ),
    (
        ImpactKind::Membership,
        select!(
            "members m, vaults r WHERE m.member = me.id AND r.id = m.vault \
             AND (m.until_ms = 0 OR m.until_ms > me.now_ms)"
        ),
    ),
    (
        ImpactKind::KeySecret,
        select!(
            "audit a, api_keys r WHERE a.action IN ('key.s3_credentials', 'key.rotate') \
             AND a.key_id || '' = me.id AND r.id = a.target || '' AND r.id <> me.id \
             AND r.revoked_at_ms = 0 AND (r.expires_at_ms = 0 OR r.expires_at_ms > me.now_ms) \
             AND (EXISTS (SELECT 1 FROM api_key_texts t WHERE t.key = r.id AND t.until_ms > me.now_ms) \
             OR NOT EXISTS (SELECT 1 FROM audit b WHERE b.action = 'key.rotate' \
             AND b.target || '' = r.id AND b.seq > a.seq))"
        ),
    ),
    (
        ImpactKind::WebhookSecret,
        select!(
            "audit a, webhooks r WHERE a.action IN ('webhook.create', 'webhook.rotate') \
             AND a.key_id || '' = me.id AND r.id = a.target || '' \
             AND NOT EXISTS (SELECT 1 FROM audit b WHERE b.action = 'webhook.rotate' \
             AND b.target || '' = r.id AND b.seq > a.seq)"
        ),
    ),
    (
        ImpactKind::HookSecret,
        select!(
            "audit a, hooks r WHERE a.action = 'hook.create' AND a.key_id || '' = me.id \
             AND r.id = a.target || '' AND r.created_by <> me.name"
        ),
    ),
    (
        ImpactKind::Member,
        select!(
            "v.id, v.name, m.until_ms",
            "members m, api_keys r, vaults v WHERE m.created_by = me.name AND r.id = m.member \
             AND v.id = m.vault AND r.id <> me.id AND (m.until_ms = 0 OR m.until_ms > me.now_ms) \
             AND r.revoked_at_ms = 0 AND (r.expires_at_ms = 0 OR r.expires_at_ms > me.now_ms)"
        ),
    ),
    (
        ImpactKind::VaultKeys,
        select!(
            "vault_secrets s, vaults r WHERE r.id = s.vault \
             AND s.number = (SELECT MAX(number) FROM vault_secrets WHERE vault = s.vault) \
             AND (s.created_by = me.name OR EXISTS (SELECT 1 FROM members m JOIN sealed_copies c \
             ON c.vault = m.vault AND c.recipient = m.recipient \
             WHERE m.vault = s.vault AND m.member = me.id AND c.number = s.number))"
        ),
    ),
    (
        ImpactKind::FileKeys,
        select!(
            "vaults r WHERE r.id IN (SELECT COALESCE(f.vault, a.target) FROM audit a \
             LEFT JOIN files f ON f.id = a.target WHERE a.action IN ('file.export_key', 'vault.export') \
             AND a.key_id || '' = $1) AND EXISTS (SELECT 1 FROM files f JOIN versions n ON n.file = f.id \
             WHERE f.vault = r.id AND n.key_id IS NOT NULL)"
        ),
    ),
];

impl Store {
    /// Returns the impact of revoking a key, except for child keys and alert channels. Each query returns at most `limit` resources,
    /// but signed URLs and signing secrets are reported for every vault.
    pub async fn key_impact(&self, key: &KeyId, limit: usize) -> Result<Vec<Impact>, StoreError> {
        self.chain_audit_unless_damaged().await?;
        let now = now_ms();
        let mut found = signed_urls::find_valid(self, key, now).await?;
        for &(kind, query) in QUERIES {
            let rows: Vec<(String, String, String, String, i64)> = sqlx::query_as(query)
                .bind(key.as_str())
                .bind(sql(now))
                .bind(sql(limit as u64))
                .fetch_all(&self.readers)
                .await?;
            for (id, name, vault_id, vault_name, expiry) in rows {
                found.push(Impact {
                    kind,
                    id,
                    name,
                    vault_id,
                    vault_name,
                    expires_at_ms: number(expiry),
                });
            }
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests;
