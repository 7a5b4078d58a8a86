//! Site passwords, and the vault settings that keep protected files private.

use serde_json::json;
use wcdn_proto::{pb::admin::v1::SiteProtection, site::lookup_name};

use super::{
    invalidate,
    model::{Deploy, Exposure, Site, SiteRefused},
};
use crate::{
    StoreError, Tx,
    audit::{self, author::Author, model::AuditAction},
    files::names,
    vaults::{self, model::VaultAccessPolicy},
};

impl Site {
    /// Returns which host names require the site's password.
    pub fn protection(&self) -> SiteProtection {
        match (self.password_hash.is_empty(), self.previews_only) {
            (true, _) => SiteProtection::None,
            (false, true) => SiteProtection::Previews,
            (false, false) => SiteProtection::All,
        }
    }

    /// Returns whether a deploy is served at its own host name. Removing the password opens only the live deploy.
    pub fn serves_deploy_host(&self, deploy: &Deploy) -> bool {
        deploy.is_published
            && (!deploy.is_protected || !self.password_hash.is_empty() || deploy.id == self.live)
    }

    /// Checks that making a deploy live does not end the protection that it had from the site's password.
    pub fn check_stays_protected(&self, deploy: &Deploy) -> Result<(), SiteRefused> {
        if !deploy.is_protected || self.protects(false) || deploy.id == self.live {
            return Ok(());
        }
        // Where only previews have a password, a promotion is how content is released, so it is the explicit choice.
        if deploy.is_preview && self.protects(true) {
            return Ok(());
        }
        let exposure =
            if deploy.is_published { Exposure::Published } else { Exposure::Unpublished };
        Err(SiteRefused::Protected { deploy: deploy.id.clone(), exposure })
    }

    /// Returns whether the password covers a preview, or else a live deploy.
    pub(super) fn protects(&self, is_preview: bool) -> bool {
        !self.password_hash.is_empty() && (is_preview || !self.previews_only)
    }
}

/// Stores the password settings of a locked site. The caller notifies the edges.
pub(crate) async fn save(tx: &mut Tx, site: &mut Site, author: &Author) -> Result<(), StoreError> {
    sqlx::query("UPDATE sites SET password_hash = $1, previews_only = $2 WHERE name = $3")
        .bind(&site.password_hash)
        .bind(i64::from(site.previews_only))
        .bind(&site.name)
        .execute(&mut **tx)
        .await?;
    invalidate::replace_fallback_tag(tx, site.vault.id.as_str()).await?;
    if site.password_hash.is_empty() {
        return Ok(());
    }
    sqlx::query("UPDATE deploys SET protected = 1 WHERE vault = $1 AND (preview = 1 OR id = $2)")
        .bind(site.vault.id.as_str())
        .bind(if site.previews_only { "" } else { site.live.as_str() })
        .execute(&mut **tx)
        .await?;
    invalidate_protected_hosts(tx, site).await?;
    secure_vault(tx, site, author).await
}

/// Invalidates the host names of protected deploys, which do not resolve while the site has no password.
///
/// An edge caches that result without a vault ID, so the event for the vault does not reach it.
async fn invalidate_protected_hosts(tx: &mut Tx, site: &Site) -> Result<(), StoreError> {
    let select = sqlx::query_scalar(
        "SELECT id FROM deploys WHERE vault = $1 AND protected = 1 AND remove_at_ms = 0 UNION \
         SELECT branch_label FROM deploys WHERE vault = $1 AND protected = 1 \
         AND remove_at_ms = 0 AND branch_label <> ''",
    );
    let labels: Vec<String> = select.bind(site.vault.id.as_str()).fetch_all(&mut **tx).await?;
    for label in labels {
        let host = lookup_name(&format!("{label}--{}", site.name));
        names::enqueue_vault(tx, &[host.as_str()]).await?;
    }
    Ok(())
}

/// Enables server-side encryption for the vault of a locked site, and makes its named URLs private.
pub(super) async fn secure_vault(
    tx: &mut Tx,
    site: &mut Site,
    author: &Author,
) -> Result<(), StoreError> {
    let vault = &mut site.vault;
    if vault.settings.server_side_encryption && vault.settings.access == VaultAccessPolicy::Private
    {
        return Ok(());
    }
    let before = vaults::audit_detail(&vault.settings);
    vault.settings.server_side_encryption = true;
    vault.settings.access = VaultAccessPolicy::Private;
    vault.revision += 1;
    sqlx::query(
        "UPDATE vaults SET server_side_encryption = 1, access = $1, revision = revision + 1 \
         WHERE id = $2",
    )
    .bind(vault.settings.access.to_number())
    .bind(vault.id.as_str())
    .execute(&mut **tx)
    .await?;
    // A revoked S3 grant must not return if the vault becomes public again.
    let public_access = crate::s3::access::load(tx, &vault.id).await?;
    sqlx::query("UPDATE vaults SET public_access = $1 WHERE id = $2")
        .bind(json!(public_access).to_string())
        .bind(vault.id.as_str())
        .execute(&mut **tx)
        .await?;
    names::enqueue_vault(tx, &[vault.id.as_str(), &vault.name]).await?;
    let detail = json!({"name": vault.name, "before": before, "after": vaults::audit_detail(&vault.settings)});
    let entry = vaults::audit_entry(AuditAction::VAULT_UPDATE, &vault.id, detail, author);
    audit::append(tx, &[entry]).await.map(drop)
}
