//! Metrics for the verification of content against its ID.

use std::sync::Arc;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

use crate::{histogram::Histogram, storage_nodes::metrics::ProofMetrics};

/// Metrics for verification and the hashes it uses.
#[derive(Debug, Default)]
pub struct VerifyMetrics {
    /// Verifications, by result.
    pub verified: Family<VerificationResultLabel, Counter>,
    /// Duration of a verification, excluding time in the queue.
    pub verify_seconds: Histogram,
    /// Verifications waiting for a worker.
    pub verify_queue: Gauge,
    /// Metrics for hashes from storage nodes.
    pub proof: Arc<ProofMetrics>,
}

/// Metric label for the result of a verification.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct VerificationResultLabel {
    /// `match`, `mismatch`, `busy` (no thread was free) or `skipped` (verification is off).
    pub result: &'static str,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `VerificationResultLabel`")]
pub type Checked = VerificationResultLabel;

impl VerifyMetrics {
    /// Creates the metrics, all at zero.
    pub fn new(proof: &Arc<ProofMetrics>) -> Self {
        Self { proof: Arc::clone(proof), ..Self::default() }
    }

    /// Registers the verification metrics, but not the storage node metrics.
    pub fn register(&self, registry: &mut Registry) {
        registry.register(
            "verifications",
            "Verifications of content against its ID",
            self.verified.clone(),
        );
        registry.register(
            "verify_seconds",
            "Duration of one verification, excluding time in the queue",
            self.verify_seconds.clone(),
        );
        registry.register(
            "verify_queue",
            "Verifications waiting for a worker thread",
            self.verify_queue.clone(),
        );
    }
}
