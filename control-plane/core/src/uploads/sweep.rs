//! Periodic cleanup of abandoned uploads.

use std::time::Duration;

use tokio::time::{MissedTickBehavior, interval};
use wcdn_store::now_ms;

use super::{UploadPipeline, spool::SpoolError};

/// Interval between sweeps.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);

/// Grace period for unreferenced spool data. It may still be in use: content being renewed stays in the spool for as
/// long as publishers reject it.
const ORPHAN_GRACE_MS: u64 = 24 * 3_600 * 1_000;

impl UploadPipeline {
    /// Sweeps periodically. Every control plane sweeps all uploads; no other depends on what one deletes.
    pub(super) async fn run_sweep_loop(self) {
        let mut ticks = interval(SWEEP_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            if let Err(error) = self.sweep_once(now_ms()).await {
                tracing::warn!(
                    error = &error as &dyn std::error::Error,
                    "cannot clean up abandoned uploads; will retry"
                );
            }
        }
    }

    async fn sweep_once(&self, now_ms: u64) -> Result<(), SpoolError> {
        let (store, spool) = (&self.0.store, &self.0.spool);
        while store.expire_upload_urls(now_ms).await? > 0 {}
        loop {
            let expired = store.expire_uploads(now_ms).await?;
            for name in expired.iter().filter(|name| !name.is_empty()) {
                spool.remove(name).await?;
            }
            if expired.is_empty() {
                break;
            }
        }
        self.expire_multipart_uploads().await?;
        let replaced = store.release_retained_uploads().await?;
        spool.release(&replaced).await?;
        // The control plane that released an entry may have stopped.
        spool.remove_expired(now_ms).await?;
        store.delete_expired_spool_leases(now_ms).await?;
        spool.remove_orphans(now_ms.saturating_sub(ORPHAN_GRACE_MS)).await
    }
}
