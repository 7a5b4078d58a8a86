//! The edge's disk cache: a checksummed segment log in one file, with an index in memory.
//!
//! A [`Store`] holds byte ranges of objects as records of up to 1 MiB. One thread appends records
//! to a ring of segments and evicts the oldest segment, and a pool of threads reads them. Every
//! read is verified, so a damaged record is a miss. No caller ever blocks on the disk.
//!
//! | Module | Purpose |
//! |---|---|
//! | `format`, `segment` | The on-disk format; segment tables and recovery scans |
//! | `index`, `catalog` | Record lookup; removals and the checkpoint |
//! | `queue`, `writer` | Write admission; loading, appending, eviction and erasure |
//! | `reader` | The read queue and its buffers |
//! | `device`, `health` | Direct I/O; the circuit breaker and the counters |
//!
//! # The checkpoint invariant
//!
//! Each record has a token: the position in the event log at which its fetch began. The edge
//! rejects content whose token is older than a removal in the same removal slot, so unrelated
//! purges would eventually invalidate every old record. To prevent that, the store saves a
//! checkpoint, a position up to which it has applied every removal, and reads return the later of
//! the token and the checkpoint. This is safe because of one invariant:
//!
//! **Once the checkpoint advances, no record that is missing from the index can be loaded again.**
//!
//! - A record leaves the index in one of two ways. Either it joins the erase list, or its whole
//!   segment is retired by the superblock that also holds the next checkpoint. Records that were
//!   written but never indexed join the erase list too.
//! - The writer reads [`Policy::applied`], then drains the erase list, zeroes those records, syncs,
//!   and only then saves that position as the checkpoint.
//! - A table drops a record only after the zeroes are synced, so a scan cannot find a record that
//!   the table omits. A scan zeroes everything that it does not accept.
//! - Both superblock copies are saved before anything depends on either, and again at startup.
//! - The writer calls [`Policy::is_removed`] before it appends each record, with no checkpoint in
//!   between, which covers removals up to the checkpoint. It calls it again after it indexes the
//!   record, which covers concurrent removals.
//! - An edge that is behind the checkpoint may not know all of those removals. Until it catches up,
//!   the writer rejects tokens that are older than the checkpoint.
//!
//! A crash can bring back a record that was removed after the checkpoint. The edge must therefore
//! pass its removals to the store again after a restart, before `applied` returns a position.

#![allow(
    clippy::cast_possible_truncation,
    reason = "casts extract bit fields, or convert lengths that are bounded by the segment size"
)]

mod catalog;
mod device;
mod format;
mod health;
mod index;
mod queue;
mod reader;
mod segment;
mod store;
#[cfg(test)]
mod tests;
mod writer;

use std::{fmt, path::PathBuf, time::Duration};

use bytes::Bytes;
use wcdn_types::{BlobId, Position};

pub use crate::store::Store;

/// Maximum number of body bytes in one record.
pub const MAX_RECORD: usize = 1 << 20;
/// Maximum number of metadata bytes in one record.
pub const MAX_METADATA: usize = 64 << 10;
/// Minimum size of the cache file, in bytes.
pub const MIN_SIZE: u64 = 16 << 20;

/// Settings of a [`Store`].
#[derive(Debug, Clone)]
pub struct Config {
    /// Directory of the cache file, `cache.bin`. It is created if necessary.
    pub directory: PathBuf,
    /// Size of the file in bytes. Changing it discards the content.
    pub size: u64,
    /// Memory limit of the index, in bytes. At the limit, the oldest segment is evicted.
    pub index_memory: u64,
    /// Limit on queued writes, in bytes. A larger write is accepted only into an empty queue.
    pub queue_bytes: u64,
    /// Limit on the average write rate, in bytes per second.
    pub write_rate: Option<u64>,
    /// Time after which one I/O operation counts as hung.
    pub timeout: Duration,
}

/// The name of a stored object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Key {
    /// The blob that the object is derived from. Removals apply to all objects of an ID.
    pub id: BlobId,
    /// Which object of this ID. Must be below 2^24.
    pub object: u32,
}

