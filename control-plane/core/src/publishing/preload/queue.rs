//! Queues of blobs to preload into the regions.
//!
//! Failed preloads are queued separately from new ones: they may never succeed, and each attempt occupies a node for
//! seconds.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    sync::Notify,
    time::{Instant, timeout},
};
use wcdn_proto::BlobId;

/// The queues of blobs that wait to be preloaded.
#[derive(Debug, Default)]
pub(in crate::publishing) struct PreloadQueues {
    /// New uploads, before the preload budget is applied.
    pub(super) submitted: PreloadQueue,
    /// Uploads that are not preloaded, and still have to be marked as served.
    pub(super) skipped: PreloadQueue,
    /// Blobs stored by the current leader that no node has failed to fetch.
    pub(super) new: PreloadQueue,
    /// Blobs that a node has failed to fetch, or may have.
    pub(super) retry: PreloadQueue,
}

/// A queue that yields the blobs with the fewest attempts first, round-robin among their owners.
#[derive(Debug, Default)]
pub(super) struct PreloadQueue {
    /// Queued blobs by attempt count and owner. No entry is empty.
    waiting: Mutex<BTreeMap<(u32, u64), VecDeque<QueuedBlob>>>,
    last_owner: AtomicU64,
    arrived: Notify,
}

/// A queued blob.
#[derive(Debug, Clone, Copy)]
pub(super) struct QueuedBlob {
    pub(super) blob: BlobId,
    /// The earliest time of the next attempt.
    due_at: Instant,
    attempts: u32,
    /// Hash of the owner's name; 0 if it is not known.
    owner: u64,
}

/// Blobs that at least one region does not have.
#[derive(Debug, Default)]
pub(super) struct MissingBlobs {
    /// Blobs that a node failed to fetch.
    pub(super) failed: BTreeSet<BlobId>,
    /// Blobs that were not tried, because a region had no node available.
    pub(super) not_attempted: BTreeSet<BlobId>,
}

/// Capacity of one queue. Blobs that do not fit are fetched on demand.
const MAX_BLOBS_PER_QUEUE: usize = 100_000;

/// Polling interval in case no notification arrives.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum attempts for a blob that a region lacks, and the delay between them. Nodes may be offline for a while.
const MAX_PRELOAD_ATTEMPTS_PER_BLOB: u32 = 60;
const RETRY_DELAY: Duration = Duration::from_secs(5);

impl PreloadQueues {
    /// Queues a new upload for the decision whether to preload it.
    pub(in crate::publishing) fn submit(&self, blob: BlobId) {
        self.submitted.push([QueuedBlob::new(blob, "")]);
    }

    /// Queues an upload for preloading.
    pub(super) fn add(&self, blob: BlobId, owner: &str) {
        self.new.push([QueuedBlob::new(blob, owner)]);
    }

    /// Queues an upload that is fetched on demand.
    pub(super) fn add_on_demand(&self, blob: BlobId, owner: &str) {
        self.skipped.push([QueuedBlob::new(blob, owner)]);
    }

    /// Counts an owner's uploads that wait for their first preload.
    pub(super) fn owner_backlog(&self, owner: &str) -> usize {
        self.new.waiting.lock().get(&(0, hash_owner(owner))).map_or(0, VecDeque::len)
    }

    /// Queues the blobs certified shortly before this control plane became the leader, newest first. The previous
    /// leader may not have preloaded them successfully.
    pub(super) fn add_recently_certified(&self, blobs: Vec<BlobId>) {
        let due_at = Instant::now();
        self.retry.push(blobs.into_iter().map(|blob| QueuedBlob {
            blob,
            due_at,
            attempts: 1,
            owner: 0,
        }));
    }

    /// Queues one more attempt for blobs that ran out of retries, or that the previous leader missed. Blobs that are
    /// already queued are skipped.
    pub(super) fn requeue_missing_blobs(&self, blobs: Vec<BlobId>) {
        let waiting: BTreeSet<BlobId> = [&self.submitted, &self.skipped, &self.new, &self.retry]
            .into_iter()
            .flat_map(PreloadQueue::blobs)
            .collect();
        let (due_at, attempts) = (Instant::now(), MAX_PRELOAD_ATTEMPTS_PER_BLOB);
        let more = blobs.into_iter().filter(|blob| !waiting.contains(blob));
        self.retry.push(more.map(|blob| QueuedBlob { blob, due_at, attempts, owner: 0 }));
    }

