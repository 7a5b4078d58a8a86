//! The routes of all sites, by lookup name, and the queue of those that must be loaded.
//!
//! Events carry the routes of deployed sites. Other changes only invalidate a route, and queue its name for
//! `hosting::replicate`, which also loads the manifests of every queued name.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    mem,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use parking_lot::{Mutex, RwLock};
use tokio::sync::Notify;
use wcdn_types::{
    Name, NameKey, NameTarget, Position,
    pb::edge::v1::{FindNamesRequest, ListRoutesResponse},
    walrus_site::subdomain_of_lookup_name,
};

use super::{CachedVault, NameCache, VaultSettings, VaultSource};

/// Estimated memory for one route and its index entries.
const BYTES_PER_ROUTE: u64 = 800;

/// A table without eviction. Routes beyond its capacity are cached on demand, like vaults.
#[derive(Debug, Default)]
pub(super) struct RouteTable {
    entries: RwLock<Entries>,
    capacity: usize,
    work: Mutex<RouteWork>,
    has_work: Notify,
    /// The position at which every route and manifest was last known to be loaded.
    pub(super) loaded_at: Mutex<Position>,
    /// Whether the table has changed since it was saved.
    pub(super) is_dirty: AtomicBool,
}

/// Routes and manifests to load.
#[derive(Debug, Default)]
pub(crate) struct RouteWork {
    /// Whether the table may lack routes that are not in `names`.
    pub(crate) needs_listing: bool,
    /// Lookup names whose route is new, changed or invalid.
    pub(crate) names: HashSet<Arc<str>>,
}

#[derive(Debug, Default)]
struct Entries {
    by_name: HashMap<Arc<str>, Entry, foldhash::fast::RandomState>,
    /// Names by the keys of the events that invalidate them.
    by_key: BTreeSet<(NameKey, Arc<str>)>,
}

#[derive(Debug)]
struct Entry {
    cached: CachedVault,
    /// Whether a viewer has requested the route since it was loaded.
    is_used: AtomicBool,
}

impl Entries {
    fn remove_if(
        &mut self,
        name: &str,
        is_outdated: impl FnOnce(Position) -> bool,
    ) -> Option<Entry> {
        self.by_name.get(name).filter(|entry| is_outdated(entry.cached.at))?;
        let (name, entry) = self.by_name.remove_entry(name)?;
        for key in entry.cached.keys {
            self.by_key.remove(&(key, Arc::clone(&name)));
        }
        Some(entry)
    }
}

impl RouteTable {
    pub(super) fn new(memory: u64) -> Self {
        let capacity = usize::try_from(memory / BYTES_PER_ROUTE).unwrap_or(usize::MAX);
        Self { capacity, ..Self::default() }
    }

    pub(super) fn find(&self, name: &str) -> Option<CachedVault> {
        // Requests for vaults skip the lock.
        name.strip_prefix('/')?;
        self.entries.read().by_name.get(name).map(|entry| entry.cached.clone())
    }

    pub(super) fn count(&self) -> usize {
        self.entries.read().by_name.len()
    }

    pub(super) fn has_capacity_for(&self, name: &str) -> bool {
        self.count() < self.capacity || self.find(name).is_some()
    }

    /// Inserts or replaces a route if `is_current` returns true, atomically with that check.
    pub(super) fn insert_if(
        &self,
        name: &str,
        cached: CachedVault,
        source: VaultSource,
        is_current: impl FnOnce(Option<&CachedVault>) -> bool,
    ) {
        let mut entries = self.entries.write();
        if !is_current(entries.by_name.get(name).map(|entry| &entry.cached)) {
            return;
        }
        let name = Arc::<str>::from(name);
        if entries.remove_if(&name, |_| true).is_none_or(|old| old.cached.vault != cached.vault) {
            self.is_dirty.store(true, Relaxed);
            self.enqueue(Arc::clone(&name));
        }
        entries.by_key.extend(cached.keys.map(|key| (key, Arc::clone(&name))));
        let is_used = AtomicBool::new(source == VaultSource::Request);
        entries.by_name.insert(name, Entry { cached, is_used });
    }

    /// Removes the routes that an event with these keys supersedes, and queues them for loading.
    pub(super) fn invalidate(&self, keys: &HashSet<NameKey>, at: Position) {
        let mut entries = self.entries.write();
        for key in keys {
            let indexed = entries.by_key.range((*key, Arc::from(""))..);
            let matching: Vec<_> = indexed.take_while(|(other, _)| other == key).cloned().collect();
            for (_, name) in matching {
                if entries.remove_if(&name, |valid_at| valid_at < at).is_some() {
                    self.enqueue(name);
                }
            }
        }
    }

    /// Removes a route that did not exist at `at`.
    pub(super) fn remove(&self, name: &str, at: Position) {
        if self.find(name).is_some()
            && self.entries.write().remove_if(name, |valid_at| valid_at <= at).is_some()
        {
            self.is_dirty.store(true, Relaxed);
        }
    }

