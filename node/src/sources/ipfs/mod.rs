//! IPFS client. Fetches blocks from gateways, and verifies each against its CID before use.
//!
//! - `failover`, `gateway`: fetching one block, with failover between gateways
//! - `file_reader`, `archive`: reading a file from any offset, by block or as a CAR stream
//! - `body`: the interface for cache fills
//! - `copies`: mapping between CIDs and Walrus blob IDs
//!
//! Gateways are origins like aggregators, in a separate pool with the same ranking and outlier ejection.

mod archive;
mod body;
mod copies;
pub(crate) mod error;
mod failover;
mod file_reader;
mod gateway;
pub(crate) mod metrics;

use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use moka::sync::Cache;
use parking_lot::Mutex;
use tokio::{
    sync::Semaphore,
    time::{Instant, sleep},
};
use wcdn_ipfs::{Cid, Codec, MAX_BLOCK, Node};
pub(crate) use wcdn_types::ipfs::{block_id, blocking_ids, id};
use wcdn_types::{OriginName, Position};
use wcdn_walrus::HttpClient;

pub(crate) use self::body::IpfsBody;
use self::{
    copies::WalrusIpfsCopyResolver,
    error::IpfsError,
    failover::{GatewayFailover, GatewayLog},
    gateway::GatewayResponse,
    metrics::IpfsMetrics,
};
use crate::{
    config::Config,
    event_log::Log,
    fetch::race::{Contest, race},
    origin::{Origin, Permit, Pool, attempt::AttemptError, rate_limit::RateLimit},
    single_flight::SingleFlight,
};

/// Client for IPFS gateways. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct IpfsClient {
    shared: Arc<IpfsClientInner>,
}

#[derive(Debug)]
struct IpfsClientInner {
    pool: Pool,
    has_gateways: bool,
    http: HttpClient,
    /// Source of purges.
    log: Arc<Log>,
    /// Cached nodes of folders and multi-block files.
    nodes: Cache<Cid, CachedDagNode>,
    /// Negative cache of recent failures, so that other requests fail fast.
    recent_failures: Cache<Cid, IpfsError>,
    single_flight: SingleFlight<Cid>,
    /// Memory budget for blocks being received, in KiB. A holder never waits for another holder.
    receive_budget: Semaphore,
    /// Memory budget for prefetched blocks, in KiB. Never waited for.
    prefetch_budget: Arc<Semaphore>,
    /// Limit on concurrent CAR streams.
    archives: Arc<Semaphore>,
    /// Gateways recently found not to support CAR.
    without_archives: Cache<OriginName, ()>,
    /// Rate limit for file blocks that are requested individually.
    block_rate_limit: Mutex<RateLimit>,
    copies: WalrusIpfsCopyResolver,
    metrics: Arc<IpfsMetrics>,
}

/// A cached node and its memory weight.
#[derive(Debug, Clone)]
struct CachedDagNode {
    node: Arc<Node>,
    weight: u32,
    /// Event log position when the block was requested. A later purge invalidates the node.
    token: Position,
}

/// Minimum and maximum delay before a hedged request to another gateway. A gateway that has the block responds
/// immediately; one that must search may take until the timeout.
const HEDGE_DELAY_RANGE: (Duration, Duration) =
    (Duration::from_millis(300), Duration::from_secs(2));

/// Bytes per hedge delay that count as progress, and suppress the hedged request.
const MIN_PROGRESS_BYTES: usize = 16 << 10;

/// Timeout and retry interval when gateways are busy in the middle of a file.
const GATEWAY_BUSY_TIMEOUT: Duration = Duration::from_secs(10);
const GATEWAY_BUSY_RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// TTL and capacity of the negative cache.
const NEGATIVE_CACHE_TTL: Duration = Duration::from_secs(2);
const NEGATIVE_CACHE_CAPACITY: u64 = 16_384;

/// Time to remember that a gateway does not support CAR.
const CAR_UNSUPPORTED_TTL: Duration = Duration::from_secs(600);

/// Maximum concurrent node lookups.
const MAX_CONCURRENT_DAG_LOOKUPS: usize = 1_024;

/// Memory overhead of a cached node in bytes: fixed, and per link.
const DAG_NODE_OVERHEAD_BYTES: usize = 512;
const DAG_LINK_OVERHEAD_BYTES: usize = 192;

const KIB: usize = 1 << 10;

