//! Cache fills from other regions.
//!
//! The lookup starts when a fill is about to send its first aggregator request, and delays that request briefly. If a
//! region responds later, it still replaces aggregators that have not sent any bytes.

use std::{pin::pin, sync::Arc, time::Duration};

use tokio::time::sleep;
use wcdn_types::{BlobId, Position};

use super::{
    Fills, Reader, Shared, body::Stop, limits::LONG_PROOF_PATIENCE, task::Task, upstream::Download,
};
use crate::{
    content::{ServedFrom, Source},
    entry::{Entry, Key, Part, budget::Reservation},
    fetch::SetOnDrop,
    peer::{
        cached::Cached,
        client,
        regions::{MAX_INLINE_BYTES, Offer, Regions, Turn},
        wire::{Ask, Priority},
    },
    verify::Verdict,
};

/// The result of a successful lookup.
pub(super) enum RegionCopy {
    Body(Box<client::Download>, Position, Reservation),
    /// The blob must be read in slices. Its length is verified.
    Large {
        total: u64,
    },
}

/// The next step of a background fetch.
pub(super) enum PrefetchPlan {
    /// Start a fill. Other regions wait for it if it has a turn.
    Fill(Option<Turn>),
    /// Fetch the blob in slices. Its length is verified.
    Slices { total: u64 },
}

/// How many more head starts a region gets after it has offered the blob.
const OFFER_HEAD_STARTS: u32 = 5;

/// Largest blob whose ID is computed without waiting for its hashes. A larger one needs a second round trip, during
/// which the hashes usually arrive.
const MAX_RECOMPUTED_BYTES: u64 = MAX_INLINE_BYTES;

/// How long a turn outlasts its fetch, so that other regions wait until the content is on disk.
const TURN_LINGER: Duration = Duration::from_secs(1);

impl Fills {
    /// Enables fills from other regions.
    pub(crate) fn set_regions(&self, regions: Regions) {
        self.shared.regions.get_or_init(|| regions);
    }

    pub(crate) fn regions(&self) -> Option<&Regions> {
        self.shared.regions.get()
    }

    /// Returns a request that accepts only copies from after the last purge.
    pub(crate) fn region_request(&self, regions: &Regions, key: Key, total: Option<u64>) -> Ask {
        self.shared.copy_request(key, total, regions.timeout)
    }

    /// Chooses the next step of a background fetch, and waits while another region fetches the same content. No fill
    /// exists during the wait, so viewers cannot join it.
    pub(super) async fn plan_prefetch(&self, key: Key, total: Option<u64>) -> PrefetchPlan {
        let Some(regions) = self.regions() else { return PrefetchPlan::Fill(None) };
        let ask = self.region_request(regions, key, total);
        let held_length = match self.find_in_region(&ask, 0).await {
            Cached::Body(body) => Some(body.found.total),
            Cached::Held { total } => Some(total),
            Cached::Fetching | Cached::Throttled | Cached::Missing => None,
        };
        // A fill would learn the length by requesting the whole blob, and discard what arrives after the first slice.
        if key.part == Part::Whole
            && self.checks()
            && self.proves_slices()
            && let Some(total) = self.verified_length(key.id, held_length).await
            && total > self.whole()
        {
            return PrefetchPlan::Slices { total };
        }
        if held_length.is_some() {
            return PrefetchPlan::Fill(None);
        }
        let turn = regions.wait_for_turn(&ask).await;
        if turn.is_none()
            && let Some(hashes) = self.request_hashes(key.id)
        {
            // Otherwise the fill would compute the ID, or give up on the other region, to save time that no viewer needs.
            hashes.within(LONG_PROOF_PATIENCE).await;
        }
        PrefetchPlan::Fill(turn)
    }

    /// Returns a blob's length without an aggregator request. `held_length` comes from a copy in this region.
    async fn verified_length(&self, id: BlobId, held_length: Option<u64>) -> Option<u64> {
        match held_length {
            // Copying these from a peer needs no hashes, so it must not wait for storage nodes.
            Some(total) if total <= self.whole() || self.log().warm.contains(&id) => Some(total),
            _ => Some(self.request_hashes(id)?.within(LONG_PROOF_PATIENCE).await?.length()),
        }
    }

    /// Releases the turn of a successful fetch.
    pub(super) fn finish_turn(&self, turn: Turn) {
        self.spawn(async move {
            sleep(TURN_LINGER).await;
            drop(turn);
        });
    }
}

impl Reader {
    /// Converts the source that this fill reported. [`Source::Peer`] includes other regions.
    pub(crate) fn served_from(&self, source: Source) -> ServedFrom {
        match source {
            Source::Peer if self.fill.state.borrow().is_from_region => ServedFrom::Region,
            other => ServedFrom::of_fill(other),
        }
    }
}

impl Task {
    /// Makes another region's response the start of the body, in place of anything that aggregators sent.
    ///
    /// # Errors
    /// [`Stop::Large`] if the region reported that the blob must be read in slices.
    pub(super) fn start_from_region(&self, copy: RegionCopy) -> Result<(), Stop> {
        let (download, token, window) = match copy {
            RegionCopy::Body(download, token, window) => (download, token, window),
            RegionCopy::Large { total } => return Err(Stop::Large { total }),
        };
        let lookup = &self.region_lookup;
        lookup.token.get_or_init(|| token);
        *lookup.opened.lock() = Some(download);
        *lookup.window.lock() = Some(window);
        self.fill.state.send_modify(|state| {
            state.restart();
            state.is_from_region = true;
        });
        Ok(())
    }

