//! Merging of traffic records from several time intervals.

use std::collections::{BTreeMap, HashMap};

use foldhash::fast::RandomState;
use wcdn_types::{
    ContentId,
    pb::edge::v1::{ContentTraffic, KeyTraffic, NameTraffic, SourceTraffic, Traffic},
};

use super::{
    breakdown::Breakdown, counts::TrafficCount, samples::RequestCountsByLabel,
    viewers::HyperLogLogSketch,
};

/// Merged traffic, from the start of the first interval to the end of the last.
#[derive(Debug, Default)]
pub(super) struct TrafficSum {
    from_ms: Option<u64>,
    until_ms: u64,
    sources: BTreeMap<String, Vec<u64>>,
    bytes: u64,
    origin_bytes: u64,
    responses_cut: u64,
    failed_transfers: u64,
    latency_buckets: BTreeMap<u32, u64>,
    /// By content and vault ID. Contents beyond the limit have no ID but keep their vault, so that usage stays exact.
    contents: HashMap<(Option<ContentId>, String), TrafficCount, RandomState>,
    has_vaults: bool,
    names: HashMap<String, TrafficCount, RandomState>,
    keys: BTreeMap<String, TrafficCount>,
    sampled: u32,
    referrers: RequestCountsByLabel,
    countries: RequestCountsByLabel,
    statuses: RequestCountsByLabel,
    breakdown: Breakdown,
    has_breakdown: bool,
    viewers: HyperLogLogSketch,
}

/// Maximum distinct contents, and maximum distinct file names.
const MAX_DISTINCT_CONTENT_IDS: usize = 200_000;

/// Maximum contents and API keys per record, which must fit in a 1 MiB message along with 1,000 hosts of 253
/// characters. Named files have shorter IDs, and use the slots that contents leave free.
const CONTENTS_PER_RECORD: usize = 5_000;
const API_KEYS_PER_RECORD: usize = 4_000;

/// Number of content slots that the longest breakdown entry fills.
const SLOTS_PER_BREAKDOWN_ENTRY: usize = 4;

impl TrafficSum {
    pub(super) fn add(&mut self, other: Traffic) {
        self.from_ms = Some(self.from_ms.map_or(other.from_ms, |from| from.min(other.from_ms)));
        self.until_ms = self.until_ms.max(other.until_ms);
        for SourceTraffic { source, responses } in other.sources {
            let sums = self.sources.entry(source).or_default();
            sums.resize(sums.len().max(responses.len()), 0);
            sums.iter_mut().zip(responses).for_each(|(sum, other)| add_to_counter(sum, other));
        }
        add_to_counter(&mut self.bytes, other.bytes);
        add_to_counter(&mut self.origin_bytes, other.origin_bytes);
        add_to_counter(&mut self.responses_cut, other.cut);
        add_to_counter(&mut self.failed_transfers, other.failed_transfers);
        for (class, count) in other.head_classes.into_iter().zip(other.heads) {
            add_to_counter(self.latency_buckets.entry(class).or_default(), count);
        }
        for ContentTraffic { content, requests, bytes, vault } in other.contents {
            self.add_content(
                ContentId::try_from(&*content).ok(),
                vault,
                TrafficCount { requests, bytes },
            );
        }
        self.has_vaults |= other.has_vaults;
        for NameTraffic { file, requests, bytes } in other.names {
            // Names beyond the limit are dropped, because their combined total is never queried.
            if self.names.len() < MAX_DISTINCT_CONTENT_IDS || self.names.contains_key(&file) {
                *self.names.entry(file).or_default() += TrafficCount { requests, bytes };
            }
        }
        for KeyTraffic { id, requests, bytes } in other.keys {
            *self.keys.entry(id).or_default() += TrafficCount { requests, bytes };
        }
        self.sampled = self.sampled.max(other.sampled);
        for (sums, names) in [
            (&mut self.referrers, other.referrers),
            (&mut self.countries, other.countries),
            (&mut self.statuses, other.statuses),
        ] {
            names.iter().for_each(|it| sums.add(&it.name, it.requests));
        }
        for entry in other.breakdown {
            self.breakdown.add(entry);
        }
        self.has_breakdown |= other.has_breakdown;
        self.viewers.merge(HyperLogLogSketch::unpack(&other.viewers));
    }

