//! Resolving a name on the chain, and storing the result.

use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::{task::spawn_blocking, time::timeout};
use wcdn_proto::{
    ObjectId,
    pb::edge::v1::{WalrusSiteManifest, WalrusSiteProblem as Problem},
    walrus_site::WalrusSiteName,
};
use wcdn_site::walrus::Router;
use wcdn_store::{
    StoreError,
    jobs::FencingToken,
    now_ms,
    walrus_sites::model::{
        Capacity, Dependencies, Dependency, EncodedManifest, NameMapping, Saved, SiteVersion,
    },
};
use wcdn_walrus::sites::{NameLookup, ObjectKind, Observed};

use super::{
    WalrusSites,
    error::SiteError,
    full_nodes::{PoolError, Priority},
    policy::AllowList,
    read::{Fields, ReadError},
    read_limits::{Permit, Scope},
};

/// Maximum number of pointer objects between a name and its site, as in the reference portal.
const MAX_POINTERS: usize = 2;

/// Number of attempts to get a consistent read.
const MAX_ATTEMPTS: usize = 3;

const LOAD_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// Maximum total size of the current manifests.
const MAX_STORED_MANIFEST_BYTES: u64 = 1 << 30;

/// The limit on all names if `max_sites` is very low.
const MIN_NAMES: u64 = 8;

/// The limit on all names, as a multiple of `max_sites`. Each name adds up to three objects to every poll.
const AVERAGE_NAMES_PER_SITE: u64 = 2;

/// A request to read a name from the chain.
#[derive(Debug, Clone)]
pub(super) struct Load {
    pub(super) name: WalrusSiteName,
    pub(super) allow_list: AllowList,
    pub(super) priority: Priority,
    /// Whether to read the site even if it is stored.
    pub(super) rereads_site: bool,
    /// Whether the result must include every transaction that finished before the load. That takes more calls.
    pub(super) needs_latest: bool,
    /// The version that has stopped changing. If it is set, no other version is read.
    pub(super) settled_version: Option<u64>,
    /// Whether the field index has had time to reach `settled_version`, so that no second read is needed.
    pub(super) is_indexed: bool,
    /// The name's SuiNS record, as a poll has just seen it.
    pub(super) polled_record: Option<Observed<Dependency>>,
    pub(super) fence: Option<FencingToken>,
}

/// One attempt to resolve a name, with what it has found so far.
struct Attempt<'a> {
    sites: &'a WalrusSites,
    load: &'a Load,
    dependencies: Dependencies,
    expires_at_ms: Option<u64>,
    /// The oldest checkpoint that a response may have.
    since: Option<u64>,
    /// The checkpoint of the first response.
    checkpoint: Option<u64>,
    /// Permits that are held until the result is stored.
    site_permit: Option<Permit>,
    large_read_permit: Option<Permit>,
}

/// Why an attempt found no site.
enum Failure {
    /// The site changed during the read. Another attempt may succeed.
    Changed,
    /// The site does not have the settled version.
    Unsettled,
    /// The name does not lead to a site that is served.
    Name(Problem),
    /// The object at the end of the name is not a site.
    Object(Observed<ObjectId>, Problem),
    TooLarge {
        id: ObjectId,
        version: u64,
    },
    Error(SiteError),
}

impl Load {
    pub(super) fn new(name: WalrusSiteName, allow_list: AllowList, priority: Priority) -> Self {
        Self {
            name,
            allow_list,
            priority,
            rereads_site: false,
            needs_latest: false,
            settled_version: None,
            is_indexed: false,
            polled_record: None,
            fence: None,
        }
    }

    /// Creates the load for an operator's request, which often follows a transaction immediately.
    pub(super) fn for_operator(name: WalrusSiteName, allow_list: AllowList) -> Self {
        Self { needs_latest: true, ..Self::new(name, allow_list, Priority::Sync) }
    }
}

impl WalrusSites {
    /// Reads a name from the chain and stores it with its site. If the name no longer leads to a site, removes it.
    ///
    /// # Cancel safety
    /// A canceled load has stored all of its result or nothing.
    pub(super) fn load<'a>(&'a self, load: &'a Load) -> BoxFuture<'a, Result<Saved, SiteError>> {
        Box::pin(async move {
            if self.chain.is_some() && !self.policy.may_permit(&load.name, load.allow_list) {
                return Err(SiteError::Problem(Problem::NotAllowed));
            }
            let timed_out = |_| Err(SiteError::unavailable("reading the site timed out"));
            timeout(LOAD_TIMEOUT, self.load_with_retries(load)).await.unwrap_or_else(timed_out)
        })
    }

