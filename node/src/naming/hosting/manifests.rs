//! Size-bounded cache of manifests, in memory and on disk.

mod batch;
mod download;
#[cfg(test)]
mod tests;

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::Bytes;
use moka::sync::Cache;
use parking_lot::{Mutex, RwLock};
use prost::Message as _;
use tokio::{sync::Semaphore, task::spawn_blocking, time::timeout};
use wcdn_daemon::fair::{Capacity, FairPermit, FairSemaphore, OwnerKey};
use wcdn_types::pb::edge::v1::GetManifestResponse;

pub(super) use self::batch::Batch;
use self::download::{DeltaBases, Download, Received};
use super::{
    CallError, HostingApi, Manifest,
    store::{Kind, Store},
};
use crate::{clients::Charge, replication::SyncError, single_flight::SingleFlight};

/// Maximum number of manifests that are being loaded or wait for a slot.
const MAX_PENDING_LOADS: usize = 16_384;

/// Manifests that are read or parsed at the same time. Each takes memory that the cache does not count yet.
const LOAD_SLOTS: Capacity = Capacity { shared: 2, reserved: 4 };

/// Maximum time that a request waits for another request's load.
const MAX_WAIT: Duration = Duration::from_secs(30);

/// Time for which a failure is cached, so that waiting requests do not repeat the load one after another.
const FAILURE_TTL: Duration = Duration::from_secs(1);

/// Batches that are downloaded for peers at the same time.
const PEER_BATCHES: usize = 4;

const WRITE_LOCKS: usize = 32;

/// The result of loading a manifest in advance: its size on disk, or `None` if it does not fit.
pub(super) type Outcome = Result<Option<u64>, SyncError>;

/// A manifest is not on disk, and no control plane or peer returned it in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ManifestError;

/// The way in which manifests are loaded in advance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Prefetch {
    /// Each is synced to disk. Without a disk, it may evict others.
    Few,
    /// The caller syncs them together. Without a disk, loading stops when memory is nearly full.
    Bulk,
}

/// Cache of manifests by ID, with least-recently-used eviction.
#[derive(Debug)]
pub(super) struct ManifestCache {
    entries: RwLock<Entries>,
    /// The limit for memory, and separately for manifests on disk that no route uses. The newest manifest is kept even if
    /// it exceeds the limit.
    max_bytes: u64,
    loads: SingleFlight<Box<str>>,
    /// Separate from `loads`, so that Walrus Sites that wait for a permit cannot delay deployed sites.
    walrus_loads: SingleFlight<Box<str>>,
    /// Separate from `loads`, whose leaders may be waiting for a peer.
    downloads: SingleFlight<Box<str>>,
    pub(super) peer_slots: Semaphore,
    bases: DeltaBases,
    /// Serialize the writes of one manifest, so that an unsynced copy never replaces a synced one.
    write_locks: [Mutex<()>; WRITE_LOCKS],
    restore_slots: FairSemaphore,
    /// Separate from `restore_slots`, so that a stalled control plane does not delay manifests that are on disk.
    fetch_slots: FairSemaphore,
    failures: Cache<String, ManifestError>,
    store: Store,
    /// Bytes written to disk since the last trim.
    written_bytes: AtomicU64,
}

/// The slot of a viewer's load. Blocking work holds a clone, because it continues if the request is cancelled.
type LoadPermit = Option<Arc<FairPermit>>;

#[derive(Debug, Default)]
struct Entries {
    by_id: HashMap<Box<str>, Entry, foldhash::fast::RandomState>,
    bytes: u64,
    /// Number of insertions. It is the clock for `last_used`, so that most hits write nothing.
    generation: u64,
}

#[derive(Debug)]
struct Entry {
    manifest: Arc<Manifest>,
    last_used: AtomicU64,
}

impl ManifestCache {
    /// Creates an empty cache.
    pub(super) fn new(max_bytes: u64, store: Store) -> Self {
        let failures = Cache::builder().max_capacity(MAX_PENDING_LOADS as u64);
        Self {
            entries: RwLock::default(),
            max_bytes,
            loads: SingleFlight::new(MAX_PENDING_LOADS),
            walrus_loads: SingleFlight::new(MAX_PENDING_LOADS),
            downloads: SingleFlight::new(MAX_PENDING_LOADS),
            peer_slots: Semaphore::new(PEER_BATCHES),
            bases: DeltaBases::new(store.clone()),
            write_locks: Default::default(),
            restore_slots: FairSemaphore::new(LOAD_SLOTS),
            fetch_slots: FairSemaphore::new(LOAD_SLOTS),
            failures: failures.time_to_live(FAILURE_TTL).build(),
            // Earlier runs may have left unused manifests.
            written_bytes: AtomicU64::new(max_bytes),
            store,
        }
    }

    /// Returns a manifest if it is in memory.
    pub(super) fn find(&self, id: &str) -> Option<Arc<Manifest>> {
        let entries = self.entries.read();
        let entry = entries.by_id.get(id)?;
        if entry.last_used.load(Relaxed) != entries.generation {
            entry.last_used.store(entries.generation, Relaxed);
        }
        Some(Arc::clone(&entry.manifest))
    }

