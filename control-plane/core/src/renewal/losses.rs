//! The Prometheus metric of files that expired although their vault renews.

use std::time::Duration;

use futures_util::FutureExt as _;
use prometheus_client::{metrics::gauge::Gauge, registry::Registry};
use wcdn_store::{Store, StoreError};

use crate::jobs::{Job, Jobs};

const READ_INTERVAL: Duration = Duration::from_secs(30);

/// Exports the number of unacknowledged losses. Every control plane does, so that a change of leader resolves no alert.
pub fn export_expiry_losses(store: Store, registry: &mut Registry, jobs: &Jobs) {
    let gauge: Gauge = Gauge::default();
    let help =
        "Files that expired although their vault renews, until an operator acknowledges them";
    registry.register("storing_renewing_files_expired", help, gauge.clone());
    let job = Job::new("count-expired-files", (store, gauge), |(store, gauge)| {
        count_losses(store, gauge).boxed()
    });
    jobs.add(job.every(READ_INTERVAL));
}

async fn count_losses(store: &Store, gauge: &Gauge) -> Result<(), StoreError> {
    let losses = store.in_time(store.expiry_losses()).await?;
    let files: u64 = losses.iter().map(|loss| loss.files).sum();
    gauge.set(i64::try_from(files).unwrap_or(i64::MAX));
    Ok(())
}
