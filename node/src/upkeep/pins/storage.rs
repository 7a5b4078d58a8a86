//! Stores pinned blobs in pinned memory and on disk, one step at a time.
//!
//! A step fetches at most one whole blob or one slice. That bounds memory, and a large pin does not delay the others.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::{
    sync::RwLock,
    time::{Instant, sleep},
};
use wcdn_disk::{State, WriteError};
use wcdn_types::{BlobId, ByteSize, ContentId};

use super::{
    ledger::Ledger,
    retry::{Attempt, jittered},
};
use crate::{
    cache::{
        Cache, Pinning,
        disk::{DiskTier, Object},
        fill::prefetch::{Fetched, Prefetcher},
    },
    entry::{Entry, Key, Part, pinned_cost},
};

/// The memory and the disk in which this edge keeps its pins.
#[derive(Debug)]
pub(super) struct PinStorage {
    cache: Arc<Cache>,
    prefetcher: Prefetcher,
    ledger: Mutex<Ledger>,
    /// Held shared by every step that may be inspecting the disk for a stored copy.
    inspections: RwLock<()>,
    catch_up_deadline: Instant,
}

/// The result of one step.
#[derive(Debug)]
pub(super) enum Step {
    /// More steps are needed. Contains the progress to report.
    Continue(String),
    /// The blob fits neither in memory nor on disk.
    OverBudget {
        /// The pinned memory that the blob needs; `u64::MAX` if it is too large to hold whole.
        memory: u64,
        reason: String,
    },
    /// The blob is held, or the attempt failed.
    Finished(Attempt),
}

/// The state of the disk, for detecting that pins may have been lost or can be written again.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct DiskHealth {
    pub(crate) is_usable: bool,
    errors: u64,
}

/// How long after startup pins wait for the edge to catch up with the event log, which makes the disk readable. An edge
/// that starts without a control plane then fetches its pins into memory.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);
const CATCH_UP_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Delay before a write that the disk rejected is retried.
const WRITE_RETRY_DELAY: Duration = Duration::from_secs(30);

impl DiskHealth {
    /// Returns the current state of the prefetcher's disk.
    pub(crate) fn of(prefetcher: &Prefetcher) -> Self {
        prefetcher.disk().map_or_else(Self::default, |disk| {
            let stats = disk.stats();
            Self { is_usable: true, errors: stats.corrupt_records + stats.io_errors }
        })
    }
}

impl PinStorage {
    pub(super) fn new(cache: Arc<Cache>, prefetcher: Prefetcher) -> Self {
        let catch_up_deadline = Instant::now() + CATCH_UP_TIMEOUT;
        Self {
            cache,
            prefetcher,
            ledger: Mutex::default(),
            inspections: RwLock::default(),
            catch_up_deadline,
        }
    }

    /// Starts keeping a pin.
    pub(super) fn assign(&self, id: BlobId) {
        self.cache.pinned().want(id);
        self.ledger.lock().insert(id);
        self.cache.log().pins.set_evictable(id, false);
    }

    /// Stops keeping a pin. A copy on disk becomes ordinary cache content.
    pub(super) fn release(&self, id: &BlobId) {
        self.cache.pinned().release(id);
        if self.cache.disk().is_some() {
            self.cache.log().pins.set_evictable(*id, true);
        }
        self.ledger.lock().remove(id);
    }

    /// Returns whether the whole blob is in pinned memory or pinned on disk.
    pub(super) fn holds(&self, id: &BlobId) -> bool {
        self.is_in_memory(id) || self.is_on_disk(id)
    }

    /// Returns whether the blob is missing from a disk that could store it now.
    pub(super) fn needs_write(&self, id: &BlobId) -> bool {
        self.disk_for(id).is_some() && !self.is_on_disk(id) && !self.ledger.lock().is_deferred(id)
    }

    /// Returns the pins that were waiting for disk space and now have it.
    pub(super) fn resume_deferred(&self) -> Vec<BlobId> {
        let Some(disk) = self.prefetcher.disk() else { return Vec::new() };
        let mut ledger = self.ledger.lock();
        let resumed = ledger.resume(Instant::now(), disk.pin_capacity());
        self.cache.log().warm.set_pinned_bytes(ledger.allocated());
        resumed
    }

