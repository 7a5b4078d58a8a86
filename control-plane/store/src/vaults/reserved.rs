//! Former vault names. URLs contain the name, so it stays reserved for its owner until an operator releases it.

use serde_json::{Value, json};
use wcdn_proto::pb::admin::v1::ReservedName;

use super::{
    VaultRefused, find_by_normalized_name,
    model::{Vault, VaultScope},
    normalize_nfc,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::statement::Statement,
    now_ms, number, sql,
    tenants::inherit,
};

/// Number of reserved names at which an owner's keys can only reuse those names.
pub(super) const MAX_RESERVED_NAMES_PER_OWNER: i64 = 10_000;

/// The field of an audit entry that holds the name which the change reserved.
pub(super) const RESERVED_NAME_AUDIT_FIELD: &str = "reservedName";

/// Audit entries that one transaction checks for freed names.
const AUDIT_REPLAY_PAGE_SIZE: i64 = 200;

/// Reserves the name that `vault` had until now.
pub(super) async fn reserve_old_name(
    tx: &mut Tx,
    vault: &Vault,
    operator_limit: u64,
) -> Result<(), StoreError> {
    let name = ReservedName {
        name: vault.name.clone(),
        owner: vault.settings.owner.clone(),
        vault_id: vault.id.to_string(),
        reserved_at_ms: now_ms(),
        ..ReservedName::default()
    };
    insert_reserved_name(tx, &name, operator_limit).await
}

/// Claims the new name of `vault` for a caller with this scope. Returns the operator's size limit that the vault inherits
/// from the name's previous vault, or 0. After a refusal the transaction must be rolled back.
///
/// Call it after writing the vault's row: that write waits for a concurrent transaction that frees the name.
pub(super) async fn claim_name(
    tx: &mut Tx,
    vault: &Vault,
    caller: &VaultScope,
) -> Result<Result<u64, VaultRefused>, StoreError> {
    let reserved: Option<(String, String, i64)> = sqlx::query_as(
        "DELETE FROM reserved_names WHERE name = $1 RETURNING owner, vault, operator_max_bytes",
    )
    .bind(normalize_nfc(&vault.name))
    .fetch_optional(&mut **tx)
    .await?;
    if let Some((_, previous, _)) = &reserved {
        inherit::from_vault(tx, previous, &vault.id).await?;
    }
    let refused = || Err(VaultRefused::NameReserved(vault.name.clone()));
    Ok(match (reserved, caller) {
        (Some((owner, ..)), _) if owner != vault.settings.owner => refused(),
        (_, VaultScope::All) => Ok(0),
        (Some((_, previous, _)), _) if previous == vault.id.as_str() => Ok(0),
        // Access to one vault, for example as a member, does not extend to the owner's other names.
        (Some((owner, ..)), VaultScope::Only { owners, .. }) if !owners.contains(&owner) => {
            refused()
        }
        (Some((.., limit)), _) => Ok(number(limit)),
        (None, _) => {
            let count: i64 =
                sqlx::query_scalar("SELECT COUNT(*) FROM reserved_names WHERE owner = $1")
                    .bind(&vault.settings.owner)
                    .fetch_one(&mut **tx)
                    .await?;
            match count < MAX_RESERVED_NAMES_PER_OWNER {
                true => Ok(0),
                false => Err(VaultRefused::TooManyReserved { limit: MAX_RESERVED_NAMES_PER_OWNER }),
            }
        }
    })
}

impl Store {
    /// Lists reserved vault and site names whose name and kind sort after `after`. An empty `owner` or `kind` matches all.
    pub async fn reserved_names(
        &self,
        owner: &str,
        kind: &str,
        after: (&str, &str),
        limit: u32,
    ) -> Result<Vec<ReservedName>, StoreError> {
        self.reserve_freed_names().await?;
        let mut readers = self.readers.acquire().await?;
        let mut list = Statement::new(
            &readers,
            "SELECT name, owner, vault, reserved_at_ms, kind FROM (SELECT name, owner, vault, reserved_at_ms, \
             'vault' AS kind FROM reserved_names UNION ALL SELECT name, owner, vault, reserved_at_ms, 'site' \
             FROM sites WHERE vault = '') AS reserved WHERE (name, kind) > ",
        );
        list.list([after.0, after.1]);
        if !kind.is_empty() {
            list.push(" AND kind = ").bind(kind.to_owned());
        }
        if !owner.is_empty() {
            list.push(" AND owner = ").bind(owner.to_owned());
        }
        list.push(" ORDER BY name, kind LIMIT ").bind(i64::from(limit));
        let rows: Vec<(String, String, String, i64, String)> =
            list.build_as().fetch_all(&mut *readers).await?;
        let reserved = |(name, owner, vault_id, at_ms, kind)| ReservedName {
            kind,
            name,
            owner,
            vault_id,
            reserved_at_ms: number(at_ms),
        };
        Ok(rows.into_iter().map(reserved).collect())
    }

    /// Returns the owner for whom a name is reserved.
    pub(crate) async fn reserved_name_owner(
        &self,
        name: &str,
    ) -> Result<Option<String>, StoreError> {
        let select = sqlx::query_scalar("SELECT owner FROM reserved_names WHERE name = $1");
        Ok(select.bind(normalize_nfc(name)).fetch_optional(&self.readers).await?)
    }

