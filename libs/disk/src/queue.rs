//! The write queue and the write rate limit.
//!
//! A write stays in the queue while the writer copies its chunks one at a time. The writer holds no
//! chunk during I/O, so clearing the queue frees all bodies even if the writer is hung.

use std::{
    collections::{HashSet, VecDeque},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use parking_lot::{Condvar, Mutex};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, oneshot},
    time::Instant,
};
use wcdn_types::Position;

use crate::{
    Body, Config, Key, MAX_METADATA, MAX_RECORD, Write, WriteError,
    format::extent,
    health::Health,
    index::{MAX_OBJECT, MAX_OFFSET},
};

/// Bytes of queue capacity per semaphore permit.
const PERMIT: u64 = 64;

pub(crate) type Reply = oneshot::Sender<Result<(), WriteError>>;

/// The description of a write, without its body.
#[derive(Debug)]
pub(crate) struct Job {
    pub(crate) key: Key,
    pub(crate) range: Range<u64>,
    pub(crate) token: Position,
    pub(crate) metadata: Bytes,
    /// Body length of each record.
    pub(crate) lengths: Vec<usize>,
    /// Total size of the records on disk.
    pub(crate) size: u64,
    pub(crate) is_pinned: bool,
}

impl Job {
    /// Describes a write, or returns `None` if it exceeds the format's limits.
    pub(crate) fn new(write: &Write, is_pinned: bool) -> Option<Self> {
        let mut lengths: Vec<usize> = write.body.chunks().iter().map(Bytes::len).collect();
        if lengths.is_empty() {
            lengths.push(0);
        }
        let end = write.offset.checked_add(lengths.iter().sum::<usize>() as u64)?;
        let is_valid = write.key.object <= MAX_OBJECT
            && end <= MAX_OFFSET
            && write.metadata.len() <= MAX_METADATA
            && lengths.iter().all(|len| *len <= MAX_RECORD);
        is_valid.then(|| Self {
            key: write.key,
            range: write.offset..end,
            token: write.token,
            metadata: write.metadata.clone(),
            size: lengths.iter().map(|len| extent(*len, write.metadata.len())).sum(),
            lengths,
            is_pinned,
        })
    }

    /// Returns the key for deduplication. It includes the token, because a removal may invalidate
    /// a queued write but not a newer one of the same range.
    fn identity(&self) -> Identity {
        (self.key, self.range.clone(), self.token)
    }
}

type Identity = (Key, Range<u64>, Position);

struct Queued {
    job: Arc<Job>,
    body: Box<dyn Body>,
    reply: Option<Reply>,
    since: Instant,
    _permit: OwnedSemaphorePermit,
}

#[derive(Default)]
struct Jobs {
    list: VecDeque<Queued>,
    identities: HashSet<Identity>,
    bytes: u64,
}

impl Jobs {
    fn front(&self, job: &Arc<Job>) -> Option<&Queued> {
        self.list.front().filter(|front| Arc::ptr_eq(&front.job, job))
    }

    fn pop_if(&mut self, predicate: impl FnOnce(&Queued) -> bool) -> Option<Queued> {
        let queued = self.list.pop_front_if(|front| predicate(front))?;
        self.forget(&queued.job);
        Some(queued)
    }

    fn forget(&mut self, job: &Job) {
        self.identities.remove(&job.identity());
        self.bytes -= job.size;
    }
}

pub(crate) struct WriteQueue {
    pub(crate) rate: RateLimit,
    jobs: Mutex<Jobs>,
    wakeup: Condvar,
    /// The semaphore is fair, so other writes cannot starve a pinned write that is waiting.
    space: Arc<Semaphore>,
    permits: u64,
    health: Arc<Health>,
}

impl WriteQueue {
    pub(crate) fn new(config: &Config, health: Arc<Health>) -> Self {
        let permits = (config.queue_bytes / PERMIT).clamp(1, 1 << 28);
        let rate = config.write_rate.filter(|rate| *rate > 0);
        Self {
            rate: RateLimit { rate, paid_until: Mutex::new(Instant::now()) },
            jobs: Mutex::default(),
            wakeup: Condvar::new(),
            space: Arc::new(Semaphore::new(permits as usize)),
            permits,
            health,
        }
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.jobs.lock().bytes
    }

    /// Queues a write if the limits allow it, and returns whether it is now in the queue.
    pub(crate) fn try_push(&self, job: Job, body: Box<dyn Body>) -> bool {
        if self.jobs.lock().identities.contains(&job.identity()) {
            return true;
        }
        let permit = Arc::clone(&self.space).try_acquire_many_owned(self.permits_for(&job));
        permit.is_ok_and(|permit| {
            self.rate.try_charge(job.size) && self.enqueue(job, body, None, permit)
        })
    }