    /// Removes all routes from before `at`, and requests them again.
    pub(super) fn remove_before(&self, at: Position) {
        let Entries { by_name, by_key } = &mut *self.entries.write();
        by_name.retain(|_, entry| entry.cached.at >= at);
        by_key.retain(|(_, name)| by_name.contains_key(name));
        self.request_listing();
    }

    pub(super) fn request_listing(&self) {
        self.work.lock().needs_listing = true;
        self.has_work.notify_one();
    }

    pub(super) fn snapshot_entries(&self) -> Vec<(Arc<str>, CachedVault)> {
        let entries = self.entries.read();
        entries
            .by_name
            .iter()
            .map(|(name, entry)| (Arc::clone(name), entry.cached.clone()))
            .collect()
    }

    fn enqueue(&self, name: Arc<str>) {
        let mut work = self.work.lock();
        if work.names.len() < 2 * self.capacity {
            work.names.insert(name);
        } else {
            work.needs_listing = true;
        }
        self.has_work.notify_one();
    }
}

impl NameCache {
    /// Returns a signal that is notified when work is queued. It has one listener.
    pub(crate) fn route_work_queued(&self) -> &Notify {
        &self.routes.has_work
    }

    /// Moves the queued work into `work`. Nothing is loaded before the first log snapshot, which would discard it.
    pub(crate) fn take_route_work(&self, work: &mut RouteWork) {
        if self.fresh_from().epoch > 0 {
            let queued = mem::take(&mut *self.routes.work.lock());
            work.needs_listing |= queued.needs_listing;
            work.names.extend(queued.names);
        }
    }

    /// Stores listed routes. Returns the names that must be requested again, because an event supersedes the response.
    pub(crate) fn insert_routes(&self, response: ListRoutesResponse) -> Vec<Arc<str>> {
        let mut superseded = Vec::new();
        for route in response.routes {
            let Some(vault) = route.vault.and_then(VaultSettings::new) else { continue };
            self.insert_vault(
                &route.name,
                vault.into(),
                response.position.into(),
                VaultSource::Replication,
            );
            if self.route(&route.name).is_none() && !self.is_route_table_full() {
                superseded.push(route.name.into());
            }
        }
        superseded
    }

    /// Returns a route from the table, without counting that as a use.
    pub(crate) fn route(&self, name: &str) -> Option<Arc<VaultSettings>> {
        self.routes.find(name).map(|cached| cached.vault)
    }

    pub(crate) fn all_routes(&self) -> Vec<Arc<VaultSettings>> {
        self.routes.entries.read().by_name.values().map(|it| Arc::clone(&it.cached.vault)).collect()
    }

    /// Returns whether an unrelated log would take content offline. Any control plane can load a Walrus Site's subdomain
    /// from Sui, so those routes do not count.
    pub(crate) fn holds_sites_or_names(&self) -> bool {
        let is_own = |name: &Arc<str>| subdomain_of_lookup_name(name).is_none();
        let has_site = self.routes.entries.read().by_name.keys().any(is_own);
        let fresh_from = self.fresh_from();
        has_site || self.files.resolved_entries().any(|(_, at, _)| at >= fresh_from)
    }

    pub(crate) fn has_routes(&self) -> bool {
        self.routes.count() > 0
    }

    pub(crate) fn is_route_table_full(&self) -> bool {
        self.routes.count() >= self.routes.capacity
    }

    /// Records that every route that was listed at `at` is loaded, with its manifests.
    pub(crate) fn mark_sites_loaded(&self, at: Position) {
        let mut loaded_at = self.routes.loaded_at.lock();
        *loaded_at = at.max(*loaded_at);
        self.routes.is_dirty.store(true, Relaxed);
    }

    /// Returns whether this edge has loaded every site, in this run or an earlier one, and may serve them.
    pub(crate) fn has_loaded_sites(&self) -> bool {
        self.is_fresh(*self.routes.loaded_at.lock())
    }

    /// Inserts the routes in an event.
    pub(super) fn apply_routes(&self, names: &[Name], at: Position) {
        for name in names {
            let Some(NameTarget::Route(change)) = &name.leads_to else { continue };
            if change.vault_id().is_some() {
                continue;
            }
            if let Some(vault) = change.route().and_then(VaultSettings::new) {
                self.insert_vault(&change.name, vault.into(), at, VaultSource::Replication);
            }
            self.routes.enqueue(change.name.as_str().into());
        }
    }

    /// Looks a Walrus Site up in the background at its first use, because control planes evict sites without lookups.
    pub(super) fn report_use(&self, name: &str, vault: &VaultSettings) {
        let is_first =
            |entry: &Entry| !entry.is_used.load(Relaxed) && !entry.is_used.swap(true, Relaxed);
        if vault.walrus_manifest().is_some()
            && self.routes.entries.read().by_name.get(name).is_some_and(is_first)
        {
            self.lookups.enqueue_uncharged(FindNamesRequest {
                vault: name.to_owned(),
                ..Default::default()
            });
        }
    }
}
