//! Cordons, which take nodes out of traffic, and their causes.

use wcdn_proto::{NodeId, pb::edge::v1 as edge};

/// A record that a node must not receive viewer traffic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cordon {
    pub node: NodeId,
    pub cause: CordonCause,
    /// Human-readable reason.
    pub reason: String,
    /// Name of the API key or internal component that set the cordon.
    pub created_by: String,
    /// Unix time in milliseconds.
    pub since_ms: u64,
}

/// The cause of a cordon. A manual cordon is only lifted manually.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CordonCause {
    /// An operator requested it.
    Manual,
    /// The node's cache is still empty.
    ColdCache,
    /// The node returns errors while others in its region do not.
    Errors,
}

impl CordonCause {
    /// Returns the value stored in the database.
    pub const fn to_db_value(self) -> i64 {
        match self {
            Self::Manual => 1,
            Self::ColdCache => 2,
            Self::Errors => 3,
        }
    }

    /// Parses a value returned by [`to_db_value`](Self::to_db_value).
    pub fn from_db_value(stored: i64) -> Option<Self> {
        [Self::Manual, Self::ColdCache, Self::Errors]
            .into_iter()
            .find(|cause| cause.to_db_value() == stored)
    }
}

impl Cordon {
    /// Converts to the message for the node. Automatic cordons carry a TTL, so they expire without a control plane.
    pub fn to_wire(&self) -> edge::Cordon {
        let for_ms = match self.cause {
            CordonCause::Manual => 0,
            CordonCause::ColdCache => 90_000,
            CordonCause::Errors => 2 * 3_600_000,
        };
        edge::Cordon { cordoned: true, reason: self.reason.clone(), for_ms }
    }
}
