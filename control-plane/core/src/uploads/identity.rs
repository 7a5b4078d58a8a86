//! Computation of a file's Walrus blob ID, IPFS CID and digest, in bounded memory.
//!
//! Small files are hashed in memory. For larger ones, rows and columns are read from the spool, and the erasure-coded
//! rows, up to 1.5 times the file's size, go to a temporary file. The digest, the CID and, if the length was declared,
//! the source rows are computed while the file arrives. The erasure-coded rows depend on every byte, so two thirds of
//! the work on the blob ID is left for the end.

mod disk;
pub(super) mod encrypting;
mod hash_task;
mod part;
mod progress;
mod scratch;
mod sequential;

use std::{sync::Arc, thread::available_parallelism};

use futures_util::future::try_join_all;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use wcdn_config::Uploads;
use wcdn_ipfs::Cid;
use wcdn_proto::BlobId;
use wcdn_store::publishing::blob_key::split_id;
use wcdn_walrus::{BlobTooLarge, Encoding, Hashing, SliverHashes, Turn};

pub(super) use self::hash_task::{HashTask, UploadProgress};
use self::{
    disk::DiskBudget, hash_task::EarlyProgress, progress::HashProgress,
    sequential::SequentialHasher,
};
use super::spool::{Spool, SpoolError, run_blocking};
use crate::refusal::Refusal;

/// Computes content IDs on blocking threads, at most one per core. Clones share the limit.
#[derive(Debug, Clone)]
pub struct ContentHasher {
    encoding: Encoding,
    cores: u32,
    threads: Arc<Semaphore>,
    /// One more thread for small files, because a large file can take all others.
    spare_thread: Arc<Semaphore>,
    /// Separate disk budgets for complete files and for files still arriving, whose duration the client controls.
    disk: DiskBudget,
    early_disk: DiskBudget,
    early_split_files: Arc<Semaphore>,
    config: Arc<Uploads>,
}

/// The hashes that identify a file's content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ContentHashes {
    pub(crate) id: BlobId,
    /// BLAKE3 digest.
    pub(crate) digest: [u8; 32],
    /// The CID that `ipfs add --cid-version=1` would give.
    pub(crate) cid: Cid,
    /// See [`wcdn_proto::chunks`].
    pub(crate) chunk_hashes: Vec<u8>,
}

impl ContentHashes {
    /// Hashes bytes that will only be stored in a quilt, with a placeholder instead of the slow blob ID.
    pub(super) fn with_placeholder_id(bytes: &[u8]) -> Self {
        let mut sequential = SequentialHasher::default();
        sequential.update(bytes);
        sequential.finish_with_placeholder()
    }

    /// Like [`Self::with_placeholder_id`], for a spool entry.
    pub(super) async fn of_batched_entry(
        spool: &Spool,
        name: &str,
        length: u64,
    ) -> Result<Self, Refusal> {
        let sequential = Box::<SequentialHasher>::default();
        Ok(sequential.hash_entry_until(spool, name, length).await?.finish_with_placeholder())
    }

    /// Hashes a file that will be split, continuing from the progress of `hash_task`. Its parts get their blob IDs later.
    pub(super) async fn of_split_entry(
        spool: &Spool,
        name: &str,
        length: u64,
        hash_task: Option<HashTask>,
    ) -> Result<Self, Refusal> {
        let progress = match hash_task {
            Some(hash_task) => hash_task.stop().await,
            None => None,
        };
        let sequential = match progress {
            Some(EarlyProgress::Sequential(sequential)) => sequential,
            Some(EarlyProgress::Blob(_)) | None => Box::default(),
        };
        let hashes =
            sequential.hash_entry_until(spool, name, length).await?.finish_with_placeholder();
        Ok(Self { id: split_id(&hashes.digest), ..hashes })
    }
}

/// Maximum number of split files that are hashed while they arrive.
const MAX_EARLY_SPLIT_FILES: usize = 64;

/// Largest file that is hashed in memory.
const MAX_IN_MEMORY_BYTES: u64 = 8 << 20;

/// Total memory budget of all threads.
const MEMORY_BUDGET: u64 = 256 << 20;

impl ContentHasher {
    pub fn new(encoding: Encoding, config: &Uploads) -> Self {
        let cores = available_parallelism().map_or(1, |cores| cores.get());
        let cores = u32::try_from(cores).unwrap_or(u32::MAX);
        let threads = Arc::new(Semaphore::new(usize::try_from(cores).unwrap_or(1)));
        let max_blob =
            if config.is_splitting() { config.part_size.bytes() } else { config.file_limit() };
        let [disk, early_disk] = [(); 2].map(|()| DiskBudget::new(max_blob));
        Self {
            encoding,
            cores,
            threads,
            spare_thread: Arc::new(Semaphore::new(1)),
            disk,
            early_disk,
            early_split_files: Arc::new(Semaphore::new(MAX_EARLY_SPLIT_FILES)),
            config: Arc::new(config.clone()),
        }
    }