    /// Waits until an aggregator request may start. Returns another region's response, if that replaces the request.
    pub(super) async fn wait_for_regions(&self) -> Option<Download> {
        let lookup = &self.region_lookup;
        lookup.needed.set();
        lookup.released.wait().await;
        lookup.opened.lock().take().map(|download| Download::Peer(*download))
    }

    /// Returns whether the body starts with bytes from another region.
    pub(super) fn is_from_region(&self) -> bool {
        self.fill.state.borrow().is_from_region
    }

    /// Verifies a whole blob without attestations, because its sender could have made them.
    pub(super) async fn verify_locally(&self, entry: &Arc<Entry>) -> Verdict {
        let Shared { verifier, limits, .. } = &*self.shared;
        let id = self.fill.key.id;
        let Some(pending) = self.coming() else {
            return verifier.check(id, Arc::clone(entry)).await;
        };
        // Storage nodes can be slower than the other region, so computing the ID competes with them.
        if entry.record().length <= MAX_RECOMPUTED_BYTES && pending.now().is_none() {
            tokio::select! {
                biased;
                Some(_) = pending.within(LONG_PROOF_PATIENCE) => {}
                verdict = verifier.check(id, Arc::clone(entry)) => {
                    // If the queue is full, the hashes may still arrive.
                    if !matches!(verdict, Verdict::Busy) {
                        return verdict;
                    }
                }
            }
        }
        let hashes = pending.wait_until_overdue(limits.hash_wait).await;
        verifier.prove(id, Arc::clone(entry), hashes).await
    }

    /// Looks for the content in other regions, once the fill needs an aggregator.
    pub(super) async fn search_regions(&self) -> Option<RegionCopy> {
        let _release = SetOnDrop(&self.region_lookup.released);
        let regions = self.shared.regions.get()?;
        self.region_lookup.needed.wait().await;
        if !self.may_use_regions() {
            return None;
        }
        let key = self.fill.key;
        let mut ask = self.shared.copy_request(key, self.total, regions.timeout);
        ask.least = ask.least.max(self.least);
        self.charge.spend();
        // The hashes take about as long as the lookup, so both start now.
        self.coming();
        let is_handed_over = self.handed_over.lock().is_some();
        // Background fetches take turns for each slice, so one miss does not predict the next.
        let expects_miss =
            self.fill.priority() == Priority::Viewer && regions.has_missed_other_part(key);
        if is_handed_over || expects_miss {
            self.region_lookup.released.set();
        }
        let offer = self.release_after(regions.head_start, Box::pin(regions.find(&ask))).await?;
        let delay = regions.head_start.saturating_mul(OFFER_HEAD_STARTS);
        let accepting = Box::pin(self.accept_offer(regions, offer, &ask));
        let copy = self.release_after(delay, accepting).await;
        copy.filter(|_| self.has_no_bytes())
    }

    fn may_use_regions(&self) -> bool {
        let limits = &self.shared.limits;
        let is_verifiable = match self.fill.key.part {
            Part::Whole | Part::Probe => true,
            Part::Slice(_) => limits.has_short_rows,
            Part::Beginning | Part::Patch { .. } => false,
        };
        (is_verifiable || !limits.checks)
            && self.shared.cache.log().positions.trusts_caches()
            && self.has_no_bytes()
    }

    fn has_no_bytes(&self) -> bool {
        let state = self.fill.state.borrow();
        state.got == 0 && state.head.is_none() && state.ahead.is_empty()
    }

    /// Runs `step` to its end, and lets aggregator requests start after `delay` if a viewer waits.
    async fn release_after<T>(&self, delay: Duration, step: impl Future<Output = T>) -> T {
        let mut step = pin!(step);
        if let Some(output) = self.until_hedge_is_due(delay, step.as_mut()).await {
            return output;
        }
        self.region_lookup.released.set();
        step.await
    }

    async fn accept_offer(&self, regions: &Regions, offer: Offer, ask: &Ask) -> Option<RegionCopy> {
        let limits = &self.shared.limits;
        let log = self.shared.cache.log();
        let total = offer.total();
        // Anything less than a whole blob can be verified only with the hashes from storage nodes. The length of a blob
        // that fits in memory needs none: it counts as unverified, like an aggregator's, and the blob is read whole.
        let is_whole = matches!(ask.key.part, Part::Whole | Part::Probe) && total <= limits.whole;
        if !is_whole && limits.checks {
            // Aggregators start during this wait, so it can outlast a silent storage node.
            let hashes = self.coming()?.within(LONG_PROOF_PATIENCE.max(limits.hash_wait)).await?;
            if hashes.length() != total {
                return None;
            }
        }
        if matches!(ask.key.part, Part::Whole | Part::Probe) && total > limits.whole {
            self.asked.get_or_init(|| log.positions.known());
            return Some(RegionCopy::Large { total });
        }
        if !self.has_no_bytes() {
            return None;
        }
        let part = ask.key.part.range(total, ask.slice);
        let window =
            self.shared.cache.reserve_by_size(regions.window.min(part.end - part.start))?;
        let download = offer.open(ask).await?;
        let token = self.shared.accept_token(&ask.key.id, download.found().token)?;
        (token >= ask.least).then_some(RegionCopy::Body(download, token, window))
    }
}
