//! Pure logic that decides which ranges of a split file still need storage.

use std::ops::Range;

use wcdn_proto::pb::admin::v1::VersionState;
use wcdn_store::publishing::split::SplitPart;

use crate::publishing::term::Term;

impl Term {
    /// Returns whether a part needs no purchase. One that this upload bought counts until it expires, however long the others take.
    fn is_met_by(self, part: &SplitPart) -> bool {
        part.state == VersionState::Certified
            && (part.progress.bought_epochs >= self.epochs || self.is_covered_until(part.end_epoch))
    }
}

/// Returns the ranges to store, in order: the parts that need a purchase, and new ones for the bytes that no part has.
pub(super) fn ranges(
    parts: &[SplitPart],
    length: u64,
    part_bytes: u64,
    term: Term,
) -> Vec<Range<u64>> {
    let mut ranges = Vec::new();
    let mut parts = parts.iter().peekable();
    let mut start = 0;
    while start < length {
        let part = parts.next_if(|part| part.offset <= start);
        let gap_end = parts.peek().map_or(length, |next| next.offset);
        let end = part.map_or(gap_end.min(start + part_bytes), |part| part.offset + part.length);
        if part.is_none_or(|part| !term.is_met_by(part)) {
            ranges.push(start..end);
        }
        start = end;
    }
    ranges
}

#[cfg(test)]
mod tests {
    use wcdn_config::Uploads;
    use wcdn_proto::{BlobId, ByteSize};
    use wcdn_store::publishing::split::PartProgress;
    use wcdn_walrus::Encoding;

    use super::*;
    use crate::price::storage_units;

    const TERM: Term = Term { epochs: 4, current_epoch: Some(10), relies_on_renewal: false };

    fn part(offset: u64, end_epoch: u32, bought_epochs: u32) -> SplitPart {
        let blob = BlobId::from_bytes([1; 32]);
        SplitPart {
            key: blob.into(),
            blob,
            offset,
            length: 10,
            digest: None,
            state: VersionState::Certified,
            end_epoch,
            cost_frost: 0,
            progress: PartProgress { bought_epochs, ..PartProgress::default() },
        }
    }

    #[test]
    fn new_parts_fill_the_gaps_even_after_the_part_size_changes() {
        assert_eq!(ranges(&[], 25, 10, TERM), [0..10, 10..20, 20..25]);
        assert_eq!(ranges(&[part(10, 14, 4)], 25, 6, TERM), [0..6, 6..10, 20..25]);
    }

    #[test]
    fn a_part_is_bought_again_only_if_it_expired_or_another_upload_needs_a_longer_term() {
        let expired = SplitPart { state: VersionState::Expired, ..part(30, 10, 4) };
        let parts = [part(0, 11, 4), part(10, 11, 0), part(20, 13, 0), expired];
        assert_eq!(ranges(&parts, 40, 10, TERM), [10..20, 30..40]);
    }

    #[test]
    fn only_parts_in_their_last_epoch_are_bought_if_the_file_renews() {
        let parts = [part(0, 12, 0), part(10, 11, 0)];
        assert_eq!(ranges(&parts, 20, 10, TERM), [0..10, 10..20]);
        assert_eq!(
            ranges(&parts, 25, 10, Term { relies_on_renewal: true, ..TERM }),
            [10..20, 20..25]
        );
    }

    #[test]
    fn parts_of_100_mib_add_at_most_15_percent_to_the_cost_of_2_gib() {
        let config = Uploads { part_size: ByteSize::mib(100), ..Uploads::default() };
        let units = |length| storage_units(Encoding::PUBLIC, length);
        let split: u64 = config.part_lengths(2 << 30).into_iter().map(units).sum();
        assert!(split * 100 <= units(2 << 30) * 115, "{split}");
    }
}
