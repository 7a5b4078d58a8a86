//! Storage of sites. Every change locks the site's vault first, which serializes it with uploads and other deploys.
//!
//! - `deploys`: creating, listing and deleting deploys
//! - `branches`: the host names that follow a branch
//! - `content`: which files of the vault a deploy uses, and their state
//! - `review`: what the review of a deploy reads, and its outcome
//! - `history`: comparisons between deploys
//! - `summary`: the stored count of those files
//! - `publish`: switching the live deploy
//! - `order`: which of several overlapping deploys goes live
//! - `settings`, `protection`: settings, and the effects of a password
//! - `routes`, `manifests`: what edges load
//! - `kept`: the hashed files that a site serves from other deploys
//! - `stored_manifests`: encoded copies of the live manifests
//! - `invalidate`: telling edges to load it again
//! - `last_modified`: the date that edges send
//! - `removal`: deleting a site, and protecting the vault that remains
//! - `renewal`: sites whose vault does not renew
//! - `reserved`: names without a site
//! - `retention`: removing old deploys and their content

mod branches;
mod content;
mod deploys;
mod history;
pub(crate) mod invalidate;
pub mod kept;
pub(crate) mod last_modified;
pub mod manifests;
pub mod model;
mod order;
pub(crate) mod protection;
mod publish;
mod removal;
mod renewal;
mod reserved;
mod retention;
mod review;
pub(crate) mod routes;
pub(crate) mod settings;
pub mod stored_manifests;
mod summary;

use serde_json::{Value, json};
use sqlx::{AnyConnection, FromRow as _, any::AnyRow};
use wcdn_proto::{pb::admin::v1::SiteProtection, site::lookup_name};

use self::{
    model::{Site, SiteChange, SiteRefused},
    settings::SiteSettings,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{row::from_row, statement::Statement},
    domains,
    files::names,
    now_ms, number,
    settings::Settings as _,
    sql,
    tenants::inherit,
    vaults,
    vaults::model::{Vault, VaultId, VaultScope},
};

/// The outcome of a change to a site.
type SiteResult<T> = Result<Result<T, SiteRefused>, StoreError>;

/// The value of `deploys.remove_at_ms` for a deleted deploy.
const DELETED: i64 = 1;

from_row! {
    struct Row {
        name: String,
        vault: String,
        live: String,
        live_message: String,
        content_tag: String,
        fallback_tag: String,
        created_at_ms: i64,
        deployed_at_ms: i64,
        modified_s: i64,
    }
}

/// Starts a query for the sites `s` and their vaults `v`, whose rows [`read`] decodes.
fn select_where(connection: &AnyConnection, condition: &'static str) -> Statement {
    let mut select = Statement::new(
        connection,
        concat!(
            "SELECT s.name, s.vault, s.live, s.content_tag, s.fallback_tag, s.created_at_ms, \
             s.deployed_at_ms, \
             COALESCE((SELECT p.message FROM deploys p WHERE p.id = s.live), '') AS live_message, ",
            last_modified::site_date!(),
            " AS modified_s, ",
        ),
    );
    select.push(&settings::COLUMNS).push(" FROM sites s JOIN vaults v ON v.id = s.vault WHERE ");
    select.push(condition);
    select
}

fn read(row: &AnyRow) -> Result<(Row, SiteSettings), sqlx::Error> {
    Ok((Row::from_row(row)?, SiteSettings::read(row)?))
}

impl Row {
    fn into_site(self, settings: SiteSettings, vault: Vault) -> Site {
        let SiteSettings { primary_domain, force_https, password_hash, previews_only } = settings;
        Site {
            name: self.name,
            vault,
            live: self.live,
            live_message: self.live_message,
            content_tag: self.content_tag,
            fallback_tag: self.fallback_tag,
            created_at_ms: number(self.created_at_ms),
            deployed_at_ms: number(self.deployed_at_ms),
            last_modified_s: number(self.modified_s),
            primary_domain,
            force_https,
            password_hash,
            previews_only,
        }
    }
}