    /// Queues a write once the limits allow it. Drops `reply` if the store is unavailable.
    pub(crate) async fn push(&self, job: Job, body: Box<dyn Body>, reply: Reply) {
        let permits = self.permits_for(&job);
        if let Ok(permit) = Arc::clone(&self.space).acquire_many_owned(permits).await {
            self.enqueue(job, body, Some(reply), permit);
        }
    }

    /// Returns the first write without removing it, waiting up to `timeout` for one.
    pub(crate) fn peek(&self, timeout: Duration) -> Option<Arc<Job>> {
        let mut jobs = self.jobs.lock();
        if jobs.list.is_empty() {
            self.wakeup.wait_for(&mut jobs, timeout);
        }
        jobs.list.front().map(|front| Arc::clone(&front.job))
    }

    /// Returns a chunk of the first write, or `None` if that write has been dropped.
    pub(crate) fn chunk(&self, job: &Arc<Job>, number: usize) -> Option<Bytes> {
        Some(self.jobs.lock().front(job)?.body.chunks().get(number).cloned().unwrap_or_default())
    }

    /// Removes the first write, and reports its result.
    pub(crate) fn finish(&self, job: &Arc<Job>, result: Result<(), WriteError>) {
        let queued = self.jobs.lock().pop_if(|front| Arc::ptr_eq(&front.job, job));
        let Some(Queued { reply, body, .. }) = queued else { return };
        drop(body);
        self.health.dropped_writes.add(u64::from(result == Err(WriteError::Unavailable)));
        if let Some(reply) = reply {
            // The caller may have been cancelled.
            reply.send(result).ok();
        }
    }

    /// Drops the queued writes of a key.
    pub(crate) fn cancel(&self, key: Key) {
        let mut jobs = self.jobs.lock();
        if jobs.list.iter().all(|queued| queued.job.key != key) {
            return;
        }
        let cancelled: VecDeque<Queued>;
        (cancelled, jobs.list) = jobs.list.drain(..).partition(|queued| queued.job.key == key);
        cancelled.iter().for_each(|queued| jobs.forget(&queued.job));
        // The bodies are dropped after the lock is released.
        drop(jobs);
    }

    /// Drops the writes that have been queued for at least `age`.
    pub(crate) fn expire(&self, age: Duration) {
        // Each body is dropped after the lock is released.
        let pop = || self.jobs.lock().pop_if(|front| front.since.elapsed() >= age);
        self.health.dropped_writes.add(std::iter::from_fn(pop).count() as u64);
    }

    pub(crate) fn wake_writer(&self) {
        self.wakeup.notify_one();
    }

    fn permits_for(&self, job: &Job) -> u32 {
        (job.size / PERMIT).min(self.permits) as u32
    }

    fn enqueue(
        &self,
        job: Job,
        body: Box<dyn Body>,
        reply: Option<Reply>,
        permit: OwnedSemaphorePermit,
    ) -> bool {
        let mut jobs = self.jobs.lock();
        // Checked under the lock, so that nothing is added after the final `expire`.
        if !self.health.accepts_writes() {
            return false;
        }
        jobs.identities.insert(job.identity());
        jobs.bytes += job.size;
        let job = Arc::new(job);
        jobs.list.push_back(Queued { job, body, reply, since: Instant::now(), _permit: permit });
        self.wakeup.notify_one();
        true
    }
}

/// A leaky bucket with a burst of one second. A write of any size may overdraw it, and later writes
/// are limited until the debt is paid.
pub(crate) struct RateLimit {
    rate: Option<u64>,
    /// When all bytes charged so far would have been written at the configured rate.
    paid_until: Mutex<Instant>,
}

impl RateLimit {
    const BURST: Duration = Duration::from_secs(1);

    /// Charges for bytes unless the bucket is overdrawn, and returns whether it did.
    pub(crate) fn try_charge(&self, bytes: u64) -> bool {
        let is_allowed = *self.paid_until.lock() <= Instant::now() + Self::BURST;
        if is_allowed {
            self.charge(bytes);
        }
        is_allowed
    }

    /// Charges for bytes, and returns how long the caller should wait before writing them.
    pub(crate) fn charge(&self, bytes: u64) -> Duration {
        let Some(rate) = self.rate else { return Duration::ZERO };
        let (now, mut paid_until) = (Instant::now(), self.paid_until.lock());
        let start = now.max(*paid_until);
        *paid_until = start + Duration::from_secs_f64(bytes as f64 / rate as f64);
        (start - now).saturating_sub(Self::BURST)
    }
}
