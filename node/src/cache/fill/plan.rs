//! Scheduling of a parallel download: which row of a blob to request next, and from which origin.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use tokio::time::Instant;
use wcdn_types::BlobId;
use wcdn_walrus::SliverHashes;

use super::ranges::{PieceFailure, PieceResult};
use crate::origin::{
    Need, Origin, Permit,
    attempt::{AttemptError, time_to_read},
};

/// Byte range of one row in the blob. The last piece of a body may cover only the start of its row.
pub(super) type RowRange = Range<u64>;

/// Download state of a body's rows, and the origins that serve them.
pub(super) struct DownloadPlan {
    loads: Vec<OriginLoad>,
    queued: VecDeque<RowRange>,
    /// Pieces in flight, with their start times.
    in_flight: Vec<(RowRange, Instant)>,
    /// Verified pieces by offset, buffered until all earlier pieces have arrived.
    received: BTreeMap<u64, Vec<Bytes>>,
    /// Offset of the first byte not yet delivered.
    next_offset: u64,
    /// Pieces that no origin appears able to serve.
    missing: Vec<RowRange>,
    deadlines: PieceDeadlines,
}

/// An origin and its share of this download.
struct OriginLoad {
    origin: Arc<Origin>,
    in_flight: usize,
    /// Number of consecutive late pieces.
    consecutive_late: usize,
}

/// Maximum concurrent piece requests per origin.
const MAX_PIECES_PER_ORIGIN: usize = 4;

/// Consecutive late pieces after which an origin is dropped. Storage nodes that are down explain a few, but not this
/// many.
const MAX_CONSECUTIVE_LATE_PIECES: usize = 16;

/// Minimum time before a piece is late and storage nodes are asked for it. A cold read through an
/// aggregator takes about 2.3 s on mainnet, however fast its cache hits are.
const MIN_LATE_PIECE_THRESHOLD: Duration = Duration::from_secs(3);

/// Maximum latency assumed from earlier requests, which include reads of whole large blobs.
const MAX_INITIAL_LATENCY_ESTIMATE: Duration = Duration::from_secs(4);

/// A piece is late after this multiple of the recent peak latency.
const LATE_PIECE_LATENCY_MULTIPLIER: u32 = 2;

/// Deadlines for pieces, derived from the measured latency of the origins.
#[derive(Debug)]
struct PieceDeadlines {
    /// Peak-EWMA of the time that a piece takes.
    latency: Duration,
    /// Whether a piece of this body has arrived. Until then, `latency` comes from earlier requests.
    is_measured: bool,
    floor: Duration,
}

impl PieceDeadlines {
    fn new(prior_latency: Duration, piece_length: u64) -> Self {
        Self {
            latency: prior_latency.min(MAX_INITIAL_LATENCY_ESTIMATE),
            is_measured: false,
            floor: MIN_LATE_PIECE_THRESHOLD + time_to_read(piece_length),
        }
    }

    fn late_piece_threshold(&self) -> Duration {
        (self.latency * LATE_PIECE_LATENCY_MULTIPLIER).max(self.floor)
    }

    /// Returns the time after which a request is cancelled. The first requests get longer, so that
    /// the latency of slow origins can be measured.
    fn timeout(&self) -> Duration {
        if self.is_measured { self.late_piece_threshold() } else { self.late_piece_threshold() * 2 }
    }

    fn record_arrival(&mut self, elapsed: Duration) {
        self.latency = self.average_latency_with_sample(elapsed).max(elapsed);
        self.is_measured = true;
    }

    /// Raises the deadlines gradually. One timeout is usually a storage node that is down, but a
    /// series means that the origins have become slower.
    fn record_timeout(&mut self, waited: Duration) {
        self.latency = self
            .average_latency_with_sample(waited)
            .min(self.latency.max(MAX_INITIAL_LATENCY_ESTIMATE));
    }

    fn average_latency_with_sample(&self, sample: Duration) -> Duration {
        (self.latency * 7 + sample) / 8
    }
}

