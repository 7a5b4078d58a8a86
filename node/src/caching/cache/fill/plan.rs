//! Scheduling of a parallel download: which blocks of a body to request next, and from which origin.
//!
//! A *run* is one request for consecutive blocks. This module does no I/O and reads no clock.

mod fallback;
mod grid;
mod origins;
mod priority;
mod run;

use std::{ops::Range, time::Duration};

use tokio::time::Instant;

pub(super) use self::origins::OriginStatus;
use self::{
    fallback::RangeTrial,
    origins::OriginState,
    priority::{Needed, RAMP_FACTOR},
    run::{Hedge, Run},
};

/// The download state of a body's blocks, and the runs in flight.
#[derive(Debug)]
pub(super) struct Plan {
    layout: Layout,
    blocks: Vec<BlockState>,
    runs: Vec<Run>,
    origins: Vec<OriginState>,
    next_id: RunId,
    can_recover: bool,
    trial: RangeTrial,
    /// Number of runs that may still be given priority.
    priority_runs_left: u32,
}

/// The shape of a body.
#[derive(Debug, Clone, Copy)]
pub(super) struct Layout {
    pub(super) length: u64,
    pub(super) block_len: u64,
    /// Whether the body is one slice of a blob. Its neighbors are downloaded in parallel with it.
    pub(super) is_slice: bool,
    /// Whether the body has the blob's first bytes, which every response needs for its media type.
    pub(super) starts_blob: bool,
}

pub(super) type RunId = u32;

/// A run to request.
#[derive(Debug)]
pub(super) struct Request<P> {
    pub(super) id: RunId,
    pub(super) permit: P,
    /// Byte range in the body.
    pub(super) range: Range<u64>,
    /// Whether the run is the first block of a seek, and storage nodes can supply that block before the origin responds.
    pub(super) is_slow_seek: bool,
}

/// The reason that a run failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    /// The origin cannot read the rows, probably because their storage nodes are down.
    RowsUnavailable,
    /// The origin may serve another request.
    Transient,
    /// The origin does not serve this blob, or sent corrupt data.
    Permanent,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BlockState {
    Missing,
    /// An origin failed to read it in time, so storage nodes are next.
    Overdue,
    Recovering,
    Done,
}

/// Time in which a nearby origin responds to the first request, so that no other request is needed.
const HEAD_START: Duration = Duration::from_millis(100);

/// Maximum concurrent runs of one download, excluding those with priority.
const MAX_RUNS: usize = 18;

/// Maximum runs with priority per download; a seek uses about four. Joining a download costs a client nothing, so
/// without this limit each of its requests could cause one to an origin.
const MAX_PRIORITY_RUNS: u32 = 16;

impl Plan {
    /// Creates a plan for a body. `is_done` returns whether the block at an offset has been received.
    pub(super) fn new(
        layout: Layout,
        is_done: impl Fn(u64) -> bool,
        origins: impl IntoIterator<Item = OriginStatus>,
    ) -> Self {
        let state = |n: u64| match is_done(n * layout.block_len) {
            true => BlockState::Done,
            false => BlockState::Missing,
        };
        Self {
            layout,
            blocks: (0..layout.length.div_ceil(layout.block_len)).map(state).collect(),
            runs: Vec::new(),
            origins: origins.into_iter().map(OriginState::new).collect(),
            next_id: 0,
            can_recover: true,
            trial: RangeTrial::default(),
            priority_runs_left: MAX_PRIORITY_RUNS,
        }
    }

    /// Adds the request that was sent before the length was known. It is for the body, or for the whole blob.
    pub(super) fn adopt(&mut self, origin: usize, sent_at: Instant, is_whole_blob: bool) -> RunId {
        let id = self.add_run(origin, 0..self.blocks.len(), sent_at, true);
        if is_whole_blob && let Some(run) = self.runs.last_mut() {
            run.deadline = None;
        }
        id
    }

    pub(super) fn update_origins(&mut self, statuses: impl IntoIterator<Item = OriginStatus>) {
        self.origins.iter_mut().zip(statuses).for_each(|(origin, status)| origin.status = status);
    }

