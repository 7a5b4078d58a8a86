//! Lookups by edges, and the background loads that they trigger.

use std::{collections::HashMap, error::Error, mem, time::Duration};

use moka::{policy::EvictionPolicy, sync::Cache};
use parking_lot::Mutex;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};
use wcdn_proto::{
    ObjectId,
    pb::edge::v1::{self as edge, WalrusSiteManifest, WalrusSiteProblem as Problem},
    site,
    walrus_site::{self, WalrusSiteName},
};
use wcdn_store::{
    StoreError, now_ms,
    walrus_sites::model::{GLOB_ROUTING_SUFFIX, StoredRoute},
};

use super::{
    WalrusSites, error::SiteError, full_nodes::Priority, load::Load, policy::AllowList,
    read::field_len,
};

/// How long a lookup waits for a load before it tells the edge to repeat the lookup.
const LOAD_WAIT: Duration = Duration::from_secs(1);

/// The same for a custom domain. Edges use a shorter timeout for these lookups.
const DOMAIN_LOAD_WAIT: Duration = Duration::from_millis(250);

/// Maximum number of concurrent loads that lookups start. Pinned names may use twice as many.
const MAX_LOADS: usize = 32;

const MAX_CACHED_PROBLEMS: u64 = 10_000;

/// Minimum interval between writes of a site's last lookup time.
const TOUCH_INTERVAL_MS: u64 = 60_000;

/// A page of a manifest ends once its resources reach this size.
const PAGE_BYTES: usize = 512 << 10;

type Key = (WalrusSiteName, AllowList);

/// The result of a load; `None` while it runs.
type Progress = watch::Receiver<Option<Result<(), Problem>>>;

/// Running loads and recent problems of names that are not stored.
#[derive(Debug)]
pub(super) struct Discovery {
    loads: Mutex<HashMap<Key, Progress>>,
    /// Problems, with the time at which they expire.
    problems: Cache<Key, (Problem, Instant)>,
}

impl Default for Discovery {
    fn default() -> Self {
        let problems = Cache::builder()
            .max_capacity(MAX_CACHED_PROBLEMS)
            .eviction_policy(EvictionPolicy::lru());
        Self { loads: Mutex::default(), problems: problems.build() }
    }
}

impl WalrusSites {
    pub(super) fn forget_problems(&self) {
        self.discovery.problems.invalidate_all();
        if let Some(chain) = &self.chain {
            chain.limits.oversized.invalidate_all();
        }
    }

    /// Resolves the vault name in an edge's lookup. Returns `None` if it is not a Walrus Site's subdomain or custom domain.
    pub(crate) async fn lookup(
        &self,
        vault: &str,
    ) -> Result<Option<Result<edge::NamedVault, Problem>>, StoreError> {
        let Some(key) = self.parse_lookup_name(vault).await? else {
            return Ok(
                walrus_site::subdomain_of_lookup_name(vault).map(|_| Err(Problem::NameNotFound))
            );
        };
        match self.find_or_discover(key).await {
            Ok(route) => Ok(Some(Ok(self.named_vault(route)))),
            Err(SiteError::Store(error)) => Err(error),
            Err(error) => Ok(Some(Err(problem_for_edges(&error)))),
        }
    }

    /// Returns the routes of stored sites by lookup name: those of `names`, or all. Does not count as a use.
    pub(crate) async fn stored_routes(
        &self,
        names: Option<&[String]>,
    ) -> Result<Vec<(String, edge::NamedVault)>, StoreError> {
        let names = match names {
            _ if self.chain.is_none() => Vec::new(),
            Some(names) => names.to_vec(),
            None => self.store.in_time(self.stored_lookup_names()).await?,
        };
        let mut routes = Vec::new();
        for name in names {
            let Some((site, allow_list)) = self.parse_lookup_name(&name).await? else { continue };
            match self.find_route(&site, allow_list).await {
                Ok(Some(route)) => routes.push((name, self.named_vault(route))),
                Err(SiteError::Store(error)) => return Err(error),
                Ok(None) | Err(_) => {}
            }
        }
        Ok(routes)
    }

    async fn stored_lookup_names(&self) -> Result<Vec<String>, StoreError> {
        let hosts = self.store.verified_hosts().await?;
        let (sites, mappings) = self.store.watched_walrus_sites().await?;
        let domains =
            hosts.iter().filter(|it| it.walrus_site).map(|it| site::lookup_name(&it.host));
        let objects = sites.iter().map(|site| WalrusSiteName::Object(site.id));
        let names = objects.chain(mappings.into_iter().map(|mapping| mapping.name));
        Ok(domains.chain(names.map(|name| walrus_site::lookup_name(&name.subdomain()))).collect())
    }

    async fn parse_lookup_name(&self, name: &str) -> Result<Option<Key>, StoreError> {
        if let Some(subdomain) = walrus_site::subdomain_of_lookup_name(name) {
            return Ok(
                WalrusSiteName::from_subdomain(subdomain).map(|name| (name, AllowList::Apply))
            );
        }
        let Some(host) = name.strip_prefix('/').filter(|host| host.contains('.')) else {
            return Ok(None);
        };
        let id = self.store.in_time(self.store.for_edges().walrus_site_of_host(host)).await?;
        Ok(id.map(|id| (WalrusSiteName::Object(id), AllowList::Ignore)))
    }