impl Store {
    /// Finds a site by name.
    pub async fn site(&self, name: &str) -> Result<Option<Site>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut select = select_where(&readers, "s.name = ");
        select.bind(name);
        let Some(row) = select.build().fetch_optional(&mut *readers).await? else {
            return Ok(None);
        };
        // Reading the vault takes a connection of its own.
        drop(readers);
        let (row, settings) = read(&row)?;
        Ok(self.vault(&row.vault).await?.map(|vault| row.into_site(settings, vault)))
    }

    /// Lists the sites whose names sort after `after`, in name order. `text` is a lowercase substring of the name or of a verified domain.
    pub async fn list_sites(
        &self,
        scope: &VaultScope,
        text: &str,
        after: &str,
        limit: u32,
    ) -> Result<Vec<Site>, StoreError> {
        let mut tx = self.read_at_once().await?;
        let mut list = select_where(&tx, "s.name > ");
        list.bind(after.to_owned());
        vaults::restrict_to_scope(&mut list, scope);
        if !text.is_empty() {
            let pattern = vaults::like_contains_pattern(text);
            list.push(" AND (s.name LIKE ").bind(pattern.clone()).push(
                " ESCAPE '\\' OR EXISTS (SELECT 1 FROM domains d CROSS JOIN verified_hosts h \
                 WHERE d.vault = s.vault AND h.host = d.host AND h.vault = d.vault AND d.host LIKE ",
            );
            list.bind(pattern).push(" ESCAPE '\\'))");
        }
        list.push(" ORDER BY s.name LIMIT ").bind(i64::from(limit));
        let rows = list.build().fetch_all(&mut *tx).await?;
        let mut sites = Vec::with_capacity(rows.len());
        for row in rows {
            let (row, settings) = read(&row)?;
            let vault = vaults::load(&mut tx, &row.vault).await?;
            sites.extend(vault.map(|vault| row.into_site(settings, vault)));
        }
        Ok(sites)
    }

    /// Creates a site together with its vault.
    pub async fn add_site(&self, name: &str, vault: &Vault, author: &Author) -> SiteResult<Site> {
        self.reserve_freed_names().await?;
        self.transaction(None, |mut tx| async {
            let claimed = sqlx::query(
                "INSERT INTO sites (name, vault, owner, live, content_tag, fallback_tag, deploys, \
                 created_at_ms, deployed_at_ms) VALUES ($1, $2, $3, '', $4, $4, 0, $5, 0) \
                 ON CONFLICT (name) DO UPDATE SET vault = $2, live = '', created_at_ms = $5, \
                 deployed_at_ms = 0 WHERE sites.owner = $3 AND sites.vault = ''",
            )
            .bind(name)
            .bind(vault.id.as_str())
            .bind(&vault.settings.owner)
            .bind(invalidate::new_tag())
            .bind(sql(vault.created_at_ms))
            .execute(&mut *tx)
            .await?;
            if claimed.rows_affected() == 0 {
                return Ok(Rollback(Err(SiteRefused::NameTaken(name.to_owned()))));
            }
            settings::reset(&mut tx, name).await?;
            let vault = match vaults::insert_vault(&mut tx, vault, author).await? {
                Ok(vault) => vault,
                Err(refused) => return Ok(Rollback(Err(SiteRefused::Vault(refused)))),
            };
            let site = load(&mut tx, vault).await?.ok_or(StoreError::Damaged { what: "site" })?;
            inherit::from_site(&mut tx, name, Some(&site.vault.id)).await?;
            record(&mut tx, AuditAction::SITE_CREATE, &site, json!({}), author).await?;
            Ok(Commit(tx, Ok(site)))
        })
        .await
    }

    /// Returns whether a vault belongs to a site.
    pub async fn is_site_vault(&self, vault: &VaultId) -> Result<bool, StoreError> {
        let select = sqlx::query("SELECT name FROM sites WHERE vault = $1").bind(vault.as_str());
        Ok(select.fetch_optional(&self.readers).await?.is_some())
    }

    /// Lists the verified custom domains of sites, in the order of `sites`.
    pub async fn site_domains(&self, sites: &[Site]) -> Result<Vec<Vec<String>>, StoreError> {
        let (mut connection, mut domains) = (self.readers.acquire().await?, Vec::new());
        for sites in sites.chunks(crate::ROWS) {
            let mut select = Statement::new(
                &connection,
                "SELECT d.vault, d.host FROM domains d JOIN verified_hosts h ON h.host = d.host \
                 AND h.vault = d.vault WHERE d.vault IN ",
            );
            select
                .list(sites.iter().map(|site| site.vault.id.to_string()))
                .push(" ORDER BY d.host");
            let mut rows: Vec<(String, String)> =
                select.build_as().fetch_all(&mut *connection).await?;
            for site in sites {
                domains.push(
                    rows.extract_if(.., |(vault, _)| vault == site.vault.id.as_str())
                        .map(|(_, host)| host)
                        .collect(),
                );
            }
        }
        Ok(domains)
    }

    /// Changes the settings that are given.
    pub async fn update_site(
        &self,
        site: &Site,
        change: &SiteChange,
        author: &Author,
    ) -> SiteResult<Site> {
        let known_hash = &site.password_hash;
        self.transaction(None, |mut tx| async {
            let Some(mut site) = lock(&mut tx, site).await? else {
                return Ok(Rollback(Err(SiteRefused::NoSite(site.name.clone()))));
            };
            let SiteChange {
                primary_domain,
                force_https,
                protection: hosts,
                password_hash,
                replaces,
            } = change;
            if !replaces.allows_revision(site.revision()) {
                return Ok(Rollback(Err(SiteRefused::Changed)));
            }
            let before = site.settings();
            site.primary_domain = primary_domain.clone().unwrap_or(site.primary_domain);
            site.force_https = force_https.unwrap_or(site.force_https);
            settings::save_changes(&mut tx, &site.name, &before, &site.settings()).await?;
            names::enqueue_vault(&mut tx, &[site.vault.id.as_str()]).await?;
            let mut detail =
                json!({"primaryDomain": site.primary_domain, "forceHttps": site.force_https});
            if hosts.is_some() || password_hash.is_some() {
                let hosts = hosts.unwrap_or(site.protection());
                site.previews_only = hosts == SiteProtection::Previews;
                match password_hash {
                    _ if hosts == SiteProtection::None => site.password_hash.clear(),
                    Some(hash) => site.password_hash.clone_from(hash),
                    // A concurrent call removed the password that this one keeps.
                    None if site.password_hash.is_empty() => {
                        site.password_hash.clone_from(known_hash)
                    }
                    None => {}
                }
                protection::save(&mut tx, &mut site, author).await?;
                detail["protection"] = json!(
                    hosts.as_str_name().trim_start_matches("SITE_PROTECTION_").to_lowercase()
                );
                detail["passwordChanged"] = json!(password_hash.is_some());
            }
            record(&mut tx, AuditAction::SITE_UPDATE, &site, detail, author).await?;
            Ok(Commit(tx, Ok(site)))
        })
        .await
    }
}

