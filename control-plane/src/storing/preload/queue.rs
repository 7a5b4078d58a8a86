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
pub(in crate::storing) struct PreloadQueues {
    /// New uploads, before the preload budget is applied.
    pub(super) submitted: Queue,
    /// Uploads that are not preloaded, and still have to be marked as served.
    pub(super) skipped: Queue,
    /// Blobs stored by the current leader that no node has failed to fetch.
    pub(super) new: Queue,
    /// Blobs that a node has failed to fetch, or may have.
    pub(super) again: Queue,
}

/// A queue that yields the blobs with the fewest attempts first, round-robin among their owners.
#[derive(Debug, Default)]
pub(super) struct Queue {
    /// By tries and owner. No entry is empty.
    waiting: Mutex<BTreeMap<(u32, u64), VecDeque<QueuedBlob>>>,
    last_owner: AtomicU64,
    arrived: Notify,
}

/// A queued blob.
#[derive(Debug, Clone, Copy)]
pub(super) struct QueuedBlob {
    pub(super) blob: BlobId,
    /// The earliest time of the next attempt.
    from: Instant,
    tries: u32,
    /// Hash of the owner's name; 0 if it is not known.
    owner: u64,
}

/// Blobs that at least one region does not have.
#[derive(Debug, Default)]
pub(super) struct MissingBlobs {
    /// Blobs that a node failed to fetch.
    pub(super) failed: BTreeSet<BlobId>,
    /// Blobs that were not tried, because a region had no node available.
    pub(super) unasked: BTreeSet<BlobId>,
}

/// Capacity of one queue. Blobs that do not fit are fetched on demand.
const CAPACITY: usize = 100_000;

/// Polling interval in case no notification arrives.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum attempts for a blob that a region lacks, and the delay between them. Nodes may be offline for a while.
const MAX_ATTEMPTS: u32 = 60;
const RETRY_DELAY: Duration = Duration::from_secs(5);

impl PreloadQueues {
    /// Queues a new upload for the decision whether to preload it.
    pub(in crate::storing) fn submit(&self, blob: BlobId) {
        self.submitted.push([QueuedBlob::new(blob, "")]);
    }

    /// Queues an upload for preloading.
    pub(super) fn add(&self, blob: BlobId, owner: &str) {
        self.new.push([QueuedBlob::new(blob, owner)]);
    }

    /// Queues an upload that is fetched on demand.
    pub(super) fn skip(&self, blob: BlobId, owner: &str) {
        self.skipped.push([QueuedBlob::new(blob, owner)]);
    }

    /// Counts an owner's uploads that wait for their first preload.
    pub(super) fn backlog(&self, owner: &str) -> usize {
        self.new.waiting.lock().get(&(0, hash(owner))).map_or(0, VecDeque::len)
    }

    /// Queues the blobs certified shortly before this control plane became the leader, newest first. The previous
    /// leader may not have preloaded them successfully.
    pub(super) fn add_recent(&self, blobs: Vec<BlobId>) {
        let from = Instant::now();
        self.again.push(blobs.into_iter().map(|blob| QueuedBlob {
            blob,
            from,
            tries: 1,
            owner: 0,
        }));
    }

    /// Queues one more attempt for blobs that ran out of retries, or that the previous leader missed. Blobs that are
    /// already queued are skipped.
    pub(super) fn add_missing(&self, blobs: Vec<BlobId>) {
        let waiting: BTreeSet<BlobId> = [&self.submitted, &self.skipped, &self.new, &self.again]
            .into_iter()
            .flat_map(Queue::blobs)
            .collect();
        let (from, tries) = (Instant::now(), MAX_ATTEMPTS);
        let more = blobs.into_iter().filter(|blob| !waiting.contains(blob));
        self.again.push(more.map(|blob| QueuedBlob { blob, from, tries, owner: 0 }));
    }

    /// Returns whether untried blobs are waiting for a worker of this queue. The retry queue never holds up new blobs.
    pub(super) fn has_waiting_blobs(&self, queue: &Queue) -> bool {
        let has_untried = || queue.waiting.lock().keys().any(|(tries, _)| *tries == 0);
        std::ptr::eq(queue, &self.new) && has_untried()
    }

