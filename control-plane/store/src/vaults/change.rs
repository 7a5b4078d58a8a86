//! Updating and deleting vaults.

use serde_json::json;

pub use super::settings::VaultChange;
use super::{
    VaultRefused, audit_detail, audit_entry, defaults, find_by_normalized_name, fold_for_search,
    load_and_lock,
    model::{Vault, VaultAccessPolicy, VaultId, VaultScope, VaultSettings, VaultUse},
    normalize_nfc, reserved, size_limit,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{author::Author, model::AuditAction},
    db::statement::Statement,
    domains,
    files::{names, tags},
    members,
    settings::{SetBy, Settings as _},
    sites,
};

impl Store {
    /// Updates a vault if it is at `revision`. A revision of 0 matches any.
    pub async fn update_vault(
        &self,
        id: &VaultId,
        revision: u64,
        change: VaultChange,
        author: &Author,
    ) -> Result<Result<Vault, VaultRefused>, StoreError> {
        if change.name.is_some() {
            self.reserve_freed_names().await?;
        }
        let chooses_defaults =
            change.strict_images.is_some() || change.hides_old_versions.is_some();
        let waits_for_edges = !chooses_defaults && self.has_older_edges().await?;
        self.transaction(None, |mut tx| async {
            let Some(before) = load_and_lock(&mut tx, id).await? else {
                return Ok(Rollback(Err(VaultRefused::NotFound)));
            };
            if revision != 0 && revision != before.revision {
                let revision = before.revision;
                return Ok(Rollback(Err(VaultRefused::RevisionMismatch { revision })));
            }
            let mut change = change.clone();
            let name = change.name.take().unwrap_or_else(|| before.name.clone());
            if name != before.name
                && find_by_normalized_name(&mut tx, &name, id.as_str()).await?.is_some()
            {
                return Ok(Rollback(Err(VaultRefused::NameTaken(name))));
            }
            let caller = size_limit::vault_scope_of_api_key(&mut tx, &author.key_id).await?;
            let former_limit = size_limit::operator_limit(&mut tx, &before).await?;
            let mut operator_limit = former_limit;
            let sets_limit = change.max_bytes.is_some();
            let public_access = change.public_access.take();
            let usage = defaults::usage(&mut tx, id).await?;
            let current =
                defaults::with_current_defaults(&mut tx, &before, waits_for_edges).await?;
            let mut settings = change.applied_to(current, usage);
            if !may_change(&caller, &before.settings, &settings) {
                return Ok(Rollback(Err(VaultRefused::Restricted { key: author.name.clone() })));
            }
            if let Err(invalid) = settings.validate_changes(&before.settings) {
                return Ok(Rollback(Err(VaultRefused::Invalid(invalid))));
            }
            // The former tenant controls a domain's DNS records, and could receive the new one's signed URLs.
            if settings.owner != before.settings.owner
                && let Some(host) = domains::any_host_of_vault(&mut tx, id).await?
            {
                return Ok(Rollback(Err(VaultRefused::TransferWithDomain { host })));
            }
            if sets_limit {
                let requested = settings.max_bytes;
                let current = before.settings.max_bytes;
                if caller == VaultScope::All {
                    operator_limit = requested;
                } else if let Err(refused) =
                    size_limit::check_limit_change(former_limit, current, requested)
                {
                    return Ok(Rollback(Err(refused)));
                }
            }
            if settings.conflicts_with_tusky() {
                return Ok(Rollback(Err(VaultRefused::UnsupportedByBackend)));
            }
            if exposes_encrypted_site(usage, &settings) {
                return Ok(Rollback(Err(VaultRefused::PublicEncryptedSite)));
            }
            if settings.access == VaultAccessPolicy::Public
                && before.settings.access != VaultAccessPolicy::Public
                && let Some(version) = crate::s3::private::find_in_vault(&mut tx, id).await?
            {
                return Ok(Rollback(Err(VaultRefused::HasPrivateObject(version))));
            }
            let mut after =
                Vault { name, settings, revision: before.revision + 1, ..before.clone() };
            if let Err(error) = write_vault(&mut tx, &before, &after).await {
                // Another vault may have taken the name concurrently.
                let is_taken = error.as_database_error().is_some_and(|it| it.is_unique_violation());
                let refused = Rollback(Err(VaultRefused::NameTaken(after.name)));
                return if is_taken { Ok(refused) } else { Err(error.into()) };
            }
            let is_renamed = normalize_nfc(&after.name) != normalize_nfc(&before.name);
            if is_renamed {
                let inherited = match reserved::claim_name(&mut tx, &after, &caller).await? {
                    Ok(limit) => limit,
                    Err(refused) => return Ok(Rollback(Err(refused))),
                };
                operator_limit = size_limit::stricter_limit(operator_limit, inherited);
                after.settings.max_bytes =
                    size_limit::stricter_limit(after.settings.max_bytes, inherited);
                reserved::reserve_old_name(&mut tx, &before, former_limit).await?;
            }
            size_limit::save_limits(&mut tx, &after, operator_limit).await?;
            tags::replace_tags(&mut tx, id.as_str(), &after.settings.tags).await?;
            if after.needs_edge_update(&before) {
                let aliases = [id.as_str(), &before.name, &after.name];
                names::enqueue_vault(&mut tx, &aliases).await?;
            }
            let mut detail = json!({
                "name": after.name,
                "before": audit_detail(&before.settings),
                "after": audit_detail(&after.settings),
            });
            let public_access = match public_access {
                // A grant that another API has revoked must not return when the vault becomes public again.
                None if after.settings.access != before.settings.access => {
                    Some(crate::s3::access::load(&mut tx, id).await?)
                }
                given => given,
            };
            if let Some(new) = public_access {
                sqlx::query("UPDATE vaults SET public_access = $1 WHERE id = $2")
                    .bind(json!(new).to_string())
                    .bind(id.as_str())
                    .execute(&mut *tx)
                    .await?;
                detail["publicAccess"] = json!({
                    "acl": new.has_public_acl, "policy": new.policy.is_some(), "block": new.block,
                });
            }
            if is_renamed {
                detail[reserved::RESERVED_NAME_AUDIT_FIELD] = json!(before.name);
            }
            audit::append(&mut tx, &[audit_entry(AuditAction::VAULT_UPDATE, id, detail, author)])
                .await?;
            Ok(Commit(tx, Ok(after)))
        })
        .await
    }

