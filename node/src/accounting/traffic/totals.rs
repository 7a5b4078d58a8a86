//! Traffic totals since the node started, read from the metrics.

use std::iter::repeat;

use wcdn_types::pb::edge::v1::{SourceTraffic, Traffic};

use crate::content::ServedFrom;

/// A snapshot of monotonic traffic counters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TrafficTotals {
    /// Responses started, by content source and status class.
    pub(crate) responses: [[u64; STATUS_CLASSES.len()]; ServedFrom::ALL.len()],
    /// Bytes sent to viewers.
    pub(crate) bytes: u64,
    /// Bytes fetched from origins.
    pub(crate) origin_bytes: u64,
    /// Responses that ended before their last byte.
    pub(crate) responses_cut: u64,
    /// The part of `responses_cut` whose source failed.
    pub(crate) failed_transfers: u64,
    /// Histogram of the time to response headers.
    pub(crate) latency_buckets: Vec<u64>,
}

/// Labels of the HTTP status classes.
pub(crate) const STATUS_CLASSES: [&str; 4] = ["2xx", "3xx", "4xx", "5xx"];

impl TrafficTotals {
    /// Returns the number of responses served from any of `sources`.
    pub(crate) fn responses_from_sources(&self, sources: &[ServedFrom]) -> u64 {
        sources.iter().flat_map(|source| &self.responses[*source as usize]).sum()
    }

    /// Returns the number of responses in a status class.
    pub(crate) fn responses_in_class(&self, class: usize) -> u64 {
        self.responses.iter().map(|classes| classes[class]).sum()
    }

    /// Returns the traffic since an earlier snapshot.
    pub(crate) fn since(&self, before: &Self) -> Traffic {
        let delta = |now: &[u64], before: &[u64]| -> Vec<u64> {
            let before = before.iter().copied().chain(repeat(0));
            now.iter().zip(before).map(|(now, before)| now.saturating_sub(before)).collect()
        };
        let sources = ServedFrom::ALL.iter().map(|source| SourceTraffic {
            source: source.as_str().to_owned(),
            responses: delta(
                &self.responses[*source as usize],
                &before.responses[*source as usize],
            ),
        });
        let (head_classes, heads) =
            latency_histogram_to_wire(&delta(&self.latency_buckets, &before.latency_buckets));
        Traffic {
            sources: sources.filter(|it| it.responses.iter().any(|count| *count > 0)).collect(),
            bytes: self.bytes.saturating_sub(before.bytes),
            origin_bytes: self.origin_bytes.saturating_sub(before.origin_bytes),
            cut: self.responses_cut.saturating_sub(before.responses_cut),
            failed_transfers: self.failed_transfers.saturating_sub(before.failed_transfers),
            head_classes,
            heads,
            ..Traffic::default()
        }
    }
}

/// Encodes the latency histogram sparsely: the non-empty buckets and their counts.
pub(crate) fn latency_histogram_to_wire(heads: &[u64]) -> (Vec<u32>, Vec<u64>) {
    (0..).zip(heads.iter().copied()).filter(|(_, count)| *count > 0).unzip()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_deltas_are_reported() {
        let mut before = TrafficTotals::default();
        before.responses[ServedFrom::Memory as usize] = [5, 0, 0, 0];
        before.latency_buckets = vec![3, 0, 2];
        let mut now = TrafficTotals { bytes: 7, responses_cut: 1, ..before.clone() };
        now.responses[ServedFrom::Ipfs as usize] = [0, 0, 2, 1];
        now.latency_buckets = vec![3, 1, 4];
        let told = now.since(&before);
        let ipfs = SourceTraffic { source: "ipfs".to_owned(), responses: vec![0, 0, 2, 1] };
        assert_eq!((told.sources, told.bytes, told.cut), (vec![ipfs], 7, 1));
        assert_eq!((told.head_classes, told.heads), (vec![1, 2], vec![1, 2]));
        assert_eq!(now.since(&now), Traffic::default());
        assert_eq!(now.since(&TrafficTotals::default()).heads, [3, 1, 4]);
        assert_eq!(
            (
                now.responses_from_sources(&[ServedFrom::Memory, ServedFrom::Ipfs]),
                now.responses_in_class(2)
            ),
            (8, 2)
        );
    }
}
