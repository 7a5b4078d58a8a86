//! Parallel download of a body from several origins with range requests.
//!
//! Each request to an aggregator has a high fixed latency, and each connection has a limited rate. The body is therefore
//! requested in runs of rows, several at once. [`Plan`] decides which; this module sends the requests, verifies the
//! responses and passes the blocks to readers in any order.

use std::{future::ready, ops::Range, sync::Arc, time::Duration};

use futures_util::{
    FutureExt as _, StreamExt as _,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use tokio::time::{Instant, sleep};
use tokio_stream::StreamMap;
use wcdn_walrus::SliverHashes;

use super::{
    body::{Stop, Trouble},
    error::FillError,
    limits::MIN_SEEK_BYTES,
    origin_request::PendingRequest,
    plan::{Failure, Layout, OriginStatus, Plan, Request, RunId},
    receive::PartialBody,
    recovery::RowRecovery,
    row_proofs::{Block, BlockReader, RowVerifier},
    task::Task,
    upstream::{Upstream, UpstreamError},
};
use crate::{
    entry::{Part, budget::Reservation},
    origin::{
        self, Need, Origin, Permit,
        attempt::{AttemptError, Download},
    },
    peer::wire::Priority,
};

/// Progress of one run.
enum RunEvent {
    Head,
    Block(Block),
    Failed(Trouble),
}

/// The runs in flight for one body.
struct ParallelDownload<'a> {
    task: &'a Task,
    verifier: RowVerifier,
    origins: Vec<Arc<Origin>>,
    plan: Plan,
    runs: StreamMap<RunId, BoxStream<'a, RunEvent>>,
    recovery: RowRecovery<'a>,
}

/// Minimum size of a blob that is fetched in parallel. One connection transfers a smaller one within a second.
const MIN_PARALLEL_BYTES: u64 = 4 << 20;

/// Interval between checks for late runs and for origins with spare capacity.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Time that readers wait for an origin with spare capacity, before the body is requested in one piece.
const CAPACITY_TIMEOUT: Duration = Duration::from_secs(5);

/// Minimum time that a run may stall. Its connection competes with those of the other runs.
const MIN_IDLE_TIMEOUT: Duration = Duration::from_secs(3);

impl Task {
    /// Returns whether the body is fetched in parallel if the blob has `total` bytes and its hashes are available.
    pub(super) fn is_parallel(&self, total: u64) -> bool {
        let limits = &self.shared.limits;
        let is_worthwhile = match self.fill.key.part {
            Part::Whole if total > limits.whole => true,
            Part::Whole if total <= limits.hold => false,
            Part::Whole => {
                (total >= MIN_PARALLEL_BYTES || self.fill.reads.has_seek_beyond(MIN_SEEK_BYTES))
                    && self.shared.pool.serves_ranges()
            }
            Part::Slice(_) => true,
            Part::Probe | Part::Beginning | Part::Patch { .. } => false,
        };
        limits.has_short_rows && is_worthwhile
    }

    /// Returns the blob's hashes if the body should be fetched in parallel. Otherwise never completes.
    pub(super) async fn hashes_for_ranges(&self) -> Arc<SliverHashes> {
        if let Some(Some(pending_hashes)) = self.proof.get()
            && let Some(hashes) = pending_hashes.within(Duration::MAX).await
            && self.is_parallel(hashes.length())
        {
            return hashes;
        }
        std::future::pending().await
    }

    /// Fetches as much of the remaining body as range requests and storage nodes can provide. `first` is a request for
    /// the start of the body that is already in flight.
    ///
    /// # Errors
    /// If the blob is too large to cache, or there is not enough memory for it.
    pub(super) async fn receive_ranges(
        &self,
        hashes: Arc<SliverHashes>,
        first: Option<PendingRequest>,
        partial: &mut Option<PartialBody>,
    ) -> Result<(), Stop> {
        let total = hashes.length();
        let partial = match partial {
            Some(partial) => partial,
            none => match self.begin(total, Some(Arc::clone(&hashes))).await {
                Ok(begun) => none.insert(begun),
                Err(Trouble::Stop(stop)) => {
                    if let (Stop::Large { .. }, Some(first)) = (&stop, first) {
                        self.hand_over_to_first_slice(total, first);
                    }
                    return Err(stop);
                }
                // The slice was requested on the basis of a length reported earlier.
                Err(_) => return Err(FillError::OTHER_LENGTH.into()),
            },
        };
        self.charge.spend();
        self.adopted.get_or_init(|| self.asked.get().copied().unwrap_or_default());
        partial.begin_part(Upstream::Rows);
        let verifier = RowVerifier::new(hashes, partial.base..partial.base + partial.length);
        ParallelDownload::new(self, verifier, partial, first).run(partial).await?;
        partial.takes_whole = self.fill.key.part == Part::Whole;
        Ok(())
    }

