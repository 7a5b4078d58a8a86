//! Gossip with edges: frames go out as they are committed, and what nodes confirm comes back. Without it
//! everything is as true, only later: nodes read the log, and report in their sessions.

use std::{fmt, net::SocketAddr, sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use tokio::{net::UdpSocket, time::Instant};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_config::Config;
use wcdn_gossip::{
    driver::{IssuerPlane, IssuerPlaneSettings, PlaneSettings},
    frame::{Frame, IssuerKeys, SigningKey},
    issuer_brain::Heard,
    membership::{CLUSTER, MembershipSettings},
    seal::ClusterKeys,
    seam::{Head, HeadError},
};
use wcdn_proto::Position;
use wcdn_store::{Store, fleet::model::NodeRegistration};

use super::tracker::Tracker;
use crate::jobs::{Job, Jobs, on_change};

/// Between two looks at what nodes have confirmed. Receipts are late by so much at most, and many
/// confirmations are one look.
const COALESCE: Duration = Duration::from_millis(1);

/// A running member of the gossip. Clones share it.
#[derive(Debug, Clone)]
pub struct Gossip(IssuerPlane);

/// What it is made of.
pub struct Parts<'a> {
    pub config: &'a Config,
    pub socket: UdpSocket,
    pub keys: ClusterKeys,
    pub signing: Arc<SigningKey>,
    /// Of all control planes.
    pub issuers: IssuerKeys,
    pub store: Store,
}

struct StoredHead(Store);

impl Gossip {
    /// Starts it on a bound socket.
    pub fn start(
        parts: Parts<'_>,
        registry: &mut Registry,
        shutdown: &CancellationToken,
        tasks: &TaskTracker,
    ) -> std::io::Result<Self> {
        let Parts { config, socket, keys, signing, issuers, store } = parts;
        let advertise = advertised(config, socket.local_addr()?);
        let (node, region) = (config.gossip.node.clone(), config.gossip.region.clone());
        let mut membership = MembershipSettings::new(CLUSTER, node, region, advertise);
        membership.seeds.clone_from(&config.gossip.seeds);
        let plane = PlaneSettings { membership, keys };
        let mut settings = IssuerPlaneSettings::new(plane, signing);
        settings.issuer_keys = issuers;
        let head = Arc::new(StoredHead(store));
        let (stop, running) = (shutdown.clone(), tasks.clone());
        let plane = IssuerPlane::start(settings, socket, head, registry, stop, running);
        Ok(Self(plane))
    }

    /// Sends frames, in the order of the log.
    pub fn push(&self, frames: &[Frame]) {
        self.0.publish(frames.to_vec());
    }

    /// Learns of frames that others have committed and send: it sends those that nodes then ask for.
    pub fn learn(&self, frames: &[Frame]) {
        self.0.learn(frames.to_vec());
    }

    /// Tells it what a node reports in its session.
    pub fn heard(&self, who: &NodeRegistration, applied: Position) {
        self.0.heard(Heard {
            node: who.node.clone(),
            incarnation: who.incarnation,
            region: who.region.clone(),
            is_strict: who.strict,
            applied,
        });
    }

    /// Tells the tracker what nodes have confirmed.
    pub(crate) fn confirm(&self, tracker: &Mutex<Tracker>) {
        let nodes = self.0.nodes();
        tracker.lock().acknowledged(nodes, Instant::now());
    }

    /// Adds the job that passes new confirmations to the tracker.
    pub fn add_jobs(&self, tracker: &Arc<Mutex<Tracker>>, jobs: &Jobs) {
        let state = (self.clone(), Arc::clone(tracker), self.0.changed());
        let job = Job::new("collect-confirmations", state, |(gossip, tracker, _)| {
            async { gossip.confirm(tracker) }.boxed()
        });
        jobs.add(job.woken_by(|(_, _, changes)| on_change(changes)).min_pause(COALESCE));
    }
}

/// Where others reach it: as it was told, else where it listens.
fn advertised(config: &Config, local: SocketAddr) -> SocketAddr {
    config.gossip.advertise.unwrap_or(local)
}

impl Head for StoredHead {
    async fn head(&self) -> Result<Position, HeadError> {
        self.0.head().await.map_err(|error| HeadError(Box::new(error)))
    }
}

impl fmt::Debug for Parts<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Parts").field("socket", &self.socket).finish_non_exhaustive()
    }
}
