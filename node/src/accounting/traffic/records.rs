//! Queue of traffic records that no control plane has stored yet.
//!
//! A record gets its sequence number when it is first sent. From then on it is immutable, because it may have been
//! stored even if no response arrived. When the queue is too long, unsent records are merged, first within each minute.

use std::{collections::VecDeque, ops::Range};

use bytes::Bytes;
use prost::Message as _;
use wcdn_types::pb::edge::v1::Traffic;

use super::sum::TrafficSum;
use crate::event_log::disk::by_clock;

/// One node's pending records, in order.
#[derive(Debug)]
pub(super) struct RecordQueue {
    numbers: SequenceNumbering,
    closed: VecDeque<ClosedRecord>,
    /// Total size of the closed records in bytes.
    bytes: usize,
    /// Parts of the open record.
    open: Vec<Bytes>,
}

/// Sequence numbering of the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SequenceNumbering {
    pub(super) series: u64,
    /// Sequence number of the first pending record.
    pub(super) first: u64,
    /// Number of pending records, from the first, that have been sent.
    pub(super) sent: usize,
}

/// A closed record.
#[derive(Debug, Clone)]
pub(super) struct ClosedRecord {
    from_ms: u64,
    /// The encoded message, without its sequence number.
    pub(super) encoded: Bytes,
}

/// Queue limits: one day of records, and their total size in bytes.
const MAX_QUEUED_RECORDS: usize = 8_640;
const MAX_QUEUE_BYTES: usize = 32 << 20;

/// When either limit is exceeded, merging frees one part in this many of both.
const HEADROOM_DIVISOR: usize = 8;

/// Windows within which records are merged, tried in order: minute, hour, day and unlimited.
const MERGE_WINDOWS_MS: [u64; 4] = [60_000, 3_600_000, 86_400_000, u64::MAX];

/// Maximum records and bytes per report. Control planes accept messages of up to 1 MiB.
const MAX_REPORT_RECORDS: usize = 64;
const MAX_REPORT_BYTES: usize = 1_000_000;

/// Size in bytes at which the open record is closed early: about 100,000 contents.
const MAX_OPEN_RECORD_BYTES: usize = 4 << 20;

impl SequenceNumbering {
    /// Starts a new series after `series`, with no records sent.
    pub(super) fn new_series_after(series: u64) -> Self {
        Self { series: by_clock().max(series.saturating_add(1)), first: 1, sent: 0 }
    }
}

impl ClosedRecord {
    fn new(traffic: &Traffic) -> Self {
        Self { from_ms: traffic.from_ms, encoded: traffic.encode_to_vec().into() }
    }

    /// Restores a saved record. Returns `None` if it cannot be decoded.
    pub(super) fn from_encoded(encoded: Bytes) -> Option<Self> {
        let from_ms = Traffic::decode(encoded.clone()).ok()?.from_ms;
        Some(Self { from_ms, encoded })
    }
}

impl RecordQueue {
    /// Creates an empty queue.
    pub(super) fn new(numbers: SequenceNumbering) -> Self {
        Self { numbers, closed: VecDeque::new(), bytes: 0, open: Vec::new() }
    }

    pub(super) fn numbering(&self) -> SequenceNumbering {
        self.numbers
    }

    pub(super) fn closed_records(&self) -> impl Iterator<Item = &ClosedRecord> {
        self.closed.iter()
    }

    pub(super) fn open_record_parts(&self) -> &[Bytes] {
        &self.open
    }

    /// Returns the number of closed records.
    pub(super) fn len(&self) -> usize {
        self.closed.len()
    }

    /// Returns the size of the closed records in bytes.
    pub(super) fn closed_record_bytes(&self) -> usize {
        self.bytes
    }

    /// Adds a part to the open record. Returns whether the record is full and must be closed early.
    pub(super) fn add_part(&mut self, part: Bytes) -> bool {
        self.open.push(part);
        self.open.iter().map(Bytes::len).sum::<usize>() > MAX_OPEN_RECORD_BYTES
    }

    /// Closes the open record, and returns the resulting queued records.
    pub(super) fn close_open_record(&mut self) -> Vec<ClosedRecord> {
        let parts = std::mem::take(&mut self.open);
        let records = if parts.is_empty() { Vec::new() } else { merge_parts(parts) };
        self.append_closed(records.clone());
        records
    }

    /// Appends closed records, and discards the open parts, which they include.
    pub(super) fn append_closed(&mut self, records: Vec<ClosedRecord>) {
        self.open.clear();
        self.bytes += total_bytes(&records);
        self.closed.extend(records);
    }

    /// Takes over the previous process's queue, and appends this process's records to it.
    pub(super) fn resume_from(&mut self, mut previous: Self) {
        previous.close_open_record();
        previous.append_closed(self.closed.drain(..).collect());
        previous.open = std::mem::take(&mut self.open);
        *self = previous;
    }