    fn add_content(&mut self, content: Option<ContentId>, vault: String, count: TrafficCount) {
        let mut key = (content, vault);
        if self.contents.len() >= MAX_DISTINCT_CONTENT_IDS && !self.contents.contains_key(&key) {
            key.0 = None;
        }
        *self.contents.entry(key).or_default() += count;
    }

    /// Converts the sum to records. List entries that do not fit in the first go into further records for
    /// the same interval.
    pub(super) fn into_records(self) -> Vec<Traffic> {
        let (from_ms, until_ms) = (self.from_ms.unwrap_or_default(), self.until_ms);
        let mut contents =
            self.contents.into_iter().map(|((content, vault), count)| ContentTraffic {
                content: content.map(|content| content.to_vec().into()).unwrap_or_default(),
                requests: count.requests,
                vault,
                bytes: count.bytes,
            });
        let mut names = self.names.into_iter().map(|(file, count)| NameTraffic {
            file,
            requests: count.requests,
            bytes: count.bytes,
        });
        let mut keys = self.keys.into_iter().map(|(id, count)| KeyTraffic {
            id,
            requests: count.requests,
            bytes: count.bytes,
        });
        let mut breakdown = self.breakdown.into_entries();
        let mut next = || {
            let contents: Vec<_> = contents.by_ref().take(CONTENTS_PER_RECORD).collect();
            let names: Vec<_> = names.by_ref().take(CONTENTS_PER_RECORD - contents.len()).collect();
            let keys = keys.by_ref().take(API_KEYS_PER_RECORD).collect();
            let has_vaults = self.has_vaults;
            let free_slots = CONTENTS_PER_RECORD - contents.len() - names.len();
            let breakdown =
                breakdown.by_ref().take(free_slots / SLOTS_PER_BREAKDOWN_ENTRY).collect();
            Traffic {
                from_ms,
                until_ms,
                contents,
                names,
                keys,
                has_vaults,
                breakdown,
                has_breakdown: self.has_breakdown,
                ..Traffic::default()
            }
        };
        let (head_classes, heads) = self.latency_buckets.into_iter().unzip();
        let sources = self.sources.into_iter();
        let mut records = vec![Traffic {
            sources: sources
                .map(|(source, responses)| SourceTraffic { source, responses })
                .collect(),
            bytes: self.bytes,
            origin_bytes: self.origin_bytes,
            cut: self.responses_cut,
            failed_transfers: self.failed_transfers,
            head_classes,
            heads,
            sampled: self.sampled,
            referrers: self.referrers.to_wire(),
            countries: self.countries.to_wire(),
            statuses: self.statuses.to_wire(),
            viewers: self.viewers.pack(),
            ..next()
        }];
        loop {
            let more = next();
            if more.contents.is_empty()
                && more.names.is_empty()
                && more.keys.is_empty()
                && more.breakdown.is_empty()
            {
                return records;
            }
            records.push(more);
        }
    }
}

