//! Size-bounded cache of manifests, in memory and on disk.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use moka::sync::Cache;
use parking_lot::{Mutex, RwLock};
use tokio::task::spawn_blocking;
use wcdn_types::pb::edge::v1::{GetManifestRequest, GetManifestResponse};

use super::{
    CallError, HostingApi, Manifest,
    store::{Kind, Store},
};
use crate::{clients::Charge, single_flight::SingleFlight};

/// Maximum number of manifests that are loaded at the same time.
const MAX_CONCURRENT_LOADS: usize = 256;

/// Maximum time that a request waits for another request's load.
const MAX_WAIT: Duration = Duration::from_secs(30);

/// Time for which a failure is cached, so that waiting requests do not repeat the load one after another.
const FAILURE_TTL: Duration = Duration::from_secs(1);

/// The reason that a manifest is unavailable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ManifestError {
    /// It is not on disk, and no control plane is connected.
    NotConnected,
    /// A control plane is connected, but did not return it.
    Failed,
}

/// Cache of manifests by ID, with least-recently-used eviction.
#[derive(Debug)]
pub(super) struct ManifestCache {
    entries: RwLock<Entries>,
    /// The limit for memory, and separately for the disk. The newest manifest is kept even if it exceeds the limit.
    max_bytes: u64,
    loads: SingleFlight<Box<str>>,
    failures: Cache<String, ManifestError>,
    store: Store,
    stored_bytes: Mutex<u64>,
}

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
    /// Creates an empty cache. Blocks on disk I/O.
    pub(super) fn new(max_bytes: u64, store: Store) -> Self {
        let failures = Cache::builder().max_capacity(MAX_CONCURRENT_LOADS as u64);
        Self {
            entries: RwLock::default(),
            max_bytes,
            loads: SingleFlight::new(MAX_CONCURRENT_LOADS),
            failures: failures.time_to_live(FAILURE_TTL).build(),
            stored_bytes: Mutex::new(store.size(Kind::Manifests)),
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
        api: Result<&dyn HostingApi, CallError>,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Result<Arc<Manifest>, ManifestError>, E> {
        let Some(_loading) = self.loads.acquire(id.into(), MAX_WAIT).await else {
            return Ok(Err(ManifestError::Failed));
        };
        if let Some(result) = self.find(id).map(Ok).or_else(|| self.failures.get(id).map(Err)) {
            return Ok(result);
        }
        let charge = pay()?;
        if let Some(manifest) = self.run_blocking(id, Self::restore).await {
            return Ok(Ok(manifest));
        }
        charge.spend();
        Ok(self.fetch(id, api).await.map_err(|error| {
            let failure = match error {
                CallError::NotConnected => ManifestError::NotConnected,
                CallError::Unimplemented | CallError::Failed(_) => {
                    tracing::warn!(manifest = id, %error, "cannot load the manifest of a site");
                    ManifestError::Failed
                }
            };
            self.failures.insert(id.to_owned(), failure);
            failure
        }))
    }

    async fn fetch(
        self: &Arc<Self>,
        id: &str,
        api: Result<&dyn HostingApi, CallError>,
    ) -> Result<Arc<Manifest>, CallError> {
        let wire = api?.get_manifest(GetManifestRequest { manifest: id.to_owned() }).await?;
        let adding = self.run_blocking(id, move |cache, id| {
            let manifest = cache.insert(id, Manifest::parse(&wire)?);
            cache.save(id, &wire);
            Some(manifest)
        });
        adding.await.ok_or_else(|| CallError::Failed("the manifest is malformed".to_owned()))
    }

    /// Runs `work` off the request threads, because a large manifest takes many milliseconds to parse.
    async fn run_blocking(
        self: &Arc<Self>,
        id: &str,
        work: impl FnOnce(&Self, &str) -> Option<Arc<Manifest>> + Send + 'static,
    ) -> Option<Arc<Manifest>> {
        let (cache, id) = (Arc::clone(self), id.to_owned());
        spawn_blocking(move || work(&cache, &id)).await.ok().flatten()
    }

    fn restore(&self, id: &str) -> Option<Arc<Manifest>> {
        Some(self.insert(id, Manifest::parse(&self.store.read(Kind::Manifests, id)?)?))
    }

    /// Writes a manifest to disk. When over the limit, deletes the oldest ones that are not in memory.
    fn save(&self, id: &str, wire: &GetManifestResponse) {
        let written = self.store.write(Kind::Manifests, id, wire);
        let mut stored_bytes = self.stored_bytes.lock();
        *stored_bytes += written;
        if *stored_bytes > self.max_bytes {
            let in_memory: Vec<Box<str>> = self.entries.read().by_id.keys().cloned().collect();
            self.store.trim(Kind::Manifests, self.low_watermark(), in_memory);
            *stored_bytes = self.low_watermark();
        }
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
            evicted.extend(entries.evict_to(self.low_watermark()));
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
    fn evict_to(&mut self, max_bytes: u64) -> Vec<Entry> {
        let mut entries: Vec<(Box<str>, Entry)> = self.by_id.drain().collect();
        entries.sort_unstable_by_key(|(_, entry)| entry.last_used.load(Relaxed));
        let mut evicted = Vec::new();
        for (id, entry) in entries {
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
