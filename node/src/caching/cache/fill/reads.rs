//! The byte ranges that the readers of a fill are waiting for. They decide what the fill fetches first.

use std::ops::Range;

use parking_lot::Mutex;
use tokio::sync::{Notify, futures::Notified};

/// The range of a reader that needs the whole body.
pub(super) const WHOLE_BODY: Range<u64> = 0..u64::MAX;

/// The distinct ranges of a fill's readers, oldest first, each with its number of readers.
#[derive(Debug, Default)]
pub(super) struct Reads {
    ranges: Mutex<Vec<(Range<u64>, usize)>>,
    changed: Notify,
}

/// Maximum ranges that a fill gives priority to. Other readers wait their turn.
const MAX_PRIORITIZED_READS: usize = 16;

impl Reads {
    pub(super) fn add(&self, range: &Range<u64>) {
        let mut reads = self.ranges.lock();
        if let Some((_, readers)) = reads.iter_mut().find(|(other, _)| other == range) {
            *readers += 1;
            return;
        }
        reads.push((range.clone(), 1));
        drop(reads);
        self.changed.notify_waiters();
    }

    pub(super) fn remove(&self, range: &Range<u64>) {
        let mut reads = self.ranges.lock();
        let Some(n) = reads.iter().position(|(other, _)| other == range) else { return };
        reads[n].1 -= 1;
        if reads[n].1 == 0 {
            reads.remove(n);
            drop(reads);
            self.changed.notify_waiters();
        }
    }

    /// Returns the most recent ranges, newest first.
    pub(super) fn newest(&self) -> Vec<Range<u64>> {
        let reads = self.ranges.lock();
        reads.iter().rev().take(MAX_PRIORITIZED_READS).map(|(range, _)| range.clone()).collect()
    }

    /// Returns whether a reader starts at or after `offset`.
    pub(super) fn has_seek_beyond(&self, offset: u64) -> bool {
        self.ranges.lock().iter().any(|(range, _)| range.start >= offset)
    }

    /// Returns a future that completes when a range is added or removed. To miss no change, call this before
    /// [`Self::newest`].
    pub(super) fn changed(&self) -> Notified<'_> {
        self.changed.notified()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn only_the_first_and_last_reader_of_a_range_wake_the_fill() {
        let reads = Reads::default();
        let wakes = |change: fn(&Reads, &Range<u64>)| {
            let changed = reads.changed();
            change(&reads, &WHOLE_BODY);
            changed.now_or_never().is_some()
        };
        assert!(wakes(Reads::add));
        assert!(!wakes(Reads::add));
        assert!(!wakes(Reads::remove));
        assert!(wakes(Reads::remove));
    }
}