impl DownloadPlan {
    /// Plans the download of `body`, which must start at a row boundary, from these origins.
    pub(super) fn new(hashes: &SliverHashes, body: &Range<u64>, origins: Vec<Arc<Origin>>) -> Self {
        let load = |origin| OriginLoad { origin, in_flight: 0, consecutive_late: 0 };
        let step = hashes.row_len() as u64;
        let pieces = (0..).map(|n| body.start + n * step).take_while(|start| *start < body.end);
        let piece = |start| start..body.end.min(start + step);
        let origins = origins.into_iter().filter(|origin| origin.aggregator().has_byte_range());
        let loads: Vec<_> = origins.map(load).collect();
        let latency = loads.iter().filter_map(|load| load.origin.expected_latency()).max();
        Self {
            loads,
            queued: pieces.map(piece).collect(),
            in_flight: Vec::new(),
            received: BTreeMap::new(),
            next_offset: body.start,
            missing: Vec::new(),
            deadlines: PieceDeadlines::new(latency.unwrap_or_default(), step),
        }
    }

    /// Returns the next piece to request, with a permit for the least loaded origin.
    pub(super) fn next_request(&mut self) -> Option<(Permit, RowRange)> {
        self.queued.front()?;
        self.loads.sort_by_key(|load| load.in_flight);
        let has_capacity = |load: &&mut OriginLoad| load.in_flight < MAX_PIECES_PER_ORIGIN;
        let (load, permit) = self.loads.iter_mut().filter(has_capacity).find_map(|load| {
            let permit = load.origin.acquire(Need::Part).ok()?;
            Some((load, permit))
        })?;
        load.in_flight += 1;
        let piece = self.queued.pop_front()?;
        self.in_flight.push((piece.clone(), Instant::now()));
        Some((permit, piece))
    }

    /// Returns the timeout for one piece.
    pub(super) fn timeout(&self) -> Duration {
        self.deadlines.timeout()
    }

    /// Returns whether pieces remain but no origin is left to request them from.
    pub(super) fn is_stuck(&self) -> bool {
        self.in_flight.is_empty() && !self.queued.is_empty() && self.loads.is_empty()
    }

    /// Records the result of a piece request.
    pub(super) fn record_result(&mut self, id: &BlobId, outcome: PieceResult) {
        let PieceResult { piece, origin, took, result } = outcome;
        self.in_flight.retain(|(requested, _)| *requested != piece);
        let mut loads = self.loads.iter_mut();
        let load = loads.find(|load| Arc::ptr_eq(&load.origin, &origin));
        let mut dropped_origin_late = 0;
        let late = match load {
            Some(load) => {
                load.in_flight -= 1;
                &mut load.consecutive_late
            }
            // The origin was dropped while this request was in flight.
            None => &mut dropped_origin_late,
        };
        let (mut is_late, mut lacks_route) = (false, false);
        if matches!(result, Err(PieceFailure::Timeout)) {
            self.deadlines.record_timeout(took);
        }
        let keep_origin = match result {
            Ok(slices) => {
                origin.served();
                *late = 0;
                self.deadlines.record_arrival(took);
                self.add_piece(piece.start, slices);
                return;
            }
            Err(PieceFailure::Corrupt) => {
                origin.lied(id);
                false
            }
            // It has no `/byte-range`, but may serve the whole blob.
            Err(PieceFailure::Origin(AttemptError::Refused(error)))
                if error.is_byte_range_unusable() =>
            {
                lacks_route = true;
                false
            }
            Err(PieceFailure::Origin(error)) if !error.may_be_about_blob() => {
                origin.failed(&error);
                false
            }
            // Storage nodes may be down, which is not the origin's fault.
            Err(PieceFailure::Timeout | PieceFailure::Origin(_)) => {
                *late += 1;
                is_late = true;
                *late < MAX_CONSECUTIVE_LATE_PIECES
            }
        };
        if !keep_origin {
            self.loads.retain(|load| !Arc::ptr_eq(&load.origin, &origin));
        }
        if self.has_piece(&piece) {
            return;
        }
        if is_late || self.loads.is_empty() && !lacks_route {
            self.missing.push(piece);
        } else {
            self.queued.push_front(piece);
        }
    }

