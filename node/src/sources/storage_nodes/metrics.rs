//! Metrics for storage node requests and verification methods.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};
use wcdn_types::pb::edge::v1::Checks;

/// Counters of hash requests, verifications and storage node failures.
#[derive(Debug, Default)]
pub struct ProofMetrics {
    hash_requests: Family<ResultLabel, Counter>,
    checks: Family<VerificationMethodLabel, Counter>,
    nodes: Gauge,
    node_failures: Counter,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ResultLabel {
    result: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct VerificationMethodLabel {
    by: &'static str,
}

impl ProofMetrics {
    pub(crate) fn register(&self, registry: &mut Registry) {
        registry.register(
            "proofs",
            "Blobs whose verification hashes were requested from storage nodes, by result: \
             given or missing",
            self.hash_requests.clone(),
        );
        registry.register(
            "checks",
            "Verifications started, by method: \
             against hashes from storage nodes (proof) or by recomputing the blob ID (id)",
            self.checks.clone(),
        );
        registry.register(
            "storage_nodes",
            "Walrus storage nodes that this edge can query",
            self.nodes.clone(),
        );
        registry.register(
            "storage_node_failures",
            "Storage node requests that failed or timed out, not counting 400, 404 and 451",
            self.node_failures.clone(),
        );
    }

    /// Counts a request after which the edge backs off from a storage node.
    pub(crate) fn record_node_failure(&self) {
        self.node_failures.inc();
    }

    /// Counts a hash request by result: `given` or `missing`.
    pub(crate) fn record_hash_request(&self, result: &'static str) {
        self.hash_requests.get_or_create(&ResultLabel { result }).inc();
    }

    /// Sets the number of known storage nodes.
    pub(crate) fn set_node_count(&self, count: usize) {
        self.nodes.set(i64::try_from(count).unwrap_or(i64::MAX));
    }

    /// Returns the number of verifications by method since startup.
    pub(crate) fn verification_counts(&self) -> Checks {
        let count = |by| self.checks.get_or_create(&VerificationMethodLabel { by }).get();
        Checks { by_proof: count("proof"), by_id: count("id") }
    }

    /// Counts a verification by method: `proof` or `id`.
    pub(crate) fn record_verification(&self, by: &'static str) {
        self.checks.get_or_create(&VerificationMethodLabel { by }).inc();
    }
}
