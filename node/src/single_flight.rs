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
    sync::{Mutex as AsyncMutex, OwnedMutexGuard, watch},
    time::timeout,
};

/// A bounded table of running work, with keys `K`, results `V`, and details `D` that the first caller supplies.
#[derive(Debug)]
pub(crate) struct SingleFlight<K, V = (), D = ()>(Mutex<Flights<K, V, D>>);

/// The contents of a locked [`SingleFlight`].
#[derive(Debug)]
pub(crate) struct Flights<K, V, D> {
    /// Includes flights that have ended, until their space is needed.
    by_key: HashMap<K, Weak<State<V, D>>>,
    max_keys: usize,
}

/// A handle to the work for one key.
#[derive(Debug)]
pub(crate) struct Flight<V = (), D = ()>(Arc<State<V, D>>);

/// The exclusive right to do a flight's work. Dropping it passes that right to the next caller.
#[derive(Debug)]
pub(crate) struct Leader<V = (), D = ()> {
    sender: OwnedMutexGuard<watch::Sender<Option<V>>>,
    /// Keeps the flight running while no caller waits.
    keep_alive: Option<Flight<V, D>>,
}

#[derive(Debug)]
struct State<V, D> {
    /// Locked by the leader.
    sender: Arc<AsyncMutex<watch::Sender<Option<V>>>>,
    result: watch::Receiver<Option<V>>,
    details: D,
}

impl<K: Eq + Hash, V, D> SingleFlight<K, V, D> {
    /// Creates a table for at most `max_keys` running flights.
    pub(crate) fn new(max_keys: usize) -> Self {
        Self(Mutex::new(Flights { by_key: HashMap::new(), max_keys }))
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
        Flight::if_running(self.by_key.get(key)?)
    }

    /// Starts a flight for a key that has none. Returns `None` if the table is full.
    pub(crate) fn start(&mut self, key: K, details: D) -> Option<(Flight<V, D>, Leader<V, D>)> {
        let flight = self.insert(key, details)?;
        let leader = flight.try_lead()?;
        Some((flight, leader))
    }

    /// Counts the running flights that match a predicate.
    pub(crate) fn count(&self, matches: impl Fn(&K, &D) -> bool) -> usize {
        let matching = self.by_key.iter().filter(|(key, state)| {
            Flight::if_running(state).is_some_and(|flight| matches(key, flight.details()))
        });
        matching.count()
    }

    fn insert(&mut self, key: K, details: D) -> Option<Flight<V, D>> {
        if self.by_key.len() >= self.max_keys {
            self.by_key.retain(|_, state| Flight::if_running(state).is_some());
        }
        if self.by_key.len() >= self.max_keys {
            return None;
        }
        let flight = Flight::new(None, details);
        self.by_key.insert(key, Arc::downgrade(&flight.0));
        Some(flight)
    }
}

impl<V, D> Flight<V, D> {
    /// Returns a handle to a result that is already known.
    pub(crate) fn finished(result: V, details: D) -> Self {
        Self::new(Some(result), details)
    }

    /// Returns the details that the flight was started with.
    pub(crate) fn details(&self) -> &D {
        &self.0.details
    }

    /// Becomes the leader, unless there is one.
    pub(crate) fn try_lead(&self) -> Option<Leader<V, D>> {
        let sender = Arc::clone(&self.0.sender).try_lock_owned().ok()?;
        Some(Leader { sender, keep_alive: Some(self.clone()) })
    }

    /// Waits to become the leader, in order of arrival. Cancel safe.
    pub(crate) async fn lead(&self) -> Leader<V, D> {
        let sender = Arc::clone(&self.0.sender).lock_owned().await;
        Leader { sender, keep_alive: Some(self.clone()) }
    }

    fn new(result: Option<V>, details: D) -> Self {
        let (sender, result) = watch::channel(result);
        Self(Arc::new(State { sender: Arc::new(AsyncMutex::new(sender)), result, details }))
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
        self.sender.send_replace(Some(result));
    }

    /// Lets the flight end when its last [`Flight`] handle is dropped, and waits for that. Cancel safe.
    pub(crate) async fn abandoned(&mut self) {
        drop(self.keep_alive.take());
        self.sender.closed().await;
    }
}
