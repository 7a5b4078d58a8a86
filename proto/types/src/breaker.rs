//! The circuit breaker state machine. The caller passes in the time and provides any locking.
//!
//! ```text
//!          too many failures           begin_probe
//!   Closed ────────────────▶ Open ─────────────────▶ Half-open
//!     ▲                       ▲        failure          │ │
//!     │                       └─────────────────────────┘ │
//!     └───────────────────────────────────────────────────┘
//!                            success
//! ```
//!
//! Once the open period has passed, the next result also counts as a probe. A caller that needs no limit on concurrent
//! probes can therefore omit [`Breaker::begin_probe`].

use std::{ops::Add, time::Duration};

use crate::backoff::Backoff;

/// The settings that decide when a [`Breaker`] opens, and for how long.
#[derive(Debug, Clone, Copy)]
pub struct BreakerPolicy {
    /// Number of consecutive failures at which [`Breaker::record_failure`] opens the breaker.
    pub threshold: u32,
    /// Lengths of successive open periods.
    pub open_for: Backoff,
    /// Time after an open period at which the backoff starts again from its first delay. Closing the breaker does not
    /// reset the backoff, so an upstream that flaps stays out for longer each time. With `None`, only
    /// [`Breaker::reset`] does.
    pub reset_after: Option<Duration>,
}

/// The circuit breaker of one upstream, initially closed. `T` is the caller's type for instants.
#[derive(Debug, Clone, Copy)]
pub struct Breaker<T> {
    state: State<T>,
    failures: u32,
    /// Number of open periods since the backoff was reset.
    openings: u32,
    /// The end of the current or last open period.
    until: Option<T>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State<T> {
    Closed,
    Open,
    HalfOpen { since: T },
}

impl BreakerPolicy {
    /// Creates a policy that opens the breaker at the first failure.
    pub const fn new(open_for: Backoff) -> Self {
        Self { threshold: 1, open_for, reset_after: None }
    }
}

impl<T> Default for Breaker<T> {
    fn default() -> Self {
        Self { state: State::Closed, failures: 0, openings: 0, until: None }
    }
}

impl<T: Copy + Ord + Add<Duration, Output = T>> Breaker<T> {
    /// Returns whether the breaker is closed. The end of an open period does not close it; a success does.
    pub fn is_closed(&self) -> bool {
        self.state == State::Closed
    }

    /// Returns the end of the open period, which may have passed. Returns `None` if the breaker is closed or half-open.
    pub fn retry_at(&self) -> Option<T> {
        self.until.filter(|_| self.state == State::Open)
    }

    /// Returns the end of the open period if it is still running.
    pub fn open_until(&self, now: T) -> Option<T> {
        self.retry_at().filter(|until| now < *until)
    }

    /// Returns the start of the probe if the breaker is half-open.
    pub fn probing_since(&self) -> Option<T> {
        match self.state {
            State::HalfOpen { since } => Some(since),
            State::Closed | State::Open => None,
        }
    }

    /// Returns the number of failures recorded since the last success.
    pub fn failures(&self) -> u32 {
        self.failures
    }

    /// Makes an open breaker half-open, even before its open period ends. Returns whether the caller is now the probe.
    pub fn begin_probe(&mut self, now: T) -> bool {
        let is_open = self.state == State::Open;
        if is_open {
            self.state = State::HalfOpen { since: now };
        }
        is_open
    }

    /// Ends a probe that has no result, so that another one can begin.
    pub fn cancel_probe(&mut self) {
        if !self.is_closed() {
            self.state = State::Open;
        }
    }

    /// Records a success, and closes the breaker. During an open period, only a probe closes it: other requests were
    /// sent before it opened.
    pub fn record_success(&mut self, now: T) {
        self.failures = 0;
        if !self.is_closed() && self.open_until(now).is_none() {
            self.state = State::Closed;
            self.until = self.until.min(Some(now));
        }
    }

    /// Records a failure, and trips the breaker if it was a probe or reached the threshold. Returns whether an open
    /// period began.
    pub fn record_failure(&mut self, policy: &BreakerPolicy, now: T) -> bool {
        self.failures = self.failures.saturating_add(1);
        (self.failures >= policy.threshold || !self.is_closed()) && self.trip(policy, now)
    }

