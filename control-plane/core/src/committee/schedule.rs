//! Refresh schedule for the committee.

use std::time::Duration;

use wcdn_proto::{Backoff, Jitter};

/// Backoff state: the number of consecutive reads that did not show the new epoch.
#[derive(Debug)]
pub(super) struct RefreshSchedule {
    /// Refresh interval within an epoch. Addresses and keys can change at any time.
    interval: Duration,
    failed_attempts: u32,
}

/// First delay after a failure or an overdue epoch change. It doubles with each attempt.
const INITIAL_BACKOFF: Duration = Duration::from_secs(1);

/// Maximum delay during an epoch change.
const MAX_EPOCH_CHANGE_BACKOFF: Duration = Duration::from_secs(60);

impl RefreshSchedule {
    pub(super) fn new(interval: Duration) -> Self {
        Self { interval, failed_attempts: 0 }
    }

    /// Returns the delay after a successful read. `ends_at_ms` is `None` during an epoch change.
    pub(super) fn after_success(&mut self, ends_at_ms: Option<u64>, now_ms: u64) -> Duration {
        let remaining_ms = ends_at_ms.map_or(0, |end| end.saturating_sub(now_ms));
        if remaining_ms == 0 {
            return self.next_backoff();
        }
        self.failed_attempts = 0;
        // No jitter on the epoch's end: an earlier read would find nothing new.
        Jitter::Tenth.apply(self.interval).min(Duration::from_millis(remaining_ms))
    }

    fn next_backoff(&mut self) -> Duration {
        let delay =
            backoff(self.interval.min(MAX_EPOCH_CHANGE_BACKOFF)).delay(self.failed_attempts);
        self.failed_attempts = self.failed_attempts.saturating_add(1);
        delay
    }
}

/// Returns the delays after failed reads, which grow to `max`.
pub(super) fn backoff(max: Duration) -> Backoff {
    Backoff::new(INITIAL_BACKOFF, max).with_jitter(Jitter::Tenth)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_about(found: Duration, seconds: u64) -> bool {
        let expected = Duration::from_secs(seconds);
        found >= expected.mul_f64(0.9) && found <= expected.mul_f64(1.1)
    }

    #[test]
    fn polls_hourly_and_frequently_around_the_epoch_change() {
        let mut schedule = RefreshSchedule::new(Duration::from_secs(3_600));
        assert!(is_about(schedule.after_success(Some(90_000_000), 0), 3_600));
        assert_eq!(schedule.after_success(Some(90_000), 30_000), Duration::from_secs(60));
        for seconds in [1, 2, 4, 8, 16, 32, 60, 60] {
            assert!(is_about(schedule.after_success(Some(90_000), 90_001), seconds));
        }
        assert!(is_about(schedule.after_success(None, 90_001), 60), "the change is under way");
        schedule.after_success(Some(180_000_000), 90_001);
        assert!(is_about(schedule.after_success(None, 0), 1));
    }

    #[test]
    fn failed_reads_back_off_to_the_interval() {
        let mut backoff = backoff(Duration::from_secs(3_600));
        for seconds in [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1_024, 2_048, 3_600, 3_600, 3_600] {
            assert!(is_about(backoff.next_delay(), seconds));
        }
    }
}
