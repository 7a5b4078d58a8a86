//! One fetch per key at a time, shared by everybody who wants it.
//!
//! The first to miss begins the fill; the rest join it, and all read the bytes as they arrive. The
//! fill is a task of its own: it outlives the viewer who began it as long as another reads along
//! or little is left to fetch. Where it ends, what it got is in the cache, or what went wrong is
//! told to everybody who waits.

mod assemble;
mod blame;
mod body;
mod capacity;
mod charge;
mod coalesce;
mod completion;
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
mod gather;
mod handover;
pub(crate) mod hedge;
mod in_place;
mod large_blob;
mod limits;
mod local_hashes;
pub mod metrics;
mod old_names;
pub(crate) mod origin_request;
mod peer_seeks;
mod plan;
pub mod prefetch;
mod ranges;
mod read_hints;
mod reader;
mod reads;
mod receive;
mod recheck;
mod recovery;
mod request;
mod row_proofs;
mod slicing;
mod sources;
mod state;
mod stored;
mod table;
mod task;
mod upstream;
mod verification;

use std::{
    collections::HashMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicUsize},
    },
};

use parking_lot::Mutex;
use tokio::{
    sync::{Semaphore, watch},
    time::Instant,
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_walrus::Encoding;

#[doc(hidden)]
pub use self::old_names::*;
#[doc(hidden)]
pub use self::{Context as Means, Obtained as Had};
pub use self::{
    coalesce::Obtained,
    reader::{Reader, Ready},
    request::Want,
    state::Head,
};
use self::{
    demand::Demand, limits::Limits, local_hashes::LocalHashes, metrics::FillMetrics, reads::Reads,
    request::FillRequest, state::State,
};
pub(crate) use self::{limits::MAX_SMALL_QUILT, request::FillSource, stored::StoredBody};
use super::{Cache, redis::Redis};
use crate::{
    config::Config,
    entry::{Entry, Key, budget::Budget},
    event_log::Log,
    fetch::{Latch, trace::Traces},
    origin::Pool,
    peer::{Peers, notes::Notes, regions::Regions, wire::Priority},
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
    /// Allows one recheck at a time to compute a blob ID, so that rechecks cannot fill the verifier's queue.
    local_recheck: Semaphore,
    local_hashes: LocalHashes,
    limits: Limits,
    /// What blobs that arrive take together, of the cache's budget.
    arriving: Budget,
    /// What those of them take that nobody reads just now.
    unread: Budget,
    /// The fills that may be joined.
    table: Mutex<Table>,
    /// Those, and the ones that an event overtook and that still have readers.
    running: AtomicUsize,
    traces: Arc<Traces>,
    tasks: TaskTracker,
    shutdown: CancellationToken,
    metrics: Arc<FillMetrics>,
}

type Table = HashMap<(Key, Network), Arc<Fill>, foldhash::fast::RandomState>;

/// The network that a fill reads. A blob's copy is requested when Walrus is slow, so both fills can run at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Network {
    /// The network that the content's ID belongs to.
    Native,
    /// IPFS, for the copy of a Walrus blob.
    Copy,
}

/// One fill. Its task writes the state; readers wait on it.
#[derive(Debug)]
struct Fill {
    key: Key,
    log: Arc<Log>,
    state: watch::Sender<State>,
    started_at: Instant,
    reads: Reads,
    demand: Demand,
    network: Network,
    /// Whether any request waits for the whole body, as one for a file in a quilt does.
    needs_whole_body: AtomicBool,
    /// Set when a peer requests this fill. The fill then queries no peers, because two edges that
    /// each consider the other the owner would deadlock.
    by_itself: Latch,
    /// Set when the first request with [`Priority::Viewer`] joins.
    viewer_joined: Latch,
}

impl Fill {
    fn record_request(&self, request: &FillRequest) {
        if request.is_from_peer {
            self.by_itself.set();
        }
        if request.priority == Priority::Viewer {
            self.viewer_joined.set();
        }
    }

    fn priority(&self) -> Priority {
        if self.viewer_joined.is_set() { Priority::Viewer } else { Priority::Background }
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
            local_recheck: Semaphore::new(1),
            local_hashes: LocalHashes::new(config),
            limits,
            arriving: Budget::new(limits.arriving),
            unread: Budget::new(limits.unread),
            table,
            running,
            traces: Arc::default(),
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

    /// Runs `work` in the background until the edge shuts down.
    pub(crate) fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.shared.tasks.spawn(self.shared.shutdown.clone().run_until_cancelled_owned(work));
    }

    /// Returns the traces of recent fetches.
    pub(crate) fn traces(&self) -> &Arc<Traces> {
        &self.shared.traces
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
