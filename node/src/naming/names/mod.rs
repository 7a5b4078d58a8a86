//! Cache of file names in vaults: what each name resolves to, and who may read it.
//!
//! - `files`: the latest known target of each name
//! - `version`: the file version that a name resolves to
//! - `split`: the parts of a version that is stored as several blobs
//! - `certifications`: notifying downloads that their pending version is on Walrus
//! - `vault`: settings shared by all names in a vault
//! - `recent`: a small cache for recently used vaults
//! - `lookups`, `response`: control plane lookups for missing entries
//! - `caching`: checking and caching their results
//! - `warm`: local lookups in warm vaults
//! - `recheck`: lookups that confirm a cached 404
//! - `content_keys`: the keys of encrypted versions
//! - `problems`: the reasons that host names serve no Walrus Site
//! - `repacked`: the current patch IDs of repacked files
//! - `routes`: the routes of all sites, which are never evicted
//! - `replica`: all vaults and API key permissions, for warm vaults and outages
//! - `ids`: the vaults that have each content ID
//! - `connectivity`: waiting for a control plane that restarts
//! - `peers`: lookups between edges while no control plane responds
//! - `view`: the state that one request sees
//! - `clock`: the control plane's time
//! - `disk`: persistence across restarts
//! - [`metrics`]: counters and gauges
//!
//! Events announce every name change, cached here or not, and are applied in any order. Each entry therefore records
//! the log position up to which it is valid. **Once this node reports a position, no response that it starts uses a
//! name's state from before an event up to that position.** An event can arrive while a lookup is in flight, so lookup
//! results are checked against watermarks that events set and that are never evicted (`files`), both on arrival and on
//! use.
//!
//! After a log snapshot or a new log epoch, the intervening changes are unknown. Earlier entries become stale, and are
//! never used again.

mod caching;
mod certifications;
mod clock;
mod connectivity;
mod content_keys;
mod disk;
mod files;
mod ids;
mod lookups;
pub mod metrics;
mod peers;
mod problems;
mod recent;
mod recheck;
mod repacked;
mod replica;
mod response;
mod routes;
mod split;
#[cfg(test)]
mod tests;
mod vault;
mod version;
mod view;
mod warm;

use std::{
    collections::HashSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use tokio::sync::Notify;
use wcdn_crypto::content::KeyTransport;
use wcdn_types::{
    Liveness, Name, NameKey, NameTarget, Position, pb::edge::v1::KeyReads, site::HOSTS_LOOKUP_NAME,
};

use self::{
    certifications::CertificationWatchers,
    clock::SyncedClock,
    files::FileNameCache,
    lookups::PendingLookups,
    metrics::NameMetrics,
    problems::{CachedProblem, MAX_PROBLEMS},
    recent::RecentlyUsedCache,
    recheck::RecheckBudget,
    repacked::{CachedPatch, MAX_CACHED_PATCHES},
    replica::VaultReplica,
    routes::RouteTable,
};
pub(crate) use self::{
    connectivity::Connectivity,
    content_keys::{ContentKeyError, DecryptedData, DecryptionKey},
    disk::transfer::CopiedNames,
    files::NameEntry,
    ids::{IdHolder, IdIndex, IndexedId},
    lookups::{LookupUnavailable, attempt_timeout},
    repacked::FormerFile,
    response::LookupResponse,
    routes::RouteWork,
    split::{PartRange, SplitFile},
    vault::VaultSettings,
    version::{FileVersion, StoredHeaders, Upload},
    view::{NameCacheView, NameResolution},
};
use crate::{config, event_log::Log, warm_index::WarmIndex};

/// Cache of file names, vaults and API key permissions.
#[derive(Debug)]
pub struct NameCache {
    log: Arc<Log>,
    /// Whether a control plane is configured.
    is_control_plane_configured: bool,
    files: FileNameCache,
    certifications: CertificationWatchers,
    /// Stored headers by their digest, which is all that some events carry.
    headers: RecentlyUsedCache<Vec<u8>, Arc<StoredHeaders>>,
    /// Vaults by ID or name.
    vaults: RecentlyUsedCache<Box<str>, CachedVault>,
    /// Read permissions, by a hash of the vault and the API key.
    read_permissions: RecentlyUsedCache<NameKey, ReadPermission>,
    /// Content keys, by the key of the event that drops them.
    content_keys: RecentlyUsedCache<NameKey, Arc<DecryptionKey>>,
    /// Opens the content keys in lookup results; `None` without a cluster key.
    pub(crate) key_transport: Option<KeyTransport>,
    /// Problems of Walrus Sites, by lookup name.
    problems: RecentlyUsedCache<Box<str>, CachedProblem>,
    /// The current IDs of repacked files.
    patches: RecentlyUsedCache<FormerFile, CachedPatch>,
    /// Entries that are valid only up to an earlier position are stale.
    min_fresh_position: ArcSwap<Position>,
    lookups: PendingLookups,
    rechecks: RecheckBudget,
    /// Scales the timeout of a lookup.
    pub(crate) liveness: Liveness,
    routes: RouteTable,
    replica: VaultReplica,
    pub(crate) ids: IdIndex,
    warm_index: Option<Arc<WarmIndex>>,
    pub(crate) connectivity: Connectivity,
    clock: SyncedClock,
    /// Whether a lookup added entries that are not saved to disk yet.
    is_dirty: AtomicBool,
    has_had_session: AtomicBool,
    site_hosts_changed: Notify,
    metrics: Arc<NameMetrics>,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `NameCache`")]
pub type Names = NameCache;

#[derive(Debug, Clone)]
struct CachedVault {
    at: Position,
    /// The keys under which events announce changes to the vault.
    keys: [NameKey; 2],
    vault: Arc<VaultSettings>,
}

/// The reason that a vault or route is cached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum VaultSource {
    /// A viewer requested it.
    Request,
    /// It is loaded in advance.
    Replication,
}

/// An API key's read permission for a vault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ReadPermission {
    at: Position,
    /// Expiry in Unix milliseconds; `None` if access is denied.
    until_ms: Option<u64>,
}

