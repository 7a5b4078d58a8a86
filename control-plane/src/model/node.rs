//! Edges that have registered.

use std::time::Duration;

use wcdn_proto::{NodeId, Position, Region};

/// Who a node says it is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Registered {
    pub(crate) node: NodeId,
    pub(crate) region: Region,
    /// Of this start of it: larger is newer.
    pub(crate) incarnation: u64,
    /// Of its program.
    pub(crate) version: String,
    /// Where viewers reach it.
    pub(crate) edge_url: String,
    /// Whether it stops serving when it cannot confirm the head.
    pub(crate) strict: bool,
    /// How long the head counts as confirmed there; zero if it has not said.
    pub(crate) lease: Duration,
}

/// A node of an earlier run of the control plane.
#[derive(Debug)]
pub(crate) struct Known {
    pub(crate) who: Registered,
    pub(crate) applied: Position,
    /// Since when it is lost, if it is.
    pub(crate) lost_ago: Option<Duration>,
    /// Set if it left on purpose; `lost_ago` then says when.
    pub(crate) departure: Option<Departure>,
}

/// How a node left on purpose. Receipts do not wait for it until it returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Departure {
    /// It finished draining. Its region still counts for alerts, so that stopping a whole region is noticed.
    Stopped,
    /// An operator removed it.
    Forgotten,
}

impl Registered {
    /// A node that confirms, and has not said yet who it is besides.
    pub(crate) fn unnamed(node: NodeId, region: Region, strict: bool, lease: Duration) -> Self {
        let (version, edge_url) = (String::new(), String::new());
        Self { node, region, incarnation: 0, version, edge_url, strict, lease }
    }
}
