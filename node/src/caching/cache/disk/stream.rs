//! Streams a byte range from disk to a response, without creating a cache entry.

use std::{collections::VecDeque, ops::Range, pin::Pin, sync::Arc};

use wcdn_disk::Chunk;

use super::{READ_AHEAD, object::Object};
use crate::{
    cache::{Cache, payload::PayloadSource},
    entry::budget::Reservation,
};

type PendingRead = Pin<Box<dyn Future<Output = Option<Chunk>> + Send + Sync>>;

/// A range of an object, read a few records ahead. Each record is charged to the memory budget.
pub(crate) struct DiskStream {
    cache: Arc<Cache>,
    object: Object,
    /// The bytes that have not been returned.
    remaining: Range<u64>,
    /// The end of the bytes that were requested from the disk.
    requested: u64,
    /// Each read with its memory and, if it is read-ahead, its share of that budget.
    reads: VecDeque<(PendingRead, Reservation, Option<Reservation>)>,
}

impl DiskStream {
    /// Creates a stream. Nothing is read until [`Self::next`] is called.
    pub(crate) fn new(cache: Arc<Cache>, object: Object, range: Range<u64>) -> Self {
        Self { cache, object, requested: range.start, remaining: range, reads: VecDeque::new() }
    }

    /// Returns the bytes that have not been returned. After a failure, the caller gets them elsewhere.
    pub(crate) fn remaining(&self) -> Range<u64> {
        self.remaining.clone()
    }

    /// Returns the next bytes, or `None` at the end of the range and when the disk cannot provide them.
    pub(crate) async fn next(&mut self) -> Option<PayloadSource> {
        while self.reads.len() < READ_AHEAD && self.request_record().is_some() {}
        let (read, memory, _) = self.reads.pop_front()?;
        let chunk = read.await;
        let Some(chunk) = self.cache.disk()?.check(self.object, chunk) else {
            self.reads.clear();
            self.requested = self.remaining.end;
            return None;
        };
        self.remaining.start += chunk.bytes.len() as u64;
        Some(PayloadSource::Reserved(chunk.bytes, Arc::new(memory)))
    }

    fn request_record(&mut self) -> Option<()> {
        let disk = self.cache.disk().filter(|_| self.requested < self.remaining.end)?;
        let end = disk.record_end(self.object, self.requested)?.min(self.remaining.end);
        let share = match self.reads.is_empty() {
            true => None,
            false => Some(disk.read_ahead.reserve(end - self.requested)?),
        };
        let memory = match share {
            Some(_) => self.cache.reserve_bulk(end - self.requested)?,
            None => self.cache.reserve(end - self.requested)?,
        };
        let read = disk.store.read(self.object.key(), self.requested..end);
        self.reads.push_back((Box::pin(read), memory, share));
        self.requested = end;
        Some(())
    }
}
