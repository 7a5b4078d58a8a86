//! Chooses the catalog segments that a recovery applies. Performs no I/O.

use std::ops::Range;

use wcdn_store::catalog::segment::SegmentId;

use crate::repository::{Listing, SnapshotId};

/// The segments that follow a copy of the database.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Chain {
    /// Oldest first.
    pub(crate) segments: Vec<SegmentId>,
    /// Periods whose changes are not in the catalog, in Unix milliseconds.
    pub(crate) gaps: Vec<Range<u64>>,
    /// The time of the last backup from another copy of this database, such as the one that an earlier restore replaced.
    pub(crate) other_history_ms: Option<u64>,
}

impl Chain {
    /// Follows the links from the newest segment back to a database that has the segments up to `base`.
    pub(crate) fn after(base: u64, segments: &[SegmentId]) -> Self {
        let mut chain = Self::default();
        for &segment in segments.iter().rev().take_while(|segment| segment.number > base) {
            match chain.segments.last() {
                // In the same epoch, this is an attempt that was not recorded as saved, and that `next` repeats.
                Some(next) if segment.number > next.previous => {
                    if segment.epoch != next.epoch {
                        chain.other_history_ms.get_or_insert(segment.number);
                    }
                    continue;
                }
                Some(next) if segment.number < next.previous => {
                    chain.gaps.push(segment.number..next.previous)
                }
                _ => {}
            }
            chain.segments.push(segment);
        }
        let oldest = chain.segments.last().filter(|oldest| oldest.previous > base);
        chain.gaps.extend(oldest.map(|oldest| base..oldest.previous));
        chain.segments.reverse();
        chain.gaps.reverse();
        chain
    }

    pub(crate) fn last_number(&self) -> Option<u64> {
        self.segments.last().map(|id| id.number)
    }

    /// Like [`Self::after`], but omits the segments of other copies that have snapshots of their own.
    pub(crate) fn after_snapshot(snapshot: SnapshotId, listing: &Listing) -> Self {
        let later_copies =
            Vec::from_iter(listing.snapshots.iter().filter(|other| other.epoch > snapshot.epoch));
        let (own, foreign): (Vec<SegmentId>, Vec<SegmentId>) =
            listing.segments.iter().partition(|segment| {
                segment.epoch >= snapshot.epoch
                    && later_copies.iter().all(|copy| copy.epoch != segment.epoch)
            });
        let mut chain = Self::after(snapshot.segment, &own);
        let concurrent =
            foreign.iter().map(|segment| segment.number).filter(|at_ms| *at_ms > snapshot.at_ms);
        let others = concurrent.chain(later_copies.iter().map(|copy| copy.at_ms));
        chain.other_history_ms = chain.other_history_ms.max(others.max());
        chain
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segments(links: &[(u64, u64, u64)]) -> Vec<SegmentId> {
        links
            .iter()
            .map(|&(number, previous, epoch)| SegmentId { number, previous, epoch })
            .collect()
    }

    fn numbers(chain: &Chain) -> Vec<u64> {
        chain.segments.iter().map(|segment| segment.number).collect()
    }

    #[test]
    fn a_repeated_attempt_and_a_failover_leave_the_chain_whole() {
        let chain =
            Chain::after(15, &segments(&[(10, 5, 1), (20, 10, 1), (30, 10, 1), (40, 30, 2)]));
        assert_eq!(numbers(&chain), [30, 40]);
        assert_eq!((chain.gaps, chain.other_history_ms), (vec![], None));
    }

    #[test]
    fn missing_segments_are_reported_and_the_others_are_applied() {
        let chain = Chain::after(1, &segments(&[(10, 5, 1), (30, 20, 1)]));
        assert_eq!(numbers(&chain), [10, 30]);
        assert_eq!(chain.gaps, [1..5, 10..20]);
    }

    #[test]
    fn changes_that_a_restore_undid_are_not_applied_again() {
        let chain =
            Chain::after(5, &segments(&[(10, 5, 1), (20, 10, 1), (30, 20, 1), (40, 10, 2)]));
        assert_eq!(numbers(&chain), [10, 40]);
        assert_eq!(chain.other_history_ms, Some(30));
    }

    #[test]
    fn a_running_copy_does_not_mix_its_changes_into_the_original() {
        let copy = SnapshotId { at_ms: 12, segment: 10, epoch: 2 };
        let original = SnapshotId { at_ms: 15, segment: 10, epoch: 1 };
        let listing = Listing {
            snapshots: vec![copy, original],
            segments: segments(&[(20, 10, 1), (30, 10, 2)]),
        };
        let chain = Chain::after_snapshot(original, &listing);
        assert_eq!(numbers(&chain), [20]);
        assert_eq!(chain.other_history_ms, Some(30));
    }
}
