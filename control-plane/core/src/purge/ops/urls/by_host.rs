//! Resolution of the URLs whose host decides: those of sites, Walrus Sites, vaults and the S3 API.

use url::Url;
use wcdn_daemon::fair::OwnerKey;
use wcdn_proto::pb::edge::v1::WalrusSiteManifest;
use wcdn_site::walrus::Router;
use wcdn_store::{
    s3::model::ObjectKey,
    sites::kept::PurgedFiles,
    vaults::model::{Vault, VaultId},
};

use super::{
    NOT_FOUND_MESSAGE, ResolveError, Resolved, UrlResolver, address,
    deploy::{DeployFiles, FoundFile},
    hosts::HostKind,
    walrus_site,
};
use crate::{auth::Operation, refusal::Refusal, sites::edges::resolve_host};

/// Maximum number of different sites in one request. Each loads a manifest.
const MAX_SITES: usize = 500;

const UNKNOWN_SITE: &str =
    "is not on a deployed site that this API key can access; check the host with `wcdn sites list`";

/// A tenant can claim any host as a pending domain, including that of a public gateway.
const UNUSED_HOST: &str = "is not on a deployed site, so edges serve nothing there; if another server has this host, give only the URL's \
                           path or the blob ID";

const UNKNOWN_WALRUS_SITE: &str = "is not on a Walrus Site that this API key can access; use a key without owner or vault restrictions, and \
     check the host with `wcdn sites walrus list`";

/// The manifest of one host.
pub(super) enum LoadedSite {
    Deployed(Box<(Vault, DeployFiles)>),
    Walrus(Box<(Router, WalrusSiteManifest)>),
}

