//! The lookups by which edges serve sites.

use std::sync::Arc;

use wcdn_proto::{
    pb::edge::v1 as edge,
    site::{self, MAX_ROUTE_NAMES},
    walrus_site::subdomain_of_lookup_name,
};
use wcdn_store::{Store, StoreError};

use super::SiteHosting;
use crate::{records::Records, refusal::Refusal, walrus_sites::WalrusSites};

/// Resolves a lookup name, which is `/` followed by `host`, to a deploy or a Walrus Site.
pub(crate) async fn lookup_host(
    store: &Store,
    walrus_sites: &WalrusSites,
    lookup_name: &str,
    host: &str,
) -> Result<edge::FindNamesResponse, StoreError> {
    let mut response = edge::FindNamesResponse::default();
    if subdomain_of_lookup_name(lookup_name).is_none() {
        response.vault = store.in_time(resolve_host(store, host)).await?;
    }
    if response.vault.is_none() {
        match walrus_sites.lookup(lookup_name).await? {
            Some(Ok(vault)) => response.vault = Some(vault),
            Some(Err(problem)) => response.set_walrus_site_problem(problem),
            None => {}
        }
    }
    Ok(response)
}

/// Resolves a custom domain, `SITE`, `DEPLOY--SITE` or `BRANCH--SITE` to the deploy that it serves.
pub(crate) async fn resolve_host(
    store: &Store,
    host: &str,
) -> Result<Option<edge::NamedVault>, StoreError> {
    let Some((label, name)) = host.split_once("--").filter(|_| !host.contains('.')) else {
        return Ok(store.live_routes(Some(&[site::lookup_name(host)])).await?.into_values().next());
    };
    let Some(mut site) = store.site(name).await? else { return Ok(None) };
    let deploy = store.deploy_at_label(&site, label).await?;
    let published = deploy.filter(|deploy| site.serves_deploy_host(deploy));
    let restriction = store.restriction(&site.vault).await?;
    let Some(deploy) = published else { return Ok(None) };
    // A preview does not change the site's date.
    site.last_modified_s = site.last_modified_s.max(deploy.created_at_ms / 1000);
    Ok(Some(site.deploy_settings(&deploy.id).restricted(restriction)))
}

/// Returns the routes that every edge holds, or the requested ones among them.
///
/// # Errors
/// [`Refusal::Invalid`], and database errors.
#[wcdn_boxed::boxed]
pub async fn list_routes(
    records: &Records,
    walrus_sites: &WalrusSites,
    request: edge::ListRoutesRequest,
) -> Result<edge::ListRoutesResponse, Refusal> {
    let names = request.names;
    // A complete list is too slow for the connections that serve lookups.
    let store = if names.is_empty() { records.store.clone() } else { records.store.for_edges() };
    if names.len() > MAX_ROUTE_NAMES || names.iter().any(|name| name.contains('\0')) {
        let problem = format!("must contain at most {MAX_ROUTE_NAMES} valid lookup names");
        return Err(Refusal::invalid("names", problem));
    }
    // Take the position before reading the database, so that no later event is older than the response.
    let position = Some(records.log.state().read().position().into());
    let selected = (!names.is_empty()).then_some(&names[..]);
    let mut routes = Vec::from_iter(store.in_time(store.live_routes(selected)).await?);
    routes.extend(Box::pin(walrus_sites.stored_routes(selected)).await?);
    let to_wire = |(name, vault)| edge::HostRoute { name, vault: Some(vault) };
    Ok(edge::ListRoutesResponse { position, routes: routes.into_iter().map(to_wire).collect() })
}

/// Returns the pages of a manifest. Concurrent requests share one database query.
///
/// # Errors
/// [`Refusal::NoDeploy`], and database errors.
#[wcdn_boxed::boxed]
pub async fn get_manifest(
    records: &Records,
    sites: &SiteHosting,
    request: edge::GetManifestRequest,
) -> Result<Arc<[edge::GetManifestResponse]>, Refusal> {
    sites.manifests.pages(&records.store, &request.manifest).await
}
