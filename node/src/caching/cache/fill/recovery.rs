//! Reading blocks from storage nodes when origins cannot serve them. Rows whose nodes are down are decoded from the
//! symbols of the other nodes.

use std::{
    collections::BTreeMap,
    future::{pending, ready},
    ops::Range,
    time::Duration,
};

use bytes::Bytes;
use futures_util::{FutureExt as _, StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use tokio::time::{Instant, sleep};

use super::{
    plan::Plan,
    row_proofs::{Block, RowVerifier},
    slicing::Slicer,
    task::Task,
};
use crate::{entry::budget::Reservation, storage_nodes::StorageNodes};

/// The result of reading some blocks.
pub(super) struct Batch {
    /// Offsets of all requested blocks.
    pub(super) offsets: Vec<u64>,
    pub(super) recovered: Vec<Block>,
}

/// Recovery of a body's blocks from storage nodes, in concurrent batches.
pub(super) struct RowRecovery<'a> {
    task: &'a Task,
    layout: RowVerifier,
    in_flight: FuturesUnordered<BoxFuture<'a, Batch>>,
    seek: Option<SeekRead<'a>>,
    /// Number of consecutive batches that recovered nothing.
    failures: u32,
    without_memory_since: Option<Instant>,
}

/// A read of the first block of the latest seek, beside the request to an origin. Waiting for that request to be late
/// would double the time of a seek that needs a silent node. Readers get the block only when the plan allows it.
struct SeekRead<'a> {
    offset: u64,
    batch: BoxFuture<'a, Batch>,
    is_read: bool,
}

/// Time in which an origin that has cached the block of a seek sends it, so that no storage node is queried.
const SEEK_DELAY: Duration = Duration::from_millis(300);

/// Maximum rows and bytes per batch. A single block may exceed both.
const MAX_BATCH_ROWS: u64 = 32;
const MAX_BATCH_BYTES: u64 = 8 << 20;

/// Maximum concurrent batches. Each spends most of its time waiting for nodes that are down.
const MAX_BATCHES: usize = 4;

/// Memory overhead of a symbol's proof, in bytes.
const PROOF_BYTES: u64 = 400;

/// Time to wait for memory, which the batches of other fills release.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(20);

/// Consecutive failed batches after which recovery stops.
const MAX_CONSECUTIVE_BATCH_FAILURES: u32 = 2;

impl<'a> RowRecovery<'a> {
    pub(super) fn new(task: &'a Task, layout: &RowVerifier) -> Self {
        Self {
            task,
            layout: layout.starting_at(0),
            in_flight: FuturesUnordered::new(),
            seek: None,
            failures: 0,
            without_memory_since: None,
        }
    }

    /// Starts batches for the blocks that `plan` wants from storage nodes.
    pub(super) fn start_batches(&mut self, plan: &mut Plan, reads: &[Range<u64>]) {
        let is_taken =
            |seek: &mut SeekRead<'_>| plan.take_seek_for_recovery(seek.offset, seek.is_read);
        if let Some(seek) = self.seek.take_if(is_taken) {
            self.in_flight.push(seek.batch);
        }
        let shared = &self.task.shared;
        let batch_bytes = MAX_BATCH_BYTES.min(MAX_BATCH_ROWS * self.layout.hashes.row_len() as u64);
        let count = usize::try_from(batch_bytes / self.layout.block_len()).unwrap_or(1).max(1);
        while self.in_flight.len() < MAX_BATCHES {
            let has_failed = self.failures >= MAX_CONSECUTIVE_BATCH_FAILURES;
            let Some(nodes) = shared.verifier.storage_nodes().filter(|_| !has_failed) else {
                return plan.disable_recovery();
            };
            let offsets = plan.take_for_recovery(reads, count);
            if offsets.is_empty() {
                return;
            }
            let bytes = self.memory_for(&offsets);
            // The fill needs one batch to finish and release its memory. Further batches only make it faster.
            let may_start = self.in_flight.is_empty() || shared.cache.has_spare_memory(bytes);
            let Some(memory) = may_start.then(|| shared.cache.reserve(bytes)).flatten() else {
                offsets.into_iter().for_each(|offset| plan.defer_recovery(offset));
                let since = *self.without_memory_since.get_or_insert_with(Instant::now);
                if self.in_flight.is_empty() && since.elapsed() >= MEMORY_TIMEOUT {
                    plan.disable_recovery();
                }
                return;
            };
            self.without_memory_since = None;
            self.in_flight.push(self.read_blocks(nodes, offsets, memory));
        }
    }

