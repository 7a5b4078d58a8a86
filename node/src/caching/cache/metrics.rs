//! Metrics for the size and integrity of the memory cache.

use std::sync::Arc;

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric},
    metrics::{MetricType, counter::Counter, family::Family, gauge::ConstGauge},
    registry::Registry,
};

use super::Cache;
use crate::verify::metrics::VerificationResultLabel;

/// Metrics for long-lived cache entries.
#[derive(Debug, Default)]
pub struct CacheMetrics {
    /// Long-lived entries rechecked for memory corruption, by result.
    pub scrubbed: Family<VerificationResultLabel, Counter>,
}

impl CacheMetrics {
    /// Registers the metrics.
    pub fn register(&self, registry: &mut Registry) {
        registry.register(
            "scrubbed",
            "Long-lived cache entries rechecked for memory corruption, by result",
            self.scrubbed.clone(),
        );
    }
}

/// Gauges read from the cache at each scrape.
pub fn register_cache(registry: &mut Registry, cache: &Arc<Cache>) {
    registry.register_collector(Box::new(CacheGauges(Arc::clone(cache))));
}

#[derive(Debug)]
struct CacheGauges(Arc<Cache>);

impl Collector for CacheGauges {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let budget = self.0.budget();
        let gauges = [
            (
                "cache_bytes",
                "Memory used by cache entries, cache fills and responses, in bytes",
                budget.used(),
            ),
            ("cache_limit_bytes", "Memory limit of the cache, in bytes", budget.limit()),
            ("cache_entries", "Entries in the memory cache", self.0.memory().entries()),
            (
                "cache_file_bytes",
                "Bytes of frequently requested bodies kept in files for sendfile",
                self.0.file_budget().used(),
            ),
        ];
        for (name, help, value) in gauges {
            let gauge = ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX));
            gauge.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)?;
        }
        Ok(())
    }
}
