//! Compressed variants on disk.
//!
//! They are read when their source entry is, so a memory hit never waits for the disk. The stored `ETag` is the digest
//! of the source, which ties a variant to exactly the bytes that it was computed from.

use std::sync::Arc;

use futures_util::future::join_all;

use super::{DiskTier, Object};
use crate::{
    cache::Cache,
    content::{coding::Coding, etag},
    entry::{Entry, Key, Part, budget::Budget, variants::VariantSlot},
};

impl DiskTier {
    /// Queues a variant of `source`, if this edge stores the source. `is_final` is false if a better one may follow.
    pub(crate) fn store_variant(
        &self,
        (key, source): (Key, &Entry),
        (coding, variant): (Coding, &Entry),
        is_final: bool,
    ) {
        let Some(object) = source_object(key).filter(|_| !source.is_memory_only()) else { return };
        // A file of a small quilt is stored as part of the quilt.
        if self.is_stored_or_queued(object) || self.is_stored_or_queued(Object::blob(key.id)) {
            let stored = variant
                .verified(source.record().level)
                .with_etag(etag::etag(&source.record().digest));
            let object = object.variant(coding);
            self.store(if is_final { object } else { object.provisional() }, 0, &Arc::new(stored));
        }
    }
}

impl Cache {
    /// Returns the memory limit for variants of pinned entries.
    pub(crate) fn pinned_variants(&self) -> &Budget {
        &self.pinned_variants
    }

    /// Loads an entry's variants from disk, and then admits the entry.
    pub(crate) async fn admit_with_variants(&self, key: Key, entry: &Arc<Entry>) {
        self.restore_variants(key, entry).await;
        self.admit(key, Arc::clone(entry));
        // A pin holds a copy of the entry, which has its own variants.
        if let Some(pinned) = self.pinned.get(&key).filter(|_| entry.variants().next().is_some()) {
            self.restore_variants(key, &pinned).await;
        }
    }

    async fn restore_variants(&self, key: Key, source: &Entry) {
        let Some((disk, object)) = self.disk().zip(source_object(key)) else { return };
        // Filtering first avoids allocating large futures for the many entries without variants.
        let mut restores = Vec::new();
        for coding in Coding::ALL {
            let best = object.variant(coding);
            if disk.contains_any(best) || disk.contains_any(best.provisional()) {
                restores.push(self.restore_variant(disk, best, source, coding));
            }
        }
        join_all(restores).await;
    }

    async fn restore_variant(&self, disk: &DiskTier, best: Object, source: &Entry, coding: Coding) {
        let slot = source.variant_slot(coding);
        if !slot.claim() {
            return;
        }
        let mut claim = Claim { slot, is_final: false };
        for object in [best, best.provisional()] {
            let Some(stored) = disk.load(object, None, |bytes| self.reserve(bytes)).await else {
                continue;
            };
            if *stored.etag() != etag::etag(&source.record().digest) {
                disk.discard(object);
                continue;
            }
            let is_pinned = source.is_charged_to(self.pinned.budget());
            let share = is_pinned.then(|| self.pinned_variants.reserve(stored.weight()));
            if !matches!(share, Some(None)) {
                slot.store(stored.into_variant_of(source, coding), share.flatten());
                claim.is_final = object == best;
            }
            break;
        }
        if claim.is_final && disk.contains_any(best.provisional()) {
            disk.discard(best.provisional());
        }
    }
}

/// Releases a claimed slot when dropped, so that a cancelled request does not prevent compression.
struct Claim<'a> {
    slot: &'a VariantSlot,
    is_final: bool,
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        self.slot.release(self.is_final);
    }
}

/// Returns the object of an entry that can have variants.
fn source_object(key: Key) -> Option<Object> {
    match key.part {
        Part::Whole => Some(Object::blob(key.id)),
        Part::Patch { start, .. } => Some(Object::quilt_file(key.id, start)),
        Part::Probe | Part::Beginning | Part::Slice(_) => None,
    }
}
