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
    Session,
    /// Unused upload URLs for a vault.
    UploadUrls,
    /// A vault that follows a Sui address in the key's name.
    Follow,
    /// Signed URLs that name the key.
    SignedUrls,
    ChildKey,
    TrustRule,
    AlertChannel,
    /// Signed URLs that do not name the key, because they were signed before every edge was upgraded.
    UnattributedUrls,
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
    /// A custom domain that the key added. Its holder may control the DNS records.
    Domain,
    /// An uploaded TLS certificate, whose private key the key's holder has.
    Certificate,
    /// The password of a whole site.
    SitePassword,
    /// The password of a site's previews.
    PreviewPassword,
    /// The passwords in the `_headers` file of a site's live deploy.
    RulePasswords,
}

/// A resource that depends on an API key, or outlives it. A resource without a name has the ID and name of its vault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Impact {
    pub kind: ImpactKind,
    pub id: String,
    pub name: String,
    /// The vault of a member, or the site of a domain; otherwise empty. A Walrus Site, and the vault of a domain, have only an ID.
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
    ($from:expr) => {
        select!("'', '', CAST(0 AS BIGINT)", $from)
    };
    ($vault_and_expiry:literal, $from:expr) => {
        concat!(
            "SELECT DISTINCT r.id, r.name, ",
            $vault_and_expiry,
            " FROM (SELECT id, name, CAST($2 AS BIGINT) AS now_ms FROM api_keys WHERE id = $1) me, ",
            $from,
            " ORDER BY r.name LIMIT $3"
        )
    };
}

/// Builds a query for the domains whose last entry with an audit action was written by the key.
macro_rules! domains {
    ($action:literal, $condition:literal) => {
        select!(
            "r.vault, COALESCE(r.site, ''), CAST(0 AS BIGINT)",
            concat!(
                "(SELECT d.host AS id, d.host AS name, d.vault, s.name AS site, \
                 '%\"host\":\"' || d.host || '\"%' AS pattern \
                 FROM domains d LEFT JOIN sites s ON s.vault = d.vault) r, audit a WHERE a.action = '",
                $action,
                "' AND a.key_id || '' = me.id AND a.target || '' = r.vault AND a.detail LIKE r.pattern \
                 AND NOT EXISTS (SELECT 1 FROM audit b WHERE b.action = '",
                $action,
                "' AND b.target || '' = r.vault AND b.detail LIKE r.pattern AND b.seq > a.seq \
                 AND b.outcome || '' = a.outcome)",
                $condition
            )
        )
    };
}

/// Builds a query for the sites whose current password the key has set.
macro_rules! passwords {
    ($previews_only:literal) => {
        select!(concat!(
            "(SELECT vault AS id, name FROM sites WHERE password_hash <> '' AND previews_only = ",
            $previews_only,
            ") r, audit a WHERE a.action = 'site.update' AND a.key_id || '' = me.id \
             AND a.target || '' = r.id AND a.detail LIKE '%\"passwordChanged\":true%' \
             AND NOT EXISTS (SELECT 1 FROM audit b WHERE b.action = 'site.update' \
             AND b.target || '' = r.id AND b.detail LIKE '%\"passwordChanged\":true%' AND b.seq > a.seq)"
        ))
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
            "audit a, webhooks r WHERE a.action IN ('webhook.create', 'webhook.rotate', 'webhook.update') \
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
    (
        ImpactKind::Session,
        select!(
            "'', '', r.expires_at_ms",
            "(SELECT id, id AS name, key, expires_at_ms FROM sessions) r \
             WHERE r.key = me.id AND r.expires_at_ms > me.now_ms"
        ),
    ),
    (
        ImpactKind::Follow,
        select!(
            "follows w, vaults r WHERE r.id = w.vault AND w.api_key = me.id AND w.is_stopped = 0"
        ),
    ),
    (
        ImpactKind::UploadUrls,
        select!(
            "upload_urls u, vaults r WHERE u.key = me.id AND u.expires_at_ms > me.now_ms \
             AND u.file = '' AND r.id = u.vault"
        ),
    ),
    (ImpactKind::Domain, domains!("domain.add", "")),
    (
        ImpactKind::Certificate,
        domains!("domain.certificate", " AND a.detail LIKE '%\"uploaded\":true%'"),
    ),
    (ImpactKind::SitePassword, passwords!("0")),
    (ImpactKind::PreviewPassword, passwords!("1")),
    (
        ImpactKind::RulePasswords,
        select!(
            "(SELECT vault AS id, name, live FROM sites) r, deploys d \
             WHERE d.id = r.live AND d.has_passwords = 1 AND d.created_by = me.name"
        ),
    ),
];

/// Returns the kinds that [`Store::key_impact`] looks for.
pub fn reported_kinds() -> impl Iterator<Item = ImpactKind> {
    let queried = QUERIES.iter().map(|(kind, _)| *kind);
    queried.chain([ImpactKind::SignedUrls, ImpactKind::UnattributedUrls, ImpactKind::SigningSecret])
}

impl Store {
    /// Returns the impact of revoking a key, except for child keys, trust rules and alert channels. Each query returns at most `limit`
    /// resources, but signed URLs and signing secrets are reported for every vault.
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

    /// Returns the time of the oldest audit entry, if older ones were pruned.
    pub async fn audit_pruned_before_ms(&self) -> Result<Option<u64>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT a.at_ms FROM audit_head h, audit a WHERE h.floor_seq > 0 AND a.seq = h.floor_seq + 1",
        );
        let at_ms: Option<i64> = select.fetch_optional(&self.readers).await?;
        Ok(at_ms.map(number))
    }
}

#[cfg(test)]
mod tests;