    /// Passes the received blocks that continue the body to the readers who read in order.
    async fn append_received_blocks(&self, partial: &mut PartialBody) {
        loop {
            let next = self.fill.state.borrow().ahead.get(&partial.got).cloned();
            let Some(piece) = next else { break };
            self.add(partial, vec![piece]);
            // Hashing and copying many blocks at once would delay other tasks.
            tokio::task::yield_now().await;
        }
        // The media type comes from the blob's first bytes, so a later slice need not wait for its own.
        if partial.base > 0 && !self.fill.state.borrow().ahead.is_empty() {
            self.publish_head(partial);
        }
    }
}

impl<'a> ParallelDownload<'a> {
    fn new(
        task: &'a Task,
        verifier: RowVerifier,
        partial: &PartialBody,
        first: Option<PendingRequest>,
    ) -> Self {
        let pool = &task.shared.pool;
        let mut origins = pool.ranked(&task.fill.key.id, Some(partial.total));
        origins.truncate(pool.fetch().spread);
        let first_origin = first.as_ref().map(|first| {
            let known =
                origins.iter().position(|origin| Arc::ptr_eq(origin, &first.request.origin));
            known.unwrap_or_else(|| {
                origins.push(Arc::clone(&first.request.origin));
                origins.len() - 1
            })
        });
        let layout = Layout {
            length: partial.length,
            block_len: verifier.block_len(),
            is_slice: task.slice().is_some(),
            starts_blob: partial.base == 0,
        };
        let is_done = |offset| task.fill.state.borrow().has_block_at(offset);
        let plan = Plan::new(layout, is_done, statuses(&origins));
        let (runs, recovery) = (StreamMap::new(), RowRecovery::new(task, &verifier));
        let mut download = Self { task, verifier, origins, plan, runs, recovery };
        if let Some((first, origin)) = first.zip(first_origin) {
            // Another run races a request for the whole blob, so both may buffer the same block.
            let duplicate = if first.is_whole_blob { layout.block_len } else { 0 };
            if let Some(memory) = task.shared.cache.reserve(duplicate) {
                let id = download.plan.adopt(origin, first.request.sent_at, first.is_whole_blob);
                let end = if first.is_whole_blob { partial.total } else { partial.length };
                download.add_run(id, first.request.response, 0..end, Some(memory));
            }
        }
        download
    }

    /// Downloads until the body is complete or no source is left.
    async fn run(mut self, partial: &mut PartialBody) -> Result<(), Stop> {
        let (task, mut idle_since) = (self.task, None);
        loop {
            task.append_received_blocks(partial).await;
            if partial.got == partial.length {
                return Ok(());
            }
            let reads_changed = task.fill.reads.changed();
            let (reads, now) = (task.fill.reads.newest(), Instant::now());
            // Ranges that race the whole blob fetch bytes twice, which only helps a viewer.
            if task.fill.priority() == Priority::Viewer || !self.plan.has_whole_blob_run() {
                self.send_requests(&reads, now);
            }
            let is_idle = self.plan.is_idle() && !self.plan.has_overdue_blocks();
            idle_since = (is_idle && !reads.is_empty()).then(|| idle_since.unwrap_or(now));
            if is_idle && !self.plan.has_usable_origin()
                || idle_since.is_some_and(|since| now - since >= CAPACITY_TIMEOUT)
            {
                return Ok(());
            }
            tokio::select! {
                Some((id, event)) = self.runs.next() => match event {
                    RunEvent::Head => self.plan.record_head(id, Instant::now()),
                    RunEvent::Block(block) => self.add_block(Some(id), block),
                    RunEvent::Failed(trouble) => self.record_failure(id, trouble)?,
                },
                batch = self.recovery.next_batch() => {
                    batch.recovered.into_iter().for_each(|block| self.add_block(None, block));
                    batch.offsets.into_iter().for_each(|offset| self.plan.record_unrecovered(offset));
                }
                () = reads_changed => {}
                () = sleep(POLL_INTERVAL) => {}
            }
            for (id, origin) in self.plan.take_finished_runs() {
                self.runs.remove(&id);
                origin.inspect(|origin| self.origins[*origin].served());
            }
        }
    }

    /// Sends every request that the plan has capacity for, to origins and to storage nodes.
    fn send_requests(&mut self, reads: &[Range<u64>], now: Instant) {
        let (task, id) = (self.task, self.task.fill.key.id);
        self.plan.update_origins(statuses(&self.origins));
        for (origin, waited) in self.plan.mark_late_runs(now) {
            self.origins[origin].kept_waiting(waited);
            self.demote_if_late(origin);
        }
        self.recovery.start_batches(&mut self.plan, reads);
        while let Some(Request { id: run, permit, range, is_slow_seek }) =
            self.plan.next_request(reads, now, |n, priority| acquire(&self.origins[n], priority))
        {
            let permit = permit.bypassing_cached_404(task.shared.cache.is_recently_certified(&id));
            let (bytes, total) = (self.verifier.in_blob(&range), self.verifier.hashes.length());
            if let Some(nodes) = task.shared.verifier.storage_nodes()
                && self
                    .verifier
                    .hashes
                    .rows_of(&bytes)
                    .any(|row| nodes.is_row_owner_silent(&id, row))
            {
                self.plan.schedule_hedge(run);
            }
            if is_slow_seek {
                self.recovery.start_seek(range.start);
            }
            let response = async move {
                Download::open_byte_range(permit, &id, bytes, total, task.shared.pool.fetch()).await
            };
            self.add_run(run, response.boxed(), range, None);
        }
        task.set_sequential(!self.origins.iter().any(|it| it.aggregator().has_byte_range()));
    }