    /// Returns whether a file with this stored length is split.
    pub(super) fn splits(&self, length: u64) -> bool {
        self.config.splits(length)
    }

    /// Returns the number of files that are hashed at the same time.
    pub(super) fn thread_count(&self) -> usize {
        self.cores as usize
    }

    /// Computes the identity of the spooled file `name`, which has `length` bytes.
    ///
    /// # Errors
    /// The file is too large for Walrus, or cannot be read.
    pub(crate) async fn hash_spooled_file(
        &self,
        spool: &Spool,
        name: &str,
        length: u64,
    ) -> Result<ContentHashes, Refusal> {
        self.resume_hashing(spool, name, length, None).await
    }

    /// Computes the identity of a spooled file, continuing from the progress of `hash_task` if given.
    pub(super) async fn resume_hashing(
        &self,
        spool: &Spool,
        name: &str,
        length: u64,
        hash_task: Option<HashTask>,
    ) -> Result<ContentHashes, Refusal> {
        if length <= MAX_IN_MEMORY_BYTES {
            return self.hash_in_memory(spool, name, length).await;
        }
        let progress = match hash_task {
            Some(hash_task) => hash_task.stop().await,
            None => None,
        };
        let progress = match progress {
            Some(EarlyProgress::Blob(progress)) => *progress,
            Some(EarlyProgress::Sequential(_)) | None => {
                let disk = self.disk.reserve(length).await;
                HashProgress::begin(spool, name, self.encoding, disk).await?
            }
        };
        progress.fill_local_file(length).await?;
        let mut threads = vec![self.acquire_thread(length).await];
        // Also use any idle cores.
        threads.extend(std::iter::from_fn(|| self.try_acquire_thread(length)));
        progress.finish(length, threads.len()).await
    }

    async fn hash_in_memory(
        &self,
        spool: &Spool,
        name: &str,
        length: u64,
    ) -> Result<ContentHashes, Refusal> {
        let _thread = tokio::select! {
            biased;
            thread = self.acquire_thread(length) => thread,
            Ok(spare) = Arc::clone(&self.spare_thread).acquire_owned() => spare,
        };
        let chunks = [spool.read_range(name, 0..length).await?];
        let encoding = self.encoding;
        let task = run_blocking(move || {
            let mut sequential = SequentialHasher::default();
            chunks.iter().for_each(|chunk| sequential.update(chunk));
            Ok(wcdn_walrus::blob_id(encoding, &chunks).map(|id| sequential.finish(id)))
        });
        task.await?.map_err(blob_too_large_refusal)
    }

    /// Returns the number of permits per thread: more than one if it needs more than one core's share of memory.
    fn permits_per_thread(&self, length: u64) -> u32 {
        let share = (MEMORY_BUDGET / u64::from(self.cores)).max(1);
        // See `Hashing`. Below 220 MiB, each thread also has a read-ahead buffer.
        let memory = (length / 15).max((length / 6).min(20 << 20));
        let needed = u32::try_from(memory.div_ceil(share)).unwrap_or(u32::MAX);
        needed.clamp(1, self.cores)
    }

    async fn acquire_thread(&self, length: u64) -> OwnedSemaphorePermit {
        let acquire = Arc::clone(&self.threads).acquire_many_owned(self.permits_per_thread(length));
        acquire.await.expect("nobody closes it")
    }

    fn try_acquire_thread(&self, length: u64) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.threads).try_acquire_many_owned(self.permits_per_thread(length)).ok()
    }
}

fn blob_too_large_refusal(error: BlobTooLarge) -> Refusal {
    Refusal::FileTooLarge { most: error.most }
}

/// Runs the remaining hashing steps on `threads` threads.
async fn compute_sliver_hashes(
    hashing: Arc<Hashing>,
    threads: usize,
) -> Result<SliverHashes, SpoolError> {
    loop {
        let workers = (0..threads).map(|_| {
            let hashing = Arc::clone(&hashing);
            run_blocking(move || Ok(run_hashing_steps(&hashing)))
        });
        if let Some(hashes) = try_join_all(workers).await?.into_iter().flatten().next() {
            return Ok(hashes);
        }
    }
}

/// Runs hashing steps until none is available. The thread that runs the last step gets the hashes.
fn run_hashing_steps(hashing: &Hashing) -> Option<SliverHashes> {
    loop {
        match hashing.turn(&mut || {}) {
            Turn::Took => {}
            // Other threads have returned by the time the last rows are done, so all are restarted for the columns.
            Turn::Wait | Turn::Opened => return None,
            Turn::Done(hashes) => return Some(hashes),
        }
    }
}

#[cfg(test)]
mod tests;
