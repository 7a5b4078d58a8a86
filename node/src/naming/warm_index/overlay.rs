//! The latest event of each name that changed after the position of the index file.
//!
//! An event does not reveal its vault, so this includes names that are not warm. The feed normally
//! empties the overlay within a second.

use std::collections::HashMap;

use bytes::Bytes;
use prost::Message;
use wcdn_types::{Name, NameKey, NameTarget, Position, pb::event::v1 as event};

/// Maximum number of names. Beyond it, the older half is forgotten, which leaves a gap.
pub(super) const MAX_NAMES: usize = 50_000;

/// Maximum size of all targets. Further names are only marked as changed.
const MAX_TARGET_BYTES: usize = 4 << 20;

#[derive(Debug, Default)]
pub(super) struct Overlay {
    /// Every applied event after this position is included.
    since: Position,
    changes: HashMap<NameKey, NameChange, foldhash::fast::RandomState>,
    target_bytes: usize,
}

#[derive(Debug)]
pub(super) struct NameChange {
    pub(super) at: Position,
    /// The encoded name. Empty if it was deleted, or if its target is not fully known.
    target: Bytes,
}

/// A checkpoint of the overlay, which lets the journal drop events that the file lacks.
#[derive(Clone, Message)]
pub(crate) struct SavedOverlay {
    #[prost(message, optional, tag = "1")]
    since: Option<event::Position>,
    #[prost(message, repeated, tag = "2")]
    changes: Vec<SavedChange>,
}

#[derive(Clone, Message)]
struct SavedChange {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(message, optional, tag = "2")]
    at: Option<event::Position>,
    #[prost(bytes = "bytes", tag = "3")]
    target: Bytes,
}

impl NameChange {
    /// Returns the name with its new target, if it is known to have one.
    pub(super) fn name(&self) -> Option<event::Name> {
        event::Name::decode(&self.target[..]).ok().filter(|_| !self.target.is_empty())
    }
}

impl Overlay {
    pub(super) fn new(since: Position) -> Self {
        Self { since, ..Self::default() }
    }

    pub(super) fn since(&self) -> Position {
        self.since
    }

    /// Returns whether every applied event after `at` is included.
    pub(super) fn continues_from(&self, at: Position) -> bool {
        at.epoch == self.since.epoch && at >= self.since
    }

    pub(super) fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    pub(super) fn get(&self, key: &NameKey) -> Option<&NameChange> {
        self.changes.get(key)
    }

    /// Applies an event. Events may arrive in any order.
    pub(super) fn apply_event(&mut self, names: &[Name], at: Position) {
        for name in names {
            let is_stored = has_full_target(name) && self.target_bytes < MAX_TARGET_BYTES;
            let target = if is_stored { name.to_wire().encode_to_vec() } else { Vec::new() };
            self.insert(name.key, NameChange { at, target: target.into() });
        }
    }

    pub(super) fn forget_up_to(&mut self, at: Position) {
        if at <= self.since {
            return;
        }
        self.since = at;
        self.changes.retain(|_, change| change.at > at);
        self.changes.shrink_to_fit();
        self.target_bytes = self.changes.values().map(|change| change.target.len()).sum();
    }

    pub(super) fn save(&self) -> SavedOverlay {
        let changes = self.changes.iter().map(|(key, change)| SavedChange {
            key: key.as_bytes().to_vec(),
            at: Some(change.at.into()),
            target: change.target.clone(),
        });
        SavedOverlay { since: Some(self.since.into()), changes: changes.collect() }
    }

    /// Returns `None` if the checkpoint is malformed.
    pub(super) fn restore(saved: SavedOverlay) -> Option<Self> {
        let mut overlay = Self::new(saved.since?.into());
        for SavedChange { key, at, target } in saved.changes {
            let key = NameKey::try_from(&key[..]).ok()?;
            overlay.insert(key, NameChange { at: at.into(), target });
        }
        Some(overlay)
    }

    fn insert(&mut self, key: NameKey, change: NameChange) {
        if change.at <= self.since || self.get(&key).is_some_and(|later| later.at > change.at) {
            return;
        }
        self.target_bytes += change.target.len();
        if let Some(previous) = self.changes.insert(key, change) {
            self.target_bytes -= previous.target.len();
        }
        if self.changes.len() > MAX_NAMES {
            let mut positions: Vec<Position> = self.changes.values().map(|it| it.at).collect();
            let (_, median, _) = positions.select_nth_unstable(MAX_NAMES / 2);
            self.forget_up_to(*median);
        }
    }
}

/// Returns whether an event has everything that a response needs. Events omit some stored headers and part lists.
fn has_full_target(name: &Name) -> bool {
    match &name.leads_to {
        Some(NameTarget::File(_)) => true,
        Some(NameTarget::Detailed(_, details)) => {
            let has_headers = details.headers_digest.is_empty() || !details.headers.is_empty();
            has_headers && !details.omits_parts()
        }
        Some(NameTarget::ChangedVault | NameTarget::Route(_)) | None => false,
    }
}
