//! Compares a body with a second origin's copy when verification is delayed.
//!
//! Verification jobs queue when many new blobs arrive at once. Without a second copy, the first viewers would receive a
//! complete response on the word of a single, possibly malicious, origin.

use std::{sync::Arc, time::Duration};

use tokio::time::timeout;

use super::{
    body::Source as From, error::FillError, failover::Failover, task::Task,
    verification::BodyVerdict,
};
use crate::{
    entry::{Entry, Level},
    origin::Origin,
    overload::ShedReason,
    verify::Finding,
};

/// Result of comparing a body with a second origin's copy.
enum CrossCheckOutcome {
    /// The copies match.
    Match,
    /// This origin returned different bytes.
    Mismatch(Arc<Origin>),
}

/// Timeout for downloading the second copy.
const CROSS_CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for verification when two origins disagree. Slightly below the default viewer timeout.
const ORIGIN_MISMATCH_VERIFY_TIMEOUT: Duration = Duration::from_secs(24);

impl Task {
    /// Accepts a body that two origins agree on, or waits for verification if they disagree. If no second origin
    /// responds in time, the first is trusted until verification finishes.
    ///
    /// # Errors
    /// [`ShedReason::Verify`] if the origins disagree and verification times out.
    pub(super) async fn cross_check_or_verify(
        &self,
        failover: &mut Failover,
        entry: Arc<Entry>,
        mut pending_verification: Finding,
        sources: Vec<From>,
    ) -> Result<BodyVerdict, FillError> {
        let comparison = tokio::select! {
            biased;
            result = &mut pending_verification => return Ok(self.verdict_from_verification(result.ok(), entry, sources)),
            comparison = timeout(CROSS_CHECK_TIMEOUT, self.compare_with_next_origin(failover, &entry)) => comparison.ok().flatten(),
        };
        let Some(CrossCheckOutcome::Mismatch(other)) = comparison else {
            return Ok(BodyVerdict::Accepted(entry, sources, Some(pending_verification)));
        };
        match timeout(ORIGIN_MISMATCH_VERIFY_TIMEOUT, pending_verification).await {
            Ok(result) => {
                if matches!(result, Ok(true)) {
                    other.lied(&self.fill.key.id);
                }
                Ok(self.verdict_from_verification(result.ok(), entry, sources))
            }
            Err(_) => Err(FillError::Shed(ShedReason::Verify)),
        }
    }

    /// Converts a verification result, if there is one, into a verdict.
    fn verdict_from_verification(
        &self,
        matches: Option<bool>,
        entry: Arc<Entry>,
        sources: Vec<From>,
    ) -> BodyVerdict {
        match matches {
            Some(false) => BodyVerdict::Corrupt(sources),
            Some(true) => {
                let entry = Arc::new(entry.verified(Level::Full, self.etag(Level::Full)));
                self.shared.announce_verified_blob(self.fill.key, &entry);
                BodyVerdict::Accepted(entry, sources, None)
            }
            None => BodyVerdict::Accepted(entry, sources, None),
        }
    }

    /// Compares the entry with the copy from the next origin that serves the blob; `None` if none does. That origin
    /// stays in the failover order, because it is the next source if the first copy is corrupt.
    async fn compare_with_next_origin(
        &self,
        failover: &mut Failover,
        entry: &Entry,
    ) -> Option<CrossCheckOutcome> {
        let record = entry.record();
        let mut download = loop {
            let permit = failover.next().ok()?;
            self.charge.spend();
            match self.open(permit, failover, None).await {
                Ok(download) => break download,
                Err((origin, error)) => failover.failed(&origin, &error),
            }
        };
        let origin = Arc::clone(download.origin());
        failover.put_back(Arc::clone(&origin));
        if download.total() != record.total {
            return Some(CrossCheckOutcome::Mismatch(origin));
        }
        let mut hasher = blake3::Hasher::new();
        loop {
            match download.next().await {
                Ok(Some(bytes)) => {
                    self.shared.metrics.origin.bytes.inc_by(bytes.len() as u64);
                    hasher.update(&bytes);
                }
                Ok(None) if hasher.finalize() == record.digest => {
                    origin.served();
                    return Some(CrossCheckOutcome::Match);
                }
                Ok(None) => return Some(CrossCheckOutcome::Mismatch(origin)),
                Err(error) => {
                    failover.failed(&origin, &error);
                    return None;
                }
            }
        }
    }
}
