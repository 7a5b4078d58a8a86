//! What a node counts about names.

use std::sync::Arc;

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeLabelSet, EncodeMetric},
    metrics::{MetricType, counter::Counter, family::Family, gauge::ConstGauge},
    registry::Registry,
};

use super::Names;

/// The numbers of names.
#[derive(Debug, Default)]
pub struct NameMetrics {
    asked: Family<Labels, Counter>,
    refused: Family<ByReason, Counter>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Labels {
    result: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ByReason {
    reason: &'static str,
}

/// What came of a question.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Asked {
    /// A file that was not known.
    Found,
    /// Nothing, or what was known.
    Nothing,
    /// No control plane answered in time.
    Unanswered,
}

impl NameMetrics {
    /// Counts a question.
    pub(super) fn asked(&self, result: Asked) {
        let result = match result {
            Asked::Found => "found",
            Asked::Nothing => "nothing",
            Asked::Unanswered => "unanswered",
        };
        self.asked.get_or_create(&Labels { result }).inc();
    }

    /// Counts a request for what is not for everybody: it showed `nothing`, or a `key` or `link` that does not admit it.
    pub(crate) fn refused(&self, reason: &'static str) {
        self.refused.get_or_create(&ByReason { reason }).inc();
    }

    /// Registers all of them.
    pub fn register(&self, to: &mut Registry) {
        to.register(
            "names_asked",
            "File name lookups sent to control planes, by result",
            self.asked.clone(),
        );
        to.register(
            "names_refused",
            "Rejected requests for files in non-public vaults, by the credential presented",
            self.refused.clone(),
        );
    }
}

/// Gauges read from what is known of names at each scrape.
pub fn register_names(registry: &mut Registry, names: &Arc<Names>) {
    registry.register_collector(Box::new(NameGauges(Arc::clone(names))));
}

#[derive(Debug)]
struct NameGauges(Arc<Names>);

impl Collector for NameGauges {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let gauges = [
            ("names_known", "File names in the name cache", self.0.files.count()),
            ("names_vaults", "Vaults known to this edge", self.0.vaults.count() as u64),
        ];
        for (name, help, value) in gauges {
            let gauge = ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX));
            gauge.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)?;
        }
        Ok(())
    }
}