    async fn load_with_retries(&self, load: &Load) -> Result<Saved, SiteError> {
        let (store, fence, pool) = (&self.store, load.fence, &self.chain()?.pool);
        if load.needs_latest {
            pool.catch_up(load.priority).await?;
        }
        // The polled version of the record is stored with the name, so the name must not be read from an older state.
        let polled_at = load.polled_record.as_ref().and_then(|record| record.checkpoint);
        for _ in 0..MAX_ATTEMPTS {
            let dependencies = Dependencies::default();
            let mut attempt = Attempt {
                sites: self,
                load,
                dependencies,
                expires_at_ms: None,
                since: pool.known_checkpoint().max(polled_at),
                checkpoint: None,
                site_permit: None,
                large_read_permit: None,
            };
            let problem = match Box::pin(attempt.resolve()).await {
                Ok((id, site)) => return Ok(attempt.save(id, site).await?),
                Err(Failure::Changed) => continue,
                Err(Failure::Unsettled) => return Ok(Saved::Stale),
                Err(Failure::Error(error)) => return Err(error),
                Err(Failure::Name(problem)) => problem,
                Err(Failure::Object(Observed { value: id, checkpoint }, problem)) => {
                    if self.is_stored_site(id).await? {
                        store.remove_walrus_site(&id, checkpoint, fence, now_ms()).await?;
                    }
                    problem
                }
                Err(Failure::TooLarge { id, version }) if self.is_stored_site(id).await? => {
                    let error = SiteError::Problem(Problem::TooLarge);
                    let text = format!("version {version} is not served because {error}");
                    store.reject_walrus_site_version(&id, version, &text, fence).await?;
                    // The name keeps leading to the stored version.
                    attempt.save(id, None).await?;
                    return Err(error);
                }
                Err(Failure::TooLarge { id, .. }) => {
                    self.chain()?.limits.oversized.insert(id, ());
                    Problem::TooLarge
                }
            };
            attempt.remove_name().await?;
            return Err(SiteError::Problem(problem));
        }
        Err(SiteError::unavailable("the site kept changing while it was being read"))
    }

    pub(super) fn capacity(&self) -> Capacity<'_> {
        let sites = u64::from(self.config.max_sites);
        Capacity {
            sites,
            manifest_bytes: MAX_STORED_MANIFEST_BYTES,
            names: (sites * AVERAGE_NAMES_PER_SITE).max(MIN_NAMES),
            allow: &self.config.allow,
        }
    }

    async fn is_stored_site(&self, id: ObjectId) -> Result<bool, StoreError> {
        let name = WalrusSiteName::Object(id);
        let route = self.store.in_time(self.store.walrus_site_route(&name)).await?;
        Ok(route.is_some_and(|route| route.site == id))
    }
}

