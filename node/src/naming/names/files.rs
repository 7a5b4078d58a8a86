//! Bounded cache of the latest known target of each file name.
//!
//! Entries come from events, in any order, and from lookups, which an event may supersede in flight. Names hash into a
//! few thousand groups, each with a watermark that is never evicted: the position of the latest event that changed a
//! name in the group. An entry older than its watermark is rejected, so eviction cannot let an outdated entry back in.
//! At worst, other names in the group are looked up once more.

use std::sync::Arc;

use parking_lot::Mutex;
use wcdn_types::{NameKey, Position};

use super::FileVersion;
use crate::s3fifo::S3Fifo;

/// The target of a name at a log position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NameEntry {
    /// Log position up to which the entry is known to be valid.
    pub(crate) at: Position,
    /// The target file; `None` if the name does not exist.
    pub(crate) leads_to: Option<Arc<FileVersion>>,
}

/// Cache of the latest entry for each name.
#[derive(Debug)]
pub(super) struct FileNameCache {
    positive: S3Fifo<NameKey, ResolvedName>,
    max_positive_bytes: u64,
    /// Negative entries, cached separately because any client can request names that do not exist.
    negative: S3Fifo<NameKey, Position>,
    max_negative_bytes: u64,
    /// Watermark of each group. Its lock is held while an entry in the group changes.
    watermarks: Box<[Mutex<Position>]>,
}

#[derive(Clone)]
struct ResolvedName {
    at: Position,
    file: Arc<FileVersion>,
    /// Size at insertion. A weight must not change, but a pending version grows when it learns its parts.
    bytes: u64,
}

/// Number of watermark groups, of 24 bytes each.
const INVALIDATION_WATERMARK_SLOTS: usize = 1 << 14;

/// Negative entries get one part in this many of the memory.
const NEGATIVE_CACHE_MEMORY_DIVISOR: u64 = 16;

/// The cache's own bytes per entry: a slot in a hash table that may be only a third full, a queue link and a ghost entry.
const ENTRY_OVERHEAD_BYTES: u64 = 224;

impl FileNameCache {
    /// Creates an empty cache limited to `memory` bytes.
    pub(super) fn new(memory: u64) -> Self {
        let max_negative_bytes = memory / NEGATIVE_CACHE_MEMORY_DIVISOR;
        Self {
            positive: S3Fifo::new(|name| name.bytes),
            max_positive_bytes: memory - max_negative_bytes,
            negative: S3Fifo::new(|_| ENTRY_OVERHEAD_BYTES),
            max_negative_bytes,
            watermarks: (0..INVALIDATION_WATERMARK_SLOTS).map(|_| Mutex::default()).collect(),
        }
    }

    /// Returns the cached entry for a name, and counts a use of it.
    pub(super) fn find(&self, key: &NameKey) -> Option<NameEntry> {
        if let Some(ResolvedName { at, file, .. }) = self.positive.get(key) {
            return Some(NameEntry { at, leads_to: Some(file) });
        }
        self.negative.get(key).map(|at| NameEntry { at, leads_to: None })
    }

    /// Applies an event. An out-of-order event changes nothing, except to evict an even older entry. A lookup result at
    /// the same position wins, because it was read after the event was created.
    pub(super) fn apply_event(&self, key: NameKey, entry: NameEntry) {
        let mut watermark = self.invalidation_watermark(&key).lock();
        let cached = self.cached_position(&key);
        if cached.is_some_and(|cached| cached >= entry.at) {
            *watermark = entry.at.max(*watermark);
        } else if entry.at >= *watermark {
            *watermark = entry.at;
            self.replace_entry(key, entry);
        } else if cached.is_some() {
            // A later event changed some name in this group, possibly this one.
            self.remove(&key);
        }
    }

    /// Invalidates a name after an event that announces a change without the new value.
    pub(super) fn invalidate(&self, key: &NameKey, at: Position) {
        let mut watermark = self.invalidation_watermark(key).lock();
        *watermark = at.max(*watermark);
        if self.cached_position(key).is_some_and(|cached| cached < at) {
            self.remove(key);
        }
    }

    /// Caches a lookup result, unless an event supersedes it.
    pub(super) fn insert_if_current(&self, key: NameKey, entry: NameEntry) {
        let watermark = self.invalidation_watermark(&key).lock();
        if entry.at >= *watermark && self.cached_position(&key).is_none_or(|at| at <= entry.at) {
            self.replace_entry(key, entry);
        }
    }

    /// Returns whether no event after `at` has changed a name in this key's group.
    pub(super) fn is_unchanged_since(&self, key: &NameKey, at: Position) -> bool {
        *self.invalidation_watermark(key).lock() <= at
    }

    /// Returns the number of cached names that resolve to a file.
    pub(super) fn resolved_count(&self) -> u64 {
        self.positive.len() as u64
    }

    /// Iterates over the names that resolve to a file, in no order. Concurrent inserts may be missed.
    pub(super) fn resolved_entries(
        &self,
    ) -> impl Iterator<Item = (NameKey, Position, Arc<FileVersion>)> {
        self.positive.keys().filter_map(|key| {
            let name = self.positive.peek(&key)?;
            Some((key, name.at, name.file))
        })
    }

    /// Evicts the names whose version matches `is_outdated`.
    pub(super) fn evict_if(&self, is_outdated: impl Fn(&FileVersion) -> bool) {
        for (key, _, file) in self.resolved_entries() {
            if is_outdated(&file) {
                self.positive.remove(&key);
            }
        }
    }

    /// Returns the position of a name's entry without counting a use, so that events do not protect it from eviction.
    fn cached_position(&self, key: &NameKey) -> Option<Position> {
        self.positive.peek(key).map(|name| name.at).or_else(|| self.negative.peek(key))
    }

    /// Inserts the new entry before removing the old one, so that readers never see a miss in between.
    fn replace_entry(&self, key: NameKey, entry: NameEntry) {
        match entry.leads_to {
            Some(file) => {
                // A lookup can return a revision whose event has yet to follow that of an earlier revision.
                let file = match self.positive.peek(&key) {
                    Some(ResolvedName { at, file: cached, .. })
                        if at.epoch == entry.at.epoch && cached.supersedes(&file) =>
                    {
                        cached
                    }
                    _ => file,
                };
                let bytes = ENTRY_OVERHEAD_BYTES + file.size() as u64;
                self.positive.insert(key, ResolvedName { at: entry.at, file, bytes });
                self.negative.remove(&key);
                self.positive.trim(self.max_positive_bytes);
            }
            None => {
                self.negative.insert(key, entry.at);
                self.positive.remove(&key);
                self.negative.trim(self.max_negative_bytes);
            }
        }
    }

    fn remove(&self, key: &NameKey) {
        self.positive.remove(key);
        self.negative.remove(key);
    }

    fn invalidation_watermark(&self, key: &NameKey) -> &Mutex<Position> {
        let [a, b, ..] = *key.as_bytes();
        &self.watermarks[usize::from(u16::from_le_bytes([a, b])) % INVALIDATION_WATERMARK_SLOTS]
    }
}
