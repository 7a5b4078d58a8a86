//! Parallel download of a large blob from several origins with range requests.
//!
//! An aggregator reads a whole blob before it sends the first byte, but for a range it reads only the rows that hold
//! the range. Requesting a few rows from each of several aggregators adds up their throughput, and the first bytes
//! arrive immediately. A range that no origin can serve is on storage nodes that are down, so no origin is penalized
//! for it.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::{StreamExt as _, stream::FuturesUnordered};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use wcdn_walrus::SliverHashes;

use super::{
    assemble::{Stop, Trouble},
    error::FillError,
    plan::{DownloadPlan, RowRange},
    receive::PartialBody,
    recovery::RowRecovery,
    row_proofs::RowVerifier,
    slicing::{self, Slicer},
    task::Task,
    upstream::Upstream,
};
use crate::{
    entry::Part,
    origin::{
        Origin, Permit,
        attempt::{AttemptError, Download},
    },
};

/// Result of requesting one piece.
pub(super) struct PieceResult {
    pub(super) piece: RowRange,
    pub(super) origin: Arc<Origin>,
    pub(super) took: Duration,
    pub(super) result: Result<Vec<Bytes>, PieceFailure>,
}

/// Reason that a piece request failed.
pub(super) enum PieceFailure {
    /// The request timed out.
    Timeout,
    /// The bytes failed verification.
    Corrupt,
    /// The origin failed.
    Origin(AttemptError),
}

/// Minimum size of a blob that is fetched in ranges. An aggregator reads smaller blobs within seconds.
const MIN_BLOB_BYTES_FOR_RANGE_FETCH: u64 = 16 << 20;

/// Interval between checks for an origin with spare capacity.
const CAPACITY_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Maximum consecutive capacity checks before falling back to a whole-blob download.
const MAX_CAPACITY_POLLS: u32 = 100;

impl Task {
    /// Returns the blob's hashes if it should be fetched in ranges. Otherwise never completes.
    pub(super) async fn hashes_for_ranges(&self) -> Arc<SliverHashes> {
        let may_range = match self.fill.key.part {
            Part::Whole | Part::Slice(_) => self.shared.limits.proves_rows,
            Part::Probe | Part::Beginning | Part::Patch { .. } => false,
        };
        if may_range
            && let Some(pending_hashes) = self.coming()
            && let Some(hashes) = pending_hashes.within(Duration::MAX).await
            && hashes.length() >= MIN_BLOB_BYTES_FOR_RANGE_FETCH
        {
            return hashes;
        }
        std::future::pending().await
    }

    /// Fetches as much of the remaining body as range requests can provide.
    ///
    /// # Errors
    /// If the blob is too large to cache, or there is not enough memory for it.
    pub(super) async fn receive_ranges(
        &self,
        hashes: Arc<SliverHashes>,
        partial: &mut Option<PartialBody>,
    ) -> Result<(), Stop> {
        let partial = match partial {
            Some(partial) => partial,
            none => {
                let begun =
                    self.begin(hashes.length(), Some(RowVerifier::new(Arc::clone(&hashes))));
                none.insert(begun.map_err(|failure| match failure {
                    Trouble::Stop(stop) => stop,
                    // The slice was requested on the basis of a length reported earlier.
                    _ => Stop::Failed(FillError::Unverifiable { total: hashes.length() }),
                })?)
            }
        };
        self.adopted.get_or_init(|| self.asked.get().copied().unwrap_or_default());
        let pool = &self.shared.pool;
        let is_whole = self.fill.key.part == Part::Whole;
        let mut origins = pool.ranked(&self.fill.key.id, Some(partial.total));
        origins.truncate(pool.fetch().spread);
        // Every row is verified, so its source need not be tracked.
        if let Some(origin) = origins.first().filter(|_| partial.sources.is_empty()) {
            partial.begin_part(Upstream::Origin(Arc::clone(origin)));
        }
        let body = partial.base + partial.got..partial.base + partial.length;
        let mut plan = DownloadPlan::new(&hashes, &body, origins);
        let is_recently_certified = self.shared.cache.is_recently_certified(&self.fill.key.id);
        let mut recovery = RowRecovery::new(self, &hashes);
        let (mut in_flight, mut capacity_polls) = (FuturesUnordered::new(), 0);
        while partial.got < partial.length && capacity_polls < MAX_CAPACITY_POLLS {
            while let Some((permit, piece)) = plan.next_request() {
                let permit = permit.bypassing_cached_404(is_recently_certified);
                in_flight.push(self.fetch_piece(permit, piece, &hashes, plan.timeout()));
            }
            let late = if recovery.can_start() {
                plan.late_pieces(|piece| recovery.is_likely_missing(piece))
            } else {
                Vec::new()
            };
            if !late.is_empty() {
                recovery.start_batch(&late);
            }
            if plan.is_stuck() || plan.has_unavailable_pieces() && recovery.has_failed() {
                break;
            }
            let next_late = plan.next_late_at().filter(|_| recovery.can_start());
            tokio::select! {
                Some(outcome) = in_flight.next() => {
                    capacity_polls = 0;
                    plan.record_result(&self.fill.key.id, outcome);
                }
                recovered = recovery.wait_for_batch() => {
                    capacity_polls = 0;
                    for (start, row) in recovered {
                        plan.add_piece(start, slicing::split_into_slices(start - partial.base, &row));
                    }
                }
                () = sleep_until(next_late.unwrap_or_else(Instant::now)), if next_late.is_some() => {}
                () = sleep(CAPACITY_POLL_INTERVAL), if in_flight.is_empty() && !recovery.is_busy() => capacity_polls += 1,
            }
            while let Some(rows) = plan.pop_in_order() {
                self.add(partial, rows);
            }
        }
        partial.takes_whole = is_whole;
        Ok(())
    }

    async fn fetch_piece(
        &self,
        permit: Permit,
        piece: RowRange,
        hashes: &Arc<SliverHashes>,
        piece_timeout: Duration,
    ) -> PieceResult {
        let (origin, started_at) = (Arc::clone(permit.origin()), Instant::now());
        let result = match timeout(
            piece_timeout,
            self.download_piece(permit, &piece, hashes.length()),
        )
        .await
        {
            Ok(Ok(slices)) => {
                let (id, range) = (self.fill.key.id, piece.clone());
                let hashes = Arc::clone(hashes);
                match self.shared.verifier.rows(id, hashes, range, slices.clone()).await {
                    Some(true) => Ok(slices),
                    Some(false) => Err(PieceFailure::Corrupt),
                    None => Err(PieceFailure::Timeout),
                }
            }
            // An aggregator waits 10 s for a storage node that is down, so silence is not its fault.
            Ok(Err(AttemptError::Silent(_))) | Err(_) => Err(PieceFailure::Timeout),
            Ok(Err(error)) => Err(PieceFailure::Origin(error)),
        };
        PieceResult { piece, origin, took: started_at.elapsed(), result }
    }

    async fn download_piece(
        &self,
        permit: Permit,
        piece: &RowRange,
        total: u64,
    ) -> Result<Vec<Bytes>, AttemptError> {
        let (id, fetch) = (self.fill.key.id, self.shared.pool.fetch());
        let mut download =
            Download::open_byte_range(permit, &id, piece.clone(), total, fetch).await?;
        let base = self.slice().map_or(0, |slice| slice.start);
        let mut slicer = Slicer::new(piece.start - base..piece.end - base);
        while let Some(chunk) = download.next().await? {
            self.shared.metrics.origin.bytes.inc_by(chunk.len() as u64);
            slicer.extend(&chunk);
        }
        Ok(slicer.take_complete_slices())
    }
}
