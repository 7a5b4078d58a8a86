//! Gives today's defaults and encryption rule to vaults that an older control plane or a recovery has written.

use std::time::Duration;

use futures_util::FutureExt as _;
use wcdn_store::{Store, StoreError};

use crate::jobs::{Job, Jobs};

/// Interval between passes. Each reads the whole table of vaults.
const INTERVAL: Duration = Duration::from_secs(60);

/// Upgrades the vaults that need it. A control plane does this before it accepts or stores an upload.
///
/// # Errors
/// Database errors.
#[wcdn_boxed::boxed]
pub async fn run(store: &Store) -> Result<(), StoreError> {
    let vaults = store.upgrade_vaults().await?;
    if vaults > 0 {
        tracing::info!(vaults, "applied the current defaults to older vaults");
    }
    Ok(())
}

/// Adds the job that repeats [`run`], because older control planes keep writing until a rolling upgrade ends.
pub fn add_jobs(store: &Store, jobs: &Jobs) {
    let job = Job::new("upgrade-vaults", store.clone(), |store| run(store).boxed());
    jobs.add(job.every(INTERVAL).delayed());
}
