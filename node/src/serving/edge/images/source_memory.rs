//! A limit on the bytes of the originals that resize jobs hold. The cache cannot evict those bytes.

use std::{collections::HashMap, sync::Arc};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use wcdn_daemon::fair::OwnerKey;

/// Originals use at most `cache.memory` divided by this.
const CACHE_DIVISOR: u64 = 4;

/// The memory for originals, in KiB. Waiters are served in order, so small files cannot starve a large one.
#[derive(Debug)]
pub(in crate::edge) struct SourceMemory {
    total: Arc<Semaphore>,
    owners: Mutex<HashMap<OwnerKey, Arc<Semaphore>>>,
    owner_kib: usize,
}

/// The memory of one original, which is released on drop.
pub(in crate::edge) struct SourcePermit {
    _total: OwnedSemaphorePermit,
    _owner: OwnedSemaphorePermit,
}

impl SourceMemory {
    /// Creates a limit of which one owner may use three quarters. It is raised until that share fits `max_source`.
    pub(super) fn new(cache_bytes: u64, max_source: u64) -> Self {
        let owner_kib = kib(max_source.max(cache_bytes / CACHE_DIVISOR / 4 * 3)) as usize;
        let total = Arc::new(Semaphore::new(owner_kib + owner_kib / 3));
        Self { total, owners: Mutex::default(), owner_kib }
    }

    /// Waits for `bytes`, which must not exceed `max_source`.
    pub(in crate::edge) async fn acquire(&self, owner: OwnerKey, bytes: u64) -> SourcePermit {
        // The owner's share comes first, so that its backlog does not queue ahead of other owners.
        let share = self.share_of(owner).acquire_many_owned(kib(bytes)).await;
        let total = Arc::clone(&self.total).acquire_many_owned(kib(bytes)).await;
        SourcePermit {
            _total: total.expect("the semaphore is never closed"),
            _owner: share.expect("the semaphore is never closed"),
        }
    }

    /// Takes `bytes`, if the owner may have them now.
    pub(in crate::edge) fn try_acquire(&self, owner: OwnerKey, bytes: u64) -> Option<SourcePermit> {
        let share = self.share_of(owner).try_acquire_many_owned(kib(bytes)).ok()?;
        let total = Arc::clone(&self.total).try_acquire_many_owned(kib(bytes)).ok()?;
        Some(SourcePermit { _total: total, _owner: share })
    }

    fn share_of(&self, owner: OwnerKey) -> Arc<Semaphore> {
        let mut owners = self.owners.lock();
        // Every permit and waiter holds a reference.
        owners.retain(|_, share| Arc::strong_count(share) > 1);
        Arc::clone(owners.entry(owner).or_insert_with(|| Arc::new(Semaphore::new(self.owner_kib))))
    }
}

fn kib(bytes: u64) -> u32 {
    u32::try_from(bytes.div_ceil(1 << 10)).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    const MIB: u64 = 1 << 20;

    fn take_all(memory: &SourceMemory, owner: u64, bytes: u64) -> Vec<SourcePermit> {
        std::iter::from_fn(|| memory.try_acquire(OwnerKey(owner), bytes)).collect()
    }

    #[test]
    fn an_owner_with_a_backlog_waits_and_leaves_memory_for_another() {
        let memory = SourceMemory::new(1_024 * MIB, 64 * MIB);
        let busy = take_all(&memory, 1, 64 * MIB);
        assert_eq!(busy.len(), 3);
        let mut waiting = Box::pin(memory.acquire(OwnerKey(1), 64 * MIB));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert_eq!(take_all(&memory, 2, 64 * MIB).len(), 1);
        drop(busy);
        assert!(waiting.now_or_never().is_some());
    }

    #[test]
    fn photos_can_use_all_source_slots_of_their_owner() {
        let memory = SourceMemory::new(1_024 * MIB, 64 * MIB);
        assert_eq!(take_all(&memory, 1, 16 * MIB).len(), 12);
    }

    #[test]
    fn a_small_cache_admits_one_source_of_the_maximum_size() {
        let memory = SourceMemory::new(128 * MIB, 64 * MIB + 1);
        assert_eq!(take_all(&memory, 1, 64 * MIB + 1).len(), 1);
    }
}
