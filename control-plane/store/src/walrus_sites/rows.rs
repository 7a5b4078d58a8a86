//! Queries that load sites and names from their rows.

use std::collections::BTreeMap;

use sqlx::AnyConnection;
use wcdn_proto::{ObjectId, walrus_site::WalrusSiteName};

use super::model::{Dependencies, NameMapping, WalrusSite, WatchedSite};
use crate::{
    ROWS, StoreError,
    db::{row::from_row, statement::Statement},
    number,
};

pub(super) const CORRUPT_SITE: StoreError = StoreError::Damaged { what: "Walrus Site" };

/// Number of SuiNS names that are listed with a site. Anyone can link more names to it.
const MAX_LISTED_NAMES: usize = 8;

from_row! {
    struct SiteRow {
        id: String,
        name: String,
        owner: String,
        version: i64,
        manifest_id: String,
        files: i64,
        bytes: i64,
        expires_at_ms: i64,
        expiry_checked_at_ms: i64,
        updated_at_ms: i64,
        ignored_entries: i64,
        problem: String,
    }
}

from_row! {
    struct WatchedRow {
        id: String,
        version: i64,
        checkpoint: i64,
        is_settled: i64,
        rejected_version: i64,
        updated_at_ms: i64,
    }
}

from_row! {
    struct NameRow {
        name: String,
        site: String,
        dependencies: String,
        checkpoint: i64,
        expires_at_ms: i64,
        checked_at_ms: i64,
    }
}

/// Loads the sites that match the condition that `filter` writes, with their SuiNS names.
pub(super) async fn select_sites(
    connection: &mut AnyConnection,
    filter: impl FnOnce(&mut Statement),
) -> Result<Vec<WalrusSite>, StoreError> {
    let mut query = Statement::new(
        connection,
        "SELECT id, name, owner, version, manifest_id, files, bytes, expires_at_ms, \
         expiry_checked_at_ms, updated_at_ms, ignored_entries, problem FROM walrus_sites WHERE ",
    );
    filter(&mut query);
    let rows: Vec<SiteRow> = query.build_as().fetch_all(&mut *connection).await?;
    let mut names = BTreeMap::<ObjectId, Vec<String>>::new();
    for rows in rows.chunks(ROWS) {
        let found = select_names(connection, |query| {
            query.push(" WHERE site IN ").list(rows.iter().map(|row| row.id.clone()));
            query.push(" ORDER BY created_at_ms, name");
        });
        for mapping in found.await? {
            if let WalrusSiteName::SuiNs(name) = mapping.name {
                names.entry(mapping.site).or_default().push(name);
            }
        }
    }
    for names in names.values_mut() {
        names.truncate(MAX_LISTED_NAMES);
        names.sort();
    }
    let count = |stored: i64| u32::try_from(stored).unwrap_or(u32::MAX);
    let site = |row: SiteRow| {
        let id = parse_id(&row.id)?;
        Ok(WalrusSite {
            id,
            name: row.name,
            owner: row.owner.parse().ok(),
            version: number(row.version),
            manifest_id: row.manifest_id,
            files: count(row.files),
            bytes: number(row.bytes),
            expires_at_ms: number(row.expires_at_ms),
            expiry_checked_at_ms: number(row.expiry_checked_at_ms),
            updated_at_ms: number(row.updated_at_ms),
            ignored_entries: count(row.ignored_entries),
            problem: row.problem,
            suins_names: names.remove(&id).unwrap_or_default(),
        })
    };
    rows.into_iter().map(site).collect()
}

/// Loads the polling state of one site, or of all sites.
pub(super) async fn select_watched(
    connection: &mut AnyConnection,
    id: Option<&ObjectId>,
) -> Result<Vec<WatchedSite>, StoreError> {
    let mut query = Statement::new(
        connection,
        "SELECT id, version, checkpoint, is_settled, rejected_version, updated_at_ms FROM walrus_sites",
    );
    if let Some(id) = id {
        query.push(" WHERE id = ").bind(id.to_string());
    }
    let rows: Vec<WatchedRow> = query.build_as().fetch_all(connection).await?;
    let site = |row: WatchedRow| {
        Ok(WatchedSite {
            id: parse_id(&row.id)?,
            version: number(row.version),
            checkpoint: optional(row.checkpoint),
            is_settled: row.is_settled != 0,
            rejected_version: number(row.rejected_version),
            updated_at_ms: number(row.updated_at_ms),
        })
    };
    rows.into_iter().map(site).collect()
}

/// Loads the names that match the clauses that `filter` writes.
pub(super) async fn select_names(
    connection: &mut AnyConnection,
    filter: impl FnOnce(&mut Statement),
) -> Result<Vec<NameMapping>, StoreError> {
    let mut query = Statement::new(
        connection,
        "SELECT name, site, dependencies, checkpoint, expires_at_ms, checked_at_ms FROM walrus_site_names",
    );
    filter(&mut query);
    let rows: Vec<NameRow> = query.build_as().fetch_all(connection).await?;
    let mapping = |row: NameRow| {
        Ok(NameMapping {
            name: row.name.parse().map_err(|_| CORRUPT_SITE)?,
            site: parse_id(&row.site)?,
            dependencies: parse_dependencies(&row.dependencies)?,
            checkpoint: optional(row.checkpoint),
            expires_at_ms: optional(row.expires_at_ms),
            checked_at_ms: number(row.checked_at_ms),
        })
    };
    rows.into_iter().map(mapping).collect()
}

pub(super) async fn select_name(
    connection: &mut AnyConnection,
    name: &WalrusSiteName,
) -> Result<Option<NameMapping>, StoreError> {
    let found = select_names(connection, |query| {
        query.push(" WHERE name = ").bind(name.to_string());
    });
    Ok(found.await?.pop())
}

pub(super) fn parse_id(stored: &str) -> Result<ObjectId, StoreError> {
    stored.parse().map_err(|_| CORRUPT_SITE)
}

pub(super) fn parse_dependencies(json: &str) -> Result<Dependencies, StoreError> {
    serde_json::from_str(json).map_err(|_| CORRUPT_SITE)
}

/// Decodes a column in which 0 means unknown.
pub(super) fn optional(stored: i64) -> Option<u64> {
    Some(number(stored)).filter(|value| *value > 0)
}
