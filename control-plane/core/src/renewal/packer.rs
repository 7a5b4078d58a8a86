//! Which quilts are merged at renewal, and whether a repack pays off. Performs no I/O.

use std::collections::BTreeMap;

use wcdn_walrus::Encoding;

use crate::{
    price::storage_units,
    quilt_limits::{QuiltLimits, quilt_length},
};

/// A quilt that may be repacked.
#[derive(Debug, Clone)]
pub(crate) struct Candidate<T> {
    pub(crate) quilt: T,
    /// Its present length on Walrus.
    pub(crate) length: u64,
    /// The sizes of the files to keep.
    pub(crate) file_sizes: Vec<u64>,
}

/// Groups a stream of quilts into sets whose files fit into one quilt. Only quilts with the same key are merged, and one set per key
/// is held in memory.
pub(crate) struct Packer<K, T> {
    limits: QuiltLimits,
    open: BTreeMap<K, Bin<T>>,
}

/// The storage time that a quilt gains from a merge before it is due.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Extension {
    /// The number of epochs by which the merged quilt outlasts it.
    pub(crate) epochs: u32,
    /// The number of epochs that are paid for.
    pub(crate) term: u32,
}

struct Bin<T> {
    quilts: Vec<Candidate<T>>,
    files: usize,
    bytes: u64,
    max_file_size: u64,
}

/// The smallest saving for which patch IDs are changed, in percent. It exceeds the error of the estimated length.
const MIN_SAVING_PERCENT: u64 = 10;

/// Estimates the length of the one quilt that replaces `quilts`.
pub(crate) fn repacked_length<T>(encoding: Encoding, quilts: &[Candidate<T>]) -> u64 {
    let sizes = quilts.iter().flat_map(|quilt| quilt.file_sizes.iter().copied());
    quilt_length(encoding, &Vec::from_iter(sizes))
}

/// Returns the storage units that repacking `quilts` into one saves, or 0 if that is not worth it.
pub(crate) fn saved_units<T>(encoding: Encoding, quilts: &[Candidate<T>]) -> u64 {
    let before: u64 = quilts.iter().map(|quilt| storage_units(encoding, quilt.length)).sum();
    let saved = before.saturating_sub(storage_units(encoding, repacked_length(encoding, quilts)));
    if saved.saturating_mul(100) >= before.saturating_mul(MIN_SAVING_PERCENT) { saved } else { 0 }
}

impl<K: Ord, T> Packer<K, T> {
    pub(crate) fn new(limits: QuiltLimits) -> Self {
        Self { limits, open: BTreeMap::new() }
    }

    /// Adds a quilt, and returns a set that is complete, if there is one. No merged quilt costs more than `max_units`.
    pub(crate) fn add(
        &mut self,
        key: K,
        quilt: Candidate<T>,
        max_units: Option<u64>,
    ) -> Option<Vec<Candidate<T>>> {
        let limits = self.limits;
        let mut new = Bin::new(quilt);
        let Some(open) = self.open.get_mut(&key) else {
            self.open.insert(key, new);
            return None;
        };
        if open.has_room(&new, limits, max_units) {
            open.append(new);
            return None;
        }
        // The emptier set stays open, so that a full quilt does not separate the small ones around it.
        if new.fullness(limits) < open.fullness(limits) {
            std::mem::swap(open, &mut new);
        }
        Some(new.quilts)
    }

    /// Adds a quilt that is not due yet to the open set of `key`, if it fits and that costs no more than its own renewal would for
    /// the same time. Returns the storage units that this saves in each term.
    pub(crate) fn add_early(
        &mut self,
        key: &K,
        quilt: Candidate<T>,
        max_units: Option<u64>,
        extension: Extension,
    ) -> Option<u64> {
        let encoding = self.limits.encoding;
        let open = self.open.get_mut(key)?;
        let new = Bin::new(quilt);
        if extension.epochs == 0 || !open.has_room(&new, self.limits, max_units) {
            return None;
        }
        let units = |bin: &Bin<T>| storage_units(encoding, repacked_length(encoding, &bin.quilts));
        let own_units = units(&new);
        let merged_units = storage_units(encoding, open.merged_length(&new, encoding));
        let added_units = merged_units.saturating_sub(units(open));
        if added_units * u64::from(extension.term) > own_units * u64::from(extension.epochs) {
            return None;
        }
        open.append(new);
        Some(own_units.saturating_sub(added_units))
    }

    /// Lists the sets that are still open, with their keys. No set is empty.
    pub(crate) fn open_sets(&self) -> impl Iterator<Item = (&K, &[Candidate<T>])> {
        self.open.iter().map(|(key, bin)| (key, bin.quilts.as_slice()))
    }

    /// Removes the sets that are still open, and returns them with their keys.
    pub(crate) fn drain(&mut self) -> Vec<(K, Vec<Candidate<T>>)> {
        std::mem::take(&mut self.open).into_iter().map(|(key, bin)| (key, bin.quilts)).collect()
    }
}

