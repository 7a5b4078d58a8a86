//! Applying vault records. They can restrict access, but never widen it beyond the restored database.
//!
//! A vault or a site may have been opened only after a change that the catalog lacks, such as a new deploy.

use crate::{
    StoreError, Tx,
    audit::author::Author,
    catalog::{
        column::{replace, select},
        record::{SiteAccess, VaultRecord},
        rows::VaultRow,
    },
    files::tags,
    now_ms,
    sites::{self, protection},
    sql,
    tenants::inherit,
    vaults::{self, model::VaultAccessPolicy},
};

/// A vault that the catalog has changed.
pub(super) struct RestoredVault {
    name: String,
    /// The widest access that the vault may get. Higher numbers are stricter.
    min_access: i64,
    recorded_access: i64,
    /// Whether it rejects a referrer or hides old versions, although the record does not.
    keeps_rules: bool,
    /// The name of its site, if that is better protected than recorded.
    pub(super) restricted_site: Option<String>,
    /// The name of its site, if the restored database did not have it.
    pub(super) recreated_site: Option<String>,
}

impl RestoredVault {
    pub(super) fn name_if_restricted(&self) -> Option<String> {
        (self.recorded_access < self.min_access || self.keeps_rules).then(|| self.name.clone())
    }
}

/// Creates or updates a vault. `earlier` is the result for its previous record.
pub(super) async fn save(
    tx: &mut Tx,
    record: VaultRecord,
    earlier: Option<RestoredVault>,
) -> Result<RestoredVault, StoreError> {
    let VaultRecord { mut settings, members, invitations, secrets, sealed_copies, site } = record;
    let ids = [settings.id.clone()];
    let existing = select::<VaultRow, _>(tx, "id", &ids).await?.pop();
    let existing = existing.unwrap_or(VaultRow {
        access: VaultAccessPolicy::Private.to_number(),
        ..VaultRow::default()
    });
    let name = settings.name.clone();
    let recorded_access = settings.access;
    let min_access = earlier.as_ref().map_or(existing.access, |it| it.min_access);
    settings.access = recorded_access.max(min_access);
    let keeps_rules = keep_delivery_rules(&mut settings, &existing);
    // File records adjust the counters.
    settings.files = existing.files;
    settings.bytes = existing.bytes;

    claim_name(tx, &settings).await?;
    tags::replace_tags(tx, &settings.id, &tags::decode(&settings.tags)).await?;
    replace(tx, "id", &ids, &[settings]).await?;
    replace(tx, "vault", &ids, &members).await?;
    replace(tx, "vault", &ids, &invitations).await?;
    replace(tx, "vault", &ids, &secrets).await?;
    replace(tx, "vault", &ids, &sealed_copies).await?;
    let mut recreated_site = None;
    if let Some(site) = &site {
        let is_new = Box::pin(recreate_site(tx, &ids[0], &site.name)).await?;
        let was_new = earlier.is_some_and(|it| it.recreated_site.is_some());
        recreated_site = (is_new || was_new).then(|| site.name.clone());
    }
    let restricted_site = Box::pin(restrict_site(tx, &ids[0], site)).await?;
    Ok(RestoredVault {
        name,
        min_access,
        recorded_access,
        keeps_rules,
        restricted_site,
        recreated_site,
    })
}

/// Keeps the rules that a record would relax, and returns whether there were any. Older control planes record none.
fn keep_delivery_rules(recorded: &mut VaultRow, existing: &VaultRow) -> bool {
    let shows_versions = recorded.hide_old_versions < existing.hide_old_versions;
    if shows_versions {
        recorded.hide_old_versions = existing.hide_old_versions;
    }
    let shows_originals = recorded.strict_images < existing.strict_images;
    if shows_originals {
        recorded.strict_images = existing.strict_images;
    }
    let referrers = restrict_referrers(&recorded.allowed_referrers, &existing.allowed_referrers);
    let adds_referrers = referrers != recorded.allowed_referrers;
    recorded.allowed_referrers = referrers;
    shows_versions || shows_originals || adds_referrers
}

/// Returns the referrers that both lists allow. Each list has one host per line.
fn restrict_referrers(recorded: &str, existing: &str) -> String {
    if existing.is_empty() {
        return recorded.to_owned();
    }
    let allows = |list: &str, host: &str| {
        list.lines().any(|pattern| match pattern.strip_prefix('*') {
            Some(suffix) => host.ends_with(suffix),
            None => host == pattern,
        })
    };
    let mut kept: Vec<&str> = recorded.lines().filter(|host| allows(existing, host)).collect();
    // A recorded wildcard that is too wide still allows the existing hosts that it matches.
    let covered = kept.join("\n");
    kept.extend(existing.lines().filter(|host| allows(recorded, host) && !allows(&covered, host)));
    // An empty list would allow every host.
    if kept.is_empty() { existing.to_owned() } else { kept.join("\n") }
}

