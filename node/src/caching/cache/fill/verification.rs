//! Verification of a received body, and creation of its cache entry.

use std::{sync::Arc, time::SystemTime};

use bytes::Bytes;
use http::HeaderValue;

use super::{
    body::{Assembly, Source as From},
    error::FillError,
    failover::Failover,
    limits::{LONG_PROOF_PATIENCE, MIN_SEEK_BYTES},
    task::Task,
};
use crate::{
    cache::length,
    content::{etag, media_type},
    entry::{Entry, Level, Part, Record, budget::Reservation},
    overload::ShedReason,
    storage_nodes::PendingHashes,
    verify::{Finding, Verdict},
};

/// Outcome of verifying a body.
pub(super) enum BodyVerdict {
    /// The body is served. Its verification may still be pending.
    Accepted(Arc<Entry>, Vec<From>, Option<Finding>),
    /// The body does not match the blob ID.
    Corrupt(Vec<From>),
}

impl Task {
    /// The hashes of the blob, asked for once.
    pub(super) fn coming(&self) -> Option<&PendingHashes> {
        let request = || {
            let pending = self.shared.verifier.ask(self.fill.key.id)?;
            if self.fill.reads.has_seek_beyond(MIN_SEEK_BYTES) {
                pending.hedge_now();
            }
            Some(pending)
        };
        self.proof.get_or_init(request).as_ref()
    }

    /// Whether slices of a large blob of `total` bytes can be proved: that is worth a wait, since it decides for all of them.
    pub(super) async fn proves_slices(&self, total: u64) -> bool {
        let is_verified = length::cached(&self.shared.cache, self.fill.key.id)
            .is_some_and(|(known, level)| known == total && level.is_verified());
        if self.is_verified_by_cid() || is_verified && self.shared.cache.disk().is_some() {
            return true;
        }
        match self.coming().filter(|_| self.shared.limits.proves_rows) {
            Some(coming) => {
                let hashes = coming.within(LONG_PROOF_PATIENCE).await;
                hashes.is_some_and(|hashes| hashes.length() == total)
            }
            None => false,
        }
    }

    /// Whether the blob is proved to be so long.
    pub(super) async fn is_long(&self, total: u64) -> bool {
        match self.coming() {
            Some(coming) => coming
                .wait_until_overdue(self.shared.limits.hash_wait)
                .await
                .is_some_and(|hashes| hashes.length() == total),
            None => false,
        }
    }

    /// Verifies an assembled body, unless another node has attested it, and builds its entry.
    pub(super) async fn verify_body(
        &self,
        assembly: Assembly,
        failover: &mut Failover,
    ) -> Result<BodyVerdict, FillError> {
        let Assembly { sources, digest, held, total, attested, is_proved } = assembly;
        let slices = self.fill.state.borrow().slices.clone();
        // Create the entry first so that verification shares its memory reservation: worker threads may outlive this
        // fill.
        let mut entry = Arc::new(self.build_unverified_entry(total, digest, slices, held));
        let verdict = match self.fill.key.part {
            _ if is_proved => {
                self.shared.verifier.proved();
                Some(Verdict::Match)
            }
            Part::Whole if self.is_from_region() => {
                Some(Box::pin(self.verify_locally(&entry)).await)
            }
            Part::Whole if self.is_vouched_for(attested, total, &digest) => None,
            Part::Whole => self.check(&entry).await,
            // A probe needs only the length verified.
            Part::Probe if self.is_long(total).await => Some(Verdict::Match),
            Part::Slice(_) if self.shared.limits.strict => {
                return Err(FillError::Unverifiable { total });
            }
            _ => Some(Verdict::Skipped),
        };
        let verdict = match verdict {
            Some(Verdict::Late(pending_verification)) => {
                return Box::pin(self.cross_check_or_verify(
                    failover,
                    entry,
                    pending_verification,
                    sources,
                ))
                .await;
            }
            verdict => verdict,
        };
        let level = match &verdict {
            None => Level::Attested,
            Some(Verdict::Match) => Level::Full,
            Some(Verdict::Mismatch) => return Ok(BodyVerdict::Corrupt(sources)),
            Some(Verdict::Busy) if self.shared.limits.strict => {
                return Err(FillError::Shed(ShedReason::Verify));
            }
            Some(Verdict::Skipped | Verdict::Late(_) | Verdict::Busy) => Level::Origin,
        };
        if level.is_verified() {
            entry = Arc::new(entry.verified(level, self.etag(level)));
        }
        match verdict {
            None => {
                let upstream = sources.last().map(|source| source.upstream.clone());
                self.recheck_sometimes(&entry, upstream);
            }
            Some(Verdict::Match) => self.shared.announce_verified_blob(self.fill.key, &entry),
            Some(_) => {}
        }
        Ok(BodyVerdict::Accepted(entry, sources, None))
    }

    /// Builds an unverified entry from the fetched bytes.
    pub(super) fn build_unverified_entry(
        &self,
        total: u64,
        digest: blake3::Hash,
        slices: Vec<Bytes>,
        reservation: Reservation,
    ) -> Entry {
        let length = slices.iter().map(|slice| slice.len() as u64).sum();
        let media = media_type::sniff(self.fill.state.borrow().beginning(), None);
        let inserted = self.left_origin.get().copied().unwrap_or_else(SystemTime::now);
        let (level, token) = (Level::Origin, self.token());
        let record = Record { length, total, media, level, digest, token, inserted };
        let etag = self.etag(level);
        Entry::new(record, etag, slices, reservation).with_checked_charset()
    }

    /// Returns the `ETag` for this fill. An unverified whole body has none, because another fill could return different
    /// bytes. Unverified slices of a blob come from many fills and share one. If verification is disabled, all bodies
    /// get the normal `ETag`.
    pub(super) fn etag(&self, level: Level) -> HeaderValue {
        let id = &self.fill.key.id;
        if level.is_verified() || !self.shared.limits.checks {
            etag::etag(id)
        } else if self.fill.key.part == Part::Whole {
            etag::NONE
        } else {
            etag::unchecked_etag(id)
        }
    }

    /// Marks an entry as verified, or evicts it, when its delayed verification finishes.
    pub(super) fn await_late_verification(
        &self,
        pending_verification: Finding,
        entry: Arc<Entry>,
        sources: Vec<From>,
    ) {
        let (shared, key) = (Arc::clone(&self.shared), self.fill.key);
        let shutdown = self.shared.shutdown.clone();
        self.shared.tasks.spawn(async move {
            let result = tokio::select! {
                result = pending_verification => result,
                () = shutdown.cancelled() => return,
            };
            match result {
                Ok(true) => {
                    let entry = Arc::new(entry.verified(Level::Full, etag::etag(&key.id)));
                    shared.cache.admit(key, Arc::clone(&entry));
                    shared.offer_to_redis(key, &entry);
                    shared.offer_to_disk_if_owner(key, &entry);
                    shared.announce_verified_blob(key, &entry);
                }
                Ok(false) => {
                    shared.cache.remove(&key);
                    if let [source] = &sources[..] {
                        source.upstream.lied(&key.id);
                    }
                }
                Err(_stopped) => {}
            }
        });
    }
}
