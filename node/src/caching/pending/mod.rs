//! Reads of uploads that are not on Walrus yet.
//!
//! A file is read in chunks. The edge that owns a chunk reads it from a control plane, and the other edges of the region read it
//! from that edge. Each verifies it against the digest in the file's name. Chunks stay in memory only, under keys that no blob URL
//! can name.

mod leases;
mod progress;
#[cfg(test)]
mod tests;

use std::{
    fmt,
    ops::Range,
    sync::{Arc, OnceLock, atomic::Ordering::Relaxed},
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use futures_util::{FutureExt as _, future::BoxFuture};
use tokio::time::timeout;
use wcdn_daemon::fair::{Capacity, FairSemaphore, OwnerKey};
use wcdn_types::{
    BlobId,
    chunks::{self, CHUNK_BYTES},
    pb::edge::v1::ReadPendingRequest,
};

use self::{
    leases::{Lease, Leases},
    progress::Progress,
};
use crate::{
    cache::{Cache, fill::Fills},
    clients::Charge,
    content::{ServedFrom, etag::etag, media_type},
    entry::{self, Entry, Key, Level, Part, Record, item::ItemKey},
    names::{FileVersion, Upload},
    peer::Peers,
    single_flight::SingleFlight,
};

/// Concurrent reads from control planes, and separately from peers.
const READ_SLOTS: Capacity = Capacity { shared: 32, reserved: 8 };

/// Maximum reads that run or wait for a slot. Joining a read does not count.
const MAX_READS: Capacity = Capacity { shared: 12_288, reserved: 4_096 };

/// Time without a byte from any control plane after which running and queued reads fail.
const STALL_TIMEOUT: Duration = Duration::from_secs(20);

/// Longest wait for a slot while other reads make progress. Reads outlive their viewers, so an
/// unlimited wait would fill a slow link with abandoned chunks.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(120);

/// Timeout for finding a chunk in the memory of peers, including the wait for a slot.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);

/// The reason that a chunk is unavailable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PendingError {
    /// The version was overwritten or deleted.
    Gone,
    /// No source returned the right bytes in time, the owner has too many reads, or the cache has no space.
    Unavailable,
}

/// A request to a control plane, and the record of its progress.
pub(crate) struct ChunkRead {
    pub(crate) request: ReadPendingRequest,
    pub(crate) progress: Progress,
}

/// A function that reads from a control plane.
pub(crate) type ReadFn =
    Box<dyn Fn(ChunkRead) -> BoxFuture<'static, Result<Bytes, PendingError>> + Send + Sync>;

type ChunkResult = Result<(Arc<Entry>, ServedFrom), PendingError>;

/// The key of a running read.
#[derive(PartialEq, Eq, Hash)]
struct ReadKey {
    item: ItemKey,
    /// Two edges that each take the other for the owner must not wait for each other.
    uses_peers: bool,
}

/// The shared state of all reads.
pub(crate) struct PendingFiles {
    cache: Arc<Cache>,
    fills: Fills,
    peers: Option<Peers>,
    control_plane: OnceLock<ReadFn>,
    progress: Progress,
    running: SingleFlight<ReadKey, ChunkResult>,
    /// Divides the capacity of `running` between owners.
    admission: FairSemaphore,
    control_plane_slots: FairSemaphore,
    peer_slots: FairSemaphore,
    pub(crate) leases: Leases,
}

/// A reader of one upload. While it or a clone exists, the bytes stay readable after an overwrite or certification.
#[derive(Debug, Clone)]
pub(crate) struct PendingReader {
    files: Arc<PendingFiles>,
    request: ReadPendingRequest,
    pub(crate) upload: Upload,
    /// Counts the response as one of its client's fills until it ends.
    pub(crate) charge: Option<Arc<Charge>>,
    is_for_peer: bool,
    lease: Option<Arc<Lease>>,
}

/// Returns the key that selects a peer. The edge that will own the blob owns all of its chunks.
fn routing_key(id: BlobId) -> Key {
    Key { id, part: Part::Whole }
}

impl PendingFiles {
    pub(crate) fn new(cache: Arc<Cache>, fills: Fills, peers: Option<Peers>) -> Self {
        Self {
            cache,
            fills,
            peers,
            control_plane: OnceLock::new(),
            progress: Progress::default(),
            running: SingleFlight::new(MAX_READS.total()),
            admission: FairSemaphore::new(MAX_READS),
            control_plane_slots: FairSemaphore::new(READ_SLOTS),
            peer_slots: FairSemaphore::new(READ_SLOTS),
            leases: Leases::default(),
        }
    }

    /// Sets the function that reads from control planes.
    pub(crate) fn connect(&self, read: ReadFn) {
        self.control_plane.get_or_init(|| read);
    }