    /// Makes a name available to every owner. Returns false if it was not reserved.
    pub async fn release_name(&self, name: &str, author: &Author) -> Result<bool, StoreError> {
        self.reserve_freed_names().await?;
        let name = normalize_nfc(name);
        self.transaction(None, |mut tx| async {
            let released: Option<(String, String)> =
                sqlx::query_as("DELETE FROM reserved_names WHERE name = $1 RETURNING owner, vault")
                    .bind(&name)
                    .fetch_optional(&mut *tx)
                    .await?;
            let Some((owner, target)) = released else { return Ok(Rollback(false)) };
            let detail = json!({"name": name, "owner": owner});
            let draft = AuditDraft::new_successful(
                AuditCategory::Operation,
                AuditAction::VAULT_RELEASE_NAME,
                author.clone(),
            );
            audit::append(&mut tx, &[AuditDraft { target, detail, ..draft }]).await?;
            Ok(Commit(tx, true))
        })
        .await
    }

    /// Reserves the names that older control planes freed, as far as the audit log records them.
    ///
    /// Runs before every change to a name, because such control planes keep running during an upgrade, and before the audit log
    /// is pruned.
    pub async fn reserve_freed_names(&self) -> Result<(), StoreError> {
        const HEAD: &str = "SELECT COALESCE(MAX(seq), 0) FROM reserved_names_head";
        loop {
            let head: i64 = sqlx::query_scalar(HEAD).fetch_one(&self.readers).await?;
            let entries: Vec<(i64, i64, String, String, String)> = sqlx::query_as(
                "SELECT seq, at_ms, action, target, detail FROM audit WHERE seq > $1 \
                 AND action IN ('vault.delete', 'vault.update') ORDER BY seq LIMIT $2",
            )
            .bind(head)
            .bind(AUDIT_REPLAY_PAGE_SIZE)
            .fetch_all(&self.readers)
            .await?;
            let Some((last, ..)) = entries.last() else { return Ok(()) };
            let is_last_page =
                i64::try_from(entries.len()).is_ok_and(|count| count < AUDIT_REPLAY_PAGE_SIZE);
            let is_replayed = self.transaction(None, |mut tx| async {
                let advanced = sqlx::query(
                    "INSERT INTO reserved_names_head (one, seq) VALUES (1, $1) ON CONFLICT (one) \
                     DO UPDATE SET seq = excluded.seq WHERE reserved_names_head.seq = $2",
                )
                .bind(*last)
                .bind(head)
                .execute(&mut *tx)
                .await?;
                // A concurrent call has replayed these entries.
                if advanced.rows_affected() == 0 {
                    return Ok(Rollback(false));
                }
                for (seq, at_ms, action, vault_id, detail) in entries.iter().cloned() {
                    let detail = serde_json::from_str(&detail).unwrap_or_default();
                    if let Some((name, owner)) =
                        name_freed_by_audit_entry(&mut tx, seq, &action, &vault_id, &detail).await?
                        && find_by_normalized_name(&mut tx, &name, "").await?.is_none()
                    {
                        let name = ReservedName {
                            name,
                            owner,
                            vault_id,
                            reserved_at_ms: number(at_ms),
                            ..ReservedName::default()
                        };
                        insert_reserved_name(&mut tx, &name, 0).await?;
                    }
                }
                Ok(Commit(tx, true))
            });
            if is_replayed.await? && is_last_page {
                return Ok(());
            }
        }
    }
}

/// Returns the name that an audit entry freed without reserving it, and its owner.
async fn name_freed_by_audit_entry(
    tx: &mut Tx,
    seq: i64,
    action: &str,
    vault: &str,
    detail: &Value,
) -> Result<Option<(String, String)>, StoreError> {
    let text = |value: &Value| value.as_str().map(normalize_nfc);
    let owner = |value: &Value| value["owner"].as_str().map(str::to_owned);
    if !detail[RESERVED_NAME_AUDIT_FIELD].is_null() {
        return Ok(None);
    }
    if action == AuditAction::VAULT_DELETE.as_str() {
        return Ok(text(&detail["name"]).zip(owner(detail)));
    }
    // An update records only the new name.
    let previous: Option<String> = sqlx::query_scalar(
        "SELECT detail FROM audit WHERE target = $1 AND seq < $2 \
         AND action IN ('vault.create', 'vault.update') ORDER BY seq DESC LIMIT 1",
    )
    .bind(vault)
    .bind(seq)
    .fetch_optional(&mut **tx)
    .await?;
    let previous: Value =
        previous.and_then(|it| serde_json::from_str(&it).ok()).unwrap_or_default();
    let former = text(&previous["name"]);
    let is_renamed = former != text(&detail["name"]);
    Ok(former.filter(|_| is_renamed).zip(owner(&detail["before"])))
}

async fn insert_reserved_name(
    tx: &mut Tx,
    name: &ReservedName,
    operator_limit: u64,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO reserved_names (name, owner, vault, operator_max_bytes, reserved_at_ms) \
         VALUES ($1, $2, $3, $4, $5) ON CONFLICT (name) DO UPDATE SET owner = excluded.owner, \
         vault = excluded.vault, operator_max_bytes = excluded.operator_max_bytes, \
         reserved_at_ms = excluded.reserved_at_ms",
    )
    .bind(normalize_nfc(&name.name))
    .bind(&name.owner)
    .bind(&name.vault_id)
    .bind(sql(operator_limit))
    .bind(sql(name.reserved_at_ms))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

#[cfg(test)]
mod tests;
