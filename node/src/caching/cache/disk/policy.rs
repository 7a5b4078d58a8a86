//! The purges, blocks and pins that the disk store's threads consult.

use std::{sync::Arc, time::Duration};

use wcdn_disk::{Key, Policy};
use wcdn_types::{BlobId, Position};

use super::object::Object;
use crate::event_log::Log;

/// A [`Policy`] backed by this edge's view of the event log.
pub(super) struct LogPolicy(pub(super) Arc<Log>);

impl Policy for LogPolicy {
    fn is_removed(&self, id: &BlobId, token: Position) -> bool {
        self.0.removed.covers(id, token) || self.0.blocked.is_blocked(id)
    }

    fn applied(&self) -> Option<Position> {
        self.0.positions.trusts_caches().then(|| self.0.positions.applied())
    }

    fn is_rolled_back(&self, checkpoint: Position, loaded_ago: Duration) -> bool {
        self.0.is_head_confirmed_within(loaded_ago) && self.0.positions.known() < checkpoint
    }

    fn is_pinned(&self, id: &BlobId) -> bool {
        self.0.pins.is_retained(id)
    }

    fn is_reserved(&self, key: Key) -> bool {
        // Only the writer thread calls this, so reads continue while it waits.
        self.0.warm.block_until_loaded();
        // Variants and extracted files can be computed from the blob again.
        key == Object::blob(key.id).key() && self.0.warm.is_protected(&key.id)
    }

    fn pin_lost(&self, id: &BlobId) {
        self.0.pins.doubt([*id]);
        self.0.warm.recheck(&[*id]);
    }
}
