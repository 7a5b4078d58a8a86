//! The writer thread, which makes every change to the file.
//!
//! Any step may fail halfway. The breaker then opens, and nothing else is written until a probe has
//! saved the superblock, so the state in memory may safely be ahead of the state on disk.

mod checkpoint;
mod evict;
mod load;
mod pins;

use std::{io, mem, ops::Range, sync::Arc, thread, time::Duration};

use tokio::time::Instant;
use wcdn_types::{BlobId, Position};

pub(crate) use self::{load::load, pins::PinQuota};
use crate::{
    State, WriteError,
    device::Buffer,
    format::{BLOCK, Record, SUPERBLOCKS, Superblock, extent},
    index::{Entry, Index},
    queue::Job,
    segment::{Volume, table_size},
    store::Shared,
};

const MAX_BATCH: u64 = 4 << 20;
/// How long a batch waits for more records.
const LINGER: Duration = Duration::from_millis(20);
/// How often an idle writer checks for removals, and a locked store for the lock.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Loads the file and serves the write queue until the store closes.
pub(crate) fn run(shared: &Shared) {
    /// Stops the store even if the thread panics.
    struct StopGuard<'a>(&'a Shared);
    impl Drop for StopGuard<'_> {
        fn drop(&mut self) {
            self.0.stop();
        }
    }
    let _guard = StopGuard(shared);

    let mut writer = loop {
        let delay = match load(shared) {
            Ok(Some(writer)) => break writer,
            Ok(None) => {
                if shared.health.set(State::Locked, None) {
                    tracing::info!("waiting for another process to release the disk cache");
                }
                POLL_INTERVAL
            }
            Err(error) => {
                shared.fail(&error);
                RETRY_INTERVAL
            }
        };
        if !pause(shared, delay) {
            return;
        }
    };
    shared.health.reset();
    loop {
        let result = if shared.health.is_ready() {
            writer.step()
        } else if pause(shared, RETRY_INTERVAL) {
            writer.probe().map(|()| true)
        } else {
            return;
        };
        match result {
            Ok(true) => {}
            Ok(false) => return,
            Err(error) => shared.fail(&error),
        }
    }
}

/// Sleeps, and returns false early if the store is closing.
fn pause(shared: &Shared, duration: Duration) -> bool {
    let start = Instant::now();
    while !shared.is_closing() && start.elapsed() < duration {
        thread::park_timeout(LINGER);
    }
    !shared.is_closing()
}

/// A record in the batch.
struct Pending {
    entry: Entry,
    id: BlobId,
    token: Position,
    /// The record that eviction copied this one from.
    original: Option<Entry>,
}

pub(crate) struct Writer<'a> {
    shared: &'a Shared,
    volume: &'a Volume,
    root: Superblock,
    /// When the superblock was read.
    loaded_at: Instant,
    max_records: u64,
    /// The written records of the head segment, in file order.
    table: Vec<Entry>,
    /// The range of the file that the batch will occupy. Its start is block-aligned.
    batch: Range<u64>,
    buffer: Buffer,
    pending: Vec<Pending>,
    batch_started: Instant,
    last_checkpoint: Instant,
    pins: PinQuota,
    /// How much eviction may still spend on keeping records that were read, in bytes.
    reinsertion_credit: u64,
}

impl<'a> Writer<'a> {
    /// Continues the head segment, whose records in `table` end at `end`.
    fn new(
        shared: &'a Shared,
        volume: &'a Volume,
        root: Superblock,
        loaded_at: Instant,
        table: Vec<Entry>,
        end: u64,
    ) -> Self {
        let max_records = Index::max_records(shared.config.index_memory);
        let cursor = end.next_multiple_of(BLOCK);
        Self {
            shared,
            volume,
            root,
            loaded_at,
            max_records,
            table,
            batch: cursor..cursor,
            buffer: Buffer::zeroed(MAX_BATCH.min(volume.geometry.segment_size)),
            pending: Vec::new(),
            batch_started: Instant::now(),
            last_checkpoint: Instant::now(),
            pins: PinQuota::new(volume.geometry, max_records),
            reinsertion_credit: volume.geometry.segment_size,
        }
    }

