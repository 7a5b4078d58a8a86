//! Facts about sources and running fills, from which a request chooses how to read a blob.

use std::time::Duration;

use wcdn_types::BlobId;

use super::{Fills, error::FillError, request::FillSource};
use crate::{
    clients::Account,
    content::Source,
    entry::{Key, Level, Part},
    storage_nodes::PendingHashes,
};

impl Fills {
    /// Returns the offset up to which a running fill of the whole blob serves a reader without delay. That is
    /// `u64::MAX` if the fill fetches any offset on demand.
    pub(crate) fn reached(&self, id: &BlobId) -> Option<u64> {
        let fill = self.whole_fill(id)?;
        let state = fill.state.borrow();
        let can_seek = matches!(self.way, FillSource::Walrus) && !state.is_sequential;
        Some(if can_seek { u64::MAX } else { state.got })
    }

    /// Returns whether a blob's fill is likely to finish before a new request would.
    pub(crate) fn is_nearly_filled(&self, id: &BlobId) -> bool {
        self.whole_fill(id).is_some_and(|fill| {
            let (speed, state) = (self.shared.pool.fastest(), fill.state.borrow());
            let in_flight = match state.is_sequential {
                true => speed.bytes_per_round_trip(),
                false => speed.window_bytes(),
            };
            state.missing_bytes().is_some_and(|missing| missing <= in_flight)
                && fill.started_at.elapsed() >= speed.latency / 2
        })
    }

    /// Returns whether storage nodes are expected to supply a blob's length and row hashes.
    pub(crate) fn expects_hashes(&self) -> bool {
        matches!(self.way, FillSource::Walrus)
            && self.shared.limits.has_short_rows
            && self.reaches_storage_nodes()
    }

    /// Requests a blob's hashes from storage nodes.
    pub(crate) fn request_hashes(&self, id: BlobId) -> Option<PendingHashes> {
        self.shared.verifier.ask(id)
    }

    /// Returns the verified length from storage nodes, unless a probe is likely to be faster.
    ///
    /// # Errors
    /// If `account` has exhausted its miss budget.
    pub(crate) async fn length_from_hashes(
        &self,
        id: BlobId,
        account: &Account,
    ) -> Result<Option<u64>, FillError> {
        // A probe gets the length of a warm blob from its keepers.
        if !self.expects_hashes() || self.log().warm.contains(&id) {
            return Ok(None);
        }
        // Refunded, because no origin is contacted.
        let _charge = self.charge(account)?;
        let Some(pending_hashes) = self.request_hashes(id) else { return Ok(None) };
        pending_hashes.hedge_now();
        Ok(pending_hashes.wait_until_overdue(Duration::ZERO).await.map(|hashes| hashes.length()))
    }

    /// Returns whether to read a blob in slices even if it fits in one entry.
    pub(crate) fn prefers_slices(&self, id: BlobId) -> bool {
        // A fill from a keeper returns nothing before its end.
        self.log().warm.is_large(&id)
            && self.proves_slices()
            && !self.shared.cache.may_hold(&Key { id, part: Part::Whole })
    }

    /// Returns the source of a length that was fetched with `level`.
    pub(crate) fn source_of_length(&self, id: &BlobId, level: Level) -> Source {
        // Only a keeper attests a length.
        let is_from_keeper = level == Level::Attested && self.log().warm.contains(id);
        if is_from_keeper { Source::Peer } else { self.source() }
    }

    /// Returns the source that a fill of the blob would try first, among those outside this edge.
    pub(crate) fn likely_source(&self, id: &BlobId) -> Source {
        let has_keeper = self.log().warm.contains(id)
            && self.shared.peers.as_ref().is_some_and(|peers| !peers.keepers(id).is_empty());
        if has_keeper { Source::Peer } else { self.source() }
    }

    /// Returns the level at which the length and the slices of a large blob are served.
    pub(crate) fn level_of_slices(&self) -> Level {
        let is_verified = self.checks() || matches!(self.way, FillSource::Ipfs(_));
        if is_verified { Level::Full } else { Level::Origin }
    }

    /// Returns whether a verified slice is cheap enough to fetch instead of a blob that fits in memory.
    pub(crate) fn proves_slices(&self) -> bool {
        match &self.way {
            FillSource::Walrus => self.shared.limits.has_short_rows,
            FillSource::Ipfs(_) => true,
            FillSource::Copy(_) => false,
        }
    }

    /// Where the bytes come from that it has fetched, if the region has none.
    pub(crate) fn source(&self) -> Source {
        match &self.way {
            FillSource::Walrus => Source::Walrus,
            FillSource::Ipfs(_) | FillSource::Copy(_) => Source::Ipfs,
        }
    }

    /// Whether a length may be asked for by itself.
    pub fn probes(&self) -> bool {
        match &self.way {
            FillSource::Walrus => true,
            FillSource::Ipfs(body) => body.may_span_blocks(),
            FillSource::Copy(_) => false,
        }
    }

    /// Whether the region's Redis has a blob: then nothing needs to be asked of origins.
    pub async fn region_holds(&self, id: &BlobId) -> bool {
        match &self.shared.redis {
            Some(redis) if self.shared.cache.log().positions.trusts_caches() => {
                redis.holds(id).await
            }
            _ => false,
        }
    }
}
