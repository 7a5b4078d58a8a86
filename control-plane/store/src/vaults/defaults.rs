//! The defaults of vaults, the rule that encrypts those that are not public, and the upgrade of vaults that predate both.

use serde_json::json;
use wcdn_proto::pb::admin::v1::CreateVaultRequest;

use super::{
    audit_detail, audit_entry,
    change::write_vault,
    load_and_lock,
    model::{Vault, VaultAccessPolicy, VaultId, VaultSettings},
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

/// The value of `vaults.defaults_version` for a vault that has today's defaults, or settings that were chosen since.
pub const DEFAULTS_VERSION: i64 = 1;

/// Vaults that one transaction upgrades.
const UPGRADE_BATCH: i64 = 100;

/// What a vault holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VaultUse {
    /// Files that edges serve according to the vault's access mode.
    Files,
    /// The deploys of a site. The site's password decides whether they are secret, and not the vault's access mode.
    Site,
}

impl VaultSettings {
    /// Returns the settings of a vault whose creator chose none. The caller sets the owner.
    pub fn standard(usage: VaultUse) -> Self {
        let settings = Self::from_request(CreateVaultRequest::default());
        let settings = settings.expect("the defaults are valid");
        match usage {
            VaultUse::Files => settings,
            // It stays private, because the uploads of unpublished deploys must not be reachable by name.
            VaultUse::Site => {
                Self { server_side_encryption: false, automatic_encryption: false, ..settings }
            }
        }
    }

    /// Turns server-side encryption on if Walrus would otherwise expose the files of a vault that is not public, and off again
    /// once the vault is public. Encryption that was requested stays on.
    pub(super) fn match_encryption_to_access(&mut self, usage: VaultUse) {
        let is_protected = self.server_side_encryption || self.is_encrypted;
        if self.access == VaultAccessPolicy::Public {
            self.server_side_encryption &= !self.automatic_encryption;
            self.automatic_encryption = false;
        } else if !is_protected && usage == VaultUse::Files {
            self.server_side_encryption = true;
            self.automatic_encryption = true;
        }
    }

    /// Applies the defaults that have changed since `defaults_version`. Renewal and batching affect cost, so they stay.
    pub(super) fn adopt_defaults(&mut self, defaults_version: i64) {
        if defaults_version < DEFAULTS_VERSION {
            self.delivery.hides_old_versions = true;
            self.delivery.strict_images |= self.delivery.resizes_images;
        }
    }
}

impl Store {
    /// Upgrades every vault that has older defaults, or lacks the encryption that its access mode needs. Returns their number.
    ///
    /// Such a vault was written by an older control plane, was recovered from a backup, or has lost its site.
    pub async fn upgrade_vaults(&self) -> Result<u64, StoreError> {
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
                        entries.extend(upgrade(&mut tx, &id).await?);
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

/// Returns what a locked vault holds.
pub(super) async fn usage(tx: &mut Tx, id: &VaultId) -> Result<VaultUse, StoreError> {
    let select = sqlx::query("SELECT name FROM sites WHERE vault = $1").bind(id.as_str());
    let site = select.fetch_optional(&mut **tx).await?;
    Ok(if site.is_some() { VaultUse::Site } else { VaultUse::Files })
}

/// Upgrades one vault. Returns the audit entry, if a setting has changed.
async fn upgrade(tx: &mut Tx, id: &VaultId) -> Result<Option<AuditDraft>, StoreError> {
    let Some(before) = load_and_lock(tx, id).await? else { return Ok(None) };
    let mut settings = with_current_defaults(tx, &before).await?;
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

/// Marks a locked vault as having today's defaults, and returns its settings with those that it lacked.
///
/// An update calls this first, so that a later upgrade does not undo the caller's choice.
pub(super) async fn with_current_defaults(
    tx: &mut Tx,
    vault: &Vault,
) -> Result<VaultSettings, StoreError> {
    let select = sqlx::query_scalar("SELECT defaults_version FROM vaults WHERE id = $1");
    let version: i64 = select.bind(vault.id.as_str()).fetch_one(&mut **tx).await?;
    let mut settings = vault.settings.clone();
    settings.adopt_defaults(version);
    if version < DEFAULTS_VERSION {
        let update = sqlx::query("UPDATE vaults SET defaults_version = $1 WHERE id = $2");
        update.bind(DEFAULTS_VERSION).bind(vault.id.as_str()).execute(&mut **tx).await?;
    }
    Ok(settings)
}

#[cfg(test)]
mod tests;
