//! The actual or estimated cost of an upload.

use std::collections::HashSet;

use wcdn_proto::pb::admin::v1::{UploadTerms, Version, VersionState};
use wcdn_walrus::Encoding;

use crate::text::{self, count, wal};

/// How many times cheaper batching must be to get a hint.
const MIN_SAVINGS_FACTOR_FOR_BATCH_HINT: u64 = 3;

/// The part count above which the control plane uses larger parts (`Uploads::fit_part_size`).
const PLANNED_PARTS: u64 = 1000;

/// The versions that an upload had to pay for, each content once.
#[derive(Debug)]
pub(super) struct StoragePurchases<'a> {
    versions: Vec<&'a Version>,
    /// Absent if the price is unknown.
    terms: Option<UploadTerms>,
    encoding: Encoding,
}

impl<'a> StoragePurchases<'a> {
    pub(super) fn new(
        versions: impl Iterator<Item = &'a Version>,
        terms: Option<UploadTerms>,
    ) -> Self {
        let mut seen = HashSet::new();
        let versions: Vec<_> =
            versions.filter(|it| it.digest.is_empty() || seen.insert(&it.digest)).collect();
        let shards = versions.first().and_then(|it| u16::try_from(it.n_shards).ok());
        let encoding = Encoding::new(shards.unwrap_or(0)).unwrap_or(Encoding::PUBLIC);
        Self { versions, terms: terms.filter(|terms| terms.frost_per_mib > 0), encoding }
    }

    /// Describes the cost, and which part of it is an estimate or unknown.
    pub(super) fn describe(&self) -> String {
        let is_unsettled =
            |it: &&Version| matches!(it.state(), VersionState::Received | VersionState::Storing);
        let (unsettled, settled): (Vec<&Version>, Vec<_>) =
            self.versions.iter().copied().partition(is_unsettled);
        let paid: u64 = settled.iter().map(|it| it.cost_frost).sum();
        let estimated = settled.iter().map(|it| it.estimated_cost_frost).sum();
        let pending = count(unsettled.len() as u64, "file");
        match self.terms {
            _ if self.versions.is_empty() => format!("{}; all content was already stored", wal(0)),
            _ if unsettled.is_empty() => text::cost(paid, estimated),
            Some(terms) => {
                let total = paid.saturating_add(self.estimate_cost(&unsettled, terms, terms.batch));
                format!("about {} (estimated at list prices; {pending} not stored yet)", wal(total))
            }
            None if settled.is_empty() => {
                "not known yet; `wcdn files show` prints it once a file is stored".to_owned()
            }
            None => format!("{} so far; not known yet for {pending}", text::cost(paid, estimated)),
        }
    }

    /// Returns the list prices without and with batching, if the vault does not batch and that would be much cheaper.
    pub(super) fn batching_savings(&self) -> Option<(u64, u64)> {
        let terms = self.terms.filter(|terms| !terms.batch)?;
        let [unbatched, batched] =
            [false, true].map(|batch| self.estimate_cost(&self.versions, terms, batch));
        (batched > 0 && unbatched / batched >= MIN_SAVINGS_FACTOR_FOR_BATCH_HINT)
            .then_some((unbatched, batched))
    }

    fn estimate_cost(&self, versions: &[&Version], terms: UploadTerms, batch: bool) -> u64 {
        let price = |size: u64| {
            let encoded = self.encoding.encoded_len(size).unwrap_or(u64::MAX);
            encoded.div_ceil(1 << 20).saturating_mul(terms.frost_per_mib)
        };
        // A quilt has a column for each file, and some for its index.
        let capacity = usize::from(self.encoding.columns()) * 9 / 10;
        let (mut blobs, mut quilt) = (Vec::new(), (0, 0));
        for version in versions {
            let size = version.size;
            if version.split && terms.part_size > 0 {
                let smallest = size.div_ceil(PLANNED_PARTS).next_multiple_of(1 << 20);
                let part_bytes = terms.part_size.max(smallest);
                blobs.extend((0..size / part_bytes).map(|_| part_bytes));
                blobs.extend(Some(size % part_bytes).filter(|rest| *rest > 0));
                continue;
            }
            if !batch || size > terms.batch_bytes {
                blobs.push(size);
                continue;
            }
            if quilt.0 == capacity || quilt.1 + size > terms.batch_bytes {
                blobs.push(std::mem::take(&mut quilt).1);
            }
            quilt = (quilt.0 + 1, quilt.1 + size);
        }
        blobs.extend((quilt.0 > 0).then_some(quilt.1));
        blobs.into_iter().map(price).fold(0, u64::saturating_add)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn terms(batch: bool) -> Option<UploadTerms> {
        Some(UploadTerms {
            batch,
            frost_per_mib: 2_780_000,
            batch_bytes: 16 << 20,
            ..UploadTerms::default()
        })
    }

    fn version(digest: u8, size: u64, state: VersionState, cost_frost: u64) -> Version {
        Version {
            digest: vec![digest].into(),
            size,
            state: state.into(),
            cost_frost,
            ..Version::default()
        }
    }

    #[test]
    fn the_cost_says_what_is_paid_estimated_or_unknown() {
        let paid = version(1, 10, VersionState::Certified, 200_000_000);
        let open = version(2, 10, VersionState::Storing, 0);
        let describe = |versions: &[&Version], terms| {
            StoragePurchases::new(versions.iter().copied(), terms).describe()
        };
        assert_eq!(describe(&[&paid, &paid], terms(false)), "0.2000 WAL");
        let estimate = "about 0.3751 WAL (estimated at list prices; 1 file not stored yet)";
        assert_eq!(describe(&[&paid, &open], terms(false)), estimate);
        assert_eq!(describe(&[&paid, &open], None), "0.2000 WAL so far; not known yet for 1 file");
        assert!(describe(&[&open], None).starts_with("not known yet"));
        assert_eq!(describe(&[], terms(false)), "0.0000 WAL; all content was already stored");
    }

    #[test]
    fn a_split_file_is_estimated_per_part() {
        let split = Version { split: true, ..version(1, 200 << 20, VersionState::Storing, 0) };
        let halves = [2, 3].map(|digest| version(digest, 100 << 20, VersionState::Storing, 0));
        let terms = UploadTerms { part_size: 100 << 20, ..terms(true).unwrap() };
        let purchases = StoragePurchases::new(halves.iter(), Some(terms));
        assert_eq!(
            purchases.estimate_cost(&[&split], terms, true),
            purchases.estimate_cost(&purchases.versions, terms, true)
        );
        let huge = Version { size: 2_000 << 20, ..split };
        let cost =
            |part_size| purchases.estimate_cost(&[&huge], UploadTerms { part_size, ..terms }, true);
        assert_eq!(cost(1 << 20), cost(2 << 20));
    }

    #[test]
    fn batching_is_suggested_only_for_several_small_files() {
        let saves = |files: u8, size: u64, batch| {
            let versions: Vec<_> =
                (0..files).map(|n| version(n, size, VersionState::Received, 0)).collect();
            StoragePurchases::new(versions.iter(), terms(batch)).batching_savings()
        };
        assert_eq!(saves(20, 13, false), Some((3_502_800_000, 175_140_000)));
        assert_eq!(
            [saves(20, 13, true), saves(2, 13, false), saves(20, 50 << 20, false)],
            [None; 3]
        );
    }
}
