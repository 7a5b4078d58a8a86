//! The size limit that an operator set on a vault. A tenant can choose any limit up to it.

use serde_json::Value;

use super::{
    VaultRefused,
    model::{Vault, VaultScope},
};
use crate::{StoreError, Tx, audit::model::AuditAction, keys::row::load_key, number, sql};

/// Audit entries of one vault that are searched for the operator's last change.
const MAX_AUDIT_ENTRIES_SEARCHED: i64 = 1_000;

/// Returns the vaults that the key with this ID can access. The control plane itself has no key, and counts as an operator.
pub(super) async fn vault_scope_of_api_key(
    tx: &mut Tx,
    key_id: &str,
) -> Result<VaultScope, StoreError> {
    let Ok(id) = key_id.parse() else { return Ok(VaultScope::All) };
    Ok(load_key(tx, &id)
        .await?
        .map_or(VaultScope::All, |key| VaultScope::from_key_settings(&key.settings)))
}

/// Returns the stricter of two limits, where 0 means no limit.
pub(super) fn stricter_limit(one: u64, other: u64) -> u64 {
    if one == 0 || other == 0 { one.max(other) } else { one.min(other) }
}

/// Checks that a tenant can change a vault's limit from `current` to `requested`. Lowering a limit is always allowed.
pub(super) fn check_limit_change(
    operator: u64,
    current: u64,
    requested: u64,
) -> Result<(), VaultRefused> {
    let is_within = |limit| stricter_limit(limit, requested) == requested;
    match is_within(operator) || is_within(current) {
        true => Ok(()),
        false => Err(VaultRefused::OperatorLimit { limit: operator }),
    }
}

/// Returns the operator's limit on a locked vault, or 0 if there is none.
pub(super) async fn operator_limit(tx: &mut Tx, vault: &Vault) -> Result<u64, StoreError> {
    let (recorded, checked): (i64, i64) =
        sqlx::query_as("SELECT operator_max_bytes, checked_max_bytes FROM vaults WHERE id = $1")
            .bind(vault.id.as_str())
            .fetch_one(&mut **tx)
            .await?;
    let (recorded, current) = (number(recorded), vault.settings.max_bytes);
    if number(checked) == current {
        return Ok(recorded);
    }
    // An older control plane set the limit, and only the audit log shows for whom.
    let entries: Vec<(String, String, String)> = sqlx::query_as(
        "SELECT action, key_id, detail FROM audit WHERE target = $1 \
         AND action IN ('vault.create', 'vault.update') ORDER BY seq DESC LIMIT $2",
    )
    .bind(vault.id.as_str())
    .bind(MAX_AUDIT_ENTRIES_SEARCHED)
    .fetch_all(&mut **tx)
    .await?;
    for (action, key_id, detail) in entries {
        let detail: Value = serde_json::from_str(&detail).unwrap_or_default();
        let Some(after) = detail["after"]["maxBytes"].as_u64() else { break };
        if detail["before"]["maxBytes"] != after
            && vault_scope_of_api_key(tx, &key_id).await? == VaultScope::All
        {
            return Ok(after);
        }
        if action == AuditAction::VAULT_CREATE.as_str() {
            return Ok(recorded);
        }
    }
    // The history is incomplete, so an operator may have set it.
    Ok(stricter_limit(recorded, current))
}

/// Stores the vault's limit together with the operator's.
pub(super) async fn save_limits(
    tx: &mut Tx,
    vault: &Vault,
    operator: u64,
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE vaults SET max_bytes = $1, checked_max_bytes = $1, operator_max_bytes = $2 \
         WHERE id = $3",
    )
    .bind(sql(vault.settings.max_bytes))
    .bind(sql(operator))
    .bind(vault.id.as_str())
    .execute(&mut **tx)
    .await?;
    Ok(())
}
