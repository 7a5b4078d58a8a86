//! Prometheus metrics for publishing.

use std::time::Duration;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge, histogram::Histogram},
    registry::{Registry, Unit},
};
use wcdn_proto::OriginName;

use super::renewal_metrics::RenewalMetrics;

/// The metrics of the publishing job. Only the leading control plane reports values.
#[derive(Debug)]
pub(super) struct PublishingMetrics {
    /// The number of blobs waiting to be stored.
    pub(super) pending_blobs: Gauge,
    pub(super) suspended_bytes: Gauge,
    pub(super) preloads_skipped: Counter,
    pub(super) files_expiring: Gauge,
    pub(super) renewal: RenewalMetrics,
    failures: Family<FailureLabels, Counter>,
    cost_frost: Family<PublisherLabels, Counter>,
    duration: Family<PublisherLabels, Histogram>,
    failing: Family<PublisherLabels, Gauge>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct PublisherLabels {
    publisher: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct FailureLabels {
    publisher: String,
    reason: &'static str,
}

/// Histogram buckets in seconds, from a small blob at an idle publisher to a large blob.
const DURATION_BUCKETS: [f64; 10] = [1.0, 2.0, 5.0, 10.0, 20.0, 40.0, 80.0, 160.0, 600.0, 3_600.0];

fn duration_histogram() -> Histogram {
    Histogram::new(DURATION_BUCKETS)
}

impl Default for PublishingMetrics {
    fn default() -> Self {
        Self {
            pending_blobs: Gauge::default(),
            suspended_bytes: Gauge::default(),
            preloads_skipped: Counter::default(),
            files_expiring: Gauge::default(),
            renewal: RenewalMetrics::default(),
            failures: Family::default(),
            cost_frost: Family::default(),
            duration: Family::new_with_constructor(duration_histogram),
            failing: Family::default(),
        }
    }
}

impl PublishingMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        let help = "Files waiting to be stored on Walrus";
        registry.register("storing_open", help, self.pending_blobs.clone());
        let help = "Spool bytes used by files that were moved to the trash before they were stored on Walrus";
        registry.register("storing_trashed_bytes", help, self.suspended_bytes.clone());
        let help = "Uploaded blobs that were not preloaded into the regions";
        registry.register("storing_preloads_skipped", help, self.preloads_skipped.clone());
        let help = "Files that expire within 14 days, in vaults without automatic renewal";
        registry.register("storing_files_expiring", help, self.files_expiring.clone());
        self.renewal.register(registry);
        let help = "Failed store requests to publishers, by reason";
        registry.register("storing_failures", help, self.failures.clone());
        let help = "Storage cost paid through publishers, in FROST";
        registry.register("storing_frost", help, self.cost_frost.clone());
        let help = "Time that a publisher took to store a blob";
        let seconds = self.duration.clone();
        registry.register_with_unit("storing", help, Unit::Seconds, seconds);
        let help =
            "Whether the publisher is failing repeatedly, for example because its wallet is empty";
        registry.register("storing_failing", help, self.failing.clone());
    }

    pub(super) fn record_success(&self, publisher: &OriginName, elapsed: Duration, frost: u64) {
        self.duration.get_or_create(&publisher_label(publisher)).observe(elapsed.as_secs_f64());
        self.record_cost(publisher.as_str(), frost);
    }

    pub(super) fn record_cost(&self, publisher: &str, frost: u64) {
        self.cost_frost
            .get_or_create(&PublisherLabels { publisher: publisher.to_owned() })
            .inc_by(frost);
    }

    pub(super) fn record_failure(&self, publisher: &OriginName, reason: &'static str) {
        let failure = FailureLabels { publisher: publisher.to_string(), reason };
        self.failures.get_or_create(&failure).inc();
    }

    /// Clears the failing gauge of every publisher.
    pub(super) fn clear_publisher_failing_gauges(&self) {
        self.failing.clear();
    }

    pub(super) fn set_publisher_failing(&self, publisher: &OriginName, is_failing: bool) {
        self.failing.get_or_create(&publisher_label(publisher)).set(i64::from(is_failing));
    }
}

fn publisher_label(publisher: &OriginName) -> PublisherLabels {
    PublisherLabels { publisher: publisher.to_string() }
}
