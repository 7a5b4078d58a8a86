//! Computation of a file's identity while its bytes arrive.
//!
//! A background task reads the spool up to the reported offset. Nothing waits for it before the last byte, and it is
//! optional: if it gives up or gets no disk space, everything is computed at the end.

use std::time::Duration;

use tokio::{sync::watch, task::JoinHandle, time::timeout};

use super::{ContentHasher, MAX_IN_MEMORY_BYTES, progress::HashProgress};
use crate::{lifecycle::Lifecycle, uploads::spool::Spool};

/// Idle time after which the task gives up and releases its disk space.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Handle to the task that hashes an arriving file. Drop it if any bytes already reported to it are replaced.
#[derive(Debug)]
pub(in crate::uploads) struct HashTask {
    arrived: watch::Sender<UploadProgress>,
    task: JoinHandle<Option<HashProgress>>,
}

/// Progress of an arriving file.
#[derive(Debug, Clone, Copy)]
pub(in crate::uploads) struct UploadProgress {
    /// Bytes written to the spool.
    pub(in crate::uploads) written: u64,
    /// Total length, if known.
    pub(in crate::uploads) length: Option<u64>,
    /// Maximum allowed length.
    pub(in crate::uploads) max_length: u64,
}

impl ContentHasher {
    /// Starts hashing the spooled file `name` if it is large and disk space is available now.
    pub(in crate::uploads) fn spawn_hash_task(
        &self,
        spool: &Spool,
        name: &str,
        arrived: UploadProgress,
        lifecycle: &Lifecycle,
    ) -> Option<HashTask> {
        let UploadProgress { written, length, max_length } = arrived;
        if written == 0 || length.unwrap_or(written) <= MAX_IN_MEMORY_BYTES {
            return None;
        }
        let disk = self.early_disk.try_reserve(length.unwrap_or(max_length))?;
        let (arrived, updates) = watch::channel(arrived);
        let (hasher, spool, name) = (self.clone(), spool.clone(), name.to_owned());
        let hashing = async move {
            let progress = HashProgress::begin(&spool, &name, hasher.encoding, disk).await.ok()?;
            hasher.hash_incrementally(progress, updates).await
        };
        let shutdown = lifecycle.shutdown.clone();
        let task = async move { shutdown.run_until_cancelled(hashing).await.flatten() };
        Some(HashTask { arrived, task: lifecycle.tasks.spawn(Box::pin(task)) })
    }

    /// Hashes new bytes until the sender is dropped. Errors are ignored here, because they recur and are reported at
    /// the end.
    async fn hash_incrementally(
        &self,
        mut progress: HashProgress,
        mut updates: watch::Receiver<UploadProgress>,
    ) -> Option<HashProgress> {
        loop {
            let offset = progress.offset();
            let update =
                timeout(IDLE_TIMEOUT, updates.wait_for(|arrived| arrived.written > offset))
                    .await
                    .ok()?;
            let Ok(UploadProgress { written, length, .. }) = update.map(|arrived| *arrived) else {
                return Some(progress);
            };
            let _thread = self.acquire_thread(length.unwrap_or(0)).await;
            if updates.has_changed().is_err() {
                // The upload is complete; all threads together finish the rest faster.
                return Some(progress);
            }
            progress = progress.advance(written, length).await.ok()?;
        }
    }
}

impl HashTask {
    /// Notifies the task that more bytes have arrived.
    pub(in crate::uploads) fn notify(&self, arrived: UploadProgress) {
        self.arrived.send_replace(arrived);
    }

    /// Returns the number of bytes reported to the task.
    pub(in crate::uploads) fn bytes_reported(&self) -> u64 {
        self.arrived.borrow().written
    }

    /// Returns whether the task has given up.
    pub(in crate::uploads) fn is_finished(&self) -> bool {
        self.task.is_finished()
    }

    /// Stops the task after its current step and returns its progress.
    pub(super) async fn stop(self) -> Option<HashProgress> {
        drop(self.arrived);
        self.task.await.ok().flatten()
    }
}
