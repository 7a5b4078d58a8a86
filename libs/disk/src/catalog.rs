//! The state that callers and the store's threads share under one lock: the index, the checkpoint,
//! and the removals that have not reached the disk yet.

use std::{collections::HashSet, ops::Range};

use wcdn_types::{Position, REMOVAL_SLOTS};

use crate::{
    Key,
    format::{Geometry, Superblock},
    index::{self, Entry, Fingerprints, Index},
};

/// Number of removals that are buffered exactly before loading. More are buffered by slot.
const MAX_BACKLOG: usize = 1 << 16;
/// The position of a removal that applies whatever the checkpoint is.
const UNCONDITIONAL: Position = Position { epoch: u64::MAX, seq: u64::MAX };

/// The generation and the file offset of a record to erase.
pub(crate) type Erasure = (u64, u64);

/// A record that a lookup found, with the state that applied to it at that moment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Found {
    pub(crate) entry: Entry,
    pub(crate) generation: u64,
    /// A later checkpoint could be past a removal of this record.
    pub(crate) checkpoint: Position,
    /// See [`Catalog::min_token`].
    pub(crate) min_token: Position,
}

#[derive(Debug)]
pub(crate) struct Catalog {
    pub(crate) index: Index,
    pub(crate) checkpoint: Position,
    pub(crate) head: u64,
    /// Records that are on disk but not in the index.
    pub(crate) erasures: Vec<Erasure>,
    /// Whether everything was removed, and the writer has not retired the segments yet.
    pub(crate) is_cleared: bool,
    /// Fingerprints that were discarded since the last checkpoint, and that the writer's batch may
    /// still contain. The writer erases them before its next write, so that a crash cannot leave a
    /// mix of an object's records and its replacement's.
    pub(crate) discards: HashSet<u64>,
    /// A lower bound on the epochs of all tokens. A new epoch keeps content that is already in it.
    pub(crate) oldest_epoch: u64,
    /// The epoch into which all records were last carried, or 0.
    pub(crate) carried_epoch: u64,
    geometry: Geometry,
    /// `None` once the index is loaded.
    backlog: Option<Backlog>,
    /// The removals that preceded a carry-over during loading, and its new epoch.
    carried_backlog: Option<(Backlog, u64)>,
}

/// Removals that arrived before the index and the checkpoint were loaded.
#[derive(Debug, Default)]
struct Backlog {
    all: Position,
    exact: Vec<(Fingerprints, Position)>,
    /// The latest removal in each slot, or empty if there is none.
    slots: Vec<u64>,
    /// The lowest and the highest epoch of the removals in `slots`.
    epochs: Option<(u64, u64)>,
}

impl Catalog {
    pub(crate) fn new(geometry: Geometry) -> Self {
        Self {
            index: Index::new(0),
            checkpoint: Position::ORIGIN,
            head: 0,
            erasures: Vec::new(),
            is_cleared: false,
            discards: HashSet::new(),
            oldest_epoch: u64::MAX,
            carried_epoch: 0,
            geometry,
            backlog: Some(Backlog::default()),
            carried_backlog: None,
        }
    }

    /// Installs the loaded index and applies the buffered removals to it.
    pub(crate) fn install(&mut self, index: Index, erasures: Vec<Erasure>, root: &Superblock) {
        (self.index, self.erasures) = (index, erasures);
        (self.checkpoint, self.head) = (root.checkpoint, root.head);
        if self.index.records() > 0 {
            self.oldest_epoch = root.checkpoint.epoch;
        }
        let backlog = self.backlog.take().unwrap_or_default();
        if let Some((earlier, epoch)) = self.carried_backlog.take() {
            self.apply_backlog(earlier);
            self.carry_into(epoch);
        }
        self.apply_backlog(backlog);
    }

    /// Makes all records count as fetched at the start of `epoch`.
    pub(crate) fn carry_into(&mut self, epoch: u64) {
        match &mut self.backlog {
            // A second new epoch during loading removes everything.
            Some(_) if self.carried_backlog.is_some() => {}
            Some(backlog) => self.carried_backlog = Some((std::mem::take(backlog), epoch)),
            None => {
                self.carried_epoch = epoch;
                self.oldest_epoch = self.oldest_epoch.max(epoch);
            }
        }
    }

    /// Returns the position up to which no indexed record was removed.
    pub(crate) fn min_token(&self) -> Position {
        self.checkpoint.max(Position { epoch: self.carried_epoch, seq: 0 })
    }

