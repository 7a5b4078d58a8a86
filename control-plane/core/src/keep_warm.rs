//! Vaults and sites that edges keep on disk: background updates of the warm set, and its status.

pub mod ops;
pub(crate) mod status;

use std::time::Duration;

use tokio::time::{sleep, timeout};
use wcdn_store::{Store, StoreError, now_ms};

use crate::log::Log;

/// Minimum interval between checks for work, so that a busy log causes few queries.
const MIN_INTERVAL: Duration = Duration::from_millis(200);

/// Interval between checks while the log is idle. They resume work that failed or that another control plane left.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);

/// Applies changed settings, deploys and allowances to the warm set, until the future is dropped.
#[wcdn_boxed::boxed]
pub async fn maintain(store: Store, log: Log) {
    let mut heads = log.heads();
    let mut is_failing = false;
    loop {
        let result = run_due_steps(&store, &log).await;
        if let Err(error) = &result
            && !is_failing
        {
            let error = error as &dyn std::error::Error;
            tracing::warn!(error, "cannot update the set of warm files; retrying");
        }
        is_failing = result.is_err();
        sleep(MIN_INTERVAL).await;
        if let Ok(Err(_closed)) = timeout(IDLE_INTERVAL, heads.changed()).await {
            return;
        }
    }
}

async fn run_due_steps(store: &Store, log: &Log) -> Result<(), StoreError> {
    while store.in_time(store.has_warm_work(now_ms())).await? {
        log.paced(store.run_warm_step(now_ms())).await?;
    }
    Ok(())
}
