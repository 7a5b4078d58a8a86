//! Sources for the blocks that range requests do not deliver.
//!
//! An aggregator cannot serve a range if the storage node of one of its rows is silent. It can still serve the whole blob,
//! and the edge can read or decode the rows itself.

use std::{ops::Range, time::Duration};

use tokio::time::Instant;

use super::{
    BlockState, Plan, RunId,
    origins::OriginState,
    priority::Needed,
    run::{Hedge, Run},
};

/// Evidence that range requests work for this body, counted in blocks.
#[derive(Debug, Default)]
pub(super) struct RangeTrial {
    requested: usize,
    responded: usize,
    has_passed: bool,
}

/// Typical time to decode a row from storage nodes. A reader that the whole blob reaches sooner waits for it.
const RECOVERY_TIME: Duration = Duration::from_secs(2);

/// Minimum time that an origin has to reject a blob before storage nodes supply it.
const MIN_HEDGE_DELAY: Duration = Duration::from_secs(1);

impl RangeTrial {
    pub(super) fn record_request(&mut self, blocks: usize) {
        self.requested += blocks;
    }

    /// Records a response head. One is not enough, because a short range often avoids all silent nodes.
    pub(super) fn record_response(&mut self, blocks: usize) {
        self.responded += blocks;
        self.has_passed |= self.responded * 2 > self.requested;
    }
}

impl Plan {
    /// Hedges a run that needs a silent storage node, once its origin would normally have responded. Until then the
    /// origin can report that the blob is missing or blocked, or show that it can reach the node.
    pub(in crate::cache::fill) fn schedule_hedge(&mut self, id: RunId) {
        if let Some(run) = self.runs.iter_mut().find(|run| run.id == id) {
            let latency = self.origins[run.origin].status.speed.latency;
            run.hedge = Hedge::At(run.sent_at + (latency * 9 / 8).max(MIN_HEDGE_DELAY));
        }
    }

    /// Returns whether a read starts in this block, and the origin is slower than storage nodes. The blob's first block
    /// is excluded, because the request for the whole blob delivers it.
    pub(super) fn is_slow_seek(&self, needed: Needed, origin: usize) -> bool {
        let starts_read = needed.is_awaited && needed.distance == Some(0);
        let starts_blob = self.layout.starts_blob && needed.block == 0;
        let is_slow = self.origins[origin].status.speed.latency > MIN_HEDGE_DELAY;
        self.can_recover && starts_read && !starts_blob && is_slow
    }

    /// Takes the block of a seek for storage nodes, once an origin has accepted the blob or had the time to reject it.
    /// Until storage nodes have supplied the block or it is overdue, it stays with the origins, which may have it cached.
    pub(in crate::cache::fill) fn take_seek_for_recovery(
        &mut self,
        offset: u64,
        is_read: bool,
    ) -> bool {
        let is_accepted = self.origins.iter().any(|origin| origin.responses > 0);
        let block = self.block_index(offset);
        let is_taken = match self.blocks[block] {
            BlockState::Missing => is_accepted && is_read,
            BlockState::Overdue => true,
            BlockState::Recovering | BlockState::Done => false,
        };
        if is_taken {
            self.blocks[block] = BlockState::Recovering;
        }
        is_taken
    }

    /// Takes up to `count` blocks to read from storage nodes, and returns their offsets. Once all origins are late,
    /// that includes blocks that were never requested.
    pub(in crate::cache::fill) fn take_for_recovery(
        &mut self,
        reads: &[Range<u64>],
        count: usize,
    ) -> Vec<u64> {
        let are_all_late =
            !self.has_usable_origin() && self.origins.iter().any(OriginState::is_late);
        if !self.can_recover || !are_all_late && !self.has_overdue_blocks() {
            return Vec::new();
        }
        let streamed = self.left_to_whole_blob_run(reads);
        let mut taken = Vec::new();
        for Needed { block, .. } in self.needed(reads) {
            let delivers = |run: &Run| {
                run.claims(block) && !run.is_whole_blob() && run.hedge != Hedge::Started
            };
            let is_planned = streamed.contains(&block) || self.runs.iter().any(delivers);
            let is_wanted = match self.blocks[block] {
                BlockState::Overdue => !is_planned,
                BlockState::Missing => !is_planned && are_all_late,
                BlockState::Recovering | BlockState::Done => false,
            };
            if is_wanted && taken.len() < count {
                self.blocks[block] = BlockState::Recovering;
                taken.push(self.offset(block));
            }
        }
        taken
    }

