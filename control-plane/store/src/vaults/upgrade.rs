//! The upgrade of vaults that predate the current defaults.

use serde_json::json;

use super::{
    audit_detail, audit_entry,
    change::write_vault,
    defaults::{DEFAULTS_VERSION, usage, with_current_defaults},
    load_and_lock,
    model::{Vault, VaultId, VaultSettings},
};
use crate::{
    Commit, Store, StoreError, Tx,
    audit::{
        self,
        author::Author,
        model::{AuditAction, AuditDraft},
    },
    db::states::with_states,
    files::names,
};

/// Vaults that one transaction upgrades.
const UPGRADE_BATCH: i64 = 100;

impl Store {
    /// Upgrades every vault that has older defaults, or lacks the encryption that its access mode needs. Returns their number.
    ///
    /// Such a vault was written by an older control plane, or was recovered from a backup.
    pub async fn upgrade_vaults(&self) -> Result<u64, StoreError> {
        let has_older_edges = self.in_time(self.has_older_edges()).await?;
        let mut count = 0;
        let mut after = String::new();
        loop {
            let ids = self.in_time(self.outdated_vaults(&after)).await?;
            let Some(last) = ids.last() else { return Ok(count) };
            after.clone_from(last);
            count += self
                .transaction(None, |mut tx| async {
                    let mut entries = Vec::new();
                    // A damaged row must not keep the others from their upgrade. Its own lookups report the damage.
                    for id in ids.iter().filter_map(|id| id.parse().ok()) {
                        entries.extend(upgrade(&mut tx, &id, has_older_edges).await?);
                    }
                    if !entries.is_empty() {
                        audit::append(&mut tx, &entries).await?;
                    }
                    Ok(Commit(tx, entries.len() as u64))
                })
                .await?;
        }
    }

    /// Returns the next IDs of vaults that [`upgrade`] may have to change, in the order in which vaults are locked.
    async fn outdated_vaults(&self, after: &str) -> Result<Vec<String>, StoreError> {
        let select = sqlx::query_scalar(with_states!(
            "SELECT v.id FROM vaults v WHERE v.id > $1 AND (v.defaults_version < $2 \
             OR (v.access = {access.public} AND v.automatic_encryption = 1) \
             OR (v.access <> {access.public} AND v.server_side_encryption = 0 AND v.encrypted = 0 \
             AND NOT EXISTS (SELECT 1 FROM sites s WHERE s.vault = v.id))) ORDER BY v.id LIMIT $3"
        ));
        let select = select.bind(after).bind(DEFAULTS_VERSION).bind(UPGRADE_BATCH);
        Ok(select.fetch_all(&self.readers).await?)
    }
}

/// Upgrades one vault. Returns the audit entry, if a setting has changed.
async fn upgrade(
    tx: &mut Tx,
    id: &VaultId,
    has_older_edges: bool,
) -> Result<Option<AuditDraft>, StoreError> {
    let Some(before) = load_and_lock(tx, id).await? else { return Ok(None) };
    let settings = with_current_defaults(tx, &before, has_older_edges).await?;
    save_with_encryption(tx, before, settings).await
}

/// Gives a vault the encryption that its access mode needs. Returns the audit entry, if a setting has changed.
pub(crate) async fn match_encryption(
    tx: &mut Tx,
    id: &VaultId,
) -> Result<Option<AuditDraft>, StoreError> {
    let Some(vault) = load_and_lock(tx, id).await? else { return Ok(None) };
    let settings = vault.settings.clone();
    save_with_encryption(tx, vault, settings).await
}

async fn save_with_encryption(
    tx: &mut Tx,
    before: Vault,
    mut settings: VaultSettings,
) -> Result<Option<AuditDraft>, StoreError> {
    let id = &before.id;
    settings.match_encryption_to_access(usage(tx, id).await?);
    if settings == before.settings {
        return Ok(None);
    }
    let after = Vault { settings, ..before.clone() };
    write_vault(tx, &before, &after).await?;
    names::enqueue_vault(tx, &[id.as_str(), &after.name]).await?;
    let detail = json!({
        "name": after.name,
        "before": audit_detail(&before.settings),
        "after": audit_detail(&after.settings),
    });
    Ok(Some(audit_entry(AuditAction::VAULT_UPDATE, id, detail, &Author::internal("control-plane"))))
}

#[cfg(test)]
mod tests;