    /// Returns the unused bytes of pinned memory.
    pub(super) fn free_memory(&self) -> u64 {
        self.cache.pinned().budget().free()
    }

    /// Performs the next step for a pin.
    pub(super) async fn step(&self, id: BlobId) -> Step {
        let inspection = self.inspections.read().await;
        self.wait_for_disk().await;
        // After a restart, blobs that are already stored get their space before any other pin does.
        if let Some(disk) = self.disk_for(&id)
            && self.ledger.lock().start_inspection(&id)
        {
            if let Some(stored) = disk.describe(Object::blob(id)).await
                && disk.contains(Object::blob(id), 0..stored.record.total)
            {
                self.allocate(disk, id, stored.record.total);
            }
            return Step::Continue(String::new());
        }
        drop(inspection);
        // An origin can respond sooner than a busy disk, so wait for the inspections of other pins.
        drop(self.inspections.write().await);
        let length = self.ledger.lock().length(&id);
        match length {
            Some(total) if total > self.prefetcher.whole() => self.store_slice(id, total).await,
            // The blob cannot go into memory, so fetch it only if the disk needs it.
            Some(length) if pinned_cost(length) > self.free_memory() && !self.needs_write(&id) => {
                self.held_or_over_budget(&id, length)
            }
            _ => self.store_whole(id).await,
        }
    }

    async fn wait_for_disk(&self) {
        let Some(disk) = self.cache.disk() else { return };
        disk.loaded().await;
        while !disk.is_readable() && Instant::now() < self.catch_up_deadline {
            sleep(CATCH_UP_POLL_INTERVAL).await;
        }
    }

    async fn store_whole(&self, id: BlobId) -> Step {
        let fetched = self.prefetcher.fetch(id).await;
        let entry = match &fetched {
            Ok(Fetched::Whole(entry, _)) => entry,
            Ok(Fetched::Large { total }) => return self.store_slice(id, *total).await,
            Err(error) => return Step::Finished(Attempt::failed(error)),
        };
        let pinning = self.cache.hold(&Key { id, part: Part::Whole }, entry);
        if !matches!(pinning, Pinning::Held | Pinning::Full) {
            return Step::Finished(Attempt::new(&fetched, Some(pinning), self.prefetcher.whole()));
        }
        let length = entry.record().length;
        if let Some(disk) = self.disk_for(&id)
            && self.allocate(disk, id, length)
            && let Err(error @ (WriteError::Removed | WriteError::Unavailable)) =
                self.write(disk, id, 0, entry).await
            && !self.holds(&id)
        {
            return Step::Finished(Attempt::write_failed(error));
        }
        self.held_or_over_budget(&id, length)
    }

    /// Stores the first missing slice of a blob that is too large to hold whole.
    async fn store_slice(&self, id: BlobId, total: u64) -> Step {
        let Some(disk) = self.disk_for(&id) else { return self.too_large(&id, total) };
        if !self.allocate(disk, id, total) {
            return self.held_or_over_budget(&id, total);
        }
        let mut missing = self.prefetcher.missing_slices(disk, id, total);
        let Some((number, range)) = missing.next() else { return Step::Finished(Attempt::Held) };
        let remaining: u64 = missing.map(|(_, range)| range.end - range.start).sum();
        let entry = match self.prefetcher.fetch_slice(id, total, number).await {
            Ok(entry) => entry,
            Err(error) => {
                if !disk.contains_any(Object::blob(id)) {
                    // No verified slice confirms the length, which an origin may have misreported.
                    self.ledger.lock().reset(&id);
                }
                return Step::Finished(Attempt::failed(&error));
            }
        };
        match self.write(disk, id, range.start, &entry).await {
            Ok(()) if remaining == 0 => Step::Finished(Attempt::Held),
            Ok(()) => {
                Step::Continue(format!("{}% stored on disk", (total - remaining) * 100 / total))
            }
            Err(WriteError::Full) => self.held_or_over_budget(&id, total),
            Err(error) => Step::Finished(Attempt::write_failed(error)),
        }
    }