/// Frees the vault's name, and keeps other tenants from taking its former name.
async fn claim_name(tx: &mut Tx, vault: &VaultRow) -> Result<(), StoreError> {
    let now = sql(now_ms());
    // The record of the vault that had this name follows in the same segment.
    let free = sqlx::query(
        "UPDATE vaults SET name = REPLACE(id, 'vlt_', 'recovered-'), folded = REPLACE(id, 'vlt_', 'recovered-') \
         WHERE name = $1 AND id <> $2",
    );
    free.bind(&vault.name).bind(&vault.id).execute(&mut **tx).await?;
    sqlx::query("DELETE FROM reserved_names WHERE name = $1")
        .bind(&vault.name)
        .execute(&mut **tx)
        .await?;
    let reserve = sqlx::query(
        "INSERT INTO reserved_names (name, owner, vault, operator_max_bytes, reserved_at_ms) \
         SELECT name, owner, id, operator_max_bytes, $3 FROM vaults WHERE name <> $1 AND id = $2 ON CONFLICT DO NOTHING",
    );
    reserve.bind(&vault.name).bind(&vault.id).bind(now).execute(&mut **tx).await?;
    Ok(())
}

/// Creates the vault's site without deploys, unless it exists. Returns whether it was created.
///
/// Without the site, the next deploy would create one that has no password and no encryption.
async fn recreate_site(tx: &mut Tx, vault: &str, name: &str) -> Result<bool, StoreError> {
    let select = sqlx::query_as("SELECT vault, owner FROM sites WHERE name = $1").bind(name);
    let holder: Option<(String, String)> = select.fetch_optional(&mut **tx).await?;
    let (former_vault, mut former_owner) = holder.unwrap_or_default();
    if former_vault == vault {
        return Ok(false);
    }
    let Some(vault) = vaults::load(tx, vault).await? else { return Ok(false) };
    // The site that had this name was deleted. Its record follows later, or is in a missing segment.
    if let Some(former) = vaults::load(tx, &former_vault).await? {
        sites::delete_for_vault(tx, &former, &author()).await?;
        former_owner = former.settings.owner;
    }
    sqlx::query(
        "INSERT INTO sites (name, vault, owner, live, content_tag, fallback_tag, deploys, \
         created_at_ms, deployed_at_ms) VALUES ($1, $2, $3, '', $4, $4, 0, $5, 0) \
         ON CONFLICT (name) DO UPDATE SET vault = $2, owner = $3, live = '', created_at_ms = $5, \
         deployed_at_ms = 0",
    )
    .bind(name)
    .bind(vault.id.as_str())
    .bind(&vault.settings.owner)
    .bind(sites::invalidate::new_tag())
    .bind(sql(vault.created_at_ms))
    .execute(&mut **tx)
    .await?;
    sites::settings::reset(tx, name).await?;
    let heir = (former_owner == vault.settings.owner).then_some(&vault.id);
    inherit::from_site(tx, name, heir).await?;
    Ok(true)
}

/// Applies a password or a deletion to the vault's site. Returns the site's name if it stays better protected than recorded.
async fn restrict_site(
    tx: &mut Tx,
    vault: &str,
    recorded: Option<SiteAccess>,
) -> Result<Option<String>, StoreError> {
    let Some(vault) = vaults::load(tx, vault).await? else { return Ok(None) };
    let Some(mut site) = sites::load(tx, vault).await? else { return Ok(None) };
    let Some(recorded) = recorded.filter(|it| it.name == site.name) else {
        sites::delete_for_vault(tx, &site.vault, &author()).await?;
        return Ok(None);
    };
    if !recorded.password_hash.is_empty() {
        let was_open = site.password_hash.is_empty() || site.previews_only;
        site.previews_only = recorded.previews_only && was_open;
        site.password_hash.clone_from(&recorded.password_hash);
    }
    if site.password_hash.is_empty() {
        return Ok(None);
    }
    protection::save(tx, &mut site, &author()).await?;
    let is_stricter =
        recorded.password_hash.is_empty() || recorded.previews_only != site.previews_only;
    Ok(is_stricter.then_some(site.name))
}

pub(super) async fn delete(tx: &mut Tx, id: &str) -> Result<(), StoreError> {
    let Some(vault) = vaults::load(tx, id).await? else { return Ok(()) };
    // Files are left only if a segment is missing. They may have moved to another vault, so they are kept.
    if vault.files > 0 {
        let hide = sqlx::query("UPDATE vaults SET access = $1 WHERE id = $2");
        hide.bind(VaultAccessPolicy::Private.to_number()).bind(id).execute(&mut **tx).await?;
        sites::delete_for_vault(tx, &vault, &author()).await?;
        return crate::domains::delete_for_vault(tx, id).await;
    }
    crate::s3::markers::delete_for_vault(tx, &vault.id).await?;
    vaults::change::delete_empty_vault(tx, &vault, &author()).await
}

fn author() -> Author {
    Author::internal("command line")
}
