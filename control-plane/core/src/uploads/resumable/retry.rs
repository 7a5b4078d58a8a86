//! Retries of an upload's last request, which can take longer than a client or proxy waits.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use wcdn_store::uploads::{Upload, UploadLease};

use super::UploadWriter;
use crate::{refusal::Refusal, uploads::UploadPipeline};

/// Maximum time that a request waits for another to turn a complete upload into a file.
const MAX_WAIT: Duration = Duration::from_secs(600);

const POLL_INTERVAL: Duration = Duration::from_millis(500);

impl UploadPipeline {
    /// Acquires the write lease. For a complete upload it waits for the holder, because clients retry a busy upload only a few times.
    pub(super) async fn acquire_lease(&self, id: &str) -> Result<(UploadLease, Upload), Refusal> {
        let store = &self.0.store;
        let deadline = Instant::now() + MAX_WAIT;
        loop {
            if let Some(leased) = store.acquire_upload_lease(id, self.next_expiry_ms()).await? {
                return Ok(leased);
            }
            let can_wait = Instant::now() < deadline && !self.0.lifecycle.shutdown.is_cancelled();
            let owner = store.in_time(store.owner_of_complete_upload(id)).await?;
            let owner = owner.filter(|_| can_wait).ok_or(Refusal::UploadBusy)?;
            // Requests outlive their connections, so the number that wait needs a limit.
            let _permit = self.acquire_upload_permit(&owner).map_err(|_| Refusal::UploadBusy)?;
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Locks a complete partial upload, so that one request at a time concatenates it.
    pub(in crate::uploads) async fn lock_part(&self, id: &str) -> Result<UploadWriter, Refusal> {
        let (lease, upload) = self.acquire_lease(id).await?;
        self.open_writer(lease, upload, 0).await
    }
}
