//! Prometheus metrics of the full node pool.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};
use wcdn_walrus::sites::SuiError;

#[derive(Debug, Default)]
pub(super) struct PoolMetrics {
    calls: Family<CallLabels, Counter>,
    healthy_nodes: Gauge,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct CallLabels {
    outcome: &'static str,
}

impl PoolMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        let help =
            "Sui full node calls for Walrus Sites, by outcome; throttled calls were not sent";
        registry.register("sui_calls", help, self.calls.clone());
        let help = "Healthy Sui full nodes for Walrus Sites";
        registry.register("sui_healthy_nodes", help, self.healthy_nodes.clone());
    }

    pub(super) fn count_response(&self, error: Option<&SuiError>) {
        self.count_call(match error {
            None => "ok",
            Some(SuiError::RateLimited) => "rate_limited",
            Some(SuiError::Unimplemented) => "unimplemented",
            Some(SuiError::InvalidRequest(_)) => "invalid_request",
            Some(SuiError::Unavailable(_)) => "unavailable",
            Some(SuiError::Malformed(_)) => "malformed",
        });
    }

    pub(super) fn count_call(&self, outcome: &'static str) {
        self.calls.get_or_create(&CallLabels { outcome }).inc();
    }

    pub(super) fn set_healthy(&self, count: usize) {
        self.healthy_nodes.set(i64::try_from(count).unwrap_or(i64::MAX));
    }
}
