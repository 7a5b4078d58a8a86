//! Metrics of the disk cache, read at each scrape.

use std::{fmt, sync::Arc};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _},
    metrics::{MetricType, counter::ConstCounter, gauge::ConstGauge},
    registry::Registry,
};
use wcdn_disk::State;

use crate::cache::Cache;

/// Registers the metrics. They are absent if the edge has no disk cache.
pub(crate) fn register(registry: &mut Registry, cache: &Arc<Cache>) {
    registry.register_collector(Box::new(DiskMetrics(Arc::clone(cache))));
}

#[derive(Debug)]
struct DiskMetrics(Arc<Cache>);

impl Collector for DiskMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let Some(stats) = self.0.disk().map(|disk| disk.stats()) else { return Ok(()) };
        let help = "1 for the current state of the disk cache";
        let mut states = encoder.encode_descriptor("disk_state", help, None, MetricType::Gauge)?;
        for state in [State::Loading, State::Ready, State::Locked, State::Failing] {
            let labels = [("state", state.as_str())];
            ConstGauge::new(i64::from(state == stats.state))
                .encode(states.encode_family(&labels)?)?;
        }
        let gauges = [
            ("disk_capacity_bytes", "Size of the disk cache, in bytes", stats.capacity_bytes),
            ("disk_used_bytes", "Bytes stored in the disk cache", stats.used_bytes),
            ("disk_records", "Records in the disk cache, of up to 1 MiB each", stats.records),
            ("disk_index_bytes", "Memory used by the disk cache's index", stats.index_bytes),
            ("disk_queued_bytes", "Bytes waiting to be written to disk", stats.queued_bytes),
        ];
        for (name, help, value) in gauges {
            let gauge = ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX));
            gauge.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)?;
        }
        let counters = [
            ("disk_read_bytes", "Bytes read from the cache file", stats.read_bytes),
            ("disk_written_bytes", "Bytes written to the cache file", stats.written_bytes),
            ("disk_corrupt_records", "Records that failed their checksum", stats.corrupt_records),
            ("disk_io_errors", "Disk operations that failed", stats.io_errors),
            ("disk_timeouts", "Disk operations that exceeded cache.disk.timeout", stats.timeouts),
            (
                "disk_dropped_writes",
                "Writes skipped because the disk was slow, unavailable or over its rate limit",
                stats.dropped_writes,
            ),
        ];
        for (name, help, value) in counters {
            let descriptor = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
            ConstCounter::new(value).encode(descriptor)?;
        }
        Ok(())
    }
}
