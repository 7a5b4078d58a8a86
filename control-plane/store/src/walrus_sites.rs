//! Storage of Walrus Sites: one manifest for each site, and the names that resolve to it.
//!
//! Any control plane may write what it read from Sui. Writes are serialized by one lock, and never replace newer data.

pub mod model;
mod remove;
mod rows;
mod save;

use std::collections::BTreeSet;

use prost::Message as _;
use wcdn_proto::{ObjectId, pb::edge::v1::WalrusSiteManifest, walrus_site::WalrusSiteName};

use self::{
    model::{GLOB_ROUTING_SUFFIX, NameMapping, StoredRoute, WalrusSite, WatchedSite},
    rows::{
        CORRUPT_SITE, parse_dependencies, parse_id, select_names, select_sites, select_watched,
    },
};
use crate::{Commit, ROWS, Store, StoreError, Tx, number, sql};

/// The key of the PostgreSQL advisory lock that writers hold: "walsites" in ASCII.
const WRITE_LOCK_KEY: i64 = i64::from_be_bytes(*b"walsites");

impl Store {
    /// Lists the sites whose ID sorts after `after`.
    pub async fn list_walrus_sites(
        &self,
        after: &str,
        limit: u32,
    ) -> Result<Vec<WalrusSite>, StoreError> {
        select_sites(&mut *self.readers.acquire().await?, |query| {
            query.push("id > ").bind(after.to_owned());
            query.push(" ORDER BY id LIMIT ").bind(i64::from(limit));
        })
        .await
    }

