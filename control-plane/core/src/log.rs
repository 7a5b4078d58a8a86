//! The event log. One task owns it, and commits concurrent changes in one transaction.
//!
//! While a transaction is being written, requests gather; the next one takes all of them, up to
//! `MAX_EVENTS`. So a lone request waits for nobody, and under load a hundred share one write to the
//! disk. What was committed is true in memory, and told to everybody, before anybody gets an answer.
//!
//! Other control planes may write to the same store. What they committed is read as it is heard of, and
//! before own changes that come after it, so that memory and everybody who is told see one order.

mod announcer;
mod bulk;
mod follow;
mod ids;
mod names;
pub mod ops;
mod pacer;

use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
    time::Duration,
};

use futures_util::future::BoxFuture;
use parking_lot::RwLock;
use tokio::{
    sync::{Notify, mpsc, oneshot, watch},
    time::{Instant, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_gossip::frame::{Frame, SigningKey};
use wcdn_proto::{Position, pb::edge::v1::OriginPool};
use wcdn_store::{
    Store, StoreError,
    jobs::FencingToken,
    log::{
        LogRequestRefused, Most,
        model::{CommittedChange, Request},
        prune::Retention,
        state::LogState,
    },
};

pub use self::announcer::NameAnnouncer;
use self::{pacer::BulkWorkPacer, writer::Writer};
use crate::{jobs::Jobs, metrics::Metrics};

/// How long whoever wants to know of others' commits waits for them.
const LOOK: Duration = Duration::from_secs(3);

/// What is told of a commit, before those who asked for it are answered.
pub struct Commit<'a> {
    /// The last event now.
    pub head: Position,
    /// New frames, in order.
    pub frames: &'a [Frame],
    /// New changes, in order.
    pub changes: &'a [CommittedChange],
    /// When they were committed, or before that.
    pub since: Instant,
    /// Whether they were committed here: others send what they committed themselves.
    pub is_own: bool,
}

/// Who is told of a commit; it must not block. A higher epoch without frames is told too.
pub type OnCommit = Box<dyn Fn(&Commit<'_>) + Send + Sync>;

/// A handle to the log. Clones share it.
#[derive(Debug, Clone)]
pub struct Log {
    jobs: mpsc::Sender<Job>,
    key: Arc<SigningKey>,
    head: watch::Receiver<Position>,
    pool: watch::Receiver<OriginPool>,
    state: Arc<RwLock<LogState>>,
    key_changes: Arc<AtomicU64>,
    most: Most,
    pacer: Arc<BulkWorkPacer>,
    queue: Arc<bulk::BulkJobQueue>,
    /// Signals between uploads and the publisher of names.
    pub names: Arc<NameAnnouncer>,
}

/// Why the log did not do what it was asked for.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// More waits already than may.
    #[error("too many changes are waiting to be written to the event log")]
    Full,
    /// The process ends.
    #[error("the event log is closed")]
    Closed,
    /// The store failed; whether it was done is not known.
    #[error("cannot write to the event log")]
    Store(#[source] Arc<StoreError>),
    /// It makes no sense any more.
    #[error("refused")]
    Refused(LogRequestRefused),
}

#[derive(Debug)]
enum Job {
    Append(Box<Waiting>),
    Raise(Position, oneshot::Sender<Result<Position, LogError>>),
    Prune(Retention, FencingToken, oneshot::Sender<Result<u64, LogError>>),
    Look(oneshot::Sender<()>),
}

#[derive(Debug)]
struct Waiting {
    request: Request,
    answer: oneshot::Sender<Result<CommittedChange, LogError>>,
}

/// How much a log takes.
#[derive(Debug, Clone, Copy)]
pub struct LogLimits {
    /// Changes that wait to be written.
    pub max_waiting: usize,
    /// Ids of each kind.
    pub most: Most,
}

#[wcdn_boxed::boxed]
impl Log {
    /// Reads the store and starts the task. It runs until `shutdown`, and then does what waits.
    pub async fn start(
        store: Store,
        key: Arc<SigningKey>,
        limits: LogLimits,
        on_commit: OnCommit,
        metrics: Arc<Metrics>,
        shutdown: CancellationToken,
        tasks: &TaskTracker,
    ) -> Result<Self, StoreError> {
        let folded = store.fold().await?;
        let (head, head_seen) = watch::channel(folded.position());
        let (pool, pool_seen) = watch::channel(store.pool().await?);
        let state = Arc::new(RwLock::new(folded));
        let (sender, jobs) = mpsc::channel(limits.max_waiting);
        let key_changes = Arc::new(AtomicU64::new(0));
        let log = Self {
            jobs: sender,
            key: Arc::clone(&key),
            head: head_seen,
            pool: pool_seen,
            state: Arc::clone(&state),
            key_changes: Arc::clone(&key_changes),
            most: limits.most,
            pacer: Arc::default(),
            queue: Arc::default(),
            names: Arc::default(),
        };
        let pacer = Arc::clone(&log.pacer);
        let on_commit: OnCommit = Box::new(move |commit| {
            pacer.observe_changes(commit.changes);
            on_commit(commit);
        });
        metrics.head(state.read().position());
        metrics.store_up.set(1);
        let wake = Arc::new(Notify::new());
        if store.is_shared() {
            tasks.spawn(store.clone().listen(Arc::clone(&wake), shutdown.clone()));
        }
        let subscribers =
            writer::Subscribers { head, pool, state, key_changes, on_commit, metrics };
        tasks.spawn(Writer::new(store, key, jobs, wake, subscribers, limits.most).run(shutdown));
        Ok(log)
    }

    /// Appends a change; returns once it is on the disk.
    ///
    /// # Cancel safety
    /// Whoever stops waiting does not stop the change.
    pub async fn append(&self, request: Request) -> Result<CommittedChange, LogError> {
        let (answer, answered) = oneshot::channel();
        self.jobs.try_send(Job::Append(Waiting { request, answer }.into())).map_err(|error| {
            match error {
                mpsc::error::TrySendError::Full(_) => LogError::Full,
                mpsc::error::TrySendError::Closed(_) => LogError::Closed,
            }
        })?;
        answered.await.map_err(|_| LogError::Closed)?
    }

    /// Runs one small batch of bulk work, after earlier batches and their pauses. Batches must not be nested.
    pub fn paced<'a, T: 'a>(
        &'a self,
        batch: impl Future<Output = T> + Send + 'a,
    ) -> BoxFuture<'a, T> {
        Box::pin(self.pacer.run_batch(batch))
    }

    /// Adds the jobs that run bulk operations and publish changed names.
    pub fn add_jobs(&self, store: &Store, jobs: &Jobs) {
        self.add_bulk_worker(store, jobs);
        self.add_name_publisher(store, jobs);
    }

    /// Begins a new log if this one ends before what is known of it; says where it ends then.
    pub(crate) async fn raise_beyond(&self, known: Position) -> Result<Position, LogError> {
        let (answer, answered) = oneshot::channel();
        self.jobs.send(Job::Raise(known, answer)).await.map_err(|_| LogError::Closed)?;
        answered.await.map_err(|_| LogError::Closed)?
    }

    /// Forgets some old frames. Says how many.
    pub async fn prune(&self, retention: Retention, fence: FencingToken) -> Result<u64, LogError> {
        let (answer, answered) = oneshot::channel();
        self.jobs.send(Job::Prune(retention, fence, answer)).await.map_err(|_| LogError::Closed)?;
        answered.await.map_err(|_| LogError::Closed)?
    }

    /// Knows what others had committed when it was called, unless the store cannot be read in time.
    pub(crate) async fn look(&self) {
        let (answer, answered) = oneshot::channel();
        // Whoever asks finds no more than before if there is no room.
        if self.jobs.try_send(Job::Look(answer)).is_ok() {
            drop(timeout(LOOK, answered).await);
        }
    }

    /// Knows an event that another control plane has committed, if one has; false if it is not known in
    /// the end.
    pub async fn catch_up(&self, upto: Position) -> bool {
        if upto > self.head() {
            self.look().await;
        }
        upto <= self.head()
    }

    /// How many ids of each kind there may be.
    pub fn most(&self) -> Most {
        self.most
    }

    /// The last event.
    pub fn head(&self) -> Position {
        *self.head.borrow()
    }

    /// Signs a position that this log has reached.
    pub fn sign_position(&self, position: Position) -> bytes::Bytes {
        self.key.sign_position(position)
    }

    /// The last event, whenever there is another.
    pub fn heads(&self) -> watch::Receiver<Position> {
        self.head.clone()
    }

    /// The origin pool, whenever it is another one.
    pub fn pools(&self) -> watch::Receiver<OriginPool> {
        self.pool.clone()
    }

    /// How often keys have changed, or may have: what is known of them holds while this stays.
    pub(crate) fn key_changes(&self) -> u64 {
        self.key_changes.load(SeqCst)
    }

    /// What the log amounts to.
    pub fn state(&self) -> &RwLock<LogState> {
        &self.state
    }
}

impl fmt::Debug for Commit<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("News").field("head", &self.head).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
mod writer;
