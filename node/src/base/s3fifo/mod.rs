//! A map that knows which of its values is worth the least.
//!
//! The order is that of S3-FIFO (Yang et al., SOSP 2023). A new value enters a small queue. At its front, the value moves
//! to the large queue if it was used often enough, and is evicted otherwise. A scan therefore takes a tenth of the
//! capacity, or up to about half if its values are unusually light.
//!
//! Unlike in the paper, the number of uses that a value needs depends on its weight: see [`Queues::required_uses`].

mod ghosts;
mod queues;

#[cfg(test)]
mod tests;

use std::{
    fmt,
    hash::{BuildHasher, Hash},
    iter, mem,
    sync::atomic::{AtomicBool, AtomicU8, Ordering::Relaxed},
};

use foldhash::fast::RandomState;
use hashbrown::{HashTable, hash_table::Entry};
use parking_lot::{Mutex, RwLock};

use self::queues::{Admission, MAX_USES, Queue, Queues, Slot};

/// Values by key, in the order in which they are to go.
///
/// It has no limit: whoever owns it takes from [`S3Fifo::evict`] until there is room. Finding a value takes a lock that
/// readers share, of one shard, and notes the use in the value's own place. Only a change takes the lock of the order.
pub(crate) struct S3Fifo<K, V> {
    shards: Box<[Shard<K, V>]>,
    /// Taken before that of a shard.
    order: Mutex<Queues>,
    weigh: fn(&V) -> u64,
    hasher: RandomState,
}

/// Alone on its cache queues, so that readers of one shard do not slow down those of the next.
#[repr(align(128))]
struct Shard<K, V>(RwLock<HashTable<Place<K, V>>>);

struct Place<K, V> {
    key: K,
    value: V,
    queue: Queue,
    slot: Slot,
    /// Up to [`MAX_USES`], since it came to the front of its queue.
    uses: AtomicU8,
    /// Whether it was used since the last [`S3Fifo::take_used`].
    was_used: AtomicBool,
}

const SHARDS: usize = 64;

/// The most passes through the large queue that a value survives without a use.
const MAX_IDLE_PASSES: u8 = 3;

/// Values that whoever needs room may spare for their uses, beside one for each that is evicted. Where all are loved it
/// would else look at all of them, several times, while somebody waits. On our traces 32 find what any number would, and
/// 8 a fifth of a percent less.
const MOST_SPARED: u32 = 32;

/// Values of the large queue that must stay and that one eviction passes before it takes from the small queue, though that
/// is short: where nearly all of the large one must stay, each eviction would else look at all of it.
const MOST_PASSED: usize = 8;

impl<K: Copy + Eq + Hash, V: Clone> S3Fifo<K, V> {
    /// Nothing yet. What a value weighs must not change.
    pub(crate) fn new(weigh: fn(&V) -> u64) -> Self {
        let shards = (0..SHARDS).map(|_| Shard(RwLock::new(HashTable::new()))).collect();
        Self { shards, order: Mutex::default(), weigh, hasher: RandomState::default() }
    }

    /// The value at `key`, counted as a use of it.
    pub(crate) fn get(&self, key: &K) -> Option<V> {
        let hash = self.hasher.hash_one(key);
        let table = self.shard(hash).read();
        let place = table.find(hash, |place| place.key == *key)?;
        let uses = place.uses.load(Relaxed);
        // Reading a hot value writes nothing, so that readers do not contend for its cache line.
        if uses < MAX_USES {
            // Not added: of two uses at once one may be lost, but the mark is never passed.
            place.uses.store(uses + 1, Relaxed);
        }
        if !place.was_used.load(Relaxed) {
            place.was_used.store(true, Relaxed);
        }
        Some(place.value.clone())
    }

    /// The value at `key`, for whoever only looks.
    pub(crate) fn peek(&self, key: &K) -> Option<V> {
        let hash = self.hasher.hash_one(key);
        let table = self.shard(hash).read();
        table.find(hash, |place| place.key == *key).map(|place| place.value.clone())
    }

    /// Puts a value at `key`: in the place of the one that was there, or in queue.
    pub(crate) fn insert(&self, key: K, value: V) {
        let hash = self.hasher.hash_one(key);
        let weight = (self.weigh)(&value);
        let mut order = self.order.lock();
        let mut table = self.shard(hash).write();
        let rehash = |place: &Place<K, V>| self.hasher.hash_one(place.key);
        let replaced = match table.entry(hash, |place| place.key == key, rehash) {
            Entry::Occupied(mut place) => {
                let place = place.get_mut();
                order.reweigh(place.queue, ((self.weigh)(&place.value), weight));
                Some(mem::replace(&mut place.value, value))
            }
            Entry::Vacant(vacant) => {
                let Admission { queue, slot, uses } = order.join(hash, weight);
                vacant.insert(Place {
                    key,
                    value,
                    queue,
                    slot,
                    uses: AtomicU8::new(uses),
                    was_used: AtomicBool::new(false),
                });
                None
            }
        };
        // Freeing memory takes its time: not while others wait.
        drop((table, order));
        drop(replaced);
    }

