//! The defaults of vaults, and the rule that encrypts those that are not public.

use wcdn_proto::pb::admin::v1::CreateVaultRequest;

use super::model::{Vault, VaultAccessPolicy, VaultId, VaultSettings, VaultUse};
use crate::{StoreError, Tx};

/// The value of `vaults.defaults_version` for a vault that has today's defaults, or settings that were chosen since.
pub const DEFAULTS_VERSION: i64 = 1;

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

/// Returns what a locked vault holds.
pub(super) async fn usage(tx: &mut Tx, id: &VaultId) -> Result<VaultUse, StoreError> {
    let select = sqlx::query("SELECT name FROM sites WHERE vault = $1").bind(id.as_str());
    let site = select.fetch_optional(&mut **tx).await?;
    Ok(if site.is_some() { VaultUse::Site } else { VaultUse::Files })
}

/// Marks a locked vault as having today's defaults, and returns its settings with those that it lacked.
///
/// An update calls this first, so that a later upgrade does not undo the caller's choice.
///
/// An edge of the previous version applies strict images to every type of file, which would break a site's SVG files. With
/// `waits_for_edges`, a vault that would become strict keeps its old defaults.
pub(super) async fn with_current_defaults(
    tx: &mut Tx,
    vault: &Vault,
    waits_for_edges: bool,
) -> Result<VaultSettings, StoreError> {
    let delivery = &vault.settings.delivery;
    if waits_for_edges && delivery.resizes_images && !delivery.strict_images {
        return Ok(vault.settings.clone());
    }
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