    /// Starts to read a response, which holds `range` of the body.
    fn add_run(
        &mut self,
        id: RunId,
        response: BoxFuture<'a, Result<Download, AttemptError>>,
        range: Range<u64>,
        memory: Option<Reservation>,
    ) {
        let (task, verifier) = (self.task, self.verifier.starting_at(range.start));
        let events = async move {
            let mut download = match response.await {
                Ok(download) if download.total() == verifier.hashes.length() => download,
                Ok(_) => return stream::once(ready(RunEvent::Failed(Trouble::Lied))).boxed(),
                Err(error) => return stream::once(ready(RunEvent::Failed(error.into()))).boxed(),
            };
            download.hurry(task.idle(download.total()).max(MIN_IDLE_TIMEOUT));
            let reader = Some((BlockReader::new(download.into(), verifier), memory));
            let blocks = stream::unfold(reader, move |reader| async move {
                let (mut reader, memory) = reader?;
                Some(match reader.next_block(task).await {
                    Ok(block) if reader.position() >= range.end => {
                        reader.finish(task).await;
                        (RunEvent::Block(block), None)
                    }
                    Ok(block) => (RunEvent::Block(block), Some((reader, memory))),
                    Err(trouble) => (RunEvent::Failed(trouble), None),
                })
            });
            stream::once(ready(RunEvent::Head)).chain(blocks).boxed()
        };
        self.runs.insert(id, events.flatten_stream().boxed());
    }

    fn add_block(&mut self, run: Option<RunId>, block: Block) {
        self.recovery.cancel_seek(block.start);
        if self.plan.record_block(run, block.start, Instant::now()) {
            self.task.fill.state.send_modify(|state| state.insert_ahead(block.start, block.pieces));
        }
    }

    fn record_failure(&mut self, id: RunId, trouble: Trouble) -> Result<(), Stop> {
        let error = match trouble {
            Trouble::Stop(stop) => return Err(stop),
            Trouble::Passed(UpstreamError::Origin(error)) => error,
            _ => AttemptError::Lied,
        };
        let failure = classify(&error);
        let Some(n) = self.plan.record_failure(id, failure) else { return Ok(()) };
        let origin = &self.origins[n];
        match &error {
            AttemptError::Lied => {
                origin.lied(&self.task.fill.key.id);
                self.plan.cancel_runs_of(n).iter().for_each(|id| drop(self.runs.remove(id)));
            }
            // It has no `/byte-range`, but may serve the whole blob.
            AttemptError::Refused(error) if error.is_byte_range_unusable() => {}
            // Storage nodes may be down, which is not the origin's fault.
            _ if failure == Failure::RowsUnavailable => self.demote_if_late(n),
            _ => origin.failed(&error),
        }
        if error.is_too_large() {
            origin.refuses(self.verifier.hashes.length());
        }
        Ok(())
    }

    /// Makes other downloads avoid an origin that this one has stopped using.
    fn demote_if_late(&self, origin: usize) {
        if self.plan.is_late(origin) {
            self.origins[origin].demote_for_ranges();
        }
    }
}

fn statuses(origins: &[Arc<Origin>]) -> impl Iterator<Item = OriginStatus> {
    origins.iter().zip(origin::speeds(origins)).map(|(origin, speed)| OriginStatus {
        speed,
        load: origin.load(),
        is_healthy: origin.is_healthy_for_ranges(),
        serves_ranges: origin.aggregator().has_byte_range(),
    })
}

/// Returns a permit for a run. Runs without priority leave some capacity for the seeks of other viewers.
fn acquire(origin: &Arc<Origin>, has_priority: bool) -> Option<Permit> {
    (has_priority || origin.has_capacity_for_read_ahead())
        .then(|| origin.acquire(Need::Part).ok())?
}

fn classify(error: &AttemptError) -> Failure {
    match error {
        // An aggregator waits 10 s for a storage node that is down, and then returns 500.
        AttemptError::Silent(_) => Failure::RowsUnavailable,
        _ if error.may_be_about_blob() => Failure::RowsUnavailable,
        AttemptError::Refused(refusal)
            if refusal.is_not_found()
                || refusal.is_blocked()
                || refusal.is_byte_range_unusable()
                || error.is_too_large() =>
        {
            Failure::Permanent
        }
        AttemptError::Lied => Failure::Permanent,
        _ => Failure::Transient,
    }
}
