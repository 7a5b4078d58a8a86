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
    registry.register_collector(Box::new(Expiry(certificates.clone())));
}

#[derive(Debug)]
struct Expiry(Certificates);

impl Collector for Expiry {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let Some(validity) = self.0.validity() else { return Ok(()) };
        let seconds = validity.not_after.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let gauge = ConstGauge::new(i64::try_from(seconds).unwrap_or(i64::MAX));
        let (name, help) = (
            "certificate_expires_timestamp_seconds",
            "Expiry time of the TLS certificate served to viewers, as a Unix timestamp",
        );
        gauge.encode(encoder.encode_descriptor(name, help, None, MetricType::Gauge)?)
    }
}
