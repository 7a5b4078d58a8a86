//! Derives a site's size and expiry from the facts about its blobs. All functions are pure.

use wcdn_walrus::{BlobStatus, sites::OwnedBlob};

/// Time before its expiry at which a site counts as expiring.
pub(crate) const EXPIRY_WARNING_MS: u64 = 14 * 86_400_000;

/// The known facts about one blob.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct BlobFacts {
    /// The latest end epoch among the owner's certified `Blob` objects.
    pub(super) owned_until: Option<u32>,
    pub(super) status: Option<BlobStatus>,
    pub(super) size: Option<u64>,
}

/// How long a blob is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Lifetime {
    /// The blob expires at the start of this future epoch.
    Until(u32),
    /// The blob has been gone since the start of this epoch, as far as is known.
    Expired(u32),
    Unknown,
}

impl BlobFacts {
    pub(super) fn add_object(&mut self, object: &OwnedBlob) {
        // Anyone can register a blob ID with a wrong size, but only the right size can be certified.
        if object.is_certified {
            self.owned_until = self.owned_until.max(Some(object.end_epoch));
            self.size = Some(object.size);
        }
    }

    /// Returns the blob's lifetime in `epoch`. `has_all_facts` is false if a source failed or was read only in part.
    pub(super) fn lifetime(&self, epoch: u32, has_all_facts: bool) -> Lifetime {
        let permanent_until = match self.status {
            Some(BlobStatus::Invalid) => return Lifetime::Expired(epoch),
            Some(BlobStatus::Permanent { end_epoch, is_certified: true }) => Some(end_epoch),
            _ => None,
        };
        match (self.owned_until.max(permanent_until), self.status) {
            // Storage nodes learn of a new blob after the chain does, so a certified object takes precedence.
            (Some(end), _) if end > epoch => Lifetime::Until(end),
            (
                end,
                Some(BlobStatus::Nonexistent | BlobStatus::Deletable { is_certified: false }),
            ) => Lifetime::Expired(end.unwrap_or(epoch)),
            (Some(end), None) if has_all_facts => Lifetime::Expired(end),
            _ => Lifetime::Unknown,
        }
    }

    /// Returns the blob's size if it is known, or 0 for a blob of unknown size that is gone.
    pub(super) fn stored_size(&self, epoch: u32) -> Option<u64> {
        self.size.or(matches!(self.lifetime(epoch, false), Lifetime::Expired(_)).then_some(0))
    }
}

/// Returns the total size of the blobs, or `None` if any size is unknown.
pub(super) fn total_size<'a>(
    blobs: impl IntoIterator<Item = &'a BlobFacts>,
    epoch: u32,
) -> Option<u64> {
    let add = |sum: u64, blob: &BlobFacts| Some(sum.saturating_add(blob.stored_size(epoch)?));
    blobs.into_iter().try_fold(0, add)
}

/// Returns the time at which the first blob expires, in Unix milliseconds.
///
/// A blob with an unknown lifetime may expire at any time, so it makes the result unknown. The exception is a site that
/// another blob already makes expiring, because its alert must fire.
pub(super) fn earliest_expiry_ms(
    lifetimes: impl IntoIterator<Item = Lifetime>,
    epoch_start_ms: impl Fn(u32) -> Option<u64>,
    now_ms: u64,
) -> Option<u64> {
    let expiry_ms = |lifetime| match lifetime {
        Lifetime::Until(epoch) => epoch_start_ms(epoch),
        // The estimate of a past epoch must neither be in the future nor be 0, which means unknown.
        Lifetime::Expired(epoch) => {
            Some(epoch_start_ms(epoch).unwrap_or(now_ms).min(now_ms).max(1))
        }
        Lifetime::Unknown => None,
    };
    let times: Vec<Option<u64>> = lifetimes.into_iter().map(expiry_ms).collect();
    let earliest = *times.iter().flatten().min()?;
    let is_expiring = earliest < now_ms.saturating_add(EXPIRY_WARNING_MS);
    (is_expiring || !times.contains(&None)).then_some(earliest)
}

#[cfg(test)]
mod tests {
    use wcdn_proto::BlobId;

    use super::{Lifetime::*, *};

    const DAY_MS: u64 = 86_400_000;

    #[test]
    fn a_blob_lives_until_the_latest_end_epoch_of_any_source() {
        let permanent =
            |end_epoch, is_certified| Some(BlobStatus::Permanent { end_epoch, is_certified });
        let deletable = |is_certified| Some(BlobStatus::Deletable { is_certified });
        let nonexistent = Some(BlobStatus::Nonexistent);
        for (owned_until, status, expected) in [
            (Some(20), deletable(true), Until(20)),
            (Some(20), permanent(30, true), Until(30)),
            (Some(40), permanent(30, true), Until(40)),
            (Some(20), permanent(30, false), Until(20)),
            (Some(20), nonexistent, Until(20)),
            (Some(20), Some(BlobStatus::Invalid), Expired(10)),
            (Some(7), nonexistent, Expired(7)),
            (Some(10), None, Expired(10)),
            (Some(7), deletable(true), Unknown),
            (None, permanent(30, true), Until(30)),
            (None, nonexistent, Expired(10)),
            (None, deletable(false), Expired(10)),
            (None, deletable(true), Unknown),
            (None, None, Unknown),
        ] {
            let blob = BlobFacts { owned_until, status, size: None };
            assert_eq!(blob.lifetime(10, true), expected, "{blob:?}");
        }
        let blob = BlobFacts { owned_until: Some(7), ..BlobFacts::default() };
        assert_eq!(blob.lifetime(10, false), Unknown, "an unread object may end later");
    }

    #[test]
    fn only_certified_objects_count() {
        let (id, mut blob) = (BlobId::from_bytes([1; 32]), BlobFacts::default());
        for (size, end_epoch, is_certified) in [(5, 30, true), (5, 20, true), (9, 50, false)] {
            blob.add_object(&OwnedBlob { id, size, end_epoch, is_certified });
        }
        assert_eq!((blob.owned_until, blob.size), (Some(30), Some(5)));
    }

    #[test]
    fn an_unknown_blob_hides_a_distant_expiry_but_not_a_close_one() {
        let day = |lifetimes: &[Lifetime]| {
            let start_ms = |epoch| Some(u64::from(epoch) * DAY_MS);
            earliest_expiry_ms(lifetimes.to_vec(), start_ms, 10 * DAY_MS).map(|ms| ms / DAY_MS)
        };
        assert_eq!(day(&[Until(50), Until(24)]), Some(24));
        assert_eq!(day(&[Unknown, Until(24)]), None);
        assert_eq!(day(&[Unknown, Until(23)]), Some(23));
        assert_eq!(day(&[Unknown, Until(50), Expired(7)]), Some(7));
        assert_eq!(day(&[Expired(11)]), Some(10));
        assert_eq!(day(&[]), None);
    }

    #[test]
    fn the_size_is_unknown_if_that_of_a_stored_blob_is() {
        let sized = BlobFacts { size: Some(5), ..BlobFacts::default() };
        let gone = BlobFacts { status: Some(BlobStatus::Nonexistent), ..BlobFacts::default() };
        assert_eq!(total_size(&[sized, gone, sized], 10), Some(10));
        assert_eq!(total_size(&[sized, BlobFacts::default()], 10), None);
    }
}
