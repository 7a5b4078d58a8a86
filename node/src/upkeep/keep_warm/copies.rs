//! The state of a warm blob on this edge, and the step that advances it.

use std::{sync::Arc, time::Duration};

use tokio::time::sleep;
use wcdn_daemon::fair::{Capacity, FairSemaphore, OwnerKey};
use wcdn_types::{BlobId, ContentId};

use super::outages::Outages;
use crate::{
    cache::{
        Cache,
        disk::{DiskTier, Object},
        fill::{
            Fills,
            prefetch::{Fetched, Prefetcher},
        },
    },
    clients::Account,
    config::Fetch,
    content::Source,
    entry::{Entry, Key, Part},
    event_log::warm::WarmSet,
    peer::{
        Peers,
        keepers::{CopyStatus, KEEPERS},
        view::View,
    },
    pins::retry::Attempt,
    warm_index::WarmBlob,
};

/// This edge's copies of warm blobs.
#[derive(Debug)]
pub(crate) struct Copies {
    pub(super) prefetcher: Prefetcher,
    pub(super) view: View,
    cache: Arc<Cache>,
    peers: Option<Peers>,
    large_fetches: FairSemaphore,
    outages: Outages,
}

/// The state of a warm blob on this edge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CopyState {
    /// Other edges keep the blob.
    Unassigned,
    /// Other edges should keep the blob, but have not confirmed that they do.
    Leaving,
    Held,
    Missing,
    /// The last fetch failed.
    Failed,
    DiskFull,
    Blocked,
}

/// The result of a successful fetch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    Complete,
    /// Other slices are still missing.
    Partial,
}

/// Size up to which a fetch is limited by latency instead of bandwidth.
const SMALL_BLOB: u64 = 1 << 20;

/// Concurrent fetches of small blobs for each unit of `fetch.max_background`.
const SMALL_FETCH_FACTOR: usize = 16;

/// Size above which viewers read a blob from its keepers in slices.
const LARGE_BLOB: u64 = 32 << 20;

/// Interval between requests to an unreachable keeper.
const KEEPER_POLL_INTERVAL: Duration = Duration::from_millis(500);

impl Copies {
    /// Creates the state. `account` pays for fetches.
    pub(crate) fn new(
        cache: Arc<Cache>,
        fills: Fills,
        account: Account,
        view: View,
        peers: Option<Peers>,
    ) -> Self {
        let Fetch { max_background, max_per_origin, .. } = *fills.pool().fetch();
        // Viewers need connections too, even if there is only one aggregator.
        let origin_share = (max_per_origin / 4 * 3).max(1);
        let slots = max_background.saturating_mul(SMALL_FETCH_FACTOR).min(origin_share);
        let prefetcher = Prefetcher::new(fills, account, slots);
        let large_fetches = FairSemaphore::new(Capacity { shared: max_background, reserved: 0 });
        Self { prefetcher, view, cache, peers, large_fetches, outages: Outages::default() }
    }

    pub(super) fn warm_set(&self) -> &WarmSet {
        &self.cache.log().warm
    }

    /// Adds a blob to the warm set, or confirms that it is still in the index.
    pub(crate) fn list(&self, blob: &WarmBlob) {
        self.warm_set().insert(&blob.id, blob.size > LARGE_BLOB.min(self.prefetcher.whole()));
    }

    /// Returns the state of a blob, and renews or releases its disk reservation. Returns `None` if the disk is unusable.
    pub(crate) async fn inspect(&self, blob: &WarmBlob) -> Option<CopyState> {
        let disk = self.prefetcher.disk()?;
        let warm = self.warm_set();
        let id = &blob.id;
        let is_keeper = warm.contains(id) && self.view.rank(id) < KEEPERS;
        if !is_keeper && !warm.is_protected(id) {
            return Some(CopyState::Unassigned);
        }
        let is_blocked = self.cache.log().is_blocked(&ContentId::Blob(*id));
        let length = self.stored_length(disk, blob).await.unwrap_or(blob.size);
        let is_started = disk.contains_any(Object::blob(*id));
        let is_complete = disk.contains(Object::blob(*id), 0..length);
        // A disk that has just failed appears to be empty.
        self.prefetcher.disk()?;

        // A reservation precedes the first write, so a keeper renews it even if nothing is stored yet.
        let is_fetching = is_started || warm.is_reserved(id) && !warm.has_failed(id);
        let needs_space = !is_blocked && (is_complete || is_keeper && is_fetching);
        let is_reserved = needs_space && self.reserve(disk, blob, length).is_ok();
        if !is_reserved {
            warm.release(id);
        }
        let cost = self.prefetcher.disk_cost(disk, length);
        Some(match (is_keeper, is_reserved && is_complete) {
            (true, true) => CopyState::Held,
            (false, true) => CopyState::Leaving,
            (false, false) => CopyState::Unassigned,
            (true, false) if is_blocked => CopyState::Blocked,
            (true, false) if !warm.fits(id, cost, disk.pin_capacity()) => CopyState::DiskFull,
            (true, false) if warm.has_failed(id) => CopyState::Failed,
            (true, false) => CopyState::Missing,
        })
    }

