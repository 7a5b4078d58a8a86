//! The outcome of a case, and the timeouts and retries that cases share.

use std::{error::Error, time::Duration};

use tokio::time::{Instant, sleep_until, timeout};
use wcdn_probe::ProbeFailure;
use wcdn_proto::Backoff;

/// A description of what a passed case saw, or the reason that it did not pass.
pub(crate) type CaseResult<T = String> = Result<T, Stop>;

/// The reason that a case did not pass.
#[derive(Debug, Clone)]
pub(crate) enum Stop {
    /// The assumption does not hold. The text describes what arrived instead.
    Failed(String),
    /// The assumption was not checked. The text says why.
    Skipped(String),
}

/// Timeout of a request that has no large body.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(10));

impl Stop {
    /// Skips a case because the case `name` did not pass.
    pub(super) fn needs(name: &str) -> Self {
        Self::Skipped(format!("needs {name} to pass"))
    }
}

impl<E: Error> From<E> for Stop {
    fn from(error: E) -> Self {
        Self::Failed(ProbeFailure::from_error(&error).to_string())
    }
}

/// Fails with `received` unless `holds`.
pub(super) fn ensure(holds: bool, received: impl FnOnce() -> String) -> CaseResult<()> {
    if holds { Ok(()) } else { Err(Stop::Failed(received())) }
}

/// Runs a request with a time limit.
pub(super) async fn within<T, E: Into<Stop>>(
    limit: Duration,
    request: impl Future<Output = Result<T, E>>,
) -> CaseResult<T> {
    match timeout(limit, Box::pin(request)).await {
        Ok(result) => result.map_err(Into::into),
        Err(_) => Err(ProbeFailure::timed_out(limit).into()),
    }
}

/// Repeats a failing check until `deadline`, because a purchase takes time to reach every service. Runs it at least once.
pub(super) async fn until<T>(
    deadline: Instant,
    check: impl AsyncFn() -> CaseResult<T>,
) -> CaseResult<T> {
    let mut delays = RETRY_DELAYS;
    loop {
        match Box::pin(check()).await {
            Err(Stop::Failed(_)) if Instant::now() < deadline => {
                sleep_until(deadline.min(Instant::now() + delays.next_delay())).await;
            }
            result => return result,
        }
    }
}