    /// Finishes an attempt. Blobs that a region lacks are queued again, unless they have run out of retries.
    pub(super) fn finish_attempt(
        &self,
        queue: &Queue,
        wanted: Vec<QueuedBlob>,
        lacking: &MissingBlobs,
    ) {
        let from = Instant::now() + RETRY_DELAY;
        let wanted = wanted.into_iter().filter(|it| it.tries < MAX_ATTEMPTS);
        let wanted = wanted.map(|it| QueuedBlob { from, tries: it.tries + 1, ..it });
        let (failed, rest): (Vec<_>, Vec<_>) =
            wanted.partition(|it| lacking.failed.contains(&it.blob));
        self.again.push(failed);
        queue.push(rest.into_iter().filter(|it| lacking.unasked.contains(&it.blob)));
    }
}

impl QueuedBlob {
    fn new(blob: BlobId, owner: &str) -> Self {
        Self { blob, from: Instant::now(), tries: 0, owner: hash(owner) }
    }
}

fn hash(owner: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(owner)
}

impl Queue {
    fn push(&self, wanted: impl IntoIterator<Item = QueuedBlob>) {
        let mut waiting = self.waiting.lock();
        let room = CAPACITY.saturating_sub(waiting.values().map(VecDeque::len).sum());
        for it in wanted.into_iter().take(room) {
            waiting.entry((it.tries, it.owner)).or_default().push_back(it);
        }
        drop(waiting);
        self.arrived.notify_one();
    }

    fn blobs(&self) -> Vec<BlobId> {
        self.waiting.lock().values().flatten().map(|it| it.blob).collect()
    }

    /// Waits for due blobs, and returns up to `most` that have the same number of attempts.
    pub(super) async fn take(&self, most: usize) -> Vec<QueuedBlob> {
        loop {
            let due = self.due(most);
            if !due.is_empty() {
                return due;
            }
            drop(timeout(POLL_INTERVAL, self.arrived.notified()).await);
        }
    }

    fn due(&self, most: usize) -> Vec<QueuedBlob> {
        let (now, mut waiting) = (Instant::now(), self.waiting.lock());
        let last_owner = self.last_owner.load(Relaxed);
        // Among blobs with equal attempts, the one queued first is due first.
        let due =
            waiting.iter_mut().filter(|(_, all)| all.front().is_some_and(|it| it.from <= now));
        let next = due.min_by_key(|((tries, owner), _)| (*tries, *owner <= last_owner, *owner));
        let Some((&key, all)) = next else { return Vec::new() };
        let count = all.iter().take(most).take_while(|it| it.from <= now).count();
        let taken = all.drain(..count).collect();
        if all.is_empty() {
            waiting.remove(&key);
        }
        self.last_owner.store(key.1, Relaxed);
        taken
    }
}

