//! The vault that receives a catalog's files.

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    catalog::rows::VaultRow,
    vaults::model::{Vault, VaultAccessPolicy, VaultSettings},
};

use crate::{
    auth::Caller,
    imports::linking::{check_not_encrypted, check_vault_renews},
    ops::owners::Owner,
    records::Records,
    refusal::Refusal,
    vaults::ops,
};

/// Creates a private vault with the storage settings of the exported one. A dry run returns a vault that is not stored.
pub(super) async fn create(
    records: &Records,
    caller: &Caller,
    request: &admin::ImportCatalogRequest,
    source: &VaultRow,
) -> Result<Vault, Refusal> {
    let owner = Owner::resolve(records, caller, String::new()).await?;
    let mut settings = VaultSettings::from_export(source)?;
    settings.owner.clone_from(&owner.name);
    settings.renews |= request.renew;
    let vault = ops::new_vault(caller, request.vault.clone(), settings)?;
    if request.dry_run {
        return Ok(vault);
    }
    let vault = Box::pin(ops::add(records, caller, &vault)).await?;
    owner.register(records, caller).await;
    Ok(vault)
}

/// Checks that the vault may receive the files, and returns warnings about its settings.
pub(super) async fn check(
    records: &Records,
    request: &admin::ImportCatalogRequest,
    source: &VaultRow,
    vault: &Vault,
) -> Result<Vec<String>, Refusal> {
    let Vault { name, settings, .. } = vault;
    if source.encrypted == 0 {
        check_not_encrypted(vault)?;
    } else if !settings.is_encrypted {
        let problem = format!(
            "{name:?} has no end-to-end encryption, unlike the exported vault; \
             import into a new vault"
        );
        return Err(Refusal::invalid("vault", problem));
    }
    // A deploy finds its files by digest, and a catalog's digests are not verified.
    if records.store.in_time(records.store.is_site_vault(&vault.id)).await? {
        let problem = format!("{name:?} holds a site's deploys; choose another vault");
        return Err(Refusal::invalid("vault", problem));
    }
    let exported =
        VaultAccessPolicy::from_number(source.access).unwrap_or(VaultAccessPolicy::Private);
    // A stricter policy has a higher number.
    if settings.access.to_number() < exported.to_number() && !request.allow_wider_access {
        let problem = format!(
            "{name:?} has {} access, but the exported vault had {} access; choose another vault, or expose the files with \
             --allow-wider-access (allowWiderAccess in the API)",
            settings.access.as_str(),
            exported.as_str()
        );
        return Err(Refusal::invalid("vault", problem));
    }
    let serves_old_versions =
        settings.access == VaultAccessPolicy::Public && !settings.delivery.hides_old_versions;
    if source.hide_old_versions != 0 && serves_old_versions && !request.allow_wider_access {
        let problem = format!(
            "{name:?} serves old versions to anyone, unlike the exported vault; run \
             `wcdn vaults update {name} --hide-old-versions`, or expose them with \
             --allow-wider-access (allowWiderAccess in the API)"
        );
        return Err(Refusal::invalid("vault", problem));
    }
    let mut warnings = Vec::new();
    if request.renew {
        check_vault_renews(vault)?;
    } else {
        // The exported vault's setting does not count as a request: a catalog is untrusted, and its deployment may still renew.
        let first = if settings.renews {
            String::new()
        } else {
            format!("`wcdn vaults update {name} --renew` and ")
        };
        warnings.push(format!(
            "the imported files are not renewed, so they are lost when their storage on Walrus expires; \
             to keep them, run {first}`wcdn files renew --vault {name}`"
        ));
    }
    if source.server_side_encryption != 0 && !settings.server_side_encryption {
        warnings.push(format!(
            "vault {name:?} has no server-side encryption; the imported files stay encrypted, but new uploads \
             are stored in plain text"
        ));
    }
    Ok(warnings)
}
