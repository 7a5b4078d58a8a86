//! Loads a batch of manifests in advance, so that a region downloads each of them once.
//!
//! 1. A control plane returns small differences, and only the digests of larger manifests.
//! 2. The edge copies those from peers. If no peer has one, its owner downloads it first.
//! 3. The edge downloads the rest: those that it owns, and those for which no peer returned a matching copy.
//!
//! A request from a peer runs only step 3, so edges never wait for each other in a cycle.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::Bytes;
use tokio::time::timeout;

use super::{
    MAX_WAIT, ManifestCache, Outcome, Prefetch,
    download::{Download, Received},
};
use crate::{
    hosting::api::{CallError, HostingApi},
    single_flight::{Leader, SingleFlight},
};

/// New bytes per batch that every edge downloads itself, because sharing them would cost another round trip.
const MAX_UNSHARED_BYTES: u64 = 32 << 10;

/// The largest batch that viewers wait for: the manifests of one deploy. A larger one would delay them behind other sites.
const MAX_JOINED_BATCH: usize = 3;

/// Time for step 2. A deploy waits only 10 s for an edge.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);
const BULK_PEER_TIMEOUT: Duration = Duration::from_secs(60);

/// Number of consecutive manifests that no peer has, after which the rest are not requested.
const MAX_PEER_MISSES: usize = 16;

/// The state of one batch.
pub(crate) struct Batch<'a> {
    /// Manifests of other deploys that are likely to have the same files.
    pub(crate) related: &'a [String],
    /// The remaining disk space in bytes, if it has a limit of its own. Batches can share it.
    pub(crate) space: Option<&'a AtomicU64>,
    cache: &'a Arc<ManifestCache>,
    api: &'a dyn HostingApi,
    mode: Prefetch,
    outcomes: HashMap<String, Outcome>,
    /// The digests of manifests that step 1 omitted.
    digests: HashMap<String, Bytes>,
    /// The outcome of all remaining manifests, once one could not be stored.
    aborted: Option<Outcome>,
    error: CallError,
}

impl<'a> Batch<'a> {
    pub(in crate::hosting) fn new(
        cache: &'a Arc<ManifestCache>,
        api: &'a dyn HostingApi,
        mode: Prefetch,
    ) -> Self {
        Self {
            related: &[],
            space: None,
            cache,
            api,
            mode,
            outcomes: HashMap::new(),
            digests: HashMap::new(),
            aborted: None,
            error: CallError::NotConnected,
        }
    }

    /// Stores manifests on disk, or in memory if there is no disk. Returns an outcome for each ID.
    pub(crate) async fn run(mut self, ids: &[String]) -> HashMap<String, Outcome> {
        if ids.len() > MAX_JOINED_BATCH {
            self.load(ids).await;
        } else {
            let cache = self.cache;
            let mut claim = Claim::new(&cache.loads, ids);
            self.load(&claim.ids).await;
            claim.wait_for_rest().await;
            self.load(&claim.ids).await;
        }
        let remaining = self.aborted.unwrap_or(Err(self.error.into()));
        for id in ids {
            self.outcomes.entry(id.clone()).or_insert_with(|| remaining.clone());
        }
        self.outcomes
    }

    /// Runs step 3. Concurrent batches share the download of each manifest.
    pub(crate) async fn download_once(&mut self, ids: &[String]) {
        let cache = self.cache;
        let mut claim = Claim::new(&cache.downloads, ids);
        self.download(&claim.ids, None).await;
        claim.wait_for_rest().await;
        self.download(&claim.ids, None).await;
    }

    async fn load(&mut self, ids: &[String]) {
        if !self.api.has_peers() {
            return self.download_once(ids).await;
        }
        self.download(ids, Some(MAX_UNSHARED_BYTES)).await;
        let large: Vec<String> =
            ids.iter().filter(|id| self.digests.contains_key(*id)).cloned().collect();
        let limit = if self.mode == Prefetch::Few { PEER_TIMEOUT } else { BULK_PEER_TIMEOUT };
        if timeout(limit, self.load_through_peers(&large)).await.is_err() {
            tracing::debug!("peers did not return manifests in time; downloading them directly");
        }
        self.download_once(&large).await;
        // Every control plane has failed for the manifests that are still missing.
        self.copy_from_peers(ids).await;
    }

