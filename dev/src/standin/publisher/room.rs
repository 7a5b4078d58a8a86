//! A publisher's concurrency limit: a fixed number of active requests and an equally long queue.

use axum::response::Response;
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::standin::answer::too_many;

/// The concurrency limiter of one route.
#[derive(Debug)]
pub(super) struct Room {
    all: Semaphore,
    working: Semaphore,
}

/// The permits that an active request holds.
pub(super) type Place<'a> = [SemaphorePermit<'a>; 2];

/// Limits on active and queued requests.
const WORKING: usize = 8;
const WAITING: usize = 8;

impl Default for Room {
    fn default() -> Self {
        Self { all: Semaphore::new(WORKING + WAITING), working: Semaphore::new(WORKING) }
    }
}

impl Room {
    /// Waits until the request may run.
    ///
    /// # Errors
    /// Returns the overload response if the queue is full.
    pub(super) async fn enter(&self) -> Result<Place<'_>, Response> {
        let place = self.all.try_acquire().map_err(|_| too_many("publisher"))?;
        let turn = self.working.acquire().await.expect("nobody closes the room");
        Ok([place, turn])
    }
}
