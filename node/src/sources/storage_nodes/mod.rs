//! Client for Walrus storage nodes, which serve a blob's sliver hashes publicly.
//!
//! The hashes are verified against the blob ID, so any node can supply them. With them, verifying a blob takes a
//! hundredth of the time needed to compute its ID. They are requested in parallel with the body, so they add no
//! latency.

mod hash_cache;
mod latency;
mod membership;
pub mod metrics;
mod nodes;
mod recovery;
mod slivers;

use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
    vec,
};

use futures_util::future::BoxFuture;
use tokio::{
    sync::Notify,
    time::{Instant, sleep, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_types::BlobId;
use wcdn_walrus::{Encoding, SliverHashes, StorageNode, StorageNodeError};

use self::hash_cache::HashCache;
pub use self::{
    membership::Membership,
    nodes::{Node, Nodes},
};
use crate::{
    fetch::race::{Contest, race},
    single_flight::{Flight, SingleFlight},
    storage_nodes::metrics::ProofMetrics,
};

/// Client for the set of storage nodes. Cheap to clone.
#[derive(Debug, Clone)]
pub struct StorageNodes {
    nodes: Arc<Nodes>,
    hash_cache: Arc<HashCache>,
    contact: Arc<Contact>,
    /// Hash requests in flight, which concurrent callers share.
    requests: Arc<SingleFlight<BlobId, HashesResult, HashRequest>>,
    encoding: Encoding,
    metrics: Arc<ProofMetrics>,
    tasks: TaskTracker,
    shutdown: CancellationToken,
}

/// Whether the edge reaches any node. Behind a firewall, most nodes of a large committee still count as healthy, because
/// each request tries only a few.
#[derive(Debug, Default)]
struct Contact {
    responses: AtomicU64,
    /// Set when a wait for hashes has passed without any response, and cleared by the next one.
    is_lost: AtomicBool,
}

impl Contact {
    fn record_response(&self) {
        self.responses.fetch_add(1, Relaxed);
        self.is_lost.store(false, Relaxed);
    }

    fn is_lost(&self) -> bool {
        self.is_lost.load(Relaxed)
    }
}

/// Handle to a request for a blob's hashes.
#[derive(Debug, Clone)]
pub struct PendingHashes {
    flight: Flight<HashesResult, HashRequest>,
}

/// The timing of a request for a blob's hashes.
#[derive(Debug)]
struct HashRequest {
    /// When a healthy node should have responded, by the measured latency.
    overdue_at: Instant,
    urgency: Arc<Notify>,
}

/// Result of a hash request: `None` if no node has the hashes.
type HashesResult = Option<Arc<SliverHashes>>;

/// Number of storage nodes to try per blob. If three lack it, it is too new or no longer stored.
const MAX_NODES_TRIED_PER_BLOB: usize = 3;

/// Number of storage nodes to try for hashes, including those that are down.
const MAX_NODES_CONTACTED: usize = 6;

/// Maximum concurrent hash requests.
const MAX_CONCURRENT_HASH_REQUESTS: usize = 512;

impl StorageNodes {
    /// Creates a client for these storage nodes.
    pub fn new(
        nodes: Vec<StorageNode>,
        encoding: Encoding,
        metrics: &Arc<ProofMetrics>,
        (tasks, shutdown): (TaskTracker, CancellationToken),
    ) -> Self {
        Self {
            nodes: Arc::new(Nodes::new(nodes)),
            hash_cache: Arc::default(),
            contact: Arc::default(),
            requests: Arc::new(SingleFlight::new(MAX_CONCURRENT_HASH_REQUESTS)),
            encoding,
            metrics: Arc::clone(metrics),
            tasks,
            shutdown,
        }
    }

    /// Returns the set of storage nodes.
    pub fn nodes(&self) -> Arc<Nodes> {
        Arc::clone(&self.nodes)
    }

    /// Returns whether any storage node is expected to respond.
    pub(crate) fn is_reachable(&self) -> bool {
        !self.contact.is_lost() && self.nodes.has_healthy_node()
    }

    /// Waits up to `max_wait` for hashes that the caller cannot do without, unless no node is expected to respond.
    pub(crate) async fn wait_for_hashes(
        &self,
        pending: &PendingHashes,
        max_wait: Duration,
    ) -> Option<Arc<SliverHashes>> {
        if self.contact.is_lost() {
            return pending.now();
        }
        let responses = self.contact.responses.load(Relaxed);
        let was_running = pending.flight.result().is_none();
        let hashes = pending.within(max_wait).await;
        if hashes.is_none() && was_running && self.contact.responses.load(Relaxed) == responses {
            self.contact.is_lost.store(true, Relaxed);
        }
        hashes
    }

    /// Returns a blob's hashes if they are in memory.
    pub(crate) fn cached_hashes(&self, id: &BlobId) -> Option<Arc<SliverHashes>> {
        self.hash_cache.get(id)
    }

    /// Caches hashes that the edge has computed and verified, because no node returned them.
    pub(crate) fn add_local_hashes(&self, id: BlobId, hashes: &Arc<SliverHashes>) {
        self.hash_cache.insert(id, hashes);
    }

    /// Starts fetching a blob's hashes, or joins a request in flight. Returns `None` if there are no nodes or too many
    /// requests are in flight. The request is cancelled when all its handles are dropped.
    pub fn request_hashes(&self, id: BlobId) -> Option<PendingHashes> {
        if let Some(hashes) = self.hash_cache.get(&id) {
            let request = HashRequest { overdue_at: Instant::now(), urgency: Arc::default() };
            return Some(PendingHashes { flight: Flight::finished(Some(hashes), request) });
        }
        if self.nodes.is_empty() {
            return None;
        }
        let mut requests = self.requests.lock();
        if let Some(flight) = requests.join(&id) {
            return Some(PendingHashes { flight });
        }
        let urgency = Arc::new(Notify::new());
        let request = HashRequest {
            overdue_at: Instant::now() + self.nodes.average_latency().overdue_after(0),
            urgency: Arc::clone(&urgency),
        };
        let (flight, mut leader) = requests.start(id, request)?;
        drop(requests);
        let (this, shutdown) = (self.clone(), self.shutdown.clone());
        self.tasks.spawn(shutdown.run_until_cancelled_owned(async move {
            let found = tokio::select! {
                found = this.fetch_hashes(&id, &urgency) => found.map(Arc::new),
                () = leader.abandoned() => return,
            };
            found.iter().for_each(|hashes| this.hash_cache.add(id, hashes));
            this.metrics.record_hash_request(if found.is_some() { "given" } else { "missing" });
            leader.finish(found);
        }));
        Some(PendingHashes { flight })
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `request_hashes`")]
    pub fn ask(&self, id: BlobId) -> Option<PendingHashes> {
        self.request_hashes(id)
    }

    /// Tries nodes in turn, starting the next as soon as one fails or is slow. The first success wins.
    async fn fetch_hashes(&self, id: &BlobId, urgency: &Notify) -> Option<SliverHashes> {
        let untried = self.nodes.pick_healthiest(MAX_NODES_CONTACTED).into_iter();
        let mut search =
            HashSearch { client: self, id, urgency, untried, lacking: 0, has_failed: false };
        race(&mut search, &mut Vec::new()).await
    }

    async fn fetch_hashes_from(&self, node: Arc<Node>, id: &BlobId) -> Option<SliverHashes> {
        let (started, bytes) = (Instant::now(), SliverHashes::bcs_len(self.encoding));
        let hashes = self
            .run_tracked_request(&node, id, bytes, node.client.hashes(self.encoding, id))
            .await?;
        self.nodes.record_latency(&node, started.elapsed());
        Some(hashes)
    }

    /// Runs a request for about `bytes` with the node's timeout, and updates the node's health.
    ///
    /// 400, 404 and 451 are not failures: they concern one blob or shard, and the node works.
    async fn run_tracked_request<T>(
        &self,
        node: &Node,
        id: &BlobId,
        bytes: usize,
        request: impl Future<Output = Result<T, StorageNodeError>>,
    ) -> Option<T> {
        let limit = self.nodes.latency_of(node).timeout(bytes);
        let url = node.client.url();
        match timeout(limit, request).await {
            Ok(Ok(response)) => {
                node.record_success();
                self.contact.record_response();
                return Some(response);
            }
            Ok(Err(error))
                if error.is_about_blob() || matches!(error, StorageNodeError::Elsewhere) =>
            {
                node.record_success();
                self.contact.record_response();
                return None;
            }
            Ok(Err(error)) => {
                let error = &error as &dyn std::error::Error;
                tracing::debug!(node = %url, blob = %id, error, "storage node request failed");
            }
            Err(_) => {
                tracing::debug!(node = %url, blob = %id, ?limit, "storage node request timed out")
            }
        }
        node.failed();
        self.metrics.record_node_failure();
        None
    }
}

/// The rules for querying storage nodes for one blob's hashes.
struct HashSearch<'a> {
    client: &'a StorageNodes,
    id: &'a BlobId,
    urgency: &'a Notify,
    untried: vec::IntoIter<Arc<Node>>,
    /// Number of working nodes that do not have the blob.
    lacking: usize,
    /// Whether a request has failed since the last one started.
    has_failed: bool,
}

impl<'a> Contest for HashSearch<'a> {
    type Attempt = BoxFuture<'a, (Option<SliverHashes>, Arc<Node>)>;
    type Output = Option<SliverHashes>;

    async fn next_attempt(&mut self, running: usize) -> Result<Self::Attempt, Self::Output> {
        let Self { client, id, .. } = *self;
        if running > 0 && !self.has_failed {
            tokio::select! {
                () = self.urgency.notified(), if running == 1 => {}
                () = sleep(client.nodes.average_latency().hedge_delay()) => {}
            }
        }
        self.has_failed = false;
        match self.untried.next() {
            Some(node) => Ok(Box::pin(async move {
                (client.fetch_hashes_from(Arc::clone(&node), id).await, node)
            })),
            None if running == 0 => Err(None),
            None => pending().await,
        }
    }

    fn judge(
        &mut self,
        _: Self::Attempt,
        (hashes, node): (Option<SliverHashes>, Arc<Node>),
        _: &[Self::Attempt],
    ) -> Option<Self::Output> {
        if hashes.is_some() {
            return Some(hashes);
        }
        self.has_failed = true;
        self.lacking += usize::from(!node.is_in_backoff());
        (self.lacking >= MAX_NODES_TRIED_PER_BLOB).then_some(None)
    }
}

impl PendingHashes {
    /// Queries a second storage node at once, because a viewer's origin request cannot start without the hashes.
    pub(crate) fn hedge_now(&self) {
        self.flight.details().urgency.notify_one();
    }

    /// Returns the hashes if they have arrived.
    pub fn now(&self) -> Option<Arc<SliverHashes>> {
        self.flight.result().flatten()
    }

    /// Waits up to `max_wait` for the hashes. Returns `None` early if no node has them.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub async fn within(&self, max_wait: Duration) -> Option<Arc<SliverHashes>> {
        timeout(max_wait, self.flight.wait()).await.ok()?.flatten()
    }

    /// Like [`Self::within`], but waits longer than `at_least` while a healthy node can still be expected to respond.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub async fn wait_until_overdue(&self, at_least: Duration) -> Option<Arc<SliverHashes>> {
        let overdue_at = self.flight.details().overdue_at;
        self.within(at_least.max(overdue_at.duration_since(Instant::now()))).await
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `wait_until_overdue`")]
    pub async fn until_overdue(&self, at_least: Duration) -> Option<Arc<SliverHashes>> {
        self.wait_until_overdue(at_least).await
    }
}

#[cfg(test)]
mod tests;
