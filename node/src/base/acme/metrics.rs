//! Metrics for ACME certificate orders.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

/// Counters of certificate orders, by result.
#[derive(Debug, Clone)]
pub struct OrderMetrics {
    /// Orders that produced a certificate.
    pub issued: Counter,
    /// Orders that failed.
    pub failed: Counter,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `OrderMetrics`")]
pub type Orders = OrderMetrics;

/// Metric label for the result of an order.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OrderResultLabel {
    result: &'static str,
}

impl OrderMetrics {
    /// Creates the counters and registers them.
    pub fn register(registry: &mut Registry) -> Self {
        let orders = Family::<OrderResultLabel, Counter>::default();
        let counter = |result| orders.get_or_create_owned(&OrderResultLabel { result });
        let counters = Self { issued: counter("issued"), failed: counter("failed") };
        registry.register("acme_orders", "ACME certificate orders, by result", orders);
        counters
    }
}
