//! Startup of an edge that lacks its state: it copies a peer's during a control plane outage, and can stay unready meanwhile.
//!
//! - `discovery`: finding the region's edges when DNS fails at first
//! - `survey`: which peers to copy from, and whether to report ready
//! - `import`: verifying and applying a peer's state
//!
//! Manifests are not part of that state. Site replication loads them from peers once it has the routes.

mod discovery;
mod import;
mod survey;

use std::{sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream};
use parking_lot::Mutex;
use rand::seq::SliceRandom as _;
use tokio::time::{Instant, sleep};
use wcdn_gossip::{driver::EdgePlane, member::Member};
use wcdn_types::{Backoff, Jitter, Position};

pub(crate) use self::import::Importer;
use self::{
    discovery::Discovery,
    survey::{Hold, Reply, Survey},
};
use crate::{
    config::Config,
    control::join_status::JoinStatus,
    peer::{Peers, state::EdgeStatus, view::View},
};

/// Interval between checks of the edge's own state.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

const SURVEY_INTERVAL: Duration = Duration::from_millis(500);
const CONCURRENT_REQUESTS: usize = 16;

/// Time in which gossip finds the members behind a resolved seed.
const MEMBERSHIP_DELAY: Duration = Duration::from_secs(2);

/// Time after which a connection attempt that hangs counts as an outage.
const CONNECT_WAIT: Duration = Duration::from_millis(2_500);

/// Time for which a live peer that does not respond delays the copy, because it may be ahead of the others.
const SILENT_PEER_WAIT: Duration = Duration::from_secs(10);

/// Backoff after a failed copy, which costs the peers CPU time.
const COPY_BACKOFF: Backoff =
    Backoff::new(SURVEY_INTERVAL, Duration::from_secs(10)).with_jitter(Jitter::Half);

/// Time after which the state is copied again if manifests are still missing. The peer that had them may be gone.
const RECOPY_INTERVAL: Duration = Duration::from_secs(60);

/// The reason that `/readyz` fails under `--ready-requires-state`. Clones share it.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReadinessGate(Arc<Mutex<Option<Hold>>>);

/// The task that runs until the edge has its state.
pub(crate) struct Bootstrap {
    importer: Arc<Importer>,
    gossip: EdgePlane,
    view: View,
    peers: Option<Peers>,
    sessions: JoinStatus,
    discovery: Discovery,
    /// Present if readiness requires state.
    gate: Option<ReadinessGate>,
    may_copy: bool,
    /// Time to look for peers before the edge concludes that none has any state.
    grace: Duration,
    started: Instant,
}

/// The timing of attempts to copy.
struct CopySchedule {
    not_before: Instant,
    backoff: Backoff,
    /// When a peer first offered state.
    offered_at: Option<Instant>,
}

impl ReadinessGate {
    pub(crate) fn reason(&self) -> Option<String> {
        self.0.lock().as_ref().map(Hold::to_string)
    }

    fn set(&self, hold: Option<Hold>) {
        *self.0.lock() = hold;
    }
}

impl Bootstrap {
    pub(crate) fn new(
        config: &Config,
        importer: Arc<Importer>,
        gossip: EdgePlane,
        view: View,
        peers: Option<Peers>,
        sessions: JoinStatus,
    ) -> Self {
        let closed = ReadinessGate(Arc::new(Mutex::new(Some(Hold::Searching))));
        Self {
            discovery: Discovery::new(config.gossip.seeds.clone(), view.me().gossip),
            importer,
            gossip,
            view,
            peers,
            sessions,
            gate: config.ready_requires_state.then_some(closed),
            may_copy: may_copy(config),
            grace: config.control.start_grace.duration().max(MEMBERSHIP_DELAY),
            started: Instant::now(),
        }
    }

    pub(crate) fn gate(&self) -> ReadinessGate {
        self.gate.clone().unwrap_or_default()
    }

    pub(crate) async fn run(self) {
        tokio::select! {
            () = self.discovery.run(&self.gossip) => {}
            () = Box::pin(self.consult_peers()) => {}
            // An unresponsive peer must not delay an edge that a control plane supplies.
            () = self.wait_for_content() => {}
        }
        self.gate().set(None);
    }

