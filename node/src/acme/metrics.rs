//! What becomes of orders for a certificate.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

/// Orders for certificates.
#[derive(Debug, Clone)]
pub struct Orders {
    /// Those that brought one.
    pub issued: Counter,
    /// Those that did not.
    pub failed: Counter,
}

/// How an order ended.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Ended {
    result: &'static str,
}

impl Orders {
    /// None yet.
    pub fn register(to: &mut Registry) -> Self {
        let orders = Family::<Ended, Counter>::default();
        let of = |result| orders.get_or_create_owned(&Ended { result });
        let counters = Self { issued: of("issued"), failed: of("failed") };
        to.register("acme_orders", "ACME certificate orders, by result", orders);
        counters
    }
}