    /// Begins the next open period unless one is running, so that concurrent failures count once. Returns whether it did.
    pub fn trip(&mut self, policy: &BreakerPolicy, now: T) -> bool {
        self.cancel_probe();
        let is_new = self.open_until(now).is_none();
        if is_new {
            self.open(policy, now);
        }
        is_new
    }

    /// Begins the next open period, even if one is running.
    pub fn open(&mut self, policy: &BreakerPolicy, now: T) {
        let is_reset =
            self.until.zip(policy.reset_after).is_some_and(|(end, after)| end + after <= now);
        self.openings = if is_reset { 1 } else { self.openings.saturating_add(1) };
        self.reopen(policy, now);
    }

    /// Begins the longest open period of the policy.
    pub fn open_longest(&mut self, policy: &BreakerPolicy, now: T) {
        self.openings = u32::MAX;
        self.reopen(policy, now);
    }

    /// Begins an open period without advancing the backoff.
    pub fn reopen(&mut self, policy: &BreakerPolicy, now: T) {
        self.state = State::Open;
        self.until = Some(now + policy.open_for.delay(self.openings.saturating_sub(1)));
    }

    /// Closes the breaker, and resets its backoff.
    pub fn reset(&mut self) {
        *self = Self::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const POLICY: BreakerPolicy = BreakerPolicy {
        threshold: 2,
        open_for: Backoff::new(at(1), at(8)),
        reset_after: Some(at(60)),
    };

    const fn at(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    /// Returns a breaker that is open from second 0 to second 1.
    fn tripped() -> Breaker<Duration> {
        let mut breaker = Breaker::default();
        assert!(breaker.trip(&POLICY, at(0)));
        breaker
    }

    #[test]
    fn consecutive_failures_open_the_breaker() {
        let mut breaker = Breaker::default();
        assert!(!breaker.record_failure(&POLICY, at(0)));
        breaker.record_success(at(0));
        assert!(!breaker.record_failure(&POLICY, at(0)) && breaker.is_closed());
        assert!(breaker.record_failure(&POLICY, at(0)));
        assert_eq!((breaker.open_until(at(0)), breaker.open_until(at(1))), (Some(at(1)), None));
    }

    #[test]
    fn requests_in_flight_neither_extend_nor_end_an_open_period() {
        let mut breaker = tripped();
        assert!(!breaker.record_failure(&POLICY, at(0)));
        breaker.record_success(at(0));
        assert_eq!(breaker.retry_at(), Some(at(1)));
    }

    #[test]
    fn one_probe_at_a_time_decides() {
        let mut breaker = tripped();
        assert!(breaker.begin_probe(at(1)) && !breaker.begin_probe(at(1)));
        assert_eq!((breaker.probing_since(), breaker.retry_at()), (Some(at(1)), None));
        breaker.cancel_probe();
        assert!(breaker.begin_probe(at(1)) && breaker.record_failure(&POLICY, at(1)));
        assert_eq!(breaker.retry_at(), Some(at(3)));
        assert!(breaker.begin_probe(at(2)));
        breaker.record_success(at(2));
        assert!(breaker.is_closed() && !breaker.begin_probe(at(2)));
    }

    #[test]
    fn the_backoff_resets_only_after_a_quiet_period() {
        for (now, until) in [(60, 62), (61, 62)] {
            let mut breaker = tripped();
            breaker.record_success(at(1));
            assert!(breaker.trip(&POLICY, at(now)));
            assert_eq!(breaker.retry_at(), Some(at(until)), "at second {now}");
        }
    }

    #[test]
    fn the_caller_can_advance_repeat_or_reset_the_backoff() {
        let mut breaker = tripped();
        breaker.open(&POLICY, at(0));
        assert_eq!(breaker.retry_at(), Some(at(2)));
        breaker.reopen(&POLICY, at(10));
        assert_eq!(breaker.retry_at(), Some(at(12)));
        breaker.open_longest(&POLICY, at(10));
        assert_eq!(breaker.retry_at(), Some(at(18)));
        breaker.reset();
        assert!(breaker.is_closed() && breaker.trip(&POLICY, at(10)));
        assert_eq!(breaker.retry_at(), Some(at(11)));
    }
}
