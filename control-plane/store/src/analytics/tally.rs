//! The stored counters of one time bucket. Any two can be merged.

use wcdn_proto::{
    latency::{self, CLASSES},
    pb::admin::v1 as admin,
};

use super::{
    buckets::{BucketSize, TrafficDimension},
    samples::{self, SampledCount, TOP_SAMPLES_PER_REGION},
    viewers,
};

/// The counters of one time bucket.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BucketCounters {
    #[prost(uint64, tag = "1")]
    pub requests: u64,
    #[prost(uint64, tag = "2")]
    pub memory_hits: u64,
    #[prost(uint64, tag = "3")]
    pub redis_hits: u64,
    #[prost(uint64, tag = "21")]
    pub disk_hits: u64,
    #[prost(uint64, tag = "4")]
    pub misses: u64,
    #[prost(uint64, tag = "5")]
    pub redirects: u64,
    #[prost(uint64, tag = "6")]
    pub client_errors: u64,
    #[prost(uint64, tag = "7")]
    pub server_errors: u64,
    #[prost(uint64, tag = "22")]
    pub failed_transfers: u64,
    #[prost(uint64, tag = "8")]
    pub bytes: u64,
    #[prost(uint64, tag = "9")]
    pub origin_bytes: u64,
    #[prost(uint64, tag = "10")]
    pub uploads: u64,
    #[prost(uint64, tag = "11")]
    pub upload_bytes: u64,
    #[prost(uint64, tag = "12")]
    pub api_calls: u64,
    /// The cost of storage on Walrus, in FROST.
    #[prost(uint64, tag = "13")]
    pub cost_frost: u64,
    /// The part of `cost_frost` that is an estimate.
    #[prost(uint64, tag = "20")]
    pub estimated_cost_frost: u64,
    /// The size of all versions in a vault at the last measurement. This is a gauge, so merging does not change it.
    #[prost(uint64, tag = "14")]
    pub stored_bytes: u64,
    /// The subject's latest display name, if it differs from the row's name.
    #[prost(string, tag = "15")]
    pub label: String,
    /// Histogram of the time to response headers: the latency classes in order, with their counts in `latency_counts`.
    #[prost(uint32, repeated, tag = "16")]
    pub latency_classes: Vec<u32>,
    #[prost(uint64, repeated, tag = "17")]
    pub latency_counts: Vec<u64>,
    /// A HyperLogLog sketch of the client networks.
    #[prost(bytes = "vec", tag = "18")]
    pub viewers: Vec<u8>,
    #[prost(message, repeated, tag = "19")]
    pub samples: Vec<SampledCount>,
}

impl BucketCounters {
    /// Merges other counters into these.
    pub fn add(&mut self, other: &Self) {
        for (sum, other) in [
            (&mut self.requests, other.requests),
            (&mut self.memory_hits, other.memory_hits),
            (&mut self.redis_hits, other.redis_hits),
            (&mut self.disk_hits, other.disk_hits),
            (&mut self.misses, other.misses),
            (&mut self.redirects, other.redirects),
            (&mut self.client_errors, other.client_errors),
            (&mut self.server_errors, other.server_errors),
            (&mut self.failed_transfers, other.failed_transfers),
            (&mut self.bytes, other.bytes),
            (&mut self.origin_bytes, other.origin_bytes),
            (&mut self.uploads, other.uploads),
            (&mut self.upload_bytes, other.upload_bytes),
            (&mut self.api_calls, other.api_calls),
            (&mut self.cost_frost, other.cost_frost),
            (&mut self.estimated_cost_frost, other.estimated_cost_frost),
        ] {
            *sum = sum.saturating_add(other);
        }
        if !other.label.is_empty() {
            self.label.clone_from(&other.label);
        }
        if !other.latency_counts.is_empty() {
            self.add_latencies(other);
        }
        if !other.viewers.is_empty() {
            self.viewers = viewers::merge_sketches(&self.viewers, &other.viewers);
        }
        if !other.samples.is_empty() {
            self.samples = samples::merge(&self.samples, &other.samples);
            samples::trim(&mut self.samples, TOP_SAMPLES_PER_REGION);
        }
    }

    /// Returns the part that is stored for a subject. Sketches and samples are large, so most subjects omit them.
    pub(super) fn counters_to_store(&self, step: BucketSize, subject: TrafficDimension) -> Self {
        let has_viewers = subject == TrafficDimension::Region;
        let has_samples = subject == TrafficDimension::VaultSamples
            || (has_viewers && step != BucketSize::Minute);
        Self {
            viewers: if has_viewers { self.viewers.clone() } else { Vec::new() },
            samples: if has_samples { self.samples.clone() } else { Vec::new() },
            latency_classes: self.latency_classes.clone(),
            latency_counts: self.latency_counts.clone(),
            label: self.label.clone(),
            ..*self
        }
    }

    /// Converts the counters to their API representation.
    pub fn to_metrics(&self) -> admin::Figures {
        let percentile = |fraction| latency::quantile(self.latency_histogram(), fraction);
        admin::Figures {
            requests: self.requests,
            memory_hits: self.memory_hits,
            redis_hits: self.redis_hits,
            disk_hits: self.disk_hits,
            misses: self.misses,
            redirects: self.redirects,
            client_errors: self.client_errors,
            server_errors: self.server_errors,
            failed_transfers: self.failed_transfers,
            bytes: self.bytes,
            origin_bytes: self.origin_bytes,
            p50_us: percentile(0.5),
            p95_us: percentile(0.95),
            p99_us: percentile(0.99),
            uploads: self.uploads,
            upload_bytes: self.upload_bytes,
            api_calls: self.api_calls,
            viewers: viewers::estimate_distinct(&self.viewers),
        }
    }

    fn latency_histogram(&self) -> impl Iterator<Item = (usize, u64)> + Clone {
        let classes = self.latency_classes.iter().map(|class| *class as usize);
        classes.zip(self.latency_counts.iter().copied())
    }

    fn add_latencies(&mut self, other: &Self) {
        let mut counts = [0_u64; CLASSES];
        for (class, count) in self.latency_histogram().chain(other.latency_histogram()) {
            if let Some(sum) = counts.get_mut(class) {
                *sum = sum.saturating_add(count);
            }
        }
        let nonzero = (0_u32..).zip(counts).filter(|(_, count)| *count > 0);
        (self.latency_classes, self.latency_counts) = nonzero.unzip();
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// What took so long, and was asked for from there.
    fn tally(times: &[u64], country: &str) -> BucketCounters {
        let mut sum = BucketCounters::default();
        for micros in times {
            sum.add(&BucketCounters {
                requests: 1,
                bytes: *micros,
                latency_classes: vec![u32::try_from(latency::class(*micros)).unwrap()],
                latency_counts: vec![1],
                samples: vec![SampledCount {
                    kind: 5,
                    name: country.to_owned(),
                    requests: 1,
                    bytes: *micros,
                    status: 0,
                }],
                ..BucketCounters::default()
            });
        }
        sum
    }

    proptest! {
        #[test]
        fn adding_partial_counters_equals_counting_the_whole(
            one in prop::collection::vec(0..5_000_000_u64, 0..40),
            other in prop::collection::vec(0..5_000_000_u64, 0..40),
        ) {
            let mut parts = tally(&one, "DE");
            parts.add(&tally(&other, "DE"));
            let whole = tally(&[one, other].concat(), "DE");
            prop_assert_eq!(parts.to_metrics(), whole.to_metrics());
            prop_assert_eq!(parts, whole);
        }
    }
}