    /// Returns a reader for a version's uploaded bytes, if it has any.
    pub(crate) fn reader(
        self: &Arc<Self>,
        file: &FileVersion,
        owner: OwnerKey,
    ) -> Option<PendingReader> {
        let request = ReadPendingRequest {
            upload: file.upload_to_wire(),
            file: file.id.to_string(),
            version: file.version,
            chunk: None,
            owner_key: owner.0,
        };
        let upload = *file.upload()?;
        let lease = self.leases.acquire(&request);
        if let Some(lease) = &lease
            && lease.hashes.get().is_none()
            && let Some(hashes) = self.cached(upload.id, None)
        {
            lease.hashes.get_or_init(|| hashes);
        }
        Some(PendingReader {
            files: Arc::clone(self),
            request,
            upload,
            charge: None,
            is_for_peer: false,
            lease,
        })
    }

    /// Responds to a peer's request, without asking another peer.
    pub(crate) async fn read_for_peer(
        self: &Arc<Self>,
        request: ReadPendingRequest,
    ) -> Option<Bytes> {
        let (upload, chunk) = (Upload::from_wire(request.upload.as_ref()?)?, request.chunk);
        let reader = PendingReader {
            files: Arc::clone(self),
            request,
            upload,
            charge: None,
            is_for_peer: true,
            lease: None,
        };
        let result = match chunk {
            Some(index) => reader.chunk(index).await,
            None => reader.read(None, None).await,
        };
        result.ok()?.0.slices().first().cloned()
    }

    /// Responds to a peer's request from memory only.
    pub(crate) fn cached_for_peer(&self, request: &ReadPendingRequest) -> Option<Bytes> {
        let upload = Upload::from_wire(request.upload.as_ref()?)?;
        self.cached(upload.id, request.chunk)?.slices().first().cloned()
    }

    /// Returns a chunk if it is in memory.
    pub(crate) fn cached(&self, id: BlobId, chunk: Option<u32>) -> Option<Arc<Entry>> {
        self.cache.get_item(&ItemKey::pending(id, chunk))
    }

    /// Returns whether a chunk is in memory or on its way there, so that one more request for it costs nothing.
    pub(crate) fn is_cached_or_running(&self, id: BlobId, chunk: u32) -> bool {
        let item = ItemKey::pending(id, Some(chunk));
        let running = self.running.lock();
        let is_running = |uses_peers| running.join(&ReadKey { item, uses_peers }).is_some();
        is_running(true) || is_running(false) || self.cached(id, Some(chunk)).is_some()
    }

    /// Finds a chunk at any peer. An edge that has just started owns chunks that only its peers hold.
    async fn search_peers(
        &self,
        request: &ReadPendingRequest,
        is_valid: impl Fn(&Bytes) -> bool,
    ) -> Option<Bytes> {
        let peers = self.peers.as_ref()?;
        let search = Box::pin(async move {
            let _slot = self.peer_slots.acquire(OwnerKey(request.owner_key)).await;
            peers.find_cached_pending(request, is_valid).await
        });
        timeout(SEARCH_TIMEOUT, search).await.ok()?
    }

    async fn read_control_plane(&self, request: ReadPendingRequest) -> Result<Bytes, PendingError> {
        let send = self.control_plane.get().ok_or(PendingError::Unavailable)?;
        let owner = OwnerKey(request.owner_key);
        let read = Box::pin(async move {
            let slot = timeout(QUEUE_TIMEOUT, self.control_plane_slots.acquire(owner)).await;
            let _slot = slot.map_err(|_| PendingError::Unavailable)?;
            send(ChunkRead { request, progress: self.progress.clone() }).await
        });
        self.progress.unless_stalled(STALL_TIMEOUT, read).await.ok_or(PendingError::Unavailable)?
    }
}

impl PendingReader {
    /// Returns a verified chunk, and its source.
    pub(crate) async fn chunk(&self, index: u32) -> ChunkResult {
        self.chunk_with_read_ahead(index, Range::default()).await
    }

    /// Like [`Self::chunk`]. On a miss it also starts reading the chunks in `ahead`, so that their
    /// connections pass TCP slow start at the same time.
    pub(crate) async fn chunk_with_read_ahead(&self, index: u32, ahead: Range<u32>) -> ChunkResult {
        if let Some(entry) = self.files.cached(self.upload.id, Some(index)) {
            self.prefetch_hashes();
            return Ok((entry, ServedFrom::Memory));
        }
        let hashes = match self.upload.size > CHUNK_BYTES {
            true => Some(self.hashes().await?),
            false => None,
        };
        let start_ahead = async {
            for index in ahead {
                // The first poll spawns the read.
                drop(self.read(Some(index), hashes.clone()).now_or_never());
            }
        };
        tokio::join!(self.read(Some(index), hashes.clone()), start_ahead).0
    }

    /// Returns the chunk hashes, and keeps them with the lease.
    async fn hashes(&self) -> Result<Arc<Entry>, PendingError> {
        let kept = self.lease.as_ref().map(|lease| &lease.hashes);
        if let Some(hashes) = kept.and_then(OnceLock::get) {
            return Ok(Arc::clone(hashes));
        }
        let (hashes, _) = self.read(None, None).await?;
        if let Some(kept) = kept {
            kept.get_or_init(|| Arc::clone(&hashes));
        }
        Ok(hashes)
    }

