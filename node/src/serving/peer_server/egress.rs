//! The rate limit on bytes sent to other regions.
//!
//! A response is admitted whole and sent at full speed. Slowing it down would delay a viewer whom an aggregator can serve.

use std::time::Duration;

use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use tokio::time::Instant;

/// A token bucket that can go into debt, so that a body may be larger than the burst.
#[derive(Debug)]
pub(crate) struct EgressLimit {
    bytes_per_second: u64,
    state: Mutex<State>,
    sent: Counter,
}

#[derive(Debug)]
struct State {
    /// When the bytes admitted so far will be paid off.
    repaid_at: Instant,
    /// The cost of recent offers to background fetches, which request the bodies a moment later.
    offered: Duration,
    last_offer_at: Instant,
}

/// The burst, as time at the full rate.
const BURST: Duration = Duration::from_secs(10);

/// The part of the burst that background fetches may use. The rest is for viewers.
const BACKGROUND_BURST: Duration = Duration::from_secs(5);

/// How long offers count after the last one. By then, their bodies were admitted or are not wanted.
const OFFER_TTL: Duration = Duration::from_secs(2);

impl EgressLimit {
    pub(crate) fn new(bytes_per_second: u64, sent: Counter) -> Self {
        let now = Instant::now();
        let state = State { repaid_at: now, offered: Duration::ZERO, last_offer_at: now };
        Self { bytes_per_second, state: Mutex::new(state), sent }
    }

    /// Returns whether [`Self::take`] would admit a body now.
    pub(super) fn has_capacity(&self) -> bool {
        self.take(0)
    }

    /// Admits and counts a body, unless the burst is used up.
    pub(super) fn take(&self, bytes: u64) -> bool {
        let mut state = self.state.lock();
        let now = Instant::now();
        let debt = state.repaid_at.saturating_duration_since(now);
        if debt > BURST {
            return false;
        }
        state.repaid_at = now + debt + self.cost(bytes);
        self.sent.inc_by(bytes);
        true
    }

    /// Returns whether a background fetch may request a body now. Offers add up, because otherwise all waiting fetches
    /// would start at once, and most would be rejected.
    pub(super) fn offer(&self, bytes: u64) -> bool {
        let mut state = self.state.lock();
        let now = Instant::now();
        if now >= state.last_offer_at + OFFER_TTL {
            state.offered = Duration::ZERO;
        }
        if state.repaid_at.saturating_duration_since(now) + state.offered > BACKGROUND_BURST {
            return false;
        }
        state.offered += self.cost(bytes);
        state.last_offer_at = now;
        true
    }

    fn cost(&self, bytes: u64) -> Duration {
        Duration::from_micros(bytes.saturating_mul(1_000_000).div_ceil(self.bytes_per_second))
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_body_beyond_the_burst_is_repaid_before_the_next_is_admitted() {
        let limit = EgressLimit::new(1_000, Counter::default());
        assert!(limit.take(9_000));
        assert!(limit.take(21_000));
        advance(Duration::from_millis(19_999)).await;
        assert!(!limit.take(1));
        advance(Duration::from_millis(1)).await;
        assert!(limit.take(1));
        assert_eq!(limit.sent.get(), 30_001);
    }

    #[tokio::test(start_paused = true)]
    async fn background_fetches_use_the_rate_and_leave_capacity_for_viewers() {
        let limit = EgressLimit::new(1_000, Counter::default());
        for _ in 0..100 {
            let offers = (0..50).filter(|_| limit.offer(2_000)).count();
            assert!((0..offers).all(|_| limit.take(2_000)));
            assert!(limit.has_capacity());
            advance(Duration::from_secs(1)).await;
        }
        assert!((100_000..=110_000).contains(&limit.sent.get()));
    }
}
