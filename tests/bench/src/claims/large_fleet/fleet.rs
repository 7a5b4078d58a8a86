//! A control plane and its edges on the simulated network.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use anyhow::ensure;
use futures_util::future::try_join_all;
use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until},
};
use tokio_util::sync::CancellationToken;
use wcdn_gossip::{
    member::Role,
    membership::{CLUSTER, Members, MembershipSettings},
};

use super::{
    control_plane::ControlPlane, edge, geography::CITIES, member::Member, network::Network,
};
use crate::figures::millis;

const JOIN_TIMEOUT: Duration = Duration::from_secs(20);

/// A running fleet. It stops with the runtime.
pub(super) struct Fleet {
    pub(super) network: Arc<Network>,
    /// Stops membership. Each member keeps its last member list.
    pub(super) stop_membership: CancellationToken,
    control_plane: Arc<ControlPlane>,
    /// The member list of each edge.
    views: Vec<watch::Receiver<Members>>,
}

impl Fleet {
    /// Starts the edges with the control plane as their seed, and waits until each knows all members.
    pub(super) async fn start(edges: u16) -> anyhow::Result<Self> {
        let network = Arc::new(Network::default());
        let stop = CancellationToken::new();
        let seed = SocketAddr::from(([10, 255, 0, 1], 7_000));
        let settings = MembershipSettings::new(
            CLUSTER,
            "control-plane".parse()?,
            CITIES[0].name.parse()?,
            seed,
        );
        let issuer = Member::start(settings, Role::Issuer, CITIES[0], &network, &stop);
        let control_plane = ControlPlane::start(issuer);

        let started = Instant::now();
        let mut views = Vec::new();
        for (index, city) in (0..edges).zip(CITIES.into_iter().cycle()) {
            // Spread the starts over one interval, so that the edges do not gossip in step.
            sleep_until(started + Duration::from_secs(index.into()) / u32::from(edges)).await;
            let [high, low] = index.to_be_bytes();
            let ip = [10, high, low, rand::random()];
            // A random suffix, like that of a pod, keeps the names from compressing too well.
            let name = format!("edge-{}-{:08x}", city.name, rand::random::<u32>());
            let mut settings = MembershipSettings::new(
                CLUSTER,
                name.parse()?,
                city.name.parse()?,
                (ip, 7_000).into(),
            );
            settings.peer = Some((ip, 7_001).into());
            settings.seeds = vec![seed.to_string()];
            let member = Member::start(settings, Role::Edge, city, &network, &stop);
            views.push(member.membership.members.clone());
            network.tasks.spawn(edge::run(member, control_plane.clone()));
        }
        while views.iter().any(|view| view.borrow().len() <= views.len()) {
            ensure!(started.elapsed() < JOIN_TIMEOUT, "membership did not converge");
            sleep(Duration::from_millis(100)).await;
        }
        Ok(Self { network, stop_membership: stop, control_plane, views })
    }

    /// Commits `count` purges, `interval` apart, and returns their receipt latencies in milliseconds.
    pub(super) async fn purge(&self, count: u32, interval: Duration) -> anyhow::Result<Vec<f64>> {
        let purges = (0..count).map(|index| async move {
            sleep(interval * index).await;
            self.control_plane.purge(self.views.len()).await.map(millis)
        });
        try_join_all(purges).await
    }

    /// Returns the share of all member list entries that mark a running member as dead.
    pub(super) fn presumed_dead(&self) -> f64 {
        let mut entries = 0;
        let mut dead = 0;
        for view in &self.views {
            let members = view.borrow();
            entries += members.len();
            dead += members.iter().filter(|member| !member.is_live).count();
        }
        dead as f64 / entries as f64
    }
}
