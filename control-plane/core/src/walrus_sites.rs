//! Walrus Sites: reading them from Sui, keeping them current, and resolving them for edges.
//!
//! - `full_nodes`: the rate-limited pool of Sui full nodes
//! - `policy`: the allow list and the block list
//! - `read`: a consistent read of one site's fields
//! - `read_limits`: limits on concurrent reads
//! - `load`: resolving a name on the chain, and storing the result
//! - `lookup`: lookups by edges, and the loads that they trigger
//! - `plan`: which sites and names to read after a poll
//! - `poller`: the singleton job that polls for changes
//! - `freshness`: version checks for edges that find a blob missing
//! - `expiry`: the size and expiry of each site's blobs

mod error;
mod expiry;
mod freshness;
pub mod full_nodes;
mod load;
mod lookup;
pub mod ops;
mod plan;
mod policy;
mod poller;
mod read;
mod read_limits;

use std::{collections::BTreeSet, sync::Arc};

use futures_util::{FutureExt as _, StreamExt as _, stream};
use prometheus_client::registry::Registry;
use wcdn_config::{self as config, Config};
use wcdn_daemon::config::Problems;
use wcdn_proto::{ObjectId, pb::edge::v1::WalrusSiteProblem, walrus_site::WalrusSiteName};
use wcdn_store::{
    Store, StoreError, now_ms,
    walrus_sites::model::{Saved, StoredRoute, WalrusSite},
};

pub use self::error::SiteError;
pub(crate) use self::{expiry::EXPIRY_WARNING_MS, lookup::manifest_pages};
use self::{
    expiry::ExpiryJob,
    freshness::FreshnessChecks,
    full_nodes::{FullNodePool, Priority},
    load::Load,
    lookup::Discovery,
    policy::{AllowList, Policy},
    read_limits::ReadLimits,
};
use crate::{
    committee::CommitteeTracker,
    jobs::{Job, Jobs},
    origins::Monitor,
};

/// Number of sites that [`WalrusSites::refresh_all`] reads at once.
const MAX_CONCURRENT_REFRESHES: usize = 4;

/// The Walrus Sites of this network. Clones share their state.
#[derive(Debug, Clone)]
pub struct WalrusSites {
    config: Arc<config::WalrusSites>,
    /// The source of the scheme and port of URLs.
    sites_config: Arc<config::Sites>,
    policy: Arc<Policy>,
    /// `None` if the feature is disabled.
    chain: Option<Chain>,
    store: Store,
    discovery: Arc<Discovery>,
    checks: Arc<FreshnessChecks>,
    jobs: Jobs,
}

/// Where sites are read from.
#[derive(Debug, Clone)]
struct Chain {
    pool: FullNodePool,
    /// The original ID of the Walrus Sites package.
    package: ObjectId,
    limits: Arc<ReadLimits>,
}

impl WalrusSites {
    pub fn new(
        config: &Config,
        store: Store,
        registry: &mut Registry,
        jobs: &Jobs,
    ) -> Result<Self, Problems> {
        let settings = &config.walrus_sites;
        let chain = match settings.package(&config.walrus).filter(|_| settings.is_enabled()) {
            Some(package) => {
                Some(Chain { pool: FullNodePool::new(config)?, package, limits: Arc::default() })
            }
            None => None,
        };
        let sites = Self {
            config: Arc::new(settings.clone()),
            sites_config: Arc::new(config.sites.clone()),
            policy: Arc::new(Policy::new(&settings.allow, &settings.block)),
            chain,
            store,
            discovery: Arc::default(),
            checks: Arc::default(),
            jobs: jobs.clone(),
        };
        if let Some(pool) = sites.pool() {
            pool.register(registry);
        }
        Ok(sites)
    }