    /// Plans the next run for these reads, newest first. `acquire` gets an origin and whether the run has priority, and
    /// returns a permit if the origin has capacity.
    pub(super) fn next_request<P>(
        &mut self,
        reads: &[Range<u64>],
        now: Instant,
        mut acquire: impl FnMut(usize, bool) -> Option<P>,
    ) -> Option<Request<P>> {
        if self.runs.iter().any(|run| !run.is_claiming() && now < run.sent_at + HEAD_START) {
            return None;
        }
        let candidates = origins::usable(&self.origins);
        let best = self.origins[*candidates.first()?].status.speed;
        let needed = self.needed(reads).into_iter().find(|it| self.is_unplanned(*it, best, now))?;
        let has_priority = needed.has_priority();
        let mut available = candidates.iter().filter(|n| self.has_capacity(**n, has_priority));
        let (origin, permit) = available.find_map(|n| Some((*n, acquire(*n, has_priority)?)))?;

        // The new run takes over from here, so the slower ones end before it.
        let start = needed.block;
        for run in self.runs.iter_mut().filter(|run| run.is_claiming()) {
            if run.blocks.contains(&start) {
                run.blocks.end = start;
            }
        }
        let is_free = |block: &usize| self.is_unplanned(Needed::later(*block), best, now);
        let free = 1 + (start + 1..self.cell_of(start).end).take_while(is_free).count();
        let wanted =
            needed.distance.map_or(free, |bytes| self.block_index(bytes * RAMP_FACTOR).max(1));
        // A short remainder is not worth another request.
        let end = start + if free <= wanted + wanted / 2 { free } else { wanted };
        let id = self.add_run(origin, start..end, now, has_priority);
        self.trial.record_request(end - start);
        self.origins[origin].status.load += 1;
        self.priority_runs_left -= u32::from(has_priority);
        let is_slow_seek = self.is_slow_seek(needed, origin);
        if is_slow_seek {
            self.schedule_hedge(id);
        }
        Some(Request { id, permit, range: self.offset(start)..self.offset(end), is_slow_seek })
    }

    /// Marks the runs that have missed their deadline, and returns the origin of each and the time waited.
    pub(super) fn mark_late_runs(&mut self, now: Instant) -> Vec<(usize, Duration)> {
        self.start_due_hedges(now);
        let mut late = Vec::new();
        for n in 0..self.runs.len() {
            let run = &self.runs[n];
            let (origin, sent_at, blocks) = (run.origin, run.sent_at, run.blocks.clone());
            let block_time = self.origins[origin].status.speed.transfer_time(self.layout.block_len);
            let others = self.punctual_origins(origin, sent_at);
            if !run.is_late && run.is_overdue(block_time, others, now) {
                late.push((origin, now - run.progress_at.unwrap_or(sent_at)));
                self.runs[n].is_late = true;
                self.origins[origin].late_runs += 1;
                if self.reassign(origin, sent_at, blocks) && self.runs[n].head_at.is_some() {
                    // A slow run would keep overtaking its replacements while they wait for their heads.
                    self.runs[n].blocks = 0..0;
                }
            }
        }
        late
    }

    pub(super) fn record_head(&mut self, id: RunId, now: Instant) {
        if let Some(run) = self.runs.iter_mut().find(|run| run.id == id) {
            run.record_head(&mut self.origins[run.origin], now);
            if !run.is_whole_blob() {
                self.trial.record_response(run.blocks.len());
            }
        }
    }

    /// Records a verified block from a run or from storage nodes. Returns `false` if it had already arrived.
    pub(super) fn record_block(&mut self, id: Option<RunId>, offset: u64, now: Instant) -> bool {
        let block = self.block_index(offset);
        if let Some(run) = self.runs.iter_mut().find(|run| Some(run.id) == id) {
            run.record_block(block, &mut self.origins[run.origin], now);
        }
        std::mem::replace(&mut self.blocks[block], BlockState::Done) != BlockState::Done
    }

    /// Removes a failed run, and returns its origin.
    pub(super) fn record_failure(&mut self, id: RunId, failure: Failure) -> Option<usize> {
        let run = self.runs.remove(self.runs.iter().position(|run| run.id == id)?);
        let others = self.runs.iter().filter(|other| other.origin == run.origin).count() as u64;
        let origin = &mut self.origins[run.origin];
        match failure {
            Failure::RowsUnavailable if run.is_whole_blob() => {}
            Failure::RowsUnavailable => {
                origin.late_runs += u32::from(!run.is_late);
                self.reassign(run.origin, run.sent_at, run.blocks);
            }
            Failure::Transient => origin.record_failure(others),
            Failure::Permanent => origin.is_dropped = true,
        }
        Some(run.origin)
    }

