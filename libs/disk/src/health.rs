//! The circuit breaker and the counters.
//!
//! Every I/O operation is registered while it runs, so the watchdog thread can detect a hang even
//! if the operation never returns. An error, a hang or a series of slow reads opens the breaker.
//! The writer closes it after a successful probe.

use std::{
    io,
    sync::atomic::{AtomicU8, AtomicU64, Ordering},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{sync::watch, time::Instant};

use crate::State;

/// A read is slow if it takes more than the timeout divided by this.
const SLOW_READ_DIVISOR: u32 = 8;
/// Number of consecutive slow reads that opens the breaker. One brief stall delays a read on every
/// thread, so this is several times their number.
const MAX_SLOW_READS: u64 = 32;

#[derive(Debug, Default)]
pub(crate) struct Counter(AtomicU64);

impl Counter {
    /// Adds to the counter and returns its previous value.
    pub(crate) fn add(&self, n: u64) -> u64 {
        self.0.fetch_add(n, Ordering::Relaxed)
    }

    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Health {
    pub(crate) read_bytes: Counter,
    pub(crate) written_bytes: Counter,
    pub(crate) corrupt_records: Counter,
    pub(crate) io_errors: Counter,
    pub(crate) timeouts: Counter,
    pub(crate) dropped_writes: Counter,
    timeout: Duration,
    state: AtomicU8,
    /// Why the state is `Failing`. The lock also serializes state changes.
    error: Mutex<Option<String>>,
    has_left_loading: watch::Sender<bool>,
    operation_ids: Counter,
    slow_reads: AtomicU64,
    running: Mutex<Vec<Operation>>,
}

#[derive(Debug)]
struct Operation {
    id: u64,
    name: &'static str,
    started: Instant,
    is_hung: bool,
}

impl Health {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self { timeout, ..Self::default() }
    }

    pub(crate) fn state(&self) -> State {
        const STATES: [State; 4] = [State::Loading, State::Ready, State::Locked, State::Failing];
        STATES[usize::from(self.state.load(Ordering::Acquire))]
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.state() == State::Ready
    }

    pub(crate) fn accepts_writes(&self) -> bool {
        matches!(self.state(), State::Loading | State::Ready)
    }

    pub(crate) fn state_and_error(&self) -> (State, Option<String>) {
        let error = self.error.lock();
        (self.state(), error.clone())
    }

    pub(crate) async fn loaded(&self) {
        // This cannot fail, because `self` owns the sender.
        drop(self.has_left_loading.subscribe().wait_for(|has_left| *has_left).await);
    }

    /// Changes the state, and returns whether it was different.
    pub(crate) fn set(&self, state: State, error: Option<String>) -> bool {
        let mut current = self.error.lock();
        *current = error;
        let previous = self.state.swap(state as u8, Ordering::AcqRel);
        self.has_left_loading.send_replace(state != State::Loading);
        previous != state as u8
    }

    /// Opens the breaker.
    pub(crate) fn trip(&self, error: String) {
        if self.set(State::Failing, Some(error.clone())) {
            tracing::warn!(error, "the disk cache is failing and is bypassed until it recovers");
        }
    }

    /// Closes the breaker, unless an operation is still hung or reads are still slow.
    pub(crate) fn reset(&self) {
        if self.slow_reads.load(Ordering::Relaxed) >= MAX_SLOW_READS {
            return;
        }
        let running = self.running.lock();
        let is_reset = !running.iter().any(|op| op.is_hung) && self.set(State::Ready, None);
        drop(running);
        if is_reset {
            tracing::info!("the disk cache is ready");
        }
    }

    /// Runs one blocking operation under the watchdog. An error is counted and gets the operation's
    /// name, but the caller decides whether it opens the breaker.
    pub(crate) fn run<T>(
        &self,
        name: &'static str,
        operation: impl FnOnce() -> io::Result<T>,
    ) -> io::Result<T> {
        let id = self.operation_ids.add(1);
        self.running.lock().push(Operation { id, name, started: Instant::now(), is_hung: false });
        let result = operation();
        self.running.lock().retain(|op| op.id != id);
        result.map_err(|error| {
            self.io_errors.add(1);
            io::Error::new(error.kind(), format!("{name} failed: {error}"))
        })
    }

    /// Records the duration of a read, and opens the breaker if too many in a row were slow.
    pub(crate) fn record_read(&self, elapsed: Duration) {
        let limit = self.timeout / SLOW_READ_DIVISOR;
        if elapsed <= limit {
            self.slow_reads.store(0, Ordering::Relaxed);
        } else if self.slow_reads.fetch_add(1, Ordering::Relaxed) + 1 >= MAX_SLOW_READS {
            self.trip(format!("{MAX_SLOW_READS} reads in a row each took more than {limit:?}"));
        }
    }

    /// Opens the breaker if an operation has exceeded the timeout since the last call.
    pub(crate) fn detect_hangs(&self) {
        // The lock is held throughout, so that this cannot undo a later `reset`.
        for op in self.running.lock().iter_mut() {
            if !op.is_hung && op.started.elapsed() > self.timeout {
                op.is_hung = true;
                self.timeouts.add(1);
                self.trip(format!("{} did not finish within {:?}", op.name, self.timeout));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_series_of_slow_reads_opens_the_breaker_until_a_read_is_fast() {
        let health = Health::new(Duration::from_secs(2));
        let (slow, fast) = (Duration::from_millis(300), Duration::from_millis(5));
        health.reset();
        [[slow; 31], [fast; 31], [slow; 31]]
            .concat()
            .into_iter()
            .for_each(|it| health.record_read(it));
        assert_eq!(health.state(), State::Ready);
        health.record_read(slow);
        health.reset();
        assert_eq!(health.state(), State::Failing);
        health.record_read(fast);
        health.reset();
        assert_eq!(health.state(), State::Ready);
    }
}
