//! Reads of single files and indexes from the peers that hold them.
//!
//! The peer has verified the bytes, and the connection proves the cluster key. They therefore count as attested, and a
//! read needs no storage node.

use std::{ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use tokio::time::{Instant, timeout};
use wcdn_disk::Chunk;
use wcdn_types::{BlobId, Position, QuiltPatchId};
use wcdn_walrus::quilt::{QuiltIndex, Shape, read_patch};

use super::{CachedQuiltIndex, Load, Quilts, StoredFile, from_disk::Location, key, whole};
use crate::{
    cache::{Lookup, disk::Stored, payload::PayloadSource},
    clients::Account,
    entry::{
        self, Entry, Key, Level, Record, SLICE, budget::Reservation, quilt_index::QuiltLayout,
    },
    peer::{
        client::Peer,
        quilt_parts::{LOOKUP_TIMEOUT, MAX_RANGE_BYTES, PartRequest, PartResponse},
    },
};

/// Time after which no further peer is queried. One silent keeper leaves time for the other.
pub(super) const SEARCH_TIMEOUT: Duration = LOOKUP_TIMEOUT.saturating_mul(2);

/// Timeout for the hashes of a background verification.
const RECHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// A file that a peer holds.
pub(crate) enum PeerFile {
    Entry(Arc<Entry>),
    /// It is too large for memory, and is read in ranges.
    Large(Box<StoredFile>),
}

/// A response that no known purge covers.
struct Received {
    peer: Arc<Peer>,
    stored: Stored,
    bytes: Bytes,
    memory: Reservation,
}

impl Quilts {
    /// Gets a file from a peer, unless this edge has the whole quilt.
    pub(crate) async fn file_from_peers(
        &self,
        id: QuiltPatchId,
        account: &Account,
    ) -> Option<PeerFile> {
        if !self.should_query_peers(id.quilt(), account).await {
            return None;
        }
        self.search_once(Load::PeerFile(id), Box::pin(self.receive_file(id))).await
    }

    async fn receive_file(&self, id: QuiltPatchId) -> Option<PeerFile> {
        let quilt = id.quilt();
        if let Lookup::Hit(entry) = self.cache().lookup(&key(id)) {
            return Some(PeerFile::Entry(entry));
        }
        let request = file_request(id);
        let first = self.query_peers(quilt, &request).await?;
        let Record { length, total, .. } = first.stored.record;
        if length < total || total > self.fills().whole() {
            let file = StoredFile::new(self, id, Location::Peer, first.stored)?;
            return Some(PeerFile::Large(Box::new(file)));
        }
        let peer = Arc::clone(&first.peer);
        let entry = Arc::new(self.receive_entry(quilt, request, first).await?);
        self.cache().admit_with_variants(key(id), &entry).await;
        if self.fills().should_recheck() {
            let quilts = self.clone();
            let digest = entry.record().digest;
            self.fills().spawn(Box::pin(async move { quilts.recheck(id, digest, &peer).await }));
        }
        self.admits(&quilt, entry.record().token).then_some(PeerFile::Entry(entry))
    }

    /// Gets an index from a peer, unless this edge has the whole quilt.
    pub(super) async fn index_from_peers(
        &self,
        id: BlobId,
        account: &Account,
    ) -> Option<Arc<CachedQuiltIndex>> {
        if !self.should_query_peers(id, account).await {
            return None;
        }
        self.search_once(Load::PeerIndex(id), Box::pin(self.receive_index(id))).await
    }

    async fn receive_index(&self, id: BlobId) -> Option<Arc<CachedQuiltIndex>> {
        if let Some(index) = self.kept(&id) {
            return Some(index);
        }
        let request = index_request(id);
        let first = self.query_peers(id, &request).await?;
        let entry = self.receive_entry(id, request, first).await?;
        let listing = entry.slices().concat();
        let index = QuiltIndex::from_list(self.context.encoding, &id, &listing).ok()?;
        self.cache_index(id, index, entry.record().token)
    }

    /// Reads the next bytes of `range` of a large file from any peer, and advances the range.
    pub(super) async fn range_from_peers(
        &self,
        id: QuiltPatchId,
        range: &mut Range<u64>,
    ) -> Option<PayloadSource> {
        let max_length = (self.fills().whole() / 4).clamp(1, MAX_RANGE_BYTES);
        let length = (range.end - range.start).min(max_length);
        let request = PartRequest { offset: range.start, length, ..file_request(id) };
        let received = self.query_peers(id.quilt(), &request).await?;
        range.start += length;
        Some(PayloadSource::Reserved(received.bytes, Arc::new(received.memory)))
    }

    /// Reads `range` of a quilt of `total` bytes from a peer that has this slice.
    pub(super) async fn row_from_peers(
        &self,
        slice: Key,
        total: u64,
        range: Range<u64>,
    ) -> Option<Bytes> {
        let request = PartRequest {
            offset: range.start,
            length: range.end - range.start,
            quilt_length: Some(total),
            ..index_request(slice.id)
        };
        let holders = self.fills().trusted_peers()?.likely_holders(&slice);
        Some(self.query_in_turn(holders, slice.id, &request).await?.bytes)
    }

    /// Runs `search` for one request at a time. Waiting requests share a miss, and find a hit in the cache.
    pub(super) async fn search_once<T>(
        &self,
        load: Load,
        search: impl Future<Output = Option<T>>,
    ) -> Option<T> {
        let flight = self.single_flight.enter(load)?;
        let leader = timeout(SEARCH_TIMEOUT, flight.lead()).await.ok()?;
        if flight.result().is_some() {
            return None;
        }
        let found = search.await;
        if found.is_none() {
            leader.finish(());
        }
        found
    }

    async fn should_query_peers(&self, quilt: BlobId, account: &Account) -> bool {
        self.fills().trusted_peers().is_some()
            && account.may_charge()
            && !matches!(self.cache().lookup(&whole(quilt)), Lookup::Hit(_))
            && self.length_on_disk(quilt).await.is_none()
    }

    async fn query_peers(&self, quilt: BlobId, request: &PartRequest) -> Option<Received> {
        // The keepers come first. Other peers may have single files.
        let mut holders = self.fills().trusted_peers()?.possible_keepers(&quilt);
        // An ejected peer is worth a timeout only if it is expected to have a copy.
        if !self.cache().log().warm.contains(&quilt) {
            holders.retain(|peer| peer.is_well(Instant::now()));
        }
        self.query_in_turn(holders, quilt, request).await
    }

    /// Queries one peer at a time, so that only one sends the bytes.
    async fn query_in_turn(
        &self,
        holders: Vec<Arc<Peer>>,
        quilt: BlobId,
        request: &PartRequest,
    ) -> Option<Received> {
        let peers = self.fills().trusted_peers()?;
        let deadline = Instant::now() + SEARCH_TIMEOUT;
        for peer in holders {
            let reserve = |bytes| self.cache().reserve_by_size(bytes);
            let response = Box::pin(peers.read_quilt_part(&peer, request, reserve)).await;
            if let Some((response, memory)) = response
                && (request.length == 0 || request.length == response.bytes.len() as u64)
                && let Some(stored) = self.accept(quilt, &response)
            {
                return Some(Received { peer, stored, bytes: response.bytes, memory });
            }
            // A response that has started is worth a longer wait.
            if request.length == 0 && Instant::now() >= deadline {
                break;
            }
        }
        None
    }

    /// Decodes the metadata of a response, unless its bytes were purged.
    fn accept(&self, quilt: BlobId, response: &PartResponse) -> Option<Stored> {
        let token = Position { epoch: response.token_epoch, seq: response.token_seq };
        let token = self.fills().accept_token(&quilt, token)?;
        let chunk = Chunk { bytes: Bytes::new(), metadata: response.metadata.clone(), token };
        let mut stored = Stored::decode(&chunk)?;
        stored.record.level = Level::Attested;
        Some(stored)
    }

    /// Fetches the slices after the first one, and checks the digest of the whole part.
    async fn receive_entry(
        &self,
        quilt: BlobId,
        mut request: PartRequest,
        first: Received,
    ) -> Option<Entry> {
        let Stored { record, etag, owner_headers, .. } = first.stored;
        let length = record.length;
        if length > self.fills().whole() || first.bytes.len() as u64 != length.min(SLICE as u64) {
            return None;
        }
        let memory = self.cache().reserve_by_size(entry::cost(length))?;
        let mut hasher = Box::new(blake3::Hasher::new());
        let mut slices = Vec::new();
        while request.offset < length {
            request.length = (length - request.offset).min(SLICE as u64);
            let slice = match request.offset {
                0 => first.bytes.clone(),
                _ => self.query_peers(quilt, &request).await?.bytes,
            };
            hasher.update(&slice);
            slices.push(slice);
            request.offset += request.length;
        }
        if hasher.finalize() != record.digest {
            first.peer.suspected();
            return None;
        }
        Some(Entry::new(record, etag, slices, memory).with(owner_headers))
    }

    /// Compares a peer's file with a verified copy. The peer's memory may be faulty, or the cluster key stolen.
    pub(crate) async fn recheck(&self, id: QuiltPatchId, digest: blake3::Hash, peer: &Peer) {
        let verified = match Box::pin(self.digest_from_warm_quilt(id)).await {
            Some(verified) => Some(verified),
            None => Box::pin(self.digest_from_storage_nodes(id)).await,
        };
        if verified.is_some_and(|verified| verified != digest) {
            self.fills().count_false_attestation();
            peer.lied(&id.quilt());
            self.cache().remove(&key(id));
        }
    }

    async fn digest_from_warm_quilt(&self, id: QuiltPatchId) -> Option<blake3::Hash> {
        let quilt = self.fills().verified_warm_copy(id.quilt()).await?;
        let _core = self.context.cores.acquire().await.ok()?;
        let _memory = self.cache().reserve_by_size(self.most(id, quilt.record().length))?;
        let encoding = self.context.encoding;
        let extraction = tokio::task::spawn_blocking(move || {
            let file = read_patch(encoding, quilt.slices(), id.start(), id.end()).ok()?;
            Some(blake3::hash(&file.data))
        });
        extraction.await.ok()?
    }

    async fn digest_from_storage_nodes(&self, id: QuiltPatchId) -> Option<blake3::Hash> {
        let pending = self.context.storage_nodes.request_hashes(id.quilt())?;
        let hashes = pending.within(RECHECK_TIMEOUT).await?;
        let length = hashes.length();
        let shape = Shape::of(self.context.encoding, length).ok()?;
        let layout = QuiltLayout { id: id.quilt(), length, shape, hashes: Some(hashes) };
        let file = self.context.file_from_storage_nodes(&layout, id.start()..id.end()).await?;
        tokio::task::spawn_blocking(move || blake3::hash(&file.data)).await.ok()
    }
}

fn index_request(quilt: BlobId) -> PartRequest {
    PartRequest { quilt: quilt.as_bytes().to_vec(), ..PartRequest::default() }
}

fn file_request(id: QuiltPatchId) -> PartRequest {
    PartRequest {
        start_column: id.start().into(),
        end_column: id.end().into(),
        ..index_request(id.quilt())
    }
}
