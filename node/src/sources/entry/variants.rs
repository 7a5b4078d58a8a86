//! Compressed variants of a cache entry.
//!
//! The entry owns its variants, so whatever removes it (eviction, a purge, a block) removes them too.

use std::sync::{
    Arc,
    atomic::{
        AtomicU8, AtomicU32,
        Ordering::{Acquire, Relaxed, Release},
    },
};

use arc_swap::ArcSwapOption;
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::{Entry, Record, SLICE, budget::Reservation};
use crate::content::{coding::Coding, etag};

/// One slot for each [`Coding`].
pub(super) type Variants = [VariantSlot; Coding::ALL.len()];

/// The variant of one entry in one coding, and the state of the job that computes it.
#[derive(Debug, Default)]
pub(crate) struct VariantSlot {
    variant: ArcSwapOption<Entry>,
    state: AtomicU8,
    /// Wakes the requests that wait for the job.
    released: Notify,
    /// Responses since the last job ended. Counted only while a better variant is possible.
    responses: AtomicU32,
    /// The variant's part of the limit for variants that cannot be evicted.
    pinned_share: Mutex<Option<Reservation>>,
}

/// A job may be queued.
const IDLE: u8 = 0;
/// A job is queued or running.
const BUSY: u8 = 1;
/// No further job would give a better result.
const FINAL: u8 = 2;
/// Like [`BUSY`], but the job will end soon enough for requests to wait for it.
const AWAITED: u8 = 3;

impl VariantSlot {
    /// Returns the variant, if it is ready.
    pub(crate) fn get(&self) -> Option<Arc<Entry>> {
        self.variant.load_full()
    }

    /// Returns whether no further job will run.
    pub(crate) fn is_final(&self) -> bool {
        self.state.load(Acquire) == FINAL
    }

    /// Returns whether a job may be queued.
    pub(crate) fn is_idle(&self) -> bool {
        self.state.load(Acquire) == IDLE
    }

    /// Returns whether the slot has a job that requests may wait for.
    pub(crate) fn is_awaited(&self) -> bool {
        self.state.load(Acquire) == AWAITED
    }

    /// Waits until the slot has no such job. Cancel safe.
    pub(crate) async fn job_ended(&self) {
        // Created before the state is read, so that it cannot miss a release.
        let released = self.released.notified();
        if self.is_awaited() {
            released.await;
        }
    }

    /// Counts a response, and returns whether there were at least `threshold` since the last job.
    pub(crate) fn count_response(&self, threshold: u32) -> bool {
        self.state.load(Relaxed) == IDLE && self.responses.fetch_add(1, Relaxed) >= threshold - 1
    }

    /// Claims the slot for a job. Only one caller succeeds until [`Self::release`].
    pub(crate) fn claim(&self) -> bool {
        self.claim_as(BUSY)
    }

    /// Like [`Self::claim`], for a job that requests may wait for.
    pub(crate) fn claim_awaited(&self) -> bool {
        self.claim_as(AWAITED)
    }

    /// Ends a job. Unless `is_final`, a later request can start another.
    pub(crate) fn release(&self, is_final: bool) {
        self.responses.store(0, Relaxed);
        self.state.store(if is_final { FINAL } else { IDLE }, Release);
        self.released.notify_waiters();
    }

    /// Sets or replaces the variant.
    pub(crate) fn store(&self, variant: Entry, pinned_share: Option<Reservation>) {
        self.variant.store(Some(Arc::new(variant)));
        *self.pinned_share.lock() = pinned_share;
    }

    fn claim_as(&self, state: u8) -> bool {
        self.state.load(Relaxed) == IDLE
            && self.state.compare_exchange(IDLE, state, Acquire, Relaxed).is_ok()
    }
}

impl Entry {
    /// Returns the slot for a coding. Slots are allocated on first use.
    pub(crate) fn variant_slot(&self, coding: Coding) -> &VariantSlot {
        &self.variants.get_or_init(Box::default)[coding as usize]
    }

    /// Iterates over the variants that are ready.
    pub(crate) fn variants(&self) -> impl Iterator<Item = Arc<Self>> {
        self.variant_slots().filter_map(VariantSlot::get)
    }

    /// Returns the bytes that evicting this entry would free now, including its variants that are not being sent.
    pub(crate) fn evictable_bytes(self: &Arc<Self>) -> u64 {
        if !self.is_idle() {
            return 0;
        }
        let idle_weight = |slot: &VariantSlot| {
            slot.variant.load().as_ref().filter(|it| it.is_idle()).map(|it| it.weight())
        };
        self.weight() + self.variant_slots().filter_map(idle_weight).sum::<u64>()
    }

    /// Builds a variant from this entry's body compressed with `coding`. It has its own `ETag` and a `Content-Encoding`,
    /// and is served like any other entry.
    pub(crate) fn new_variant(&self, coding: Coding, body: &[u8], memory: Reservation) -> Self {
        let length = body.len() as u64;
        let record =
            Record { length, total: length, digest: blake3::hash(body), ..self.record.clone() };
        let slices = body.chunks(SLICE).map(Bytes::copy_from_slice).collect();
        let variant = Self::new(record, etag::NONE, slices, memory).into_variant_of(self, coding);
        if self.is_memory_only { variant.memory_only() } else { variant }
    }

    /// Gives this compressed body the metadata of a variant of `source`.
    pub(crate) fn into_variant_of(self, source: &Self, coding: Coding) -> Self {
        let Record { length, total, digest, .. } = self.record;
        let record = Record { length, total, digest, ..source.record.clone() };
        let headers = source.owner_headers.as_deref().cloned().unwrap_or_default();
        Self { record, etag: etag::variant_etag(&source.etag, coding), ..self }
            .with(headers.with_coding(coding))
    }

    fn variant_slots(&self) -> impl Iterator<Item = &VariantSlot> {
        self.variants.get().into_iter().flat_map(|slots| slots.iter())
    }
}
