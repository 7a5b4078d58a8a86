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
    /// 10 KiB over HTTP/2 and TLS 1.3.
    #[value(name = "h2-10k")]
    H2Tls10k,
    /// 100 KiB over HTTP/2 and TLS 1.3.
    #[value(name = "h2-100k")]
    H2Tls100k,
    /// 1 MiB over HTTP/1.1 and TLS 1.3.
    #[value(name = "tls-1m")]
    Tls1m,
    /// 10 MiB over HTTP/1.1 and TLS 1.3.
    #[value(name = "tls-10m")]
    Tls10m,
}

/// The piece that is asked for, as a `Range` says it: the last byte is included.
pub(crate) const PIECE: (usize, usize) = (5_242_880, 5_243_903);

impl Row {
    /// The workloads that run unless others are selected.
    pub(crate) const DEFAULT: [Self; 4] =
        [Self::Hot1k, Self::H2Tls10k, Self::H2Tls100k, Self::Tls10m];

    pub(crate) const ALL: [Self; 13] = [
        Self::Hot1k,
        Self::Hot10k,
        Self::Hot100k,
        Self::Hot1m,
        Self::Hot10m,
        Self::NotModified,
        Self::Range,
        Self::H2c,
        Self::Tls,
        Self::H2Tls10k,
        Self::H2Tls100k,
        Self::Tls1m,
        Self::Tls10m,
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
            Self::H2c => "10 KiB, HTTP/2 without TLS",
            Self::Tls => "10 KiB, HTTP/1.1 over TLS",
            Self::H2Tls10k => "10 KiB, HTTP/2 over TLS",
            Self::H2Tls100k => "100 KiB, HTTP/2 over TLS",
            Self::Tls1m => "1 MiB, HTTP/1.1 over TLS",
            Self::Tls10m => "10 MiB, HTTP/1.1 over TLS",
        }
    }

    /// Bytes of the body that it is about.
    pub(crate) const fn size(self) -> usize {
        match self {
            Self::Hot1k => 1 << 10,
            Self::Hot10k | Self::NotModified | Self::H2c | Self::Tls | Self::H2Tls10k => 10 << 10,
            Self::Hot100k | Self::H2Tls100k => 100 << 10,
            Self::Hot1m | Self::Tls1m => 1 << 20,
            Self::Hot10m | Self::Tls10m | Self::Range => 10 << 20,
        }
    }

    pub(crate) const fn door(self) -> Door {
        match self {
            Self::H2c => Door::Http2,
            Self::Tls | Self::Tls1m | Self::Tls10m => Door::Tls,
            Self::H2Tls10k | Self::H2Tls100k => Door::Http2Tls,
            _ => Door::Plain,
        }
    }

    /// Returns the target: the edge's CPU time per hit, relative to the best peer.
    pub(crate) const fn max_ratio(self) -> Option<f64> {
        match self {
            Self::Hot1k | Self::Hot10k => Some(0.7),
            Self::Hot100k | Self::Hot1m => Some(0.95),
            Self::H2Tls10k => Some(0.75),
            Self::Tls1m | Self::Tls10m => Some(0.8),
            Self::H2Tls100k => Some(0.85),
            Self::H2c | Self::Tls => Some(1.0),
            Self::NotModified => Some(1.0 / 1.2),
            Self::Range => Some(1.0 / 1.5),
            // nginx uses `sendfile`, whose cost loopback charges to the reader.
            Self::Hot10m => None,
        }
    }

    /// Returns whether each response takes many writes, so that a round ends with much data in incomplete responses.
    pub(crate) const fn is_large(self) -> bool {
        matches!(self, Self::Hot1m | Self::Hot10m | Self::Tls1m | Self::Tls10m)
    }

    /// Returns the length of a round, as a multiple of `--seconds`.
    pub(crate) const fn time_factor(self) -> u32 {
        match self {
            // Data that is still in socket buffers when a round ends was encrypted, but is not counted.
            Self::Tls10m => 6,
            // Large bodies yield few responses, and wrk's TLS handshakes must stay a small part of the total.
            Self::Hot1m | Self::Hot10m | Self::Tls1m | Self::Tls => 2,
            _ => 1,
        }
    }

    /// Why a target cannot be asked this, if that is known before it is tried.
    pub(crate) const fn impossible_for(self, target: Target) -> Option<&'static str> {
        match (self, target) {
            (Self::NotModified, Target::Haproxy | Target::Haproxy64k) => {
                Some("its 304 response includes the Content-Length of the body, which stalls wrk")
            }
            (_, Target::Varnish) if matches!(self.door(), Door::Tls | Door::Http2Tls) => {
                Some("it has no built-in TLS")
            }
            (
                Self::NotModified
                | Self::Range
                | Self::H2c
                | Self::Tls
                | Self::Tls1m
                | Self::Tls10m
                | Self::H2Tls10k
                | Self::H2Tls100k,
                Target::Ceiling,
            ) => Some("it only serves complete bodies over plain HTTP/1.1"),
            _ => None,
        }
    }
}
