//! Encoding of the replica and the hashes of API keys, for the state directory and for new peers.

use std::sync::atomic::Ordering::Relaxed;

use prost::Message as _;
use wcdn_types::{
    KeyState, Position,
    pb::edge::v1::{ApiKeys, ReplicaCheckpoint, SavedReplicaRecord},
};

use super::table::Entry;
use crate::names::NameCache;

impl NameCache {
    /// Returns an encoded [`ReplicaCheckpoint`], which is empty if there is nothing to save. Call it on a blocking thread.
    pub(crate) fn export_vaults(&self) -> Vec<u8> {
        // Read the position first: whatever is read afterwards is valid at least up to it.
        let applied = self.log.positions.applied();
        let entries = self.replica.table.read().snapshot_entries();
        let save = |entry: Entry| SavedReplicaRecord {
            position: Some(entry.at.max(applied).into()),
            record: Some(entry.record.wire.clone()),
        };
        let records = entries.into_iter().map(save).collect();
        let keys = self.log.keys.export(applied.max(self.fresh_from()));
        ReplicaCheckpoint { keys, records }.encode_to_vec()
    }

    /// Loads the export of a peer that had applied the log up to `at`. Call it on a blocking thread.
    pub(crate) fn import_vaults(&self, bytes: &[u8], at: Position) {
        let Ok(checkpoint) = ReplicaCheckpoint::decode(bytes) else {
            tracing::warn!("cannot decode a peer's vaults; they need a control plane");
            return;
        };
        if let Some(pepper) = checkpoint.keys.as_ref().and_then(pepper_of) {
            self.log.keys.begin(pepper);
        }
        // The cap lets every later event replace a record.
        self.load_checkpoint(checkpoint, |saved| {
            (saved.epoch == at.epoch && saved >= at).then_some(at)
        });
        self.replica.is_dirty.store(true, Relaxed);
        self.replica.has_work.notify_one();
    }

    /// Loads a checkpoint. `accept` maps each saved position to the one to use, or to `None` to drop the data.
    pub(in crate::names) fn load_checkpoint(
        &self,
        checkpoint: ReplicaCheckpoint,
        accept: impl Fn(Position) -> Option<Position>,
    ) {
        if let Some(saved) = checkpoint.keys
            && let Some(pepper) = pepper_of(&saved)
            && let Some(at) = accept(Position::from(saved.position))
        {
            let keys = saved.keys.iter().filter_map(|key| KeyState::from_wire(key).ok());
            self.log.keys.restore(pepper, keys.collect(), at);
        }
        for saved in checkpoint.records {
            if let Some((record, at)) = saved.record.zip(accept(Position::from(saved.position))) {
                self.insert_record(&mut self.replica.table.write(), record, at);
            }
        }
    }
}

fn pepper_of(keys: &ApiKeys) -> Option<[u8; 32]> {
    keys.pepper[..].try_into().ok()
}
