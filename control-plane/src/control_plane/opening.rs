//! The store is opened once it is there.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::store::{Location, Store, StoreError};

/// Opens the store. A server that is away, as after a power cut in which all begins at once, is waited for; what is
/// wrong with the configuration is told at once.
pub(super) async fn opened(
    location: &Location,
    shutdown: &CancellationToken,
) -> Result<Store, StoreError> {
    const PAUSE: Duration = Duration::from_secs(1);
    let mut is_told = false;
    loop {
        let error = match Store::open(location).await {
            Err(error) if location.is_shared() && error.is_absence() => error,
            opened => return opened,
        };
        if !std::mem::replace(&mut is_told, true) {
            tracing::warn!(
                store = %location, error = &error as &dyn std::error::Error,
                "the database is unavailable; waiting for it"
            );
        }
        if shutdown.run_until_cancelled(tokio::time::sleep(PAUSE)).await.is_none() {
            return Err(error);
        }
    }
}
