//! The public handle, the state behind it, and the watchdog thread.

use std::{
    fmt, io,
    ops::Range,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    thread,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    sync::{oneshot, watch},
    time::{Instant, sleep, timeout, timeout_at},
};
use wcdn_types::{BlobId, Position};

use crate::{
    Chunk, Config, Key, Policy, State, Stats, Write, WriteError,
    catalog::Catalog,
    device::FILE_NAME,
    format::Geometry,
    health::Health,
    index::{self, Entry, Index},
    queue::{Job, WriteQueue},
    reader::{self, ReadQueue},
    segment::Volume,
    writer,
};

/// A handle to a disk cache. Dropping the last clone stops its threads.
///
/// Lookups and removals do no I/O, and lookups find nothing unless the state is [`State::Ready`].
/// Lookups compare only 40 bits of the ID, so only [`Store::read`] proves that a record exists.
///
/// Removals take effect before they return, and the records are erased in the background. Removals
/// at or before the checkpoint are ignored. Those that arrive before loading ends are buffered.
#[derive(Clone)]
pub struct Store(Arc<Handle>);

struct Handle(Arc<Shared>);

impl Drop for Handle {
    fn drop(&mut self) {
        self.0.is_abandoned.store(true, SeqCst);
        self.0.begin_closing();
    }
}

impl Store {
    /// Starts the store's threads, which open and load the file in the background.
    ///
    /// # Errors
    ///
    /// Fails only if a thread cannot start. [`Store::stats`] reports problems with the file.
    pub fn open(config: Config, policy: Arc<dyn Policy>) -> io::Result<Self> {
        let store = Self::without_threads(config, policy);
        let spawn = |name: &str, run: fn(&Shared)| {
            let shared = Arc::clone(&store.0.0);
            thread::Builder::new().name(name.into()).spawn(move || run(&shared)).map(drop)
        };
        // The writer starts first, because its exit stops the other threads.
        spawn("disk-write", writer::run)?;
        spawn("disk-watchdog", watchdog)?;
        for _ in 0..reader::THREADS {
            spawn("disk-read", reader::run)?;
        }
        Ok(store)
    }

    /// Returns the current state, with one atomic load.
    pub fn state(&self) -> State {
        self.shared().health.state()
    }

    /// Waits until the state is not [`State::Loading`]. A hang during loading ends the wait too.
    pub async fn loaded(&self) {
        self.shared().health.loaded().await;
    }

    /// Returns the current gauges and counters.
    pub fn stats(&self) -> Stats {
        let Shared { config, health, writes, catalog, .. } = self.shared();
        let (state, error) = health.state_and_error();
        let queued_bytes = writes.bytes();
        let index = &catalog.lock().index;
        Stats {
            state,
            error,
            capacity_bytes: config.size,
            used_bytes: index.used_bytes(),
            records: index.records(),
            index_bytes: index.memory(),
            queued_bytes,
            read_bytes: health.read_bytes.get(),
            written_bytes: health.written_bytes.get(),
            corrupt_records: health.corrupt_records.get(),
            io_errors: health.io_errors.get(),
            timeouts: health.timeouts.get(),
            dropped_writes: health.dropped_writes.get(),
        }
    }

    /// Returns the lowest offset of any record of the key.
    pub fn first_offset(&self, key: Key) -> Option<u64> {
        let fingerprint = index::fingerprint(key)?;
        self.lookup(|index| Some(index.entries(&(fingerprint..=fingerprint)).first()?.offset()))
    }

    /// Returns the length of the key's record, if it has only one and that starts at offset 0.
    pub fn single_record_length(&self, key: Key) -> Option<u64> {
        let fingerprint = index::fingerprint(key)?;
        self.lookup(|index| match index.entries(&(fingerprint..=fingerprint)) {
            [only] if only.offset() == 0 => Some(only.end()),
            _ => None,
        })
    }

    /// Returns the end of the record that [`Store::read`] would use for this offset.
    pub fn record_end(&self, key: Key, offset: u64) -> Option<u64> {
        let entry = self.lookup(|index| index.find(key, &(offset..offset)).copied())?;
        (offset < entry.end() || entry.len() == 0).then(|| entry.end())
    }

    /// Returns whether records cover the range without gaps. An empty range needs a record that
    /// starts at, ends at or contains its position.
    pub fn contains(&self, key: Key, range: Range<u64>) -> bool {
        self.lookup(|index| Some(index.contains(key, range))) == Some(true)
    }