    /// Handles at most one write and the maintenance that is due. Returns false after closing.
    pub(crate) fn step(&mut self) -> io::Result<bool> {
        let is_closing = self.shared.is_closing();
        let wait = if is_closing || self.root.zeroed < self.root.tail {
            Duration::ZERO
        } else if self.pending.is_empty() {
            POLL_INTERVAL
        } else {
            LINGER.saturating_sub(self.batch_started.elapsed())
        };
        let job = self.shared.writes.peek(wait);
        let is_done = is_closing && job.is_none();
        // This follows `peek`, so that a removal is handled before any write queued after it.
        self.checkpoint(is_done)?;
        if let Some(job) = job {
            let result = self.write(&job)?;
            self.shared.writes.finish(&job, result);
        } else if self.root.zeroed < self.root.tail {
            self.zero_next_retired()?;
        }
        if self.batch_started.elapsed() >= LINGER {
            self.flush()?;
        }
        Ok(!is_done)
    }

    /// Tests the disk, and closes the breaker if it works.
    fn probe(&mut self) -> io::Result<()> {
        let timeouts = self.shared.health.timeouts.get();
        self.volume.device.allocate(self.root.size)?;
        self.volume.device.read(0..BLOCK)?;
        save(self.volume, &self.root)?;
        if self.shared.health.timeouts.get() == timeouts {
            self.shared.health.reset();
        }
        Ok(())
    }

    fn write(&mut self, job: &Arc<Job>) -> io::Result<Result<(), WriteError>> {
        let Shared { policy, catalog, writes, .. } = self.shared;
        let Job { key, token, .. } = **job;
        if let Err(error) = self.check_token(&key.id, token) {
            return Ok(Err(error));
        }
        let mut missing = Vec::new();
        let mut offset = job.range.start;
        for (number, &len) in job.lengths.iter().enumerate() {
            if !catalog.lock().index.contains(key, offset..offset + len as u64) {
                missing.push((number, offset, len));
            }
            offset += len as u64;
        }
        if job.is_pinned && !policy.is_reserved(key) {
            let added = missing.iter().map(|&(.., len)| self.pins.cost(len)).sum();
            self.pins.mark_stale();
            if !self.pins.admit(self.shared, &key.id, added) {
                return Ok(Err(WriteError::Full));
            }
        }
        for (number, offset, len) in missing {
            self.make_room(extent(len, job.metadata.len()))?;
            // Making room can save a checkpoint past a removal of this content, or clear the store.
            if let Err(error) = self.check_token(&key.id, token) {
                return Ok(Err(error));
            }
            catalog.lock().note_epoch(token.epoch);
            let Some(body) = writes.chunk(job, number) else {
                return Ok(Err(WriteError::Unavailable));
            };
            self.append(Record { key, offset, token, metadata: &job.metadata }, &body, None);
        }
        if job.is_pinned {
            self.flush()?;
            if policy.is_removed(&key.id, token) {
                return Ok(Err(WriteError::Removed));
            }
            if !catalog.lock().index.contains(key, job.range.clone()) {
                return Ok(Err(WriteError::Unavailable));
            }
        }
        Ok(Ok(()))
    }

    /// Checks that content fetched at `token` may be appended. The result is valid only until the
    /// checkpoint moves.
    fn check_token(&self, id: &BlobId, token: Position) -> Result<(), WriteError> {
        let (policy, checkpoint) = (&self.shared.policy, self.root.checkpoint);
        // Until the edge reaches the checkpoint, `is_removed` may miss removals that it covers.
        // The position is read first, because the edge can catch up between the two calls.
        let is_unknown = token < checkpoint && policy.applied().is_none_or(|at| at < checkpoint);
        if policy.is_removed(id, token) {
            Err(WriteError::Removed)
        } else if is_unknown {
            Err(WriteError::Unavailable)
        } else {
            Ok(())
        }
    }

    /// Returns whether the head segment can hold another record and its table entry.
    fn fits(&self, extent: u64) -> bool {
        let records = self.table.len() + self.pending.len() + 1;
        let end = self.volume.geometry.segment(self.root.head).end;
        // The extra block allows for the padding if the batch is flushed first.
        self.batch.end + BLOCK + extent + table_size(records) <= end
            // Evicting one segment must not empty a small index.
            && records as u64 <= self.max_records / 8
    }

    /// Flushes the batch if it cannot hold another record.
    fn reserve_batch(&mut self, extent: u64) -> io::Result<()> {
        if self.batch.end - self.batch.start + extent > self.buffer.len() as u64 {
            self.flush()?;
        }
        Ok(())
    }