    /// Loads a manifest from disk or through `api`. The outer error is that of `pay`.
    pub(super) async fn load<E>(
        self: &Arc<Self>,
        id: &str,
        owner: OwnerKey,
        is_walrus_site: bool,
        api: Result<&dyn HostingApi, CallError>,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Result<Arc<Manifest>, ManifestError>, E> {
        let loads = if is_walrus_site { &self.walrus_loads } else { &self.loads };
        let Some(_loading) = loads.acquire(id.into(), MAX_WAIT).await else {
            return Ok(Err(ManifestError));
        };
        if let Some(result) = self.find(id).map(Ok).or_else(|| self.failures.get(id).map(Err)) {
            return Ok(result);
        }
        let charge = pay()?;

        if is_walrus_site {
            // A restore is charged too, because a client can request more sites than fit in memory.
            charge.spend();
        }
        let Ok(permit) = timeout(MAX_WAIT, self.restore_slots.acquire(owner)).await else {
            return Ok(Err(ManifestError));
        };

        if let Some(manifest) = self.run_blocking(id, Some(permit.into()), Self::restore).await {
            return Ok(Ok(manifest));
        }
        if !is_walrus_site {
            charge.spend();
        }
        let Ok(permit) = timeout(MAX_WAIT, self.fetch_slots.acquire(owner)).await else {
            return Ok(Err(ManifestError));
        };
        Ok(Box::pin(self.fetch(id, Some(permit.into()), api)).await.map_err(|error| {
            if error != CallError::NotConnected {
                tracing::warn!(manifest = id, %error, "cannot load the manifest of a site");
            }
            self.failures.insert(id.to_owned(), ManifestError);
            ManifestError
        }))
    }

    /// Reads an encoded manifest from disk.
    pub(super) async fn encoded(self: &Arc<Self>, id: &str) -> Option<Vec<u8>> {
        self.run_blocking(id, None, |cache, id| cache.store.read_encoded(Kind::Manifests, id)).await
    }

    /// Deletes the oldest manifests on disk that are neither `routed` nor in memory, if they may exceed their limit.
    pub(super) async fn trim(self: &Arc<Self>, routed: impl FnOnce() -> Vec<String>) {
        let is_full = self.is_disk_full().await;
        let max_bytes = if is_full { 0 } else { self.low_watermark() };
        if is_full || self.written_bytes.load(Relaxed) > self.max_bytes - max_bytes {
            self.written_bytes.store(0, Relaxed);
            let (store, mut keep) = (self.store.clone(), routed());
            keep.extend(self.entries.read().by_id.keys().map(|id| id.to_string()));
            drop(spawn_blocking(move || store.trim(Kind::Manifests, max_bytes, keep)).await);
        }
    }

    async fn is_disk_full(&self) -> bool {
        let store = self.store.clone();
        spawn_blocking(move || !store.has_free_space()).await.unwrap_or_default()
    }

    async fn fetch(
        self: &Arc<Self>,
        id: &str,
        permit: LoadPermit,
        api: Result<&dyn HostingApi, CallError>,
    ) -> Result<Arc<Manifest>, CallError> {
        let api = api?;
        api.wait_for_session().await;
        let mut download = Download::new(&self.bases, api, vec![id.to_owned()]);
        let received = download.receive().await;
        let bytes = match received {
            Some((_, Received::Complete(bytes))) => bytes,
            _ => api.find_manifest_on_peers(id).await.ok_or(download.error)?,
        };
        self.parse_and_save(id, permit, bytes).await
    }

    async fn parse_and_save(
        self: &Arc<Self>,
        id: &str,
        permit: LoadPermit,
        bytes: Bytes,
    ) -> Result<Arc<Manifest>, CallError> {
        let adding = self.run_blocking(id, permit, move |cache, id| {
            let wire = GetManifestResponse::decode(&bytes[..]).ok()?;
            let manifest = cache.insert(id, Manifest::parse(&wire)?);
            // The manifest is served from memory even if it cannot be saved.
            drop(cache.save(id, bytes.into(), Prefetch::Bulk));
            Some(manifest)
        });
        adding.await.ok_or_else(|| CallError::Failed("the manifest is malformed".to_owned()))
    }

    /// Returns the outcome of a prefetch that needs no transfer, because the manifest is stored or would not fit.
    async fn check_stored(self: &Arc<Self>, id: &str, mode: Prefetch) -> Option<Outcome> {
        if !self.store.is_enabled() {
            let is_full = self.entries.read().bytes > self.low_watermark() / 8 * 7;
            return match self.find(id) {
                Some(_) => Some(Ok(Some(0))),
                None => (is_full && mode == Prefetch::Bulk).then_some(Ok(None)),
            };
        }
        let checking = self.run_blocking(id, None, move |cache, id| {
            let Some(bytes) = cache.store.read_encoded(Kind::Manifests, id) else {
                return (!cache.store.has_free_space()).then_some(Ok(None));
            };
            cache.bases.add(id, bytes.len());
            // A stored manifest may be unsynced, for example if a viewer requested it as a preview.
            if mode == Prefetch::Bulk || cache.store.sync(Kind::Manifests, id) {
                return Some(Ok(Some(bytes.len() as u64)));
            }
            // Repeating a failed sync could succeed without writing anything, so the file is replaced.
            Some(cache.save(id, bytes, mode))
        });
        checking.await
    }

    async fn store_prefetched(self: &Arc<Self>, id: &str, bytes: Bytes, mode: Prefetch) -> Outcome {
        if self.store.is_enabled() {
            let saving = self
                .run_blocking(id, None, move |cache, id| Some(cache.save(id, bytes.into(), mode)));
            return saving.await.unwrap_or(Err(SyncError::Unavailable));
        }
        match self.check_stored(id, mode).await {
            Some(outcome) => outcome,
            None => Ok(self.parse_and_save(id, None, bytes).await.map(|_| Some(0))?),
        }
    }

    /// Runs `work` off the request threads, because a large manifest takes many milliseconds to parse.
    async fn run_blocking<T: Send + 'static>(
        self: &Arc<Self>,
        id: &str,
        permit: LoadPermit,
        work: impl FnOnce(&Self, &str) -> Option<T> + Send + 'static,
    ) -> Option<T> {
        let (cache, id) = (Arc::clone(self), id.to_owned());
        let work = move || {
            let _permit = permit;
            work(&cache, &id)
        };
        spawn_blocking(work).await.ok().flatten()
    }

