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
pub(crate) mod urls;
mod verification;

use std::sync::Arc;

use http::HeaderValue;
use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_config::Config;
use wcdn_gossip::frame::IssuerKeys;
use wcdn_proto::{MAX_PINS, Position, Region, billing::internal_read_token};
use wcdn_store::fleet::model::NodeRegistration;
use wcdn_walrus::BaseUrl;

use self::{
    gossip::Gossip, lineage::LineageCheck, pins::Pins, preloads::Preloads, rollback::RollbackCheck,
    sessions::Sessions, tracker::Tracker, verification::VerificationCounters,
};

/// State of all edges in the cluster.
#[derive(Debug)]
pub struct Nodes {
    /// The URL at which viewers reach any region: `cdn.public_url`.
    pub(crate) public_url: Option<BaseUrl>,
    /// The region in which this control plane runs.
    pub(crate) local_region: Region,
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
        config: &Config,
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
            public_url: config.cdn.public_url.clone(),
            local_region: config.gossip.region.clone(),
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

    /// Returns `cdn.public_url`, or an empty string if it is not set.
    pub(crate) fn public_url_text(&self) -> String {
        self.public_url.as_ref().map(BaseUrl::to_string).unwrap_or_default()
    }

    /// Returns every base URL at which viewers reach an edge, starting with the public URL.
    pub(crate) fn viewer_urls(&self) -> Vec<String> {
        let edges = self.tracker.lock().nodes(Instant::now());
        let regional = edges.iter().map(|edge| edge.who.edge_url.clone());
        self.public_url.iter().map(BaseUrl::to_string).chain(regional).collect()
    }

    /// Passes a position reported over a session to gossip, so that those frames are not resent.
    pub fn record_applied(&self, registration: &NodeRegistration, applied: Position) {
        if let Some(gossip) = &self.gossip {
            gossip.heard(registration, applied);
        }
    }
}
