//! The results that open the benchmark page. The list is fixed, so that a run cannot hide a loss.

use serde::{Deserialize, Serialize};

/// A result that users choose a CDN by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum KeyResult {
    TrafficCpu,
    TrafficLatency,
    FullHandshake,
    SmallHit,
    LargeTlsHit,
    LargePlainHit,
    Misses,
    ColdFirstByte,
    ColdDownload,
    TusUpload,
    S3Put,
    Purge,
}

/// The meaning of a result's number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Comparison {
    /// WCDN's time divided by the peer's. Lower is better.
    Time,
    /// WCDN's rate divided by the peer's. Higher is better.
    Rate,
    /// An absolute value, without a peer.
    Absolute,
}

impl KeyResult {
    /// Every result, in page order.
    pub(crate) const ALL: [Self; 12] = [
        Self::TrafficCpu,
        Self::TrafficLatency,
        Self::FullHandshake,
        Self::SmallHit,
        Self::LargeTlsHit,
        Self::LargePlainHit,
        Self::Misses,
        Self::ColdFirstByte,
        Self::ColdDownload,
        Self::TusUpload,
        Self::S3Put,
        Self::Purge,
    ];

    /// Returns the label, which is written to Markdown and SVG without escaping.
    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::TrafficCpu => "Browser traffic: CPU per request",
            Self::TrafficLatency => "Browser traffic: p99 at half load",
            Self::FullHandshake => "Full TLS handshake: CPU",
            Self::SmallHit => "10 KiB hit, HTTP/2 over TLS: CPU",
            Self::LargeTlsHit => "10 MiB hit over TLS: CPU",
            Self::LargePlainHit => "10 MiB hit without TLS: CPU",
            Self::Misses => "Unverified 10 KiB misses per CPU-second",
            Self::ColdFirstByte => "Uncached 1 MiB file: first byte",
            Self::ColdDownload => "Uncached 200 MiB file: download time",
            Self::TusUpload => "tus throughput, both servers syncing",
            Self::S3Put => "10 KiB S3 PUTs per second",
            Self::Purge => "Purge of 1,000 simulated edges: receipt p99",
        }
    }

    pub(crate) const fn comparison(self) -> Comparison {
        match self {
            Self::TrafficCpu
            | Self::TrafficLatency
            | Self::FullHandshake
            | Self::SmallHit
            | Self::LargeTlsHit
            | Self::LargePlainHit
            | Self::ColdFirstByte
            | Self::ColdDownload => Comparison::Time,
            Self::Misses | Self::TusUpload | Self::S3Put => Comparison::Rate,
            Self::Purge => Comparison::Absolute,
        }
    }
}
