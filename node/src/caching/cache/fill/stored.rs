//! Reads of content that is already cached, on behalf of another edge. They start no fill and cache nothing.

use std::{ops::Range, sync::Arc};

use futures_util::{StreamExt as _, stream};

use super::{Fills, Network, error::FillError};
use crate::{
    cache::{
        Lookup,
        disk::{Object, stream::DiskStream},
        payload::PayloadSource,
        redis::FIND_COST,
    },
    content::Source,
    entry::{Key, Part, Record, SLICE, budget::Reservation},
    peer::{
        cached::Cached,
        client::{Download, RELAY_WINDOW},
        regions::MAX_INLINE_BYTES,
        wire::{Ask, Found},
    },
};

/// Cached bytes, which are read as they are sent.
pub(crate) struct StoredBody {
    pub(crate) found: Found,
    pub(crate) payload: PayloadSource,
    /// The record to attest, if one describes the whole blob.
    pub(crate) record: Option<Record>,
}

type StoredCopy = Cached<Box<StoredBody>>;

impl Fills {
    /// Looks in this edge's memory and on its disk.
    pub(crate) async fn find_on_edge(&self, ask: &Ask, max_body: u64) -> StoredCopy {
        if !self.log().positions.trusts_caches() {
            return Cached::Missing;
        }
        // This comes first, so that a fill that ends during the lookup is seen in one of the two places.
        let is_filling = self.shared.table.lock().contains_key(&(ask.key, Network::Native));
        let is_intended = self.regions().is_some_and(|it| it.intends_to_fetch(&ask.key));
        if let Some(copy) = self.find_in_memory(ask, max_body) {
            return copy;
        }
        let copy = Box::pin(self.find_on_disk(ask, max_body)).await;
        copy.unwrap_or(if is_filling || is_intended { Cached::Fetching } else { Cached::Missing })
    }

    /// Looks on this edge, on the peers that may store the content, and in Redis.
    pub(crate) async fn find_in_region(&self, ask: &Ask, max_body: u64) -> StoredCopy {
        let mut result = self.find_on_edge(ask, max_body).await;
        if result.is_found() || !self.log().positions.trusts_caches() {
            return result;
        }
        let peers = self.shared.peers.as_ref().map(|peers| peers.likely_holders(&ask.key));
        for peer in peers.unwrap_or_default() {
            let response = if max_body > MAX_INLINE_BYTES {
                peer.open_for_relay(ask, max_body).await
            } else {
                peer.open_cached(ask, max_body).await
            };
            match response {
                Cached::Body(download) => {
                    let window = self.shared.cache.reserve(max_body.min(RELAY_WINDOW));
                    return window.map_or(Cached::Missing, |window| relay(download, window));
                }
                Cached::Held { total } => return Cached::Held { total },
                Cached::Fetching => result = Cached::Fetching,
                Cached::Throttled | Cached::Missing => {}
            }
        }
        Box::pin(self.find_in_redis(ask, max_body)).await.unwrap_or(result)
    }

    fn find_in_memory(&self, ask: &Ask, max_body: u64) -> Option<StoredCopy> {
        [Part::Whole, ask.key.part, Part::Probe].into_iter().find_map(|part| {
            let Lookup::Hit(entry) = self.shared.cache.lookup(&Key { part, ..ask.key }) else {
                return None;
            };
            let record = entry.record();
            let total = record.total;
            let range = self.shareable_range(ask, record)?;
            if self.needs_slices(ask, total) {
                return Some(Cached::Held { total });
            }
            // The slice size of this edge applies, which may differ from the requester's.
            let base = part.range(total, self.slice_of(total)).start;
            let range = range.start.checked_sub(base)?..range.end.checked_sub(base)?;
            // Only the length in a probe's entry is verified.
            if part == Part::Probe || range.end > record.length {
                return None;
            }
            if range.end - range.start > max_body {
                return Some(Cached::Held { total });
            }
            Some(body(record, Source::Memory, PayloadSource::Entry(Arc::clone(&entry), range)))
        })
    }