    /// Returns whether untried blobs are waiting for a worker of this queue. The retry queue never holds up new blobs.
    pub(super) fn has_waiting_blobs(&self, queue: &PreloadQueue) -> bool {
        let has_untried = || queue.waiting.lock().keys().any(|(attempts, _)| *attempts == 0);
        std::ptr::eq(queue, &self.new) && has_untried()
    }

    /// Finishes an attempt. Blobs that a region lacks are queued again, unless they have run out of retries.
    pub(super) fn finish_attempt(
        &self,
        queue: &PreloadQueue,
        queued: Vec<QueuedBlob>,
        missing: &MissingBlobs,
    ) {
        let due_at = Instant::now() + RETRY_DELAY;
        let queued = queued.into_iter().filter(|it| it.attempts < MAX_PRELOAD_ATTEMPTS_PER_BLOB);
        let queued = queued.map(|it| QueuedBlob { due_at, attempts: it.attempts + 1, ..it });
        let (failed, rest): (Vec<_>, Vec<_>) =
            queued.partition(|it| missing.failed.contains(&it.blob));
        self.retry.push(failed);
        queue.push(rest.into_iter().filter(|it| missing.not_attempted.contains(&it.blob)));
    }
}

impl QueuedBlob {
    fn new(blob: BlobId, owner: &str) -> Self {
        Self { blob, due_at: Instant::now(), attempts: 0, owner: hash_owner(owner) }
    }
}

fn hash_owner(owner: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(owner)
}

impl PreloadQueue {
    fn push(&self, queued: impl IntoIterator<Item = QueuedBlob>) {
        let mut waiting = self.waiting.lock();
        let free_slots =
            MAX_BLOBS_PER_QUEUE.saturating_sub(waiting.values().map(VecDeque::len).sum());
        for it in queued.into_iter().take(free_slots) {
            waiting.entry((it.attempts, it.owner)).or_default().push_back(it);
        }
        drop(waiting);
        self.arrived.notify_one();
    }

    fn blobs(&self) -> Vec<BlobId> {
        self.waiting.lock().values().flatten().map(|it| it.blob).collect()
    }

    /// Waits for due blobs, and returns up to `limit` that have the same number of attempts.
    pub(super) async fn wait_for_batch(&self, limit: usize) -> Vec<QueuedBlob> {
        loop {
            let due = self.take_due(limit);
            if !due.is_empty() {
                return due;
            }
            drop(timeout(POLL_INTERVAL, self.arrived.notified()).await);
        }
    }

    fn take_due(&self, limit: usize) -> Vec<QueuedBlob> {
        let (now, mut waiting) = (Instant::now(), self.waiting.lock());
        let last_owner = self.last_owner.load(Relaxed);
        // Among blobs with equal attempts, the one queued first is due first.
        let due = waiting
            .iter_mut()
            .filter(|(_, entries)| entries.front().is_some_and(|it| it.due_at <= now));
        let next =
            due.min_by_key(|((attempts, owner), _)| (*attempts, *owner <= last_owner, *owner));
        let Some((&key, entries)) = next else { return Vec::new() };
        let count = entries.iter().take(limit).take_while(|it| it.due_at <= now).count();
        let taken = entries.drain(..count).collect();
        if entries.is_empty() {
            waiting.remove(&key);
        }
        self.last_owner.store(key.1, Relaxed);
        taken
    }
}

