//! What a node holds, and how it gets what it lacks.
//!
//! [`Cache::lookup`] answers at once: a hit, a recent refusal, or a miss. On a miss,
//! [`Fills::join`](fill::Fills::join) gives the one fill of that key, begun or under way.

pub(crate) mod disk;
pub mod fill;
mod headroom;
pub mod indexes;
pub mod length;
pub mod memory;
pub mod metrics;
pub mod negative;
mod old_names;
mod parts;
pub(crate) mod payload;
pub mod pinned;
pub mod redis;
pub mod scrub;
mod sendfile;

use std::sync::Arc;

use wcdn_types::{BlobId, Position};

#[doc(hidden)]
pub use self::old_names::*;
use self::{
    disk::{DiskTier, Object},
    indexes::Indexes,
    memory::Memory,
    negative::{Negative, Refusal},
    pinned::{Offered, Pinned},
};
use crate::{
    config,
    content::UnavailableReason,
    entry::{
        Entry, Key, Part,
        budget::{Budget, Reservation},
        item::ItemKey,
        sendfile::share as file_share,
    },
    event_log::{Log, metrics::Tier},
};

/// The answer to "do you have it?".
#[derive(Debug)]
pub enum Lookup {
    /// Here it is.
    Hit(Arc<Entry>),
    /// Origins said no a moment ago.
    Refused(UnavailableReason),
    /// Nothing is known.
    Miss,
}

/// Memory, indexes of quilts and what is known to be absent, under one byte budget; and what is pinned,
/// under another.
#[derive(Debug)]
pub struct Cache {
    memory: Memory,
    pinned: Pinned,
    disk: Option<DiskTier>,
    indexes: Indexes,
    negative: Negative,
    budget: Budget,
    /// The share of it for bodies that lie in files, too.
    file_budget: Budget,
    pinned_variants: Budget,
    /// What of it may not be served any more.
    log: Arc<Log>,
    /// Whether bytes are checked at all: if not, unchecked ones are as good as any.
    checks: bool,
}

/// What became of an entry that may be pinned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pinning {
    /// It is in its place.
    Held,
    /// It has none.
    Unwanted,
    /// An event removed it.
    Removed,
    /// Others fill the memory for what is pinned.
    Full,
}

/// Share of the memory budget that parsed indexes may take.
const INDEX_SHARE: u64 = 64;

/// Variants of pinned entries cannot be evicted, so together they take at most the memory budget divided by this.
const PINNED_VARIANTS_SHARE: u64 = 8;

impl Cache {
    /// An empty cache, fenced by `log`.
    pub fn new(config: &config::Cache, checks: bool, log: Arc<Log>) -> Self {
        let budget = Budget::new(config.memory.bytes());
        let memory = Memory::default();
        let pinned = Pinned::new(config.pinned_memory.bytes());
        let indexes = Indexes::new(config.memory.bytes() / INDEX_SHARE);
        let negative = Negative::new(config.negative_ttl.duration());
        let file_budget = file_share(config.memory.bytes());
        let pinned_variants = Budget::new(config.memory.bytes() / PINNED_VARIANTS_SHARE);
        Self {
            memory,
            pinned,
            disk: None,
            indexes,
            negative,
            budget,
            file_budget,
            pinned_variants,
            log,
            checks,
        }
    }

    /// Adds the disk tier.
    pub(crate) fn with_disk(self, disk: Option<DiskTier>) -> Self {
        Self { disk, ..self }
    }

    /// Returns the disk tier, if there is one. [`Self::lookup`] never reads it.
    pub(crate) fn disk(&self) -> Option<&DiskTier> {
        self.disk.as_ref()
    }

    /// What is known of `key`, now.
    pub fn lookup(&self, key: &Key) -> Lookup {
        if let Some(entry) = self.get_item(&ItemKey::from(*key)) {
            return Lookup::Hit(entry);
        }
        match self.refusal_for(key) {
            Some(refusal) => Lookup::Refused(refusal.absence),
            None => Lookup::Miss,
        }
    }

