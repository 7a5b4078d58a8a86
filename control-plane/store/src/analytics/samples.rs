//! Bounded lists of traffic by referrer, country, status and failing path.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap},
};

/// Number of entries of each kind that a row keeps for their requests. A region's exceeds the number of countries with
/// significant traffic.
pub(super) const TOP_SAMPLES_PER_REGION: usize = 200;
pub(super) const TOP_SAMPLES_PER_VAULT: usize = 20;

/// Number of further entries that are kept for their bytes.
const LARGEST_SAMPLES: usize = 20;

/// Number of further entries that are kept because they are new. Without them, a value that grows by a little in each
/// report could never enter a full list.
const RECENT_SAMPLES: usize = 20;

/// The traffic that shares a value. Except for failing paths, it is estimated from a sample.
#[derive(Clone, PartialEq, prost::Message)]
pub struct SampledCount {
    /// The numeric value of a `TopKind`.
    #[prost(int32, tag = "1")]
    pub kind: i32,
    #[prost(string, tag = "2")]
    pub name: String,
    #[prost(uint64, tag = "3")]
    pub requests: u64,
    #[prost(uint64, tag = "4")]
    pub bytes: u64,
    /// The HTTP status of a failing path; otherwise 0.
    #[prost(uint32, tag = "5")]
    pub status: u32,
}

/// Sums two lists. The most recently updated entries come first.
pub(super) fn merge(older: &[SampledCount], newer: &[SampledCount]) -> Vec<SampledCount> {
    let mut sums: Vec<SampledCount> = Vec::new();
    let mut indexes = HashMap::new();
    for sample in newer.iter().chain(older) {
        let key = (sample.kind, sample.status, sample.name.as_str());
        let index = *indexes.entry(key).or_insert(sums.len());
        match sums.get_mut(index) {
            Some(sum) => {
                sum.requests = sum.requests.saturating_add(sample.requests);
                sum.bytes = sum.bytes.saturating_add(sample.bytes);
            }
            None => sums.push(sample.clone()),
        }
    }
    sums
}

/// Keeps the `top` entries of each kind by requests, then the largest and the most recent of the rest. Preserves their
/// order.
pub(super) fn trim(samples: &mut Vec<SampledCount>, top: usize) {
    let mut by_kind: BTreeMap<i32, Vec<usize>> = BTreeMap::new();
    for (index, sample) in samples.iter().enumerate() {
        by_kind.entry(sample.kind).or_default().push(index);
    }
    let mut is_kept = vec![true; samples.len()];
    let limit = top + LARGEST_SAMPLES + RECENT_SAMPLES;
    for mut indexes in by_kind.into_values().filter(|indexes| indexes.len() > limit) {
        indexes.sort_by_key(|index| Reverse(samples[*index].requests));
        indexes[top..].sort_by_key(|index| Reverse(samples[*index].bytes));
        indexes[top + LARGEST_SAMPLES..].sort_unstable();
        for index in &indexes[limit..] {
            is_kept[*index] = false;
        }
    }
    let mut is_kept = is_kept.into_iter();
    samples.retain(|_| is_kept.next() == Some(true));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(name: &str, requests: u64, bytes: u64) -> SampledCount {
        SampledCount { kind: 4, name: name.to_owned(), requests, bytes, status: 0 }
    }

    fn crowd() -> Vec<SampledCount> {
        (101..=400_u64).map(|n| sample(&n.to_string(), n, n)).collect()
    }

    #[test]
    fn the_most_requested_and_the_largest_of_each_kind_are_kept() {
        let other_kind = SampledCount { kind: 5, ..sample("DE", 1, 1) };
        let mut samples = crowd();
        samples.extend([sample("large", 1, 1 << 30), other_kind.clone()]);
        trim(&mut samples, TOP_SAMPLES_PER_REGION);
        assert_eq!(samples.len(), TOP_SAMPLES_PER_REGION + LARGEST_SAMPLES + RECENT_SAMPLES + 1);
        assert!(crowd().iter().rev().take(TOP_SAMPLES_PER_REGION).all(|it| samples.contains(it)));
        assert!(samples.contains(&sample("large", 1, 1 << 30)));
        assert!(samples.contains(&other_kind));
    }

    #[test]
    fn a_slowly_growing_value_enters_a_full_list() {
        let mut samples = crowd();
        for n in 0..50 {
            samples = merge(&samples, &[sample(&format!("once-{n}"), 1, 1), sample("new", 1, 1)]);
            trim(&mut samples, TOP_SAMPLES_PER_VAULT);
        }
        assert!(samples.contains(&sample("new", 50, 50)));
    }
}
