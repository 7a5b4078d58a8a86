//! Reading blocks from storage nodes when origins cannot serve them. Rows whose nodes are down are decoded from the
//! symbols of the other nodes.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use bytes::Bytes;
use futures_util::{FutureExt as _, StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use tokio::time::Instant;

use super::{
    plan::Plan,
    row_proofs::{Block, RowVerifier},
    slicing::Slicer,
    task::Task,
};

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
    /// Number of consecutive batches that recovered nothing.
    failures: u32,
    without_memory_since: Option<Instant>,
}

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
            failures: 0,
            without_memory_since: None,
        }
    }

    /// Starts batches for the blocks that `plan` wants from storage nodes.
    pub(super) fn start_batches(&mut self, plan: &mut Plan, reads: &[Range<u64>]) {
        let (task, row_len) = (self.task, self.layout.hashes.row_len() as u64);
        let storage_nodes = task.shared.verifier.storage_nodes();
        let batch_bytes = MAX_BATCH_BYTES.min(MAX_BATCH_ROWS * row_len);
        let count = usize::try_from(batch_bytes / self.layout.block_len()).unwrap_or(1).max(1);
        while self.in_flight.len() < MAX_BATCHES {
            let has_failed = self.failures >= MAX_CONSECUTIVE_BATCH_FAILURES;
            let Some(storage_nodes) = storage_nodes.filter(|_| !has_failed) else {
                return plan.disable_recovery();
            };
            let offsets = plan.take_for_recovery(reads, count);
            let layout = self.layout.starting_at(0);
            let rows: Vec<u16> = offsets.iter().flat_map(|at| rows_at(&layout, *at)).collect();
            if rows.is_empty() {
                return;
            }
            // Reserve memory for the symbols, the decoder and the decoded rows.
            let proofs = PROOF_BYTES * u64::from(layout.hashes.encoding().columns());
            let bytes = rows.len() as u64 * (4 * row_len + proofs);
            let cache = &task.shared.cache;
            // The fill needs one batch to finish and release its memory. Further batches only make it faster.
            let may_start = self.in_flight.is_empty() || cache.has_spare_memory(bytes);
            let Some(memory) = may_start.then(|| cache.reserve(bytes)).flatten() else {
                offsets.into_iter().for_each(|offset| plan.defer_recovery(offset));
                let since = *self.without_memory_since.get_or_insert_with(Instant::now);
                if self.in_flight.is_empty() && since.elapsed() >= MEMORY_TIMEOUT {
                    plan.disable_recovery();
                }
                return;
            };
            self.without_memory_since = None;
            let batch = async move {
                let _memory = memory;
                let found = storage_nodes.rows(&task.fill.key.id, &layout.hashes, &rows).await;
                task.shared.metrics.origin.bytes.inc_by(found.len() as u64 * row_len);
                let blocks = offsets.iter().filter_map(|at| assemble_block(&layout, *at, &found));
                Batch { recovered: blocks.collect(), offsets }
            };
            self.in_flight.push(batch.boxed());
        }
    }

    /// Waits for the next batch. Never completes if none is in flight.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub(super) async fn next_batch(&mut self) -> Batch {
        let Some(batch) = self.in_flight.next().await else { return std::future::pending().await };
        self.failures = if batch.recovered.is_empty() { self.failures + 1 } else { 0 };
        batch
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
