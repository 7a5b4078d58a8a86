//! Keeps the batch of a deploy or folder upload open while one of its files is in transfer.

use std::time::Duration;

use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;
use wcdn_store::{now_ms, publishing::batch_hints::BatchHint};

use super::UploadPipeline;

/// Half of the idle time that closes such a batch.
const INTERVAL: Duration = Duration::from_secs(2);

impl UploadPipeline {
    /// Reports that more files are coming, until the handle is dropped. That applies if the client announced them, and to a site's vault.
    pub(super) fn keep_batch_open(
        &self,
        vault: &str,
        owner: &str,
        is_announced: bool,
        offset: u64,
    ) -> AbortOnDropHandle<()> {
        let (store, name, owner) = (self.0.store.clone(), vault.to_owned(), owner.to_owned());
        AbortOnDropHandle::new(self.0.lifecycle.tasks.spawn(async move {
            // Most files are committed sooner. Later parts cannot wait, because each may be shorter than the interval.
            if offset == 0 {
                sleep(INTERVAL).await;
            }
            // The vault's name can pass to another owner during a resumable upload.
            if let Ok(Some(vault)) = store.vault(&name).await
                && vault.settings.owner == owner
                && (is_announced || store.has_site(&vault.id).await.unwrap_or(false))
            {
                loop {
                    store.hint_batch(&vault.id, BatchHint::More, now_ms()).await;
                    sleep(INTERVAL).await;
                }
            }
        }))
    }
}