    fn has_piece(&self, piece: &RowRange) -> bool {
        piece.start < self.next_offset || self.received.contains_key(&piece.start)
    }

    /// Returns whether any piece is unavailable through range requests.
    pub(super) fn has_unavailable_pieces(&self) -> bool {
        !self.missing.is_empty()
    }

    /// Returns the pieces that are missing, late or likely to be late, in offset order.
    pub(super) fn late_pieces(&self, is_likely: impl Fn(&RowRange) -> bool) -> Vec<RowRange> {
        let late_after = self.deadlines.late_piece_threshold();
        let is_late = |(piece, started_at): &&(RowRange, Instant)| {
            started_at.elapsed() >= late_after || is_likely(piece)
        };
        let late = self.in_flight.iter().filter(is_late);
        let mut late: Vec<_> = late.map(|(piece, _)| piece).chain(&self.missing).cloned().collect();
        late.retain(|piece| !self.has_piece(piece));
        late.sort_by_key(|piece| piece.start);
        late
    }

    /// Returns the time at which the next in-flight piece becomes late.
    pub(super) fn next_late_at(&self) -> Option<Instant> {
        let late_after = self.deadlines.late_piece_threshold();
        let deadlines = self.in_flight.iter().map(|(_, started_at)| *started_at + late_after);
        deadlines.filter(|deadline| *deadline > Instant::now()).min()
    }

    /// Adds a verified piece from any source.
    pub(super) fn add_piece(&mut self, start: u64, slices: Vec<Bytes>) {
        self.missing.retain(|piece| piece.start != start);
        if start >= self.next_offset {
            self.received.insert(start, slices);
        }
    }

    /// Removes and returns the next piece in order, if it has arrived.
    pub(super) fn pop_in_order(&mut self) -> Option<Vec<Bytes>> {
        let slices = self.received.remove(&self.next_offset)?;
        self.next_offset += slices.iter().map(|slice| slice.len() as u64).sum::<u64>();
        Some(slices)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;

    /// A cold read through a mainnet aggregator.
    const COLD: Duration = Duration::from_millis(2_300);

    #[test]
    fn a_cold_read_is_never_late_even_after_many_cache_hits() {
        let mut deadlines = PieceDeadlines::new(Duration::ZERO, 50_000);
        assert!(deadlines.late_piece_threshold() > COLD);
        (0..100).for_each(|_| deadlines.record_arrival(MS(5)));
        assert!(deadlines.late_piece_threshold() > COLD && deadlines.timeout() > COLD);
        assert!(
            deadlines.late_piece_threshold() < MS(3_100),
            "rows that no origin has are still recovered"
        );
    }

    #[test]
    fn deadlines_follow_slow_origins_and_come_back_down() {
        let mut deadlines = PieceDeadlines::new(MS(3_500), 0);
        assert_eq!(
            (deadlines.late_piece_threshold(), deadlines.timeout()),
            (MS(7_000), MS(14_000))
        );
        deadlines.record_arrival(MS(6_000));
        assert_eq!(
            (deadlines.late_piece_threshold(), deadlines.timeout()),
            (MS(12_000), MS(12_000))
        );
        (0..30).for_each(|_| deadlines.record_arrival(MS(20)));
        assert_eq!(deadlines.late_piece_threshold(), MIN_LATE_PIECE_THRESHOLD);
    }

    #[test]
    fn only_a_series_of_timeouts_raises_the_deadlines_and_only_to_a_limit() {
        let mut deadlines = PieceDeadlines::new(Duration::ZERO, 0);
        deadlines.record_arrival(MS(20));
        deadlines.record_timeout(deadlines.timeout());
        assert_eq!(deadlines.late_piece_threshold(), MIN_LATE_PIECE_THRESHOLD);
        (0..100).for_each(|_| deadlines.record_timeout(deadlines.timeout()));
        assert_eq!(
            deadlines.late_piece_threshold(),
            MAX_INITIAL_LATENCY_ESTIMATE * LATE_PIECE_LATENCY_MULTIPLIER
        );
    }
}
