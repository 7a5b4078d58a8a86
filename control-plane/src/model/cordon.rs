//! Cordons, which take nodes out of traffic, and their causes.

use wcdn_proto::{NodeId, pb::edge::v1 as edge};

/// A record that a node must not receive viewer traffic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Cordon {
    pub(crate) node: NodeId,
    pub(crate) cause: Cause,
    /// Human-readable reason.
    pub(crate) reason: String,
    /// Name of the API key or internal component that set the cordon.
    pub(crate) by: String,
    /// Unix time in milliseconds.
    pub(crate) since_ms: u64,
}

/// The cause of a cordon. A manual cordon is only lifted manually.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    /// An operator requested it.
    Hand,
    /// The node's cache is still empty.
    Cold,
    /// The node returns errors while others in its region do not.
    Erring,
}

impl Cause {
    /// Returns the value stored in the database.
    pub(crate) fn stored(self) -> i64 {
        match self {
            Self::Hand => 1,
            Self::Cold => 2,
            Self::Erring => 3,
        }
    }

    /// Parses a value returned by [`stored`](Self::stored).
    pub(crate) fn read(stored: i64) -> Option<Self> {
        [Self::Hand, Self::Cold, Self::Erring].into_iter().find(|cause| cause.stored() == stored)
    }
}

impl Cordon {
    /// Converts to the message for the node. Automatic cordons carry a TTL, so they expire without a control plane.
    pub(crate) fn to_wire(&self) -> edge::Cordon {
        let for_ms = match self.cause {
            Cause::Hand => 0,
            Cause::Cold => 90_000,
            Cause::Erring => 2 * 3_600_000,
        };
        edge::Cordon { cordoned: true, reason: self.reason.clone(), for_ms }
    }
}
