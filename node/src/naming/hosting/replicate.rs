//! Loads the route and manifests of every site in the background, so that sites survive a control plane outage.

use std::{
    collections::{HashMap, HashSet},
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use rand::seq::SliceRandom as _;
use tokio::{
    sync::Notify,
    task::spawn_blocking,
    time::{Instant, timeout},
};
use wcdn_types::{
    Backoff, Jitter, Position,
    pb::edge::v1::{ListRoutesRequest, PeerManifestLoad},
    site::{MAX_ROUTE_NAMES, manifest_delta::MAX_BATCH},
};

use super::{
    CallError, Hosting,
    manifests::{Batch, Outcome, Prefetch},
    transfer::CopiedRoutes,
};
use crate::{
    names::{NameCache, RouteWork, VaultSettings},
    replication::{Progress, Replica, Schedule, SyncError},
};

/// Interval between passes while no work is queued, and between retries of skipped manifests.
const IDLE_INTERVAL: Duration = Duration::from_secs(60);

const BACKOFF: Backoff =
    Backoff::new(Duration::from_millis(100), IDLE_INTERVAL).with_jitter(Jitter::Half);

/// Time for which a control plane waits for the manifests of the next deploy.
const PREPARE_TIMEOUT: Duration = Duration::from_secs(10);

const CONCURRENT_BATCHES: usize = 4;

/// Disk space that one request from a peer may fill.
const MAX_PEER_BATCH_BYTES: u64 = 256 << 20;

/// Number of queued host names above which a pass is a bulk load.
const BULK_NAMES: usize = 64;

/// Number of batches with a failure that end a pass. A few broken sites must not block the others.
const MAX_FAILURES: usize = 16;

/// Number of host names whose manifests may fail, and the number of passes after which the other sites count as loaded.
const MAX_BROKEN_ROUTES: usize = 16;
const MAX_FAILED_PASSES: u32 = 3;

/// Disk space for the manifests of Walrus Sites, which anyone can publish.
const MAX_WALRUS_BYTES: u64 = 256 << 20;

impl Hosting {
    /// Loads the manifests of a deploy that is about to go live.
    pub(crate) async fn prepare_deploy(&self, manifests: &[String]) {
        let Ok(api) = self.api() else { return };
        let mut batch = Batch::new(&self.manifests, api, Prefetch::Few);
        // The list includes a manifest of the live deploy.
        batch.related = manifests;
        let outcomes = timeout(PREPARE_TIMEOUT, Box::pin(batch.run(manifests))).await;
        if let Some(error) = outcomes.unwrap_or_default().into_values().find_map(Result::err) {
            tracing::warn!(?manifests, %error, "cannot load the manifests of the next deploy");
        }
    }

    /// Downloads manifests to disk, from where a peer then copies them. It never contacts another peer.
    pub(crate) async fn load_for_peer(&self, request: PeerManifestLoad) {
        if !self.store.is_enabled() || request.manifests.len() > MAX_BATCH {
            return;
        }
        let Ok(api) = self.api() else { return };
        // The peer's timeout cancels this wait.
        let Ok(_permit) = self.manifests.peer_slots.acquire().await else { return };
        let space = AtomicU64::new(MAX_PEER_BATCH_BYTES);
        let mut batch = Batch::new(&self.manifests, api, Prefetch::Bulk);
        batch.related = &request.related;
        batch.space = Some(&space);
        batch.download_once(&request.manifests).await;
    }

    /// Returns the reason that this edge could not serve every site without a control plane, if there is one.
    pub(crate) fn readiness_problem(&self, names: &NameCache) -> Option<&'static str> {
        if self.has_synced_hosts() && self.hosts.load().is_empty() {
            None
        } else if !names.has_loaded_sites() {
            Some("not ready for sites: the edge has not loaded them from a control plane yet")
        } else if names.is_route_table_full() {
            Some("not ready for all sites: their routes do not fit in memory; raise sites.memory")
        } else {
            *self.replication_problem.lock()
        }
    }

    /// Loads manifests in concurrent batches, until they have used up `space` bytes. After many failures, the remaining
    /// IDs get no outcome.
    pub(super) async fn prefetch(
        &self,
        mut ids: Vec<String>,
        mode: Prefetch,
        space: Option<&AtomicU64>,
    ) -> HashMap<String, Outcome> {
        let mut outcomes: HashMap<String, Outcome> = HashMap::new();
        let Ok(api) = self.api() else { return outcomes };
        ids.sort_unstable();
        ids.dedup();
        // A manifest that stalls its batch must not block the same sites in every pass.
        ids.shuffle(&mut rand::rng());
        let mut queue = ids.chunks(ids.len().div_ceil(CONCURRENT_BATCHES).clamp(1, MAX_BATCH));
        let mut running = FuturesUnordered::new();
        let mut failures = 0;
        loop {
            while failures < MAX_FAILURES
                && running.len() < CONCURRENT_BATCHES
                && let Some(ids) = queue.next()
            {
                let mut batch = Batch::new(&self.manifests, api, mode);
                batch.space = space;
                running.push(batch.run(ids));
            }
            let Some(finished) = running.next().await else { break };
            failures += usize::from(finished.values().any(Result::is_err));
            outcomes.extend(finished);
        }
        if mode == Prefetch::Bulk && outcomes.values().any(Result::is_ok) {
            let store = self.store.clone();
            if let Ok(Err(error)) = spawn_blocking(move || store.sync_all()).await {
                outcomes.values_mut().for_each(|outcome| *outcome = Err(error.clone().into()));
            }
        }
        outcomes
    }
}