    fn apply_backlog(&mut self, Backlog { all, exact, slots, epochs }: Backlog) {
        self.remove_all(all);
        if let Some((lowest, highest)) = epochs {
            self.require_epoch(lowest);
            self.require_epoch(highest);
        }
        for (fingerprints, at) in exact {
            self.remove(fingerprints, at);
        }
        let epoch = self.min_token().epoch;
        for (slot, seq) in (0..).zip(slots).filter(|(_, seq)| *seq > 0) {
            self.remove_slot(slot, Position { epoch, seq });
        }
    }

    /// Looks up the record that contains `range`, and marks it as read.
    pub(crate) fn find(&mut self, key: Key, range: &Range<u64>) -> Option<Found> {
        let min_token = self.min_token();
        let entry = self.index.find(key, range)?;
        entry.mark_hit();
        let generation = self.geometry.generation(entry.location(), self.head);
        Some(Found { entry: *entry, generation, checkpoint: self.checkpoint, min_token })
    }

    /// Indexes a record that was just written. A copy made by eviction is indexed only if its
    /// `original` still is.
    pub(crate) fn insert(&mut self, entry: Entry, original: Option<Entry>) {
        let (geometry, head) = (self.geometry, self.head);
        let mut erase = |entry| self.erasures.push(erasure(geometry, head, entry));
        let is_obsolete = match original {
            Some(original) => self.index.get(original).is_none(),
            None => {
                self.discards.contains(&entry.fingerprint()) || self.discards.len() == MAX_BACKLOG
            }
        };
        if self.is_cleared || is_obsolete {
            erase(entry);
        } else {
            self.index.insert(entry, erase);
        }
    }

    /// Records that content with a token in this epoch is about to be written.
    pub(crate) fn note_epoch(&mut self, epoch: u64) {
        // Content from before a carry-over is never indexed.
        self.oldest_epoch = self.oldest_epoch.min(epoch.max(self.carried_epoch));
    }

    /// Removes one record of a generation, and returns whether it was indexed.
    pub(crate) fn remove_record(&mut self, entry: Entry, generation: u64) -> bool {
        let erasure = erasure(self.geometry, self.head, entry);
        let was_indexed = erasure.0 == generation && self.index.remove(entry);
        self.erasures.extend(was_indexed.then_some(erasure));
        was_indexed
    }

    pub(crate) fn remove(&mut self, fingerprints: Fingerprints, at: Position) {
        match &mut self.backlog {
            Some(backlog) if backlog.exact.len() < MAX_BACKLOG => {
                backlog.exact.push((fingerprints, at));
            }
            Some(_) => {
                if at != UNCONDITIONAL {
                    self.require_epoch(at.epoch);
                }
                self.remove_slot(index::slot_of(&fingerprints), at);
            }
            None if at > self.checkpoint => {
                let (geometry, head) = (self.geometry, self.head);
                let erase = |entry| self.erasures.push(erasure(geometry, head, entry));
                self.index.remove_range(&fingerprints, erase);
            }
            None => {}
        }
    }

    pub(crate) fn discard(&mut self, fingerprint: u64) {
        self.remove(fingerprint..=fingerprint, UNCONDITIONAL);
        // A full set matches every fingerprint.
        if self.discards.len() < MAX_BACKLOG {
            self.discards.insert(fingerprint);
        }
    }

    /// Removes a slot's records. The caller has passed the epoch to [`Self::require_epoch`].
    pub(crate) fn remove_slot(&mut self, slot: u32, at: Position) {
        match &mut self.backlog {
            _ if slot >= REMOVAL_SLOTS => {}
            Some(Backlog { slots, .. }) => {
                slots.resize(REMOVAL_SLOTS as usize, 0);
                slots[slot as usize] = slots[slot as usize].max(at.seq);
            }
            None => self.remove(index::of_slot(slot), at),
        }
    }

    /// Removes everything unless the checkpoint, or every record, is in this epoch.
    pub(crate) fn require_epoch(&mut self, epoch: u64) {
        match &mut self.backlog {
            Some(Backlog { epochs, .. }) => {
                let (lowest, highest) = epochs.unwrap_or((epoch, epoch));
                *epochs = Some((lowest.min(epoch), highest.max(epoch)));
            }
            None if epoch == self.checkpoint.epoch => {}
            None if epoch > self.checkpoint.epoch && self.oldest_epoch >= epoch => {}
            None => self.clear(),
        }
    }

    pub(crate) fn remove_all(&mut self, at: Position) {
        match &mut self.backlog {
            Some(backlog) => backlog.all = backlog.all.max(at),
            None if at > self.checkpoint => self.clear(),
            None => {}
        }
    }

    pub(crate) fn clear(&mut self) {
        self.index.clear();
        self.erasures = Vec::new();
        self.is_cleared = true;
    }
}

pub(crate) fn erasure(geometry: Geometry, head: u64, entry: Entry) -> Erasure {
    (geometry.generation(entry.location(), head), entry.location())
}
