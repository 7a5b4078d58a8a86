//! A concurrency limit for the database lookups that unauthenticated clients can cause.

use std::time::Duration;

use tokio::{sync::Semaphore, time::timeout};
use wcdn_core::s3::error::{S3Code, S3Result};

/// Maximum number of running lookups. Each uses a connection of the database pool that all APIs share.
const MAX_RUNNING: usize = 2;

/// How long a lookup may wait for its turn.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs a few lookups at a time, and rejects those that do not fit in its queue.
pub(crate) struct LookupLimiter {
    /// One permit for each running or queued lookup.
    admitted: Semaphore,
    running: Semaphore,
}

impl LookupLimiter {
    /// Creates a limiter in which `max_queued` lookups can wait for their turn.
    pub(crate) fn new(max_queued: usize) -> Self {
        Self {
            admitted: Semaphore::new(MAX_RUNNING + max_queued),
            running: Semaphore::new(MAX_RUNNING),
        }
    }

    /// Runs `lookup` in its turn, or returns `SlowDown` without starting it.
    pub(crate) async fn run<T>(&self, lookup: impl Future<Output = S3Result<T>>) -> S3Result<T> {
        let busy =
            || S3Code::SlowDown.error("too many unsigned requests are in progress; retry later");
        let _admitted = self.admitted.try_acquire().map_err(|_| busy())?;
        let _running = timeout(QUEUE_TIMEOUT, self.running.acquire()).await.map_err(|_| busy())?;
        lookup.await
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;
    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn lookups_beyond_the_limit_wait_or_are_rejected() {
        let limiter = LookupLimiter::new(256);
        let capacity = MAX_RUNNING + 256;
        for (duration, completed) in
            [(QUEUE_TIMEOUT * 2, MAX_RUNNING), (Duration::from_millis(1), capacity)]
        {
            let start = Instant::now();
            let request = |_| async {
                let lookup = async {
                    sleep(duration).await;
                    Ok(())
                };
                (limiter.run(lookup).await.map_err(|error| error.code), start.elapsed())
            };
            let results = join_all((0..=capacity).map(request)).await;
            assert_eq!(results.iter().filter(|(result, _)| result.is_ok()).count(), completed);
            assert_eq!(results[capacity].0, Err(S3Code::SlowDown));
            assert!(results[capacity].1 < QUEUE_TIMEOUT);
        }
    }
}
