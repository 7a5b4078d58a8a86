//! Refresh schedule for the committee.

use std::time::Duration;

/// Backoff state: the number of consecutive reads that failed or did not show the new epoch.
#[derive(Debug, Default)]
pub(super) struct RefreshSchedule {
    failed_attempts: u32,
}

/// Refresh interval within an epoch. Addresses and keys can change at any time.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3_600);

/// First delay after a failure or an overdue epoch change. It doubles with each attempt.
const INITIAL_BACKOFF: Duration = Duration::from_secs(1);

/// Maximum delay during an epoch change.
const MAX_EPOCH_CHANGE_BACKOFF: Duration = Duration::from_secs(60);

/// Random fraction added to or subtracted from delays, so that control planes do not poll together.
const JITTER_FRACTION: f64 = 0.1;

impl RefreshSchedule {
    /// Returns the delay after a successful read. `ends_at_ms` is `None` during an epoch change.
    pub(super) fn after_success(&mut self, ends_at_ms: Option<u64>, now_ms: u64) -> Duration {
        let remaining_ms = ends_at_ms.map_or(0, |end| end.saturating_sub(now_ms));
        if remaining_ms == 0 {
            return jittered(self.next_backoff().min(MAX_EPOCH_CHANGE_BACKOFF));
        }
        self.failed_attempts = 0;
        // No jitter on the epoch's end: an earlier read would find nothing new.
        jittered(REFRESH_INTERVAL).min(Duration::from_millis(remaining_ms))
    }

    /// Returns the delay after a failed read.
    pub(super) fn after_failure(&mut self) -> Duration {
        jittered(self.next_backoff().min(REFRESH_INTERVAL))
    }

    fn next_backoff(&mut self) -> Duration {
        let delay = INITIAL_BACKOFF * (1 << self.failed_attempts);
        self.failed_attempts = (self.failed_attempts + 1).min(12);
        delay
    }
}

fn jittered(delay: Duration) -> Duration {
    delay.mul_f64(rand::random_range(1.0 - JITTER_FRACTION..1.0 + JITTER_FRACTION))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_about(found: Duration, seconds: u64) -> bool {
        let expected = Duration::from_secs(seconds);
        found >= expected.mul_f64(1.0 - JITTER_FRACTION)
            && found <= expected.mul_f64(1.0 + JITTER_FRACTION)
    }

    #[test]
    fn it_is_read_hourly_and_when_the_epoch_ends_and_often_until_the_next_has_begun() {
        let mut schedule = RefreshSchedule::default();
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
    fn failures_make_it_less_and_less_frequent_until_it_is_read() {
        let mut schedule = RefreshSchedule::default();
        for seconds in [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1_024, 2_048, 3_600, 3_600, 3_600] {
            assert!(is_about(schedule.after_failure(), seconds));
        }
        schedule.after_success(Some(90_000), 0);
        assert!(is_about(schedule.after_failure(), 1));
    }
}
