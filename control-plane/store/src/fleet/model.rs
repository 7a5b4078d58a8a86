//! Edges that have registered.

use std::time::Duration;

use wcdn_proto::{NodeId, Position, Region};

/// The identity that a node reports when it registers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeRegistration {
    pub node: NodeId,
    pub region: Region,
    /// Identifies this start of the node; larger is newer.
    pub incarnation: u64,
    /// The node's software version.
    pub version: String,
    /// The URL at which viewers reach the node.
    pub edge_url: String,
    /// Whether it stops serving when it cannot confirm the head.
    pub strict: bool,
    /// How long the node treats a confirmed head as current; zero if not reported.
    pub lease: Duration,
    /// Whether it accepts signed URLs that name their API key.
    pub checks_signers: bool,
}

/// A node's record, persisted by an earlier run of the control plane.
#[derive(Debug)]
pub struct PersistedNode {
    pub registration: NodeRegistration,
    pub applied: Position,
    /// Time since the node was lost, if it is lost.
    pub lost_ago: Option<Duration>,
    /// Set if it left on purpose; `lost_ago` then says when.
    pub departure: Option<NodeDepartureKind>,
}

/// How a node left on purpose. Receipts do not wait for it until it returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeDepartureKind {
    /// It finished draining. Its region still counts for alerts, so that stopping a whole region is noticed.
    Stopped,
    /// An operator removed it.
    Forgotten,
}

impl NodeRegistration {
    /// Creates a partial identity for a node that confirms the head before it has registered.
    pub fn unnamed(node: NodeId, region: Region, strict: bool, lease: Duration) -> Self {
        let (version, edge_url) = (String::new(), String::new());
        Self {
            node,
            region,
            incarnation: 0,
            version,
            edge_url,
            strict,
            lease,
            checks_signers: false,
        }
    }
}