    /// Cancels the other runs of an origin that sent corrupt data, so that they are planned again at once.
    pub(super) fn cancel_runs_of(&mut self, origin: usize) -> Vec<RunId> {
        self.runs.extract_if(.., |run| run.origin == origin).map(|run| run.id).collect()
    }

    /// Removes the runs that are complete, or whose next block came from another source. Returns each with its origin
    /// if it delivered anything.
    pub(super) fn take_finished_runs(&mut self) -> Vec<(RunId, Option<usize>)> {
        let kept = self.extend_whole_blob_run();
        let is_finished = |run: &mut Run| {
            Some(run.id) != kept
                && (run.blocks.is_empty() || self.blocks[run.blocks.start] == BlockState::Done)
        };
        let finished = self.runs.extract_if(.., is_finished);
        finished.map(|run| (run.id, (run.delivered > 0).then_some(run.origin))).collect()
    }

    /// Returns whether no block is expected from a run or from storage nodes.
    pub(super) fn is_idle(&self) -> bool {
        self.runs.iter().all(|run| run.is_late && run.head_at.is_none())
            && !self.blocks.contains(&BlockState::Recovering)
    }

    /// Returns whether blocks are waiting to be read from storage nodes.
    pub(super) fn has_overdue_blocks(&self) -> bool {
        self.blocks.contains(&BlockState::Overdue)
    }

    /// Returns whether so many of an origin's runs were late that it gets no more.
    pub(super) fn is_late(&self, origin: usize) -> bool {
        self.origins[origin].is_late()
    }

    pub(super) fn has_usable_origin(&self) -> bool {
        self.origins.iter().any(OriginState::is_usable)
    }

    fn has_capacity(&self, origin: usize, has_priority: bool) -> bool {
        let OriginState { status, limit, .. } = &self.origins[origin];
        let own = self.runs.iter().filter(|run| run.origin == origin);
        if let Some(limit) = limit {
            return (own.count() as u64) < *limit;
        }
        has_priority
            || (own.filter(|run| !run.has_priority).count() as u64) < status.speed.connections()
                && self.runs.iter().filter(|run| !run.has_priority).count() < MAX_RUNS
    }

    fn add_run(
        &mut self,
        origin: usize,
        blocks: Range<usize>,
        sent_at: Instant,
        has_priority: bool,
    ) -> RunId {
        let speed = self.origins[origin].status.speed;
        let head_timeout =
            run::head_timeout(speed, self.offset(blocks.end) - self.offset(blocks.start));
        let id = self.next_id;
        self.next_id += 1;
        self.runs.push(Run {
            id,
            origin,
            blocks,
            delivered: 0,
            sent_at,
            head_at: None,
            progress_at: None,
            deadline: Some(sent_at + head_timeout),
            is_late: false,
            hedge: Hedge::Off,
            has_priority,
        });
        id
    }

    /// Returns the other origins that have never been late, and have responded to all runs sent until `sent_at`.
    fn punctual_origins(
        &self,
        other_than: usize,
        sent_at: Instant,
    ) -> impl Iterator<Item = &OriginState> {
        let is_pending =
            move |run: &Run| run.is_claiming() && run.head_at.is_none() && run.sent_at <= sent_at;
        let origins = self.origins.iter().enumerate().filter(move |(n, origin)| {
            *n != other_than
                && origin.is_usable()
                && origin.status.is_healthy
                && origin.late_runs == 0
                && !self.runs.iter().any(|run| run.origin == *n && is_pending(run))
        });
        origins.map(|(_, origin)| origin)
    }

    /// Finds another source for the blocks of a late run. If only its origin is late, other origins get them. Otherwise
    /// storage nodes are probably down, and the edge decodes the rows itself, which costs much more CPU time.
    /// Returns whether other origins get them.
    fn reassign(&mut self, origin: usize, sent_at: Instant, blocks: Range<usize>) -> bool {
        let late_origins = self.origins.iter().filter(|origin| origin.late_runs > 0).count();
        if late_origins == 1 && self.punctual_origins(origin, sent_at).next().is_some() {
            return true;
        }
        self.mark_overdue(blocks);
        false
    }

    fn block_index(&self, offset: u64) -> usize {
        usize::try_from(offset / self.layout.block_len).unwrap_or(usize::MAX)
    }

    fn offset(&self, block: usize) -> u64 {
        (block as u64 * self.layout.block_len).min(self.layout.length)
    }
}

#[cfg(test)]
mod tests;
