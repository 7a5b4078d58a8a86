//! What the simulated edges and control plane have in common: a link, membership and a clock.

use std::{future::pending, sync::Arc};

use tokio::{
    sync::mpsc,
    time::{Instant, sleep_until},
};
use tokio_util::sync::CancellationToken;
use wcdn_gossip::{
    member::Role,
    membership::{MembershipSettings, simulated::SimulatedMember},
    time::Time,
};

use super::{
    geography::City,
    network::{Datagram, Link, Network},
};

/// A host that runs membership.
pub(super) struct Member {
    pub(super) settings: MembershipSettings,
    pub(super) membership: SimulatedMember,
    pub(super) link: Link,
    pub(super) inbox: mpsc::Receiver<Datagram>,
    /// The zero of the state machine's clock.
    pub(super) started: Instant,
}

impl Member {
    /// Connects a host, and runs its membership until `stop`.
    pub(super) fn start(
        settings: MembershipSettings,
        role: Role,
        city: City,
        network: &Arc<Network>,
        stop: &CancellationToken,
    ) -> Self {
        let (link, inbox) = network.connect(settings.advertise, city);
        let membership = SimulatedMember::start(
            settings.clone(),
            role,
            link.clone(),
            stop.child_token(),
            &network.tasks,
        );
        Self { settings, membership, link, inbox, started: Instant::now() }
    }
}

/// Waits for a state machine's deadline, or forever if it has none. Cancel safe.
pub(super) async fn until(started: Instant, deadline: Option<Time>) {
    match deadline {
        Some(deadline) => sleep_until(started + deadline).await,
        None => pending().await,
    }
}
