//! Measured latency of storage nodes, and the timeouts derived from it.

use std::time::Duration;

/// A moving average of the duration of metadata requests, including connection setup where one was needed.
///
/// Only metadata requests are sampled, because all their responses have the same size.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LatencyEstimator(Option<Duration>);

/// Latency that is assumed before the first sample.
const INITIAL_LATENCY: Duration = Duration::from_millis(400);

/// Bounds of the hedging delay.
const MIN_HEDGE_DELAY: Duration = Duration::from_millis(300);
const MAX_HEDGE_DELAY: Duration = Duration::from_millis(1_500);

/// Bounds of the timeout. The maximum is what Walrus's own client allows for reading a sliver.
const MIN_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_TIMEOUT: Duration = Duration::from_secs(10);

/// Transfer time per byte on the slowest connection that is tolerated (1 MB/s).
const TIMEOUT_PER_BYTE: Duration = Duration::from_micros(1);

/// Transfer time per byte that is normal (10 MB/s).
const EXPECTED_TRANSFER_TIME_PER_BYTE: Duration = Duration::from_nanos(100);

impl LatencyEstimator {
    pub(super) fn record(&mut self, sample: Duration) {
        self.0 = Some(self.0.map_or(sample, |average| (average * 7 + sample) / 8));
    }

    /// Returns the delay before a metadata request is also sent to another node.
    pub(super) fn hedge_delay(self) -> Duration {
        (self.average() * 2).clamp(MIN_HEDGE_DELAY, MAX_HEDGE_DELAY)
    }

    /// Returns how long a healthy node may need for `bytes`, after which a costlier fallback is worth starting.
    ///
    /// This is four times the average, because a request on a new connection takes three round trips and the samples
    /// may all have taken one.
    pub(super) fn overdue_after(self, bytes: usize) -> Duration {
        self.hedge_delay() * 2 + transfer_time(EXPECTED_TRANSFER_TIME_PER_BYTE, bytes)
    }

    /// Returns the time after which a request for `bytes` counts as a failure of the node.
    pub(super) fn timeout(self, bytes: usize) -> Duration {
        (self.average() * 8).clamp(MIN_TIMEOUT, MAX_TIMEOUT)
            + transfer_time(TIMEOUT_PER_BYTE, bytes)
    }

    fn average(self) -> Duration {
        self.0.unwrap_or(INITIAL_LATENCY)
    }
}

fn transfer_time(per_byte: Duration, bytes: usize) -> Duration {
    per_byte * u32::try_from(bytes).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the hedging delay, the overdue time and the timeout in milliseconds.
    fn limits(samples_ms: &[u64]) -> [u128; 3] {
        let mut latency = LatencyEstimator::default();
        samples_ms.iter().for_each(|ms| latency.record(Duration::from_millis(*ms)));
        [latency.hedge_delay(), latency.overdue_after(0), latency.timeout(0)]
            .map(|it| it.as_millis())
    }

    #[test]
    fn limits_follow_the_measured_latency_within_their_bounds() {
        assert_eq!(limits(&[]), [800, 1_600, 3_200]);
        assert_eq!(limits(&[1]), [300, 600, 3_000]);
        assert_eq!(limits(&[200]), [400, 800, 3_000], "a new connection takes 600 ms");
        assert_eq!(limits(&[600]), [1_200, 2_400, 4_800]);
        assert_eq!(limits(&[2_500]), [1_500, 3_000, 10_000]);
        assert_eq!(limits(&[200, 1_000]), [600, 1_200, 3_000], "one outlier has little weight");
    }

    #[test]
    fn larger_responses_get_more_time() {
        let latency = LatencyEstimator::default();
        assert_eq!(latency.timeout(2_000_000) - latency.timeout(0), Duration::from_secs(2));
    }
}