    async fn find_or_discover(&self, key: Key) -> Result<StoredRoute, SiteError> {
        if let Some(route) = self.find_route(&key.0, key.1).await? {
            if now_ms().saturating_sub(route.used_at_ms) >= TOUCH_INTERVAL_MS {
                self.touch(route.site);
            }
            return Ok(route);
        }
        let mut progress = self.start_or_join_load(&key).map_err(SiteError::Problem)?;
        let finished = async { progress.wait_for(Option::is_some).await.ok().and_then(|it| *it) };
        let wait = if key.1 == AllowList::Ignore { DOMAIN_LOAD_WAIT } else { LOAD_WAIT };
        let result = timeout(wait, finished).await.unwrap_or(Some(Err(Problem::Loading)));
        result.unwrap_or(Err(Problem::Unavailable)).map_err(SiteError::Problem)?;
        // The load may have started before this lookup, whose response must be as new as its log position.
        self.find_route(&key.0, key.1).await?.ok_or_else(SiteError::lagging_node)
    }

    fn start_or_join_load(&self, key: &Key) -> Result<Progress, Problem> {
        let pool = self.pool().ok_or(Problem::NotAllowed)?;
        let mut loads = self.discovery.loads.lock();
        if let Some((problem, expires_at)) = self.discovery.problems.get(key)
            && Instant::now() < expires_at
        {
            return Err(problem);
        }
        // A load whose task has panicked must not occupy a slot.
        loads.retain(|_, progress| progress.has_changed().is_ok());
        if let Some(progress) = loads.get(key) {
            return Ok(progress.clone());
        }
        let is_admitted = match self.policy.is_pinned(&key.0, key.1) {
            true => loads.len() < 2 * MAX_LOADS,
            false => loads.len() < MAX_LOADS && pool.admit_discovery(),
        };
        if !is_admitted {
            return Err(Problem::Unavailable);
        }
        let (sender, progress) = watch::channel(None);
        loads.insert(key.clone(), progress.clone());
        let (sites, key) = (self.clone(), key.clone());
        self.jobs.spawn_for_request(async move {
            let result = sites.discover(&key).await;
            if let Err(problem) = result {
                let expires_at = Instant::now() + problem_ttl(problem);
                sites.discovery.problems.insert(key.clone(), (problem, expires_at));
            }
            sites.discovery.loads.lock().remove(&key);
            sender.send_replace(Some(result));
        });
        Ok(progress)
    }

    async fn discover(&self, (name, allow_list): &Key) -> Result<(), Problem> {
        let load = Load::new(name.clone(), *allow_list, Priority::Discovery);
        let Err(error) = self.load(&load).await else { return Ok(()) };
        match &error {
            SiteError::Store(error) => {
                tracing::warn!(%name, error = error as &dyn Error, "cannot store a Walrus Site");
            }
            error => tracing::debug!(%name, %error, "cannot load a Walrus Site"),
        }
        Err(problem_for_edges(&error))
    }

    /// Records a lookup in the background.
    fn touch(&self, site: ObjectId) {
        let store = self.store.clone();
        self.jobs.spawn_for_request(async move {
            if let Err(error) = store.touch_walrus_site(&site, now_ms()).await {
                let error = &error as &dyn Error;
                tracing::warn!(%site, error, "cannot record the lookup of a Walrus Site");
            }
        });
    }

    fn named_vault(&self, route: StoredRoute) -> edge::NamedVault {
        let suffix = if self.config.glob_routing { GLOB_ROUTING_SUFFIX } else { "" };
        let walrus_manifest = route.manifest_id + suffix;
        edge::NamedVault {
            id: route.site.to_string(),
            access: edge::Access::Public.into(),
            max_age_s: 0,
            site: true,
            link_keys: Vec::new(),
            compress: true,
            route: Some(edge::SiteRoute { walrus_manifest, ..Default::default() }),
            ..Default::default()
        }
    }
}

/// Splits a manifest into messages. The first has everything except the resources.
pub(crate) fn manifest_pages(mut manifest: WalrusSiteManifest) -> Vec<edge::GetManifestResponse> {
    let resources = mem::take(&mut manifest.resources);
    let (mut parts, mut bytes) = (vec![manifest], PAGE_BYTES);
    for resource in resources {
        if bytes >= PAGE_BYTES {
            parts.push(WalrusSiteManifest::default());
            bytes = 0;
        }
        bytes += field_len(&resource);
        parts.last_mut().expect("there is a first part").resources.push(resource);
    }
    let page = |part| edge::GetManifestResponse { walrus_site: Some(part), ..Default::default() };
    parts.into_iter().map(page).collect()
}

fn problem_for_edges(error: &SiteError) -> Problem {
    match error {
        SiteError::Disabled => Problem::NotAllowed,
        SiteError::Problem(problem) => *problem,
        SiteError::Chain(_) | SiteError::Store(_) => Problem::Unavailable,
    }
}

fn problem_ttl(problem: Problem) -> Duration {
    Duration::from_secs(match problem {
        Problem::Unavailable => 1,
        _ => 30,
    })
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;

    #[test]
    fn pages_are_small_and_add_up_to_the_manifest() {
        let resource =
            |n| edge::WalrusResource { path: format!("/{n:02000}"), ..Default::default() };
        let rules = WalrusSiteManifest {
            version: 7,
            routes: vec![edge::WalrusRoute { pattern: "/*".into(), target: "/a".into() }],
            glob_routing: true,
            ..Default::default()
        };
        let resources: Vec<_> = (0..1_000).map(resource).collect();
        let pages =
            manifest_pages(WalrusSiteManifest { resources: resources.clone(), ..rules.clone() });
        assert_eq!((pages.len(), pages[0].walrus_site.as_ref()), (5, Some(&rules)));
        assert!(pages.iter().all(|page| page.encoded_len() < PAGE_BYTES + 4_096));
        let sent: Vec<_> =
            pages.into_iter().flat_map(|it| it.walrus_site.unwrap().resources).collect();
        assert_eq!(sent, resources);
    }
}
