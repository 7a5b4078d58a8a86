//! Recovery of rows whose storage nodes are down, by decoding symbols from the other nodes.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use wcdn_walrus::SliverHashes;

use super::task::Task;

/// Recovered bytes, each with its offset in the blob.
type RecoveredRows = Vec<(u64, Bytes)>;

/// Recovery of a body's missing rows from storage nodes, one batch at a time.
pub(super) struct RowRecovery<'a> {
    task: &'a Task,
    hashes: Arc<SliverHashes>,
    in_flight: Option<BoxFuture<'a, RecoveredRows>>,
    /// Number of consecutive batches that recovered nothing.
    failures: u32,
}

/// Maximum rows and bytes per batch. A single row may exceed the byte limit.
const MAX_BATCH_ROWS: usize = 32;
const MAX_BATCH_BYTES: usize = 8 << 20;

/// Memory overhead of a symbol's proof, in bytes.
const PROOF_BYTES: usize = 400;

/// Consecutive failed batches after which recovery stops.
const MAX_CONSECUTIVE_BATCH_FAILURES: u32 = 2;

impl<'a> RowRecovery<'a> {
    pub(super) fn new(task: &'a Task, hashes: &Arc<SliverHashes>) -> Self {
        Self { task, hashes: Arc::clone(hashes), in_flight: None, failures: 0 }
    }

    /// Returns whether a new batch can start.
    pub(super) fn can_start(&self) -> bool {
        !self.is_busy() && !self.has_failed()
    }

    /// Returns whether a batch is in flight.
    pub(super) fn is_busy(&self) -> bool {
        self.in_flight.is_some()
    }

    /// Returns whether recovery has stopped after repeated failures.
    pub(super) fn has_failed(&self) -> bool {
        self.failures >= MAX_CONSECUTIVE_BATCH_FAILURES
    }

    /// Returns whether a range request for this piece is likely to fail, because its storage node failed recently.
    pub(super) fn is_likely_missing(&self, piece: &Range<u64>) -> bool {
        let row = self.hashes.rows_of(piece).start;
        let storage_nodes = self.task.shared.verifier.storage_nodes();
        storage_nodes.is_some_and(|storage_nodes| {
            storage_nodes.is_row_owner_down(&self.task.fill.key.id, row)
        })
    }

    /// Starts recovering the first batch of `lost`. Each range is one row; the last may be truncated at the end of the
    /// body.
    pub(super) fn start_batch(&mut self, lost: &[Range<u64>]) {
        let (task, hashes) = (self.task, Arc::clone(&self.hashes));
        let count = (MAX_BATCH_BYTES / hashes.row_len()).clamp(1, MAX_BATCH_ROWS).min(lost.len());
        let lost = lost[..count].to_vec();
        // Reserve memory for the symbols, the decoder and the decoded rows.
        let storage_nodes = PROOF_BYTES * usize::from(hashes.encoding().columns());
        let reservation =
            task.shared.cache.reserve((count * (4 * hashes.row_len() + storage_nodes)) as u64);
        let (Some(reservation), Some(storage_nodes)) =
            (reservation, task.shared.verifier.storage_nodes())
        else {
            self.failures += 1;
            return;
        };
        self.in_flight = Some(Box::pin(async move {
            let _reservation = reservation;
            let rows: Vec<u16> = lost.iter().map(|range| hashes.rows_of(range).start).collect();
            let recovered = storage_nodes.rows(&task.fill.key.id, &hashes, &rows).await;
            let part = |(range, row): (&Range<u64>, &u16)| {
                let mut bytes = recovered.get(row)?.clone();
                task.shared.metrics.origin.bytes.inc_by(bytes.len() as u64);
                bytes.truncate(usize::try_from(range.end - range.start).ok()?);
                Some((range.start, bytes))
            };
            lost.iter().zip(&rows).filter_map(part).collect()
        }));
    }

    /// Waits for the current batch and returns its rows. Never completes if no batch is in flight.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub(super) async fn wait_for_batch(&mut self) -> RecoveredRows {
        let Some(batch) = &mut self.in_flight else { return std::future::pending().await };
        let recovered = batch.await;
        self.in_flight = None;
        self.failures = if recovered.is_empty() { self.failures + 1 } else { 0 };
        recovered
    }
}
