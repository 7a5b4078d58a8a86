//! Exponential backoff and jitter.

use std::time::Duration;

/// An exponential backoff schedule: a first delay that grows with each retry, up to a maximum.
///
/// Use [`delay`](Self::delay) if you already count the failures. In a retry loop, call [`next_delay`](Self::next_delay) on a
/// copy of the schedule, and assign the original again to reset it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Backoff {
    first: Duration,
    max: Duration,
    factor: u32,
    jitter: Option<Jitter>,
    retries: u32,
}

/// A random variation of a delay, so that clients that failed together do not retry together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Jitter {
    /// From 50% to 100% of the delay.
    Half,
    /// From 90% to 110% of the delay.
    Tenth,
}

impl Backoff {
    /// Creates a schedule that doubles from `first` to `max`, without jitter.
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self { first, max, factor: 2, jitter: None, retries: 0 }
    }

    /// Multiplies the delay by `factor` with each retry, instead of doubling it.
    pub const fn with_factor(self, factor: u32) -> Self {
        Self { factor, ..self }
    }

    /// Adds jitter. It applies after the maximum, so the longest delays vary too.
    pub const fn with_jitter(self, jitter: Jitter) -> Self {
        Self { jitter: Some(jitter), ..self }
    }

    /// Returns the delay after `retries` earlier retries. Zero gives the first delay.
    pub fn delay(&self, retries: u32) -> Duration {
        let delay = self.first.saturating_mul(self.factor.saturating_pow(retries)).min(self.max);
        self.jitter.map_or(delay, |jitter| jitter.apply(delay))
    }

    /// Returns the next delay, and advances the schedule.
    pub fn next_delay(&mut self) -> Duration {
        let delay = self.delay(self.retries);
        self.retries = self.retries.saturating_add(1);
        delay
    }
}

impl Jitter {
    /// Varies `delay` at random.
    pub fn apply(self, delay: Duration) -> Duration {
        self.scale(delay, rand::random())
    }

    /// Varies `delay` by the caller's random `sample`, from 0 (shortest) to 1 (longest).
    pub fn scale(self, delay: Duration, sample: f64) -> Duration {
        let factor = match self {
            Self::Half => 0.5 + 0.5 * sample,
            Self::Tenth => 0.9 + 0.2 * sample,
        };
        Duration::try_from_secs_f64(delay.as_secs_f64() * factor).unwrap_or(delay)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(10));

    #[test]
    fn delays_grow_up_to_the_maximum() {
        let seconds = |backoff: Backoff| [0, 1, 2, 4, u32::MAX].map(|n| backoff.delay(n).as_secs());
        assert_eq!(seconds(BACKOFF), [1, 2, 4, 10, 10]);
        assert_eq!(seconds(BACKOFF.with_factor(3)), [1, 3, 9, 10, 10]);
    }

    #[test]
    fn next_delay_advances_the_schedule() {
        let mut backoff = BACKOFF;
        assert_eq!([(); 6].map(|()| backoff.next_delay().as_secs()), [1, 2, 4, 8, 10, 10]);
    }

    #[test]
    fn jitter_covers_its_range() {
        let range = |jitter: Jitter| {
            [0.0, 1.0].map(|sample| jitter.scale(Duration::from_secs(10), sample).as_millis())
        };
        assert_eq!(range(Jitter::Half), [5_000, 10_000]);
        assert_eq!(range(Jitter::Tenth), [9_000, 11_000]);
    }

    #[test]
    fn the_longest_delay_has_jitter_too() {
        let backoff = BACKOFF.with_jitter(Jitter::Half);
        let delays = [(); 20].map(|()| backoff.delay(9));
        assert!(delays.iter().all(|delay| (5..=10).contains(&delay.as_secs())), "{delays:?}");
        assert!(delays.iter().any(|delay| *delay != delays[0]));
    }

    proptest! {
        #[test]
        fn no_schedule_overflows(first: Duration, max: Duration, factor: u32, retries: u32) {
            let backoff = Backoff::new(first, max).with_factor(factor);
            prop_assert!(backoff.delay(retries) <= max);
            backoff.with_jitter(Jitter::Tenth).delay(retries);
        }
    }
}
