//! Content of IPFS: blocks from gateways, each proved by its CID before a byte of it is used.
//!
//! - `course`, `gateway`: one block, from the first gateway that gives it
//! - `reading`, `archive`: a file from any byte on, by blocks, or by many in one answer
//! - `body`: what a fill gets so
//! - `copies`: what the same bytes are called on Walrus
//!
//! Gateways are origins as aggregators are: in a pool of their own, ranked and ejected by how they do.

mod archive;
mod body;
mod copies;
mod course;
pub(crate) mod error;
mod gateway;
pub(crate) mod metrics;
mod reading;

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::Bytes;
use futures_util::{StreamExt as _, stream::FuturesUnordered};
use moka::sync::Cache;
use parking_lot::Mutex;
use tokio::{
    sync::Semaphore,
    time::{Instant, sleep, timeout},
};
use wcdn_ipfs::{Cid, Codec, MAX_BLOCK, Node};
pub(crate) use wcdn_proto::ipfs::{block_id, id, withheld_by};
use wcdn_proto::{OriginName, Position};
use wcdn_walrus::HttpClient;

pub(crate) use self::body::Body;
use self::{
    copies::Copies, course::Course, error::IpfsError, gateway::Answer, metrics::IpfsMetrics,
};
use crate::{
    config::Config,
    event_log::Log,
    origin::{Origin, Permit, Pool, attempt::AttemptError, rate_limit::RateLimit},
    single_flight::SingleFlight,
};

/// IPFS, as far as gateways give it. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct Ipfs {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    pool: Pool,
    has_gateways: bool,
    http: HttpClient,
    /// What was removed.
    log: Arc<Log>,
    /// Folders, and files of several blocks.
    nodes: Cache<Cid, Known>,
    /// What nobody gave a moment ago: others who want it need not wait as long.
    missing: Cache<Cid, IpfsError>,
    single_flight: SingleFlight<Cid>,
    /// For blocks that are being received, in KiB. Whoever has some of it waits for nobody here.
    room: Semaphore,
    /// For blocks that came before their turn, in KiB. Nobody waits for it.
    ahead: Arc<Semaphore>,
    /// Archives that may be read at once.
    archives: Arc<Semaphore>,
    /// Gateways that knew none lately.
    without_archives: Cache<OriginName, ()>,
    /// How many blocks of files are asked for one by one.
    parts: Mutex<RateLimit>,
    copies: Copies,
    metrics: Arc<IpfsMetrics>,
}

/// A node with what it weighs.
#[derive(Debug, Clone)]
struct Known {
    node: Arc<Node>,
    weight: u32,
    /// The position that was known when its block was asked for: a purge since then has removed it.
    token: Position,
}

/// How long a gateway is waited for at least, and at most, before another is asked as well: one that has a block sends it at
/// once, one that looks for it may take as long as it is let.
const PATIENCE: (Duration, Duration) = (Duration::from_millis(300), Duration::from_secs(2));

/// Whoever sends so many bytes in that time is left to it.
const STEADY: usize = 16 << 10;

/// How long a file that has begun waits for gateways that are busy, and how long between two tries.
const BUSY: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(250);

/// How long it is believed that nobody gives a node, and how many such are remembered.
const MISSING_TTL: Duration = Duration::from_secs(2);
const MAX_MISSING: u64 = 16_384;

/// How long it is believed that a gateway knows no archives.
const NO_ARCHIVES_TTL: Duration = Duration::from_secs(600);

/// Nodes asked for at once.
const MAX_LOOKING: usize = 1_024;

/// Bytes that a node takes in memory beside those of its block: by itself, and for each link.
const OVERHEAD: usize = 512;
const LINK: usize = 192;

const KIB: usize = 1 << 10;

impl Ipfs {
    /// The gateways of a configuration, in good standing.
    pub(crate) fn new(
        config: &Config,
        http: &HttpClient,
        log: Arc<Log>,
        metrics: &Arc<IpfsMetrics>,
    ) -> Self {
        let (gateways, fetch) = (config.gateways(), config.ipfs.fetch(&config.fetch));
        // A quarter each: what is known, archives, blocks that come, and those that came before their turn.
        let quarter = usize::try_from(config.ipfs.memory.bytes() / 4).unwrap_or(usize::MAX / 4);
        let room = || Semaphore::new((quarter / KIB).min(Semaphore::MAX_PERMITS));
        let nodes = Cache::builder().max_capacity(quarter as u64);
        let missing = Cache::builder().max_capacity(MAX_MISSING).time_to_live(MISSING_TTL);
        // Half of what gateways may be asked for is left for those who ask for something new.
        let count = u32::try_from(gateways.len()).unwrap_or(u32::MAX);
        let parts = RateLimit::new(fetch.origin_rate.saturating_mul(count) / 2, Instant::now());
        let shared = Shared {
            has_gateways: !gateways.is_empty(),
            pool: Pool::new(gateways, http, fetch, &metrics.gateways),
            http: http.clone(),
            log,
            nodes: nodes.weigher(|_, known: &Known| known.weight).build(),
            missing: missing.build(),
            single_flight: SingleFlight::new(MAX_LOOKING),
            room: room(),
            ahead: Arc::new(room()),
            archives: Arc::new(Semaphore::new((quarter / MAX_BLOCK).min(Semaphore::MAX_PERMITS))),
            without_archives: Cache::builder().time_to_live(NO_ARCHIVES_TTL).build(),
            parts: Mutex::new(parts),
            copies: Copies::new(config.control.is_given()),
            metrics: Arc::clone(metrics),
        };
        Self { shared: Arc::new(shared) }
    }

    /// Whether there is anybody to ask.
    pub(crate) fn has_gateways(&self) -> bool {
        self.shared.has_gateways
    }

