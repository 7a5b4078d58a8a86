//! One fetch per key at a time, shared by everybody who wants it.
//!
//! The first to miss begins the fill; the rest join it, and all read the bytes as they arrive. The
//! fill is a task of its own: it outlives the viewer who began it as long as another reads along
//! or little is left to fetch. Where it ends, what it got is in the cache, or what went wrong is
//! told to everybody who waits.

mod assemble;
mod blame;
mod charge;
mod coalesce;
mod completion;
mod cross_check;
mod demand;
mod empty;
pub mod error;
pub(crate) mod failover;
mod from_disk;
mod from_ipfs;
mod from_keepers;
mod from_peers;
mod from_redis;
mod from_regions;
mod handover;
mod hedge;
mod limits;
pub mod metrics;
mod old_names;
mod peer_seeks;
mod plan;
pub mod prefetch;
mod ranges;
mod reader;
mod reads;
mod receive;
mod recovery;
mod request;
mod row_proofs;
mod slicing;
mod state;
mod stored;
mod task;
mod upstream;
mod verification;

use std::{
    collections::{HashMap, HashSet},
    ops::Range,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
};

use parking_lot::Mutex;
use tokio::{sync::watch, time::Instant};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tracing::Instrument as _;
use wcdn_types::{BlobId, CertifiedBlob, Position};
use wcdn_walrus::Encoding;

#[doc(hidden)]
pub use self::old_names::*;
#[doc(hidden)]
pub use self::{Context as Means, Obtained as Had};
use self::{
    charge::FillCharge, demand::Demand, error::FillError, handover::Handover, limits::Limits,
    metrics::FillMetrics, reads::Reads, request::FillRequest, state::State, task::Task,
};
pub use self::{
    coalesce::Obtained,
    reader::{Reader, Ready},
    request::Want,
    state::Head,
};
pub(crate) use self::{limits::MAX_SMALL_QUILT, request::FillSource, stored::StoredBody};
use super::{Cache, redis::Redis};
use crate::{
    clients::{Account, Charge, ReadAheadShare},
    config::Config,
    content::Source,
    entry::{
        Entry, Key, Part,
        budget::{Budget, Reservation},
    },
    event_log::Log,
    origin::Pool,
    overload::ShedReason,
    peer::{Peers, notes::Notes, regions::Regions, wire::Priority},
    storage_nodes::{PendingHashes, StorageNodes},
    verify::Verifier,
};

/// The fills under way.
#[derive(Debug, Clone)]
pub struct Fills {
    shared: Arc<Shared>,
    /// Where those get their bytes that are begun by this.
    way: FillSource,
}

/// What fills work with.
#[derive(Debug)]
pub struct Context {
    /// Where entries go.
    pub cache: Arc<Cache>,
    /// Where bytes come from.
    pub pool: Pool,
    /// The tier that is asked first, if there is one.
    pub redis: Option<Redis>,
    /// The other nodes of the region, if they are asked.
    pub peers: Option<Peers>,
    /// What other regions vouch for, if anybody tells of it.
    pub notes: Option<Notes>,
    /// Who checks them.
    pub verifier: Verifier,
    /// Where it is counted.
    pub metrics: Arc<FillMetrics>,
    /// Where the tasks of fills run.
    pub tasks: TaskTracker,
    /// What ends them.
    pub shutdown: CancellationToken,
}

#[derive(Debug)]
struct Shared {
    cache: Arc<Cache>,
    pool: Pool,
    redis: Option<Redis>,
    peers: Option<Peers>,
    regions: OnceLock<Regions>,
    notes: Option<Notes>,
    verifier: Verifier,
    limits: Limits,
    /// What blobs that arrive take together, of the cache's budget.
    arriving: Budget,
    /// What those of them take that nobody reads just now.
    unread: Budget,
    /// The fills that may be joined.
    table: Mutex<Table>,
    /// Those, and the ones that an event overtook and that still have readers.
    running: AtomicUsize,
    tasks: TaskTracker,
    shutdown: CancellationToken,
    metrics: Arc<FillMetrics>,
}

type Table = HashMap<Key, Arc<Fill>, foldhash::fast::RandomState>;

