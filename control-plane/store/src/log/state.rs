//! What the log amounts to: the removal table, what is withheld, and what is pinned.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::{
    BlobId, Change, ContentId, Events, KeyId, KeyState, Position, Purge, REMOVAL_SLOTS,
    removal_slot,
};

/// The log, folded up to a position. The same events in the same order make the same state, from
/// wherever the fold begins.
#[derive(Clone, PartialEq, Eq)]
pub struct LogState {
    /// No purge of an earlier log epoch is after this position. `None` if that is unknown.
    pub earlier_purges_end: Option<Position>,
    position: Position,
    floor: u64,
    slots: Box<[u64]>,
    blocks: BTreeSet<ContentId>,
    pins: BTreeSet<BlobId>,
    keys: BTreeMap<KeyId, KeyState>,
    revoked_keys: BTreeSet<KeyId>,
}

/// Events that do not follow what is folded.
#[derive(Debug, thiserror::Error)]
#[error("events are missing from the event log: position {}:{} is followed by {}:{}", after.epoch, after.seq, next.epoch, next.seq)]
pub struct Gap {
    after: Position,
    next: Position,
}

impl LogState {
    /// Nothing but what is known of the time before `position`.
    pub fn new(position: Position, floor: u64) -> Self {
        let slots = vec![0; REMOVAL_SLOTS as usize].into_boxed_slice();
        let (blocks, pins, keys, revoked_keys) = Default::default();
        Self { earlier_purges_end: None, position, floor, slots, blocks, pins, keys, revoked_keys }
    }

    /// Everything up to here is in it, nothing beyond.
    pub fn position(&self) -> Position {
        self.position
    }

    /// The latest removal of everything.
    pub fn floor(&self) -> u64 {
        self.floor
    }

    /// Slots that are not zero, with the latest event that removed an id in each.
    pub fn removed(&self) -> impl Iterator<Item = (u32, u64)> {
        // Most of the table is zero, and comparing a whole block is faster than testing its slots.
        static EMPTY: [u64; 256] = [0; 256];
        let blocks = (0..).step_by(EMPTY.len()).zip(self.slots.chunks(EMPTY.len()));
        let used = blocks.filter(|(_, block)| *block != EMPTY);
        used.flat_map(|(first, block)| (first..).zip(block.iter().copied()))
            .filter(|(_, seq)| *seq > 0)
    }

    /// Whether this blob was removed at some time, or one that shares its place in the table.
    pub fn was_removed(&self, id: &BlobId) -> bool {
        self.slots.get(removal_slot(id) as usize).is_some_and(|seq| *seq > 0)
    }

    /// What is withheld.
    pub fn blocks(&self) -> &BTreeSet<ContentId> {
        &self.blocks
    }

    /// What is pinned.
    pub fn pins(&self) -> &BTreeSet<BlobId> {
        &self.pins
    }

    /// Makes the next events true; those that are true already change nothing.
    ///
    /// # Errors
    /// [`Gap`], if they are not the next ones; then nothing has changed.
    pub fn apply(&mut self, events: &Events) -> Result<(), Gap> {
        let Position { epoch, seq } = self.position;
        if events.first.epoch != epoch || events.first.seq > seq.saturating_add(1) {
            return Err(Gap { after: self.position, next: events.first });
        }
        for (position, change) in events.iter() {
            if position <= self.position {
                continue;
            }
            match change {
                Change::Purge(Purge::Ids(ids)) => {
                    ids.iter().for_each(|id| self.restore_slot(removal_slot(id), position.seq));
                }
                // What a later version meant by it may have been anything.
                Change::Purge(Purge::All) | Change::Unknown { is_ignorable: false } => {
                    self.floor = position.seq;
                }
                Change::Block(ids) => self.blocks.extend(ids),
                Change::Unblock(ids) => ids.iter().for_each(|id| {
                    self.blocks.remove(id);
                }),
                Change::Pin(ids) => self.pins.extend(ids),
                Change::Unpin(ids) => ids.iter().for_each(|id| {
                    self.pins.remove(id);
                }),
                Change::Key(key) => self.restore_key(key.clone()),
                Change::Origins { .. }
                | Change::Certified(_)
                // What names lead to is in the store; edges ask for it.
                | Change::Names(_)
                | Change::Ids(_)
                | Change::Barrier
                | Change::Unknown { is_ignorable: true } => {}
            }
            self.position = position;
        }
        Ok(())
    }

    /// An id in this slot was removed by this event; one beyond the table is none of ours.
    pub(crate) fn restore_slot(&mut self, slot: u32, seq: u64) {
        if let Some(latest) = self.slots.get_mut(slot as usize) {
            *latest = seq.max(*latest);
        }
    }

    /// What nodes know of keys.
    pub fn keys(&self) -> impl Iterator<Item = &KeyState> {
        self.keys.values()
    }

    /// Returns the revoked API keys, whose signed URLs edges reject.
    pub fn revoked_keys(&self) -> &BTreeSet<KeyId> {
        &self.revoked_keys
    }

    /// Replaces the revoked API keys.
    pub(crate) fn restore_revoked_keys(&mut self, ids: Vec<KeyId>) {
        self.revoked_keys = ids.into_iter().collect();
    }

    /// This is what nodes know of a key.
    pub(crate) fn restore_key(&mut self, key: KeyState) {
        if key.is_revoked {
            self.revoked_keys.insert(key.id.clone());
        }
        match key.secrets.is_empty() {
            true => drop(self.keys.remove(&key.id)),
            false => drop(self.keys.insert(key.id.clone(), key)),
        }
    }

    /// This is withheld, and nothing else.
    pub(crate) fn restore_blocks(&mut self, blocks: impl IntoIterator<Item = ContentId>) {
        self.blocks = blocks.into_iter().collect();
    }

    /// This is pinned, and nothing else.
    pub(crate) fn restore_pins(&mut self, pins: impl IntoIterator<Item = BlobId>) {
        self.pins = pins.into_iter().collect();
    }
}

impl std::fmt::Debug for LogState {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("State")
            .field("position", &self.position)
            .field("floor", &self.floor)
            .field("blocks", &self.blocks.len())
            .field("pins", &self.pins.len())
            .field("keys", &self.keys.len())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn events(epoch: u64, seq: u64, changes: Vec<Change>) -> Events {
        Events { first: Position { epoch, seq }, committed_at_ms: 0, changes }
    }

    #[test]
    fn gap_or_epoch_mismatch_in_events_is_rejected() {
        let mut state = LogState::new(Position { epoch: 2, seq: 0 }, 0);
        let two = || vec![Change::Barrier, Change::Barrier];
        assert!(state.apply(&events(2, 2, two())).is_err());
        assert!(state.apply(&events(1, 1, two())).is_err());
        assert!(state.apply(&events(3, 1, two())).is_err());
        state.apply(&events(2, 1, two())).unwrap();
        state.apply(&events(2, 2, two())).unwrap();
        assert_eq!(state.position(), Position { epoch: 2, seq: 3 });
    }

    #[test]
    fn unknown_critical_event_purges_everything() {
        let mut state = LogState::new(Position { epoch: 2, seq: 0 }, 0);
        let unknown = |is_ignorable| Change::Unknown { is_ignorable };
        state.apply(&events(2, 1, vec![unknown(false), unknown(true)])).unwrap();
        assert_eq!(state.floor(), 1);
    }
}
