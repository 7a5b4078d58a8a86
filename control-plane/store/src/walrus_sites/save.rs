//! Conditional writes of sites and names.

use wcdn_proto::{ObjectId, walrus_site::WalrusSiteName};

use super::{
    model::{Capacity, NameMapping, Saved, SiteVersion, is_behind},
    remove::{delete_name, delete_site, lookup_name, retire_manifest, tombstone},
    rows::{select_name, select_watched},
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, files::names::enqueue_vault, jobs::FencingToken, sql,
};

impl Store {
    /// Stores a site, a name or both in one transaction, unless newer data is known, and notifies the edges.
    ///
    /// Other sites and names are evicted to stay within `capacity`.
    pub async fn save_walrus_site(
        &self,
        site: Option<&SiteVersion>,
        name: Option<&NameMapping>,
        capacity: Capacity<'_>,
        fence: Option<FencingToken>,
        now_ms: u64,
    ) -> Result<Saved, StoreError> {
        self.transaction(fence, |mut tx| async {
            self.lock_walrus_sites(&mut tx).await?;
            let mut saved = Saved::Unchanged;
            if let Some(site) = site {
                saved = save_site(&mut tx, site, now_ms).await?;
            }
            let is_site_changed = saved == Saved::Changed;
            if let Some(name) = name {
                match save_name(&mut tx, name, now_ms).await? {
                    Saved::Stale => return Ok(Rollback(Saved::Stale)),
                    Saved::Unchanged => {}
                    Saved::Changed => {
                        saved = Saved::Changed;
                        self.evict_walrus_site_names(&mut tx, name, capacity, now_ms).await?;
                    }
                }
            }
            if let Some(site) = site.filter(|_| is_site_changed) {
                self.evict_walrus_sites(&mut tx, &site.id, capacity, now_ms).await?;
            }
            Ok(Commit(tx, saved))
        })
        .await
    }

