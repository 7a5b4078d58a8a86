//! Load shedding: the reasons for rejecting work, and their counters.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

/// Metric label for rejected work.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct ShedReasonLabel {
    /// The limit that was reached.
    pub reason: &'static str,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `ShedReasonLabel`")]
pub type Shed = ShedReasonLabel;

/// The limit that caused work to be rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShedReason {
    /// Total connections.
    Connections,
    /// Connections per client.
    ClientConnections,
    /// Concurrent HTTP/2 requests per client.
    ClientStreams,
    /// Request rate per client.
    ClientRequests,
    /// Request rate per API key.
    KeyRequests,
    /// Rate of cache misses per client.
    ClientMisses,
    /// Concurrent fills per client.
    ClientFills,
    /// Total rate of cache misses.
    Misses,
    /// An HTTP/2 frame flood.
    Flood,
    /// Memory for a fill.
    Memory,
    /// Total concurrent fills.
    Fills,
    /// Verification capacity, in strict mode.
    Verify,
}

impl ShedReason {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Connections => "connections",
            Self::ClientConnections => "connections_per_client",
            Self::ClientStreams => "streams_per_client",
            Self::ClientRequests => "requests_per_client",
            Self::KeyRequests => "requests_per_key",
            Self::ClientMisses => "misses_per_client",
            Self::ClientFills => "fills_per_client",
            Self::Misses => "misses",
            Self::Flood => "flood",
            Self::Memory => "memory",
            Self::Fills => "fills",
            Self::Verify => "verify",
        }
    }
}

/// Counters of rejected work, shared between clones.
#[derive(Debug, Clone, Default)]
pub struct LoadShedMetrics {
    shed: Family<ShedReasonLabel, Counter>,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `LoadShedMetrics`")]
pub type Overload = LoadShedMetrics;

impl LoadShedMetrics {
    /// Counts one rejection.
    pub fn shed(&self, reason: ShedReason) {
        self.shed.get_or_create(&ShedReasonLabel { reason: reason.as_str() }).inc();
    }

    /// Registers the counters.
    pub fn register(&self, registry: &mut Registry) {
        registry.register("shed", "Connections, requests and cache fills rejected by load shedding or rate limits, by reason", self.shed.clone());
    }
}
