//! Work refused for lack of room: what there was no room for, and how often.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

/// Work that was refused.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Shed {
    /// What there was no room for.
    pub reason: &'static str,
}

/// What there was no room for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShedReason {
    /// One more connection.
    Connections,
    /// One more connection of a client.
    ClientConnections,
    /// One more HTTP/2 request of a client.
    ClientStreams,
    /// One more request of a client.
    ClientRequests,
    /// One more request with an API key.
    KeyRequests,
    /// One more fill begun by a client.
    ClientMisses,
    /// One more fill of a client at once.
    ClientFills,
    /// One more fill begun by anybody.
    Misses,
    /// Frames of an HTTP/2 connection that cost more than they bring.
    Flood,
    /// The bytes of a fill.
    Memory,
    /// One more fill.
    Fills,
    /// One more check, in strict mode.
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

/// Counts work refused. Clones share the counts.
#[derive(Debug, Clone, Default)]
pub struct Overload {
    shed: Family<Shed, Counter>,
}

impl Overload {
    /// Counts work refused.
    pub fn shed(&self, reason: ShedReason) {
        self.shed.get_or_create(&Shed { reason: reason.as_str() }).inc();
    }

    /// Registers the counts.
    pub fn register(&self, to: &mut Registry) {
        to.register("shed", "Connections, requests and cache fills rejected by load shedding or rate limits, by reason", self.shed.clone());
    }
}
