//! Fills, and what became of them.

use std::sync::Arc;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

use crate::{
    origin::metrics::OriginMetrics,
    overload::{Overload, ShedReason},
    peer::metrics::PeerMetrics,
};

/// The numbers of fills, and those of whom they ask.
#[derive(Debug, Default)]
pub struct FillMetrics {
    /// Fills under way.
    pub fills: Gauge,
    /// Fills ended.
    pub fills_total: Family<FillResult, Counter>,
    /// Blobs that another node attested and that turned out to be something else.
    pub false_attestations: Counter,
    /// What is asked of origins.
    pub origin: Arc<OriginMetrics>,
    /// What nodes ask each other and vouch for.
    pub peer: Arc<PeerMetrics>,
    overload: Overload,
}

/// How a fill ended.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct FillResult {
    /// The word for it.
    pub result: &'static str,
}

impl FillMetrics {
    /// None yet.
    pub fn new(overload: &Overload, origin: &Arc<OriginMetrics>, peer: &Arc<PeerMetrics>) -> Self {
        let (overload, origin, peer) = (overload.clone(), Arc::clone(origin), Arc::clone(peer));
        Self { overload, origin, peer, ..Self::default() }
    }

    /// Registers those of fills alone.
    pub fn register(&self, to: &mut Registry) {
        to.register("fills_in_flight", "Cache fills in progress", self.fills.clone());
        to.register("fills", "Finished cache fills, by result", self.fills_total.clone());
        to.register(
            "false_attestations",
            "Blobs that another node reported as verified but that failed verification",
            self.false_attestations.clone(),
        );
    }

    /// Counts work refused.
    pub fn shed(&self, reason: ShedReason) {
        self.overload.shed(reason);
    }
}