    /// Adds a record to the batch. The caller has made room in the segment and in the batch, and
    /// has checked for a removal since the checkpoint last moved.
    fn append(&mut self, record: Record<'_>, body: &[u8], original: Option<Entry>) {
        if self.pending.is_empty() {
            self.batch_started = Instant::now();
        }
        let (location, extent) = (self.batch.end, extent(body.len(), record.metadata.len()));
        let out = &mut self.buffer[(location - self.batch.start) as usize..][..extent as usize];
        record.encode(body, &self.root.key, self.root.head, location, out);
        self.batch.end += extent;
        let entry = Entry::new(record.key, record.offset, body.len(), location);
        self.pending.push(Pending { entry, id: record.key.id, token: record.token, original });
    }

    /// Writes the batch and indexes its records.
    fn flush(&mut self) -> io::Result<()> {
        if self.pending.is_empty() {
            return Ok(());
        }
        let Shared { policy, catalog, .. } = self.shared;
        let end = self.batch.end.next_multiple_of(BLOCK);
        let batch = mem::replace(&mut self.batch, end..end);
        let bytes = &mut self.buffer[..(end - batch.start) as usize];
        bytes[(batch.end - batch.start) as usize..].fill(0);
        let result = self.volume.device.write(bytes, batch.start);
        for Pending { entry, id, token, original } in self.pending.drain(..) {
            self.table.push(entry);
            // The edge no longer knows the removals that could cover such a token.
            let predates_carry_over = token.epoch < catalog.lock().carried_epoch;
            if result.is_err() || predates_carry_over {
                // Part of a failed write may have reached the disk.
                catalog.lock().erasures.push((self.root.head, entry.location()));
                continue;
            }
            catalog.lock().insert(entry, original);
            if policy.is_removed(&id, token) {
                catalog.lock().remove_record(entry, self.root.head);
            }
        }
        result
    }

    /// Writes the head segment's table and opens the next segment, which must be free.
    fn roll(&mut self) -> io::Result<()> {
        self.flush()?;
        self.volume.write_table(self.root.head, &self.table)?;
        self.advance_head()?;
        save(self.volume, &self.root)
    }

    /// Makes the next segment the head. The caller must save the superblock before any write.
    fn advance_head(&mut self) -> io::Result<()> {
        let head = self.root.head + 1;
        while self.root.zeroed + self.volume.geometry.segments <= head {
            self.zero_next_retired()?;
        }
        self.volume.device.sync()?;
        let start = self.volume.geometry.segment(head).start;
        (self.root.head, self.batch) = (head, start..start);
        self.table.clear();
        self.shared.catalog.lock().head = head;
        Ok(())
    }

    /// Zeroes the oldest retired segment, because later purges can no longer find its records.
    fn zero_next_retired(&mut self) -> io::Result<()> {
        self.volume.device.zero(self.volume.geometry.segment(self.root.zeroed))?;
        self.root.zeroed += 1;
        Ok(())
    }

    /// Lists a segment's records in file order, and returns the end of the space they may occupy.
    /// The list includes every indexed record.
    fn list(&self, generation: u64) -> (Vec<Entry>, u64) {
        let segment = self.volume.geometry.segment(generation);
        if generation == self.root.head {
            return (self.table.clone(), self.batch.start);
        }
        if let Some(pages) = self.volume.read_table(generation) {
            return (pages.concat(), segment.end - pages.len() as u64 * BLOCK);
        }
        let mut entries: Vec<Entry> = Vec::new();
        for number in 0.. {
            let catalog = self.shared.catalog.lock();
            let Some(bucket) = catalog.index.bucket(number) else { break };
            entries.extend(bucket.iter().filter(|entry| segment.contains(&entry.location())));
        }
        entries.sort_unstable_by_key(|entry| entry.location());
        (entries, segment.end)
    }
}

/// Saves both copies of the superblock in turn. A crash can tear only one, and the first is never
/// older than the second.
fn save(volume: &Volume, root: &Superblock) -> io::Result<()> {
    let mut block = Buffer::zeroed(BLOCK);
    root.encode(&mut block);
    for at in SUPERBLOCKS {
        volume.device.write(&block, at)?;
        volume.device.sync()?;
    }
    Ok(())
}