    /// Deletes a vault, which must be empty.
    pub async fn remove_vault(
        &self,
        id: &VaultId,
        author: &Author,
    ) -> Result<Result<(), VaultRefused>, StoreError> {
        self.remove_empty_vault(id, author, false).await
    }

    /// Deletes a vault that has neither files nor folder markers.
    pub async fn remove_bucket(
        &self,
        id: &VaultId,
        author: &Author,
    ) -> Result<Result<(), VaultRefused>, StoreError> {
        self.remove_empty_vault(id, author, true).await
    }

    async fn remove_empty_vault(
        &self,
        id: &VaultId,
        author: &Author,
        counts_markers: bool,
    ) -> Result<Result<(), VaultRefused>, StoreError> {
        self.reserve_freed_names().await?;
        self.transaction(None, |mut tx| async {
            let Some(vault) = load_and_lock(&mut tx, id).await? else {
                return Ok(Rollback(Err(VaultRefused::NotFound)));
            };
            if vault.files > 0 {
                return Ok(Rollback(Err(VaultRefused::NotEmpty { files: vault.files })));
            }
            let markers = crate::s3::markers::delete_for_vault(&mut tx, id).await?;
            if counts_markers && markers > 0 {
                return Ok(Rollback(Err(VaultRefused::NotEmpty { files: markers })));
            }
            delete_empty_vault(&mut tx, &vault, author).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }
}

/// Deletes a locked vault that has neither files nor folder markers, and reserves its name.
pub(crate) async fn delete_empty_vault(
    tx: &mut Tx,
    vault: &Vault,
    author: &Author,
) -> Result<(), StoreError> {
    let id = &vault.id;
    let operator_limit = size_limit::operator_limit(tx, vault).await?;
    reserved::reserve_old_name(tx, vault, operator_limit).await?;
    tags::replace_tags(tx, id.as_str(), &[]).await?;
    members::delete_for_vault(tx, id).await?;
    sites::delete_for_vault(tx, vault, author).await?;
    crate::domains::delete_for_vault(tx, id.as_str()).await?;
    sqlx::query("DELETE FROM vaults WHERE id = $1").bind(id.as_str()).execute(&mut **tx).await?;
    names::enqueue_vault(tx, &[id.as_str(), &vault.name]).await?;
    let mut detail = json!({"name": vault.name, "owner": vault.settings.owner});
    detail[reserved::RESERVED_NAME_AUDIT_FIELD] = json!(vault.name);
    audit::append(tx, &[audit_entry(AuditAction::VAULT_DELETE, id, detail, author)]).await?;
    Ok(())
}

/// Returns whether the vault's named URLs would bypass the password of its site.
fn exposes_encrypted_site(usage: VaultUse, settings: &VaultSettings) -> bool {
    usage == VaultUse::Site
        && settings.server_side_encryption
        && settings.access == VaultAccessPolicy::Public
}

/// Returns whether the caller may change every setting that differs.
fn may_change(caller: &VaultScope, before: &VaultSettings, after: &VaultSettings) -> bool {
    after.changes_since(before).iter().all(|(declaration, _)| match declaration.set_by {
        SetBy::Writer => true,
        SetBy::Operator => *caller == VaultScope::All,
        SetBy::Creator => false,
    })
}

pub(super) async fn write_vault(
    tx: &mut Tx,
    before: &Vault,
    after: &Vault,
) -> Result<(), sqlx::Error> {
    let mut update = Statement::new(tx, "UPDATE vaults SET revision = revision + 1");
    update.set("name", after.name.clone());
    update.set("folded", fold_for_search(&after.name));
    after.settings.push_changes(&before.settings, &mut update);
    update.push(" WHERE id = ").bind(after.id.as_str());
    update.build().execute(&mut **tx).await.map(drop)
}
