//! The results that open the benchmark page. The list is fixed, so that a run cannot hide a loss.

use serde::{Deserialize, Serialize};

/// A result that users choose a CDN by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum KeyResult {
    PaintAgainstNginx,
    PaintAgainstTunedNginx,
    LossyDownload,
    UrgentResponse,
    RoundTrips,
    TrafficCpu,
    FullHandshake,
    SmallHit,
    LargeTlsHit,
    ColdFirstByte,
    ColdDownload,
    Purge,
    SiteLoad,
}

impl KeyResult {
    /// Every result, in page order. The viewer's come first.
    pub(crate) const ALL: [Self; 13] = [
        Self::PaintAgainstNginx,
        Self::PaintAgainstTunedNginx,
        Self::LossyDownload,
        Self::UrgentResponse,
        Self::RoundTrips,
        Self::TrafficCpu,
        Self::FullHandshake,
        Self::SmallHit,
        Self::LargeTlsHit,
        Self::ColdFirstByte,
        Self::ColdDownload,
        Self::Purge,
        Self::SiteLoad,
    ];

    /// Returns the label, which is written to Markdown and SVG without escaping.
    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::PaintAgainstNginx => "Mobile page: LCP, against default nginx",
            Self::PaintAgainstTunedNginx => "Mobile page: LCP, against tuned nginx",
            Self::LossyDownload => "3 MB with 1% loss: download time",
            Self::UrgentResponse => "Urgent response behind six downloads",
            Self::RoundTrips => "New connection: round trips to the first byte",
            Self::TrafficCpu => "Browser traffic: CPU per request",
            Self::FullHandshake => "Full TLS handshake: CPU",
            Self::SmallHit => "10 KiB hit, HTTP/2 over TLS: CPU",
            Self::LargeTlsHit => "10 MiB hit over TLS: CPU",
            Self::ColdFirstByte => "Uncached 1 MiB file: first byte",
            Self::ColdDownload => "Uncached 200 MiB file: download time",
            Self::Purge => "Purge of 100 edges in three regions: receipt p99",
            Self::SiteLoad => "New edge: time to load 10,000 sites",
        }
    }

    /// Returns whether the number is WCDN's time divided by a peer's.
    pub(crate) const fn is_ratio(self) -> bool {
        !matches!(self, Self::LossyDownload | Self::RoundTrips | Self::Purge | Self::SiteLoad)
    }
}