    /// Fetches and stores a blob, or the first missing slice of a large one.
    pub(crate) async fn fetch(&self, blob: &WarmBlob) -> Result<Progress, Attempt> {
        let _permit = match blob.size > SMALL_BLOB {
            true => Some(self.large_fetches.acquire(OwnerKey(blob.owner_key)).await),
            false => None,
        };
        while self.should_wait_for_keeper(&blob.id).await {
            sleep(KEEPER_POLL_INTERVAL).await;
        }
        // The waits above can be long, and background fills do not check for blocks.
        if self.cache.log().is_blocked(&ContentId::Blob(blob.id)) {
            return Err(Attempt::Again("the blob was blocked before it was fetched"));
        }
        let disk = self.prefetcher.disk().ok_or(Attempt::Again("the disk cache is unavailable"))?;
        let id = blob.id;
        let total = match self.stored_length(disk, blob).await {
            Some(total) if total > self.prefetcher.whole() => total,
            _ => match self.prefetcher.fetch(id).await.map_err(|it| Attempt::failed(&it))? {
                Fetched::Large { total } => total,
                Fetched::Whole(entry, source) => {
                    self.write(disk, blob, 0, &entry).await?;
                    // No viewer has requested it, so it must not displace popular entries.
                    if source != Source::Memory {
                        self.cache.memory().remove(&Key { id, part: Part::Whole });
                    }
                    return Ok(Progress::Complete);
                }
            },
        };
        self.reserve(disk, blob, total)?;
        let mut missing = self.prefetcher.missing_slices(disk, id, total);
        let Some((number, range)) = missing.next() else { return Ok(Progress::Complete) };
        let fetched = self.prefetcher.fetch_slice(id, total, number).await;
        let entry = fetched.map_err(|error| Attempt::failed(&error))?;
        self.write(disk, blob, range.start, &entry).await?;
        self.cache.memory().remove(&Key { id, part: Part::Slice(number) });
        Ok(if missing.next().is_some() { Progress::Partial } else { Progress::Complete })
    }

    /// Lets the disk evict a blob if all of its keepers have it on disk.
    pub(crate) async fn hand_over(&self, blob: &WarmBlob) {
        if let Some(peers) = &self.peers {
            let mut copies = 0;
            for keeper in peers.keepers(&blob.id) {
                copies += usize::from(keeper.copy_status(&blob.id).await == CopyStatus::Kept);
            }
            if copies < KEEPERS {
                return;
            }
        }
        self.warm_set().release(&blob.id);
    }

    /// Returns whether the other keeper has just become unreachable, so that a fetch would go to an aggregator.
    async fn should_wait_for_keeper(&self, id: &BlobId) -> bool {
        let Some(keeper) = self.peers.as_ref().and_then(|peers| peers.keepers(id).pop()) else {
            return false;
        };
        let is_reachable = keeper.copy_status(id).await != CopyStatus::Unreachable;
        self.outages.should_wait(keeper.node(), is_reachable)
    }

    /// Returns the length of a blob of which any part is on disk. Reads the disk only if the listed size may be wrong.
    async fn stored_length(&self, disk: &DiskTier, blob: &WarmBlob) -> Option<u64> {
        let object = Object::blob(blob.id);
        let size = blob.size;
        let ends_at_size =
            disk.contains(object, 0..size) && !disk.contains(object, size..size.saturating_add(1));
        // The size of a quilt can be an estimate, which could equal the end of a record.
        if ends_at_size && !(blob.is_quilt && size.is_multiple_of(wcdn_disk::MAX_RECORD as u64)) {
            return Some(size);
        }
        Some(disk.describe(object).await?.record.total)
    }

    fn reserve(&self, disk: &DiskTier, blob: &WarmBlob, length: u64) -> Result<(), Attempt> {
        // Otherwise, one file linked from a huge quilt would take far more than its owner's allowance.
        if length > blob.size.saturating_mul(2).max(self.prefetcher.whole()) {
            let reason = format!("the blob has {length} bytes, but was listed with {}", blob.size);
            return Err(Attempt::Hopeless(reason));
        }
        let cost = self.prefetcher.disk_cost(disk, length);
        let fits = self.warm_set().reserve(&blob.id, cost, disk.pin_capacity());
        fits.then_some(()).ok_or(Attempt::OverBudget)
    }

    async fn write(
        &self,
        disk: &DiskTier,
        blob: &WarmBlob,
        offset: u64,
        entry: &Arc<Entry>,
    ) -> Result<(), Attempt> {
        self.reserve(disk, blob, entry.record().total)?;
        let written = disk.store_pinned(Object::blob(blob.id), offset, entry).await;
        written.map_err(Attempt::write_failed)
    }
}