    /// Starts to read the first block of a seek, if there is spare memory.
    pub(super) fn start_seek(&mut self, offset: u64) {
        let shared = &self.task.shared;
        let bytes = self.memory_for(&[offset]);
        if let Some(nodes) = shared.verifier.storage_nodes()
            && shared.cache.has_spare_memory(bytes)
            && let Some(memory) = shared.cache.reserve(bytes)
        {
            let read = self.read_blocks(nodes, vec![offset], memory);
            let batch = sleep(SEEK_DELAY).then(|()| read).boxed();
            self.seek = Some(SeekRead { offset, batch, is_read: false });
        }
    }

    /// Stops the read of a seek's block that has arrived.
    pub(super) fn cancel_seek(&mut self, offset: u64) {
        self.seek.take_if(|seek| seek.offset == offset);
    }

    /// Waits for the next batch. Never completes if none is in flight.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub(super) async fn next_batch(&mut self) -> Batch {
        let advance_seek = async {
            if let Some(SeekRead { batch, is_read, .. }) = &mut self.seek {
                // Keep the result until the plan takes the block.
                *batch = ready(batch.as_mut().await).boxed();
                *is_read = true;
            }
            pending().await
        };
        let batch = tokio::select! {
            Some(batch) = self.in_flight.next() => batch,
            never = advance_seek => never,
        };
        self.failures = if batch.recovered.is_empty() { self.failures + 1 } else { 0 };
        batch
    }

    /// Returns the bytes that the symbols, the decoder and the decoded rows of these blocks need.
    fn memory_for(&self, offsets: &[u64]) -> u64 {
        let hashes = &self.layout.hashes;
        let rows: usize = offsets.iter().map(|at| rows_at(&self.layout, *at).len()).sum();
        let proofs = PROOF_BYTES * u64::from(hashes.encoding().columns());
        rows as u64 * (4 * hashes.row_len() as u64 + proofs)
    }

    fn read_blocks(
        &self,
        nodes: &'a StorageNodes,
        offsets: Vec<u64>,
        memory: Reservation,
    ) -> BoxFuture<'a, Batch> {
        let task = self.task;
        let layout = self.layout.starting_at(0);
        Box::pin(async move {
            let _memory = memory;
            let rows: Vec<u16> = offsets.iter().flat_map(|at| rows_at(&layout, *at)).collect();
            let found = nodes.rows(&task.fill.key.id, &layout.hashes, &rows).await;
            task.shared.metrics.origin.bytes.inc_by((found.len() * layout.hashes.row_len()) as u64);
            let blocks = offsets.iter().filter_map(|at| assemble_block(&layout, *at, &found));
            Batch { recovered: blocks.collect(), offsets }
        })
    }
}

/// Returns the rows of the block at `offset`.
fn rows_at(layout: &RowVerifier, offset: u64) -> Range<u16> {
    layout.hashes.rows_of(&layout.in_blob(&layout.block_at(offset)))
}

/// Builds the block at `start` from verified rows, if all of them were found.
fn assemble_block(layout: &RowVerifier, start: u64, rows: &BTreeMap<u16, Bytes>) -> Option<Block> {
    let mut slicer = Slicer::new(layout.block_at(start));
    for row in rows_at(layout, start) {
        // The blob's last row is padded.
        let row = rows.get(&row)?;
        slicer.extend(&row[..slicer.remaining().min(row.len())]);
    }
    Some(Block { start, pieces: slicer.take_complete_slices() })
}
