//! Cordons, which take nodes out of traffic, and their causes.

use wcdn_proto::{NodeId, pb::edge::v1 as edge};

/// A record that a node must not receive viewer traffic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cordon {
    pub node: NodeId,
    pub cause: Cause,
    /// Human-readable reason.
    pub reason: String,
    /// Name of the API key or internal component that set the cordon.
    pub created_by: String,
    /// Unix time in milliseconds.
    pub since_ms: u64,
}

/// The cause of a cordon. A manual cordon is only lifted manually.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// An operator requested it.
    Manual,
    /// The node's cache is still empty.
    ColdCache,
    /// The node returns errors while others in its region do not.
    Errors,
}

impl Cause {
    /// Returns the value stored in the database.
    pub fn stored(self) -> i64 {
        match self {
            Self::Manual => 1,
            Self::ColdCache => 2,
            Self::Errors => 3,
        }
    }

    /// Parses a value returned by [`stored`](Self::stored).
    pub fn read(stored: i64) -> Option<Self> {
        [Self::Manual, Self::ColdCache, Self::Errors]
            .into_iter()
            .find(|cause| cause.stored() == stored)
    }
}

impl Cordon {
    /// Converts to the message for the node. Automatic cordons carry a TTL, so they expire without a control plane.
    pub fn to_wire(&self) -> edge::Cordon {
        let for_ms = match self.cause {
            Cause::Manual => 0,
            Cause::ColdCache => 90_000,
            Cause::Errors => 2 * 3_600_000,
        };
        edge::Cordon { cordoned: true, reason: self.reason.clone(), for_ms }
    }
}