/// Deletes the site of a locked vault, if it has one.
pub(crate) async fn delete_for_vault(
    tx: &mut Tx,
    vault: &Vault,
    author: &Author,
) -> Result<(), StoreError> {
    let Some(site) = load(tx, vault.clone()).await? else { return Ok(()) };
    // The domains pass on the site's date, which they find by the vault.
    domains::delete_for_vault(tx, vault.id.as_str()).await?;
    sqlx::query("UPDATE sites SET vault = '', owner = $1, reserved_at_ms = $3 WHERE name = $2")
        .bind(&vault.settings.owner)
        .bind(&site.name)
        .bind(sql(now_ms()))
        .execute(&mut **tx)
        .await?;
    sqlx::query("UPDATE deploys SET remove_at_ms = $1, fallback_until_ms = 0 WHERE vault = $2")
        .bind(DELETED)
        .bind(vault.id.as_str())
        .execute(&mut **tx)
        .await?;
    names::enqueue_vault(tx, &[vault.id.as_str(), &lookup_name(&site.name)]).await?;
    record(tx, AuditAction::SITE_DELETE, &site, json!({}), author).await
}

pub(crate) async fn load(
    conn: &mut AnyConnection,
    vault: Vault,
) -> Result<Option<Site>, StoreError> {
    let mut select = select_where(conn, "s.vault = ");
    select.bind(vault.id.as_str());
    let Some(row) = select.build().fetch_optional(conn).await? else { return Ok(None) };
    let (row, settings) = read(&row)?;
    Ok(Some(row.into_site(settings, vault)))
}

/// Locks a site until the transaction ends, and returns its current state.
async fn lock(tx: &mut Tx, site: &Site) -> Result<Option<Site>, StoreError> {
    match vaults::load_and_lock(tx, &site.vault.id).await? {
        Some(vault) => load(tx, vault).await,
        None => Ok(None),
    }
}

/// Appends an audit entry, from which webhook events follow.
async fn record(
    tx: &mut Tx,
    action: AuditAction,
    site: &Site,
    mut detail: Value,
    author: &Author,
) -> Result<(), StoreError> {
    detail["site"] = json!(site.name);
    detail["owner"] = json!(site.vault.settings.owner);
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    audit::append(tx, &[AuditDraft { target: site.vault.id.to_string(), detail, ..draft }]).await?;
    Ok(())
}

#[cfg(test)]
mod tests;