    fn restore(&self, id: &str) -> Option<Arc<Manifest>> {
        Some(self.insert(id, Manifest::parse(&self.store.read(Kind::Manifests, id)?)?))
    }

    /// Writes an encoded manifest to disk.
    fn save(&self, id: &str, bytes: Vec<u8>, mode: Prefetch) -> Outcome {
        let size = bytes.len();
        let lock = id.bytes().map(usize::from).sum::<usize>() % WRITE_LOCKS;
        let _writing = self.write_locks[lock].lock();
        let is_synced = mode == Prefetch::Few;
        if is_synced || self.store.read_encoded(Kind::Manifests, id).is_none() {
            if !self.store.has_free_space() {
                return Ok(None);
            }
            let written = self.store.write_encoded(Kind::Manifests, id, bytes, is_synced)?;
            self.written_bytes.fetch_add(written, Relaxed);
        }
        self.bases.add(id, size);
        Ok(Some(size as u64))
    }

    fn insert(&self, id: &str, manifest: Manifest) -> Arc<Manifest> {
        let manifest = Arc::new(manifest);
        // Declared before the guard, so that evicted manifests are freed after the lock is released.
        let mut evicted: Vec<Entry> = Vec::new();
        let mut entries = self.entries.write();
        if let Some(existing) = entries.by_id.get(id) {
            return Arc::clone(&existing.manifest);
        }
        entries.bytes += manifest.size();
        if entries.bytes > self.max_bytes {
            let cached = entries.by_id.values().map(|entry| &entry.manifest);
            let walrus_bytes: u64 = cached.chain([&manifest]).map(|it| walrus_size(it)).sum();
            let walrus_excess = walrus_bytes.saturating_sub(self.max_bytes / 2);
            evicted.extend(entries.evict_to(self.low_watermark(), walrus_excess));
        }
        let last_used = AtomicU64::new(entries.generation);
        entries.by_id.insert(id.into(), Entry { manifest: Arc::clone(&manifest), last_used });
        entries.generation += 1;
        manifest
    }

    /// Returns the size to evict down to. The margin keeps evictions, which scan every entry, rare.
    fn low_watermark(&self) -> u64 {
        self.max_bytes - self.max_bytes / 8
    }
}

impl Entries {
    /// Removes the least recently used entries until at most `max_bytes` are counted, and returns them.
    /// Walrus Sites are removed first, until `walrus_excess` of their bytes are freed.
    fn evict_to(&mut self, max_bytes: u64, mut walrus_excess: u64) -> Vec<Entry> {
        let mut entries: Vec<(Box<str>, Entry)> = self.by_id.drain().collect();
        entries.sort_unstable_by_key(|(_, entry)| entry.last_used.load(Relaxed));
        let (excess, others): (Vec<_>, Vec<_>) = entries.into_iter().partition(|(_, entry)| {
            let size = walrus_size(&entry.manifest);
            let is_excess = size > 0 && walrus_excess > 0;
            walrus_excess = walrus_excess.saturating_sub(size);
            is_excess
        });
        let mut evicted = Vec::new();
        for (id, entry) in excess.into_iter().chain(others) {
            if self.bytes > max_bytes {
                self.bytes -= entry.manifest.size();
                evicted.push(entry);
            } else {
                self.by_id.insert(id, entry);
            }
        }
        evicted
    }
}

/// Returns the size of a Walrus Site's manifest, or 0 for a deployed site.
fn walrus_size(manifest: &Manifest) -> u64 {
    manifest.walrus_site().map_or(0, |_| manifest.size())
}
