//! What a node counts about what is pinned.

use std::sync::Arc;

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeLabelSet, EncodeMetric},
    metrics::{
        MetricType,
        counter::Counter,
        family::Family,
        gauge::{ConstGauge, Gauge},
    },
    registry::Registry,
};

use crate::{
    cache::{Cache, redis::pin_renewal::Renewal},
    pins::{reports::Reports, retry::Attempt},
};

/// Metrics of pins and warm blobs.
#[derive(Debug, Default)]
pub struct PinMetrics {
    fills: Family<Labels, Counter>,
    renewals: Family<Labels, Counter>,
    warm_fills: Family<Labels, Counter>,
    warm_bytes: Family<ByState, Gauge>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Labels {
    result: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ByState {
    state: &'static str,
}

impl Labels {
    fn of(attempt: &Attempt) -> Self {
        let result = match attempt {
            Attempt::Held => "held",
            Attempt::OverBudget => "over_budget",
            Attempt::Again(_) => "again",
            Attempt::Busy(_) => "busy",
            Attempt::Failed(_) | Attempt::Hopeless(_) => "failed",
        };
        Self { result }
    }
}

impl PinMetrics {
    /// Counts an attempt to fetch a pinned blob.
    pub fn fetched(&self, attempt: &Attempt) {
        self.fills.get_or_create(&Labels::of(attempt)).inc();
    }

    /// Counts an attempt to fetch a warm blob.
    pub(crate) fn fetched_warm(&self, attempt: &Attempt) {
        self.warm_fills.get_or_create(&Labels::of(attempt)).inc();
    }

    /// Sets the size of the warm blobs in one state.
    pub(crate) fn set_warm_bytes(&self, state: &'static str, bytes: u64) {
        self.warm_bytes
            .get_or_create(&ByState { state })
            .set(i64::try_from(bytes).unwrap_or(i64::MAX));
    }

    /// Counts a look at Redis.
    pub fn renewed(&self, stay: Renewal) {
        let result = match stay {
            Renewal::Renewed => "renewed",
            Renewal::Written => "written",
            Renewal::Unfit => "unfit",
            Renewal::Failed => "failed",
        };
        self.renewals.get_or_create(&Labels { result }).inc();
    }

    /// Registers all of them.
    pub fn register(&self, to: &mut Registry) {
        to.register(
            "keep_warm_fills",
            "Attempts to fetch warm blobs, by result",
            self.warm_fills.clone(),
        );
        to.register(
            "keep_warm_bytes",
            "Size of the warm blobs assigned to this edge, by state",
            self.warm_bytes.clone(),
        );
        to.register("pin_fills", "Attempts to fetch pinned blobs, by result", self.fills.clone());
        to.register(
            "pin_renewals",
            "Checks that a pinned blob is still in the regional Redis cache, by result",
            self.renewals.clone(),
        );
    }
}

/// Gauges read from what is pinned at each scrape.
pub fn register_pins(registry: &mut Registry, cache: &Arc<Cache>, reports: &Arc<Reports>) {
    let gauges = PinGauges { cache: Arc::clone(cache), reports: Arc::clone(reports) };
    registry.register_collector(Box::new(gauges));
}

#[derive(Debug)]
struct PinGauges {
    cache: Arc<Cache>,
    reports: Arc<Reports>,
}

impl Collector for PinGauges {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let (pinned, log) = (self.cache.pinned(), self.cache.log());
        let count = |count: usize| u64::try_from(count).unwrap_or(u64::MAX);
        let gauge = |value: u64| ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX));
        let gauges = [
            ("pinned_bytes", "Memory used by pinned blobs, in bytes", pinned.budget().used()),
            (
                "pinned_limit_bytes",
                "Memory limit for pinned blobs, in bytes",
                pinned.budget().limit(),
            ),
            (
                "pinned_ids",
                "Pinned blobs, including those that only other edges hold",
                count(log.pins.count()),
            ),
        ];
        for (name, help, value) in gauges {
            gauge(value).encode(encoder.encode_descriptor(
                name,
                help,
                None,
                MetricType::Gauge,
            )?)?;
        }
        let help = "Pins assigned to this edge, by state";
        let mut states = encoder.encode_descriptor("pins", help, None, MetricType::Gauge)?;
        for (state, value) in self.reports.counts() {
            gauge(value).encode(states.encode_family(&ByState { state })?)?;
        }
        Ok(())
    }
}
