//! The lookups by which edges serve sites.

use std::sync::Arc;

use wcdn_proto::{pb::edge::v1 as edge, walrus_site::subdomain_of_lookup_name};
use wcdn_store::{
    Store, StoreError, sites::manifests::Manifest, walrus_sites::model::MANIFEST_ID_PREFIX,
};

use super::{ManifestPages, SiteHosting};
use crate::{
    records::Records,
    refusal::Refusal,
    walrus_sites::{WalrusSites, manifest_pages},
};

/// Files in one message. With the longest paths, a message stays below 1 MiB.
const PAGE_FILES: usize = 500;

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

/// Resolves a custom domain, `SITE` or `DEPLOY--SITE` to the deploy that it serves.
async fn resolve_host(store: &Store, host: &str) -> Result<Option<edge::NamedVault>, StoreError> {
    let (name, deploy) = match host.split_once("--") {
        _ if host.contains('.') => (store.site_of_host(host).await?.unwrap_or_default(), None),
        Some((deploy, name)) => (name.to_owned(), Some(deploy)),
        None => (host.to_owned(), None),
    };
    let Some(site) = store.site(&name).await? else { return Ok(None) };
    let route = match deploy {
        None => site.live_route(),
        Some(id) => {
            let published = store.deploy(&site, id).await?.filter(|deploy| deploy.is_published);
            published.map(|deploy| site.deploy_route(&deploy.id))
        }
    };
    // The vault's access mode applies to its named URLs only. A site is public.
    Ok(route.map(|route| edge::NamedVault {
        id: site.vault.id.to_string(),
        access: edge::Access::Public.into(),
        max_age_s: site.vault.settings.max_age_s,
        site: true,
        link_keys: Vec::new(),
        compress: true,
        route: Some(route),
    }))
}

/// Returns the pages of a manifest. Concurrent requests share one database query.
///
/// # Errors
/// [`Refusal::NoDeploy`], and database errors.
pub async fn get_manifest(
    records: &Records,
    sites: &SiteHosting,
    request: edge::GetManifestRequest,
) -> Result<ManifestPages, Refusal> {
    let id = request.manifest;
    let unknown = || Refusal::NoDeploy { deploy: id.chars().take(80).collect() };
    if id.len() > 64 || id.contains('\0') {
        return Err(unknown());
    }
    let load = || async {
        if id.starts_with(MANIFEST_ID_PREFIX) {
            let found = records.store.in_time(records.store.walrus_site_manifest(&id)).await?;
            return Ok(manifest_pages(found.ok_or_else(unknown)?).into());
        }
        let found = records.store.in_time(records.store.manifest(&id)).await?;
        let Manifest { redirects, headers, files } = found.ok_or_else(unknown)?;
        let rules = edge::GetManifestResponse {
            redirects: redirects.into(),
            headers: headers.into(),
            ..Default::default()
        };
        let page =
            |files: &[_]| edge::GetManifestResponse { files: files.to_vec(), ..Default::default() };
        Ok::<_, Refusal>([rules].into_iter().chain(files.chunks(PAGE_FILES).map(page)).collect())
    };
    let cell = sites.manifests.get_with_by_ref(&id, Arc::default);
    cell.get_or_try_init(load).await.cloned()
}
