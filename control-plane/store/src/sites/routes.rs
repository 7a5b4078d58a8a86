//! The routes from host names to live deploys and vaults, for lookups and for events.

use std::collections::BTreeMap;

use prost::Message as _;
use sqlx::{AnyConnection, FromRow as _, any::AnyRow};
use wcdn_proto::{
    ChangedRoute, Name, NameKey, NameTarget, normalize_nfc,
    pb::edge::v1::{NamedVault, SiteRoute},
    site::{is_replicated, lookup_name},
};

use super::{
    last_modified::site_date,
    settings::{COLUMNS, SiteSettings},
};
use crate::{
    ROWS, Store, StoreError,
    db::{row::from_row, statement::Statement},
    number,
    settings::Settings as _,
    tenants::restriction::{decode_restriction, restriction_of_vault},
    vaults::{
        model::{VaultAccessPolicy, VaultId, VaultSettings},
        settings::SETTINGS_COLUMNS,
    },
};

/// The end of a fallback manifest's ID.
pub(super) const FALLBACK_SUFFIX: &str = "-fallback";

/// Maximum size of a route with a referrer list in an event, which must fit in one gossip frame.
const MAX_EVENT_ROUTE_BYTES: usize = 512;

from_row! {
    struct Row {
        host: String,
        vault: String,
        live: String,
        content_tag: String,
        fallback_tag: String,
        fallback_deploys: i64,
        restriction: i64,
        is_primary_verified: i64,
        modified_s: i64,
    }
}

from_row! {
    struct VaultRow {
        id: String,
        restriction: i64,
    }
}

/// Starts a query for the routes of the live sites `s`. `host` is the column of the host name.
fn select_live(connection: &AnyConnection, host: &'static str, from: &'static str) -> Statement {
    let mut select = Statement::new(connection, "SELECT ");
    select.push(host).push(concat!(
        " AS host, s.vault, s.live, s.content_tag, s.fallback_tag, \
         (SELECT COUNT(*) FROM deploys p WHERE p.vault = s.vault AND p.fallback_until_ms <> 0) \
         AS fallback_deploys, (SELECT COUNT(*) FROM verified_hosts m \
         WHERE m.host = s.primary_domain AND m.vault = s.vault) AS is_primary_verified, ",
        site_date!(),
        " AS modified_s, ",
        restriction_of_vault!(),
        " AS restriction, ",
    ));
    select.push(&COLUMNS).push(", ").push(&SETTINGS_COLUMNS).push(" FROM ").push(from);
    select.push(" JOIN vaults v ON v.id = s.vault WHERE s.live <> ''");
    select
}

impl Store {
    /// Returns the routes of live deploys and of vaults' domains by lookup name: those of `names`, or all.
    pub async fn live_routes(
        &self,
        names: Option<&[String]>,
    ) -> Result<BTreeMap<String, NamedVault>, StoreError> {
        select_routes(&mut *self.readers.acquire().await?, names).await
    }
}

/// Returns the events for changed vault IDs, vault names and lookup names.
///
/// The event for a site's vault ID invalidates the routes of all its host names. Their new routes follow it, so that
/// edges need no lookup.
pub(crate) async fn events_for_vaults(
    connection: &mut AnyConnection,
    changed: impl IntoIterator<Item = String>,
) -> Result<Vec<Name>, StoreError> {
    let (mut hosts, vaults): (Vec<String>, Vec<String>) =
        changed.into_iter().partition(|name| is_replicated(name));
    for ids in vaults.chunks(ROWS) {
        let mut select =
            Statement::new(connection, "SELECT name FROM sites WHERE vault <> '' AND vault IN ");
        select.list(ids.iter().cloned()).push(
            " UNION ALL SELECT d.host FROM domains d JOIN verified_hosts h \
             ON h.host = d.host AND h.vault = d.vault WHERE d.vault IN ",
        );
        select.list(ids.iter().cloned());
        let found = select.build_scalar::<String>().fetch_all(&mut *connection).await?;
        hosts.extend(found.iter().map(|host| lookup_name(host)));
    }
    hosts.sort_unstable();
    hosts.dedup();
    let settings = select_vault_settings(connection, &vaults).await?;
    // Edges may have looked the name up in either Unicode form.
    let forms = vaults.iter().flat_map(|text| [normalize_nfc(text), text.into()]);
    let targets: BTreeMap<NameKey, NameTarget> =
        forms.map(|text| (NameKey::of_vault(&text), changed_vault(&text, &settings))).collect();
    let invalidation = |(key, target)| Name { key, leads_to: Some(target) };
    let mut events: Vec<Name> = targets.into_iter().map(invalidation).collect();
    for names in hosts.chunks(ROWS) {
        let routes = select_routes(connection, Some(names)).await?;
        let event = |name: &String| {
            let route = routes.get(name).filter(|route| fits_in_event(route));
            Name::from(ChangedRoute::new(name.clone(), route))
        };
        events.extend(names.iter().map(event));
    }
    Ok(events)
}

/// Returns whether an event can carry a route or a vault's settings. Edges request any others from a control plane.
fn fits_in_event(route: &NamedVault) -> bool {
    route.allowed_referrers.is_empty() || route.encoded_len() <= MAX_EVENT_ROUTE_BYTES
}

