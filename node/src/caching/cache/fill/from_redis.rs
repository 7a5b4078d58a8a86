//! A blob from the region's Redis, slice by slice, each attested by whoever checked the whole.

use std::{pin::pin, sync::Arc};

use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt, stream};

use super::{
    Fills, error::FillError, failover::Failover, request::FillSource, state::Head, task::Task,
};
use crate::{
    cache::redis::{FIND_COST, Found},
    content::Source,
    entry::{self, Entry, Part, Record, SLICE, budget::Reservation},
    origin::{
        Origin,
        attempt::{AttemptError, ByteRange},
    },
    peer::Peers,
};

/// What Redis gave.
pub(super) enum FromRedis {
    /// All of it, if some of it with the help of origins.
    Whole(Arc<Entry>),
    /// Nothing that can be used.
    Nothing,
}

/// Where the slices come from that Redis lost while it was read.
struct Rest {
    failover: Failover,
    /// Who gave a slice other than was attested, and its digest.
    odd: Vec<(Arc<Origin>, blake3::Hash)>,
}

/// Slices that are asked for at once: a large blob takes fewer round trips.
const SLICES_AHEAD: usize = 4;

impl Fills {
    /// Returns the region's other edges, once this edge knows which of their copies were purged.
    pub(crate) fn trusted_peers(&self) -> Option<&Peers> {
        self.shared.peers.as_ref().filter(|_| self.log().positions.trusts_caches())
    }
}

impl Task {
    /// Reads the blob from the region's Redis, which holds only whole blobs.
    ///
    /// # Errors
    /// When readers were promised the blob, and neither Redis nor any origin has the rest of it.
    pub(super) async fn ask_region(&self) -> Result<FromRedis, FillError> {
        let Some(redis) = self.shared.redis.as_ref().filter(|_| self.fill.key.part == Part::Whole)
        else {
            return Ok(FromRedis::Nothing);
        };
        // Room for whatever is found, before it comes.
        let room = || self.shared.cache.reserve(FIND_COST);
        match Box::pin(redis.find(&self.fill.key.id, room)).await {
            Some((found, held)) if found.attested().record.token >= self.least => {
                Box::pin(self.receive_slices(&found, held)).await
            }
            _ => Ok(FromRedis::Nothing),
        }
    }

    /// Takes slice after slice, each shown to readers as it comes: its digest was attested, so it
    /// need not wait for the others.
    async fn receive_slices(
        &self,
        found: &Found,
        mut held: Reservation,
    ) -> Result<FromRedis, FillError> {
        let record = found.attested().record.clone();
        let count = found.attested().slices.len();
        let cost = entry::cost(record.length);
        if record.length > self.shared.limits.whole {
            return Ok(FromRedis::Nothing);
        }
        if cost > held.bytes() {
            let Some(more) = self.make_room(&self.share, cost) else {
                return Ok(FromRedis::Nothing);
            };
            held = more;
        }
        let (mut rest, mut last) = (None, None);
        let mut slices =
            pin!(stream::iter(0..count).map(|n| found.slice(n)).buffered(SLICES_AHEAD).enumerate());
        while let Some((n, slice)) = slices.next().await {
            let slice = match slice {
                Some(slice) => slice,
                None => self.fetch_slice(&mut rest, found, n).await?,
            };
            // Readers get the last slice from the cached entry, so that their next request is a hit.
            match n + 1 < count {
                true => self.show_slice(slice, &record),
                false => last = Some(slice),
            }
        }
        let slices = self.fill.state.borrow().slices.iter().cloned().chain(last).collect();
        let entry = Arc::new(Entry::new(record.clone(), self.etag(), slices, held));
        self.shared.cache.admit(self.fill.key, Arc::clone(&entry));
        if rest.is_some() {
            self.shared.offer_to_redis(self.fill.key, &entry);
        }
        self.recheck_sometimes(&entry, None);
        Ok(FromRedis::Whole(entry))
    }