impl IpfsClient {
    /// Creates a client for the configured gateways, all initially healthy.
    pub(crate) fn new(
        config: &Config,
        http: &HttpClient,
        log: Arc<Log>,
        metrics: &Arc<IpfsMetrics>,
    ) -> Self {
        let (gateways, fetch) = (config.gateways(), config.ipfs.fetch_config(&config.fetch));
        // A quarter each for cached nodes, CAR streams, blocks in transit and prefetched blocks.
        let quarter = usize::try_from(config.ipfs.memory.bytes() / 4).unwrap_or(usize::MAX / 4);
        let new_budget = || Semaphore::new((quarter / KIB).min(Semaphore::MAX_PERMITS));
        let nodes = Cache::builder().max_capacity(quarter as u64);
        let recent_failures =
            Cache::builder().max_capacity(NEGATIVE_CACHE_CAPACITY).time_to_live(NEGATIVE_CACHE_TTL);
        // Leave half of the gateways' request rate for new content.
        let count = u32::try_from(gateways.len()).unwrap_or(u32::MAX);
        let block_rate_limit =
            RateLimit::new(fetch.origin_rate.saturating_mul(count) / 2, Instant::now());
        let shared = IpfsClientInner {
            has_gateways: !gateways.is_empty(),
            pool: Pool::new(gateways, http, fetch, &metrics.gateways),
            http: http.clone(),
            log,
            nodes: nodes.weigher(|_, cached: &CachedDagNode| cached.weight).build(),
            recent_failures: recent_failures.build(),
            single_flight: SingleFlight::new(MAX_CONCURRENT_DAG_LOOKUPS),
            receive_budget: new_budget(),
            prefetch_budget: Arc::new(new_budget()),
            archives: Arc::new(Semaphore::new((quarter / MAX_BLOCK).min(Semaphore::MAX_PERMITS))),
            without_archives: Cache::builder().time_to_live(CAR_UNSUPPORTED_TTL).build(),
            block_rate_limit: Mutex::new(block_rate_limit),
            copies: WalrusIpfsCopyResolver::new(config.control.is_given()),
            metrics: Arc::clone(metrics),
        };
        Self { shared: Arc::new(shared) }
    }

    /// Returns whether any gateway is configured.
    pub(crate) fn has_gateways(&self) -> bool {
        self.shared.has_gateways
    }

    /// Returns the mapping between CIDs and their Walrus copies.
    pub(crate) fn copy_resolver(&self) -> &WalrusIpfsCopyResolver {
        &self.shared.copies
    }

    /// Returns the IPFS metrics.
    pub(crate) fn metrics(&self) -> &IpfsMetrics {
        &self.shared.metrics
    }

    /// Returns the CID's file as a body.
    pub(crate) fn file_body(&self, cid: &Cid) -> IpfsBody {
        IpfsBody::new(self.clone(), cid.clone(), false)
    }

    /// Returns the CID's raw block as a body.
    pub(crate) fn block_body(&self, cid: &Cid) -> IpfsBody {
        IpfsBody::new(self.clone(), cid.clone(), true)
    }

    /// Returns a node from the cache, unless it was purged.
    pub(crate) fn cached_node(&self, cid: &Cid) -> Option<Arc<Node>> {
        let cached = self.shared.nodes.get(cid)?;
        let is_removed = self.shared.log.removed.covers(&id(cid), cached.token);
        (!is_removed).then_some(cached.node)
    }

    /// Returns the node for a CID: a folder, a folder shard, or one block of a file.
    ///
    /// # Errors
    /// [`IpfsError`].
    pub(crate) async fn load_node(&self, cid: &Cid) -> Result<Arc<Node>, IpfsError> {
        if let Some(node) = self.cached_node(cid) {
            return Ok(node);
        }
        let flight =
            self.shared.single_flight.enter(cid.clone()).ok_or(IpfsError::TooManyLookups)?;
        let _leader = flight.lead().await;
        if let Some(node) = self.cached_node(cid) {
            return Ok(node);
        }
        if let Some(error) = self.shared.recent_failures.get(cid) {
            return Err(error);
        }
        let result = self.fetch_node(cid).await;
        if let Err(error) = &result {
            self.shared.recent_failures.insert(cid.clone(), error.clone());
        }
        result
    }

    async fn fetch_node(&self, cid: &Cid) -> Result<Arc<Node>, IpfsError> {
        let token = self.shared.log.positions.known();
        let block = self.fetch_block(cid, MAX_BLOCK, &GatewayLog::default()).await?;
        let bytes = block.len();
        let node = Node::read(cid, block).map_err(|error| IpfsError::unreadable(cid, error))?;
        let weight =
            u32::try_from(DAG_NODE_OVERHEAD_BYTES + bytes + DAG_LINK_OVERHEAD_BYTES * node.links())
                .unwrap_or(u32::MAX);
        let node = Arc::new(node);
        if cid.codec() == Codec::DagPb {
            self.shared
                .nodes
                .insert(cid.clone(), CachedDagNode { node: Arc::clone(&node), weight, token });
        }
        Ok(node)
    }

