//! Removal, eviction and invalidation of sites and names.

use std::collections::HashMap;

use wcdn_proto::{
    ObjectId,
    walrus_site::{self, WalrusSiteName},
};

use super::{
    model::{Capacity, NameMapping, WatchedSite, is_behind},
    rows::{optional, parse_id, select_name, select_names, select_watched},
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, files::names::enqueue_vault, jobs::FencingToken,
    number, sql,
};

/// How long a replaced manifest stays, for edges that received its ID just before the change.
pub(super) const REPLACED_MANIFEST_TTL_MS: u64 = 10 * 60 * 1_000;

/// Maximum total size of the replaced manifests. Beyond it, the oldest are deleted early.
const MAX_REPLACED_MANIFEST_BYTES: i64 = 512 << 20;

pub(super) const TOMBSTONE_TTL_MS: u64 = 24 * 60 * 60 * 1_000;

/// Time without a lookup after which a site seems idle.
pub(super) const IDLE_MS: u64 = 30 * 60 * 1_000;

impl Store {
    /// Removes a site and its names, unless it was read at a later checkpoint. Returns whether it was removed.
    pub async fn remove_walrus_site(
        &self,
        id: &ObjectId,
        checkpoint: Option<u64>,
        fence: Option<FencingToken>,
        now_ms: u64,
    ) -> Result<bool, StoreError> {
        self.transaction(fence, |mut tx| async {
            self.lock_walrus_sites(&mut tx).await?;
            let site = select_watched(&mut tx, Some(id)).await?.pop();
            let site = site.filter(|site| !is_behind(checkpoint, site.checkpoint));
            if let Some(site) = &site {
                delete_site(&mut tx, site, checkpoint, now_ms).await?;
            }
            Ok(Commit(tx, site.is_some()))
        })
        .await
    }

    /// Removes a name, unless it was read at a later checkpoint. Returns whether it was removed.
    pub async fn remove_walrus_site_name(
        &self,
        name: &WalrusSiteName,
        checkpoint: Option<u64>,
        fence: Option<FencingToken>,
        now_ms: u64,
    ) -> Result<bool, StoreError> {
        self.transaction(fence, |mut tx| async {
            self.lock_walrus_sites(&mut tx).await?;
            let mapping = select_name(&mut tx, name).await?;
            let mapping = mapping.filter(|mapping| !is_behind(checkpoint, mapping.checkpoint));
            if let Some(mapping) = &mapping {
                delete_name(&mut tx, mapping, checkpoint, now_ms).await?;
            }
            Ok(Commit(tx, mapping.is_some()))
        })
        .await
    }