/// The edge's view of removals and pins. The store calls it with no lock held.
pub trait Policy: Send + Sync + 'static {
    /// Returns whether content fetched at `token` has been removed. This must reflect a removal
    /// before the removal is passed to the store.
    fn is_removed(&self, id: &BlobId, token: Position) -> bool;
    /// Returns the position up to which every removal was passed to the store, or `None` until
    /// the edge has caught up with the event log.
    fn applied(&self) -> Option<Position>;
    /// Returns whether the event log is confirmed to end before `checkpoint`. The confirmation must
    /// be newer than `loaded_ago`, the time since the store read its superblock.
    ///
    /// The store calls this while [`Policy::applied`] is before the checkpoint, and discards all
    /// records if it returns true. Otherwise the store keeps its records and its checkpoint, reads
    /// miss, and writes with a token before the checkpoint are rejected.
    fn is_rolled_back(&self, checkpoint: Position, loaded_ago: Duration) -> bool {
        let _ = (checkpoint, loaded_ago);
        true
    }
    /// Returns whether the records of this ID must survive eviction.
    fn is_pinned(&self, id: &BlobId) -> bool;
    /// Returns whether the records of this object must survive eviction, without counting against
    /// the quota for pins, which needs memory for each ID. The edge must keep reserved objects and
    /// pins together within [`Store::pin_capacity`].
    fn is_reserved(&self, key: Key) -> bool {
        let _ = key;
        false
    }
    /// Reports that eviction could not keep a record of a pinned ID or a reserved object.
    fn pin_lost(&self, id: &BlobId);
}

/// Content to write. The store drops it once it is copied, or when the write is dropped.
pub trait Body: Send + Sync + 'static {
    /// Returns consecutive chunks of at most [`MAX_RECORD`] bytes. Each becomes one record, and a
    /// body without chunks becomes one empty record.
    fn chunks(&self) -> &[Bytes];
}

/// A request to store a byte range of an object.
pub struct Write {
    /// The object.
    pub key: Key,
    /// Offset of the first chunk in the object. All offsets must be below 2^34.
    pub offset: u64,
    /// Position in the event log at which the fetch of this content began.
    pub token: Position,
    /// Opaque data of at most [`MAX_METADATA`] bytes, which is copied into every record.
    pub metadata: Bytes,
    /// The content.
    pub body: Box<dyn Body>,
}

impl fmt::Debug for Write {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, offset, .. } = self;
        f.debug_struct("Write").field("key", key).field("offset", offset).finish_non_exhaustive()
    }
}

/// The verified result of a read.
#[derive(Debug, Clone)]
pub struct Chunk {
    /// The requested range.
    pub bytes: Bytes,
    /// The record's metadata.
    pub metadata: Bytes,
    /// The later of the record's token and the checkpoint.
    pub token: Position,
}

/// The availability of a [`Store`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// The index is loading. Lookups miss, and writes are queued.
    Loading,
    /// The store is serving reads and writes.
    Ready,
    /// Another process holds the file. The store loads it once it is free.
    Locked,
    /// The circuit breaker is open, the file cannot be opened, or the store is closed.
    Failing,
}

impl State {
    /// Returns the name used in metrics and logs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Loading => "loading",
            Self::Ready => "ready",
            Self::Locked => "locked",
            Self::Failing => "failing",
        }
    }
}

/// A snapshot of a store's gauges and counters.
#[derive(Debug, Clone)]
pub struct Stats {
    /// Current availability.
    pub state: State,
    /// The reason for [`State::Failing`].
    pub error: Option<String>,
    /// Configured size of the file.
    pub capacity_bytes: u64,
    /// Size of the indexed records, without their metadata.
    pub used_bytes: u64,
    /// Number of indexed records.
    pub records: u64,
    /// Memory allocated for the index.
    pub index_bytes: u64,
    /// Size of the queued writes.
    pub queued_bytes: u64,
    /// Total bytes read from the device.
    pub read_bytes: u64,
    /// Total bytes written to the device.
    pub written_bytes: u64,
    /// Total records that failed verification.
    pub corrupt_records: u64,
    /// Total I/O operations that failed.
    pub io_errors: u64,
    /// Total reads and I/O operations that exceeded the timeout.
    pub timeouts: u64,
    /// Total writes that were rejected or dropped from the queue.
    pub dropped_writes: u64,
}

/// The reason why [`Store::write_pinned`] failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum WriteError {
    /// The store is locked, failing or closed, or the write exceeds the format's limits.
    #[error("the disk cache is unavailable")]
    Unavailable,
    /// Pins would exceed their share of the disk or of the index.
    #[error("pinned content would exceed three quarters of the disk cache")]
    Full,
    /// The content was removed after its fetch began.
    #[error("the content was purged while it was being stored")]
    Removed,
}
