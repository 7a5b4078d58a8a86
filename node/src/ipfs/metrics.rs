//! What is asked of IPFS gateways, and what each network gives where the other does not.

use std::sync::Arc;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

use crate::origin::metrics::OriginMetrics;

/// The numbers of content of IPFS.
#[derive(Debug, Default)]
pub struct IpfsMetrics {
    /// Requests to gateways, lies among them.
    pub gateways: Arc<OriginMetrics>,
    /// Blocks that were what their CIDs say.
    pub blocks: Counter,
    /// Their bytes.
    pub bytes: Counter,
    /// What was looked for in the other network.
    pub copies: Family<Copied, Counter>,
}

/// One look for a copy.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Copied {
    /// The network that it was looked for in: `ipfs` or `walrus`.
    pub network: &'static str,
    /// `served` or `failed`.
    pub result: &'static str,
}

impl IpfsMetrics {
    /// Registers all of them.
    pub fn register(&self, to: &mut Registry) {
        let requests = self.gateways.requests.clone();
        to.register("ipfs_requests", "Requests to IPFS gateways, by outcome", requests);
        to.register(
            "ipfs_blocks",
            "Verified blocks received from IPFS gateways",
            self.blocks.clone(),
        );
        to.register(
            "ipfs_bytes",
            "Bytes of verified blocks received from IPFS gateways",
            self.bytes.clone(),
        );
        to.register(
            "copies",
            "Fallback fetches from IPFS or Walrus after the other network failed, by fallback network and result",
            self.copies.clone(),
        );
    }

    /// Counts a block that was verified.
    pub(super) fn proved(&self, bytes: usize) {
        self.blocks.inc();
        self.bytes.inc_by(bytes as u64);
    }

    /// Counts a look for a copy.
    pub(crate) fn copied(&self, network: &'static str, result: &'static str) {
        self.copies.get_or_create(&Copied { network, result }).inc();
    }
}
