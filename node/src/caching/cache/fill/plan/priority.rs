//! Which blocks a download needs next, and whether a run in flight will deliver them soon enough.

use std::{ops::Range, time::Duration};

use tokio::time::Instant;

use super::{
    BlockState, Layout, Plan,
    run::{MIN_HEAD_TIMEOUT, RATE_WARM_UP, Run},
};
use crate::origin::speed::{MAX_RUN_BYTES, Speed};

/// A block that is needed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Needed {
    pub(super) block: usize,
    /// Whether a reader is waiting for exactly this block.
    pub(super) is_awaited: bool,
    /// Bytes from the start of the read, if the block is near it.
    pub(super) distance: Option<u64>,
}

/// Bytes at the start of a read that are requested at once, in short runs. An aggregator that reads a whole response
/// before it sends any of it delivers short runs sooner.
const RAMP_BYTES: u64 = 4 << 20;

/// Length of a run on the ramp, as a multiple of its distance from the start of the read.
pub(super) const RAMP_FACTOR: u64 = 4;

/// Time that a seek must gain to get its own request.
const MIN_SEEK_GAIN: Duration = Duration::from_millis(100);

impl Needed {
    /// Returns a block that has no priority.
    pub(super) fn later(block: usize) -> Self {
        Self { block, is_awaited: false, distance: None }
    }

    pub(super) fn has_priority(self) -> bool {
        self.is_awaited || self.distance.is_some()
    }
}

impl Plan {
    /// Returns the missing blocks in order of urgency. A block can be listed more than once.
    pub(super) fn needed(&self, reads: &[Range<u64>]) -> Vec<Needed> {
        let Layout { length, block_len, is_slice, starts_blob } = self.layout;
        let is_missing = |block: &usize| self.blocks[*block] != BlockState::Done;
        let first_byte = starts_blob.then_some(0..1);
        let reads = reads.iter().filter(|read| read.start < read.end.min(length));
        let (mut awaited, mut near, mut far) = (Vec::new(), Vec::new(), Vec::new());
        for read in reads.clone().chain(&first_byte) {
            // A player that reads range by range will request the next one.
            let read_ahead = (read.end - read.start).saturating_mul(RAMP_FACTOR).min(MAX_RUN_BYTES);
            let end = read.end.saturating_add(read_ahead).min(length).next_multiple_of(block_len);
            if self.priority_runs_left == 0 {
                // Runs start at fixed offsets, so that scattered reads cannot cut them into single blocks.
                let first = self.cell_of(self.block_index(read.start)).start;
                far.extend((first..self.block_index(end)).filter(is_missing).map(Needed::later));
                continue;
            }
            let first = self.block_index(read.start);
            // A read from the start of a later slice continues one that has already begun.
            let has_ramp = starts_blob || read.start > 0;
            for (n, block) in (first..self.block_index(end)).filter(is_missing).enumerate() {
                let distance = Some((block - first) as u64 * block_len);
                let distance = distance.filter(|distance| has_ramp && *distance < RAMP_BYTES);
                let is_awaited = n == 0 && self.offset(block) < read.end;
                let list = match (is_awaited, distance) {
                    (true, _) => &mut awaited,
                    (false, Some(_)) => &mut near,
                    (false, None) => &mut far,
                };
                list.push(Needed { block, is_awaited, distance });
            }
        }
        // Only a complete body is cached. A short read gets no more than one connection for the rest.
        if is_slice || self.is_idle() || reads.clone().any(|read| read.end >= length) {
            far.extend((0..self.blocks.len()).filter(is_missing).map(Needed::later));
        }
        [awaited, near, far].concat()
    }

    /// Returns whether a block needs a new run, because none will deliver it soon enough.
    pub(super) fn is_unplanned(&self, needed: Needed, best: Speed, now: Instant) -> bool {
        let new_run = best.latency + best.transfer_time(best.run_bytes());
        let is_in_time = |run: &Run| {
            let speed = self.origins[run.origin].status.speed;
            let measured = run.measured_rate(self.layout.block_len, now);
            // The request for the whole blob keeps or loses a later cell as a unit, so that new runs start on the grid.
            let cell_start = self.cell_of(needed.block).start;
            let is_by_cell =
                run.is_whole_blob() && !needed.has_priority() && cell_start > run.blocks.start;
            let block = if is_by_cell { cell_start } else { needed.block };
            let before = (block - run.blocks.start) as u64 * self.layout.block_len;
            let head = run.head_at.unwrap_or(run.sent_at + speed.latency).duration_since(now);
            let arrival = head
                + Speed { rate: measured.unwrap_or(speed.rate), ..speed }.transfer_time(before);
            match (needed.is_awaited, run.deadline, measured) {
                _ if before == 0 => true,
                (true, ..) => arrival <= best.latency + MIN_SEEK_GAIN,
                (false, None, _) => arrival <= new_run.max(RATE_WARM_UP),
                (false, Some(_), Some(_)) => arrival <= (new_run * 2).max(MIN_HEAD_TIMEOUT),
                (false, Some(_), None) => true,
            }
        };
        self.blocks[needed.block] == BlockState::Missing
            && !self.runs.iter().filter(|run| run.claims(needed.block)).any(is_in_time)
    }
}
