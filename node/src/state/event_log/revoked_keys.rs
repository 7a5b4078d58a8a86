//! Revoked API keys, whose signed URLs this edge rejects.
//!
//! This is a denylist, so an edge that has not received a new key yet still accepts its URLs. Like blocks, it is part of log
//! snapshots and of the checkpoint, and is therefore complete up to the position that the edge reports.

use std::collections::HashMap;

use parking_lot::RwLock;
use wcdn_types::{KeyId, Position};

/// The revoked API keys, each with a log position at which it was known to be revoked.
#[derive(Debug, Default)]
pub struct RevokedKeys(RwLock<HashMap<KeyId, Position, foldhash::fast::RandomState>>);

impl RevokedKeys {
    /// Returns whether the key is revoked.
    pub fn contains(&self, id: &KeyId) -> bool {
        self.0.read().contains_key(id)
    }

    /// Adds a key that is revoked at `at`.
    pub(crate) fn insert(&self, id: KeyId, at: Position) {
        let mut revoked = self.0.write();
        let known = revoked.entry(id).or_insert(at);
        *known = at.max(*known);
    }

    /// Applies the keys of a log snapshot. A revocation is final within its log epoch, but a restored database can undo it.
    pub(crate) fn apply_snapshot(&self, ids: &[KeyId], at: Position) {
        // Insert first, so that no request sees a gap.
        ids.iter().for_each(|id| self.insert(id.clone(), at));
        self.0.write().retain(|_, known| known.epoch >= at.epoch);
    }

    /// Returns all keys for a checkpoint.
    pub(crate) fn export(&self) -> Vec<(KeyId, Position)> {
        self.0.read().iter().map(|(id, at)| (id.clone(), *at)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_snapshot_of_a_later_log_epoch_undoes_a_revocation() {
        let ids = ["0000000001", "0000000002"].map(|id| id.parse::<KeyId>().unwrap());
        let revoked = RevokedKeys::default();
        let contained = || ids.each_ref().map(|id| revoked.contains(id));
        revoked.insert(ids[0].clone(), Position { epoch: 1, seq: 5 });
        revoked.apply_snapshot(&ids[1..], Position { epoch: 1, seq: 9 });
        assert_eq!(contained(), [true, true]);
        revoked.apply_snapshot(&ids[1..], Position { epoch: 2, seq: 3 });
        assert_eq!(contained(), [false, true]);
    }
}
