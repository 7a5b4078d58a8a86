//! Files and indexes of quilts, read from and sent to other regions.
//!
//! A file travels as its columns without their padding, and an index as its listing. The receiver verifies both with the
//! hashes from storage nodes.

use std::{
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::{Duration, SystemTime},
};

use bytes::{Bytes, BytesMut};
use futures_util::stream;
use tokio::time::{Instant, timeout_at};
use wcdn_types::{BlobId, ContentId, QuiltPatchId};
use wcdn_walrus::{
    SliverHashes,
    quilt::{self, QuiltIndex, Shape},
};

use super::{
    CachedQuiltIndex, File, Load, PeerFile, Quilts,
    file_entry::{self, Provenance},
    from_disk, key, whole,
};
use crate::{
    cache::{Lookup, fill::StoredBody, payload::PayloadSource},
    clients::Account,
    content::{Source, etag::etag},
    entry::{self, Entry, Key, Level, Part, budget::Reservation},
    fetch::Latch,
    peer::{
        cached::Cached,
        client::Peer,
        regions::Regions,
        wire::{Ask, Found},
    },
    storage_nodes::PendingHashes,
};

/// The part that requests a quilt's index. No file has an empty range of columns.
const INDEX: Part = Part::Patch { start: 0, end: 0 };

/// Minimum wait for the hashes, after a region has responded.
const HASH_WAIT: Duration = Duration::from_secs(1);

/// One lookup of a file or an index.
struct Search<'a> {
    quilts: &'a Quilts,
    regions: &'a Regions,
    key: Key,
    account: &'a Account,
    /// Also keeps the request running for the read from Walrus, which needs the same hashes.
    hashes: PendingHashes,
    has_offer: AtomicBool,
}

/// A response that no known purge covers. Its bytes are not verified yet.
struct Received {
    sender: Arc<Peer>,
    bytes: BytesMut,
    provenance: Provenance,
    hashes: Arc<SliverHashes>,
    _memory: Reservation,
}

impl Quilts {
    /// Reads a file from another region. Sets `released` when Walrus should be read too.
    pub(super) async fn file_from_regions(
        &self,
        id: QuiltPatchId,
        account: &Account,
        released: &Latch,
    ) -> Option<File> {
        let search = self.start_search(key(id), account).await?;
        search.with_head_start(Box::pin(search.read_file(id)), released).await
    }

    /// Like [`Self::file_from_regions`], for an index.
    pub(super) async fn index_from_regions(
        &self,
        id: BlobId,
        account: &Account,
        released: &Latch,
    ) -> Option<Arc<CachedQuiltIndex>> {
        let search = self.start_search(Key { id, part: INDEX }, account).await?;
        search.with_head_start(Box::pin(search.read_index()), released).await
    }

    /// Returns a file or an index that an edge of this region holds, for another region.
    pub(crate) async fn find_for_region(
        &self,
        ask: &Ask,
        account: &Account,
        max_body: u64,
    ) -> Option<Cached<Box<StoredBody>>> {
        let (head, entry) = Box::pin(self.part_in_region(ask.key, account)).await?;
        let token = entry.record().token;
        let length = entry.record().length;
        let total = head.len() as u64 + length;
        if token < ask.least || ask.start > 0 || !self.cache().log().positions.trusts_caches() {
            return None;
        }
        if total > max_body {
            return Some(Cached::Held { total });
        }
        let found = Found { total, token, age: entry.age(), source: Source::Memory };
        let pieces = [Ok(PayloadSource::Bytes(head)), Ok(PayloadSource::Entry(entry, 0..length))];
        let payload = PayloadSource::from_payload_stream(stream::iter(pieces));
        Some(Cached::Body(Box::new(StoredBody { found, payload, record: None })))
    }

    /// Returns the bytes that precede the content in its columns, and the content.
    async fn part_in_region(&self, key: Key, account: &Account) -> Option<(Bytes, Arc<Entry>)> {
        let Part::Patch { start, end } = key.part else { return None };
        let index = match Box::pin(self.held_index(key.id)).await {
            Some(index) => index,
            None => Box::pin(self.index_from_peers(key.id, account)).await?,
        };
        if key.part == INDEX {
            return Some((Bytes::new(), Arc::new(self.index_entry(&index)?)));
        }
        let id = QuiltPatchId::new(key.id, start, end).ok()?;
        if self.cache().log().is_blocked(&ContentId::Patch(id)) {
            return None;
        }
        let patch =
            index.index.patches().iter().find(|it| file_entry::matches_patch_id(it, &id))?;
        let entry = match Box::pin(self.held_file(id)).await {
            Some(entry) => entry,
            None => match Box::pin(self.file_from_peers(id, account)).await? {
                PeerFile::Entry(entry) if entry.record().level.is_verified() => entry,
                _ => return None,
            },
        };
        Some((patch.head(entry.record().length)?.into(), entry))
    }