    pub async fn walrus_site(&self, id: &ObjectId) -> Result<Option<WalrusSite>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let found = select_sites(&mut connection, |query| {
            query.push("id = ").bind(id.to_string());
        });
        Ok(found.await?.pop())
    }

    /// Resolves a site's ID or a stored name with one query.
    pub async fn walrus_site_route(
        &self,
        name: &WalrusSiteName,
    ) -> Result<Option<StoredRoute>, StoreError> {
        let select = sqlx::query_as(
            "SELECT id, manifest_id, used_at_ms, '' FROM walrus_sites WHERE id = $1 UNION ALL \
             SELECT s.id, s.manifest_id, s.used_at_ms, n.dependencies FROM walrus_site_names n \
             JOIN walrus_sites s ON s.id = n.site WHERE n.name = $1",
        );
        let found: Option<(String, String, i64, String)> =
            select.bind(name.to_string()).fetch_optional(&self.readers).await?;
        let Some((site, manifest_id, used_at_ms, dependencies)) = found else { return Ok(None) };
        let pointers = match dependencies.as_str() {
            "" => Vec::new(),
            json => parse_dependencies(json)?.pointer_ids(),
        };
        let (site, used_at_ms) = (parse_id(&site)?, number(used_at_ms));
        Ok(Some(StoredRoute { site, pointers, manifest_id, used_at_ms }))
    }

    /// Loads a current or recently replaced manifest.
    pub async fn walrus_site_manifest(
        &self,
        manifest_id: &str,
    ) -> Result<Option<WalrusSiteManifest>, StoreError> {
        let without_suffix = manifest_id.strip_suffix(GLOB_ROUTING_SUFFIX);
        let select = sqlx::query_scalar("SELECT encoded FROM walrus_site_manifests WHERE id = $1");
        let select = select.bind(without_suffix.unwrap_or(manifest_id));
        let found: Option<Vec<u8>> = select.fetch_optional(&self.readers).await?;
        let Some(encoded) = found else { return Ok(None) };
        let manifest = WalrusSiteManifest::decode(&encoded[..]).map_err(|_| CORRUPT_SITE)?;
        Ok(Some(WalrusSiteManifest { glob_routing: without_suffix.is_some(), ..manifest }))
    }

    /// Lists all sites and names, for polling.
    pub async fn watched_walrus_sites(
        &self,
    ) -> Result<(Vec<WatchedSite>, Vec<NameMapping>), StoreError> {
        let mut connection = self.readers.acquire().await?;
        let sites = select_watched(&mut connection, None).await?;
        Ok((sites, select_names(&mut connection, |_| {}).await?))
    }

    /// Returns the sites that an entry of `allow` or a custom domain resolves to. A listed ID need not be stored.
    pub async fn pinned_walrus_sites(
        &self,
        allow: &[WalrusSiteName],
    ) -> Result<BTreeSet<ObjectId>, StoreError> {
        let names = Vec::from_iter(self.pinned_walrus_site_names(allow).await?);
        let mut sites = BTreeSet::new();
        for name in &names {
            if let WalrusSiteName::Object(id) = name {
                sites.insert(*id);
            }
        }
        let mut connection = self.readers.acquire().await?;
        for names in names.chunks(ROWS) {
            let found = select_names(&mut connection, |query| {
                query.push(" WHERE name IN ").list(names.iter().map(ToString::to_string));
            });
            sites.extend(found.await?.iter().map(|mapping| mapping.site));
        }
        Ok(sites)
    }

    /// Lists the sites whose expiry was last checked before `checked_before_ms`, most overdue first.
    pub async fn walrus_sites_due_for_expiry_check(
        &self,
        checked_before_ms: u64,
        limit: u32,
    ) -> Result<Vec<WalrusSite>, StoreError> {
        select_sites(&mut *self.readers.acquire().await?, |query| {
            query.push("expiry_checked_at_ms < ").bind(sql(checked_before_ms));
            query.push(" ORDER BY expiry_checked_at_ms, id LIMIT ").bind(i64::from(limit));
        })
        .await
    }

    /// Lists the sites with a known expiry before `before_ms`.
    pub async fn expiring_walrus_sites(&self, before_ms: u64) -> Result<Vec<ObjectId>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT id FROM walrus_sites WHERE expires_at_ms > 0 AND expires_at_ms < $1 ORDER BY id",
        );
        let ids: Vec<String> = select.bind(sql(before_ms)).fetch_all(&self.readers).await?;
        ids.iter().map(|id| parse_id(id)).collect()
    }

    /// Records the result of an expiry check, unless the site has a different manifest by now.
    pub async fn set_walrus_site_expiry(
        &self,
        id: &ObjectId,
        manifest_id: &str,
        bytes: u64,
        expires_at_ms: u64,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        self.execute(None, || {
            sqlx::query(
                "UPDATE walrus_sites SET bytes = $1, expires_at_ms = $2, expiry_checked_at_ms = $3 \
                 WHERE id = $4 AND manifest_id = $5",
            )
            .bind(sql(bytes))
            .bind(sql(expires_at_ms))
            .bind(sql(now_ms))
            .bind(id.to_string())
            .bind(manifest_id)
        })
        .await
        .map(drop)
    }

    /// Records a lookup, which delays the site's eviction.
    pub async fn touch_walrus_site(&self, id: &ObjectId, now_ms: u64) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            let update = sqlx::query("UPDATE walrus_sites SET used_at_ms = $1 WHERE id = $2");
            update.bind(sql(now_ms)).bind(id.to_string()).execute(&mut *tx).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    async fn pinned_walrus_site_names(
        &self,
        allow: &[WalrusSiteName],
    ) -> Result<BTreeSet<WalrusSiteName>, StoreError> {
        let domains = self.walrus_sites_with_domains().await?;
        Ok(domains.into_iter().map(WalrusSiteName::Object).chain(allow.iter().cloned()).collect())
    }

    /// Excludes all other writers of sites and names until the transaction ends.
    async fn lock_walrus_sites(&self, tx: &mut Tx) -> Result<(), StoreError> {
        if self.is_shared() {
            // The function returns `void`, which the driver cannot decode.
            let lock = sqlx::query("SELECT 1 FROM pg_advisory_xact_lock($1)");
            lock.bind(WRITE_LOCK_KEY).execute(&mut **tx).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