    /// Adds the jobs that keep the sites current. If the feature is disabled, removes the stored sites instead.
    pub fn add_jobs(
        &self,
        config: &Config,
        committees: &CommitteeTracker,
        health: &Monitor,
        jobs: &Jobs,
    ) {
        let store = self.store.clone();
        let Some(pool) = self.pool().cloned() else {
            jobs.add(Job::new("remove-walrus-sites", store, |it| poller::remove_all(it).boxed()));
            return;
        };
        pool.add_jobs(jobs);
        freshness::add_job(self, jobs);
        if store.is_shared() {
            // In a rolling restart, the previous process may have answered edges with an old configuration.
            jobs.add(Job::new("invalidate-walrus-sites", store.clone(), |store| {
                store.invalidate_walrus_sites(None).boxed()
            }));
        }
        let sites = self.clone();
        let staking = config.walrus.chain().map(|(_, id)| id);
        let expiry = ExpiryJob::new(store, pool, committees.clone(), health.clone(), staking);
        jobs.add_singleton("walrus-sites", move |fence, leased| {
            poller::add_jobs(&sites, fence, leased);
            expiry.add_to(leased);
        });
    }

    pub fn config(&self) -> &config::WalrusSites {
        &self.config
    }

    /// Returns the full node pool, or `None` if the feature is disabled.
    pub fn pool(&self) -> Option<&FullNodePool> {
        self.chain.as_ref().map(|chain| &chain.pool)
    }

    /// Returns the URL of a name under `walrus_sites.domain`; empty if the feature is disabled.
    pub fn url(&self, name: &WalrusSiteName) -> String {
        let config::Sites { url_scheme, url_port, .. } = &*self.sites_config;
        let (subdomain, domain) = (name.subdomain(), &self.config.domain);
        match (domain.is_empty(), url_port) {
            (true, _) => String::new(),
            (false, 0) => format!("{url_scheme}://{subdomain}.{domain}/"),
            (false, port) => format!("{url_scheme}://{subdomain}.{domain}:{port}/"),
        }
    }

    /// Returns the URL with a site's ID, or with its SuiNS name if the allow list permits only that.
    pub fn site_url(&self, site: &WalrusSite) -> String {
        let by_id = WalrusSiteName::Object(site.id);
        let names = site.suins_names.iter().cloned().map(WalrusSiteName::SuiNs);
        let mut candidates = [by_id.clone()].into_iter().chain(names);
        let served =
            candidates.find(|name| self.policy.permits(name, &[site.id], AllowList::Apply));
        self.url(&served.unwrap_or(by_id))
    }

    /// Returns the site that a name resolves to, and reads it from Sui if it is not stored.
    pub async fn resolve(&self, name: &WalrusSiteName) -> Result<WalrusSite, SiteError> {
        self.find_or_load(name, self.allow_list_for_operator(name).await?).await
    }

    /// Like [`Self::resolve`], for the target of a custom domain. Only the block list applies.
    pub async fn resolve_for_domain(&self, id: ObjectId) -> Result<WalrusSite, SiteError> {
        self.find_or_load(&WalrusSiteName::Object(id), AllowList::Ignore).await
    }

    /// Reads a name and its site from Sui now. Returns the site that is served afterwards, which is the previous
    /// version if the new one is too large or the full node is behind.
    pub async fn refresh(&self, name: &WalrusSiteName) -> Result<WalrusSite, SiteError> {
        let allow_list = self.allow_list_for_operator(name).await?;
        let load = Load { rereads_site: true, ..Load::for_operator(name.clone(), allow_list) };
        let loaded = self.load(&load).await;
        self.forget_problems();
        match (self.find(name, allow_list).await?, loaded) {
            (Some(site), Ok(_) | Err(SiteError::Problem(_))) => Ok(site),
            (None, Ok(_)) => Err(SiteError::lagging_node()),
            (_, Err(error)) => Err(error),
        }
    }