impl Attempt<'_> {
    /// Follows the name to its site. Returns the site's ID, and its content unless the stored site is used.
    async fn resolve(&mut self) -> Result<(ObjectId, Option<SiteVersion>), Failure> {
        let (sites, load) = (self.sites, self.load);
        let chain = sites.chain()?;
        let mut id = match &load.name {
            WalrusSiteName::Object(id) => *id,
            WalrusSiteName::SuiNs(name) => self.lookup_name(name).await?,
        };
        loop {
            if sites.policy.blocks(&WalrusSiteName::Object(id)) {
                return Err(Failure::Name(Problem::NotAllowed));
            }
            if !load.rereads_site && self.wait_for_other_reads(id).await? {
                return Ok((id, None));
            }
            // A replica behind the one that resolved the name may not know the object yet.
            let since = self.since.max(self.checkpoint);
            let Observed { value, checkpoint } = chain.object(load.priority, since, id).await?;
            self.checkpoint = self.checkpoint.or(checkpoint);
            let no_site = |problem| Failure::Object(Observed { value: id, checkpoint }, problem);
            let object = value.ok_or_else(|| no_site(Problem::ObjectNotFound))?;
            let (version, pointers) = (object.version, &mut self.dependencies.pointers);
            let name = match object.kind {
                ObjectKind::Site { name } => name,
                ObjectKind::Pointer(target) if pointers.len() < MAX_POINTERS => {
                    pointers.push(Dependency { id, version: Some(version) });
                    id = target;
                    continue;
                }
                ObjectKind::Pointer(_) | ObjectKind::Other => {
                    return Err(no_site(Problem::NotASite));
                }
            };
            // The settled version is that of the name's own object.
            let settled_version = load.settled_version.filter(|_| pointers.is_empty());
            if settled_version.is_some_and(|settled| settled != version) {
                return Err(Failure::Unsettled);
            }
            self.check_policy(id)?;
            let fields = chain.fields(
                load.priority,
                id,
                Observed { value: version, checkpoint },
                &mut self.large_read_permit,
            );
            let Observed { value: fields, checkpoint } =
                fields.await.map_err(|error| match error {
                    ReadError::Changed => Failure::Changed,
                    ReadError::TooLarge => Failure::TooLarge { id, version },
                    ReadError::Chain(error) => error.into(),
                })?;
            let glob_routing = sites.config.glob_routing;
            let encoded = spawn_blocking(move || encode(fields, id, version, glob_routing)).await;
            let (manifest, ignored_entries) =
                encoded.map_err(|_| SiteError::unavailable("the manifest cannot be encoded"))?;
            let site = SiteVersion {
                id,
                name,
                owner: object.owner,
                version,
                checkpoint,
                is_settled: settled_version.is_some() && load.is_indexed,
                manifest,
                ignored_entries,
            };
            return Ok((id, Some(site)));
        }
    }

    /// Waits for loads of the same object under other names. Returns whether it is a stored site.
    async fn wait_for_other_reads(&mut self, id: ObjectId) -> Result<bool, Failure> {
        let limits = &self.sites.chain()?.limits;
        // Holding the permit of a pointer while waiting would deadlock on a cycle of pointers.
        self.site_permit = None;
        self.site_permit = Some(limits.acquire(Scope::Site(id)).await);
        if self.sites.is_stored_site(id).await.map_err(SiteError::from)? {
            return self.check_policy(id).map(|()| true);
        }
        if limits.oversized.contains_key(&id) {
            self.check_policy(id)?;
            return Err(Failure::Name(Problem::TooLarge));
        }
        Ok(false)
    }

    /// Returns the object that a SuiNS name links to.
    async fn lookup_name(&mut self, name: &str) -> Result<ObjectId, Failure> {
        let pool = &self.sites.chain()?.pool;
        let lookup = pool.call_since(self.load.priority, self.since, |node| async move {
            node.lookup_name(name).await
        });
        let Observed { value, checkpoint } = lookup.await?;
        self.checkpoint = checkpoint;
        let polled = self.load.polled_record.as_ref();
        let record = match value {
            NameLookup::NotFound => return Err(Failure::Name(Problem::NameNotFound)),
            NameLookup::Expired => return Err(Failure::Name(Problem::NameExpired)),
            NameLookup::Found(record) => record,
        };
        let polled = polled.map(|polled| polled.value).filter(|it| Some(it.id) == record.id);
        self.dependencies.record = polled.or(record.id.map(|id| Dependency { id, version: None }));
        self.expires_at_ms = record.expires_at_ms;
        record.site.ok_or(Failure::Name(Problem::NameWithoutSite))
    }

    fn check_policy(&self, site: ObjectId) -> Result<(), Failure> {
        let mut objects = self.dependencies.pointer_ids();
        objects.push(site);
        let is_permitted =
            self.sites.policy.permits(&self.load.name, &objects, self.load.allow_list);
        if is_permitted { Ok(()) } else { Err(Failure::Name(Problem::NotAllowed)) }
    }

    async fn save(self, id: ObjectId, site: Option<SiteVersion>) -> Result<Saved, StoreError> {
        let (store, capacity, now_ms) = (&self.sites.store, self.sites.capacity(), now_ms());
        let name = (self.load.name != WalrusSiteName::Object(id)).then(|| NameMapping {
            name: self.load.name.clone(),
            site: id,
            dependencies: self.dependencies,
            checkpoint: self.checkpoint,
            expires_at_ms: self.expires_at_ms,
            checked_at_ms: now_ms,
        });
        let fence = self.load.fence;
        store.save_walrus_site(site.as_ref(), name.as_ref(), capacity, fence, now_ms).await
    }

    /// Removes the name if it is stored. Unknown names, which anyone can request, cause no write.
    async fn remove_name(self) -> Result<(), StoreError> {
        let (store, Load { name, fence, .. }) = (&self.sites.store, self.load);
        let Some(route) = store.in_time(store.walrus_site_route(name)).await? else {
            return Ok(());
        };
        if *name != WalrusSiteName::Object(route.site) {
            store.remove_walrus_site_name(name, self.checkpoint, *fence, now_ms()).await?;
        } else if !self.dependencies.pointers.is_empty() {
            // The site has become a pointer that leads nowhere.
            store.remove_walrus_site(&route.site, self.checkpoint, *fence, now_ms()).await?;
        }
        Ok(())
    }
}

impl From<SiteError> for Failure {
    fn from(error: SiteError) -> Self {
        Self::Error(error)
    }
}

impl From<PoolError> for Failure {
    fn from(error: PoolError) -> Self {
        Self::Error(error.into())
    }
}

/// Returns the stored form of a site's manifest, and the number of entries that edges ignore.
fn encode(
    fields: Fields,
    id: ObjectId,
    version: u64,
    glob_routing: bool,
) -> (EncodedManifest, u32) {
    let (manifest, ignored) = fields.into_manifest(id, version);
    let encoded = EncodedManifest::new(&manifest);
    let router = Router::new(&WalrusSiteManifest { glob_routing, ..manifest });
    (encoded, u32::try_from(ignored.saturating_add(router.ignored_count())).unwrap_or(u32::MAX))
}
