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

use super::counts::{Count, Counts, SHARDS};

/// The traffic counters of one entry. They are allocated on first use, and may outlive the entry.
#[derive(Debug)]
pub(crate) struct Tally<K = ContentId>(OnceLock<Arc<Sums<K>>>);

/// An ID to count, and its entry's counters if it has any.
pub(crate) type CountTarget<'a, K> = (&'a K, Option<&'a Tally<K>>);

#[derive(Debug)]
struct Sums<K> {
    id: K,
    requests: AtomicU64,
    bytes: AtomicU64,
}

/// Traffic since the last collection, for one kind of ID.
#[derive(Debug)]
pub(super) struct ContentCounters<K> {
    /// Dirty list: entry counters that are not zero.
    dirty: [Mutex<Vec<Arc<Sums<K>>>>; SHARDS],
    /// Traffic that was not counted on an entry.
    others: Counts<K>,
}

impl<K> Default for Tally<K> {
    fn default() -> Self {
        Self(OnceLock::new())
    }
}

/// Counters do not affect the equality of their owner.
impl<K> PartialEq for Tally<K> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<K> Eq for Tally<K> {}

impl<K> Default for ContentCounters<K> {
    fn default() -> Self {
        Self { dirty: array::from_fn(|_| Mutex::default()), others: Counts::default() }
    }
}

impl<K: Clone + Eq + Hash> ContentCounters<K> {
    /// Records traffic, on the entry's own counters if it has any.
    pub(super) fn add(&self, (id, tally): CountTarget<'_, K>, count: Count) {
        match tally {
            // Only a request puts counters on the dirty list, so bytes without one go to the table.
            Some(tally) if count.requests > 0 => self.add_to(tally, id, count),
            _ => self.others.add(id, count),
        }
    }

    /// Counts a response without building its ID, which would allocate. `matches` checks that the tally belongs to that ID.
    pub(super) fn add_lazily(
        &self,
        tally: &Tally<K>,
        id: impl Fn() -> K,
        matches: impl Fn(&K) -> bool,
        count: Count,
    ) {
        match &tally.sums(&id).id {
            existing if matches(existing) => self.add((existing, Some(tally)), count),
            _ => self.others.add(&id(), count),
        }
    }

    fn add_to(&self, tally: &Tally<K>, id: &K, count: Count) {
        let sums = tally.sums(|| id.clone());
        debug_assert!(sums.id == *id, "an entry is of one id");
        // Add the bytes first, so that a collector that sees the request sees them too.
        sums.bytes.fetch_add(count.bytes, Relaxed);
        if sums.requests.fetch_add(count.requests, Release) == 0 {
            self.dirty[self.others.shard_index(id)].lock().push(Arc::clone(sums));
        }
    }

    /// Takes and resets all counts. An ID may appear more than once.
    pub(super) fn take(&self) -> impl Iterator<Item = (K, Count)> {
        let dirty = self.dirty.iter().flat_map(|shard| std::mem::take(&mut *shard.lock()));
        dirty.map(|sums| (sums.id.clone(), sums.take())).chain(self.others.take())
    }
}

impl<K> Tally<K> {
    fn sums(&self, id: impl FnOnce() -> K) -> &Arc<Sums<K>> {
        self.0.get_or_init(|| {
            Arc::new(Sums { id: id(), requests: AtomicU64::new(0), bytes: AtomicU64::new(0) })
        })
    }
}

impl<K> Sums<K> {
    fn take(&self) -> Count {
        // The next request puts these counters on the dirty list again.
        let requests = self.requests.swap(0, Acquire);
        Count { requests, bytes: self.bytes.swap(0, Relaxed) }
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
    fn each_request_and_byte_is_gathered_once_however_many_count_meanwhile() {
        let (contents, counting) = (ContentCounters::default(), AtomicUsize::new(THREADS));
        let blobs = [1, 2, 3].map(|n| (blob(n), Tally::default()));
        let count = || {
            for n in 0..REQUESTS {
                for (blob, tally) in &blobs {
                    // Some come without an entry, and all in two pieces.
                    let tally = Some(tally).filter(|_| n % 7 > 0);
                    contents.add((blob, tally), Count { requests: 1, bytes: n });
                    contents.add((blob, tally), Count { requests: 0, bytes: 1 });
                }
            }
            counting.fetch_sub(1, Release);
        };
        let mut sums = HashMap::<ContentId, Count>::new();
        let mut gather = || {
            for (blob, count) in contents.take() {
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
        let expected = blobs.iter().map(|(blob, _)| (*blob, Count { requests, bytes }));
        assert_eq!(sums, HashMap::from_iter(expected));
    }

    #[test]
    fn what_an_entry_counted_outlives_it() {
        let (contents, tally) = (ContentCounters::default(), Tally::default());
        contents.add((&blob(1), Some(&tally)), Count { requests: 1, bytes: 5 });
        drop(tally);
        let told: Vec<_> = contents.take().collect();
        assert_eq!(told, [(blob(1), Count { requests: 1, bytes: 5 })]);
        assert_eq!(contents.take().count(), 0);
    }
}