/// One fill. Its task writes the state; readers wait on it.
#[derive(Debug)]
struct Fill {
    key: Key,
    log: Arc<Log>,
    state: watch::Sender<State>,
    started_at: Instant,
    reads: Reads,
    demand: Demand,
    /// Whether any request waits for the whole body, as one for a file in a quilt does.
    needs_whole_body: AtomicBool,
    /// Cancelled once a peer asked for it: who is asked asks no other peer in turn, or two nodes that
    /// take each other for the owner would wait for each other.
    by_itself: CancellationToken,
    /// Cancelled when the first request with [`Priority::Viewer`] joins.
    viewer_joined: CancellationToken,
}

impl Fill {
    fn record_request(&self, request: &FillRequest) {
        if request.is_from_peer {
            self.by_itself.cancel();
        }
        if request.priority == Priority::Viewer {
            self.viewer_joined.cancel();
        }
    }

    fn priority(&self) -> Priority {
        if self.viewer_joined.is_cancelled() { Priority::Viewer } else { Priority::Background }
    }
}

/// How a key that was missed can be had.
#[derive(Debug)]
pub enum Joined {
    /// It has arrived in the meantime.
    Hit(Arc<Entry>),
    /// By reading along.
    Reader {
        /// The share in the fill.
        reader: Reader,
        /// Whether somebody else had begun it.
        collapsed: bool,
    },
}

impl Fills {
    /// No fills yet.
    pub fn new(config: &Config, encoding: Encoding, context: Context) -> Self {
        let limits = Limits::of(config, encoding);
        let Context { cache, pool, redis, peers, notes, verifier, metrics, tasks, shutdown } =
            context;
        let (table, running) = (Mutex::default(), AtomicUsize::new(0));
        let shared = Shared {
            cache,
            pool,
            redis,
            peers,
            regions: OnceLock::new(),
            notes,
            verifier,
            limits,
            arriving: Budget::new(limits.arriving),
            unread: Budget::new(limits.unread),
            table,
            running,
            tasks,
            shutdown,
            metrics,
        };
        Self { shared: Arc::new(shared), way: FillSource::Walrus }
    }

    /// The same fills; those that are begun by it get their bytes in this way.
    pub(crate) fn by(&self, way: FillSource) -> Self {
        Self { shared: Arc::clone(&self.shared), way }
    }

    /// Joins the fill of `key`, beginning it at the cost of `account` if nobody has. `total` is the
    /// length of the blob, where it is known; slices need it.
    ///
    /// # Errors
    /// [`FillError::Shed`] when too many fills are under way or were begun a moment ago,
    /// [`FillError::Throttled`] when too many are or were by this client.
    pub fn join(
        &self,
        key: Key,
        total: Option<u64>,
        account: &Account,
    ) -> Result<Joined, FillError> {
        self.join_to_read(key, total, account, None)
    }

    /// Like [`Self::join`], and has the fill fetch `read` first.
    pub(crate) fn join_to_read(
        &self,
        key: Key,
        total: Option<u64>,
        account: &Account,
        read: Option<Range<u64>>,
    ) -> Result<Joined, FillError> {
        let request = FillRequest { read, ..FillRequest::for_viewer(key, total, &self.way) };
        self.join_for(&request, account, None)
    }