/// The replica of the routes and manifests that `names` queues. The name cache's checkpoint saves the routes.
pub(crate) struct SiteReplica {
    hosting: Arc<Hosting>,
    names: Arc<NameCache>,
    work: RouteWork,
    /// The position of a complete listing whose manifests are still loading.
    listed_at: Option<Position>,
    /// The same for routes from a peer.
    copied: Option<CopiedRoutes>,
    /// Consecutive passes in which a connected control plane did not supply a manifest, or it could not be saved.
    failed_passes: u32,
    /// A listing is expensive, so new events do not shorten its backoff.
    next_listing: Instant,
    listing_backoff: Backoff,
    /// Lookup names whose manifests did not fit.
    skipped: HashSet<Arc<str>>,
    skipped_since: Instant,
    /// Sizes of the manifests that count against [`MAX_WALRUS_BYTES`].
    walrus_sizes: HashMap<String, u64>,
}

impl Replica for SiteReplica {
    const NAME: &'static str = "site manifests";
    const SCHEDULE: Schedule = Schedule {
        min_interval: Duration::ZERO,
        idle_interval: IDLE_INTERVAL,
        backoff: BACKOFF,
        pull_needs_disk: false,
    };

    fn changed(&self) -> &Notify {
        self.names.route_work_queued()
    }

    async fn pull(&mut self) -> Result<Progress, SyncError> {
        let hosting = Arc::clone(&self.hosting);
        let names = Arc::clone(&self.names);
        if self.skipped_since.elapsed() >= IDLE_INTERVAL {
            self.skipped_since = Instant::now();
            self.work.names.extend(self.skipped.drain());
            let routes = names.all_routes();
            let routed: HashSet<&str> =
                routes.iter().filter_map(|it| it.walrus_manifest()).collect();
            self.walrus_sizes.retain(|id, _| routed.contains(id.as_str()));
        }
        // Read before the queue, which then has all of these routes.
        self.copied = hosting.progress.lock().copied.take().or(self.copied);
        names.take_route_work(&mut self.work);
        let routes = self.list_routes().await.and(self.load_missing_routes().await);
        names.take_route_work(&mut self.work);
        let manifests = self.load_manifests().await;
        // An outage alone is no failure: the queue also has the names of deleted sites.
        let has_failed = manifests.is_err() || matches!(routes, Err(CallError::Failed(_)));
        *hosting.replication_problem.lock() = self.problem(has_failed);
        self.record_progress(matches!(
            manifests,
            Err(SyncError::Failed(_) | SyncError::Storage(_))
        ));
        // Before a listing, the manifests of missing routes would seem unused.
        if names.has_loaded_sites()
            || self.listed_at.is_some()
            || routes == Err(CallError::Unimplemented)
        {
            hosting.manifests.trim(|| self.retained_manifests()).await;
        }
        manifests?;
        routes?;
        if !self.work.names.is_empty() || self.work.needs_listing {
            return Err(SyncError::Unavailable);
        }
        if let Some(at) = self.listed_at.take() {
            names.mark_sites_loaded(at);
        }
        let is_out_of_space = !self.skipped.is_empty() && self.has_space_for_walrus_sites();
        match hosting.store.low_space_error().filter(|_| is_out_of_space) {
            Some(error) => Err(error.into()),
            None => Ok(Progress::Current),
        }
    }
}

impl SiteReplica {
    pub(crate) fn new(hosting: Arc<Hosting>, names: Arc<NameCache>) -> Self {
        Self {
            hosting,
            names,
            work: RouteWork::default(),
            listed_at: None,
            copied: None,
            failed_passes: 0,
            next_listing: Instant::now(),
            listing_backoff: BACKOFF,
            skipped: HashSet::new(),
            skipped_since: Instant::now(),
            walrus_sizes: HashMap::new(),
        }
    }