impl MissingBlobs {
    pub(super) fn contains_blob(&self, blob: &BlobId) -> bool {
        self.failed.contains(blob) || self.not_attempted.contains(blob)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn blobs<const N: usize>(first: u16) -> [BlobId; N] {
        let mut next = first..;
        [(); N].map(|()| {
            let mut bytes = [0; 32];
            bytes[..2].copy_from_slice(&next.next().unwrap().to_le_bytes());
            BlobId::from_bytes(bytes)
        })
    }

    async fn taken(queue: &PreloadQueue, most: usize) -> Vec<(BlobId, u32)> {
        queue.wait_for_batch(most).await.into_iter().map(|it| (it.blob, it.attempts)).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn owners_take_turns() {
        let regions = PreloadQueues::default();
        let (bulk, [single]) = (blobs::<300>(0), blobs(300));
        bulk.iter().for_each(|blob| regions.add(*blob, "bulk"));
        assert_eq!(taken(&regions.new, 20).await.len(), 20);
        regions.add(single, "other");
        assert_eq!((regions.owner_backlog("bulk"), regions.owner_backlog("other")), (280, 1));
        assert_eq!(taken(&regions.new, 20).await, [(single, 0)]);
        assert_eq!(taken(&regions.new, 1).await, [(bulk[20], 0)]);
    }

    #[tokio::test(start_paused = true)]
    async fn missing_blob_is_tried_once_and_not_queued_twice() {
        let regions = PreloadQueues::default();
        let [new, old] = blobs(0);
        regions.add(new, "ann");
        regions.requeue_missing_blobs(vec![old, new]);
        assert_eq!(taken(&regions.new, 9).await, [(new, 0)]);
        let tried = regions.retry.wait_for_batch(9).await;
        assert_eq!(
            (tried.len(), tried[0].blob, tried[0].attempts),
            (1, old, MAX_PRELOAD_ATTEMPTS_PER_BLOB)
        );
        let lacking = MissingBlobs { failed: BTreeSet::from([old]), ..MissingBlobs::default() };
        regions.finish_attempt(&regions.retry, tried, &lacking);
        assert!(regions.retry.blobs().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn unfetchable_blobs_do_not_delay_new_ones() {
        let regions = PreloadQueues::default();
        let (hopeless, [new, next]) = (blobs::<300>(0), blobs(300));
        hopeless.iter().for_each(|blob| regions.add(*blob, "ann"));
        let lacking = MissingBlobs { failed: BTreeSet::from(hopeless), ..MissingBlobs::default() };
        regions.finish_attempt(&regions.new, regions.new.wait_for_batch(300).await, &lacking);
        tokio::time::advance(RETRY_DELAY).await;
        regions.add(new, "ann");
        assert_eq!(taken(&regions.new, 20).await, [(new, 0)], "and none of them beside it");

        // Of those that are tried again, what failed once comes before what always does.
        let tried = regions.retry.wait_for_batch(299).await;
        regions.finish_attempt(&regions.retry, tried, &lacking);
        let lacking = MissingBlobs { failed: BTreeSet::from([next]), ..MissingBlobs::default() };
        regions.add(next, "ann");
        regions.finish_attempt(&regions.new, regions.new.wait_for_batch(1).await, &lacking);
        tokio::time::advance(RETRY_DELAY).await;
        assert_eq!(taken(&regions.retry, 2).await, [(hopeless[299], 1), (next, 1)]);
        assert_eq!(taken(&regions.retry, 2).await, [(hopeless[0], 2), (hopeless[1], 2)]);
    }

    #[tokio::test(start_paused = true)]
    async fn only_untried_blobs_end_the_wait_for_a_slow_region() {
        let regions = PreloadQueues::default();
        let [first, second] = blobs(0);
        let waited =
            || [&regions.new, &regions.retry].map(|queue| regions.has_waiting_blobs(queue));
        regions.add(first, "ann");
        let lacking =
            MissingBlobs { not_attempted: BTreeSet::from([first]), ..MissingBlobs::default() };
        regions.finish_attempt(&regions.new, regions.new.wait_for_batch(1).await, &lacking);
        assert_eq!(waited(), [false, false]);
        regions.add(second, "ann");
        assert_eq!(waited(), [true, false]);
    }

    #[tokio::test(start_paused = true)]
    async fn blobs_from_an_earlier_lease_do_not_delay_new_ones() {
        let regions = PreloadQueues::default();
        let [latest, earlier, new] = blobs(0);
        regions.add_recently_certified(vec![latest, earlier]);
        regions.add(new, "ann");
        assert_eq!(taken(&regions.new, 9).await, [(new, 0)]);
        assert_eq!(taken(&regions.retry, 9).await, [(latest, 1), (earlier, 1)]);
    }

    #[tokio::test(start_paused = true)]
    async fn unassigned_blobs_are_requeued_behind_new_ones() {
        let regions = PreloadQueues::default();
        let [unasked, served, new] = blobs(0);
        regions.add(unasked, "ann");
        regions.add(served, "ann");
        let lacking =
            MissingBlobs { not_attempted: BTreeSet::from([unasked]), ..MissingBlobs::default() };
        regions.finish_attempt(&regions.new, regions.new.wait_for_batch(2).await, &lacking);
        regions.add(new, "ann");
        assert_eq!(taken(&regions.new, 9).await, [(new, 0)]);
        // Nobody has to tell: it is due after a while.
        assert_eq!(taken(&regions.new, 9).await, [(unasked, 1)]);
        assert!(regions.retry.blobs().is_empty());
    }
}