    /// Fetches a later block of a file. Retries while gateways are busy, because failing would abort a response in
    /// progress.
    async fn fetch_file_block(
        &self,
        cid: &Cid,
        max_bytes: usize,
        log: &GatewayLog,
    ) -> Result<Bytes, IpfsError> {
        while cid.inline().is_none() && !self.shared.block_rate_limit.lock().take(Instant::now()) {
            sleep(GATEWAY_BUSY_RETRY_INTERVAL).await;
        }
        let deadline = Instant::now() + GATEWAY_BUSY_TIMEOUT;
        loop {
            match self.fetch_block(cid, max_bytes, log).await {
                Err(IpfsError::Exhausted(failures))
                    if failures.is_busy && Instant::now() < deadline =>
                {
                    sleep(GATEWAY_BUSY_RETRY_INTERVAL).await;
                }
                block => return block,
            }
        }
    }

    /// Fetches a block of at most `max_bytes` bytes from the first gateway that returns it. A slow request stays open while
    /// the next gateway is tried.
    async fn fetch_block(
        &self,
        cid: &Cid,
        max_bytes: usize,
        log: &GatewayLog,
    ) -> Result<Bytes, IpfsError> {
        if let Some(bytes) = cid.inline() {
            return Ok(bytes);
        }
        cid.verifiable().map_err(|cause| IpfsError::unreadable(cid, cause))?;
        let pool = &self.shared.pool;
        let id = id(cid);
        let (shortest, longest) = HEDGE_DELAY_RANGE;
        let mut search = BlockSearch {
            client: self,
            cid,
            max_bytes,
            failover: GatewayFailover::new(id, pool.ranked(&id, None)),
            log,
            hedge_delay: pool.patience().unwrap_or(longest).clamp(shortest, longest),
            bytes_received: &AtomicUsize::new(0),
            has_failed: false,
        };
        race(&mut search, &mut Vec::new()).await
    }

    async fn request_block(
        &self,
        permit: Permit,
        cid: &Cid,
        max_bytes: usize,
        bytes_received: &AtomicUsize,
    ) -> (Arc<Origin>, Result<Bytes, AttemptError>) {
        let origin = Arc::clone(permit.origin());
        (origin, self.receive_block(permit, cid, max_bytes, bytes_received).await)
    }

    async fn receive_block(
        &self,
        permit: Permit,
        cid: &Cid,
        max_bytes: usize,
        bytes_received: &AtomicUsize,
    ) -> Result<Bytes, AttemptError> {
        let IpfsClientInner { http, pool, receive_budget, .. } = &*self.shared;
        let path = format!("/ipfs/{cid}?format=raw");
        let response =
            GatewayResponse::open(http, permit, &path, gateway::RAW_MEDIA_TYPE, pool.fetch())
                .await?;
        let max_bytes = response.checked_content_length(max_bytes)?;
        // Reserve memory only after the headers arrive, so that searches for missing content hold none.
        let _reservation = receive_budget.acquire_many(bytes_to_kib(max_bytes)).await;
        let block = response.read_to_end(max_bytes, bytes_received).await?;
        if cid.verifies(&block) { Ok(block) } else { Err(AttemptError::Lied) }
    }
}

/// The rules for querying gateways for one block.
struct BlockSearch<'a> {
    client: &'a IpfsClient,
    cid: &'a Cid,
    max_bytes: usize,
    failover: GatewayFailover,
    log: &'a GatewayLog,
    hedge_delay: Duration,
    /// Bytes that all requests have received since the last check for progress.
    bytes_received: &'a AtomicUsize,
    /// Whether a request has failed since the last one started.
    has_failed: bool,
}

impl<'a> Contest for BlockSearch<'a> {
    type Attempt = BoxFuture<'a, (Arc<Origin>, Result<Bytes, AttemptError>)>;
    type Output = Result<Bytes, IpfsError>;

    async fn next_attempt(&mut self, running: usize) -> Result<Self::Attempt, Self::Output> {
        let Self { client, cid, max_bytes, bytes_received, .. } = *self;
        let mut is_due = running == 0 || self.has_failed;
        // Do not hedge while a gateway is making progress, or when there is no memory for another response.
        while !is_due {
            sleep(self.hedge_delay).await;
            is_due = bytes_received.swap(0, Relaxed) < MIN_PROGRESS_BYTES
                && client.shared.receive_budget.available_permits() * KIB >= max_bytes;
        }
        self.has_failed = false;
        match self.failover.next_gateway() {
            Some(permit) => {
                Ok(Box::pin(client.request_block(permit, cid, max_bytes, bytes_received)))
            }
            None if running == 0 => Err(Err(self.failover.exhausted_error())),
            None => pending().await,
        }
    }

    fn judge(
        &mut self,
        _: Self::Attempt,
        (origin, result): (Arc<Origin>, Result<Bytes, AttemptError>),
        _: &[Self::Attempt],
    ) -> Option<Self::Output> {
        match result {
            Ok(block) => {
                self.failover.record_success(&origin, self.log);
                self.client.shared.metrics.record_verified_block(block.len());
                Some(Ok(block))
            }
            Err(error) => {
                self.has_failed = true;
                self.failover.record_failure(&origin, &error).err().map(Err)
            }
        }
    }
}

fn bytes_to_kib(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(KIB)).unwrap_or(u32::MAX)
}