    /// Polls all stored sites and names, and reads the changed ones at once. Returns the sites that changed.
    ///
    /// # Errors
    /// The first chain or database error. The other sites are still refreshed.
    pub async fn refresh_all(&self) -> Result<Vec<WalrusSite>, SiteError> {
        self.forget_problems();
        if self.store.in_time(self.store.list_walrus_sites("", 1)).await?.is_empty() {
            return Ok(Vec::new());
        }
        self.chain()?.pool.catch_up(Priority::Sync).await?;
        let loads = poller::poll(self, Priority::Sync, None).await?.changed(now_ms());
        let refresh = |load: Load| async move {
            match self.load(&load).await {
                Ok(Saved::Changed) => self.find(&load.name, load.allow_list).await,
                Ok(_) | Err(SiteError::Problem(_)) => Ok(None),
                Err(error) => Err(error),
            }
        };
        let results = stream::iter(loads).map(refresh).buffer_unordered(MAX_CONCURRENT_REFRESHES);
        let results: Vec<_> = results.collect().await;
        let mut changed: Vec<WalrusSite> =
            results.into_iter().filter_map(Result::transpose).collect::<Result<_, _>>()?;
        changed.sort_by_key(|site| site.id);
        changed.dedup_by_key(|site| site.id);
        Ok(changed)
    }

    /// Returns the IDs of the sites that are on the allow list or have a custom domain.
    pub async fn pinned_sites(&self) -> Result<BTreeSet<ObjectId>, StoreError> {
        if self.chain.is_none() {
            return Ok(BTreeSet::new());
        }
        self.store.in_time(self.store.pinned_walrus_sites(&self.config.allow)).await
    }

    /// Returns the stored site of a lowercase host name or custom domain, without a chain call.
    pub async fn find_host(&self, host: &str) -> Result<Option<WalrusSite>, StoreError> {
        if self.chain.is_none() || host.contains('\0') {
            return Ok(None);
        }
        let store = &self.store;
        let subdomain = host.strip_suffix(&self.config.domain).and_then(|it| it.strip_suffix('.'));
        let name = match subdomain {
            Some(subdomain) => WalrusSiteName::from_subdomain(subdomain),
            None => {
                store.in_time(store.walrus_site_of_host(host)).await?.map(WalrusSiteName::Object)
            }
        };
        let Some(name) = name else { return Ok(None) };
        let Some(route) = store.in_time(store.walrus_site_route(&name)).await? else {
            return Ok(None);
        };
        store.in_time(store.walrus_site(&route.site)).await
    }

    fn chain(&self) -> Result<&Chain, SiteError> {
        self.chain.as_ref().ok_or(SiteError::Disabled)
    }

    /// Lets operators refer to a pinned site by its ID, even if the allow list has only its SuiNS name.
    async fn allow_list_for_operator(&self, name: &WalrusSiteName) -> Result<AllowList, SiteError> {
        match name {
            WalrusSiteName::Object(id)
                if !self.config.allow.is_empty() && self.pinned_sites().await?.contains(id) =>
            {
                Ok(AllowList::Ignore)
            }
            _ => Ok(AllowList::Apply),
        }
    }

    async fn find_or_load(
        &self,
        name: &WalrusSiteName,
        allow_list: AllowList,
    ) -> Result<WalrusSite, SiteError> {
        if let Some(site) = self.find(name, allow_list).await? {
            return Ok(site);
        }
        self.load(&Load::for_operator(name.clone(), allow_list)).await?;
        self.find(name, allow_list).await?.ok_or_else(SiteError::lagging_node)
    }

    async fn find(
        &self,
        name: &WalrusSiteName,
        allow_list: AllowList,
    ) -> Result<Option<WalrusSite>, SiteError> {
        let Some(route) = self.find_route(name, allow_list).await? else { return Ok(None) };
        Ok(self.store.in_time(self.store.walrus_site(&route.site)).await?)
    }

    /// Returns the stored route of a name, or an error if the policy excludes it.
    async fn find_route(
        &self,
        name: &WalrusSiteName,
        allow_list: AllowList,
    ) -> Result<Option<StoredRoute>, SiteError> {
        const NOT_ALLOWED: SiteError = SiteError::Problem(WalrusSiteProblem::NotAllowed);
        self.chain()?;
        if !self.policy.may_permit(name, allow_list) {
            return Err(NOT_ALLOWED);
        }
        let Some(route) =
            self.store.in_time(self.store.for_edges().walrus_site_route(name)).await?
        else {
            return Ok(None);
        };
        let objects = [&route.pointers[..], &[route.site]].concat();
        if self.policy.permits(name, &objects, allow_list) {
            Ok(Some(route))
        } else {
            Err(NOT_ALLOWED)
        }
    }
}
