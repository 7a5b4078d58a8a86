//! The control plane's view of the edges, built from their reports.
//!
//! - `sessions`: open sessions, and requests sent over them
//! - `gossip`: immediate delivery of frames, and their acknowledgements
//! - `tracker`: the log position of each node, and receipts
//! - `pins`: which nodes hold pinned content
//! - `preloads`: assignment of preloads to nodes
//! - `verification`: blob verification counters
//! - `rollback`: detection of edges that are ahead of the log

pub(crate) mod gossip;
pub(crate) mod pins;
pub(crate) mod preloads;
pub(crate) mod rollback;
pub(crate) mod sessions;
pub(crate) mod tracker;
pub(crate) mod verification;

use std::sync::Arc;

use parking_lot::Mutex;
use wcdn_gossip::frame::IssuerKeys;
use wcdn_proto::{MAX_PINS, Position};

use self::{
    gossip::Gossip, pins::Pins, preloads::Preloads, rollback::RollbackCheck, sessions::Sessions,
    tracker::Tracker, verification::Verification,
};
use crate::model::node::NodeRegistration;

/// State of all edges in the cluster.
#[derive(Debug)]
pub(crate) struct Nodes {
    /// Locked briefly, and never across an await.
    pub(crate) tracker: Arc<Mutex<Tracker>>,
    /// The same locking rule applies to `pins` and `preloads`.
    pub(crate) pins: Mutex<Pins>,
    pub(crate) preloads: Mutex<Preloads>,
    pub(crate) sessions: Sessions,
    pub(crate) verification: Verification,
    pub(crate) rollback: RollbackCheck,
    /// `None` if there is no cluster key or no socket.
    pub(crate) gossip: Option<Gossip>,
}

impl Nodes {
    /// Creates the state for up to `max_sessions` concurrent sessions. `issuers` holds the keys of this cluster's
    /// control planes.
    pub(crate) fn new(
        tracker: Arc<Mutex<Tracker>>,
        gossip: Option<Gossip>,
        issuers: IssuerKeys,
        max_sessions: usize,
    ) -> Self {
        Self {
            tracker,
            // Nodes report all existing pins, even if the configured limit is now lower.
            pins: Mutex::new(Pins::new(MAX_PINS)),
            preloads: Mutex::default(),
            sessions: Sessions::new(max_sessions),
            verification: Verification::default(),
            rollback: RollbackCheck::new(issuers),
            gossip,
        }
    }

    /// Passes a position reported over a session to gossip, so that those frames are not resent.
    pub(crate) fn record_applied(&self, registration: &NodeRegistration, applied: Position) {
        if let Some(gossip) = &self.gossip {
            gossip.heard(registration, applied);
        }
    }
}