    /// Takes out the value at `key`.
    pub(crate) fn remove(&self, key: &K) -> Option<V> {
        let hash = self.hasher.hash_one(key);
        // Most of what is removed is not here, and whoever misses need not wait for that.
        self.shard(hash).read().find(hash, |place| place.key == *key)?;
        let mut order = self.order.lock();
        let mut table = self.shard(hash).write();
        let (place, _) = table.find_entry(hash, |place| place.key == *key).ok()?.remove();
        order.leave(place.queue, place.slot, (self.weigh)(&place.value));
        Some(place.value)
    }

    /// Takes out one value after the other, as long as more are asked for: of those that `may_go` the one that is worth
    /// the least. Nobody else has a hand on it meanwhile.
    ///
    /// Whoever needs much room takes it from one call: what may be spared is counted over all of it.
    pub(crate) fn evict(&self, may_go: impl Fn(&V) -> bool) -> impl Iterator<Item = V> {
        let mut spares = MOST_SPARED;
        iter::from_fn(move || {
            let evicted = self.evict_one(&may_go, &mut spares);
            spares += 1;
            evicted
        })
    }

    fn evict_one(&self, may_go: impl Fn(&V) -> bool, spares: &mut u32) -> Option<V> {
        let mut order = self.order.lock();
        let passed = if order.longer() == Queue::Large { MOST_PASSED } else { 0 };
        [(Queue::Large, passed), (Queue::Small, usize::MAX), (Queue::Large, usize::MAX)]
            .into_iter()
            .find_map(|(queue, most)| self.evict_from(queue, most, &mut order, &may_go, spares))
    }

    /// Evicts from one queue, unless `most` in a row must stay. Those go to the end of the large queue, from the small one
    /// as well: so no later eviction looks at them before it has looked at all others there.
    fn evict_from(
        &self,
        queue: Queue,
        most: usize,
        order: &mut Queues,
        may_go: impl Fn(&V) -> bool,
        spares: &mut u32,
    ) -> Option<V> {
        let mut passed = 0;
        while passed < order.count(queue).min(most) {
            let (slot, hash) = order.first(queue)?;
            let mut table = self.shard(hash).write();
            let found = table.find_entry(hash, |place| place.slot == slot);
            let mut found = found.ok().expect("whoever stands in line has a place");
            let place = found.get_mut();
            let weight = (self.weigh)(&place.value);
            let uses = place.uses.get_mut();
            let required = match queue {
                Queue::Small => order.required_uses(weight).max(1),
                Queue::Large => 1,
            };
            if !may_go(&place.value) {
                // The small queue ends by itself: whoever is passed leaves it.
                passed += usize::from(queue == Queue::Large);
            } else if *uses >= required && *spares > 0 {
                *uses = if queue == Queue::Small { 0 } else { MAX_IDLE_PASSES.min(*uses) - 1 };
                (passed, *spares) = (0, *spares - 1);
            } else {
                order.evict(queue, slot, weight, *uses);
                return Some(found.remove().0.value);
            }
            place.queue = Queue::Large;
            order.send((queue, Queue::Large), slot, weight);
        }
        None
    }

    /// Returns whether the values' `evictable` weights add up to `weight`. Stops as soon as they do.
    pub(crate) fn may_lose(&self, weight: u64, evictable: impl Fn(&V) -> u64) -> bool {
        let mut lacking = weight;
        self.shards.iter().any(|shard| {
            shard.0.read().iter().any(|place| {
                lacking = lacking.saturating_sub(evictable(&place.value));
                lacking == 0
            })
        })
    }

    /// Evicts until what is left weighs `most` or less.
    pub(crate) fn trim(&self, most: u64) {
        let mut evicted = self.evict(|_| true);
        while self.weight() > most && evicted.next().is_some() {}
    }

    /// Takes out everything; how many values there were.
    pub(crate) fn clear(&self) -> u64 {
        let mut order = self.order.lock();
        let tables: Vec<_> =
            self.shards.iter().map(|shard| mem::take(&mut *shard.0.write())).collect();
        *order = Queues::default();
        drop(order);
        tables.iter().map(|table| table.len() as u64).sum()
    }

    /// The keys, one shard after the other; those that come or go meanwhile may be among them.
    pub(crate) fn keys(&self) -> impl Iterator<Item = K> + Send + '_
    where
        K: Send + Sync,
        V: Send + Sync,
    {
        self.shards
            .iter()
            .flat_map(|shard| shard.0.read().iter().map(|place| place.key).collect::<Vec<_>>())
    }

    /// Returns the keys that were used since the last call.
    pub(crate) fn take_used(&self) -> impl Iterator<Item = K> + Send + '_
    where
        K: Send + Sync,
        V: Send + Sync,
    {
        self.shards.iter().flat_map(|shard| {
            let mut keys = Vec::new();
            for place in shard.0.write().iter_mut() {
                if mem::take(place.was_used.get_mut()) {
                    keys.push(place.key);
                }
            }
            keys
        })
    }

    /// How many values there are.
    pub(crate) fn len(&self) -> usize {
        let order = self.order.lock();
        order.count(Queue::Small) + order.count(Queue::Large)
    }

    /// What they weigh.
    pub(crate) fn weight(&self) -> u64 {
        self.order.lock().weight()
    }

    fn shard(&self, hash: u64) -> &RwLock<HashTable<Place<K, V>>> {
        // Other bits than those by which the table chooses: its lowest ones and its highest seven.
        &self.shards[(hash >> 32) as usize % SHARDS].0
    }
}

impl<K, V> fmt::Debug for S3Fifo<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("S3Fifo").finish_non_exhaustive()
    }
}
