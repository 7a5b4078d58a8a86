//! Opening the database at startup, with retries.

use std::time::Duration;

use tokio_util::sync::CancellationToken;
use wcdn_store::{Location, Store, StoreError};

/// Opens the store. Retries while the database server is unreachable, as when all hosts boot after a power cut.
/// Configuration errors are returned immediately.
pub(super) async fn open_with_retry(
    location: &Location,
    shutdown: &CancellationToken,
) -> Result<Store, StoreError> {
    const RETRY_INTERVAL: Duration = Duration::from_secs(1);
    let mut has_warned = false;
    loop {
        let error = match Store::open(location).await {
            Err(error) if location.is_shared() && error.is_absence() => error,
            opened => return opened,
        };
        if !std::mem::replace(&mut has_warned, true) {
            tracing::warn!(
                store = %location, error = &error as &dyn std::error::Error,
                "the database is unavailable; waiting for it"
            );
        }
        if shutdown.run_until_cancelled(tokio::time::sleep(RETRY_INTERVAL)).await.is_none() {
            return Err(error);
        }
    }
}