    /// Returns a block that storage nodes did not supply to the origins.
    pub(in crate::cache::fill) fn record_unrecovered(&mut self, offset: u64) {
        let block = self.block_index(offset);
        if self.blocks[block] == BlockState::Recovering {
            self.blocks[block] = BlockState::Missing;
        }
    }

    /// Puts back a block that was taken for recovery but could not be started.
    pub(in crate::cache::fill) fn defer_recovery(&mut self, offset: u64) {
        let block = self.block_index(offset);
        self.blocks[block] = BlockState::Overdue;
    }

    /// Returns whether a request for the whole blob is in flight.
    pub(in crate::cache::fill) fn has_whole_blob_run(&self) -> bool {
        self.runs.iter().any(|run| run.is_whole_blob())
    }

    /// Stops using storage nodes.
    pub(in crate::cache::fill) fn disable_recovery(&mut self) {
        self.can_recover = false;
        let overdue = self.blocks.iter_mut().filter(|state| **state == BlockState::Overdue);
        overdue.for_each(|state| *state = BlockState::Missing);
    }

    pub(super) fn start_due_hedges(&mut self, now: Instant) {
        let is_due = |run: &&mut Run| matches!(run.hedge, Hedge::At(at) if at <= now);
        while let Some(run) = self.runs.iter_mut().find(is_due) {
            run.hedge = Hedge::Started;
            let blocks = run.blocks.clone();
            self.mark_overdue(blocks);
        }
    }

    /// Queues the missing ones of `blocks` for storage nodes.
    pub(super) fn mark_overdue(&mut self, blocks: Range<usize>) {
        for state in &mut self.blocks[blocks] {
            if self.can_recover && *state == BlockState::Missing {
                *state = BlockState::Overdue;
            }
        }
    }

    /// Continues the request for the whole blob through the blocks of other runs, until ranges are known to work.
    /// Returns the run if it must stay open.
    pub(super) fn extend_whole_blob_run(&mut self) -> Option<RunId> {
        let run = self.runs.iter_mut().find(|run| run.is_whole_blob() && !run.is_late)?;
        let rest = &self.blocks[run.blocks.start..];
        if self.trial.has_passed || rest.iter().all(|state| *state == BlockState::Done) {
            return None;
        }
        if run.blocks.is_empty() {
            run.blocks.end = self.blocks.len();
        }
        Some(run.id)
    }

    /// Returns the blocks that are not worth decoding, because the whole blob is arriving. They end where a reader waits
    /// far ahead of that response.
    fn left_to_whole_blob_run(&self, reads: &[Range<u64>]) -> Range<usize> {
        let Some(run) = self.runs.iter().find(|run| run.is_whole_blob() && run.is_claiming())
        else {
            return 0..0;
        };
        let speed = self.origins[run.origin].status.speed;
        let first_missing = |read: &Range<u64>| {
            (self.block_index(read.start)..self.blocks.len())
                .find(|block| self.blocks[*block] != BlockState::Done)
        };
        let is_far = |block: &usize| {
            let gap = self.offset(*block).saturating_sub(self.offset(run.blocks.start));
            speed.transfer_time(gap) > RECOVERY_TIME
        };
        let end = if self.trial.has_passed { run.blocks.end } else { self.blocks.len() };
        run.blocks.start
            ..reads.iter().filter_map(first_missing).filter(is_far).fold(end, usize::min)
    }
}
