//! Request coalescing for everything except blob fills.
//!
//! Concurrent callers with the same key share a [`Flight`], and its one [`Leader`] does the work:
//!
//! - In a request: call [`SingleFlight::acquire`], and check the cache again. If the leader fails or is cancelled, the
//!   next caller takes over.
//! - In a task that outlives its requests: call [`Flights::join`] or else [`Flights::start`], and move the leader into the
//!   task. Limits and charges that are applied under the same [`SingleFlight::lock`] affect only the first caller.
//!
//! A flight ends when it has a result or its last handle is dropped, so cancellation needs no cleanup. A later caller never
//! receives its result.

#[cfg(test)]
mod tests;

use std::{
    collections::HashMap,
    hash::Hash,
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::{Mutex, MutexGuard};
use tokio::{
    sync::{Mutex as AsyncMutex, OwnedMutexGuard, OwnedSemaphorePermit, Semaphore, watch},
    time::timeout,
};

/// A bounded table of running work, with keys `K`, results `V`, and details `D` that the first caller supplies.
#[derive(Debug)]
pub(crate) struct SingleFlight<K, V = (), D = ()>(Mutex<Flights<K, V, D>>);

/// The contents of a locked [`SingleFlight`].
#[derive(Debug)]
pub(crate) struct Flights<K, V, D> {
    /// Includes flights that have ended, until the next sweep.
    by_key: HashMap<K, TableEntry<V, D>>,
    free_slots: Arc<Semaphore>,
    /// The length of `by_key` at which ended flights are removed.
    sweep_threshold: usize,
}

#[derive(Debug)]
struct TableEntry<V, D> {
    state: Weak<State<V, D>>,
    slot: Slot,
}

/// A running flight's share of the table's capacity. Any clone can release it, without locking the table.
#[derive(Debug, Clone)]
struct Slot(Arc<Mutex<Option<OwnedSemaphorePermit>>>);

/// A handle to the work for one key.
#[derive(Debug)]
pub(crate) struct Flight<V = (), D = ()>(Arc<State<V, D>>);

/// The exclusive right to do a flight's work. Dropping it passes that right to the next caller.
#[derive(Debug)]
pub(crate) struct Leader<V = (), D = ()> {
    sender: OwnedMutexGuard<watch::Sender<Option<V>>>,
    /// Keeps the flight running while no caller waits.
    keep_alive: Option<Flight<V, D>>,
    slot: Option<Slot>,
}

#[derive(Debug)]
struct State<V, D> {
    /// Locked by the leader.
    sender: Arc<AsyncMutex<watch::Sender<Option<V>>>>,
    result: watch::Receiver<Option<V>>,
    details: D,
    /// `None` if the flight was created with its result, outside a table.
    slot: Option<Slot>,
}

impl Slot {
    fn release(&self) {
        *self.0.lock() = None;
    }
}

impl<V, D> Drop for State<V, D> {
    fn drop(&mut self) {
        if let Some(slot) = &self.slot {
            slot.release();
        }
    }
}

impl<K: Eq + Hash, V, D> SingleFlight<K, V, D> {
    /// Creates a table for at most `max_keys` running flights.
    pub(crate) fn new(max_keys: usize) -> Self {
        let free_slots = Arc::new(Semaphore::new(max_keys));
        // With this headroom, each sweep removes at least a fifth of the entries, so an insert takes amortized constant time.
        let sweep_threshold = max_keys + max_keys / 4;
        Self(Mutex::new(Flights { by_key: HashMap::new(), free_slots, sweep_threshold }))
    }

    /// Locks the table. Flights can still end, so check a cache of results after [`Flights::join`], not only before.
    pub(crate) fn lock(&self) -> MutexGuard<'_, Flights<K, V, D>> {
        self.0.lock()
    }
}

impl<K: Eq + Hash, V> SingleFlight<K, V> {
    /// Returns the running flight for `key`, or a new one without a leader. Returns `None` if the table is full.
    pub(crate) fn enter(&self, key: K) -> Option<Flight<V>> {
        let mut flights = self.lock();
        flights.join(&key).or_else(|| flights.insert(key, ()))
    }

    /// Waits to become the leader for `key`. Returns `None` after `max_wait`, or if the table is full. Cancel safe.
    pub(crate) async fn acquire(&self, key: K, max_wait: Duration) -> Option<Leader<V>> {
        let flight = self.enter(key)?;
        timeout(max_wait, flight.lead()).await.ok()
    }
}

