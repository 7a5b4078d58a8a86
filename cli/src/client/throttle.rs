//! Backoff for requests that the rate limit rejects.

use std::{sync::Once, time::Duration};

use crate::{failure::Failure, output::complain};

/// Total time that one request may spend waiting for the rate limit.
const MAX_TOTAL_WAIT: Duration = Duration::from_secs(300);

/// Shortest delay, so that parallel uploads do not spin.
const MIN_DELAY: Duration = Duration::from_millis(20);

/// Shortest delay that the user is notified of.
const MIN_DELAY_TO_NOTIFY_USER: Duration = Duration::from_secs(5);

/// The retries of one request. A rate-limited request has changed nothing, so any request can be retried.
#[derive(Debug, Default)]
pub(crate) struct RateLimitRetries {
    waited: Duration,
}

impl RateLimitRetries {
    /// Returns the delay before the retry; `None` for other failures, and once [`MAX_TOTAL_WAIT`] is used up.
    pub(crate) fn next_delay(&mut self, failure: &Failure) -> Option<Duration> {
        static NOTICE: Once = Once::new();
        let retry_after =
            failure.retry_after().filter(|_| failure.is_refused_for("RATE_LIMITED"))?;
        // With jitter, parallel requests take turns instead of the same one losing every time.
        let delay = retry_after.saturating_add(MIN_DELAY.mul_f64(rand::random_range(1.0..3.0)));
        self.waited = self.waited.saturating_add(delay);
        if self.waited > MAX_TOTAL_WAIT {
            return None;
        }
        if delay >= MIN_DELAY_TO_NOTIFY_USER {
            NOTICE.call_once(|| complain("the API key reached its rate limit; waiting to retry"));
        }
        Some(delay)
    }
}
