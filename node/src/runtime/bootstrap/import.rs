//! Verification and application of a peer's state.
//!
//! Only the position is signed. That check stops a peer from placing this edge, or any entry, beyond the end of the log,
//! where later events would not replace it. The contents are trusted because the peer holds the cluster key.

use std::sync::Arc;

use prost::Message as _;
use tokio::task::{JoinError, spawn_blocking};
use wcdn_gossip::frame::IssuerKeys;
use wcdn_types::{
    Position,
    pb::edge::v1::{Committee, RegionDrain},
};

use crate::{
    control::{committee::CommitteeUpdater, origins::PoolSelection},
    event_log::{disk::Kept, proof::PositionProof, words::Word},
    events::apply::{Applier, Snapshot},
    names::CopiedNames,
    peer::{
        client::Peer,
        state::{EdgeState, EdgeStatus, StateError},
    },
    peer_server::LocalState,
};

/// The parts of the edge that receive a peer's state.
#[derive(Debug)]
pub(crate) struct Importer {
    pub(crate) local: Arc<LocalState>,
    pub(crate) applier: Arc<Applier>,
    pub(crate) origins: PoolSelection,
    pub(crate) committees: CommitteeUpdater,
    pub(crate) issuer_keys: IssuerKeys,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum ImportError {
    #[error(transparent)]
    Transfer(#[from] StateError),
    #[error("its log position is not signed by a key in gossip.issuer_keys")]
    Unsigned,
    #[error("it is older than a change that this edge or a peer has applied")]
    Outdated,
    #[error("it comes from an unrelated event log")]
    UnrelatedLog,
    #[error(transparent)]
    Task(#[from] JoinError),
}

impl Importer {
    /// Copies the state of a peer that reported `offer`, and returns its position once that is saved.
    pub(super) async fn copy_from(
        self: &Arc<Self>,
        peer: &Peer,
        offer: &EdgeStatus,
        drains: Vec<RegionDrain>,
    ) -> Result<Position, ImportError> {
        let state = peer.state().await?;
        let incomplete_routes = state.incomplete_routes;
        let this = Arc::clone(self);
        let offer = offer.clone();
        let snapshot = spawn_blocking(move || this.prepare(state, &offer, drains)).await??;
        let at = snapshot.position.unwrap_or_default();
        // The snapshot comes last, because the edge starts to serve with it.
        if !self.applier.replace(snapshot).await {
            return Err(ImportError::Outdated);
        }
        self.local.hosting.load_copied_routes(&self.local.names, at, incomplete_routes);
        Ok(at)
    }

    /// Verifies the state, and applies all of it except the returned snapshot. Blocks on disk I/O.
    fn prepare(
        &self,
        state: EdgeState,
        offer: &EdgeStatus,
        drains: Vec<RegionDrain>,
    ) -> Result<Snapshot, ImportError> {
        let LocalState { log, names, hosting, drain, .. } = &*self.local;
        let mut kept = Kept::decode(&state.checkpoint).ok_or(StateError::Malformed)?;
        let copied =
            CopiedNames::parse(&state.names, &state.routes).ok_or(StateError::Malformed)?;
        let proof = state.proof.ok_or(ImportError::Unsigned)?;
        let signed =
            signed_position(&kept, &proof, &self.issuer_keys).ok_or(ImportError::Unsigned)?;
        let at = kept.position;
        if at < offer.applied()
            || at < log.positions.applied()
            || at.epoch < log.positions.known().epoch
        {
            return Err(ImportError::Outdated);
        }
        if copied.lineage() != offer.lineage || !log.lineage.follow_peer(&offer.lineage, at.epoch) {
            return Err(ImportError::UnrelatedLog);
        }

        log.positions.hear(signed);
        self.applier.set_proof(proof);
        names.import_names(&copied, at, signed).ok_or(StateError::Malformed)?;
        names.import_vaults(&state.vaults, at);
        names.ids.import(&state.ids, at);
        drains.into_iter().for_each(|update| drain.apply(update));
        hosting.import_hosts(state.hosts.unwrap_or_default(), state.certificates);
        // A control plane that returned during the import may already have sent a newer list.
        names.site_hosts_changed().notify_one();
        if let Some(origins) = kept.origins.take() {
            self.origins.import(origins);
        }
        if let Some(committee) = state.committee.and_then(|it| Committee::decode(&it[..]).ok()) {
            self.committees.update(committee);
        }
        Ok(self.snapshot(kept, signed))
    }

    /// Converts a checkpoint to a snapshot, and applies the entries that a snapshot cannot express: events that the
    /// peer received out of order, and blocks from earlier epochs, which must outlast later snapshots.
    fn snapshot(&self, kept: Kept, signed: Position) -> Snapshot {
        let log = &self.local.log;
        let at = kept.position;
        let capped = |word: Word| Word { at: word.at.min(signed), ..word };
        let mut snapshot =
            Snapshot { position: Some(at), removals: Some(kept.removals), ..Snapshot::default() };
        for (id, word) in kept.words {
            let word = capped(word);
            if word.at > at || word.at.epoch < at.epoch {
                log.blocked.hear(&[id], word);
            } else if word.is_set {
                snapshot.blocked.push(id);
            }
        }
        for (id, word) in kept.pins {
            let word = capped(word);
            if word.at > at {
                log.pins.hear(&[id], word);
            } else if word.is_set {
                snapshot.pinned.push(id);
            }
        }
        snapshot.revoked_keys = kept.revoked_keys.into_iter().map(|(id, _)| id).collect();
        snapshot
    }
}

/// Returns the position that `proof` establishes, if it covers the checkpoint and all of its purges.
fn signed_position(kept: &Kept, proof: &PositionProof, keys: &IssuerKeys) -> Option<Position> {
    let signed = proof.verify(keys)?;
    let latest = kept.position.seq.max(kept.removals.latest());
    (signed == proof.claimed() && signed.epoch == kept.position.epoch && latest <= signed.seq)
        .then_some(signed)
}

#[cfg(test)]
mod tests {
    use wcdn_gossip::frame::{Frame, SigningKey};
    use wcdn_types::Change;

    use super::*;

    #[test]
    fn state_is_accepted_only_up_to_a_position_that_a_trusted_key_signed() {
        let key = SigningKey::from_seed(&[1; 32]);
        let trusted = IssuerKeys::new(vec![key.public()]);
        let others = IssuerKeys::new(vec![SigningKey::from_seed(&[2; 32]).public()]);
        let head = Position { epoch: 2, seq: 5 };
        let state = |epoch, seq| Kept { position: Position { epoch, seq }, ..Kept::default() };
        let mut late_purge = state(2, 5);
        late_purge.removals.floor = 6;
        let signature = key.sign_position(head);
        for proof in [
            PositionProof::from_frame(&Frame::pack(&key, head, 0, vec![Change::Barrier])[0]),
            PositionProof::from_signature(head, &signature).unwrap(),
        ] {
            for valid in [state(2, 4), state(2, 5)] {
                assert_eq!(signed_position(&valid, &proof, &trusted), Some(head));
                assert_eq!(signed_position(&valid, &proof, &others), None);
            }
            for invalid in [state(2, 6), state(1, 5), state(3, 0), late_purge.clone()] {
                assert_eq!(signed_position(&invalid, &proof, &trusted), None);
            }
        }
        let moved = PositionProof::from_signature(Position { seq: 6, ..head }, &signature).unwrap();
        assert_eq!(signed_position(&state(2, 6), &moved, &trusted), None);
    }
}
