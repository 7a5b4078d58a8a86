//! Metrics for name resolution.

use std::sync::Arc;

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeLabelSet, EncodeMetric},
    metrics::{MetricType, counter::Counter, family::Family, gauge::ConstGauge},
    registry::Registry,
};

use super::NameCache;

/// Counters of name lookups and denied requests.
#[derive(Debug, Default)]
pub struct NameMetrics {
    lookups: Family<LookupLabels, Counter>,
    denied: Family<ReasonLabel, Counter>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct LookupLabels {
    result: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ReasonLabel {
    reason: &'static str,
}

/// Outcome of a name lookup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LookupOutcome {
    /// The lookup found a file that was not cached.
    Found,
    /// The lookup found nothing new.
    NothingNew,
    /// No control plane responded, but a peer did.
    FromPeer,
    /// No control plane responded in time.
    NoResponse,
}

impl NameMetrics {
    /// Counts a lookup.
    pub(super) fn record_lookup(&self, result: LookupOutcome) {
        let result = match result {
            LookupOutcome::Found => "found",
            LookupOutcome::NothingNew => "nothing",
            LookupOutcome::FromPeer => "peer",
            LookupOutcome::NoResponse => "unanswered",
        };
        self.lookups.get_or_create(&LookupLabels { result }).inc();
    }

    /// Counts a denied request, by the credential presented: `nothing`, `key`, `link`, `password` or `referrer`.
    pub(crate) fn record_denied(&self, reason: &'static str) {
        self.denied.get_or_create(&ReasonLabel { reason }).inc();
    }

    /// Registers the metrics.
    pub fn register(&self, registry: &mut Registry) {
        registry.register(
            "names_asked",
            "File name lookups sent to control planes, by result",
            self.lookups.clone(),
        );
        registry.register(
            "names_refused",
            "Rejected requests for files in non-public vaults, by the credential presented",
            self.denied.clone(),
        );
    }
}

/// Registers gauges that read the name cache at each scrape.
pub fn register_name_cache_gauges(registry: &mut Registry, names: &Arc<NameCache>) {
    registry.register_collector(Box::new(NameGauges(Arc::clone(names))));
}

#[doc(hidden)]
#[deprecated(note = "renamed to `register_name_cache_gauges`")]
pub fn register_names(registry: &mut Registry, names: &Arc<NameCache>) {
    register_name_cache_gauges(registry, names)
}

#[derive(Debug)]
struct NameGauges(Arc<NameCache>);

impl Collector for NameGauges {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let gauges = [
            ("names_known", "File names in the name cache", self.0.files.resolved_count()),
            (
                "names_vaults",
                "Vaults known to this edge",
                (self.0.vaults.count() + self.0.routes.count()) as u64,
            ),
            (
                "names_content_keys",
                "Keys of encrypted files in memory",
                self.0.content_keys.count() as u64,
            ),
            (
                "vaults_ready",
                "Whether this edge has loaded every vault and API key since it last connected",
                u64::from(self.0.replica.is_complete()),
            ),
        ];
        for (name, help, value) in gauges {
            let gauge = ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX));
            gauge.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)?;
        }
        Ok(())
    }
}