impl MissingBlobs {
    pub(super) fn has(&self, blob: &BlobId) -> bool {
        self.failed.contains(blob) || self.unasked.contains(blob)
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

    async fn taken(queue: &Queue, most: usize) -> Vec<(BlobId, u32)> {
        queue.take(most).await.into_iter().map(|it| (it.blob, it.tries)).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn owners_take_turns() {
        let regions = PreloadQueues::default();
        let (bulk, [single]) = (blobs::<300>(0), blobs(300));
        bulk.iter().for_each(|blob| regions.add(*blob, "bulk"));
        assert_eq!(taken(&regions.new, 20).await.len(), 20);
        regions.add(single, "other");
        assert_eq!((regions.backlog("bulk"), regions.backlog("other")), (280, 1));
        assert_eq!(taken(&regions.new, 20).await, [(single, 0)]);
        assert_eq!(taken(&regions.new, 1).await, [(bulk[20], 0)]);
    }

    #[tokio::test(start_paused = true)]
    async fn what_a_region_lacks_still_is_tried_once_and_does_not_wait_twice() {
        let regions = PreloadQueues::default();
        let [new, old] = blobs(0);
        regions.add(new, "ann");
        regions.add_missing(vec![old, new]);
        assert_eq!(taken(&regions.new, 9).await, [(new, 0)]);
        let tried = regions.again.take(9).await;
        assert_eq!((tried.len(), tried[0].blob, tried[0].tries), (1, old, MAX_ATTEMPTS));
        let lacking = MissingBlobs { failed: BTreeSet::from([old]), ..MissingBlobs::default() };
        regions.finish_attempt(&regions.again, tried, &lacking);
        assert!(regions.again.blobs().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn hundreds_that_no_region_can_fetch_keep_nothing_new_waiting() {
        let regions = PreloadQueues::default();
        let (hopeless, [new, next]) = (blobs::<300>(0), blobs(300));
        hopeless.iter().for_each(|blob| regions.add(*blob, "ann"));
        let lacking = MissingBlobs { failed: BTreeSet::from(hopeless), ..MissingBlobs::default() };
        regions.finish_attempt(&regions.new, regions.new.take(300).await, &lacking);
        tokio::time::advance(RETRY_DELAY).await;
        regions.add(new, "ann");
        assert_eq!(taken(&regions.new, 20).await, [(new, 0)], "and none of them beside it");

        // Of those that are tried again, what failed once comes before what always does.
        let tried = regions.again.take(299).await;
        regions.finish_attempt(&regions.again, tried, &lacking);
        let lacking = MissingBlobs { failed: BTreeSet::from([next]), ..MissingBlobs::default() };
        regions.add(next, "ann");
        regions.finish_attempt(&regions.new, regions.new.take(1).await, &lacking);
        tokio::time::advance(RETRY_DELAY).await;
        assert_eq!(taken(&regions.again, 2).await, [(hopeless[299], 1), (next, 1)]);
        assert_eq!(taken(&regions.again, 2).await, [(hopeless[0], 2), (hopeless[1], 2)]);
    }

    #[tokio::test(start_paused = true)]
    async fn only_what_nobody_has_tried_ends_the_wait_for_a_slow_region() {
        let regions = PreloadQueues::default();
        let [first, second] = blobs(0);
        let waited =
            || [&regions.new, &regions.again].map(|queue| regions.has_waiting_blobs(queue));
        regions.add(first, "ann");
        let lacking = MissingBlobs { unasked: BTreeSet::from([first]), ..MissingBlobs::default() };
        regions.finish_attempt(&regions.new, regions.new.take(1).await, &lacking);
        assert_eq!(waited(), [false, false]);
        regions.add(second, "ann");
        assert_eq!(waited(), [true, false]);
    }

    #[tokio::test(start_paused = true)]
    async fn what_was_stored_in_an_earlier_turn_keeps_nothing_new_waiting() {
        let regions = PreloadQueues::default();
        let [latest, earlier, new] = blobs(0);
        regions.add_recent(vec![latest, earlier]);
        regions.add(new, "ann");
        assert_eq!(taken(&regions.new, 9).await, [(new, 0)]);
        assert_eq!(taken(&regions.again, 9).await, [(latest, 1), (earlier, 1)]);
    }

    #[tokio::test(start_paused = true)]
    async fn what_no_node_was_asked_for_stays_with_what_is_new_and_comes_behind_it() {
        let regions = PreloadQueues::default();
        let [unasked, served, new] = blobs(0);
        regions.add(unasked, "ann");
        regions.add(served, "ann");
        let lacking =
            MissingBlobs { unasked: BTreeSet::from([unasked]), ..MissingBlobs::default() };
        regions.finish_attempt(&regions.new, regions.new.take(2).await, &lacking);
        regions.add(new, "ann");
        assert_eq!(taken(&regions.new, 9).await, [(new, 0)]);
        // Nobody has to tell: it is due after a while.
        assert_eq!(taken(&regions.new, 9).await, [(unasked, 1)]);
        assert!(regions.again.blobs().is_empty());
    }
}
