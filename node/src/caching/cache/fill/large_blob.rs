//! Verification of the length and the slices of a blob that is too large to hold.
//!
//! The evidence is, in order of cost: hashes from storage nodes, a copy that another edge of the region has verified, and
//! hashes that this edge computes. Only the copy is available for a blob that has expired on Walrus.

use std::sync::Arc;

use wcdn_walrus::SliverHashes;

use super::{body::Stop, error::FillError, task::Task};
use crate::{
    cache::length,
    content::Source,
    entry::{Entry, Key, Part},
    peer::{cached::Cached, keepers::KEEPER_TIMEOUT},
    storage_nodes::PendingHashes,
};

impl Task {
    /// Returns the true length of a blob that a source reports as too large to hold, with `claimed` bytes.
    pub(super) async fn verified_length(&self, claimed: u64) -> Result<u64, FillError> {
        let is_known = length::cached(&self.shared.cache, self.fill.key.id)
            .is_some_and(|(known, level)| known == claimed && level.is_verified());
        if is_known || self.is_verified_by_cid() || !self.shared.limits.checks {
            return Ok(claimed);
        }
        let hashes = match self.hashes_for_slices().await {
            Some(hashes) => hashes,
            None if self.length_in_region().await == Some(claimed) => return Ok(claimed),
            None => Arc::clone(self.compute_hashes().await?),
        };
        let total = hashes.length();
        // An owner with less memory truthfully reports a blob that this edge could hold as too large.
        if total != claimed && total <= self.shared.limits.whole {
            // Readers start a new fill after this error. It needs the hashes to reject the false length.
            self.shared.cache_hashes(self.fill.key.id, hashes);
            return Err(FillError::Overtaken);
        }
        Ok(total)
    }

    /// Returns whether `total` agrees with the blob's hashes, or they are not in memory.
    pub(super) fn may_have_length(&self, total: u64) -> bool {
        let storage_nodes = self.shared.verifier.storage_nodes();
        let hashes = storage_nodes.and_then(|it| it.cached_hashes(&self.fill.key.id));
        hashes.is_none_or(|hashes| hashes.length() == total)
    }

    /// Stops before the first request if its response could not be verified.
    pub(super) fn check_verifiable(&self) -> Result<(), Stop> {
        let has_hashes = || {
            self.computed_hashes.get().is_some()
                || self.coming().and_then(PendingHashes::now).is_some()
        };
        match self.fill.key.part {
            _ if !self.shared.limits.checks => Ok(()),
            // Only a peer that does not verify its slices requests this from origins.
            Part::Beginning => {
                Err(FillError::Unverifiable { reason: "the range is not a whole row" }.into())
            }
            Part::Slice(_) if !self.fills().reaches_storage_nodes() && !has_hashes() => {
                Err(Stop::NoHashes)
            }
            _ => Ok(()),
        }
    }

    /// Returns the hashes that this fill has computed, or waits for those from storage nodes.
    pub(super) async fn hashes_for_slices(&self) -> Option<Arc<SliverHashes>> {
        match self.computed_hashes.get() {
            Some(hashes) => Some(Arc::clone(hashes)),
            None => self.fills().wait_for_storage_nodes(self.coming()).await,
        }
    }

    /// Fetches a slice after [`Stop::NoHashes`].
    pub(super) async fn gather_without_storage_nodes(&self) -> Result<(Arc<Entry>, Source), Stop> {
        if let Some(peers) = self.fills().trusted_peers()
            && let Some(entry) =
                self.load_from_holders(peers.likely_holders(&self.fill.key)).await?
        {
            return Ok((entry, Source::Peer));
        }
        self.compute_hashes().await?;
        self.gather(self.route()).await
    }

    /// Records whether readers wait for a whole download, so that a timeout can report the cause.
    pub(super) fn set_lacks_hashes(&self, lacks_hashes: bool) {
        self.fill.state.send_if_modified(|state| {
            state.lacks_hashes = lacks_hashes;
            false
        });
    }

    /// Returns the length of a verified copy on this edge or a peer.
    async fn length_in_region(&self) -> Option<u64> {
        let key = Key { part: Part::Probe, ..self.fill.key };
        let ask = self.shared.copy_request(key, None, KEEPER_TIMEOUT);
        match Box::pin(self.fills().find_in_region(&ask, 0)).await {
            Cached::Held { total } => Some(total),
            _ => None,
        }
    }

    async fn compute_hashes(&self) -> Result<&Arc<SliverHashes>, FillError> {
        self.charge.spend();
        self.set_lacks_hashes(true);
        let account = self.charge.account();
        let hashes = self.fills().compute_hashes(self.fill.key.id, self.coming(), account).await?;
        self.set_lacks_hashes(false);
        Ok(self.computed_hashes.get_or_init(|| hashes))
    }
}