    /// What is known of the same bytes on Walrus.
    pub(crate) fn copies(&self) -> &Copies {
        &self.shared.copies
    }

    /// Where it is counted.
    pub(crate) fn metrics(&self) -> &IpfsMetrics {
        &self.shared.metrics
    }

    /// The file that a CID names, as a body.
    pub(crate) fn file(&self, cid: &Cid) -> Body {
        Body::new(self.clone(), cid.clone(), false)
    }

    /// The block that it names.
    pub(crate) fn single_block(&self, cid: &Cid) -> Body {
        Body::new(self.clone(), cid.clone(), true)
    }

    /// A node that is known.
    pub(crate) fn known(&self, cid: &Cid) -> Option<Arc<Node>> {
        let known = self.shared.nodes.get(cid)?;
        let is_removed = self.shared.log.removed.covers(&id(cid), known.token);
        (!is_removed).then_some(known.node)
    }

    /// A folder, a part of one, or a file as far as it is in one block.
    ///
    /// # Errors
    /// [`IpfsError`].
    pub(crate) async fn node(&self, cid: &Cid) -> Result<Arc<Node>, IpfsError> {
        if let Some(node) = self.known(cid) {
            return Ok(node);
        }
        let permit = self.shared.single_flight.permit(cid.clone()).ok_or(IpfsError::Full)?;
        let _first = permit.lock().await;
        if let Some(node) = self.known(cid) {
            return Ok(node);
        }
        if let Some(error) = self.shared.missing.get(cid) {
            return Err(error);
        }
        let read = self.read(cid).await;
        if let Err(error) = &read {
            self.shared.missing.insert(cid.clone(), error.clone());
        }
        read
    }

    async fn read(&self, cid: &Cid) -> Result<Arc<Node>, IpfsError> {
        let token = self.shared.log.positions.known();
        let block = self.block(cid, MAX_BLOCK).await?;
        let bytes = block.len();
        let node = Node::read(cid, block).map_err(|error| IpfsError::unreadable(cid, error))?;
        let weight = u32::try_from(OVERHEAD + bytes + LINK * node.links()).unwrap_or(u32::MAX);
        let node = Arc::new(node);
        if cid.codec() == Codec::DagPb {
            self.shared.nodes.insert(cid.clone(), Known { node: Arc::clone(&node), weight, token });
        }
        Ok(node)
    }

    /// A further block of a file. Where gateways have no room it waits for them: the response has begun, and would else be cut.
    async fn part(&self, cid: &Cid, most: usize) -> Result<Bytes, IpfsError> {
        while cid.inline().is_none() && !self.shared.parts.lock().take(Instant::now()) {
            sleep(PAUSE).await;
        }
        let end = Instant::now() + BUSY;
        loop {
            match self.block(cid, most).await {
                Err(IpfsError::Exhausted(refusals)) if refusals.is_busy && Instant::now() < end => {
                    sleep(PAUSE).await;
                }
                block => return block,
            }
        }
    }

    /// A block of `most` bytes at most, from the first gateway that gives it. Whoever keeps us waiting may still do so while
    /// the next one is asked.
    async fn block(&self, cid: &Cid, most: usize) -> Result<Bytes, IpfsError> {
        if let Some(bytes) = cid.inline() {
            return Ok(bytes);
        }
        cid.verifiable().map_err(|cause| IpfsError::unreadable(cid, cause))?;
        let Shared { pool, room, metrics, .. } = &*self.shared;
        let id = id(cid);
        let mut course = Course::new(id, pool.ranked(&id, None));
        let patience = pool.patience().unwrap_or(PATIENCE.1).clamp(PATIENCE.0, PATIENCE.1);
        let came = AtomicUsize::new(0);
        let mut asked = FuturesUnordered::new();
        let mut asks_next = true;
        loop {
            if asks_next {
                match course.next() {
                    Some(permit) => asked.push(self.ask(permit, cid, most, &came)),
                    None if asked.is_empty() => return Err(course.exhausted()),
                    None => {}
                }
            }
            asks_next = match timeout(patience, asked.next()).await {
                Ok(Some((origin, Ok(block)))) => {
                    course.served(&origin);
                    metrics.proved(block.len());
                    return Ok(block);
                }
                Ok(Some((origin, Err(error)))) => {
                    course.failed(&origin, &error)?;
                    true
                }
                Ok(None) => true,
                // Another one is of no use while one sends, or where there is no room for what it would send.
                Err(_) => came.swap(0, Relaxed) < STEADY && room.available_permits() * KIB >= most,
            };
        }
    }

    async fn ask(
        &self,
        permit: Permit,
        cid: &Cid,
        most: usize,
        came: &AtomicUsize,
    ) -> (Arc<Origin>, Result<Bytes, AttemptError>) {
        let origin = Arc::clone(permit.origin());
        (origin, self.receive(permit, cid, most, came).await)
    }

    async fn receive(
        &self,
        permit: Permit,
        cid: &Cid,
        most: usize,
        came: &AtomicUsize,
    ) -> Result<Bytes, AttemptError> {
        let Shared { http, pool, room, .. } = &*self.shared;
        let path = format!("/ipfs/{cid}?format=raw");
        let answer = Answer::open(http, permit, &path, gateway::RAW, pool.fetch()).await?;
        let most = answer.most(most)?;
        // Only now: who looks for what nobody has takes no room from others.
        let _room = room.acquire_many(kib(most)).await;
        let block = answer.whole(most, came).await?;
        if cid.verifies(&block) { Ok(block) } else { Err(AttemptError::Lied) }
    }
}

fn kib(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(KIB)).unwrap_or(u32::MAX)
}