    /// Returns `None` if other regions cannot be used, or this region has the whole quilt.
    async fn start_search<'a>(&'a self, key: Key, account: &'a Account) -> Option<Search<'a>> {
        let regions = self.fills().regions()?;
        if !account.may_charge()
            || !matches!(self.cache().lookup(&whole(key.id)), Lookup::Miss)
            || Box::pin(self.can_load_whole(key.id, account)).await
        {
            return None;
        }
        let hashes = self.fills().request_hashes(key.id)?;
        Some(Search {
            quilts: self,
            regions,
            key,
            account,
            hashes,
            has_offer: AtomicBool::new(false),
        })
    }
}

impl Search<'_> {
    /// Runs `read`, and sets `released` if no region makes an offer within the head start.
    async fn with_head_start<T>(
        &self,
        mut read: impl Future<Output = Option<T>> + Unpin,
        released: &Latch,
    ) -> Option<T> {
        let mut deadline = Instant::now();
        if !self.regions.has_missed_other_part(self.key) {
            deadline += self.regions.head_start;
        }
        // Other requests for this part wait, and then find it in the cache.
        let load = Load::RegionPart(self.key);
        let permit = self.quilts.single_flight.acquire(load, self.regions.timeout).await;
        if let Ok(found) = timeout_at(deadline, &mut read).await {
            return found;
        }
        if !self.has_offer.load(Relaxed) {
            drop(permit);
            released.set();
        }
        read.await
    }

    async fn read_file(&self, id: QuiltPatchId) -> Option<File> {
        let cache = self.quilts.cache();
        if let Lookup::Hit(entry) = cache.lookup(&self.key) {
            return Some(File::Entry(entry));
        }
        let mut received = self.receive().await?;
        let shape = Shape::of(self.quilts.context.encoding, received.hashes.length()).ok()?;
        let count = id.end() - id.start();
        let length = usize::from(count) * shape.column_len();
        if received.bytes.len() > length || length as u64 > self.quilts.fills().whole() {
            return None;
        }
        let memory = cache.reserve_by_size(entry::cost(length as u64))?;
        received.bytes.resize(length, 0);
        let mut bytes = received.bytes.split().freeze();
        let columns: Vec<Bytes> = (0..count).map(|_| bytes.split_to(shape.column_len())).collect();
        self.verify(&received, id.start()..id.end(), columns.clone()).await?;
        let provenance = received.provenance;
        let extraction = tokio::task::spawn_blocking(move || {
            let patch = quilt::read_columns(shape, &columns, count).ok()?;
            Some(file_entry::build_file_entry(patch, provenance, etag(&id), memory))
        });
        let entry = Arc::new(extraction.await.ok()??);
        cache.admit(self.key, Arc::clone(&entry));
        cache.disk().inspect(|disk| disk.store(from_disk::object(id), 0, &entry));
        Some(File::Entry(entry))
    }

    async fn read_index(&self) -> Option<Arc<CachedQuiltIndex>> {
        let id = self.key.id;
        if let Some(index) = self.quilts.kept(&id) {
            return Some(index);
        }
        let received = self.receive().await?;
        let index =
            QuiltIndex::from_list(self.quilts.context.encoding, &id, &received.bytes).ok()?;
        let (count, bytes) = index.to_columns();
        self.verify(&received, 0..count, vec![bytes.into()]).await?;
        self.quilts.cache_index(id, index, received.provenance.token)
    }

    async fn receive(&self) -> Option<Received> {
        let fills = self.quilts.fills();
        let ask = fills.region_request(self.regions, self.key, None);
        let offer = Box::pin(self.regions.find(&ask)).await;
        let offer = offer.filter(|offer| offer.total() <= fills.whole())?;
        self.has_offer.store(true, Relaxed);
        let charge = fills.charge(self.account).ok()?;
        charge.spend();
        let memory = self.quilts.cache().reserve_by_size(offer.total())?;
        let mut download = offer.open(&ask).await?;
        let found = *download.found();
        let token = fills.accept_token(&self.key.id, found.token)?;
        let hashes = self.hashes.wait_until_overdue(HASH_WAIT).await?;
        let sender = Arc::clone(download.peer());
        let mut bytes = BytesMut::with_capacity(usize::try_from(found.total).ok()?);
        while let Some(piece) = download.next().await.inspect_err(|it| sender.failed(it)).ok()? {
            bytes.extend_from_slice(&piece);
        }
        let inserted = SystemTime::now().checked_sub(found.age)?;
        let provenance = Provenance { level: Level::Full, token, inserted };
        Some(Received { sender, bytes, provenance, hashes, _memory: memory })
    }

    /// Returns `None` on a mismatch. That is not held against the sender, because the quilt's writer may have used
    /// another layout.
    async fn verify(
        &self,
        received: &Received,
        columns: Range<u16>,
        bytes: Vec<Bytes>,
    ) -> Option<()> {
        let context = &self.quilts.context;
        let is_valid = context.verify_columns(&received.hashes, columns, bytes).await;
        context.record_column_verification(is_valid);
        is_valid.then(|| received.sender.served())
    }
}
