//! Periodic cleanup of abandoned uploads.

use std::time::Duration;

use futures_util::FutureExt as _;
use wcdn_store::now_ms;

use super::{UploadPipeline, UploadPipelineInner, spool::SpoolError};
use crate::jobs::{Job, Jobs, record_item};

/// Interval between sweeps.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);

/// Grace period for unreferenced spool data. It may still be in use: content being renewed stays in the spool for as
/// long as publishers reject it.
const ORPHAN_GRACE_MS: u64 = 24 * 3_600 * 1_000;

impl UploadPipeline {
    /// Adds the cleanup jobs. Every control plane sweeps all uploads; no other depends on what one deletes.
    pub fn add_jobs(&self, jobs: &Jobs) {
        let sweep = Job::new("sweep-uploads", self.clone(), |it| it.sweep(now_ms()).boxed());
        jobs.add(sweep.every(SWEEP_INTERVAL));
        self.0.spool.add_lease_expiry(jobs);
    }

    /// Runs each cleanup, even if an earlier one fails.
    async fn sweep(&self, now_ms: u64) {
        let UploadPipelineInner { store, spool, .. } = &*self.0;
        record_item("upload URLs", self.expire_upload_urls(now_ms).await);
        record_item("resumable uploads", self.expire_resumable_uploads(now_ms).await);
        record_item("multipart uploads", self.expire_multipart_uploads().await);
        record_item("replaced uploads", self.release_replaced_uploads().await);
        // The control plane that released an entry may have stopped.
        record_item("released spool entries", spool.remove_expired(now_ms).await);
        record_item("spool leases", store.delete_expired_spool_leases(now_ms).await);
        let orphans = spool.remove_orphans(now_ms.saturating_sub(ORPHAN_GRACE_MS));
        record_item("orphaned spool entries", orphans.await);
    }

    async fn expire_upload_urls(&self, now_ms: u64) -> Result<(), SpoolError> {
        while self.0.store.expire_upload_urls(now_ms).await? > 0 {}
        Ok(())
    }

    async fn expire_resumable_uploads(&self, now_ms: u64) -> Result<(), SpoolError> {
        loop {
            let expired = self.0.store.expire_uploads(now_ms).await?;
            for name in expired.iter().filter(|name| !name.is_empty()) {
                self.0.spool.remove(name).await?;
            }
            if expired.is_empty() {
                return Ok(());
            }
        }
    }

    async fn release_replaced_uploads(&self) -> Result<(), SpoolError> {
        let replaced = self.0.store.release_retained_uploads().await?;
        self.0.spool.release(&replaced).await
    }
}
