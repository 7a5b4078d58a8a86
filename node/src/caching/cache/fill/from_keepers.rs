//! Cache fills from the memory and disks of other edges in the region.
//!
//! These requests start no fill on the peer, so even a blob's owner can send them without causing a loop. A peer sends
//! only bytes that it has verified, so no storage node is needed.

use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, SystemTime},
};

use tokio::time::Instant;

use super::{
    body::Stop,
    slicing::Slicer,
    task::{ArrivingShare, Task},
    upstream::Upstream,
};
use crate::{
    content::media_type,
    entry::{self, Entry, Key, Level, Part, Record, budget::Reservation},
    fetch::plan::Source,
    peer::{
        cached::Cached,
        client::{Download, Peer},
        keepers::KEEPER_TIMEOUT,
    },
};

/// Total wait for response headers after which no further peer is tried. It allows for two hung peers.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum peers that are queried for a blob that is not known to be warm. Every slow fill sends these requests.
const MAX_NEIGHBORS: usize = 3;

impl Task {
    /// Copies the entry from the first peer that stores it.
    ///
    /// # Errors
    /// [`Stop::Large`] if the blob is too large to hold in one entry, or a failure if there is no memory for it.
    pub(super) async fn load_from_peers(&self, source: Source) -> Result<Option<Arc<Entry>>, Stop> {
        let Some(peers) = &self.shared.peers else { return Ok(None) };
        let mut holders = peers.possible_keepers(&self.fill.key.id);
        if source == Source::Neighbors {
            // An ejected peer is worth a timeout only if it is expected to have a copy.
            holders.retain(|peer| peer.is_well(Instant::now()));
            holders.truncate(MAX_NEIGHBORS);
        }
        self.load_from_holders(holders).await
    }

    /// Like [`Self::load_from_peers`], but queries these peers.
    pub(super) async fn load_from_holders(
        &self,
        holders: Vec<Arc<Peer>>,
    ) -> Result<Option<Arc<Entry>>, Stop> {
        let key = self.fill.key;
        let mut waited = Duration::ZERO;
        for peer in holders {
            if waited >= SEARCH_TIMEOUT {
                break;
            }
            let sent = Instant::now();
            let response = self.request_copy(&peer, key, self.total).await;
            waited += sent.elapsed();
            match response {
                Cached::Body(download) => {
                    if let Some(entry) = self.receive_copy(key, download).await? {
                        if key.part == Part::Whole {
                            self.recheck_sometimes(&entry, Some(Upstream::Peer(peer)));
                        }
                        return Ok(Some(entry));
                    }
                }
                Cached::Held { total } if total > self.shared.limits.whole => {
                    // The first bytes provide a token for the length, and the media type.
                    let beginning = Key { part: Part::Beginning, ..key };
                    if let Cached::Body(download) =
                        self.request_copy(&peer, beginning, Some(total)).await
                        && let Some(entry) = self.receive_copy(beginning, download).await?
                    {
                        self.adopted.get_or_init(|| entry.record().token);
                        self.remember_length(total);
                        return Err(Stop::Large { total });
                    }
                }
                _ => {}
            }
        }
        Ok(None)
    }

    async fn request_copy(&self, peer: &Arc<Peer>, key: Key, total: Option<u64>) -> Cached {
        let limits = &self.shared.limits;
        let mut ask = self.shared.copy_request(key, total, KEEPER_TIMEOUT);
        ask.least = ask.least.max(self.least);
        let max_body = if key.part == Part::Whole { limits.whole } else { u64::MAX };
        Arc::clone(peer).open_cached(&ask, max_body).await
    }

    /// Receives and caches a body. Readers see none of it before the end, so any other source can follow a failure.
    async fn receive_copy(
        &self,
        key: Key,
        download: Box<Download>,
    ) -> Result<Option<Arc<Entry>>, Stop> {
        let total = download.found().total;
        if self.total.is_some_and(|expected| expected != total) {
            return Ok(None);
        }
        let range = key.part.range(total, self.shared.limits.slice_of(self.total));
        let length = range.end - range.start;
        // The network may be receiving a body at the same time, with the fill's own share.
        let share = ArrivingShare::default();
        // Any other source needs the same memory, so an aggregator request would be wasted.
        let reservation = self.wait_for_room(&share, entry::cost(length)).await?;
        self.is_copying.store(true, Relaxed);
        let entry = Box::pin(self.read_copy(key, download, length, reservation)).await;
        self.is_copying.store(false, Relaxed);
        Ok(entry)
    }

    async fn read_copy(
        &self,
        key: Key,
        mut download: Box<Download>,
        length: u64,
        reservation: Reservation,
    ) -> Option<Arc<Entry>> {
        let found = *download.found();
        let token = self.shared.accept_token(&key.id, found.token)?;
        let peer = Arc::clone(download.peer());
        let mut slicer = Slicer::new(0..length);
        let mut hasher = blake3::Hasher::new();
        while let Some(bytes) = download.next().await.inspect_err(|it| peer.failed(it)).ok()? {
            hasher.update(&bytes);
            slicer.extend(&bytes);
        }
        let digest = hasher.finalize();
        if key.part == Part::Whole {
            let voucher = self.shared.peers.as_ref()?.voucher();
            let attestation = voucher.open(&key.id, download.attestation()?).ok();
            if !self.is_vouched_for(attestation, found.total, &digest) {
                return None;
            }
        }
        peer.served();
        let slices = slicer.take_complete_slices();
        let beginning = slices.first().cloned().unwrap_or_default();
        let now = SystemTime::now();
        let record = Record {
            length,
            total: found.total,
            media: media_type::sniff(&beginning, None),
            level: Level::Attested,
            digest,
            token,
            inserted: now.checked_sub(found.age).unwrap_or(now),
        };
        let entry = Entry::new(record, self.etag(), slices, reservation);
        let entry = Arc::new(entry.with_checked_charset());
        self.shared.cache.admit(key, Arc::clone(&entry));
        Some(entry)
    }
}