    /// Returns the next batch to send, and fixes its sequence numbers.
    pub(super) fn next_batch(&mut self) -> Vec<Traffic> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for (number, record) in (self.numbers.first..).zip(&self.closed).take(MAX_REPORT_RECORDS) {
            // 32 bytes is an upper bound on the framing.
            bytes += record.encoded.len() + 32;
            if bytes > MAX_REPORT_BYTES && !batch.is_empty() {
                break;
            }
            batch.push(Traffic { number, ..decode_record(record.encoded.clone()) });
        }
        self.numbers.sent = self.numbers.sent.max(batch.len());
        batch
    }

    /// Removes the records that the control plane has stored, up to `number`, and returns their count.
    ///
    /// If the database was restored from a backup, `number` is too low. If this node's data directory was, it is too
    /// high. In both cases the pending records start a new series, because their old numbers would be mistaken for
    /// other records.
    pub(super) fn acknowledge(&mut self, number: u64) -> usize {
        let SequenceNumbering { series, first, sent } = self.numbers;
        let stored = number.saturating_add(1).checked_sub(first);
        let stored = stored.map(|stored| usize::try_from(stored).unwrap_or(usize::MAX));
        let removed = stored.unwrap_or_default().min(sent);
        self.drop_oldest_records(removed);
        self.numbers = match stored == Some(removed) {
            true => SequenceNumbering { series, first: number + 1, sent: sent - removed },
            false => SequenceNumbering::new_series_after(series),
        };
        removed
    }

    /// Replays a journal entry: drops the first `removed` records and sets the numbering. Returns `None` if that is
    /// inconsistent.
    pub(super) fn renumber(&mut self, numbers: SequenceNumbering, removed: usize) -> Option<()> {
        let remaining = self.closed.len().checked_sub(removed)?;
        (numbers.sent <= remaining).then(|| {
            self.drop_oldest_records(removed);
            self.numbers = numbers;
        })
    }

    fn drop_oldest_records(&mut self, removed: usize) {
        for record in self.closed.drain(..removed) {
            self.bytes -= record.encoded.len();
        }
    }

    /// Merges the oldest records if the queue exceeds its limits. Returns whether it did exceed them.
    pub(super) fn merge_to_fit(&mut self) -> bool {
        if self.closed.len() <= MAX_QUEUED_RECORDS && self.bytes <= MAX_QUEUE_BYTES {
            return false;
        }
        let [records, bytes] =
            [MAX_QUEUED_RECORDS, MAX_QUEUE_BYTES].map(|limit| limit - limit / HEADROOM_DIVISOR);
        while self.closed.len() > records || self.bytes > bytes {
            let Some(run) = MERGE_WINDOWS_MS.iter().find_map(|span| self.mergeable_run(*span))
            else {
                break;
            };
            self.merge_run(run);
        }
        true
    }

    /// Finds the oldest run of unsent records that start in the same window of `span_ms`, but not all at the same time.
    fn mergeable_run(&self, span_ms: u64) -> Option<Range<usize>> {
        let mut end = self.numbers.sent;
        let start_times: Vec<u64> = self.closed.range(end..).map(|record| record.from_ms).collect();
        let mut runs =
            start_times.chunk_by(|one, next| one / span_ms == next / span_ms).map(|run| {
                end += run.len();
                (end - run.len()..end, run.first() != run.last())
            });
        runs.find(|(_, has_several)| *has_several).map(|(run, _)| run)
    }

    fn merge_run(&mut self, run: Range<usize>) {
        let tail = self.closed.split_off(run.end);
        let joined = self.closed.split_off(run.start);
        self.bytes -= total_bytes(&joined) + total_bytes(&tail);
        let joined = merge_parts(joined.into_iter().map(|record| record.encoded));
        self.bytes += total_bytes(&joined) + total_bytes(&tail);
        self.closed.extend(joined.into_iter().chain(tail));
    }
}

/// Merges encoded parts into as few records as possible.
fn merge_parts(parts: impl IntoIterator<Item = Bytes>) -> Vec<ClosedRecord> {
    let mut sum = TrafficSum::default();
    parts.into_iter().for_each(|part| sum.add(decode_record(part)));
    sum.into_records().iter().map(ClosedRecord::new).collect()
}

fn decode_record(encoded: Bytes) -> Traffic {
    Traffic::decode(encoded).expect("it was encoded here, or looked at when it was read")
}

fn total_bytes<'a>(records: impl IntoIterator<Item = &'a ClosedRecord>) -> usize {
    records.into_iter().map(|record| record.encoded.len()).sum()
}

#[cfg(test)]
mod tests;