impl ReadPermission {
    fn new(access: &KeyReads, at: Position) -> Self {
        let expires_at_ms = if access.until_ms == 0 { u64::MAX } else { access.until_ms };
        Self { at, until_ms: access.reads.then_some(expires_at_ms) }
    }
}

/// Vaults and read permissions get one part in this many of `names.memory`.
const VAULT_MEMORY_DIVISOR: u64 = 16;

/// Number of distinct sets of stored headers that events can refer to without a lookup.
const MAX_HEADER_SETS: usize = 256;

/// Generous estimate of the bytes for one vault and one permission.
const BYTES_PER_VAULT: u64 = 1 << 10;

/// One content key, of about 1 KiB, is cached for every this many bytes of `names.memory`.
const MEMORY_PER_CONTENT_KEY: u64 = 4 << 10;

impl NameCache {
    /// Creates an empty cache that starts at the log's applied position.
    pub fn new(
        config: &config::Names,
        is_control_plane_configured: bool,
        log: Arc<Log>,
        metrics: Arc<NameMetrics>,
    ) -> Self {
        let memory = config.memory.bytes() - config.site_rules_bytes();
        let vaults =
            usize::try_from(memory / VAULT_MEMORY_DIVISOR / BYTES_PER_VAULT).unwrap_or(usize::MAX);
        // Before its first snapshot, a node must treat all saved entries as stale.
        let min_fresh_position = log.positions.applied().max(Position { epoch: 0, seq: 1 });
        let id_memory = is_control_plane_configured.then_some(config.id_memory);
        Self {
            ids: IdIndex::new(id_memory, Arc::clone(&log)),
            log,
            is_control_plane_configured,
            files: FileNameCache::new(memory - memory / VAULT_MEMORY_DIVISOR),
            certifications: CertificationWatchers::default(),
            headers: RecentlyUsedCache::new(MAX_HEADER_SETS),
            vaults: RecentlyUsedCache::new(vaults),
            read_permissions: RecentlyUsedCache::new(vaults),
            content_keys: RecentlyUsedCache::new(
                usize::try_from(config.memory.bytes() / MEMORY_PER_CONTENT_KEY)
                    .unwrap_or(usize::MAX),
            ),
            key_transport: None,
            problems: RecentlyUsedCache::new(MAX_PROBLEMS),
            patches: RecentlyUsedCache::new(MAX_CACHED_PATCHES),
            min_fresh_position: ArcSwap::from_pointee(min_fresh_position),
            lookups: PendingLookups::new(),
            rechecks: RecheckBudget::new(),
            liveness: Liveness::default(),
            routes: RouteTable::default(),
            replica: VaultReplica::new(config.vault_memory.bytes()),
            warm_index: None,
            connectivity: Connectivity::new(Duration::ZERO),
            clock: SyncedClock::default(),
            is_dirty: AtomicBool::new(false),
            has_had_session: AtomicBool::new(false),
            site_hosts_changed: Notify::new(),
            metrics,
        }
    }

    /// Sets the capacity for the routes of sites.
    pub(crate) fn with_site_routes(mut self, config: &config::Sites) -> Self {
        self.routes = RouteTable::new(config.route_bytes());
        self
    }

    /// Returns a signal that is notified whenever the list of site hosts may have changed. It has one listener.
    pub(crate) fn site_hosts_changed(&self) -> &Notify {
        &self.site_hosts_changed
    }

