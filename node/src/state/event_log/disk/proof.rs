//! The latest [`PositionProof`]. Every journal write of events includes it, so it covers every confirmed position.

use std::sync::atomic::Ordering::Relaxed;

use super::{Disk, journal::Record};
use crate::event_log::proof::PositionProof;

impl Disk {
    pub(crate) fn proof(&self) -> Option<PositionProof> {
        self.proof.lock().clone()
    }

    /// Sets the proof for the next journal write. Returns false if it is outdated or already known.
    pub(crate) fn set_proof(&self, proof: PositionProof) -> bool {
        let mut latest = self.proof.lock();
        // Another proof of the same position wins, because the signing key may have been rotated.
        let is_new =
            latest.as_ref().is_none_or(|it| it.claimed() <= proof.claimed() && *it != proof);
        if is_new {
            *latest = Some(proof);
        }
        is_new
    }

    /// Sets a proof that no journal write may follow, and saves it with the next checkpoint.
    pub(crate) fn keep_proof(&self, proof: PositionProof) {
        if self.set_proof(proof) {
            self.is_proof_unsaved.store(true, Relaxed);
            self.changed.notify_one();
        }
    }

    /// Saves the proof from [`Self::keep_proof`]. Blocks on disk I/O.
    pub(super) fn save_proof(&self) {
        if !self.is_proof_unsaved.swap(false, Relaxed) {
            return;
        }
        let saved = self.append(&Record { proof: self.proof(), ..Record::default() });
        self.is_proof_unsaved.fetch_or(saved.is_err(), Relaxed);
        self.record_save("signed log position", &saved);
    }
}