    /// Reads and verifies a range within one record. An empty range reads only the metadata.
    ///
    /// The read is submitted by this call, not by the first poll, and is skipped if the future is
    /// dropped in time. Returns `None` on a miss, corruption, an error, a timeout or a full queue.
    pub fn read(
        &self,
        key: Key,
        range: Range<u64>,
    ) -> impl Future<Output = Option<Chunk>> + Send + Sync + 'static + use<> {
        let shared = self.shared();
        let found = self.lookup(|index| index.find(key, &range).copied());
        let reply = found.and_then(|_| shared.reads.push(key, range));
        let (deadline, health) =
            (Instant::now() + shared.config.timeout, Arc::clone(&shared.health));
        async move {
            // A long wait in the queue is only a miss. The watchdog detects a hung disk.
            let result = timeout_at(deadline, reply?).await;
            health.timeouts.add(u64::from(result.is_err()));
            result.ok()?.ok()
        }
    }

    /// Queues a write, skipping ranges that are already stored or queued.
    ///
    /// Returns false if the write was dropped: the queue is full, the rate limit is reached, the
    /// store is locked or failing, or the write exceeds the format's limits.
    pub fn write(&self, write: Write) -> bool {
        let Shared { health, writes, .. } = self.shared();
        let job = Job::new(&write, false).filter(|_| health.accepts_writes());
        let is_accepted = job.is_some_and(|job| {
            self.contains(job.key, job.range.clone()) || writes.try_push(job, write.body)
        });
        health.dropped_writes.add(u64::from(!is_accepted));
        is_accepted
    }

    /// Waits for the rate limit and for queue space, and returns once the write is indexed.
    ///
    /// Cancelling the future does not cancel a write that is already queued.
    ///
    /// # Errors
    ///
    /// See [`WriteError`].
    pub async fn write_pinned(&self, write: Write) -> Result<(), WriteError> {
        let Shared { health, writes, .. } = self.shared();
        let job = Job::new(&write, true).filter(|_| health.accepts_writes());
        let job = job.ok_or(WriteError::Unavailable)?;
        // A stored range still goes to the writer, which counts it against the share for pins.
        if !self.contains(job.key, job.range.clone()) {
            let delay = writes.rate.charge(job.size);
            if !delay.is_zero() {
                sleep(delay).await;
            }
        }
        let (reply, result) = oneshot::channel();
        writes.push(job, write.body, reply).await;
        result.await.unwrap_or(Err(WriteError::Unavailable))
    }

    /// Returns the bytes that pins may use.
    pub fn pin_capacity(&self) -> u64 {
        self.empty_pin_quota().limit
    }

    /// Returns how much of [`Store::pin_capacity`] a write of `length` bytes in full records uses.
    pub fn pin_cost(&self, length: u64) -> u64 {
        let (quota, max) = (self.empty_pin_quota(), crate::MAX_RECORD);
        let full = length.saturating_sub(1) / max as u64;
        // In a small segment, a short record between full ones can waste the space of a full one.
        let is_padded = full > 0 && Geometry::new(self.shared().config.size).segment_size < 6 << 20;
        let last = usize::try_from(length - full * max as u64).unwrap_or(max);
        let last = if is_padded { max } else { last };
        full.saturating_mul(quota.cost(max)).saturating_add(quota.cost(last))
    }

    fn empty_pin_quota(&self) -> writer::PinQuota {
        let config = &self.shared().config;
        writer::PinQuota::new(Geometry::new(config.size), Index::max_records(config.index_memory))
    }

    /// Removes all objects of an ID.
    pub fn remove(&self, id: &BlobId, at: Position) {
        self.shared().catalog.lock().remove(index::of_id(id), at);
    }

    /// Removes everything.
    pub fn remove_all(&self, at: Position) {
        self.shared().catalog.lock().remove_all(at);
    }

    /// Removes the IDs in each [removal slot](wcdn_types::removal_slot), given with the sequence
    /// number of its latest removal. An epoch other than the checkpoint's removes everything,
    /// unless all content is already in that epoch.
    pub fn remove_slots(&self, epoch: u64, slots: Vec<(u32, u64)>) {
        let catalog = &self.shared().catalog;
        catalog.lock().require_epoch(epoch);
        // Locking for each slot keeps lookups fast during a long list.
        for (slot, seq) in slots {
            catalog.lock().remove_slot(slot, Position { epoch, seq });
        }
    }

    /// Keeps the records of epoch `from` in the higher epoch `to`, as if they were fetched at its start.
    ///
    /// Call this after the last removal of `from`, and before the first of `to`. A crash before the
    /// next checkpoint discards the records.
    pub fn carry_over(&self, from: u64, to: u64) {
        let mut catalog = self.shared().catalog.lock();
        catalog.require_epoch(from);
        catalog.carry_into(to);
    }

    /// Removes all records and queued writes of one object, whatever the checkpoint is.
    pub fn discard(&self, key: Key) {
        if let Some(fingerprint) = index::fingerprint(key) {
            self.shared().writes.cancel(key);
            self.shared().catalog.lock().discard(fingerprint);
        }
    }

    /// Returns whether [`Self::close`] was called. A closed store is in [`State::Failing`] without any fault.
    pub fn is_closing(&self) -> bool {
        self.shared().is_closing()
    }

    /// Writes the queue, saves a checkpoint and unlocks the file. Stops waiting after the timeout.
    pub async fn close(&self) {
        let shared = self.shared();
        shared.begin_closing();
        let mut stopped = shared.stopped.subscribe();
        if timeout(shared.config.timeout, stopped.wait_for(|stopped| *stopped)).await.is_err() {
            tracing::warn!("the disk cache did not close within its timeout");
        }
    }

    pub(crate) fn without_threads(config: Config, policy: Arc<dyn Policy>) -> Self {
        let health = Arc::new(Health::new(config.timeout));
        Self(Arc::new(Handle(Arc::new(Shared {
            catalog: Mutex::new(Catalog::new(Geometry::new(config.size))),
            writes: WriteQueue::new(&config, Arc::clone(&health)),
            reads: ReadQueue::default(),
            volume: OnceLock::new(),
            is_closing: AtomicBool::new(false),
            is_abandoned: AtomicBool::new(false),
            stopped: watch::Sender::new(false),
            config,
            policy,
            health,
        }))))
    }

    pub(crate) fn shared(&self) -> &Shared {
        &self.0.0
    }

    fn lookup<T>(&self, find: impl FnOnce(&mut Index) -> Option<T>) -> Option<T> {
        let shared = self.shared();
        shared.health.is_ready().then(|| find(&mut shared.catalog.lock().index))?
    }
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Store").field("state", &self.state()).finish_non_exhaustive()
    }
}