    async fn load_through_peers(&mut self, ids: &[String]) {
        self.copy_from_peers(ids).await;
        let missing = self.find_missing(ids).await;
        self.api.load_on_owners(&missing, self.related).await;
        self.copy_from_peers(&missing).await;
    }

    async fn copy_from_peers(&mut self, ids: &[String]) {
        let mut misses = 0;
        for id in self.find_missing(ids).await {
            if misses == MAX_PEER_MISSES || self.aborted.is_some() {
                break;
            }
            let digest = self.digests.get(&id).cloned();
            let copy = self.api.find_manifest_on_peers(&id).await;
            let matching =
                copy.filter(|bytes| digest.is_none_or(|digest| blake3::hash(bytes) == digest[..]));
            if let Some(bytes) = matching {
                misses = 0;
                self.store(id, bytes).await;
            } else {
                misses += 1;
            }
        }
    }

    async fn download(&mut self, ids: &[String], max_new_bytes: Option<u64>) {
        let missing = self.find_missing(ids).await;
        let cache = self.cache;
        let mut download = Download::new(&cache.bases, self.api, missing);
        download.related = self.related;
        download.max_new_bytes = max_new_bytes;
        while self.aborted.is_none()
            && let Some((id, received)) = download.receive().await
        {
            match received {
                Received::Complete(bytes) => self.store(id, bytes).await,
                Received::Digest(digest) => {
                    self.digests.insert(id, digest);
                }
            }
        }
        if download.error != CallError::NotConnected {
            self.error = download.error;
        }
    }

    /// Returns the IDs that must still be transferred. Each step checks again, because other loads run concurrently.
    async fn find_missing(&mut self, ids: &[String]) -> Vec<String> {
        let mut missing = Vec::new();
        for id in ids {
            if self.outcomes.contains_key(id) {
                continue;
            }
            if self.is_out_of_space() {
                self.record(id.clone(), Ok(None));
            } else if let Some(outcome) = self.cache.check_stored(id, self.mode).await {
                self.record(id.clone(), outcome);
            } else if self.aborted.is_none() {
                missing.push(id.clone());
            }
        }
        missing
    }

    async fn store(&mut self, id: String, bytes: Bytes) {
        let outcome = if self.is_out_of_space() {
            Ok(None)
        } else {
            self.cache.store_prefetched(&id, bytes, self.mode).await
        };
        if !matches!(outcome, Ok(Some(_))) {
            self.aborted = Some(outcome.clone());
        }
        self.record(id, outcome);
    }

    fn record(&mut self, id: String, outcome: Outcome) {
        if let Some(space) = self.space
            && let Ok(Some(size)) = &outcome
        {
            // Batches that share the space run in one task, so no update is lost.
            space.store(space.load(Relaxed).saturating_sub(*size), Relaxed);
        }
        self.outcomes.insert(id, outcome);
    }

    fn is_out_of_space(&self) -> bool {
        self.space.is_some_and(|space| space.load(Relaxed) == 0)
    }
}

/// Locks on the manifests that no other load is working on. It never waits while it holds one, so it cannot deadlock.
struct Claim<'a> {
    table: &'a SingleFlight<Box<str>>,
    /// The manifests to load now.
    ids: Vec<String>,
    busy: Vec<String>,
    leaders: Vec<Leader>,
}

impl<'a> Claim<'a> {
    fn new(table: &'a SingleFlight<Box<str>>, ids: &[String]) -> Self {
        let mut claim = Self { table, ids: Vec::new(), busy: Vec::new(), leaders: Vec::new() };
        for id in ids {
            match table.enter(id.as_str().into()).and_then(|flight| flight.try_lead()) {
                Some(leader) => {
                    claim.leaders.push(leader);
                    claim.ids.push(id.clone());
                }
                None => claim.busy.push(id.clone()),
            }
        }
        claim
    }

    /// Releases the locks, waits for the other loads, and sets `ids` to their manifests in case they failed.
    async fn wait_for_rest(&mut self) {
        self.leaders.clear();
        self.ids = std::mem::take(&mut self.busy);
        let finished = async {
            for id in &self.ids {
                drop(self.table.acquire(id.as_str().into(), MAX_WAIT).await);
            }
        };
        let _has_finished = timeout(MAX_WAIT, finished).await.is_ok();
        self.leaders = Self::new(self.table, &self.ids).leaders;
    }
}
