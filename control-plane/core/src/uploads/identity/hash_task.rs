//! Computation of a file's identity while its bytes arrive.
//!
//! A background task reads the spool up to the reported offset. Nothing waits for it before the last byte, and it is
//! optional: if it gives up or gets no disk space, everything is computed at the end.

use std::{sync::Arc, time::Duration};

use tokio::{sync::watch, task::JoinHandle, time::timeout};
use wcdn_proto::chunks::CHUNK_BYTES;

use super::{
    ContentHasher, MAX_IN_MEMORY_BYTES, progress::HashProgress, sequential::SequentialHasher,
};
use crate::{lifecycle::Lifecycle, uploads::spool::Spool};

/// Idle time after which the task gives up and releases its disk space.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The same for a split file, which holds no disk space, and takes much longer to hash again.
const SPLIT_IDLE_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// The work that a task has done.
#[derive(Debug)]
pub(super) enum EarlyProgress {
    Blob(Box<HashProgress>),
    /// Only the digest and the CID, because a split file has no blob ID.
    Sequential(Box<SequentialHasher>),
}

/// Handle to the task that hashes an arriving file. Drop it if any bytes already reported to it are replaced.
#[derive(Debug)]
pub(in crate::uploads) struct HashTask {
    arrived: watch::Sender<UploadProgress>,
    task: JoinHandle<Option<EarlyProgress>>,
    is_sequential: bool,
}

/// Progress of an arriving file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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
        // A file of unknown length may turn out to be split.
        let is_sequential = self.splits(length.unwrap_or(max_length));
        let permit = if is_sequential {
            Arc::clone(&self.early_split_files).try_acquire_owned().ok()?
        } else {
            self.early_disk.try_reserve(length.unwrap_or(max_length))?
        };
        let (arrived, updates) = watch::channel(arrived);
        let (hasher, spool, name) = (self.clone(), spool.clone(), name.to_owned());
        let hashing = async move {
            if is_sequential {
                return hash_sequentially(&spool, &name, updates)
                    .await
                    .map(EarlyProgress::Sequential);
            }
            let progress =
                HashProgress::begin(&spool, &name, hasher.encoding, permit).await.ok()?;
            let progress = hasher.hash_incrementally(progress, updates).await?;
            Some(EarlyProgress::Blob(Box::new(progress)))
        };
        let shutdown = lifecycle.shutdown.clone();
        let task = async move { shutdown.run_until_cancelled(hashing).await.flatten() };
        Some(HashTask { arrived, is_sequential, task: lifecycle.tasks.spawn(Box::pin(task)) })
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

/// Computes the digest and the CID of new bytes until the sender is dropped.
async fn hash_sequentially(
    spool: &Spool,
    name: &str,
    mut updates: watch::Receiver<UploadProgress>,
) -> Option<Box<SequentialHasher>> {
    let mut hasher = Box::<SequentialHasher>::default();
    while updates.has_changed().is_ok() {
        let offset = hasher.offset();
        let written = updates.borrow_and_update().written;
        if written > offset {
            let until = written.min(offset + CHUNK_BYTES);
            hasher = hasher.hash_entry_until(spool, name, until).await.ok()?;
        } else if timeout(SPLIT_IDLE_TIMEOUT, updates.changed()).await.is_err() {
            return None;
        }
    }
    Some(hasher)
}

impl HashTask {
    /// Returns whether the task continues when an upload resumes at `received`. That of a split file catches up.
    pub(in crate::uploads) fn can_resume_at(&self, received: u64) -> bool {
        if self.is_sequential {
            self.bytes_reported() <= received && !self.is_finished()
        } else {
            self.bytes_reported() == received
        }
    }

    /// Notifies the task that more bytes have arrived.
    pub(in crate::uploads) fn notify(&self, arrived: UploadProgress) {
        // Most chunks only fill the write buffer, and need not wake the task.
        self.arrived.send_if_modified(|last| std::mem::replace(last, arrived) != arrived);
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
    pub(super) async fn stop(self) -> Option<EarlyProgress> {
        drop(self.arrived);
        self.task.await.ok().flatten()
    }
}
