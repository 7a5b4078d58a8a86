//! Fair shares of a resource that tenants queue for.
//!
//! One rule, [`Capacity::admits`], decides whether an owner gets a slot. [`FairQueue`] applies it to queued work, and
//! [`FairSemaphore`] to tasks. Running work is never preempted, so a part of the slots is reserved for owners that
//! hold few.

use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use tokio::sync::oneshot;

/// The key of one tenant's share: a hash of the owner's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct OwnerKey(pub u64);

impl OwnerKey {
    /// The share of all content that belongs to no tenant, such as Walrus Sites.
    pub const NONE: Self = Self(0);

    /// Returns the key of an owner. It is the same in every process.
    pub fn new(owner: &str) -> Self {
        let mut key = [0; 8];
        blake3::Hasher::new().update(owner.as_bytes()).finalize_xof().fill(&mut key);
        Self(u64::from_le_bytes(key))
    }
}

/// The number of slots of a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Capacity {
    /// Slots that any owner may take.
    pub shared: usize,
    /// Further slots. An owner gets one only while it holds fewer slots than remain free.
    pub reserved: usize,
}

impl Capacity {
    /// Divides `total` slots, and reserves a quarter of them, but at least one of two.
    pub fn of_total(total: usize) -> Self {
        let reserved = total.div_ceil(4).min(total / 2);
        Self { shared: total - reserved, reserved }
    }

    /// Returns the number of all slots.
    pub fn total(self) -> usize {
        self.shared.saturating_add(self.reserved)
    }

    /// Returns whether an owner that holds `held` of the `used` slots may take another.
    pub fn admits(self, used: usize, held: usize) -> bool {
        used < self.shared || held < self.total().saturating_sub(used)
    }
}

/// Work that waits for slots. The owner with the fewest slots goes first, and equal owners take turns.
///
/// If work is [charged](FairPermit::release_after), equal owners share time instead of turns. The caller bounds the length.
#[derive(Debug)]
pub struct FairQueue<T> {
    capacity: Capacity,
    /// The owners that hold a slot or have queued work.
    owners: HashMap<OwnerKey, Lane<T>>,
    /// The time by which each owner is ahead of the others. It outlasts the lane, so pausing between jobs does not reset it.
    debts: HashMap<OwnerKey, Duration>,
    used: usize,
    queued: usize,
    turns: u64,
}

#[derive(Debug)]
struct Lane<T> {
    items: VecDeque<T>,
    held: usize,
    /// The turn in which the owner last got a slot, or arrived.
    last_turn: u64,
}

impl<T> FairQueue<T> {
    /// Creates an empty queue.
    pub fn new(capacity: Capacity) -> Self {
        Self {
            capacity,
            owners: HashMap::new(),
            debts: HashMap::new(),
            used: 0,
            queued: 0,
            turns: 0,
        }
    }

    /// Queues an item behind the owner's other items.
    pub fn push(&mut self, owner: OwnerKey, item: T) {
        self.queued += 1;
        self.lane(owner).items.push_back(item);
    }

    /// Queues an item before the owner's other items.
    pub fn push_front(&mut self, owner: OwnerKey, item: T) {
        self.queued += 1;
        self.lane(owner).items.push_front(item);
    }

    /// Returns whether the owner may queue another item, if the queue's length has the limit `length`.
    pub fn has_space(&self, owner: OwnerKey, length: Capacity) -> bool {
        length.admits(self.queued, self.owners.get(&owner).map_or(0, |lane| lane.items.len()))
    }

    /// Removes the next item that may run. It holds a slot until [`Self::finish`].
    pub fn start_next(&mut self) -> Option<(OwnerKey, T)> {
        let waiting = self.owners.iter().filter(|(_, lane)| !lane.items.is_empty());
        let (&owner, _) = waiting.min_by_key(|(owner, lane)| {
            (lane.held, self.debts.get(*owner).copied(), lane.last_turn)
        })?;
        if !self.try_start(owner) {
            return None;
        }
        // Debts are relative to the owner that runs, so a newcomer has no credit for the time that it was absent.
        if let Some(settled) = self.debts.remove(&owner) {
            self.debts.retain(|_, debt| {
                *debt = debt.saturating_sub(settled);
                !debt.is_zero()
            });
        }
        self.queued -= 1;
        Some((owner, self.lane(owner).items.pop_front()?))
    }

    /// Takes a slot without an item, unless work is queued. It is held until [`Self::finish`].
    pub fn try_start_if_idle(&mut self, owner: OwnerKey) -> bool {
        self.queued == 0 && self.try_start(owner)
    }

    /// Releases one of the owner's slots.
    pub fn finish(&mut self, owner: OwnerKey) {
        self.used -= 1;
        let lane = self.lane(owner);
        lane.held -= 1;
        if lane.held == 0 && lane.items.is_empty() {
            self.owners.remove(&owner);
        }
        if self.owners.is_empty() {
            self.debts.clear();
        }
    }

    fn try_start(&mut self, owner: OwnerKey) -> bool {
        if !self.capacity.admits(self.used, self.owners.get(&owner).map_or(0, |lane| lane.held)) {
            return false;
        }
        // An owner that arrives next gets the number in between, and so goes before this one.
        (self.used, self.turns) = (self.used + 1, self.turns + 2);
        let (turn, lane) = (self.turns + 1, self.lane(owner));
        (lane.held, lane.last_turn) = (lane.held + 1, turn);
        true
    }

    fn lane(&mut self, owner: OwnerKey) -> &mut Lane<T> {
        let new = Lane { items: VecDeque::new(), held: 0, last_turn: self.turns };
        self.owners.entry(owner).or_insert(new)
    }
}