impl<T> Bin<T> {
    fn new(quilt: Candidate<T>) -> Self {
        Self {
            files: quilt.file_sizes.len(),
            bytes: quilt.file_sizes.iter().copied().fold(0, u64::saturating_add),
            max_file_size: quilt.file_sizes.iter().copied().max().unwrap_or(0),
            quilts: vec![quilt],
        }
    }

    /// Checks whether the files of both sets form one quilt of at most `max_units`, with a margin for the error of the estimate.
    fn has_room(&self, other: &Self, limits: QuiltLimits, max_units: Option<u64>) -> bool {
        let is_affordable = |max_units| {
            let length = self.merged_length(other, limits.encoding);
            storage_units(limits.encoding, length.saturating_add(length / 10)) <= max_units
        };
        let bytes = self.bytes.saturating_add(other.bytes);
        let max_file_size = self.max_file_size.max(other.max_file_size);
        limits.fits(self.files + other.files, bytes, max_file_size)
            && max_units.is_none_or(is_affordable)
    }

    fn append(&mut self, other: Self) {
        self.quilts.extend(other.quilts);
        self.files += other.files;
        self.bytes = self.bytes.saturating_add(other.bytes);
        self.max_file_size = self.max_file_size.max(other.max_file_size);
    }

    fn merged_length(&self, other: &Self, encoding: Encoding) -> u64 {
        let quilts = self.quilts.iter().chain(&other.quilts);
        let sizes = Vec::from_iter(quilts.flat_map(|quilt| quilt.file_sizes.iter().copied()));
        quilt_length(encoding, &sizes)
    }

    /// Returns the used share of the tighter limit, multiplied by both limits.
    fn fullness(&self, limits: QuiltLimits) -> u64 {
        let by_files = (self.files as u64).saturating_mul(limits.max_bytes);
        by_files.max(self.bytes.saturating_mul(limits.max_files as u64))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENCODING: Encoding = Encoding::PUBLIC;
    const LIMITS: QuiltLimits =
        QuiltLimits { max_bytes: 16 << 20, max_files: 600, encoding: ENCODING };

    /// Returns a quilt that was built from `built` files of 100 kB, of which `kept` are left.
    fn quilt(number: u8, built: usize, kept: usize) -> Candidate<u8> {
        let length = quilt_length(ENCODING, &vec![100_000; built]);
        Candidate { quilt: number, length, file_sizes: vec![100_000; kept] }
    }

    fn numbers(quilts: &[Candidate<u8>]) -> Vec<u8> {
        quilts.iter().map(|it| it.quilt).collect()
    }

    #[test]
    fn only_sparse_or_merged_quilts_are_worth_a_repack() {
        assert_eq!(saved_units(ENCODING, &[quilt(1, 160, 160)]), 0);
        assert_eq!(saved_units(ENCODING, &[quilt(1, 160, 150)]), 0);
        assert_eq!(saved_units(ENCODING, &[quilt(1, 2, 1)]), 0, "the fixed cost remains");
        assert!(saved_units(ENCODING, &[quilt(1, 160, 8)]) > 60);
        assert_eq!(saved_units(ENCODING, &[quilt(1, 1, 1), quilt(2, 1, 1)]), 63);
    }

    #[test]
    fn no_merged_quilt_exceeds_the_budget() {
        let max_units = 76;
        let mut packer = Packer::new(LIMITS);
        let add = |number| packer.add("ann", quilt(number, 4, 4), Some(max_units));
        let mut sets = Vec::from_iter((0..40).filter_map(add));
        sets.extend(packer.drain().into_iter().map(|(_, quilts)| quilts));
        assert!((2..20).contains(&sets.len()), "{} sets", sets.len());
        assert_eq!(sets.iter().map(Vec::len).sum::<usize>(), 40);
        for quilts in &sets {
            assert!(storage_units(ENCODING, repacked_length(ENCODING, quilts)) <= max_units);
        }
    }

    #[test]
    fn small_quilts_of_one_key_are_merged_around_a_full_one() {
        let mut packer = Packer::new(LIMITS);
        assert!(packer.add("ann", quilt(1, 160, 8), None).is_none());
        assert!(packer.add("bob", quilt(2, 1, 1), None).is_none());
        assert_eq!(numbers(&packer.add("ann", quilt(3, 160, 160), None).unwrap()), [3]);
        assert!(packer.add("ann", quilt(4, 100, 100), None).is_none());
        assert_eq!(numbers(&packer.add("ann", quilt(5, 80, 80), None).unwrap()), [1, 4]);

        let open = packer.drain().into_iter().map(|(key, quilts)| (key, numbers(&quilts)));
        assert_eq!(Vec::from_iter(open), [("ann", vec![5]), ("bob", vec![2])]);
    }

    #[test]
    fn a_later_quilt_joins_only_if_that_is_cheaper_than_waiting() {
        let joins = |files, epochs| {
            let mut packer = Packer::new(LIMITS);
            packer.add("ann", quilt(1, 1, 1), None);
            let extension = Extension { epochs, term: 26 };
            packer.add_early(&"ann", quilt(2, files, files), None, extension).is_some()
        };
        assert!(joins(1, 1));
        assert!(!joins(1, 0));
        assert!(joins(100, 20));
        assert!(!joins(100, 2), "its bytes would be paid twice for 24 epochs");
    }
}
