//! One request for consecutive blocks, and its deadlines.

use std::{ops::Range, time::Duration};

use tokio::time::Instant;

use super::{RunId, grid::MAX_CELL_BYTES, origins::OriginState};
use crate::origin::speed::Speed;

#[derive(Debug)]
pub(super) struct Run {
    pub(super) id: RunId,
    pub(super) origin: usize,
    /// The blocks that the run has yet to deliver.
    pub(super) blocks: Range<usize>,
    pub(super) delivered: u64,
    pub(super) sent_at: Instant,
    pub(super) head_at: Option<Instant>,
    /// When the head or the latest block arrived.
    pub(super) progress_at: Option<Instant>,
    /// When the run is late without a head. A request for the whole blob has no deadline, because the aggregator may
    /// read all of it first; the plan does not count on it until it responds.
    pub(super) deadline: Option<Instant>,
    pub(super) is_late: bool,
    pub(super) has_priority: bool,
    pub(super) hedge: Hedge,
}

/// Whether a run's blocks are also read from storage nodes before the run is late.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Hedge {
    Off,
    /// From this time on, unless the head has arrived.
    At(Instant),
    Started,
}

/// Minimum time before a head is late. A cold read through an aggregator takes about 2.3 s on mainnet, however fast its
/// cache hits are.
pub(super) const MIN_HEAD_TIMEOUT: Duration = Duration::from_secs(3);

/// Minimum time before a block is late. It is long enough for connections that share a slow link.
const MIN_BLOCK_TIMEOUT: Duration = Duration::from_secs(6);

/// The same, if another origin is sending blocks four times as fast.
const MIN_RELATIVE_BLOCK_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Time after a run's head from which its own rate is used.
pub(super) const RATE_WARM_UP: Duration = Duration::from_secs(1);

/// Returns the time after which the head of a run of `bytes` is late.
pub(super) fn head_timeout(speed: Speed, bytes: u64) -> Duration {
    // An aggregator that does not stream reads this run together with the others in flight.
    let competing = (bytes.min(MAX_CELL_BYTES) * speed.connections()).max(bytes);
    let reading = Speed::ASSUMED.transfer_time(if speed.streams { 0 } else { competing });
    (speed.latency * 2).max(MIN_HEAD_TIMEOUT) + reading
}

impl Run {
    pub(super) fn is_whole_blob(&self) -> bool {
        self.deadline.is_none()
    }

    /// Returns whether the plan counts on this run.
    pub(super) fn is_claiming(&self) -> bool {
        !self.is_late && (self.deadline.is_some() || self.head_at.is_some())
    }

    pub(super) fn claims(&self, block: usize) -> bool {
        self.is_claiming() && self.blocks.contains(&block)
    }

    /// Returns whether the head or the next block is overdue. A block normally takes `block_time`. The timeouts are
    /// shorter if `others` have shown that they are faster in this download.
    pub(super) fn is_overdue<'a>(
        &self,
        block_time: Duration,
        others: impl Iterator<Item = &'a OriginState>,
        now: Instant,
    ) -> bool {
        let (deadline, relative) = match (self.progress_at, self.deadline) {
            (Some(at), _) => {
                let slowest = others.filter_map(|origin| origin.slowest_block).max();
                let relative = slowest.map(|time| at + (time * 4).max(MIN_RELATIVE_BLOCK_TIMEOUT));
                (at + (block_time * 4).max(MIN_BLOCK_TIMEOUT), relative)
            }
            (None, Some(deadline)) => {
                let slowest = others.filter_map(|origin| origin.slowest_head).max();
                (deadline, slowest.map(|time| self.sent_at + (time * 2).max(MIN_HEAD_TIMEOUT)))
            }
            (None, None) => return false,
        };
        relative.map_or(deadline, |relative| relative.min(deadline)) <= now
    }

    /// Records the head. A late head does not count against the origin once it has arrived.
    pub(super) fn record_head(&mut self, origin: &mut OriginState, now: Instant) {
        (self.head_at, self.progress_at) = (Some(now), Some(now));
        self.hedge = Hedge::Off;
        origin.slowest_head = origin.slowest_head.max(Some(now - self.sent_at));
        origin.responses += 1;
        origin.late_runs -= u32::from(std::mem::take(&mut self.is_late));
    }

    /// Records a verified block. A run that was late stays so, and is closed when another overtakes it.
    pub(super) fn record_block(&mut self, block: usize, origin: &mut OriginState, now: Instant) {
        (self.blocks.start, self.delivered) = (block + 1, self.delivered + 1);
        let waited = self.progress_at.replace(now).map(|previous| now - previous);
        origin.slowest_block = origin.slowest_block.max(waited);
        origin.failures = 0;
    }

    /// Returns an upper bound of the run's rate in bytes per second, once it has had time to show one.
    pub(super) fn measured_rate(&self, block_len: u64, now: Instant) -> Option<f64> {
        let elapsed = Some(now - self.head_at?).filter(|elapsed| *elapsed >= RATE_WARM_UP)?;
        Some(((self.delivered + 1) * block_len) as f64 / elapsed.as_secs_f64())
    }
}