    /// Allocates disk space. A pin that does not fit is deferred, and is cached like other content meanwhile.
    fn allocate(&self, disk: &DiskTier, id: BlobId, length: u64) -> bool {
        let mut ledger = self.ledger.lock();
        let fits = ledger.allocate(
            &id,
            length,
            self.prefetcher.disk_cost(disk, length),
            disk.pin_capacity(),
        );
        if !fits {
            ledger.defer(id, Instant::now());
        }
        self.cache.log().warm.set_pinned_bytes(ledger.allocated());
        drop(ledger);
        self.cache.log().pins.set_evictable(id, !fits);
        fits
    }

    async fn write(
        &self,
        disk: &DiskTier,
        id: BlobId,
        offset: u64,
        entry: &Arc<Entry>,
    ) -> Result<(), WriteError> {
        let result = disk.store_pinned(Object::blob(id), offset, entry).await;
        if result.is_err() {
            self.ledger.lock().defer(id, Instant::now() + jittered(WRITE_RETRY_DELAY));
        }
        if matches!(result, Err(WriteError::Full)) {
            self.ledger.lock().free(&id);
            self.cache.log().pins.set_evictable(id, true);
        }
        result
    }

    fn held_or_over_budget(&self, id: &BlobId, length: u64) -> Step {
        if self.holds(id) {
            return Step::Finished(Attempt::Held);
        }
        let is_large = length > self.prefetcher.whole();
        let memory = if is_large { u64::MAX } else { pinned_cost(length) };
        let reason = match self.disk_for(id) {
            Some(disk) => format!(
                "the blob needs {}, but not enough of the {} that pins may use of cache.disk.size is free; \
                 unpin other blobs or enlarge the disk cache",
                ByteSize::mib(self.prefetcher.disk_cost(disk, length).div_ceil(1 << 20)),
                ByteSize::mib(disk.pin_capacity() >> 20),
            ),
            None => format!(
                "the blob needs {}, but not enough of cache.pinned_memory ({}) is free{}",
                ByteSize::new(pinned_cost(length)),
                ByteSize::new(self.cache.pinned().budget().limit()),
                self.why_not_on_disk(id),
            ),
        };
        Step::OverBudget { memory, reason }
    }

    fn too_large(&self, id: &BlobId, total: u64) -> Step {
        let (total, limit) = (ByteSize::new(total), ByteSize::new(self.prefetcher.whole()));
        let cause = self.why_not_on_disk(id);
        let reason =
            format!("the blob is too large to pin ({total}); the maximum is {limit}{cause}");
        let is_temporary = self.cache.disk().is_some();
        Step::Finished(if is_temporary {
            Attempt::Failed(reason)
        } else {
            Attempt::Hopeless(reason)
        })
    }

    /// Returns the end of a status message, which explains why a configured disk is not used.
    fn why_not_on_disk(&self, id: &BlobId) -> String {
        let Some(disk) = self.cache.disk() else { return String::new() };
        match disk.state() {
            State::Ready if self.is_blocked(id) => {
                ", and blocked content is not stored on disk".into()
            }
            State::Ready if !disk.is_readable() => {
                ", and the disk cache is waiting for the control plane".into()
            }
            State::Ready => ", and the disk cache stores only verified content".into(),
            state => format!(", and the disk cache is {}", state.as_str()),
        }
    }

    fn is_in_memory(&self, id: &BlobId) -> bool {
        self.cache.pinned().get(&Key { id: *id, part: Part::Whole }).is_some()
    }

    fn is_on_disk(&self, id: &BlobId) -> bool {
        let length = self.ledger.lock().allocated_length(id);
        let stored = self.cache.disk().zip(length);
        stored.is_some_and(|(disk, length)| disk.contains(Object::blob(*id), 0..length))
    }

    /// Returns the disk if it can store this blob now.
    fn disk_for(&self, id: &BlobId) -> Option<&DiskTier> {
        self.prefetcher.disk().filter(|_| !self.is_blocked(id))
    }

    fn is_blocked(&self, id: &BlobId) -> bool {
        self.cache.log().is_blocked(&ContentId::Blob(*id))
    }
}
