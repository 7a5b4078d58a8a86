//! Metrics for IPFS gateway requests, and for fallback between IPFS and Walrus.

use std::sync::Arc;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

use crate::origin::metrics::OriginMetrics;

/// Metrics for IPFS content.
#[derive(Debug, Default)]
pub struct IpfsMetrics {
    /// Gateway requests, including those that returned corrupt data.
    pub gateways: Arc<OriginMetrics>,
    /// Blocks that matched their CIDs.
    pub blocks: Counter,
    /// Bytes of verified blocks.
    pub bytes: Counter,
    /// Fallback fetches from the other network.
    pub copies: Family<FallbackFetchLabels, Counter>,
}

/// Metric labels for a fallback fetch.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct FallbackFetchLabels {
    /// The fallback network: `ipfs` or `walrus`.
    pub network: &'static str,
    /// `served` or `failed`.
    pub result: &'static str,
}

impl IpfsMetrics {
    /// Registers the metrics.
    pub fn register(&self, registry: &mut Registry) {
        let requests = self.gateways.requests.clone();
        registry.register("ipfs_requests", "Requests to IPFS gateways, by outcome", requests);
        registry.register(
            "ipfs_blocks",
            "Verified blocks received from IPFS gateways",
            self.blocks.clone(),
        );
        registry.register(
            "ipfs_bytes",
            "Bytes of verified blocks received from IPFS gateways",
            self.bytes.clone(),
        );
        registry.register(
            "copies",
            "Fallback fetches from IPFS or Walrus after the other network failed, \
             by fallback network and result",
            self.copies.clone(),
        );
    }

    /// Counts a block that was verified.
    pub(super) fn record_verified_block(&self, bytes: usize) {
        self.blocks.inc();
        self.bytes.inc_by(bytes as u64);
    }

    /// Counts a fallback fetch.
    pub(crate) fn record_fallback(&self, network: &'static str, result: &'static str) {
        self.copies.get_or_create(&FallbackFetchLabels { network, result }).inc();
    }
}
