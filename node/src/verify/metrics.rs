//! Checks of bytes against their id.

use std::sync::Arc;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

use crate::{histogram::Histogram, storage_nodes::metrics::ProofMetrics};

/// The numbers of checks, and those of what they compare with.
#[derive(Debug, Default)]
pub struct VerifyMetrics {
    /// Checks of bytes against their id.
    pub verified: Family<Checked, Counter>,
    /// How long a check took once begun.
    pub verify_seconds: Histogram,
    /// Checks waiting for a worker.
    pub verify_queue: Gauge,
    /// What storage nodes give.
    pub proof: Arc<ProofMetrics>,
}

/// A check of bytes against their id.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Checked {
    /// `match`, `mismatch`, `late` (served unchecked, checked after) or `skipped`.
    pub result: &'static str,
}

impl VerifyMetrics {
    /// None yet.
    pub fn new(proof: &Arc<ProofMetrics>) -> Self {
        Self { proof: Arc::clone(proof), ..Self::default() }
    }

    /// Registers those of checks alone.
    pub fn register(&self, to: &mut Registry) {
        to.register(
            "verifications",
            "Verifications of content against its ID",
            self.verified.clone(),
        );
        to.register(
            "verify_seconds",
            "Duration of one verification, excluding time in the queue",
            self.verify_seconds.clone(),
        );
        to.register(
            "verify_queue",
            "Verifications waiting for a worker thread",
            self.verify_queue.clone(),
        );
    }
}