    fn join_for(
        &self,
        request: &FillRequest,
        account: &Account,
        handover: Option<Handover>,
    ) -> Result<Joined, FillError> {
        let key = request.key;
        let mut table = self.shared.table.lock();
        if let Some(fill) = table.get(&key) {
            fill.needs_whole_body.fetch_or(request.want == Want::Whole, Relaxed);
            fill.record_request(request);
            let reader = Reader::new(Arc::clone(fill), request);
            return Ok(Joined::Reader { reader, collapsed: true });
        }
        // A fill admits its entry before it leaves the table, so looking again under the lock
        // finds what arrived since the caller's miss.
        if let super::Lookup::Hit(entry) = self.shared.cache.lookup(&key) {
            return Ok(Joined::Hit(entry));
        }
        if self.shared.running.load(Relaxed) >= self.shared.limits.fills_for(request) {
            self.shared.metrics.shed(ShedReason::Fills);
            return Err(FillError::Shed(ShedReason::Fills));
        }
        let charge = FillCharge::new(account);
        if request.is_retry || !self.shared.is_on_disk(request) {
            charge.take(&self.shared.metrics)?;
        }
        let fill = Arc::new(Fill {
            key,
            log: Arc::clone(self.shared.cache.log()),
            state: watch::Sender::new(State::default()),
            started_at: Instant::now(),
            reads: Reads::default(),
            demand: Demand::default(),
            needs_whole_body: AtomicBool::new(request.want == Want::Whole),
            by_itself: CancellationToken::new(),
            viewer_joined: CancellationToken::new(),
        });
        fill.record_request(request);
        let reader = Reader::new(Arc::clone(&fill), request);
        table.insert(key, Arc::clone(&fill));
        let task = Task::new(Arc::clone(&self.shared), fill, request, charge, handover);
        let span = tracing::info_span!("fill", blob = %key.id);
        // A future of this size is moved several times on its way into a task.
        self.shared.tasks.spawn(Box::pin(task.run().instrument(span)));
        Ok(Joined::Reader { reader, collapsed: false })
    }

    /// Takes the fills of these blobs out of the table: who asks from now on begins anew, who reads
    /// along reads on. What they bring is not kept, for their tokens tell how old it is. How many
    /// there were.
    pub fn forget(&self, ids: &[BlobId]) -> u64 {
        // Who begins a fill after this look knows of the event.
        if self.shared.table.lock().is_empty() {
            return 0;
        }
        let ids: HashSet<_, foldhash::fast::RandomState> = ids.iter().collect();
        self.forget_if(|key| ids.contains(&key.id))
    }

    /// The same for all fills.
    pub fn forget_all(&self) -> u64 {
        self.forget_if(|_| true)
    }

    fn forget_if(&self, is_removed: impl Fn(&Key) -> bool) -> u64 {
        let mut table = self.shared.table.lock();
        let before = table.len();
        table.retain(|key, _| !is_removed(key));
        (before - table.len()) as u64
    }

    /// Knows from the log that there is a blob, and its digest. Whoever asks for it from now on asks anew.
    pub fn certified(&self, blob: &CertifiedBlob, at: Position) {
        self.shared.notes.iter().for_each(|notes| notes.certified(blob, at));
        self.forget(&[blob.id]);
    }

    /// Whether a blob is being fetched.
    pub fn is_filling(&self, id: &BlobId) -> bool {
        self.shared.table.lock().contains_key(&Key { id: *id, part: Part::Whole })
    }

    fn whole_fill(&self, id: &BlobId) -> Option<Arc<Fill>> {
        self.shared.table.lock().get(&Key { id: *id, part: Part::Whole }).cloned()
    }

    /// Returns the offset up to which a running fill of the whole blob serves a reader without delay. That is
    /// `u64::MAX` if the fill fetches any offset on demand.
    pub(crate) fn reached(&self, id: &BlobId) -> Option<u64> {
        let fill = self.whole_fill(id)?;
        let state = fill.state.borrow();
        let can_seek = matches!(self.way, FillSource::Walrus) && !state.is_sequential;
        Some(if can_seek { u64::MAX } else { state.got })
    }

    /// Returns whether a blob's fill is likely to finish before a new request would.
    pub(crate) fn is_nearly_filled(&self, id: &BlobId) -> bool {
        self.whole_fill(id).is_some_and(|fill| {
            let (speed, state) = (self.shared.pool.fastest(), fill.state.borrow());
            let in_flight = match state.is_sequential {
                true => speed.bytes_per_round_trip(),
                false => speed.window_bytes(),
            };
            state.missing_bytes().is_some_and(|missing| missing <= in_flight)
                && fill.started_at.elapsed() >= speed.latency / 2
        })
    }

    /// Returns whether storage nodes are expected to supply a blob's length and row hashes.
    pub(crate) fn expects_hashes(&self) -> bool {
        matches!(self.way, FillSource::Walrus)
            && self.shared.limits.proves_rows
            && self.shared.verifier.storage_nodes().is_some_and(StorageNodes::is_reachable)
    }

