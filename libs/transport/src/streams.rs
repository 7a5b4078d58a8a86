//! Tracks the responses of a multiplexed connection, to detect stalls and to revoke queued data.
//!
//! A chunk is *queued* when the body yields it, *consumed* when the protocol library releases it, and *flushed* when the
//! kernel has it. The body records the first two steps.

pub(crate) mod priority;
pub(crate) mod scheduler;
#[cfg(test)]
mod tests;
pub(crate) mod timeouts;

use std::{
    collections::HashMap,
    sync::{
        Arc, OnceLock,
        atomic::{
            AtomicBool, AtomicU64,
            Ordering::{Relaxed, SeqCst},
        },
    },
};

use parking_lot::Mutex;

/// Maximum chunk size on a multiplexed connection, so that no stream claims too much of the shared window.
pub const MAX_CHUNK: usize = 64 << 10;

/// The requests in progress on one connection. `T` is the tag by which responses are revoked.
#[derive(Debug)]
pub struct Streams<T> {
    started: AtomicU64,
    open: Mutex<Open<T>>,
}

#[derive(Debug)]
struct Open<T> {
    responses: HashMap<u64, Arc<State<T>>, foldhash::fast::RandomState>,
    /// Finished responses with unflushed data.
    ended: Vec<Arc<State<T>>>,
}

/// The byte counts and revocation state of one response.
#[derive(Debug)]
struct State<T> {
    queued: AtomicU64,
    consumed: AtomicU64,
    flushed: AtomicU64,
    tag: OnceLock<T>,
    is_aborted: AtomicBool,
}

/// One request, which is open and holds the permit `P` until it is dropped. The body and each chunk keep a reference.
#[derive(Debug)]
pub struct Stream<T, P> {
    number: u64,
    state: Arc<State<T>>,
    streams: Arc<Streams<T>>,
    _permit: P,
}

impl<T> Default for Streams<T> {
    fn default() -> Self {
        let open = Open { responses: HashMap::default(), ended: Vec::new() };
        Self { started: AtomicU64::new(0), open: Mutex::new(open) }
    }
}

impl<T> Streams<T> {
    /// Registers a request.
    pub fn begin<P>(self: &Arc<Self>, permit: P) -> Arc<Stream<T, P>> {
        let number = self.started.fetch_add(1, Relaxed);
        let state = Arc::new(State {
            queued: AtomicU64::new(0),
            consumed: AtomicU64::new(0),
            flushed: AtomicU64::new(0),
            tag: OnceLock::new(),
            is_aborted: AtomicBool::new(false),
        });
        self.open.lock().responses.insert(number, Arc::clone(&state));
        Arc::new(Stream { number, state, streams: Arc::clone(self), _permit: permit })
    }

    /// Marks responses with a revoked tag and unflushed data as aborted. Returns how many are newly marked, or `None` if
    /// there are no such responses.
    pub fn abort_revoked(&self, is_revoked: impl Fn(&T) -> bool) -> Option<u64> {
        let open = self.open.lock();
        let all = open.responses.values().chain(&open.ended);
        let unflushed = all.filter(|state| state.queued.load(SeqCst) > state.flushed.load(Relaxed));
        let mut revoked =
            unflushed.filter(|state| state.tag.get().is_some_and(&is_revoked)).peekable();
        revoked.peek()?;
        Some(revoked.filter(|state| state.mark_aborted()).count() as u64)
    }

    /// Returns the number of requests in progress.
    fn open(&self) -> usize {
        self.open.lock().responses.len()
    }

    /// Records that the kernel has all consumed data.
    pub(crate) fn record_flush(&self) {
        let mut open = self.open.lock();
        open.ended.clear();
        for state in open.responses.values() {
            state.flushed.store(state.consumed.load(Relaxed), Relaxed);
        }
    }
}

impl<T> State<T> {
    fn mark_aborted(&self) -> bool {
        !self.is_aborted.swap(true, Relaxed)
    }
}

impl<T, P> Stream<T, P> {
    /// Tags the response. Call this once, before the first chunk.
    pub fn set_tag(&self, tag: T) {
        let _is_first = self.state.tag.set(tag).is_ok();
    }

    /// Records a chunk that the body is about to yield.
    ///
    /// Call this before the body checks for revocation. A concurrent revocation is then seen either by that check or by
    /// [`Streams::abort_revoked`].
    pub fn record_queued(&self, bytes: usize) {
        self.state.queued.fetch_add(bytes as u64, SeqCst);
    }

    /// Records bytes that the protocol library has written or dropped.
    pub fn record_consumed(&self, bytes: usize) {
        self.state.consumed.fetch_add(bytes as u64, Relaxed);
    }

    /// Marks the response as aborted. Returns `false` if it already was.
    pub fn mark_aborted(&self) -> bool {
        self.state.mark_aborted()
    }
}

impl<T, P> Drop for Stream<T, P> {
    fn drop(&mut self) {
        let mut open = self.streams.open.lock();
        open.responses.remove(&self.number);
        if self.state.consumed.load(Relaxed) > self.state.flushed.load(Relaxed) {
            open.ended.push(Arc::clone(&self.state));
        }
    }
}
