//! Retries for background jobs, which cannot proceed without the database.

use std::{future::pending, time::Duration};

use tokio::time::sleep;

use crate::{Store, StoreError};

const RETRY_DELAY: Duration = Duration::from_secs(1);

impl Store {
    /// Retries a database operation until it succeeds, and logs each failure with `what`. If another control plane has taken
    /// over the caller's job, this waits to be cancelled instead.
    pub async fn retry_forever<T, W>(&self, what: &'static str, work: impl Fn() -> W) -> T
    where
        W: Future<Output = Result<T, StoreError>> + Send,
    {
        loop {
            let error = match self.in_time(work()).await {
                Ok(value) => return value,
                Err(error) => error,
            };
            wait_after(what, error).await;
        }
    }
}

async fn wait_after(what: &'static str, error: StoreError) {
    if let StoreError::Superseded { .. } = error {
        return pending().await;
    }
    let error = &error as &(dyn std::error::Error + Send + Sync);
    tracing::warn!(what, error, "database operation of a background job failed; retrying");
    sleep(RETRY_DELAY).await;
}