    /// Records why a version cannot be served. The stored version stays, and so does a newer rejection.
    pub async fn reject_walrus_site_version(
        &self,
        id: &ObjectId,
        version: u64,
        problem: &str,
        fence: Option<FencingToken>,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            self.lock_walrus_sites(&mut tx).await?;
            sqlx::query(
                "UPDATE walrus_sites SET rejected_version = $1, problem = $2, is_settled = 1 \
                 WHERE id = $3 AND version <= $1 AND rejected_version <= $1",
            )
            .bind(sql(version))
            .bind(problem)
            .bind(id.to_string())
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

async fn save_site(tx: &mut Tx, site: &SiteVersion, now_ms: u64) -> Result<Saved, StoreError> {
    let id = site.id.to_string();
    let (version, checkpoint) = match select_watched(tx, Some(&site.id)).await?.pop() {
        Some(stored) => (stored.version, stored.checkpoint),
        None => tombstone(tx, &id).await?,
    };
    if site.version < version || (site.version == version && is_behind(site.checkpoint, checkpoint))
    {
        return Ok(Saved::Stale);
    }
    // An object is either a site or a pointer.
    if let Some(pointer) = select_name(tx, &WalrusSiteName::Object(site.id)).await? {
        if is_behind(site.checkpoint, pointer.checkpoint) {
            return Ok(Saved::Stale);
        }
        delete_name(tx, &pointer, site.checkpoint, now_ms).await?;
    }
    let checkpoint = sql(site.checkpoint.max(checkpoint).unwrap_or(0));
    // An unsettled read of the same content is a refresh, which may follow an extension of the blobs.
    let confirm = sqlx::query(
        "UPDATE walrus_sites SET checkpoint = $1, ignored_entries = $2, \
         is_settled = CASE WHEN $3 = 1 THEN 1 ELSE is_settled END, \
         expiry_checked_at_ms = CASE WHEN $3 = 1 THEN expiry_checked_at_ms ELSE 0 END \
         WHERE id = $4 AND manifest_id = $5",
    )
    .bind(checkpoint)
    .bind(i64::from(site.ignored_entries))
    .bind(i64::from(site.is_settled))
    .bind(&id)
    .bind(&site.manifest.id);
    if confirm.execute(&mut **tx).await?.rows_affected() > 0 {
        return Ok(Saved::Unchanged);
    }
    retire_manifest(tx, &id, now_ms).await?;
    sqlx::query(
        "INSERT INTO walrus_site_manifests (id, size, replaced_at_ms, encoded) \
         VALUES ($1, $2, 0, $3) ON CONFLICT (id) DO UPDATE SET replaced_at_ms = 0",
    )
    .bind(&site.manifest.id)
    .bind(sql(site.manifest.bytes.len() as u64))
    .bind(&site.manifest.bytes[..])
    .execute(&mut **tx)
    .await?;
    sqlx::query(
        "INSERT INTO walrus_sites (id, name, owner, version, checkpoint, is_settled, \
         manifest_id, files, ignored_entries, updated_at_ms, used_at_ms) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $10) \
         ON CONFLICT (id) DO UPDATE SET name = $2, owner = $3, version = $4, checkpoint = $5, \
         is_settled = $6, manifest_id = $7, files = $8, ignored_entries = $9, \
         updated_at_ms = $10, expiry_checked_at_ms = 0, \
         problem = CASE WHEN walrus_sites.rejected_version > $4 THEN \
         walrus_sites.problem ELSE '' END",
    )
    .bind(&id)
    .bind(&site.name)
    .bind(site.owner.map(|owner| owner.to_string()).unwrap_or_default())
    .bind(sql(site.version))
    .bind(checkpoint)
    .bind(i64::from(site.is_settled))
    .bind(&site.manifest.id)
    .bind(sql(site.manifest.files))
    .bind(i64::from(site.ignored_entries))
    .bind(sql(now_ms))
    .execute(&mut **tx)
    .await?;
    // The lookup name clears an error that an edge has cached.
    enqueue_vault(tx, &[&id, &lookup_name(&WalrusSiteName::Object(site.id))]).await?;
    Ok(Saved::Changed)
}

async fn save_name(tx: &mut Tx, new: &NameMapping, now_ms: u64) -> Result<Saved, StoreError> {
    let (lookup_name, old) = (lookup_name(&new.name), select_name(tx, &new.name).await?);
    let checkpoint = match &old {
        Some(old) if new.is_older_than(old) => return Ok(Saved::Stale),
        Some(old) => old.checkpoint,
        None => tombstone(tx, &lookup_name).await?.1,
    };
    if is_behind(new.checkpoint, checkpoint)
        || select_watched(tx, Some(&new.site)).await?.is_empty()
    {
        return Ok(Saved::Stale);
    }
    // An object is either a site or a pointer.
    if let WalrusSiteName::Object(id) = &new.name
        && let Some(site) = select_watched(tx, Some(id)).await?.pop()
    {
        if is_behind(new.checkpoint, site.checkpoint) {
            return Ok(Saved::Stale);
        }
        delete_site(tx, &site, new.checkpoint, now_ms).await?;
    }
    sqlx::query(
        "INSERT INTO walrus_site_names (name, site, dependencies, checkpoint, expires_at_ms, \
         checked_at_ms, created_at_ms) VALUES ($1, $2, $3, $4, $5, $6, $7) \
         ON CONFLICT (name) DO UPDATE SET site = $2, dependencies = $3, checkpoint = $4, \
         expires_at_ms = $5, checked_at_ms = $6, created_at_ms = \
         CASE WHEN walrus_site_names.site = $2 THEN walrus_site_names.created_at_ms ELSE $7 END",
    )
    .bind(new.name.to_string())
    .bind(new.site.to_string())
    .bind(serde_json::to_string(&new.dependencies).expect("IDs and numbers can be serialized"))
    .bind(sql(new.checkpoint.max(checkpoint).unwrap_or(0)))
    .bind(sql(new.expires_at_ms.unwrap_or(0)))
    .bind(sql(new.checked_at_ms))
    .bind(sql(now_ms))
    .execute(&mut **tx)
    .await?;
    let target = |mapping: &NameMapping| (mapping.site, mapping.dependencies.pointer_ids());
    match old {
        Some(old) if target(&old) == target(new) => return Ok(Saved::Unchanged),
        // Edges cache the custom domains of a pointer under the previous site's ID.
        Some(old) => enqueue_vault(tx, &[&lookup_name, &old.site.to_string()]).await?,
        None => enqueue_vault(tx, &[&lookup_name]).await?,
    }
    Ok(Saved::Changed)
}
