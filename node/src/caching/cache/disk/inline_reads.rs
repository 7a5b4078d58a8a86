//! The blobs that requests are reading from disk themselves, without a cache fill.

use std::{
    collections::{HashMap, hash_map::Entry},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_types::BlobId;

/// The start time of each inline read. Every entry belongs to a request in progress.
#[derive(Debug)]
pub(crate) struct InlineReads {
    started: Mutex<HashMap<BlobId, Instant, foldhash::fast::RandomState>>,
    timeout: Duration,
}

/// The exclusive right to read a blob inline, until it is dropped.
#[derive(Debug)]
pub(crate) struct InlineRead<'a> {
    reads: &'a InlineReads,
    pub(crate) id: BlobId,
    pub(crate) length: u64,
}

impl InlineReads {
    pub(super) fn new(timeout: Duration) -> Self {
        Self { started: Mutex::default(), timeout }
    }

    /// Registers a read, unless another request is reading the blob.
    pub(crate) fn claim(&self, id: BlobId, length: u64) -> Option<InlineRead<'_>> {
        let mut started = self.started.lock();
        let Entry::Vacant(vacant) = started.entry(id) else { return None };
        vacant.insert(Instant::now());
        Some(InlineRead { reads: self, id, length })
    }

    /// Returns whether a request has already waited for this blob for the whole disk timeout.
    pub(crate) fn has_timed_out(&self, id: &BlobId) -> bool {
        self.started.lock().get(id).is_some_and(|started| started.elapsed() >= self.timeout)
    }
}

impl Drop for InlineRead<'_> {
    fn drop(&mut self) {
        self.reads.started.lock().remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_claim_is_exclusive_and_reports_its_timeout_until_it_is_dropped() {
        let timeout = Duration::from_secs(2);
        let reads = InlineReads::new(timeout);
        let id = BlobId::from_bytes([1; 32]);
        let first = reads.claim(id, 1).unwrap();
        assert!(reads.claim(id, 1).is_none());
        assert!(!reads.has_timed_out(&id));
        tokio::time::advance(timeout).await;
        assert!(reads.has_timed_out(&id));
        drop(first);
        assert!(!reads.has_timed_out(&id));
        assert!(reads.claim(id, 1).is_some());
    }
}
