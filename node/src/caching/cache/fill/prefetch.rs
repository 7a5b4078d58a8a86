//! Fills that no viewer waits for: of what is pinned or preloaded. They come behind those of viewers.

use std::{ops::Range, sync::Arc, time::Duration};

use tokio::{sync::Semaphore, time::sleep};
use wcdn_disk::State;
use wcdn_types::BlobId;

use super::{Fills, Obtained, Ready, error::FillError, from_regions::PrefetchPlan};
use crate::{
    cache::disk::{DiskTier, Object},
    clients::Account,
    content::Source,
    entry::{Entry, Key, Part},
    overload::ShedReason,
};

/// Fetches ahead of viewers. Clones share its places.
#[derive(Debug, Clone)]
pub struct Prefetcher {
    fills: Fills,
    /// An account like that of any client, so that no more is asked of origins than for one.
    account: Account,
    places: Arc<Semaphore>,
    most: usize,
}

/// What was fetched.
#[derive(Debug)]
pub enum Fetched {
    /// The blob, and where it came from.
    Whole(Arc<Entry>, Source),
    /// It can be had in slices only.
    Large {
        /// Bytes of the blob.
        total: u64,
    },
}

/// Longer than any fill takes that is not given up for standing still.
const PATIENCE: Duration = Duration::from_secs(60 * 60);

/// How long whoever finds no room waits before it looks again.
const PAUSE: Duration = Duration::from_millis(50);

impl Prefetcher {
    /// So many at once, at the cost of `account`.
    pub(crate) fn new(fills: Fills, account: Account, most: usize) -> Self {
        let places = Arc::new(Semaphore::new(most));
        Self { fills, account, places, most }
    }

    /// How many are fetched at once.
    pub fn most(&self) -> usize {
        self.most
    }

    /// The largest blob that is held as a whole.
    pub fn whole(&self) -> u64 {
        self.fills.whole()
    }

    /// Fetches a blob, once there is room beside what viewers ask for.
    ///
    /// # Errors
    /// As of [`Fills::obtain`]; where no fill can be begun for want of room, it waits.
    ///
    /// # Cancel safety
    /// The fill is given up, unless somebody else reads it or little is left.
    pub async fn fetch(&self, id: BlobId) -> Result<Fetched, Arc<FillError>> {
        self.fetch_part(Key { id, part: Part::Whole }, None).await
    }

    /// Returns the disk cache if it can store content now.
    pub(crate) fn disk(&self) -> Option<&DiskTier> {
        let disk = self.fills.shared.cache.disk().filter(|_| self.fills.checks())?;
        (disk.is_readable() && disk.state() == State::Ready).then_some(disk)
    }

    /// Returns how much of the disk's capacity for pins a blob needs.
    pub(crate) fn disk_cost(&self, disk: &DiskTier, total: u64) -> u64 {
        let part = if total > self.whole() { self.fills.slice_of(total) } else { total.max(1) };
        disk.pin_cost(total, part)
    }

    /// Returns whether the region's requests for this key are routed to this edge.
    pub(crate) fn is_owner(&self, key: Key) -> bool {
        self.fills.shared.peers_for(key).is_empty()
    }

    /// Returns the number and the byte range of each slice of a large blob.
    pub(crate) fn slices(&self, total: u64) -> impl Iterator<Item = (u32, Range<u64>)> + use<> {
        let size = self.fills.slice_of(total);
        let slices = (0..u32::MAX).map(move |n| (n, Part::Slice(n).range(total, size)));
        slices.take_while(|(_, range)| !range.is_empty())
    }

    /// Like [`Self::slices`], but skips the slices that are on disk.
    pub(crate) fn missing_slices<'a>(
        &self,
        disk: &'a DiskTier,
        id: BlobId,
        total: u64,
    ) -> impl Iterator<Item = (u32, Range<u64>)> + Send + use<'a> {
        self.slices(total).filter(move |(_, range)| !disk.contains(Object::blob(id), range.clone()))
    }

    /// Fetches and verifies one slice of a large blob.
    pub(crate) async fn fetch_slice(
        &self,
        id: BlobId,
        total: u64,
        number: u32,
    ) -> Result<Arc<Entry>, Arc<FillError>> {
        match self.fetch_part(Key { id, part: Part::Slice(number) }, Some(total)).await? {
            Fetched::Whole(entry, _) => Ok(entry),
            Fetched::Large { .. } => Err(Arc::new(FillError::OTHER_LENGTH)),
        }
    }

    async fn fetch_part(&self, key: Key, total: Option<u64>) -> Result<Fetched, Arc<FillError>> {
        let _place = self.places.acquire().await;
        loop {
            while !self.account.may_charge_behind()
                || !self.fills.has_room_behind()
                || !self.fills.has_spare_memory(self.fills.slice())
            {
                sleep(PAUSE).await;
            }
            let turn = match Box::pin(self.fills.plan_prefetch(key, total)).await {
                PrefetchPlan::Fill(turn) => turn,
                PrefetchPlan::Slices { total } => return Ok(Fetched::Large { total }),
            };
            let had = self.fills.obtain_in_background(key, total, &self.account, PATIENCE).await;
            if let Some(turn) = turn.filter(|_| had.is_ok()) {
                self.fills.finish_turn(turn);
            }
            return match had {
                Ok(Obtained::Hit(entry)) => Ok(Fetched::Whole(entry, Source::Memory)),
                Ok(Obtained::Filled { ready: Ready::Entry(entry, source), .. }) => {
                    Ok(Fetched::Whole(entry, source))
                }
                Ok(Obtained::Filled { ready: Ready::Large { total, .. }, .. }) => {
                    Ok(Fetched::Large { total })
                }
                // The whole was waited for.
                Ok(Obtained::Filled { ready: Ready::Streaming(_), .. }) => {
                    Err(Arc::new(FillError::Abandoned))
                }
                Err(error) if is_for_want_of_room(&error) => {
                    sleep(PAUSE).await;
                    continue;
                }
                Err(error) => Err(error),
            };
        }
    }
}

/// Whether a fill was not begun at all.
fn is_for_want_of_room(error: &FillError) -> bool {
    matches!(
        error,
        FillError::Shed(ShedReason::Fills | ShedReason::Misses) | FillError::Throttled { .. }
    )
}