impl<K: Eq + Hash, V, D> Flights<K, V, D> {
    /// Returns the running flight for `key`.
    pub(crate) fn join(&self, key: &K) -> Option<Flight<V, D>> {
        Flight::if_running(&self.by_key.get(key)?.state)
    }

    /// Starts a flight for a key that has none. Returns `None` if the table is full.
    pub(crate) fn start(&mut self, key: K, details: D) -> Option<(Flight<V, D>, Leader<V, D>)> {
        let flight = self.insert(key, details)?;
        let leader = flight.try_lead()?;
        Some((flight, leader))
    }

    /// Counts the running flights that match a predicate.
    pub(crate) fn count(&self, matches: impl Fn(&K, &D) -> bool) -> usize {
        let matching = self.by_key.iter().filter(|(key, entry)| {
            Flight::if_running(&entry.state).is_some_and(|flight| matches(key, flight.details()))
        });
        matching.count()
    }

    fn insert(&mut self, key: K, details: D) -> Option<Flight<V, D>> {
        if let Some(ended) = self.by_key.remove(&key) {
            // Another thread may still be dropping the previous flight, which must not block its successor.
            ended.slot.release();
        }
        let permit = Arc::clone(&self.free_slots).try_acquire_owned().ok()?;
        if self.by_key.len() >= self.sweep_threshold {
            self.by_key.retain(|_, entry| Flight::if_running(&entry.state).is_some());
        }
        let slot = Slot(Arc::new(Mutex::new(Some(permit))));
        let flight = Flight::new(None, details, Some(slot.clone()));
        self.by_key.insert(key, TableEntry { state: Arc::downgrade(&flight.0), slot });
        Some(flight)
    }
}

impl<V, D> Flight<V, D> {
    /// Returns a handle to a result that is already known.
    pub(crate) fn finished(result: V, details: D) -> Self {
        Self::new(Some(result), details, None)
    }

    /// Returns the details that the flight was started with.
    pub(crate) fn details(&self) -> &D {
        &self.0.details
    }

    /// Becomes the leader, unless there is one.
    pub(crate) fn try_lead(&self) -> Option<Leader<V, D>> {
        let sender = Arc::clone(&self.0.sender).try_lock_owned().ok()?;
        Some(Leader { sender, keep_alive: Some(self.clone()), slot: self.0.slot.clone() })
    }

    /// Waits to become the leader, in order of arrival. Cancel safe.
    pub(crate) async fn lead(&self) -> Leader<V, D> {
        let sender = Arc::clone(&self.0.sender).lock_owned().await;
        Leader { sender, keep_alive: Some(self.clone()), slot: self.0.slot.clone() }
    }

    fn new(result: Option<V>, details: D, slot: Option<Slot>) -> Self {
        let (sender, result) = watch::channel(result);
        Self(Arc::new(State { sender: Arc::new(AsyncMutex::new(sender)), result, details, slot }))
    }

    fn if_running(state: &Weak<State<V, D>>) -> Option<Self> {
        state.upgrade().filter(|state| state.result.borrow().is_none()).map(Self)
    }
}

impl<V: Clone, D> Flight<V, D> {
    /// Returns the result, if there is one yet.
    pub(crate) fn result(&self) -> Option<V> {
        self.0.result.borrow().clone()
    }

    /// Waits for the result. Returns `None` if the leader is dropped without one. Cancel safe.
    pub(crate) async fn wait(&self) -> Option<V> {
        if let Some(result) = self.result() {
            return Some(result);
        }
        let mut receiver = self.0.result.clone();
        // The lock alone would wake callers one by one, and a stalled response would block the rest.
        tokio::select! {
            biased;
            _finished = receiver.changed() => {}
            _leaderless = self.0.sender.lock() => {}
        }
        self.result()
    }
}

impl<V, D> Clone for Flight<V, D> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<V, D> Leader<V, D> {
    /// Sends the result to every handle, and ends the flight. Cache the result first, or the next caller repeats the work.
    pub(crate) fn finish(self, result: V) {
        // A caller that receives the result may start another flight immediately.
        if let Some(slot) = &self.slot {
            slot.release();
        }
        self.sender.send_replace(Some(result));
    }

    /// Lets the flight end when its last [`Flight`] handle is dropped, and waits for that. Cancel safe.
    pub(crate) async fn abandoned(&mut self) {
        drop(self.keep_alive.take());
        self.sender.closed().await;
    }
}