    async fn wait_for_content(&self) {
        let local = &self.importer.local;
        while !(local.is_loaded()
            && local.names.has_had_session()
            && local.names.holds_sites_or_names())
        {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns once the edge is loaded and nothing holds it back.
    async fn consult_peers(&self) {
        let mut schedule =
            CopySchedule { not_before: self.started, backoff: COPY_BACKOFF, offered_at: None };
        loop {
            let own = self.importer.local.status();
            let needs_copy = self.needs_copy(&own);
            let has_searched = self.has_searched(&own);
            let survey = match needs_copy || self.gate.is_some() {
                true => self.survey().await,
                false => Survey::default(),
            };
            let hold = survey.hold(&own, has_searched).filter(|_| self.gate.is_some());
            if own.is_loaded && hold.is_none() {
                return;
            }
            self.gate().set(hold);
            if needs_copy {
                self.copy(&survey, &own, &mut schedule).await;
            }
            sleep(SURVEY_INTERVAL).await;
        }
    }

    fn needs_copy(&self, own: &EdgeStatus) -> bool {
        let has_tried = self.sessions.have_all_failed() || self.started.elapsed() >= CONNECT_WAIT;
        let is_outage = has_tried && self.sessions.readiness().is_err();
        // A restarted edge first resumes from its own state, which is usually complete.
        let is_resuming =
            own.applied() > Position::ORIGIN && !self.importer.local.log.positions.trusts_caches();
        self.may_copy && is_outage && !own.is_loaded && !is_resuming
    }

    /// Returns whether gossip has had time to find the region's edges.
    fn has_searched(&self, own: &EdgeStatus) -> bool {
        if own.is_loaded {
            // A seed that never resolves must not block an edge that has its state.
            return self.started.elapsed() >= MEMBERSHIP_DELAY;
        }
        self.discovery.resolved_at().is_some_and(|at| at.elapsed() >= self.grace)
    }

    async fn survey(&self) -> Survey {
        let Some(peers) = &self.peers else { return Survey::default() };
        let mut requests = Vec::new();
        for member in self.gossip.members().iter() {
            if member.region == *self.view.region() && member.node != self.view.me().node {
                requests.push(request_status(peers.clone(), member.clone()));
            }
        }
        let replies: Vec<_> =
            stream::iter(requests).buffer_unordered(CONCURRENT_REQUESTS).collect().await;
        Survey(replies.into_iter().flatten().collect())
    }

    async fn copy(&self, survey: &Survey, own: &EdgeStatus, schedule: &mut CopySchedule) {
        let Some(peers) = &self.peers else { return };
        let mut sources = survey.sources(own);
        // Manifests are requested only from live peers.
        sources.retain(|(node, _)| peers.live(node).is_some());
        if sources.is_empty() || Instant::now() < schedule.not_before {
            return;
        }
        let offered_at = *schedule.offered_at.get_or_insert_with(Instant::now);
        if survey.has_silent_peer() && offered_at.elapsed() < SILENT_PEER_WAIT {
            return;
        }
        sources.shuffle(&mut rand::rng());
        for (node, status) in sources {
            let Some(peer) = peers.live(node) else { continue };
            match self.importer.copy_from(&peer, status, survey.drains(&status.lineage)).await {
                Ok(at) => {
                    tracing::warn!(peer = %node, epoch = at.epoch, seq = at.seq, "no control plane is reachable; serving state that was copied from a peer");
                    self.gossip.rebase(at);
                    schedule.not_before = Instant::now() + RECOPY_INTERVAL;
                    return;
                }
                Err(error) => {
                    tracing::warn!(peer = %node, %error, "cannot copy the state of a peer")
                }
            }
        }
        schedule.not_before = Instant::now() + schedule.backoff.next_delay();
    }
}

fn may_copy(config: &Config) -> bool {
    // A peer's state is as unconfirmed as saved state.
    let serves_unconfirmed = config.cluster.serve_saved_state && !config.cluster.strict;
    // Without a state directory, every restart forgets what the edge confirmed, and its peers may be behind that.
    serves_unconfirmed && config.node.state_dir.is_some() && config.shares_state()
}

/// Returns `None` for a member without a peer port.
async fn request_status(peers: Peers, member: Member) -> Option<Reply> {
    let status = peers.status(&member.node, member.peer?).await;
    Some(Reply { node: member.node, is_live: member.is_live, status })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edge_with_a_client_certificate_shares_state_only_if_configured_to() {
        let mut config = Config::default();
        assert!(!may_copy(&config), "a copy needs a state directory");
        config.node.state_dir = Some("state".into());
        for (certificate, setting, expected) in [
            (None, None, true),
            (None, Some(false), false),
            (Some("edge.crt"), None, false),
            (Some("edge.crt"), Some(true), true),
        ] {
            config.control.certificate = certificate.map(Into::into);
            config.cluster.share_state = setting;
            assert_eq!(config.shares_state(), expected);
            assert_eq!(may_copy(&config), expected);
        }
    }
}