    /// Returns an entry from memory, unless it has expired or was purged.
    #[inline]
    pub(crate) fn get_item(&self, key: &ItemKey) -> Option<Arc<Entry>> {
        let entry = self.memory.get_item(key).or_else(|| self.pinned.get(&key.stored()?))?;
        if self.checks && !entry.is_fresh() {
            return None;
        }
        if !self.log.admits(&key.id, entry.record().token, Tier::Memory) {
            self.remove_item(key);
            return None;
        }
        Some(entry)
    }

    /// What origins said of this id a moment ago, if they refused it and no event removed that since.
    pub fn refused(&self, id: &BlobId) -> Option<Refusal> {
        let refusal = self.negative.get(id)?;
        self.log.admits(id, refusal.token, Tier::Negative).then_some(refusal)
    }

    /// Like [`Self::refused`], but ignores a "not found" if this edge may have the bytes of `key`.
    ///
    /// A refusal covers all parts of a blob. Once the blob has expired, a miss for one part must not hide the cached ones.
    pub(crate) fn refusal_for(&self, key: &Key) -> Option<Refusal> {
        let refusal = self.refused(&key.id)?;
        let is_overruled = refusal.absence == UnavailableReason::NotFound && self.may_hold(key);
        (!is_overruled).then_some(refusal)
    }

    /// Returns whether the disk or the memory may have verified bytes for `key`. Does no I/O.
    pub(crate) fn may_hold(&self, key: &Key) -> bool {
        let is_on_disk = |object| self.disk().is_some_and(|disk| disk.contains_any(object));
        let is_file_on_disk = match key.part {
            Part::Patch { start, .. } => is_on_disk(Object::quilt_file(key.id, start)),
            Part::Whole | Part::Probe | Part::Beginning | Part::Slice(_) => false,
        };
        is_file_on_disk
            || is_on_disk(Object::blob(key.id))
            || self.memory.get(key).is_some_and(|entry| entry.record().level.is_verified())
    }

    /// Keeps an entry that is not removed: in its place if it is pinned, and else until others need its room.
    pub fn admit(&self, key: Key, entry: Arc<Entry>) {
        self.admit_item(key.into(), entry);
    }

    /// Like [`Self::admit`], but also accepts pending and decrypted data, which is never pinned.
    pub(crate) fn admit_item(&self, key: ItemKey, entry: Arc<Entry>) {
        let token = entry.record().token;
        if !self.log.admits(&key.id, token, Tier::Fill) {
            return;
        }
        if key.stored().is_none_or(|key| self.pin(&key, &entry) != Pinning::Held) {
            self.memory.insert_item(key, entry);
        }
        // Whoever removed it meanwhile has not found it. It would not be served, but lie there.
        if self.log.removed.covers(&key.id, token) {
            self.remove_item(&key);
        }
    }

    /// Keeps an entry that is not removed if it is pinned, and else not.
    pub fn hold(&self, key: &Key, entry: &Entry) -> Pinning {
        let token = entry.record().token;
        if !self.log.admits(&key.id, token, Tier::Fill) {
            return Pinning::Removed;
        }
        let pinning = self.pin(key, entry);
        if self.log.removed.covers(&key.id, token) {
            self.remove(key);
            return Pinning::Removed;
        }
        pinning
    }

    /// Puts an entry in its place among what is pinned, and there alone.
    fn pin(&self, key: &Key, entry: &Entry) -> Pinning {
        // Any part of a blob is a miss for whoever wants the whole.
        if key.part != Part::Whole || !self.pinned.wants(&key.id) {
            return Pinning::Unwanted;
        }
        match self.pinned.offer(&key.id, entry) {
            Offered::Taken => {
                self.memory.remove(key);
                self.log.pins.doubt([key.id]);
                Pinning::Held
            }
            Offered::Full => Pinning::Full,
            Offered::Unwanted => Pinning::Unwanted,
        }
    }

    /// Drops an entry. One that is pinned is to be fetched again.
    pub fn remove(&self, key: &Key) {
        self.memory.remove(key);
        if key.part == Part::Whole {
            self.unhold(&key.id);
        }
    }

