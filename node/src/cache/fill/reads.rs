//! The byte ranges that the readers of a fill are waiting for. They decide what the fill fetches first.

use std::ops::Range;

use tokio::sync::watch;

/// The range of a reader that needs the whole body.
pub(super) const WHOLE_BODY: Range<u64> = 0..u64::MAX;

/// The distinct ranges of a fill's readers, oldest first, each with its number of readers.
#[derive(Debug, Default)]
pub(super) struct Reads(watch::Sender<Vec<(Range<u64>, usize)>>);

/// Maximum ranges that a fill gives priority to. Other readers wait their turn.
const MAX_PRIORITIZED_READS: usize = 16;

impl Reads {
    pub(super) fn add(&self, range: &Range<u64>) {
        self.0.send_if_modified(|reads| {
            let known = reads.iter_mut().find(|(other, _)| other == range);
            let is_new = known.map(|(_, readers)| *readers += 1).is_none();
            if is_new {
                reads.push((range.clone(), 1));
            }
            is_new
        });
    }

    pub(super) fn remove(&self, range: &Range<u64>) {
        self.0.send_if_modified(|reads| {
            let Some(n) = reads.iter().position(|(other, _)| other == range) else { return false };
            reads[n].1 -= 1;
            let is_last = reads[n].1 == 0;
            if is_last {
                reads.remove(n);
            }
            is_last
        });
    }

    /// Returns the most recent ranges, newest first.
    pub(super) fn newest(&self) -> Vec<Range<u64>> {
        let reads = self.0.borrow();
        reads.iter().rev().take(MAX_PRIORITIZED_READS).map(|(range, _)| range.clone()).collect()
    }

    /// Returns whether a reader starts at or after `offset`.
    pub(super) fn has_seek_beyond(&self, offset: u64) -> bool {
        self.0.borrow().iter().any(|(range, _)| range.start >= offset)
    }

    /// Returns a receiver that is notified when a range is added or removed.
    pub(super) fn subscribe(&self) -> watch::Receiver<Vec<(Range<u64>, usize)>> {
        self.0.subscribe()
    }
}
