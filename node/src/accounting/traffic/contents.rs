//! Request and byte counters per content ID and per named file.
//!
//! A cache entry has its own counters: a hit costs two atomic additions, and the first hit since the last collection
//! puts them on a dirty list. Cached names work the same way. Responses without an entry are counted in a table.

use std::{
    array,
    hash::Hash,
    sync::{
        Arc, OnceLock,
        atomic::{
            AtomicU64,
            Ordering::{Acquire, Relaxed, Release},
        },
    },
};

use parking_lot::Mutex;
use wcdn_types::ContentId;

use super::counts::{SHARDS, ShardedCounts, TrafficCount};

/// The traffic counters of one entry. They are allocated on first use, and may outlive the entry.
#[derive(Debug)]
pub(crate) struct EntryTrafficCounters<K = ContentId>(OnceLock<Arc<AtomicTrafficCounts<K>>>);

/// An ID to count, and its entry's counters if it has any.
pub(crate) type IdWithCounters<'a, K> = (&'a K, Option<&'a EntryTrafficCounters<K>>);

#[derive(Debug)]
struct AtomicTrafficCounts<K> {
    id: K,
    requests: AtomicU64,
    bytes: AtomicU64,
}

/// Traffic since the last collection, for one kind of ID.
#[derive(Debug)]
pub(super) struct ContentCounters<K> {
    /// Dirty list: entry counters that are not zero.
    dirty: [Mutex<Vec<Arc<AtomicTrafficCounts<K>>>>; SHARDS],
    /// Traffic that was not counted on an entry.
    others: ShardedCounts<K>,
}

impl<K> Default for EntryTrafficCounters<K> {
    fn default() -> Self {
        Self(OnceLock::new())
    }
}

/// Counters do not affect the equality of their owner.
impl<K> PartialEq for EntryTrafficCounters<K> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<K> Eq for EntryTrafficCounters<K> {}

impl<K> Default for ContentCounters<K> {
    fn default() -> Self {
        Self { dirty: array::from_fn(|_| Mutex::default()), others: ShardedCounts::default() }
    }
}

impl<K: Clone + Eq + Hash> ContentCounters<K> {
    /// Records traffic, on the entry's own counters if it has any.
    pub(super) fn add(&self, (id, tally): IdWithCounters<'_, K>, count: TrafficCount) {
        match tally {
            // Only a request puts counters on the dirty list, so bytes without one go to the table.
            Some(tally) if count.requests > 0 => self.add_to_entry_counters(tally, id, count),
            _ => self.others.add(id, count),
        }
    }

    /// Counts a response without building its ID, which would allocate. `matches` checks that the tally belongs to that ID.
    pub(super) fn add_with_lazy_id(
        &self,
        tally: &EntryTrafficCounters<K>,
        id: impl Fn() -> K,
        matches: impl Fn(&K) -> bool,
        count: TrafficCount,
    ) {
        match &tally.get_or_init_counts(&id).id {
            existing if matches(existing) => self.add((existing, Some(tally)), count),
            _ => self.others.add(&id(), count),
        }
    }

    fn add_to_entry_counters(&self, tally: &EntryTrafficCounters<K>, id: &K, count: TrafficCount) {
        let sums = tally.get_or_init_counts(|| id.clone());
        debug_assert!(sums.id == *id, "an entry is of one id");
        // Add the bytes first, so that a collector that sees the request sees them too.
        sums.bytes.fetch_add(count.bytes, Relaxed);
        if sums.requests.fetch_add(count.requests, Release) == 0 {
            // Hashing the address avoids reading the ID's strings, which are rarely in the CPU cache.
            let shard = self.others.shard_index(&Arc::as_ptr(sums));
            self.dirty[shard].lock().push(Arc::clone(sums));
        }
    }

    /// Takes and resets all counts. An ID may appear more than once.
    pub(super) fn take_counts(&self) -> impl Iterator<Item = (K, TrafficCount)> {
        let dirty = self.dirty.iter().flat_map(|shard| std::mem::take(&mut *shard.lock()));
        dirty.map(|sums| (sums.id.clone(), sums.take_count())).chain(self.others.take_counts())
    }
}

impl<K> EntryTrafficCounters<K> {
    fn get_or_init_counts(&self, id: impl FnOnce() -> K) -> &Arc<AtomicTrafficCounts<K>> {
        self.0.get_or_init(|| {
            Arc::new(AtomicTrafficCounts {
                id: id(),
                requests: AtomicU64::new(0),
                bytes: AtomicU64::new(0),
            })
        })
    }
}

impl<K> AtomicTrafficCounts<K> {
    fn take_count(&self) -> TrafficCount {
        // The next request puts these counters on the dirty list again.
        let requests = self.requests.swap(0, Acquire);
        TrafficCount { requests, bytes: self.bytes.swap(0, Relaxed) }
    }
}

#[cfg(test)]
mod tests {
    use std::{
        collections::HashMap,
        sync::atomic::AtomicUsize,
        thread::{self, yield_now},
    };

    use wcdn_types::BlobId;

    use super::*;

    const THREADS: usize = 4;
    const REQUESTS: u64 = 30_000;

    fn blob(n: u8) -> ContentId {
        ContentId::Blob(BlobId::from_bytes([n; 32]))
    }

    #[test]
    fn concurrent_counting_collects_each_request_and_byte_once() {
        let (contents, counting) = (ContentCounters::default(), AtomicUsize::new(THREADS));
        let blobs = [1, 2, 3].map(|n| (blob(n), EntryTrafficCounters::default()));
        let count = || {
            for n in 0..REQUESTS {
                for (blob, tally) in &blobs {
                    // Some come without an entry, and all in two pieces.
                    let tally = (n % 7 > 0).then_some(tally);
                    contents.add((blob, tally), TrafficCount { requests: 1, bytes: n });
                    contents.add((blob, tally), TrafficCount { requests: 0, bytes: 1 });
                }
            }
            counting.fetch_sub(1, Release);
        };
        let mut sums = HashMap::<ContentId, TrafficCount>::new();
        let mut gather = || {
            for (blob, count) in contents.take_counts() {
                *sums.entry(blob).or_default() += count;
            }
        };
        thread::scope(|scope| {
            (0..THREADS).for_each(|_| drop(scope.spawn(count)));
            while counting.load(Acquire) > 0 {
                gather();
                yield_now();
            }
        });
        gather();
        let requests = THREADS as u64 * REQUESTS;
        let bytes = THREADS as u64 * (0..REQUESTS).map(|n| n + 1).sum::<u64>();
        let expected = blobs.iter().map(|(blob, _)| (*blob, TrafficCount { requests, bytes }));
        assert_eq!(sums, HashMap::from_iter(expected));
    }

    #[test]
    fn counts_survive_entry_eviction() {
        let (contents, tally) = (ContentCounters::default(), EntryTrafficCounters::default());
        contents.add((&blob(1), Some(&tally)), TrafficCount { requests: 1, bytes: 5 });
        drop(tally);
        let told: Vec<_> = contents.take_counts().collect();
        assert_eq!(told, [(blob(1), TrafficCount { requests: 1, bytes: 5 })]);
        assert_eq!(contents.take_counts().count(), 0);
    }
}
