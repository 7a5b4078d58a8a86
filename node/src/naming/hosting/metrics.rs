//! The gauge of an edge's readiness for sites.

use std::sync::Arc;

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _},
    metrics::{MetricType, gauge::ConstGauge},
};

use super::Hosting;
use crate::names::NameCache;

/// Collector of `wcdn_sites_ready`.
#[derive(Debug)]
pub(crate) struct SitesReadyGauge(pub(crate) Arc<Hosting>, pub(crate) Arc<NameCache>);

impl Collector for SitesReadyGauge {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let help =
            "Whether this edge has loaded every site, and can serve them without a control plane";
        let gauge = ConstGauge::new(i64::from(self.0.readiness_problem(&self.1).is_none()));
        gauge.encode(encoder.encode_descriptor("sites_ready", help, None, MetricType::Gauge)?)
    }
}
