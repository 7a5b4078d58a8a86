//! A publisher's concurrency limit: a fixed number of active requests and an equally long queue.

use axum::response::Response;
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::standin::answer::too_many;

/// The concurrency limiter of one route.
#[derive(Debug)]
pub(super) struct ConcurrencyLimiter {
    admitted: Semaphore,
    active: Semaphore,
}

/// The permits that an active request holds.
pub(super) type RequestPermits<'a> = [SemaphorePermit<'a>; 2];

/// Limits on active and queued requests.
const MAX_ACTIVE_REQUESTS: usize = 8;
const MAX_QUEUED_REQUESTS: usize = 8;

impl Default for ConcurrencyLimiter {
    fn default() -> Self {
        Self {
            admitted: Semaphore::new(MAX_ACTIVE_REQUESTS + MAX_QUEUED_REQUESTS),
            active: Semaphore::new(MAX_ACTIVE_REQUESTS),
        }
    }
}

impl ConcurrencyLimiter {
    /// Waits until the request may run.
    ///
    /// # Errors
    /// Returns the overload response if the queue is full.
    pub(super) async fn acquire(&self) -> Result<RequestPermits<'_>, Response> {
        let admission = self.admitted.try_acquire().map_err(|_| too_many("publisher"))?;
        let permit = self.active.acquire().await.expect("nobody closes the room");
        Ok([admission, permit])
    }
}
