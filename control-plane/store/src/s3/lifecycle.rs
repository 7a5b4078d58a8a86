//! Lifecycle rules, and the time at which they expire an object.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::buckets::audit_rules;
use crate::{
    Commit, Rollback, Store, StoreError, audit::author::Author, vaults, vaults::model::VaultId,
};

/// Objects expire only at multiples of this, which is at midnight UTC.
pub const DAY_MS: u64 = 86_400_000;

/// A rule that deletes the objects with a prefix.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
// Ignoring a filter from a newer version would delete too much.
#[serde(deny_unknown_fields)]
pub struct LifecycleRule {
    pub id: String,
    pub prefix: String,
    /// Whether the prefix was sent outside a `Filter`. Clients expect the same form back.
    pub is_legacy: bool,
    pub is_enabled: bool,
    pub expiration: Expiration,
}

/// The age or date at which a rule applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Expiration {
    /// Days since `Last-Modified`.
    Days(u32),
    /// Unix time in milliseconds.
    Date(u64),
}

/// Returns when an object expires, as Unix time in milliseconds, and the ID of the rule. The earliest rule wins.
pub fn expiry_of<'a>(
    rules: &'a [LifecycleRule],
    key: &str,
    modified_at_ms: u64,
) -> Option<(u64, &'a str)> {
    let time = |expiration| match expiration {
        Expiration::Days(days) => next_midnight(modified_at_ms) + u64::from(days) * DAY_MS,
        Expiration::Date(at_ms) => at_ms,
    };
    let matching = rules.iter().filter(|rule| rule.is_enabled && key.starts_with(&rule.prefix));
    matching.map(|rule| (time(rule.expiration), rule.id.as_str())).min()
}

impl Store {
    /// Returns a bucket's lifecycle rules. A missing bucket has none.
    pub async fn bucket_lifecycle(
        &self,
        vault: &VaultId,
    ) -> Result<Vec<LifecycleRule>, StoreError> {
        let select =
            sqlx::query_scalar("SELECT lifecycle FROM vaults WHERE id = $1 AND lifecycle <> ''");
        let rules: Option<String> =
            select.bind(vault.as_str()).fetch_optional(&self.readers).await?;
        decode_rules(rules.as_deref().unwrap_or("[]"))
    }

    /// Replaces a bucket's lifecycle rules, and makes a new scan due. Returns false if the bucket does not exist.
    pub async fn set_bucket_lifecycle(
        &self,
        id: &VaultId,
        rules: &[LifecycleRule],
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let Some(vault) = vaults::load_and_lock(&mut tx, id).await? else {
                return Ok(Rollback(false));
            };
            sqlx::query(
                "UPDATE vaults SET lifecycle = $1, lifecycle_due_ms = 0, lifecycle_cursor = '' \
                 WHERE id = $2",
            )
            .bind(if rules.is_empty() { String::new() } else { json!(rules).to_string() })
            .bind(id.as_str())
            .execute(&mut *tx)
            .await?;
            audit_rules(&mut tx, &vault, "lifecycleRules", rules.len(), author).await?;
            Ok(Commit(tx, true))
        })
        .await
    }
}

pub(super) fn decode_rules(json: &str) -> Result<Vec<LifecycleRule>, StoreError> {
    serde_json::from_str(json).map_err(|_| StoreError::Damaged { what: "lifecycle rules" })
}

pub(super) fn next_midnight(unix_ms: u64) -> u64 {
    (unix_ms / DAY_MS + 1) * DAY_MS
}