    /// Applies the name changes of an event. Must be called before the event is marked as applied.
    pub fn apply_event(&self, names: &[Name], at: Position) {
        if let Some(index) = &self.warm_index {
            index.apply_event(names, at);
        }
        self.replica.keep_announced(names, at);
        let mut changed = HashSet::new();
        for Name { key, leads_to } in names {
            let leads_to = match leads_to {
                None => None,
                Some(NameTarget::File(file)) => Some(Arc::new(FileVersion::from(file))),
                Some(NameTarget::Detailed(_, details)) if details.omits_parts() => {
                    self.files.invalidate(key, at);
                    continue;
                }
                Some(NameTarget::Detailed(file, details)) => {
                    let mut file = FileVersion::with_details(file.as_ref(), details);
                    if let Some(file) = &file {
                        self.certifications.notify(file);
                    }
                    if let Some(file) = file.as_mut().filter(|_| !details.headers_digest.is_empty())
                    {
                        let shared = self.headers.find(&details.headers_digest[..]);
                        file.headers = shared.or(file.headers.take());
                        if file.headers.is_none() {
                            self.files.invalidate(key, at);
                            continue;
                        }
                    }
                    file.map(Arc::new)
                }
                Some(NameTarget::ChangedVault | NameTarget::Route(_)) => {
                    self.files.invalidate(key, at);
                    changed.insert(*key);
                    continue;
                }
            };
            // Before the first session, the event is better than nothing. That session evicts it.
            if self.has_had_session()
                && leads_to.as_deref().is_some_and(FileVersion::may_lack_media_type)
            {
                self.files.invalidate(key, at);
                continue;
            }
            self.files.apply_event(*key, NameEntry { at, leads_to });
            self.discard_content_key(key);
        }
        self.replica.apply_event(names, at);
        if !changed.is_empty() {
            if changed.contains(&NameKey::of_vault(HOSTS_LOOKUP_NAME)) {
                self.site_hosts_changed.notify_one();
            }
            // New routes are inserted first, so that requests never find a site without one.
            self.apply_routes(names, at);
            // The watermarks are already set, so no lookup can reinsert a vault that is removed here.
            self.routes.invalidate(&changed, at);
            self.vaults.remove_if(|_, cached| {
                cached.at < at && cached.keys.iter().any(|key| changed.contains(key))
            });
        }
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `apply_event`")]
    pub fn hear(&self, names: &[Name], at: Position) {
        self.apply_event(names, at)
    }

    /// Marks all entries from before `at` as stale, because the log advanced to `at` without individual events.
    pub fn mark_stale_before(&self, at: Position) {
        self.min_fresh_position.store(Arc::new(at.max(self.fresh_from())));
        self.routes.remove_before(at);
        self.replica.remove_before(at);
        self.ids.mark_stale_before(at);
        if let Some(index) = &self.warm_index {
            index.mark_stale_before(at);
        }
        self.discard_all_content_keys();
        self.site_hosts_changed.notify_one();
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `mark_stale_before`")]
    pub fn unprove(&self, at: Position) {
        self.mark_stale_before(at)
    }

    /// Records the start of a control plane session. `now_ms` is its Unix time in milliseconds, or 0 if it sent none.
    pub(crate) fn on_session_start(&self, now_ms: u64) {
        self.clock.sync(now_ms);
        // Names that an older release saved are served only until a control plane can resolve them again.
        if !self.has_had_session.swap(true, Relaxed) {
            self.files.evict_if(FileVersion::may_lack_validators);
        }
        // The previous session may have been with an older control plane, so every session checks this.
        self.files.evict_if(FileVersion::may_lack_media_type);
        self.routes.request_listing();
        // The events of an older control plane do not identify new vaults.
        self.replica.request_listing();
        self.ids.changed().notify_one();
        self.lookups.mark_reachable();
        self.site_hosts_changed.notify_one();
        if let Some(index) = &self.warm_index {
            index.names_changed().notify_one();
        }
    }

    /// Makes [`FileVersion::certified_as`] report a later certification. Call it before reading a pending version.
    pub(crate) fn watch_certification(&self, version: &Arc<FileVersion>) {
        self.certifications.watch(version);
    }

    pub(crate) fn has_had_session(&self) -> bool {
        self.has_had_session.load(Relaxed)
    }

    /// Returns whether a control plane is configured to resolve names.
    pub(crate) fn has_control_plane(&self) -> bool {
        self.is_control_plane_configured
    }

    /// Returns the secret that verifies signed URLs, once a session has provided it.
    pub(crate) fn pepper(&self) -> Option<[u8; 32]> {
        self.log.keys.pepper()
    }

    /// Returns the clock by which signed URLs expire.
    pub(crate) fn clock(&self) -> &SyncedClock {
        &self.clock
    }

    /// Returns the name metrics.
    pub(crate) fn metrics(&self) -> &NameMetrics {
        &self.metrics
    }

    /// Returns the position before which entries and lookup results are stale.
    pub(crate) fn fresh_from(&self) -> Position {
        **self.min_fresh_position.load()
    }

    /// Returns whether an entry that was valid up to `at` may be used.
    fn is_fresh(&self, at: Position) -> bool {
        at >= self.fresh_from() && self.log.positions.trusts_caches()
    }
}

/// Returns the cache key for an API key's read permission on a vault.
fn read_permission_key(vault: &VaultSettings, key: &str) -> NameKey {
    NameKey::of_file(vault.id(), key)
}

/// Returns the keys under which events announce changes to a vault: the requested name, and its ID.
fn vault_invalidation_keys(name: &str, vault: &VaultSettings) -> [NameKey; 2] {
    [name, vault.id()].map(NameKey::of_vault)
}
