//! Outlier detection: how an origin has behaved lately, and for how long that counts.

use std::time::Duration;

use tokio::time::Instant;
use wcdn_types::{Backoff, Breaker, BreakerPolicy};

/// The record of one origin: pure, driven by whoever asks it.
///
/// ```text
///            outage, 3 faults in a row, more than half of the recent answers faults, a lie
///   Passing ─────────────────────────────────────────────────────────────▶ Ejected
///      ▲                                                                    │    ▲
///      │ answer                        the time-out ends, somebody asks     ▼    │ fault: twice as long
///      └──────────────────────────────────────────────────────────────── Probing
/// ```
///
/// Where there is nobody better, it may be asked before its time-out ends. That is a probe too,
/// unless it had lied; failing then does not make the time-out longer. A busy origin (429, 503) is backed off from,
/// which is counted apart: it is no fault.
#[derive(Debug, Default)]
pub struct Health {
    breaker: Breaker<Instant>,
    /// Whether the last ejection was for serving wrong bytes, which rules out an early probe.
    lied: bool,
    recent: Recent,
    backoffs: u32,
    backoff: Option<Instant>,
    /// Whether it said itself when to come back.
    is_told: bool,
    /// The smallest blob it refused as too large, and until when that is remembered.
    refused: Option<(u64, Instant)>,
}

/// Whether an origin should be asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Availability {
    /// As any other.
    Passing,
    /// After the others: it has no room for us until then.
    BackingOff(Instant),
    /// After the others: it failed. Where a probe is under way, the end lies in the past.
    Ejected(Instant),
}

/// What a request says about the origin that was asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// It answered as an origin should, if only that there is no such blob.
    Answered,
    /// It has no room for us, and may have said when to come back.
    Busy(Option<Duration>),
    /// It answered wrongly; that happens.
    Fault,
    /// It cannot be reached, or keeps us waiting: the next request would fare alike.
    Outage,
    /// Its bytes are not the blob.
    Lie,
}

/// The policy for ejections. Three consecutive faults eject an origin.
const EJECTION: BreakerPolicy = BreakerPolicy {
    threshold: 3,
    open_for: Backoff::new(Duration::from_secs(1), LONGEST_EJECTION),
    reset_after: Some(LONGEST_EJECTION),
};

/// The longest ejection, and that for a lie, which is no accident of load.
pub const LONGEST_EJECTION: Duration = Duration::from_secs(60);

/// Backoff from a busy origin, unless its `Retry-After` is longer.
const BUSY_BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(30));

/// The longest `Retry-After` that is honoured.
const LONGEST_RETRY_AFTER: Duration = Duration::from_secs(300);

/// How long it is remembered that a blob was too large: operators change their limits.
const REFUSAL_TTL: Duration = Duration::from_secs(600);

impl Health {
    /// Whether it should be asked now. Where its time-out has ended it passes, until somebody
    /// [`admit`](Self::admit)s the request that tries it.
    pub fn availability(&self, now: Instant) -> Availability {
        if let Some(end) = self.breaker.open_until(now).or(self.breaker.probing_since()) {
            return Availability::Ejected(end);
        }
        match self.backoff.filter(|end| now < *end) {
            Some(end) => Availability::BackingOff(end),
            None => Availability::Passing,
        }
    }

    /// For how long it must not be asked, whatever the need: it said so itself.
    pub fn told_to_wait(&self, now: Instant) -> Option<Duration> {
        self.backoff.filter(|end| self.is_told && now < *end).map(|end| end - now)
    }

    /// Whether one request is trying if it is well again; others are to wait for that.
    pub fn is_probed(&self) -> bool {
        self.breaker.probing_since().is_some()
    }

    /// Begins a request; `true` if it is the one that tries whether the origin is well again.
    pub fn admit(&mut self, now: Instant) -> bool {
        let is_barred = self.lied && self.breaker.open_until(now).is_some();
        !is_barred && self.breaker.begin_probe(now)
    }

    /// The request that was to try it ended. Without a verdict the next one may try.
    pub fn probe_ended(&mut self, _now: Instant) {
        self.breaker.cancel_probe();
    }

    /// Notes what came of a request.
    pub fn note(&mut self, verdict: Verdict, now: Instant) {
        match verdict {
            Verdict::Answered => {
                self.backoffs = 0;
                self.answered(now);
            }
            Verdict::Busy(retry_after) => {
                self.answered(now);
                self.back_off(now, retry_after);
            }
            Verdict::Fault => {
                self.recent.add(1.0);
                self.failed(self.recent.is_bad(), now);
            }
            Verdict::Outage => self.failed(true, now),
            Verdict::Lie => {
                self.breaker.open_longest(&EJECTION, now);
                (self.lied, self.recent) = (true, Recent::default());
            }
        }
    }

    /// Notes that it began to serve a blob of this length.
    pub fn serves(&mut self, length: u64) {
        self.refused = self.refused.filter(|(least, _)| length < *least);
    }

    /// Notes that it refused a blob of this length as too large.
    pub fn refused(&mut self, length: u64, now: Instant) {
        let least = self.refused_from(now).map_or(length, |least| least.min(length));
        self.refused = Some((least, now + REFUSAL_TTL));
    }

    /// The length from which on it refuses blobs, as far as is known.
    pub fn refused_from(&self, now: Instant) -> Option<u64> {
        self.refused.filter(|(_, end)| now < *end).map(|(least, _)| least)
    }

    /// Faults in a row.
    pub fn strikes(&self) -> u32 {
        self.breaker.failures()
    }

    /// Whether it is ejected, or was and has not proved to be well since.
    pub fn is_ejected(&self) -> bool {
        !self.breaker.is_closed()
    }

    fn answered(&mut self, now: Instant) {
        self.recent.add(0.0);
        self.breaker.record_success(now);
    }

    /// Records a failure. A severe one ejects the origin without waiting for the threshold.
    fn failed(&mut self, is_severe: bool, now: Instant) {
        if self.breaker.record_failure(&EJECTION, now)
            || (is_severe && self.breaker.trip(&EJECTION, now))
        {
            (self.lied, self.recent) = (false, Recent::default());
        }
    }

    fn back_off(&mut self, now: Instant, retry_after: Option<Duration>) {
        let asked = retry_after.unwrap_or_default().min(LONGEST_RETRY_AFTER);
        let end = now + BUSY_BACKOFF.delay(self.backoffs).max(asked);
        // Requests that ran side by side are told the same once.
        if self.backoff.is_none_or(|running| running <= now) {
            self.backoffs = self.backoffs.saturating_add(1);
        }
        self.is_told = retry_after.is_some() || self.told_to_wait(now).is_some();
        self.backoff = Some(self.backoff.map_or(end, |running| running.max(end)));
    }
}

/// The share of faults among the last answers, about fifty of them: each one fades by a fiftieth
/// with every further one.
#[derive(Debug, Default)]
struct Recent {
    /// Answers in all, not faded.
    seen: u32,
    answers: f64,
    faults: f64,
}

/// What an answer keeps of its weight when the next one comes.
const FADE: f64 = 1.0 - 1.0 / 50.0;

/// Answers below which their share says nothing.
const LEAST_ANSWERS: u32 = 10;

impl Recent {
    fn add(&mut self, fault: f64) {
        self.seen = self.seen.saturating_add(1);
        self.answers = self.answers * FADE + 1.0;
        self.faults = self.faults * FADE + fault;
    }

    fn is_bad(&self) -> bool {
        self.seen >= LEAST_ANSWERS && self.faults > self.answers / 2.0
    }
}

#[cfg(test)]
mod tests;
