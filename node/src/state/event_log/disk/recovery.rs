//! Recovery at startup: applies the journal to the last checkpoint.

use std::collections::BTreeMap;

use wcdn_types::{Change, Events, Position, Purge, removal_slot};

use super::{Kept, journal::Contents};
use crate::event_log::words::Word;

/// The journaled events, for state that has its own checkpoint.
#[derive(Debug, Default)]
pub(crate) struct History {
    /// Replaying `changes` updates state that was valid up to this position or later. Older state cannot be used.
    pub(crate) start: Position,
    /// Every confirmed event after `start`.
    pub(crate) changes: BTreeMap<Position, Change>,
}

/// Returns the state that the edge had confirmed. If part of it is lost, only the blocks and origins are restored, and
/// the edge starts like one without saved state.
pub(super) fn recover(checkpoint: Option<Kept>, journal: Contents) -> (Kept, History) {
    let mut kept = checkpoint.unwrap_or_default();
    let saved = kept.position;
    let changes = journal.events.iter().flat_map(Events::iter);
    let mut changes: BTreeMap<_, _> = changes.map(|(at, change)| (at, change.clone())).collect();
    // The checkpoint omits an earlier block only if it was removed.
    kept.words.extend(journal.blocks.into_iter().filter(|(_, block)| block.at > saved));
    for (at, change) in changes.iter().filter(|(at, _)| **at > saved) {
        apply(&mut kept, *at, change);
    }
    let is_lost = journal.is_damaged || saved < journal.base;
    if is_lost {
        tracing::warn!(
            "the saved event log state is damaged or incomplete; only blocks are restored until a control plane responds"
        );
    }
    if is_lost || saved == Position::ORIGIN {
        let Kept { words, origins, .. } = kept;
        return (Kept { words, origins, ..Kept::default() }, History::default());
    }
    while changes.contains_key(&Position { seq: kept.position.seq + 1, ..saved }) {
        kept.position.seq += 1;
    }
    let mut start = saved;
    while changes.contains_key(&start) {
        start.seq -= 1;
    }
    changes.retain(|at, _| *at > start && at.epoch == saved.epoch);
    (kept, History { start, changes })
}

fn apply(kept: &mut Kept, at: Position, change: &Change) {
    let word = Word { at, is_set: matches!(change, Change::Block(_) | Change::Pin(_)) };
    match change {
        Change::Block(ids) | Change::Unblock(ids) => {
            kept.words.extend(ids.iter().map(|id| (*id, word)));
        }
        Change::Key(key) if key.is_revoked => kept.revoked_keys.push((key.id.clone(), at)),
        // Nothing in a new log epoch is confirmed before a snapshot of it is saved.
        _ if at.epoch != kept.position.epoch => {}
        Change::Pin(ids) | Change::Unpin(ids) => kept.pins.extend(ids.iter().map(|id| (*id, word))),
        Change::Purge(Purge::Ids(ids)) => {
            kept.removals.slots.extend(ids.iter().map(|id| (removal_slot(id), at.seq)));
        }
        Change::Purge(Purge::All) | Change::Unknown { is_ignorable: false } => {
            kept.removals.floor = kept.removals.floor.max(at.seq);
        }
        Change::Names(_)
        | Change::Ids(_)
        | Change::Key(_)
        | Change::Certified(_)
        | Change::Origins { .. }
        | Change::Barrier
        | Change::Unknown { is_ignorable: true } => {}
    }
}