    /// Like [`Self::remove`], but also removes pending and decrypted data.
    pub(crate) fn remove_item(&self, key: &ItemKey) {
        match key.stored() {
            Some(stored) => self.remove(&stored),
            None => self.memory.remove_item(key),
        }
    }

    fn unhold(&self, id: &BlobId) -> bool {
        let was_held = self.pinned.clear_place(id);
        if was_held {
            self.log.pins.doubt([*id]);
        }
        was_held
    }

    /// Drops all that is kept of a blob; how many entries that were, its index aside.
    pub fn remove_all_of(&self, id: &BlobId) -> u64 {
        self.indexes.remove(id);
        self.memory.remove_all_of(id) + u64::from(self.unhold(id))
    }

    /// Drops everything; how many entries that were.
    pub fn clear(&self) -> u64 {
        self.indexes.clear();
        let held = self.pinned.clear();
        if held > 0 {
            self.log.pins.doubt_all();
        }
        self.memory.clear() + held
    }

    /// Whether any part of a blob still lies here that was removed, or its index. It would not be
    /// served.
    pub fn still_holds(&self, id: &BlobId) -> bool {
        let is_removed = |token| self.log.removed.covers(id, token);
        self.indexes.get(id).is_some_and(|indexed| is_removed(indexed.fetch_log_position()))
            || self.memory.entries_of(id).any(|entry| is_removed(entry.record().token))
            || self
                .pinned
                .get(&Key { id: *id, part: Part::Whole })
                .is_some_and(|entry| is_removed(entry.record().token))
    }

    /// Whether any part of any blob does.
    pub fn still_holds_any(&self) -> bool {
        self.items().any(|(key, entry)| self.log.removed.covers(&key.id, entry.record().token))
    }

    /// Some blobs of which something is kept.
    pub fn some(&self, most: usize) -> Vec<BlobId> {
        self.items().map(|(key, _)| key.id).take(most).collect()
    }

    /// The entries, one after the other; those that come or go meanwhile may be among them.
    pub fn snapshot(&self) -> impl Iterator<Item = (Key, Arc<Entry>)> + Send + '_ {
        self.memory.snapshot().chain(self.pinned.snapshot())
    }

    /// Like [`Self::snapshot`], but includes pending and decrypted data.
    fn items(&self) -> impl Iterator<Item = (ItemKey, Arc<Entry>)> + Send + '_ {
        let pinned = self.pinned.snapshot().map(|(key, entry)| (ItemKey::from(key), entry));
        self.memory.items().chain(pinned)
    }

    /// The indexes of quilts.
    pub fn indexes(&self) -> &Indexes {
        &self.indexes
    }

    /// What fences it.
    pub fn log(&self) -> &Arc<Log> {
        &self.log
    }

    /// Forgets that origins have no such blob: since this event they have.
    pub fn certified(&self, id: BlobId, at: Position) {
        self.negative.certified(id, at);
    }

    /// Remembers for a moment that origins refused this id.
    pub fn refuse(&self, id: BlobId, refusal: Refusal) {
        self.negative.insert(id, refusal);
    }

    /// Takes `bytes` of the budget, evicting entries if it must.
    ///
    /// `None` when what is free and what could be evicted do not suffice: shed now.
    pub fn reserve(&self, bytes: u64) -> Option<Reservation> {
        let reserve = || self.budget.reserve(bytes);
        reserve().or_else(|| {
            // A wish that nothing could fulfil must not cost a single entry.
            let lacking = bytes.saturating_sub(self.budget.free());
            self.memory.can_free(lacking).then(|| self.memory.make_room(reserve))?
        })
    }

    /// The budget, for its gauges.
    pub fn budget(&self) -> &Budget {
        &self.budget
    }

    /// What bodies take that lie in files, too, for its gauge.
    pub fn file_budget(&self) -> &Budget {
        &self.file_budget
    }

    /// What is pinned, for whoever keeps it, and for its gauges.
    pub fn pinned(&self) -> &Pinned {
        &self.pinned
    }

    /// The memory tier, for its gauges.
    pub fn memory(&self) -> &Memory {
        &self.memory
    }
}

#[cfg(test)]
mod tests;