    async fn find_on_disk(&self, ask: &Ask, max_body: u64) -> Option<StoredCopy> {
        let cache = &self.shared.cache;
        let disk = cache.disk()?;
        let object = Object::blob(ask.key.id);
        let stored = disk.describe(object).await?;
        let total = stored.record.total;
        let range = self.shareable_range(ask, &stored.record)?;
        if self.needs_slices(ask, total) {
            return Some(Cached::Held { total });
        }
        if !disk.contains(object, range.clone()) {
            return None;
        }
        let length = range.end - range.start;
        if length > max_body {
            return Some(Cached::Held { total });
        }
        if range.end > stored.range.end {
            // Later writes have their own tokens, which are known only after reading them.
            let entry =
                disk.load(object, Some(range), |bytes| cache.reserve_by_size(bytes)).await?;
            let record = entry.record().clone();
            let payload = PayloadSource::Entry(Arc::new(entry), 0..length);
            return (record.token >= ask.least).then(|| body(&record, Source::Memory, payload));
        }
        let records = DiskStream::new(Arc::clone(cache), object, range);
        let payloads = stream::try_unfold(records, |mut records| async move {
            match records.next().await {
                Some(payload) => Ok(Some((payload, records))),
                None if records.remaining().is_empty() => Ok(None),
                None => Err(interrupted()),
            }
        });
        Some(body(&stored.record, Source::Memory, PayloadSource::from_payload_stream(payloads)))
    }

    async fn find_in_redis(&self, ask: &Ask, max_body: u64) -> Option<StoredCopy> {
        let redis = self.redis().filter(|_| ask.key.part == Part::Whole && ask.start == 0)?;
        let record = redis.record(&ask.key.id).await?;
        if self.shareable_range(ask, &record)?.end > max_body {
            return Some(Cached::Held { total: record.total });
        }
        // The first slice stays in memory while each later one is sent.
        let reserve = || self.shared.cache.reserve(FIND_COST + SLICE as u64);
        let (found, memory) = redis.find(&ask.key.id, reserve).await?;
        let record = found.attested().record.clone();
        let count = found.attested().slices.len();
        let shared = Arc::new((found, memory));
        let slices = stream::iter(0..count).then(move |number| {
            let shared = Arc::clone(&shared);
            async move { shared.0.slice(number).await.ok_or_else(interrupted) }
        });
        let payload = PayloadSource::from_byte_stream(slices);
        self.shareable_range(ask, &record).map(|_| body(&record, Source::Redis, payload))
    }

    /// Returns the requested bytes of the blob, if the copy is verified and newer than the requester's last purge.
    fn shareable_range(&self, ask: &Ask, record: &Record) -> Option<Range<u64>> {
        let part = ask.key.part.range(record.total, ask.slice);
        let start = part.start.checked_add(ask.start).filter(|start| *start <= part.end)?;
        // Only a whole blob has an attestation that states its level.
        let is_shareable =
            record.level.is_verified() || !self.checks() && ask.key.part == Part::Whole;
        (is_shareable && record.token >= ask.least).then_some(start..part.end)
    }

    fn needs_slices(&self, ask: &Ask, total: u64) -> bool {
        matches!(ask.key.part, Part::Whole | Part::Probe) && total > self.whole()
    }
}

fn body(record: &Record, source: Source, payload: PayloadSource) -> StoredCopy {
    let age = record.inserted.elapsed().unwrap_or_default();
    let found = Found { total: record.total, token: record.token, age, source };
    let record = (record.length == record.total).then(|| record.clone());
    Cached::Body(Box::new(StoredBody { found, payload, record }))
}

fn relay(download: Box<Download>, window: Reservation) -> StoredCopy {
    let found = Found { source: Source::Peer, ..*download.found() };
    let pieces = stream::try_unfold((download, window), |(mut download, window)| async move {
        let piece = download.next().await.map_err(|_| interrupted());
        piece.map(|piece| piece.map(|piece| (piece, (download, window))))
    });
    let payload = PayloadSource::from_byte_stream(pieces);
    Cached::Body(Box::new(StoredBody { found, payload, record: None }))
}

/// Returns the error that resets a response. The requester resumes from another source.
fn interrupted() -> Arc<FillError> {
    Arc::new(FillError::Abandoned)
}