    /// Shows readers a slice; with the first one, what they are promised.
    fn show_slice(&self, slice: Bytes, record: &Record) {
        self.has_length(record.length);
        self.fill.state.send_modify(|state| {
            state.got += slice.len() as u64;
            state.slices.push(slice);
            state.head.get_or_insert_with(|| self.attested_head(record));
        });
    }

    /// A slice that is gone from Redis, from an origin, or from wherever the fill has its bytes; its digest proves it.
    ///
    /// One origin that gives something else may lie. If two give the same, it was the node that
    /// attested the blob: its record goes.
    async fn fetch_slice(
        &self,
        rest: &mut Option<Rest>,
        found: &Found,
        n: usize,
    ) -> Result<Bytes, FillError> {
        self.charge.spend();
        let id = self.fill.key.id;
        let attested = found.attested();
        if let FillSource::Ipfs(body) = &self.way {
            let start = n as u64 * SLICE as u64;
            return Box::pin(self.read_ipfs_range(body, start..start + attested.slice_len(n)))
                .await;
        }
        let Rest { failover, odd } = rest.get_or_insert_with(|| {
            let (pool, length) = (&self.shared.pool, Some(attested.record.length));
            let failover = Failover::for_blob(pool, &self.shared.cache, &id, length);
            Rest { failover: failover.preferring_byte_range(), odd: Vec::new() }
        });
        loop {
            let permit = match failover.next() {
                Ok(permit) => permit,
                Err(error) if odd.is_empty() => return Err(error),
                Err(_) => return Err(self.disprove(failover).await),
            };
            let (origin, slice) = self.receive_slice(permit, failover, found, n).await;
            match slice {
                Ok(slice) if attested.is_slice(n, &slice) => {
                    odd.drain(..).for_each(|(origin, _)| origin.lied(&id));
                    origin.served();
                    failover.put_back(origin);
                    return Ok(slice);
                }
                Ok(slice) => {
                    let digest = blake3::hash(&slice);
                    failover.lied(&origin);
                    if odd.iter().any(|(_, other)| *other == digest) {
                        tracing::error!(blob = %id, "a node in this cluster attested data that does not match the blob ID");
                        self.shared.metrics.false_attestations.inc();
                        return Err(self.disprove(failover).await);
                    }
                    odd.push((origin, digest));
                }
                Err(error) => failover.failed(&origin, &error),
            }
        }
    }

    async fn receive_slice(
        &self,
        permit: crate::origin::Permit,
        failover: &mut Failover,
        found: &Found,
        n: usize,
    ) -> (Arc<Origin>, Result<Bytes, AttemptError>) {
        let start = n as u64 * SLICE as u64;
        let end = start + found.attested().slice_len(n);
        let part =
            ByteRange { range: start..=end - 1, total: Some(found.attested().record.length) };
        let mut download = match self.open(permit, failover, Some(part)).await {
            Ok(download) => download,
            Err((origin, error)) => return (origin, Err(error)),
        };
        let length = usize::try_from(end - start).unwrap_or(SLICE);
        let mut slice = BytesMut::with_capacity(length);
        let received = loop {
            match download.next().await {
                Ok(Some(bytes)) => {
                    self.shared.metrics.origin.bytes.inc_by(bytes.len() as u64);
                    slice.extend_from_slice(&bytes);
                }
                Ok(None) => break Ok(slice.freeze()),
                Err(error) => break Err(error),
            }
        };
        (Arc::clone(download.origin()), received)
    }

    /// Drops a record that origins contradict: whoever asks next gets the blob from them.
    async fn disprove(&self, failover: &Failover) -> FillError {
        let id = self.fill.key.id;
        if let Some(redis) = &self.shared.redis {
            let _removed = redis.remove(&id).await;
        }
        FillError::Corrupt { tried: failover.tried().clone() }
    }

    fn attested_head(&self, record: &Record) -> Head {
        Head {
            total: record.length,
            media: record.media.clone(),
            etag: self.etag(),
            source: Source::Redis,
            level: record.level,
            token: record.token,
        }
    }
}
