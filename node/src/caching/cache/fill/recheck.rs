//! Background verification of a sample of attested content. The attesting edge's memory may be faulty, or its key stolen.
//!
//! Reads of a warm blob must stay in the region, so its ID is computed locally. Unless that confirms the bytes, the hashes
//! from storage nodes decide, as for any other blob.

use std::{
    future::poll_fn,
    sync::Arc,
    time::{Duration, SystemTime},
};

use bytes::Buf as _;
use tokio::{sync::SemaphorePermit, time::timeout};
use wcdn_types::BlobId;
use wcdn_walrus::SliverHashes;

use super::{Fills, slicing::Slicer, task::Task, upstream::Upstream};
use crate::{
    cache::{Lookup, disk::Object},
    content::{etag, media_type},
    entry::{self, Entry, Key, Level, Part, Record},
    peer::{cached::Cached, keepers::KEEPER_TIMEOUT},
    verify::Verdict,
};

/// Timeout for each of a recheck's waits: for its turn, for a copy, and for hashes.
const RECHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// Largest quilt that is copied to recheck one of its files.
const MAX_COPIED_BYTES: u64 = 32 << 20;

impl Task {
    /// Starts a recheck of a whole blob, with the probability `verify.recheck`.
    pub(super) fn recheck_sometimes(&self, entry: &Arc<Entry>, upstream: Option<Upstream>) {
        let fills = self.fills();
        // The key of IPFS content is not its blob ID.
        if !self.is_verified_by_cid() && fills.should_recheck() {
            fills.spawn(fills.clone().recheck(self.fill.key, Arc::clone(entry), upstream));
        }
    }
}

impl Fills {
    /// Decides at random whether to verify content that another edge has attested.
    pub(crate) fn should_recheck(&self) -> bool {
        rand::random::<f64>() < self.shared.limits.recheck
    }

    /// Counts attested content that failed verification.
    pub(crate) fn count_false_attestation(&self) {
        self.shared.metrics.false_attestations.inc();
    }

    /// Returns a warm blob that this edge has verified itself. No request leaves the region.
    ///
    /// The blob is cached, so that further files of a quilt need neither a peer nor a recheck.
    pub(crate) async fn verified_warm_copy(&self, id: BlobId) -> Option<Arc<Entry>> {
        let _permit = self.begin_local_recheck(&id).await?;
        let key = Key { id, part: Part::Whole };
        let copy = match self.shared.cache.lookup(&key) {
            Lookup::Hit(entry) if entry.record().level == Level::Full => return Some(entry),
            Lookup::Hit(entry) => entry,
            _ => timeout(RECHECK_TIMEOUT, Box::pin(self.copy_from_region(key))).await.ok()??,
        };
        if !self.matches_id(id, &copy, None).await? {
            return None;
        }
        let verified = Arc::new(copy.verified(Level::Full));
        self.shared.cache.admit(key, Arc::clone(&verified));
        Some(verified)
    }

    /// Waits for the turn to compute an ID. Returns `None` after a timeout, or if the blob is not warm.
    async fn begin_local_recheck(&self, id: &BlobId) -> Option<SemaphorePermit<'_>> {
        if !self.log().warm.contains(id) {
            return None;
        }
        timeout(RECHECK_TIMEOUT, self.shared.local_recheck.acquire()).await.ok()?.ok()
    }

    /// Reads an unverified copy from a peer or Redis. A fill would serve it at once, and could continue at an origin.
    async fn copy_from_region(&self, key: Key) -> Option<Arc<Entry>> {
        let ask = self.shared.copy_request(key, None, KEEPER_TIMEOUT);
        let max_bytes = MAX_COPIED_BYTES.min(self.whole());
        let Cached::Body(mut body) = Box::pin(self.find_in_region(&ask, max_bytes)).await else {
            return None;
        };
        let total = body.found.total;
        let token = self.shared.local_token(body.found.token)?;
        if total > max_bytes || !self.has_spare_memory(total) {
            return None;
        }
        let memory = self.shared.cache.reserve_by_size(entry::cost(total))?;
        let mut slicer = Slicer::new(0..total);
        let mut hasher = blake3::Hasher::new();
        while let Some(chunk) = poll_fn(|cx| body.payload.poll_chunk(usize::MAX, cx)).await {
            let chunk = chunk.ok()?;
            hasher.update(chunk.chunk());
            slicer.extend(chunk.chunk());
        }
        let slices = slicer.take_complete_slices();
        let record = Record {
            length: total,
            total,
            media: media_type::sniff(slices.first()?, None),
            level: Level::Origin,
            digest: hasher.finalize(),
            token,
            inserted: SystemTime::now(),
        };
        Some(Arc::new(
            Entry::new(record, etag::etag(&key.id), slices, memory).with_checked_charset(),
        ))
    }

    async fn recheck(self, key: Key, entry: Arc<Entry>, upstream: Option<Upstream>) {
        let shared = &self.shared;
        let Some(is_intact) = self.is_intact(key.id, &entry).await else { return };
        if is_intact {
            shared.cache.admit(key, Arc::new(entry.verified(Level::Full)));
            return;
        }
        tracing::error!(blob = %key.id, "a node in this cluster attested data that does not match the blob ID");
        self.count_false_attestation();
        upstream.inspect(|upstream| upstream.lied(&key.id));
        shared.cache.remove(&key);
        shared.cache.disk().inspect(|disk| disk.discard(Object::blob(key.id)));
        shared.notes.iter().for_each(|notes| notes.forget(&key.id));
        if let Some(redis) = &shared.redis {
            let _removed = redis.remove(&key.id).await;
        }
    }

    /// Returns whether an entry has the blob's bytes, or `None` if that cannot be determined now.
    async fn is_intact(&self, id: BlobId, entry: &Arc<Entry>) -> Option<bool> {
        // A mismatch is not conclusive: the bytes of an inconsistently encoded blob also yield another ID.
        if let Some(_permit) = self.begin_local_recheck(&id).await
            && self.matches_id(id, entry, None).await == Some(true)
        {
            return Some(true);
        }
        let hashes = match self.request_hashes(id) {
            Some(pending) => Some(pending.within(RECHECK_TIMEOUT).await?),
            None => None,
        };
        self.matches_id(id, entry, hashes).await
    }

    async fn matches_id(
        &self,
        id: BlobId,
        entry: &Arc<Entry>,
        hashes: Option<Arc<SliverHashes>>,
    ) -> Option<bool> {
        match self.shared.verifier.prove(id, Arc::clone(entry), hashes).await {
            Verdict::Match => Some(true),
            Verdict::Mismatch => Some(false),
            Verdict::Skipped | Verdict::Busy => None,
        }
    }
}