fn add_to_counter(sum: &mut u64, other: u64) {
    *sum = sum.saturating_add(other);
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use wcdn_types::pb::edge::v1::{BreakdownEntry, Sampled};

    use super::*;

    fn content(n: u32, requests: u64) -> ContentTraffic {
        let mut id = [0; 32];
        id[..4].copy_from_slice(&n.to_le_bytes());
        ContentTraffic {
            content: id.to_vec().into(),
            requests,
            bytes: 10 * requests,
            vault: String::new(),
        }
    }

    fn name(n: u32, requests: u64) -> NameTraffic {
        NameTraffic { file: format!("fil_{n:0>24}"), requests, bytes: 10 * requests }
    }

    #[test]
    fn merged_record_spans_all_intervals_and_sums_their_counts() {
        let stretch = |from_ms| Traffic {
            from_ms,
            until_ms: from_ms + 10,
            sources: vec![SourceTraffic { source: "memory".to_owned(), responses: vec![1, 2] }],
            bytes: 5,
            head_classes: vec![1, 400],
            heads: vec![1, 2],
            contents: vec![content(1, 3)],
            names: vec![name(1, 2)],
            keys: vec![KeyTraffic { id: "0123456789".to_owned(), requests: 1, bytes: 2 }],
            sampled: 64,
            statuses: vec![Sampled { name: "200".to_owned(), requests: 1 }],
            ..Traffic::default()
        };
        let mut sum = TrafficSum::default();
        [20, 10, 30].into_iter().for_each(|from_ms| sum.add(stretch(from_ms)));
        let expected = Traffic {
            until_ms: 40,
            sources: vec![SourceTraffic { source: "memory".to_owned(), responses: vec![3, 6] }],
            bytes: 15,
            heads: vec![3, 6],
            contents: vec![content(1, 9)],
            names: vec![name(1, 6)],
            keys: vec![KeyTraffic { id: "0123456789".to_owned(), requests: 3, bytes: 6 }],
            statuses: vec![Sampled { name: "200".to_owned(), requests: 3 }],
            ..stretch(10)
        };
        assert_eq!(sum.into_records(), [expected]);
    }

    #[test]
    fn overflow_moves_to_the_next_record_and_all_fit_in_messages() {
        const MESSAGE: usize = 1 << 20;
        let mut sum = TrafficSum::default();
        let long = |n: u32| Sampled { name: format!("{n:0>253}"), requests: u64::MAX };
        let key = |n: u32| KeyTraffic { id: format!("{n:0>10}"), requests: 1, bytes: u64::MAX };
        let contents = (0..20_000).map(|n| ContentTraffic {
            bytes: u64::MAX,
            requests: u64::MAX,
            vault: format!("vlt_{n:0>24}"),
            ..content(n, 1)
        });
        sum.add(Traffic {
            bytes: 7,
            has_vaults: true,
            contents: contents.collect(),
            names: (0..20_000).map(|n| NameTraffic { bytes: u64::MAX, ..name(n, 1) }).collect(),
            keys: (0..9_000).map(key).collect(),
            referrers: (0..2_000).map(long).collect(),
            ..Traffic::default()
        });
        let records = sum.into_records();
        assert!(records.iter().all(|record| record.encoded_len() < MESSAGE - 100));
        let told = |count: fn(&Traffic) -> usize| records.iter().map(count).sum::<usize>();
        assert_eq!(told(|record| record.contents.len()), 20_000);
        assert_eq!(told(|record| record.names.len()), 20_000);
        assert_eq!(told(|record| record.keys.len()), 9_000);
        assert_eq!((records.len(), records[0].bytes, records[1].bytes), (8, 7, 0));
        assert!(records.iter().all(|record| record.has_vaults));
    }

    #[test]
    fn a_large_breakdown_is_split_into_records_that_fit_in_messages() {
        let entry = |n: u32| BreakdownEntry {
            vault: format!("vlt_{n:0>24}"),
            kind: 4,
            name: "a".repeat(253),
            status: 404,
            requests: u64::MAX,
            bytes: u64::MAX,
        };
        let mut sum = TrafficSum::default();
        let breakdown = (0..4_000).map(entry).collect();
        sum.add(Traffic { breakdown, has_breakdown: true, ..Traffic::default() });
        let records = sum.into_records();
        // Keys and sampled hosts can fill the other half of a message.
        assert!(records.iter().all(|it| it.has_breakdown && it.encoded_len() < 500_000));
        assert_eq!(records.iter().map(|it| it.breakdown.len()).sum::<usize>(), 4_000);
    }

    #[test]
    fn contents_beyond_the_most_are_counted_together() {
        let (most, mut sum) =
            (u32::try_from(MAX_DISTINCT_CONTENT_IDS).unwrap(), TrafficSum::default());
        let contents = (0..most + 10).map(|n| content(n, 1)).collect();
        sum.add(Traffic { contents, ..Traffic::default() });
        let named = ContentTraffic { vault: "vlt_1".to_owned(), ..content(0, 3) };
        sum.add(Traffic { contents: vec![content(0, 1), named], ..Traffic::default() });
        let all = sum.into_records().into_iter().flat_map(|it| it.contents);
        let (contents, named): (Vec<_>, Vec<_>) = all.partition(|it| it.vault.is_empty());
        assert_eq!((named.len(), named[0].content.len(), named[0].requests), (1, 0, 3));
        let others = contents.iter().find(|it| it.content.is_empty()).unwrap();
        assert_eq!((contents.len(), others.requests), (MAX_DISTINCT_CONTENT_IDS + 1, 10));
        assert_eq!(contents.iter().map(|it| it.requests).sum::<u64>(), u64::from(most) + 11);
    }
}
