//! The Prometheus metric of files that expired although their vault renews.

use std::time::Duration;

use prometheus_client::{metrics::gauge::Gauge, registry::Registry};
use tokio::time::sleep;
use wcdn_store::Store;

use crate::jobs::Jobs;

const READ_INTERVAL: Duration = Duration::from_secs(30);

/// Exports the number of unacknowledged losses. Every control plane does, so that a change of leader resolves no alert.
pub fn export_expiry_losses(store: Store, registry: &mut Registry, jobs: &Jobs) {
    let gauge: Gauge = Gauge::default();
    let help =
        "Files that expired although their vault renews, until an operator acknowledges them";
    registry.register("storing_renewing_files_expired", help, gauge.clone());
    jobs.spawn(async move {
        loop {
            match store.in_time(store.expiry_losses()).await {
                Ok(losses) => {
                    let files: u64 = losses.iter().map(|loss| loss.files).sum();
                    gauge.set(i64::try_from(files).unwrap_or(i64::MAX));
                }
                Err(error) => tracing::warn!(%error, "cannot count the expired files; retrying"),
            }
            sleep(READ_INTERVAL).await;
        }
    });
}