/// A semaphore whose waiters are served by a [`FairQueue`]. Clones share it.
#[derive(Debug, Clone)]
pub struct FairSemaphore(Arc<Mutex<FairQueue<oneshot::Sender<FairPermit>>>>);

/// A slot of a [`FairSemaphore`], which is released on drop.
#[derive(Debug)]
pub struct FairPermit(Option<(FairSemaphore, OwnerKey)>);

impl FairSemaphore {
    /// Creates a semaphore whose slots are all free.
    pub fn new(capacity: Capacity) -> Self {
        Self(Arc::new(Mutex::new(FairQueue::new(capacity))))
    }

    /// Takes a slot, if the owner may have one now.
    pub fn try_acquire(&self, owner: OwnerKey) -> Option<FairPermit> {
        let is_admitted = self.0.lock().try_start(owner);
        is_admitted.then(|| FairPermit(Some((self.clone(), owner))))
    }

    /// Waits for a slot.
    ///
    /// # Cancel safety
    /// Dropping the future gives up its place, and loses no slot.
    pub async fn acquire(&self, owner: OwnerKey) -> FairPermit {
        let (sender, receiver) = oneshot::channel();
        self.0.lock().push(owner, sender);
        self.wake_waiters();
        receiver.await.expect("a waiter leaves the queue only with a permit")
    }

    fn wake_waiters(&self) {
        loop {
            let Some((owner, waiter)) = self.0.lock().start_next() else { return };
            if let Err(mut unwanted) = waiter.send(FairPermit(Some((self.clone(), owner)))) {
                // Dropping the permit would recurse once for each cancelled waiter.
                unwanted.0 = None;
                self.0.lock().finish(owner);
            }
        }
    }
}

impl FairPermit {
    /// Releases the slot, and charges its owner for `used`. Other waiting owners go first until they have used as much.
    pub fn release_after(self, used: Duration) {
        if let Some((semaphore, owner)) = &self.0 {
            *semaphore.0.lock().debts.entry(*owner).or_default() += used;
        }
    }
}

impl Drop for FairPermit {
    fn drop(&mut self) {
        if let Some((semaphore, owner)) = self.0.take() {
            semaphore.0.lock().finish(owner);
            semaphore.wake_waiters();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::iter::from_fn;

    use futures_util::FutureExt as _;

    use super::*;

    const ONE_SLOT: Capacity = Capacity { shared: 1, reserved: 0 };

    #[test]
    fn each_greedy_owner_leaves_slots_for_the_next() {
        let slots = FairSemaphore::new(Capacity::of_total(512));
        let held = [1, 2, 3].map(|n| Vec::from_iter(from_fn(|| slots.try_acquire(OwnerKey(n)))));
        assert_eq!(held.each_ref().map(Vec::len), [384, 64, 32]);
        drop(held);
        assert!(slots.0.lock().owners.is_empty());
        assert_eq!([1, 2, 4].map(|total| Capacity::of_total(total).shared), [1, 1, 3]);
    }

    #[test]
    fn a_newcomer_goes_next_and_owners_then_alternate() {
        let mut queue = FairQueue::new(ONE_SLOT);
        "abcd".chars().for_each(|item| queue.push(OwnerKey(1), item));
        let (mut running, _) = queue.start_next().unwrap();
        "XY".chars().for_each(|item| queue.push(OwnerKey(2), item));
        assert_eq!(queue.start_next(), None);
        let order = from_fn(|| {
            queue.finish(running);
            let (owner, item) = queue.start_next()?;
            running = owner;
            Some(item)
        });
        assert_eq!(order.collect::<String>(), "XbYcd");
    }

    #[test]
    fn a_freed_slot_goes_to_the_owner_with_the_fewest() {
        let mut queue = FairQueue::new(Capacity { shared: 4, reserved: 1 });
        for (owner, started) in [(1, 4), (2, 1)] {
            (0..9).for_each(|_| queue.push(OwnerKey(owner), ()));
            assert_eq!(from_fn(|| queue.start_next()).count(), started);
        }
        (0..2).for_each(|_| queue.finish(OwnerKey(1)));
        assert_eq!(Vec::from_iter(from_fn(|| queue.start_next())), [(OwnerKey(2), ())]);
    }

    #[test]
    fn an_owner_of_long_jobs_waits_until_another_has_used_as_much_time() {
        let slots = FairSemaphore::new(ONE_SLOT);
        let enqueue = |owner: u64| {
            let mut waiter = Box::pin(slots.acquire(OwnerKey(owner)));
            assert!((&mut waiter).now_or_never().is_none());
            waiter
        };
        let long = slots.try_acquire(OwnerKey(1)).unwrap();
        let mut short = Vec::from_iter((0..20).map(|_| enqueue(2)));
        long.release_after(Duration::from_millis(950));
        let next_long = enqueue(1);
        for waiter in short.drain(..10) {
            waiter.now_or_never().unwrap().release_after(Duration::from_millis(100));
        }
        assert!(next_long.now_or_never().is_some());
        drop(short);
        assert!(slots.0.lock().debts.is_empty());
    }

    #[test]
    fn cancelled_waiters_lose_no_slot() {
        let (slots, owner) = (FairSemaphore::new(ONE_SLOT), OwnerKey::NONE);
        let first = slots.try_acquire(owner).unwrap();
        (0..100_000).for_each(|_| assert!(slots.acquire(owner).now_or_never().is_none()));
        let mut woken = Box::pin(slots.acquire(owner));
        assert!((&mut woken).now_or_never().is_none());
        drop(first);
        assert!(slots.try_acquire(owner).is_none());
        drop(woken);
        assert!(slots.try_acquire(owner).is_some());
    }
}