/// The state that the handle and the threads share. No lock in it is held during I/O.
pub(crate) struct Shared {
    pub(crate) config: Config,
    pub(crate) policy: Arc<dyn Policy>,
    pub(crate) health: Arc<Health>,
    pub(crate) catalog: Mutex<Catalog>,
    pub(crate) writes: WriteQueue,
    pub(crate) reads: ReadQueue,
    /// Set when loading succeeds.
    pub(crate) volume: OnceLock<Volume>,
    is_closing: AtomicBool,
    is_abandoned: AtomicBool,
    stopped: watch::Sender<bool>,
}

impl Shared {
    /// Returns the position that the checkpoint may advance to. Without a handle, the store no
    /// longer receives removals, so there is none.
    pub(crate) fn applied(&self) -> Option<Position> {
        self.policy.applied().filter(|_| !self.is_abandoned.load(SeqCst))
    }

    /// Opens the breaker after an error.
    pub(crate) fn fail(&self, error: &io::Error) {
        self.health.trip(format!("{}: {error}", self.config.directory.join(FILE_NAME).display()));
        self.drop_queues();
    }

    pub(crate) fn report_corruption(&self, entry: Entry) {
        // A damaged disk can have millions of these, so the log gets exponentially fewer.
        let total = self.health.corrupt_records.add(1) + 1;
        if total.is_power_of_two() {
            tracing::warn!(offset = entry.location(), total, "dropped a corrupt disk cache record");
        }
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.is_closing.load(SeqCst)
    }

    pub(crate) fn has_stopped(&self) -> bool {
        *self.stopped.borrow()
    }

    /// Unlocks the file and stops the other threads. The writer calls this when it exits.
    pub(crate) fn stop(&self) {
        self.health.set(State::Failing, Some("the disk cache is closed".into()));
        if let Some(Err(error)) = self.volume.get().map(|volume| volume.device.unlock()) {
            tracing::warn!(%error, "could not unlock the disk cache");
        }
        self.stopped.send_replace(true);
        self.drop_queues();
    }

    fn begin_closing(&self) {
        self.is_closing.store(true, SeqCst);
        self.writes.wake_writer();
    }

    fn drop_queues(&self) {
        self.writes.expire(Duration::ZERO);
        self.reads.clear();
    }
}

/// Detects hung I/O, and frees the memory that a stalled writer would otherwise hold.
fn watchdog(shared: &Shared) {
    let timeout = shared.config.timeout;
    let interval = (timeout / 4).clamp(Duration::from_millis(1), Duration::from_millis(100));
    while !shared.has_stopped() {
        thread::park_timeout(interval);
        shared.health.detect_hangs();
        if shared.health.accepts_writes() {
            // A long load or a large purge delays writes although no single operation is slow.
            shared.writes.expire(timeout.saturating_mul(10));
        } else {
            shared.drop_queues();
        }
        shared.reads.trim();
    }
}
