//! Sliver hashes that the edge computes itself, when storage nodes do not return them.
//!
//! A blob that is too large for memory can be verified only in rows or columns, which needs its hashes. They follow from
//! the blob's bytes, so the edge downloads the blob once into a temporary file. Hashes that yield the blob ID are as good
//! as a storage node's, and every later read uses them in the same way.

mod download;
mod files;

use std::{io, sync::Arc, time::Duration};

use tokio::{
    sync::Semaphore,
    task::spawn_blocking,
    time::{Instant, sleep},
};
use wcdn_types::BlobId;
use wcdn_walrus::{Hashing, SliverHashes, Turn};

use self::files::{HashDirectory, ScratchFile};
use super::{Fills, Shared, error::FillError, failover::Failover, limits::LONG_PROOF_PATIENCE};
use crate::{
    clients::Account,
    config::Config,
    entry::budget::Reservation,
    origin::{Origin, Permit, attempt::AttemptError},
    overload::ShedReason,
    single_flight::{Flight, SingleFlight},
    storage_nodes::{PendingHashes, StorageNodes},
};

/// The running computations and their limits.
#[derive(Debug)]
pub(super) struct LocalHashes {
    running: SingleFlight<BlobId, HashesResult>,
    downloads: Semaphore,
    /// Allows one step of one computation at a time, so that they use one core and a huge blob does not block others.
    core: Semaphore,
    directory: Arc<HashDirectory>,
}

type HashesResult = Result<Arc<SliverHashes>, FillError>;

/// The reason that one origin's copy gave no hashes.
enum CopyError {
    Origin(AttemptError),
    /// The edge cannot process a copy of this length. Another origin may report a smaller one.
    Local(FillError),
}

/// Maximum blobs that are downloaded or hashed at once.
const MAX_DOWNLOADS: usize = 4;

/// Maximum computations that one client has started. They outlive its requests, so it must not take every download.
const MAX_PER_CLIENT: u32 = 2;

/// Maximum blobs that are in progress or wait for their turn.
const MAX_QUEUED: usize = 64;

/// One step of a computation needs the blob's length divided by this in memory.
const WORKING_MEMORY_DIVISOR: u64 = 15;

/// The interval at which a computation checks for free memory or for capacity at an origin.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl LocalHashes {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            running: SingleFlight::new(MAX_QUEUED),
            downloads: Semaphore::new(MAX_DOWNLOADS),
            core: Semaphore::new(1),
            directory: Arc::new(HashDirectory::new(config.node.state_dir.as_deref())),
        }
    }
}

impl Fills {
    /// Returns a blob's hashes from storage nodes, or else computes them. See [`Self::compute_hashes`].
    pub(crate) async fn required_hashes(&self, id: BlobId, account: &Account) -> HashesResult {
        let pending = self.request_hashes(id);
        match self.wait_for_storage_nodes(pending.as_ref()).await {
            Some(hashes) => Ok(hashes),
            None => self.compute_hashes(id, pending.as_ref(), account).await,
        }
    }

    /// Waits for hashes for as long as that is likely to be faster than computing them.
    pub(super) async fn wait_for_storage_nodes(
        &self,
        pending: Option<&PendingHashes>,
    ) -> Option<Arc<SliverHashes>> {
        let max_wait = LONG_PROOF_PATIENCE.max(self.shared.limits.hash_wait);
        self.shared.verifier.storage_nodes()?.wait_for_hashes(pending?, max_wait).await
    }

    /// Computes a blob's hashes, which can take minutes, unless the `pending` request returns them first.
    ///
    /// # Errors
    /// If no aggregator returns the blob, or the edge lacks the disk space or the memory for it.
    ///
    /// # Cancel safety
    /// A computation continues without its callers, so that a viewer's retry finds the result.
    pub(super) async fn compute_hashes(
        &self,
        id: BlobId,
        pending: Option<&PendingHashes>,
        account: &Account,
    ) -> HashesResult {
        let shared = &self.shared;
        if let Some(saved) = shared.local_hashes.directory.load(shared.limits.encoding, id).await {
            return Ok(shared.cache_hashes(id, Arc::new(saved)));
        }
        let computed = async {
            let computation = self.wait_to_join(id, account).await?;
            computation.wait().await.unwrap_or(Err(FillError::Abandoned))
        };
        tokio::select! {
            biased;
            Some(hashes) = async { pending?.within(Duration::MAX).await } => Ok(hashes),
            computed = computed => computed,
        }
    }

    /// Returns whether reads of a blob wait for a whole download, because storage nodes returned no hashes.
    pub(crate) fn is_verifying(&self, id: &BlobId) -> bool {
        let is_computing = self.shared.local_hashes.running.lock().join(id).is_some();
        is_computing || self.whole_fill(id).is_some_and(|fill| fill.state.borrow().lacks_hashes)
    }

    /// Returns whether any storage node is expected to respond.
    pub(super) fn reaches_storage_nodes(&self) -> bool {
        self.shared.verifier.storage_nodes().is_some_and(StorageNodes::is_reachable)
    }

