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
    /// When the bytes admitted so far will be paid off.
    repaid_at: Mutex<Instant>,
    sent: Counter,
}

/// The burst, as time at the full rate.
const BURST: Duration = Duration::from_secs(10);

impl EgressLimit {
    pub(crate) fn new(bytes_per_second: u64, sent: Counter) -> Self {
        Self { bytes_per_second, repaid_at: Mutex::new(Instant::now()), sent }
    }

    /// Fails like [`Self::take`], but takes nothing.
    pub(super) fn check(&self) -> Result<(), Duration> {
        self.take(0)
    }

    /// Admits and counts a body.
    ///
    /// # Errors
    /// The time until bodies are admitted again.
    pub(super) fn take(&self, bytes: u64) -> Result<(), Duration> {
        let mut repaid_at = self.repaid_at.lock();
        let now = Instant::now();
        let debt = repaid_at.saturating_duration_since(now);
        if debt > BURST {
            return Err(debt - BURST);
        }
        let cost = bytes.saturating_mul(1_000_000).div_ceil(self.bytes_per_second);
        *repaid_at = now + debt + Duration::from_micros(cost);
        self.sent.inc_by(bytes);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_body_beyond_the_burst_is_repaid_before_the_next_is_admitted() {
        let limit = EgressLimit::new(1_000, Counter::default());
        assert_eq!(limit.take(9_000), Ok(()));
        assert_eq!(limit.take(21_000), Ok(()));
        assert_eq!(limit.take(1), Err(Duration::from_secs(20)));
        tokio::time::advance(Duration::from_secs(20)).await;
        assert_eq!(limit.take(1), Ok(()));
        assert_eq!(limit.sent.get(), 30_001);
    }
}
