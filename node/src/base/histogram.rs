//! Histograms of seconds without a lock.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use prometheus_client::{
    encoding::{EncodeMetric, MetricEncoder, NoLabelSet},
    metrics::{MetricType, TypedMetric},
};
use wcdn_types::latency;

/// Durations counted in fixed buckets, from 25 µs to 30 s.
///
/// The registry's own histogram takes a mutex for each observation, which every core would share
/// on the path of a hit; here an observation is two relaxed additions.
#[derive(Debug, Clone, Default)]
pub struct Histogram {
    cells: Arc<Cells>,
}

/// Durations counted by their classes of [`latency`], so that those of many nodes can be added, and told in the buckets of a
/// [`Histogram`] all the same: where one of these ends within a class, the class is counted in two halves.
#[derive(Debug, Clone, Default)]
pub struct Latencies {
    cells: Arc<Classes>,
}

#[derive(Debug)]
struct Classes {
    classes: [Class; latency::CLASSES],
    nanos: AtomicU64,
}

#[derive(Debug)]
struct Class {
    /// Where a bucket ends within it, in nanoseconds; else beyond all times.
    bound: u64,
    /// Up to there, and behind.
    counts: [AtomicU64; 2],
}

/// Upper bounds in seconds, without the last one, which is infinite.
const BOUNDS: [f64; 15] = [
    0.000_025, 0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.0025, 0.005, 0.01, 0.05, 0.1, 0.5,
    1.0, 5.0, 30.0,
];

#[derive(Debug, Default)]
struct Cells {
    counts: [AtomicU64; BOUNDS.len() + 1],
    nanos: AtomicU64,
}

impl Histogram {
    /// Counts one duration.
    pub fn observe(&self, seconds: f64) {
        let bucket = BOUNDS.partition_point(|bound| *bound < seconds);
        self.cells.counts[bucket].fetch_add(1, Relaxed);
        let elapsed = Duration::try_from_secs_f64(seconds).unwrap_or_default();
        self.cells.nanos.fetch_add(nanos(elapsed), Relaxed);
    }
}

impl Default for Classes {
    fn default() -> Self {
        let mut classes = [const { Class { bound: u64::MAX, counts: [const { AtomicU64::new(0) }; 2] } };
            latency::CLASSES];
        for seconds in BOUNDS {
            let bound = nanos(Duration::from_secs_f64(seconds));
            let class = &mut classes[latency::class(bound / 1_000)];
            class.bound = class.bound.min(bound);
        }
        Self { classes, nanos: AtomicU64::default() }
    }
}

impl Latencies {
    /// Counts one duration.
    pub fn observe(&self, elapsed: Duration) {
        let nanos = nanos(elapsed);
        let class = &self.cells.classes[latency::class(nanos / 1_000)];
        class.counts[usize::from(nanos > class.bound)].fetch_add(1, Relaxed);
        self.cells.nanos.fetch_add(nanos, Relaxed);
    }

    /// How many there were of each class.
    pub fn counts(&self) -> impl Iterator<Item = u64> {
        let classes = self.cells.classes.iter();
        classes.map(|class| class.counts[0].load(Relaxed) + class.counts[1].load(Relaxed))
    }
}

fn nanos(elapsed: Duration) -> u64 {
    u64::try_from(elapsed.as_nanos()).unwrap_or(u64::MAX)
}

impl TypedMetric for Histogram {
    const TYPE: MetricType = MetricType::Histogram;
}

impl EncodeMetric for Histogram {
    fn encode(&self, mut encoder: MetricEncoder<'_>) -> Result<(), std::fmt::Error> {
        let counts = self.cells.counts.each_ref().map(|cell| cell.load(Relaxed));
        encode(&mut encoder, counts, &self.cells.nanos)
    }

    fn metric_type(&self) -> MetricType {
        Self::TYPE
    }
}

impl TypedMetric for Latencies {
    const TYPE: MetricType = MetricType::Histogram;
}

impl EncodeMetric for Latencies {
    fn encode(&self, mut encoder: MetricEncoder<'_>) -> Result<(), std::fmt::Error> {
        let (mut counts, mut bucket) = ([0; BOUNDS.len() + 1], 0);
        for Class { bound, counts: [up_to, behind] } in &self.cells.classes {
            counts[bucket] += up_to.load(Relaxed);
            bucket += usize::from(*bound < u64::MAX);
            counts[bucket] += behind.load(Relaxed);
        }
        encode(&mut encoder, counts, &self.cells.nanos)
    }

    fn metric_type(&self) -> MetricType {
        Self::TYPE
    }
}

fn encode(
    encoder: &mut MetricEncoder<'_>,
    counts: [u64; BOUNDS.len() + 1],
    nanos: &AtomicU64,
) -> Result<(), std::fmt::Error> {
    let bounds = BOUNDS.into_iter().chain([f64::INFINITY]);
    let buckets: Vec<(f64, u64)> = bounds.zip(counts).collect();
    let seconds = Duration::from_nanos(nanos.load(Relaxed)).as_secs_f64();
    encoder.encode_histogram::<NoLabelSet>(seconds, counts.iter().sum(), &buckets, None)
}

#[cfg(test)]
mod tests {
    use prometheus_client::{encoding::text, registry::Registry};
    use proptest::prelude::*;

    use super::*;

    fn lines(metric: impl prometheus_client::registry::Metric) -> String {
        let mut registry = Registry::default();
        registry.register("t", "T", metric);
        let mut lines = String::new();
        text::encode(&mut lines, &registry).unwrap();
        lines
    }

    #[test]
    fn observations_are_counted_in_the_right_bucket() {
        let histogram = Histogram::default();
        for seconds in [0.000_025, 0.000_3, 0.000_4, 99.0] {
            histogram.observe(seconds);
        }
        let text = lines(histogram);
        for line in [
            "t_bucket{le=\"0.000025\"} 1\n",
            "t_bucket{le=\"0.00025\"} 1\n",
            "t_bucket{le=\"0.0005\"} 3\n",
            "t_bucket{le=\"30.0\"} 3\n",
            "t_bucket{le=\"+Inf\"} 4\n",
            "t_count 4\n",
        ] {
            assert!(text.contains(line), "{line} is missing in\n{text}");
        }
    }

    proptest! {
        #[test]
        fn classes_are_exported_as_histogram_buckets(
            near in prop::collection::vec((0..BOUNDS.len(), -2_000_i64..2_000), 0..50),
            anywhere in prop::collection::vec(0_u64..60_000_000_000, 0..50),
        ) {
            let (histogram, latencies) = (Histogram::default(), Latencies::default());
            let near = near.into_iter().map(|(n, away)| {
                nanos(Duration::from_secs_f64(BOUNDS[n])).saturating_add_signed(away)
            });
            for elapsed in near.chain(anywhere).map(Duration::from_nanos) {
                histogram.observe(elapsed.as_secs_f64());
                latencies.observe(elapsed);
            }
            prop_assert_eq!(lines(latencies), lines(histogram));
        }
    }
}