    async fn wait_to_join(
        &self,
        id: BlobId,
        account: &Account,
    ) -> Result<Flight<HashesResult>, FillError> {
        let deadline = Instant::now() + self.shared.pool.fetch().first_byte_timeout.duration();
        while Instant::now() < deadline {
            if let Some(flight) = self.join_computation(id, account) {
                return Ok(flight);
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(FillError::Shed(ShedReason::Verify))
    }

    /// Returns the blob's computation, starting it if needed, or `None` if the client or the edge has too many.
    fn join_computation(&self, id: BlobId, account: &Account) -> Option<Flight<HashesResult>> {
        let mut running = self.shared.local_hashes.running.lock();
        if let Some(flight) = running.join(&id) {
            return Some(flight);
        }
        let share = account.compute_hashes(MAX_PER_CLIENT)?;
        let (flight, leader) = running.start(id, ())?;
        drop(running);
        let shared = Arc::clone(&self.shared);
        self.spawn(async move {
            let result = tokio::select! {
                biased;
                hashes = shared.until_hashes_are_cached(&id) => Ok(hashes),
                result = Box::pin(shared.compute_and_save_hashes(id)) => result,
            };
            drop(share);
            leader.finish(result);
        });
        Some(flight)
    }
}

impl Shared {
    /// Completes when a storage node has returned the hashes after all, which makes the download needless.
    async fn until_hashes_are_cached(&self, id: &BlobId) -> Arc<SliverHashes> {
        loop {
            if let Some(hashes) = self.verifier.storage_nodes().and_then(|it| it.cached_hashes(id))
            {
                return hashes;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn compute_and_save_hashes(&self, id: BlobId) -> HashesResult {
        let _slot = self.local_hashes.downloads.acquire().await;
        let hashes = Arc::new(self.hash_first_valid_copy(id).await?);
        self.local_hashes.directory.save(id, &hashes).await;
        Ok(self.cache_hashes(id, hashes))
    }

    pub(super) fn cache_hashes(&self, id: BlobId, hashes: Arc<SliverHashes>) -> Arc<SliverHashes> {
        if let Some(storage_nodes) = self.verifier.storage_nodes() {
            storage_nodes.add_local_hashes(id, &hashes);
        }
        hashes
    }

    /// Tries one origin after the other. A copy never mixes origins, so that one honest origin is enough.
    async fn hash_first_valid_copy(&self, id: BlobId) -> Result<SliverHashes, FillError> {
        tracing::info!(blob = %id, "storage nodes returned no hashes; downloading the blob to compute them");
        let mut failover =
            Failover::for_blob(&self.pool, &self.cache, &id, None).preferring_byte_range();
        let mut local_failure = None;
        loop {
            let permit = match failover.next() {
                Ok(permit) => permit,
                Err(error) => return Err(local_failure.unwrap_or(error)),
            };
            let origin = Arc::clone(permit.origin());
            failover.heard_of(&origin);
            match self.hash_copy(id, &origin, permit).await {
                Ok(hashes) if hashes.blob_id() == id => {
                    self.verifier.record_computed(true);
                    origin.served();
                    failover.is_served();
                    return Ok(hashes);
                }
                Ok(_) => {
                    self.verifier.record_computed(false);
                    origin.lied(&id);
                    failover.lied(&origin);
                }
                Err(CopyError::Origin(error)) => failover.failed(&origin, &error),
                Err(CopyError::Local(error)) => {
                    failover.passed(&origin, &error);
                    local_failure = Some(error);
                }
            }
        }
    }

    async fn hash_copy(
        &self,
        id: BlobId,
        origin: &Arc<Origin>,
        permit: Permit,
    ) -> Result<SliverHashes, CopyError> {
        let total = self.reported_length(&id, permit).await?;
        let working_memory = total / WORKING_MEMORY_DIVISOR;
        if working_memory > self.limits.arriving {
            let reason = "cache.memory is too small to compute the hashes of so large a blob";
            return Err(CopyError::Local(FillError::Unverifiable { reason }));
        }
        let file = self.local_hashes.directory.create_scratch_file(total).await?;
        self.download_copy(&id, origin, &file).await?;
        self.hash_file(file, working_memory).await
    }

    async fn hash_file(
        &self,
        file: ScratchFile,
        working_memory: u64,
    ) -> Result<SliverHashes, CopyError> {
        let total = file.blob_length();
        let hashing = Hashing::elsewhere(self.limits.encoding, Box::new(file.clone()), total);
        let hashing = Arc::new(hashing.map_err(|_| AttemptError::ImpossibleLength(total))?);
        loop {
            let _core = self.local_hashes.core.acquire().await;
            let memory = self.wait_for_memory(working_memory).await?;
            let hashing = Arc::clone(&hashing);
            let step = spawn_blocking(move || {
                let _memory = memory;
                hashing.turn(&mut || {})
            });
            let turn = step.await.map_err(io::Error::other)?;
            // After a failed read, wrong hashes would be blamed on the origin.
            file.take_error()?;
            if let Turn::Done(hashes) = turn {
                return Ok(hashes);
            }
        }
    }

    async fn wait_for_memory(&self, bytes: u64) -> Result<Reservation, CopyError> {
        let deadline = Instant::now() + self.pool.fetch().first_byte_timeout.duration();
        while Instant::now() < deadline {
            if let Some(memory) = self.cache.reserve_bulk(bytes) {
                return Ok(memory);
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(CopyError::Local(FillError::Shed(ShedReason::Memory)))
    }
}

impl From<AttemptError> for CopyError {
    fn from(error: AttemptError) -> Self {
        Self::Origin(error)
    }
}

impl From<io::Error> for CopyError {
    fn from(error: io::Error) -> Self {
        let reason = match error.kind() {
            io::ErrorKind::ResourceBusy => return Self::Local(FillError::Shed(ShedReason::Verify)),
            io::ErrorKind::StorageFull => {
                "node.state_dir has too little free space for a temporary copy of the blob"
            }
            _ => {
                tracing::warn!(%error, "cannot use a temporary file to verify a blob");
                "the edge cannot use a temporary file in node.state_dir"
            }
        };
        Self::Local(FillError::Unverifiable { reason })
    }
}
