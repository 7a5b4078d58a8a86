//! The control plane's view of the edges: sessions, gossip, receipts, pins, preloads and self-healing.

pub mod gossip;
pub mod healing;
pub mod lineage;
pub mod ops;
mod pins;
mod preloads;
pub mod regions;
mod rollback;
pub mod sessions;
pub mod tracker;
mod verification;

use std::sync::Arc;

use http::HeaderValue;
use parking_lot::Mutex;
use wcdn_gossip::frame::IssuerKeys;
use wcdn_proto::{MAX_PINS, Position, billing::internal_read_token};
use wcdn_store::fleet::model::NodeRegistration;

use self::{
    gossip::Gossip, lineage::LineageCheck, pins::Pins, preloads::Preloads, rollback::RollbackCheck,
    sessions::Sessions, tracker::Tracker, verification::VerificationCounters,
};

/// State of all edges in the cluster.
#[derive(Debug)]
pub struct Nodes {
    /// Marks this control plane's reads from edges, so that no tenant is billed for them.
    pub(crate) internal_read_token: HeaderValue,
    /// Locked briefly, and never across an await.
    pub tracker: Arc<Mutex<Tracker>>,
    /// The same locking rule applies to `pins` and `preloads`.
    pub pins: Mutex<Pins>,
    pub preloads: Mutex<Preloads>,
    pub sessions: Sessions,
    pub verification: VerificationCounters,
    pub rollback: RollbackCheck,
    pub lineage: LineageCheck,
    /// `None` if there is no cluster key or no socket.
    pub gossip: Option<Gossip>,
}

impl Nodes {
    /// Creates the state for up to `max_sessions` concurrent sessions. `issuers` holds the keys of this cluster's
    /// control planes.
    pub fn new(
        tracker: Arc<Mutex<Tracker>>,
        gossip: Option<Gossip>,
        issuers: IssuerKeys,
        max_sessions: usize,
        pepper: &[u8; 32],
    ) -> Self {
        let token = internal_read_token(pepper).to_hex();
        let mut token = HeaderValue::from_str(&token).expect("hex digits are valid in a header");
        token.set_sensitive(true);
        Self {
            internal_read_token: token,
            tracker,
            // Nodes report all existing pins, even if the configured limit is now lower.
            pins: Mutex::new(Pins::new(MAX_PINS)),
            preloads: Mutex::default(),
            sessions: Sessions::new(max_sessions),
            verification: VerificationCounters::default(),
            rollback: RollbackCheck::new(issuers),
            lineage: LineageCheck::new(pepper),
            gossip,
        }
    }

    /// Passes a position reported over a session to gossip, so that those frames are not resent.
    pub fn record_applied(&self, registration: &NodeRegistration, applied: Position) {
        if let Some(gossip) = &self.gossip {
            gossip.heard(registration, applied);
        }
    }
}
