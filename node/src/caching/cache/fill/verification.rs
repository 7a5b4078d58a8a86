//! Verification of a received body, and creation of its cache entry.

use std::{sync::Arc, time::SystemTime};

use bytes::Bytes;
use http::HeaderValue;

use super::{
    body::{Assembly, Source as From},
    error::FillError,
    limits::MIN_SEEK_BYTES,
    task::Task,
};
use crate::{
    content::{etag, media_type},
    entry::{Entry, Level, Part, Record, budget::Reservation},
    overload::ShedReason,
    storage_nodes::PendingHashes,
    verify::Verdict,
};

/// Outcome of verifying a body.
pub(super) enum BodyVerdict {
    /// The body is verified, unless verification is off or it is a probe's.
    Accepted(Arc<Entry>, Vec<From>),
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
    pub(super) async fn verify_body(&self, assembly: Assembly) -> Result<BodyVerdict, FillError> {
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
            _ => Some(Verdict::Skipped),
        };
        let level = match &verdict {
            None => Level::Attested,
            Some(Verdict::Match) => Level::Full,
            Some(Verdict::Mismatch) => return Ok(BodyVerdict::Corrupt(sources)),
            Some(Verdict::Busy) => return Err(FillError::Shed(ShedReason::Verify)),
            Some(Verdict::Skipped) => Level::Origin,
        };
        if level.is_verified() {
            entry = Arc::new(entry.verified(level));
        }
        match verdict {
            None => {
                let upstream = sources.last().map(|source| source.upstream.clone());
                self.recheck_sometimes(&entry, upstream);
            }
            Some(Verdict::Match) => self.shared.announce_verified_blob(self.fill.key, &entry),
            Some(_) => {}
        }
        Ok(BodyVerdict::Accepted(entry, sources))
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
        Entry::new(record, self.etag(), slices, reservation).with_checked_charset()
    }

    pub(super) fn etag(&self) -> HeaderValue {
        etag::etag(&self.fill.key.id)
    }
}
