//! Every number a node tells Prometheus, put together from those of its parts.

pub mod certificate;
mod old_names;

use std::sync::Arc;

use prometheus_client::registry::Registry;

#[doc(hidden)]
pub use self::old_names::*;
#[doc(hidden)]
pub use crate::cache::fill::metrics::FillResult;
#[doc(hidden)]
pub use crate::cache::metrics::register_cache;
#[allow(deprecated)]
pub use crate::overload::Shed;
#[doc(hidden)]
pub use crate::overload::{ShedReason, ShedReasonLabel};
#[allow(deprecated)]
pub use crate::verify::metrics::Checked;
#[doc(hidden)]
pub use crate::verify::metrics::VerificationResultLabel;
use crate::{
    cache::{fill::metrics::FillMetrics, metrics::CacheMetrics, redis::metrics::RedisMetrics},
    edge::metrics::EdgeMetrics,
    event_log::metrics::EventMetrics,
    ipfs::metrics::IpfsMetrics,
    names::metrics::NameMetrics,
    origin::metrics::OriginMetrics,
    overload::LoadShedMetrics,
    peer::metrics::PeerMetrics,
    pins::metrics::PinMetrics,
    preload::PreloadMetrics,
    storage_health::StorageHealth,
    storage_nodes::metrics::ProofMetrics,
    verify::metrics::VerifyMetrics,
};

/// The metrics of one node, each part's own.
#[derive(Debug)]
pub struct Metrics {
    /// Viewers and responses.
    pub edge: Arc<EdgeMetrics>,
    /// Fills.
    pub fill: Arc<FillMetrics>,
    /// What is asked of origins.
    pub origin: Arc<OriginMetrics>,
    /// Checks of bytes against their id.
    pub verify: Arc<VerifyMetrics>,
    /// What is asked of IPFS gateways.
    pub ipfs: Arc<IpfsMetrics>,
    /// What lies in memory for long.
    pub cache: Arc<CacheMetrics>,
    /// What nodes ask each other and vouch for.
    pub peer: Arc<PeerMetrics>,
    /// What storage nodes give.
    pub proof: Arc<ProofMetrics>,
    /// The region's Redis.
    pub redis: Arc<RedisMetrics>,
    /// The events of the log.
    pub events: Arc<EventMetrics>,
    /// Names in vaults.
    pub names: Arc<NameMetrics>,
    /// What is pinned.
    pub pins: Arc<PinMetrics>,
    /// What is preloaded.
    pub preloads: Arc<PreloadMetrics>,
    /// The writes that are failing.
    pub(crate) storage: StorageHealth,
}

impl Metrics {
    /// Metrics and the registry that renders them, every line labelled with node and region.
    pub fn new(region: &str, node: &str) -> (Self, Registry) {
        let labels = [("region", region), ("node", node)]
            .map(|(key, value)| (key.into(), value.to_owned().into()));
        let mut registry = Registry::with_prefix_and_labels("wcdn", labels.into_iter());
        let to = &mut registry;
        let overload = LoadShedMetrics::default();
        let edge = Arc::new(EdgeMetrics::new(&overload, to));
        overload.register(to);
        let (origin, peer, proof) = (Arc::default(), Arc::default(), Arc::default());
        let metrics = Self {
            edge,
            fill: Arc::new(FillMetrics::new(&overload, &origin, &peer)),
            verify: Arc::new(VerifyMetrics::new(&proof)),
            origin,
            ipfs: Arc::default(),
            cache: Arc::default(),
            peer,
            proof,
            redis: Arc::default(),
            events: Arc::default(),
            names: Arc::default(),
            pins: Arc::default(),
            preloads: Arc::default(),
            storage: StorageHealth::default(),
        };
        metrics.fill.register(to);
        metrics.origin.register(to);
        metrics.verify.register(to);
        metrics.ipfs.register(to);
        metrics.cache.register(to);
        metrics.peer.register(to);
        metrics.proof.register(to);
        metrics.redis.register(to);
        metrics.events.register(to);
        metrics.names.register(to);
        metrics.pins.register(to);
        metrics.preloads.register(to);
        metrics.storage.register(to);
        (metrics, registry)
    }
}
