//! The check of whether the disk cache reflects all purges that precede a new log epoch.
//!
//! Restores fork the log, so a position in a higher epoch does not imply the events of a lower one.

use wcdn_types::Position;

/// The purges that preceded the epoch of the latest snapshot. The edge had applied them, or it discarded its disk cache.
///
/// A restart forgets them, which can only cause an unnecessary discard.
#[derive(Debug, Default)]
pub(super) struct EarlierPurges {
    pub(super) for_epoch: u64,
    pub(super) end: Option<Position>,
}

impl EarlierPurges {
    /// Returns whether an edge at `applied` has enforced all purges up to `required`.
    pub(super) fn covers(&self, applied: Position, required: Position) -> bool {
        let reaches = |at: Position| at.epoch == required.epoch && at.seq >= required.seq;
        reaches(applied) || (self.for_epoch == applied.epoch && self.end.is_some_and(reaches))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(epoch: u64, seq: u64) -> Position {
        Position { epoch, seq }
    }

    #[test]
    fn a_higher_epoch_covers_only_the_purges_that_preceded_it() {
        let earlier = EarlierPurges { for_epoch: 3, end: Some(at(1, 5)) };
        for (backup, required, expected) in [
            ("the same backup", at(1, 5), true),
            ("an older backup", at(1, 2), true),
            ("a newer backup", at(1, 6), false),
            ("another fork", at(2, 0), false),
            ("the current epoch", at(3, 7), true),
            ("a missed purge", at(3, 8), false),
        ] {
            assert_eq!(earlier.covers(at(3, 7), required), expected, "{backup}");
        }
        assert!(!earlier.covers(at(2, 7), at(1, 5)), "the snapshot was interrupted");
        assert!(!EarlierPurges::default().covers(at(3, 7), at(1, 5)));
        assert!(EarlierPurges::default().covers(at(3, 7), at(3, 0)));
    }
}
