//! The certificate that viewers are shown.

use std::time::UNIX_EPOCH;

#[doc(hidden)]
pub use crate::acme::metrics::OrderMetrics;
#[allow(deprecated)]
pub use crate::acme::metrics::Orders;
use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric},
    metrics::{MetricType, gauge::ConstGauge},
    registry::Registry,
};
use wcdn_daemon::tls::Certificates;

/// A gauge read from the certificate at each scrape; there is none while there is no certificate.
pub fn register_certificate(registry: &mut Registry, certificates: &Certificates) {
    register_earliest_expiry(registry, vec![certificates.clone()]);
}

/// Registers the same gauge for whichever of several certificates expires first.
pub(crate) fn register_earliest_expiry(registry: &mut Registry, certificates: Vec<Certificates>) {
    registry.register_collector(Box::new(Expiry(certificates)));
}

#[derive(Debug)]
struct Expiry(Vec<Certificates>);

impl Collector for Expiry {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let expiries = self.0.iter().filter_map(|it| Some(it.validity()?.not_after));
        let Some(earliest) = expiries.min() else { return Ok(()) };
        let seconds = earliest.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let gauge = ConstGauge::new(i64::try_from(seconds).unwrap_or(i64::MAX));
        let (name, help) = (
            "certificate_expires_timestamp_seconds",
            "Expiry time of the TLS certificate served to viewers, as a Unix timestamp",
        );
        gauge.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)
    }
}
