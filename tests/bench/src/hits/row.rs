//! What is asked of every target, and what the edge should reach there.

use clap::ValueEnum;
use serde::Serialize;

use crate::target::{Door, Target};

/// One kind of hit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Row {
    #[value(name = "1k")]
    Hot1k,
    #[value(name = "10k")]
    Hot10k,
    #[value(name = "100k")]
    Hot100k,
    #[value(name = "1m")]
    Hot1m,
    #[value(name = "10m")]
    Hot10m,
    /// A conditional request that returns 304.
    #[value(name = "304")]
    NotModified,
    /// A 1 KiB range of a 10 MiB blob.
    Range,
    /// HTTP/2 without TLS.
    H2c,
    /// HTTP/1.1 over TLS 1.3.
    Tls,
}

/// The piece that is asked for, as a `Range` says it: the last byte is included.
pub(crate) const PIECE: (usize, usize) = (5_242_880, 5_243_903);

/// What is compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Measure {
    /// Processor time of a request beside HAProxy's: less is better.
    Cpu,
    /// Requests a second, beside those of the peer that is fastest.
    PerSecond,
    /// Requests for a second of processor time, beside the peer that is cheapest: where the edge waits
    /// for the client, requests a second tell how fast the client is.
    PerCpuSecond,
}

/// What the edge should reach.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Promise {
    pub(crate) measure: Measure,
    pub(crate) bound: f64,
}

impl Row {
    pub(crate) const ALL: [Self; 9] = [
        Self::Hot1k,
        Self::Hot10k,
        Self::Hot100k,
        Self::Hot1m,
        Self::Hot10m,
        Self::NotModified,
        Self::Range,
        Self::H2c,
        Self::Tls,
    ];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Hot1k => "1 KiB",
            Self::Hot10k => "10 KiB",
            Self::Hot100k => "100 KiB",
            Self::Hot1m => "1 MiB",
            Self::Hot10m => "10 MiB",
            Self::NotModified => "304 Not Modified",
            Self::Range => "1 KiB of 10 MiB",
            Self::H2c => "10 KiB, HTTP/2",
            Self::Tls => "10 KiB, TLS 1.3",
        }
    }

    /// Bytes of the body that it is about.
    pub(crate) const fn size(self) -> usize {
        match self {
            Self::Hot1k => 1 << 10,
            Self::Hot10k | Self::NotModified | Self::H2c | Self::Tls => 10 << 10,
            Self::Hot100k => 100 << 10,
            Self::Hot1m => 1 << 20,
            Self::Hot10m | Self::Range => 10 << 20,
        }
    }

    pub(crate) const fn door(self) -> Door {
        match self {
            Self::H2c => Door::Http2,
            Self::Tls => Door::Tls,
            _ => Door::Plain,
        }
    }

    pub(crate) const fn promise(self) -> Promise {
        let (measure, bound) = match self {
            Self::Hot1k | Self::Hot10k => (Measure::Cpu, 0.95),
            Self::Hot100k | Self::Hot1m | Self::H2c | Self::Tls => (Measure::PerSecond, 1.0),
            Self::Hot10m => (Measure::PerSecond, 0.95),
            Self::NotModified => (Measure::PerSecond, 1.2),
            Self::Range => (Measure::PerSecond, 1.5),
        };
        Promise { measure, bound }
    }

    /// Why a target cannot be asked this, if that is known before it is tried.
    pub(crate) const fn impossible_for(self, target: Target) -> Option<&'static str> {
        match (self, target) {
            (Self::NotModified, Target::Haproxy | Target::Haproxy64k) => {
                Some("its 304 response includes the Content-Length of the body, which stalls wrk")
            }
            (Self::Tls, Target::Varnish) => Some("it has no built-in TLS"),
            (Self::NotModified | Self::Range | Self::H2c | Self::Tls, Target::Ceiling) => {
                Some("it only serves complete bodies over plain HTTP/1.1")
            }
            _ => None,
        }
    }
}

impl Promise {
    /// Whether a peer sets the mark.
    pub(crate) const fn is_about(self, peer: Target) -> bool {
        match self.measure {
            Measure::Cpu => matches!(peer, Target::Haproxy | Target::Haproxy64k),
            Measure::PerSecond | Measure::PerCpuSecond => peer.is_peer(),
        }
    }

    pub(crate) fn is_met_by(self, ratio: f64) -> bool {
        match self.measure {
            Measure::Cpu => ratio <= self.bound,
            Measure::PerSecond | Measure::PerCpuSecond => ratio >= self.bound,
        }
    }

    /// A ratio, or the bound, such that more is better.
    pub(crate) fn advantage(self, ratio: f64) -> f64 {
        match self.measure {
            Measure::Cpu => 1.0 / ratio,
            Measure::PerSecond | Measure::PerCpuSecond => ratio,
        }
    }

    /// What the ratio is of.
    pub(crate) const fn of(self) -> &'static str {
        match self.measure {
            Measure::Cpu => "CPU-ms per 1000 requests, vs. HAProxy",
            Measure::PerSecond => "requests per second, vs. the fastest cache",
            Measure::PerCpuSecond => "requests per CPU-second, vs. the most efficient cache",
        }
    }

    /// The target in a few letters.
    pub(crate) fn bound(self) -> String {
        match self.measure {
            Measure::Cpu => format!("≤ {:.2}x", self.bound),
            Measure::PerSecond | Measure::PerCpuSecond => format!("≥ {:.2}x", self.bound),
        }
    }
}