impl UrlResolver<'_> {
    /// Resolves a URL. A site owns all its paths, including `/cdn/…` and `/v1/blobs/…`.
    pub(super) async fn resolve_by_host(
        &mut self,
        kind: HostKind,
        url: Url,
    ) -> Result<Resolved, ResolveError> {
        let host = address::host(&url).to_owned();
        let site = match (kind, self.last_site.take().filter(|(last, _)| *last == host)) {
            (HostKind::S3(bucket), _) => return self.resolve_object(bucket, &url).await,
            (HostKind::Vault(id), _) => return Box::pin(self.resolve_on_domain(&id, &url)).await,
            (HostKind::Unused, _) => return Err(UNUSED_HOST.into()),
            (_, Some((_, site))) => site,
            (HostKind::Site(name), None) => self.load_site(&name).await?,
            (HostKind::WalrusSite, None) => self.load_walrus_site(&host).await?,
        };
        let (found, vault) = match &site {
            LoadedSite::Deployed(site) => (site.1.find_content(url), Some(site.0.clone())),
            LoadedSite::Walrus(site) => {
                let found = walrus_site::find_content(&site.1, &site.0, url);
                (found.map(|id| FoundFile { content: id.into(), kept_path: None }), None)
            }
        };
        let found = found.map_err(|problem| {
            ResolveError::Url(match (self.operation(), &vault) {
                (Some(Operation::Block | Operation::ImportBlocks), Some(_)) => {
                    format!("{problem}; to take the site down, run `wcdn sites suspend {host}`")
                        .into()
                }
                (Some(Operation::Block | Operation::ImportBlocks), None) => {
                    format!("{problem}; to take the site down, add it to walrus_sites.block").into()
                }
                _ => problem.into(),
            })
        });
        self.last_site = Some((host, site));
        let FoundFile { content, kept_path } = found?;
        Ok(Resolved { contents: vec![content], vault, is_by_host: true, kept_path })
    }

    /// Returns the vault that serves a URL, whatever its path.
    pub(super) async fn vault_of_host(
        &mut self,
        kind: HostKind,
        url: &Url,
    ) -> Result<Vault, ResolveError> {
        let store = &self.records.store;
        match kind {
            HostKind::S3(bucket) => Ok(self.find_bucket(bucket, url).await?.0),
            HostKind::Vault(id) => self.find_vault(&id).await,
            HostKind::Site(name) => {
                let settings = store.in_time(resolve_host(store, &name)).await?;
                self.find_site_vault(&settings.ok_or(UNKNOWN_SITE)?.id).await
            }
            HostKind::WalrusSite => {
                Err("is on a Walrus Site, which has no owner; add it to walrus_sites.block".into())
            }
            HostKind::Unused => Err(UNKNOWN_SITE.into()),
        }
    }

    async fn find_site_vault(&mut self, id: &str) -> Result<Vault, ResolveError> {
        match self.find_vault(id).await {
            Err(ResolveError::Url(_)) => Err(UNKNOWN_SITE.into()),
            found => found,
        }
    }

    async fn load_site(&mut self, name: &str) -> Result<LoadedSite, ResolveError> {
        let store = &self.records.store;
        let settings = store.in_time(resolve_host(store, name)).await?.ok_or(UNKNOWN_SITE)?;
        let vault = self.find_site_vault(&settings.id).await?;
        self.count_site()?;
        let purged = if self.is_purge() { PurgedFiles::Listed } else { PurgedFiles::Omitted };
        let route = settings.route.unwrap_or_default();
        let files = DeployFiles::load(store, &vault, &route, purged).await?;
        Ok(LoadedSite::Deployed((vault, files).into()))
    }

    /// Loads a Walrus Site. It belongs to no tenant, so a restricted key cannot use its URLs.
    async fn load_walrus_site(&mut self, host: &str) -> Result<LoadedSite, ResolveError> {
        let (store, sites) = (&self.records.store, &self.context.walrus_sites);
        let site = sites.find_host(host).await?.filter(|_| !self.caller.key.settings.is_bound());
        let id = site.ok_or(UNKNOWN_WALRUS_SITE)?.manifest_id;
        self.count_site()?;
        let read = store.in_time(store.walrus_site_manifest(&id));
        let mut manifest = store.in_turn(OwnerKey::NONE, read).await?.ok_or(UNKNOWN_WALRUS_SITE)?;
        manifest.glob_routing = sites.config().glob_routing;
        Ok(LoadedSite::Walrus((Router::new(&manifest), manifest).into()))
    }

    fn count_site(&mut self) -> Result<(), Refusal> {
        self.loaded_sites += 1;
        let problem = || format!("has URLs of more than {MAX_SITES} sites; split the request");
        if self.loaded_sites > MAX_SITES { Err(Refusal::invalid("ids", problem())) } else { Ok(()) }
    }

    /// Returns an object's current version, which S3 serves even before it is stored. The signature is not checked, because the API
    /// key authorizes the request.
    async fn resolve_object(
        &mut self,
        bucket: Option<String>,
        url: &Url,
    ) -> Result<Resolved, ResolveError> {
        let (store, (vault, key)) = (&self.records.store, self.find_bucket(bucket, url).await?);
        self.check_may_see_ids(&vault)?;
        let key = ObjectKey::parse(&key).map_err(|_| NOT_FOUND_MESSAGE)?;
        let object = store.in_time(store.find_object(&vault.id, &key)).await?;
        let version = object.and_then(|it| it.content).ok_or(NOT_FOUND_MESSAGE)?.version;
        let content = version.removal_target();
        Ok(Resolved {
            contents: Vec::from_iter(content),
            vault: Some(vault),
            is_by_host: true,
            kept_path: None,
        })
    }

    /// Returns the bucket and the key of an S3 URL.
    async fn find_bucket(
        &mut self,
        bucket: Option<String>,
        url: &Url,
    ) -> Result<(Vault, String), ResolveError> {
        let path = address::decoded_path(url)?;
        let (bucket, key) = match &bucket {
            Some(bucket) => (bucket.as_str(), path.as_str()),
            None => path.split_once('/').unwrap_or((&path, "")),
        };
        let id = VaultId::from_bucket_alias(bucket);
        Ok((self.find_vault(id.as_ref().map_or(bucket, VaultId::as_str)).await?, key.to_owned()))
    }
}
