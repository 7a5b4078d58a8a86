//! Metrics for cache fills.

use std::sync::Arc;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

use crate::{
    origin::metrics::OriginMetrics,
    overload::{LoadShedMetrics, ShedReason},
    peer::metrics::PeerMetrics,
};

/// Metrics for cache fills and their upstream sources.
#[derive(Debug, Default)]
pub struct FillMetrics {
    /// Fills in progress.
    pub fills: Gauge,
    /// Finished fills, by result.
    pub fills_total: Family<FillResult, Counter>,
    /// Blobs that another node attested but that failed verification.
    pub false_attestations: Counter,
    /// Metrics for origin requests.
    pub origin: Arc<OriginMetrics>,
    /// Metrics for peer requests and attestations.
    pub peer: Arc<PeerMetrics>,
    overload: LoadShedMetrics,
}

/// Metric label for the result of a fill.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct FillResult {
    /// The label value.
    pub result: &'static str,
}

impl FillMetrics {
    /// Creates the metrics, all at zero.
    pub fn new(
        overload: &LoadShedMetrics,
        origin: &Arc<OriginMetrics>,
        peer: &Arc<PeerMetrics>,
    ) -> Self {
        let (overload, origin, peer) = (overload.clone(), Arc::clone(origin), Arc::clone(peer));
        Self { overload, origin, peer, ..Self::default() }
    }

    /// Registers the fill metrics, but not the origin or peer metrics.
    pub fn register(&self, registry: &mut Registry) {
        registry.register("fills_in_flight", "Cache fills in progress", self.fills.clone());
        registry.register("fills", "Finished cache fills, by result", self.fills_total.clone());
        registry.register(
            "false_attestations",
            "Blobs that another node reported as verified but that failed verification",
            self.false_attestations.clone(),
        );
    }

    /// Counts work rejected by load shedding.
    pub fn shed(&self, reason: ShedReason) {
        self.overload.shed(reason);
    }
}
