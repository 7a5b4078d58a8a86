//! Top lists of a region or vault: the most requested contents or file names, with their requests and bytes.

use std::{cmp::Reverse, mem};

/// The top entries of one time bucket, unordered.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct TopList {
    #[prost(message, repeated, tag = "1")]
    pub(crate) contents: Vec<ContentTraffic>,
}

/// The traffic of one content or file.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ContentTraffic {
    /// A content ID of 32 or 37 bytes, or the file ID in a list of names.
    #[prost(bytes = "vec", tag = "1")]
    pub content: Vec<u8>,
    #[prost(uint64, tag = "2")]
    pub requests: u64,
    #[prost(uint64, tag = "3")]
    pub bytes: u64,
    /// The ID of the vault in the URL; empty for requests by blob ID. A sum has the vault of its largest part.
    #[prost(string, tag = "4")]
    pub vault: String,
}

/// Merges the entries that have the same content. The result is unordered.
pub fn sum_by_content(entries: Vec<ContentTraffic>) -> Vec<ContentTraffic> {
    let mut list = TopList::default();
    list.add(entries);
    list.contents
}

impl TopList {
    /// Adds entries, and merges those with the same content.
    pub(super) fn add(&mut self, entries: impl IntoIterator<Item = ContentTraffic>) {
        let mut parts = mem::take(&mut self.contents);
        parts.extend(entries);
        parts.sort_by(|a, b| (&a.content, b.requests).cmp(&(&b.content, a.requests)));
        parts.dedup_by(|part, sum| {
            let is_same = part.content == sum.content;
            if is_same {
                sum.requests = sum.requests.saturating_add(part.requests);
                sum.bytes = sum.bytes.saturating_add(part.bytes);
            }
            is_same
        });
        self.contents = parts;
    }

    /// Keeps the top `limit` entries by requests, and the top `limit` of the rest by bytes.
    pub(super) fn keep_top(&mut self, limit: usize) {
        if self.contents.len() <= 2 * limit {
            return;
        }
        self.contents.sort_by_key(|traffic| Reverse(traffic.requests));
        let mut others = self.contents.split_off(limit);
        others.sort_by_key(|traffic| Reverse(traffic.bytes));
        others.truncate(limit);
        self.contents.append(&mut others);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn tops(counts: &[(u64, u64)], first: u8) -> TopList {
        let taken = |(n, (requests, bytes)): (u8, &(u64, u64))| ContentTraffic {
            content: vec![n; 32],
            requests: *requests,
            bytes: *bytes,
            vault: String::new(),
        };
        TopList { contents: (first..).zip(counts).map(taken).collect() }
    }

    /// The counts of the first ones, which are the same whichever of equals are kept.
    fn first(tops: &TopList, places: usize) -> (Vec<u64>, Vec<u64>) {
        let best = |of: fn(&ContentTraffic) -> u64| {
            let mut counts: Vec<u64> = tops.contents.iter().map(of).collect();
            counts.sort_by_key(|count| Reverse(*count));
            counts.truncate(places);
            counts
        };
        (best(|taken| taken.requests), best(|taken| taken.bytes))
    }

    proptest! {
        #[test]
        fn top_entries_are_the_same_when_merged_in_batches(
            one in prop::collection::vec((0..50_u64, 0..50_u64), 0..60),
            other in prop::collection::vec((0..50_u64, 0..50_u64), 0..60),
            places in 1..20_usize,
        ) {
            let (mut parts, rest) = (tops(&one, 0), tops(&other, 100));
            let mut whole = parts.clone();
            whole.add(rest.contents.clone());
            parts.keep_top(places);
            parts.add(rest.contents);
            parts.keep_top(places);
            prop_assert!(parts.contents.len() <= 2 * places);
            prop_assert_eq!(first(&parts, places), first(&whole, places));
        }
    }

    #[test]
    fn repeated_content_is_merged_into_one_entry() {
        let mut sum = tops(&[(1, 10), (2, 20)], 0);
        sum.add(tops(&[(3, 30)], 1).contents);
        assert_eq!(sum, tops(&[(1, 10), (5, 50)], 0));
        let all: BTreeSet<_> = sum.contents.iter().map(|taken| &taken.content).collect();
        assert_eq!(all.len(), 2);
    }
}
