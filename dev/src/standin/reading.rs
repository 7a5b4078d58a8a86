//! Simulates an aggregator's read from storage nodes, which completes before the response starts.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    ops::Range,
    time::Duration,
};

use tokio::{
    sync::Semaphore,
    time::{Instant, sleep},
};
use wcdn_walrus::{BlobId, shard_of};

use super::{
    Daemon,
    answer::{Aip, Refusal, internal},
    faults::Faults,
    slivers::MISSING_SLIVER_TIMEOUT,
};
use crate::latency::Outage;

/// Time that an aggregator spends on an unavailable blob: six attempts with backoff.
const UNAVAILABLE_BLOB_DELAY_MS: u64 = 17_000;

/// The part of a blob that a request needs.
#[derive(Debug)]
pub(super) enum RequestedBlobRange {
    /// The whole blob, with or without a consistency check.
    Whole { is_checked: bool },
    /// A byte range, which requires every row that overlaps it.
    Bytes(Range<usize>),
    /// The columns of a quilt's file or index.
    Columns(Range<u16>),
}

/// The network link that all reads of an aggregator share.
#[derive(Debug)]
pub(super) struct SharedBandwidth(Semaphore);

impl Default for SharedBandwidth {
    fn default() -> Self {
        Self(Semaphore::new(1))
    }
}

impl SharedBandwidth {
    /// Time for which one request holds the link before yielding it.
    const TIME_SLICE: Duration = Duration::from_millis(50);

    /// Occupies the link for `time`, in slices shared with other requests: N concurrent reads take N times as long.
    /// Dropping the future releases the link.
    async fn occupy_for(&self, time: Duration) {
        let mut remaining = time;
        while !remaining.is_zero() {
            let _permit = self.0.acquire().await.expect("nobody closes the line");
            let started = Instant::now();
            sleep(remaining.min(Self::TIME_SLICE)).await;
            // Subtract the measured time, because sleeps overshoot and the error would accumulate.
            remaining = remaining.saturating_sub(started.elapsed());
        }
    }
}

impl Daemon {
    /// Waits until a part of a blob of `length` bytes has been read.
    ///
    /// # Errors
    /// Returns the aggregator's error response if storage nodes return too little data.
    pub(super) async fn simulate_read(
        &self,
        id: &BlobId,
        length: usize,
        part: &RequestedBlobRange,
    ) -> Result<(), Refusal> {
        let faults = self.faults.lock().clone();
        if faults.unavailable {
            let after = faults.unavailable_after_ms.unwrap_or(UNAVAILABLE_BLOB_DELAY_MS);
            sleep(Duration::from_millis(after)).await;
            return Err(Aip::UNAVAILABLE.into());
        }
        let encoding = self.store.encoding();
        let symbol = encoding.symbol_size(length as u64).map_err(|_| internal())?;
        let bytes = match part {
            RequestedBlobRange::Whole { .. } => length,
            RequestedBlobRange::Bytes(range) => {
                let row = usize::from(encoding.columns()) * symbol;
                let rows = range.start / row..range.end.div_ceil(row);
                if rows.clone().any(|row| self.is_pair_silent(&faults, id, row)) {
                    sleep(MISSING_SLIVER_TIMEOUT).await;
                    return Err(internal().into());
                }
                rows.len() * row
            }
            RequestedBlobRange::Columns(columns) => {
                let mut pairs =
                    columns.clone().filter_map(|it| (encoding.n_shards() - 1).checked_sub(it));
                if pairs.any(|pair| self.is_pair_silent(&faults, id, pair.into())) {
                    // Unlike a range, a quilt read falls back to decoding the whole blob.
                    sleep(MISSING_SLIVER_TIMEOUT).await;
                    length
                } else {
                    columns.len() * usize::from(encoding.rows()) * symbol
                }
            }
        };
        self.line.occupy_for(faults.time_to_read(bytes)).await;
        if faults.inconsistent && matches!(part, RequestedBlobRange::Whole { is_checked: true }) {
            return Err(internal().into());
        }
        Ok(())
    }

    /// Returns whether a sliver pair is on a storage node that never responds, because of a fault or the latency profile.
    fn is_pair_silent(&self, faults: &Faults, id: &BlobId, pair: usize) -> bool {
        let n_shards = self.store.encoding().n_shards();
        let shard = u16::try_from(pair).ok().map(|pair| shard_of(id, pair, n_shards));
        let owner = shard.and_then(|shard| self.chain.owner(shard));
        let outage = owner.and_then(|node| self.latency.lock().outage(node));
        outage == Some(Outage::Hang) || faults.is_row_lost(id, pair)
    }
}

impl Faults {
    /// Returns whether a row is on dead storage nodes. All aggregators with the same `dead_rows` fraction agree, and a
    /// lost row stays lost at a larger fraction.
    pub(super) fn is_row_lost(&self, id: &BlobId, row: usize) -> bool {
        let mut hasher = DefaultHasher::new();
        (id, row).hash(&mut hasher);
        // An `f64` has 53 bits of precision.
        let sample = (hasher.finish() >> 11) as f64 / (1_u64 << 53) as f64;
        sample < self.dead_rows
    }

    fn time_to_read(&self, bytes: usize) -> Duration {
        if self.read_mib_s == 0.0 {
            return Duration::ZERO;
        }
        let seconds = bytes as f64 / (self.read_mib_s * f64::from(1 << 20));
        Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX)
    }
}