    /// Reads evicted chunk hashes in the background. By the time that a chunk is missing, an overwrite may have deleted them.
    fn prefetch_hashes(&self) {
        if let Some(lease) = &self.lease
            && lease.hashes.get().is_none()
            && !lease.has_prefetched_hashes.swap(true, Relaxed)
        {
            let reader = Self { charge: None, ..self.clone() };
            self.files.fills.spawn(Box::pin(async move { drop(reader.hashes().await) }));
        }
    }

    /// Starts or joins the read of a chunk, or of the chunk hashes.
    async fn read(&self, chunk: Option<u32>, hashes: Option<Arc<Entry>>) -> ChunkResult {
        let files = &self.files;
        let id = self.upload.id;
        let uses_peers = !self.is_for_peer
            && files.peers.as_ref().is_some_and(|it| !it.route(&routing_key(id)).is_empty());
        let key = ReadKey { item: ItemKey::pending(id, chunk), uses_peers };
        let flight = {
            let mut running = files.running.lock();
            // A read caches its chunk before it ends, so the cache is checked second.
            let joined = running.join(&key);
            if let Some(entry) = files.cached(id, chunk) {
                return Ok((entry, ServedFrom::Memory));
            }
            if let Some(flight) = joined {
                flight
            } else {
                let owner = OwnerKey(self.request.owner_key);
                let permit = files.admission.try_acquire(owner).ok_or(PendingError::Unavailable)?;
                let (flight, leader) = running.start(key, ()).ok_or(PendingError::Unavailable)?;
                let reader = self.clone();
                files.fills.spawn(Box::pin(async move {
                    let result = reader.fill(chunk, hashes.as_deref(), uses_peers).await;
                    leader.finish(result);
                    drop(permit);
                }));
                flight
            }
        };
        flight.wait().await.unwrap_or(Err(PendingError::Unavailable))
    }

    async fn fill(
        &self,
        chunk: Option<u32>,
        hashes: Option<&Entry>,
        uses_peers: bool,
    ) -> ChunkResult {
        let (cache, Upload { id, size, .. }) = (&self.files.cache, self.upload);
        let token = cache.log().positions.known();
        let (bytes, source) = self.fetch(chunk, hashes, uses_peers).await?;
        let record = Record {
            length: bytes.len() as u64,
            total: size,
            media: media_type::sniff(&bytes, None),
            level: Level::Full,
            digest: blake3::hash(&bytes),
            token,
            inserted: SystemTime::now(),
        };
        let reservation =
            cache.reserve(entry::cost(record.length)).ok_or(PendingError::Unavailable)?;
        // The bytes are a view of a larger receive buffer.
        let slices = Vec::from_iter((!bytes.is_empty()).then(|| Bytes::copy_from_slice(&bytes)));
        let entry =
            Arc::new(Entry::new(record, etag(&id), slices, reservation).with_checked_charset());
        cache.admit_item(ItemKey::pending(id, chunk), Arc::clone(&entry));
        Ok((entry, source))
    }

    /// Returns the first response that passes verification.
    async fn fetch(
        &self,
        chunk: Option<u32>,
        hashes: Option<&Entry>,
        uses_peers: bool,
    ) -> Result<(Bytes, ServedFrom), PendingError> {
        let (files, Upload { id, size, digest }) = (&self.files, self.upload);
        if size == 0 {
            return Ok((Bytes::new(), ServedFrom::Edge));
        }
        let (request, owner) = (
            ReadPendingRequest { chunk, ..self.request.clone() },
            OwnerKey(self.request.owner_key),
        );
        let is_valid = |bytes: &Bytes| match (chunk, hashes) {
            (None, _) => chunks::verify_hashes(bytes, size, &digest),
            (Some(index), Some(hashes)) => chunks::verify_chunk(hashes.beginning(), index, bytes),
            (Some(_), None) => blake3::hash(bytes) == digest,
        };
        if let Some(peers) = files.peers.as_ref().filter(|_| uses_peers) {
            let slot = timeout(QUEUE_TIMEOUT, files.peer_slots.acquire(owner)).await;
            let _slot = slot.map_err(|_| PendingError::Unavailable)?;
            if let Some(bytes) =
                peers.read_pending(&routing_key(id), &request).await.filter(is_valid)
            {
                return Ok((bytes, ServedFrom::Peer));
            }
        }
        let bytes = match files.read_control_plane(request.clone()).await {
            Err(PendingError::Unavailable) if !self.is_for_peer => {
                let found = files.search_peers(&request, is_valid).await;
                return Ok((found.ok_or(PendingError::Unavailable)?, ServedFrom::Peer));
            }
            result => result?,
        };
        if !is_valid(&bytes) {
            tracing::error!(
                file = self.request.file,
                "a pending file from the control plane does not match its digest; upload it again"
            );
            return Err(PendingError::Unavailable);
        }
        Ok((bytes, ServedFrom::ControlPlane))
    }
}

impl fmt::Debug for PendingFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PendingFiles").finish_non_exhaustive()
    }
}