    /// Makes edges look up every host name of every site again.
    pub async fn invalidate_walrus_sites(
        &self,
        fence: Option<FencingToken>,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            self.lock_walrus_sites(&mut tx).await?;
            for site in select_watched(&mut tx, None).await? {
                enqueue_vault(&mut tx, &[&site.id.to_string()]).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Makes edges look up the sites that seem idle again, if 90% of `capacity` is used. Returns their number.
    pub async fn invalidate_idle_walrus_sites(
        &self,
        capacity: Capacity<'_>,
        fence: Option<FencingToken>,
        now_ms: u64,
    ) -> Result<usize, StoreError> {
        self.transaction(fence, |mut tx| async {
            self.lock_walrus_sites(&mut tx).await?;
            let (count, bytes) = manifest_totals(&mut tx).await?;
            let is_nearly_full = |used, limit: u64| number(used) >= limit - limit / 10;
            if !is_nearly_full(count, capacity.sites)
                && !is_nearly_full(bytes, capacity.manifest_bytes)
            {
                return Ok(Rollback(0));
            }
            let select = sqlx::query_scalar("SELECT id FROM walrus_sites WHERE used_at_ms <= $1");
            let ids: Vec<String> =
                select.bind(sql(now_ms.saturating_sub(IDLE_MS))).fetch_all(&mut *tx).await?;
            for id in &ids {
                enqueue_vault(&mut tx, &[id]).await?;
            }
            Ok(Commit(tx, ids.len()))
        })
        .await
    }

    /// Deletes the replaced manifests and the tombstones that have expired.
    pub async fn prune_walrus_sites(
        &self,
        fence: Option<FencingToken>,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            self.lock_walrus_sites(&mut tx).await?;
            sqlx::query(
                "DELETE FROM walrus_site_manifests WHERE id IN \
                 (SELECT id FROM (SELECT id, replaced_at_ms, SUM(size) OVER \
                 (ORDER BY replaced_at_ms DESC, id) AS total FROM walrus_site_manifests \
                 WHERE replaced_at_ms > 0) replaced WHERE replaced_at_ms <= $1 OR total > $2)",
            )
            .bind(sql(now_ms.saturating_sub(REPLACED_MANIFEST_TTL_MS)))
            .bind(MAX_REPLACED_MANIFEST_BYTES)
            .execute(&mut *tx)
            .await?;
            let delete =
                sqlx::query("DELETE FROM walrus_site_tombstones WHERE removed_at_ms <= $1");
            delete.bind(sql(now_ms.saturating_sub(TOMBSTONE_TTL_MS))).execute(&mut *tx).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Evicts the least recently used unpinned sites other than `keep`, until the rest fits.
    pub(super) async fn evict_walrus_sites(
        &self,
        tx: &mut Tx,
        keep: &ObjectId,
        capacity: Capacity<'_>,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        let (mut count, mut bytes) = manifest_totals(tx).await?;
        let fits = |count, bytes| {
            number(count) <= capacity.sites && number(bytes) <= capacity.manifest_bytes
        };
        if fits(count, bytes) {
            return Ok(());
        }
        let pinned = self.pinned_walrus_sites(capacity.allow).await?;
        let select = sqlx::query_as(
            "SELECT s.id, m.size FROM walrus_sites s \
             JOIN walrus_site_manifests m ON m.id = s.manifest_id ORDER BY s.used_at_ms, s.id",
        );
        let candidates: Vec<(String, i64)> = select.fetch_all(&mut **tx).await?;
        for (id, size) in candidates {
            let id = parse_id(&id)?;
            if fits(count, bytes) {
                break;
            }
            if id != *keep
                && !pinned.contains(&id)
                && let Some(site) = select_watched(tx, Some(&id)).await?.pop()
            {
                delete_site(tx, &site, None, now_ms).await?;
                (count, bytes) = (count - 1, bytes - size);
            }
        }
        Ok(())
    }

    /// Evicts unpinned names other than `keep` until the rest fits, each time the newest of the site with the most.
    ///
    /// Anyone can link names to any site, and must not displace its original name that way.
    pub(super) async fn evict_walrus_site_names(
        &self,
        tx: &mut Tx,
        keep: &NameMapping,
        capacity: Capacity<'_>,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        let total = sqlx::query_scalar("SELECT COUNT(*) FROM walrus_site_names");
        let total: i64 = total.fetch_one(&mut **tx).await?;
        if number(total) <= capacity.names {
            return Ok(());
        }
        let pinned = self.pinned_walrus_site_names(capacity.allow).await?;
        let oldest_first = select_names(tx, |query| {
            query.push(" ORDER BY created_at_ms, name");
        });
        // Each candidate has its position among the names of its site.
        let (mut counts, mut candidates) = (HashMap::<ObjectId, u64>::new(), Vec::new());
        for mapping in oldest_first.await? {
            let position = counts.entry(mapping.site).or_default();
            *position += 1;
            if mapping.name != keep.name && !pinned.contains(&mapping.name) {
                candidates.push((*position, mapping));
            }
        }
        candidates.sort_by_key(|(position, _)| *position);
        for (_, (_, mapping)) in (capacity.names..number(total)).zip(candidates.iter().rev()) {
            delete_name(tx, mapping, None, now_ms).await?;
        }
        Ok(())
    }
}

/// Returns the number and the total size of the current manifests.
async fn manifest_totals(tx: &mut Tx) -> Result<(i64, i64), StoreError> {
    let totals = sqlx::query_as(
        "SELECT COUNT(*), CAST(COALESCE(SUM(size), 0) AS BIGINT) FROM walrus_site_manifests \
         WHERE replaced_at_ms = 0",
    );
    Ok(totals.fetch_one(&mut **tx).await?)
}

/// Deletes a site and its names. `checkpoint` is the one at which it was found to be gone, if it is.
pub(super) async fn delete_site(
    tx: &mut Tx,
    site: &WatchedSite,
    checkpoint: Option<u64>,
    now_ms: u64,
) -> Result<(), StoreError> {
    let id = site.id.to_string();
    let names = select_names(tx, |query| {
        query.push(" WHERE site = ").bind(id.clone());
    });
    for mapping in names.await? {
        delete_name(tx, &mapping, None, now_ms).await?;
    }
    retire_manifest(tx, &id, now_ms).await?;
    sqlx::query("DELETE FROM walrus_sites WHERE id = $1").bind(&id).execute(&mut **tx).await?;
    write_tombstone(tx, &id, site.version, checkpoint.max(site.checkpoint), now_ms).await?;
    enqueue_vault(tx, &[&id]).await
}

/// Deletes a name. `checkpoint` is the one at which it was found to be gone, if it is.
pub(super) async fn delete_name(
    tx: &mut Tx,
    mapping: &NameMapping,
    checkpoint: Option<u64>,
    now_ms: u64,
) -> Result<(), StoreError> {
    let delete = sqlx::query("DELETE FROM walrus_site_names WHERE name = $1");
    delete.bind(mapping.name.to_string()).execute(&mut **tx).await?;
    let lookup_name = lookup_name(&mapping.name);
    write_tombstone(tx, &lookup_name, 0, checkpoint.max(mapping.checkpoint), now_ms).await?;
    enqueue_vault(tx, &[&lookup_name, &mapping.site.to_string()]).await
}

/// Starts the retention period of a site's current manifest.
pub(super) async fn retire_manifest(tx: &mut Tx, id: &str, now_ms: u64) -> Result<(), StoreError> {
    let update = sqlx::query(
        "UPDATE walrus_site_manifests SET replaced_at_ms = $1 \
         WHERE id IN (SELECT manifest_id FROM walrus_sites WHERE id = $2)",
    );
    update.bind(sql(now_ms)).bind(id).execute(&mut **tx).await?;
    Ok(())
}

/// Returns the last version and checkpoint of a removed site or name. They are 0 and `None` if it is unknown.
pub(super) async fn tombstone(tx: &mut Tx, id: &str) -> Result<(u64, Option<u64>), StoreError> {
    let select =
        sqlx::query_as("SELECT version, checkpoint FROM walrus_site_tombstones WHERE id = $1");
    let found: Option<(i64, i64)> = select.bind(id).fetch_optional(&mut **tx).await?;
    let (version, checkpoint) = found.unwrap_or_default();
    Ok((number(version), optional(checkpoint)))
}

/// Returns the vault name under which edges cache the route of a name.
pub(super) fn lookup_name(name: &WalrusSiteName) -> String {
    walrus_site::lookup_name(&name.subdomain())
}

async fn write_tombstone(
    tx: &mut Tx,
    id: &str,
    version: u64,
    checkpoint: Option<u64>,
    now_ms: u64,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO walrus_site_tombstones (id, version, checkpoint, removed_at_ms) \
         VALUES ($1, $2, $3, $4) \
         ON CONFLICT (id) DO UPDATE SET version = $2, checkpoint = $3, removed_at_ms = $4",
    )
    .bind(id)
    .bind(sql(version))
    .bind(sql(checkpoint.unwrap_or(0)))
    .bind(sql(now_ms))
    .execute(&mut **tx)
    .await?;
    Ok(())
}