    /// Marks the sites as loaded if their source cannot supply the missing manifests, so that one broken site does not
    /// keep the edge from receiving traffic.
    fn record_progress(&mut self, has_failed: bool) {
        let missing =
            self.work.names.iter().filter(|name| self.names.route(name).is_some()).count();
        self.hosting.progress.lock().incomplete_routes = (missing + self.skipped.len()) as u64;
        if let Some(copied) = self.copied.take_if(|it| missing as u64 <= it.incomplete) {
            self.names.mark_sites_loaded(copied.at);
        }
        self.failed_passes = if has_failed { self.failed_passes.saturating_add(1) } else { 0 };
        let is_tolerated = self.failed_passes >= MAX_FAILED_PASSES && missing <= MAX_BROKEN_ROUTES;
        if let Some(at) = self.listed_at.take_if(|_| is_tolerated) {
            self.names.mark_sites_loaded(at);
        }
    }

    fn problem(&self, has_failed: bool) -> Option<&'static str> {
        if has_failed {
            Some("not ready for all sites: one could not be loaded or saved; see the edge's log")
        } else if self.skipped.is_empty() {
            None
        } else if self.has_space_for_walrus_sites() {
            Some("not ready for all sites: their manifests do not fit; check node.state_dir")
        } else {
            Some("not ready for all sites: too many Walrus Sites; the rest are loaded on demand")
        }
    }

    fn has_space_for_walrus_sites(&self) -> bool {
        self.walrus_sizes.values().sum::<u64>() < MAX_WALRUS_BYTES
    }

    async fn list_routes(&mut self) -> Result<(), CallError> {
        if !self.work.needs_listing || Instant::now() < self.next_listing {
            return Ok(());
        }
        let response = self.hosting.api()?.list_routes(ListRoutesRequest::default()).await;
        if let Err(CallError::Failed(_)) = response {
            self.next_listing = Instant::now() + self.listing_backoff.next_delay();
        }
        let response = response?;
        let at = Position::from(response.position);
        // Otherwise the control plane lags behind this edge's snapshot.
        if at >= self.names.fresh_from() {
            self.work.names.extend(self.names.insert_routes(response));
            (self.work.needs_listing, self.listed_at, self.listing_backoff) =
                (false, Some(at), BACKOFF);
        }
        Ok(())
    }

    async fn load_missing_routes(&mut self) -> Result<(), CallError> {
        let missing = self.work.names.iter().filter(|name| self.names.route(name).is_none());
        let missing: Vec<String> = missing.map(|name| name.to_string()).collect();
        for batch in missing.chunks(MAX_ROUTE_NAMES) {
            let request = ListRoutesRequest { names: batch.to_vec() };
            let response = self.hosting.api()?.list_routes(request).await?;
            for name in batch {
                self.work.names.remove(name.as_str());
            }
            self.work.names.extend(self.names.insert_routes(response));
        }
        Ok(())
    }

    /// Loads the manifests of the queued routes, and dequeues those that did not fail.
    async fn load_manifests(&mut self) -> Result<(), SyncError> {
        let queued = self.work.names.len();
        let mode = if queued > BULK_NAMES { Prefetch::Bulk } else { Prefetch::Few };
        let with_route = |name: &Arc<str>| Some((Arc::clone(name), self.names.route(name)?));
        let routes: Vec<_> = self.work.names.iter().filter_map(with_route).collect();
        let mut retained = Vec::new();
        let mut new_walrus_sites = Vec::new();
        for (_, route) in &routes {
            let ids = if self.is_retained(route) { &mut retained } else { &mut new_walrus_sites };
            ids.extend(route.manifests().map(str::to_owned));
        }
        let mut outcomes = self.hosting.prefetch(retained, mode, None).await;
        let space =
            AtomicU64::new(MAX_WALRUS_BYTES.saturating_sub(self.walrus_sizes.values().sum()));
        outcomes.extend(self.hosting.prefetch(new_walrus_sites, mode, Some(&space)).await);

        for (name, route) in routes {
            let sizes: Option<Vec<Option<u64>>> =
                route.manifests().map(|id| outcomes.get(id)?.clone().ok()).collect();
            let Some(sizes) = sizes else { continue };
            let size: Option<u64> = sizes.into_iter().sum();
            self.work.names.remove(&name);
            self.skipped.remove(&name);
            self.skipped.extend(size.is_none().then_some(name));
            self.walrus_sizes.extend(route.walrus_manifest().map(str::to_owned).zip(size));
        }
        outcomes.into_values().find_map(Result::err).map_or(Ok(()), Err)
    }

    fn is_retained(&self, route: &VaultSettings) -> bool {
        route.walrus_manifest().is_none_or(|id| self.walrus_sizes.contains_key(id))
    }

    /// Returns the IDs of the manifests that must stay on disk.
    fn retained_manifests(&self) -> Vec<String> {
        let routes = self.names.all_routes();
        let retained = routes.iter().filter(|route| self.is_retained(route));
        retained.flat_map(|route| route.manifests()).map(str::to_owned).collect()
    }
}