/// Returns the target for a vault's ID or name. Edges need the ID to load a new vault; names stay out of the log.
fn changed_vault(id_or_name: &str, settings: &BTreeMap<String, NamedVault>) -> NameTarget {
    if let Some(vault) = settings.get(id_or_name).filter(|vault| fits_in_event(vault)) {
        return NameTarget::Route(ChangedRoute::with_settings(vault));
    }
    match id_or_name.parse::<VaultId>() {
        Ok(id) => NameTarget::Route(ChangedRoute::of_vault(id.to_string())),
        Err(()) => NameTarget::ChangedVault,
    }
}

/// Returns the settings that requests by ID need, for the vaults with these IDs.
async fn select_vault_settings(
    connection: &mut AnyConnection,
    ids: &[String],
) -> Result<BTreeMap<String, NamedVault>, StoreError> {
    let mut vaults = BTreeMap::new();
    for ids in ids.chunks(ROWS) {
        let text = concat!("SELECT v.id, ", restriction_of_vault!(), " AS restriction, ");
        let mut select = Statement::new(connection, text);
        select.push(&SETTINGS_COLUMNS).push(" FROM vaults v WHERE v.id IN ");
        select.list(ids.iter().cloned());
        for row in select.build().fetch_all(&mut *connection).await? {
            let VaultRow { id, restriction } = VaultRow::from_row(&row)?;
            let vault = VaultSettings::read(&row)?.to_edge(id.clone(), Vec::new());
            vaults.insert(id, vault.restricted(decode_restriction(restriction)));
        }
    }
    Ok(vaults)
}

async fn select_routes(
    connection: &mut AnyConnection,
    names: Option<&[String]>,
) -> Result<BTreeMap<String, NamedVault>, StoreError> {
    let mut routes = BTreeMap::new();
    for (is_domain, column, from) in [
        (false, "s.name", "sites s"),
        (true, "h.host", "verified_hosts h JOIN sites s ON s.vault = h.vault"),
    ] {
        let mut select = select_live(connection, column, from);
        if let Some(names) = names {
            let hosts = hosts_among(names, is_domain);
            if hosts.is_empty() {
                continue;
            }
            select.push(" AND ").push(column).push(" IN ").list(hosts);
        }
        for row in select.build().fetch_all(&mut *connection).await? {
            let (name, route) = read_route(&row)?;
            routes.insert(name, route);
        }
    }
    routes.extend(select_vault_routes(connection, names).await?);
    Ok(routes)
}

/// Returns the routes of vaults' domains. Each only points to its vault, whose settings edges load as for named URLs.
async fn select_vault_routes(
    connection: &mut AnyConnection,
    names: Option<&[String]>,
) -> Result<Vec<(String, NamedVault)>, StoreError> {
    let mut select = Statement::new(
        connection,
        "SELECT h.host, h.vault FROM verified_hosts h \
         JOIN domains d ON d.host = h.host AND d.vault = h.vault WHERE d.serves_vault = 1",
    );
    if let Some(names) = names {
        let hosts = hosts_among(names, true);
        if hosts.is_empty() {
            return Ok(Vec::new());
        }
        select.push(" AND h.host IN ").list(hosts);
    }
    let rows: Vec<(String, String)> = select.build_as().fetch_all(connection).await?;
    let to_route = |(host, id): (String, String)| {
        let route = Some(SiteRoute { serves_vault: true, ..SiteRoute::default() });
        (lookup_name(&host), NamedVault { id, route, ..NamedVault::default() })
    };
    Ok(rows.into_iter().map(to_route).collect())
}

/// Returns the custom domains among lookup names, or else the labels of sites.
fn hosts_among(names: &[String], are_domains: bool) -> Vec<String> {
    let hosts = names.iter().filter_map(|name| name.strip_prefix('/'));
    hosts.filter(|host| host.contains('.') == are_domains).map(str::to_owned).collect()
}

/// Decodes a row of [`select_live`] into its lookup name and its route.
fn read_route(row: &AnyRow) -> Result<(String, NamedVault), sqlx::Error> {
    let vault = VaultSettings::read(row)?;
    let SiteSettings { primary_domain, force_https, password_hash, previews_only } =
        SiteSettings::read(row)?;
    let row = Row::from_row(row)?;
    let fallback_tag = (row.fallback_deploys > 0).then_some(&*row.fallback_tag);
    let redirects = row.is_primary_verified != 0 && primary_domain != row.host;
    let route = SiteRoute {
        redirect_host: if redirects { primary_domain } else { String::new() },
        force_https,
        password_hash: if previews_only { String::new() } else { password_hash },
        last_modified_s: number(row.modified_s),
        ..route(&row.live, &row.content_tag, fallback_tag)
    };
    let served = settings(row.vault, vault, route).restricted(decode_restriction(row.restriction));
    Ok((lookup_name(&row.host), served))
}

pub(super) fn route(deploy: &str, content_tag: &str, fallback_tag: Option<&str>) -> SiteRoute {
    let fallback = fallback_tag.map(|tag| format!("{deploy}-{tag}{FALLBACK_SUFFIX}"));
    SiteRoute {
        manifest: format!("{deploy}-{content_tag}"),
        fallback_manifest: fallback.unwrap_or_default(),
        ..SiteRoute::default()
    }
}

/// Returns the record with which edges serve one of a site's host names.
pub(super) fn settings(vault_id: String, mut vault: VaultSettings, route: SiteRoute) -> NamedVault {
    // The vault's access mode applies to its named URLs only. A site is public, unless it has a password.
    vault.access = VaultAccessPolicy::Public;
    vault.is_site = true;
    vault.compresses = true;
    // A site's URLs cannot select a version.
    vault.delivery.hides_old_versions = false;
    NamedVault { route: Some(route), ..vault.to_edge(vault_id, Vec::new()) }
}