    /// Requests a blob's hashes from storage nodes.
    pub(crate) fn request_hashes(&self, id: BlobId) -> Option<PendingHashes> {
        self.shared.verifier.ask(id)
    }

    /// Returns whether a client may start a fill that none of its requests needs yet.
    pub(crate) fn may_fetch_ahead(&self, account: &Account) -> bool {
        account.may_charge_ahead() && self.has_room_behind()
    }

    /// Returns whether there is memory for `bytes` that no request needs yet.
    pub(crate) fn has_spare_memory(&self, bytes: u64) -> bool {
        self.shared.cache.has_spare_memory(bytes)
    }

    /// Reserves `bytes` of the share for unread content. A client gets no more than it leaves free, so that the share
    /// is divided among clients.
    pub(crate) fn reserve_read_ahead(
        &self,
        account: &Account,
        bytes: u64,
    ) -> Option<(ReadAheadShare, Reservation)> {
        if !matches!(self.way, FillSource::Walrus) || !self.may_fetch_ahead(account) {
            return None;
        }
        let share = account.read_ahead(bytes, self.shared.unread.free())?;
        Some((share, self.shared.unread.reserve(bytes)?))
    }

    /// Runs `work` in the background until the edge shuts down.
    pub(crate) fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.shared.tasks.spawn(self.shared.shutdown.clone().run_until_cancelled_owned(work));
    }

    /// Has a client pay for asking origins.
    ///
    /// # Errors
    /// As [`Self::join`].
    pub(crate) fn charge(&self, account: &Account) -> Result<Charge, FillError> {
        charge::take(account, &self.shared.metrics)
    }

    /// Whether viewers would find half of the room for fills.
    fn has_room_behind(&self) -> bool {
        self.shared.running.load(Relaxed) < self.shared.limits.fills_behind()
    }

    /// The least bytes of a slice of a blob too large to hold.
    pub fn slice(&self) -> u64 {
        self.shared.limits.slice
    }

    /// Bytes of a slice of such a blob of `total` bytes.
    pub fn slice_of(&self, total: u64) -> u64 {
        self.shared.limits.slice_of(Some(total))
    }

    /// The largest blob that is held as a whole.
    pub fn whole(&self) -> u64 {
        self.shared.limits.whole
    }

    /// Whether bytes are checked at all.
    pub fn checks(&self) -> bool {
        self.shared.limits.checks
    }

    /// Whether a slice of any blob can be had by itself, and proved.
    pub(crate) fn proves_slices(&self) -> bool {
        match &self.way {
            FillSource::Walrus => self.shared.limits.proves_rows,
            FillSource::Ipfs(_) => true,
            FillSource::Copy(_) => false,
        }
    }

    /// Where the bytes come from that it has fetched, if the region has none.
    pub(crate) fn source(&self) -> Source {
        match &self.way {
            FillSource::Walrus => Source::Walrus,
            FillSource::Ipfs(_) | FillSource::Copy(_) => Source::Ipfs,
        }
    }

    /// Whether a length may be asked for by itself: of a blob it is taken from an origin's word, as slices of large ones need it.
    pub fn probes(&self) -> bool {
        match &self.way {
            FillSource::Walrus => !self.shared.limits.strict,
            FillSource::Ipfs(body) => body.may_span_blocks(),
            FillSource::Copy(_) => false,
        }
    }

    /// Whether the region's Redis has a blob: then nothing needs to be asked of origins.
    pub async fn region_holds(&self, id: &BlobId) -> bool {
        match &self.shared.redis {
            Some(redis) if self.shared.cache.log().positions.trusts_caches() => {
                redis.holds(id).await
            }
            _ => false,
        }
    }

    /// The region's Redis, if there is one.
    pub fn redis(&self) -> Option<&Redis> {
        self.shared.redis.as_ref()
    }

    /// What may not be served any more.
    pub fn log(&self) -> &Arc<Log> {
        self.shared.cache.log()
    }

    /// The origins.
    pub fn pool(&self) -> &Pool {
        &self.shared.pool
    }
}
