//! Aliases for the names used in version 0.1.

use wcdn_control_plane::Config;

use crate::{
    Cluster, GossipSocket, ProcessCluster, Topology, banner::Banner, control_plane::ControlPlane,
    process_cluster::ControlPlaneProcess,
};

#[doc(hidden)]
impl Cluster {
    pub async fn start_among(
        topology: &Topology,
        sockets: Vec<GossipSocket>,
    ) -> anyhow::Result<Self> {
        Self::start_at(topology, sockets).await
    }

    pub async fn start_desk(&mut self, gossip: Option<GossipSocket>) -> anyhow::Result<()> {
        self.start_control_plane(gossip).await
    }

    pub async fn start_desk_at(
        &mut self,
        n: usize,
        gossip: Option<GossipSocket>,
    ) -> anyhow::Result<()> {
        self.start_control_plane_at(n, gossip).await
    }

    pub fn reconfigure_desk(&mut self, change: impl FnOnce(&mut Config)) {
        self.reconfigure_control_plane(change);
    }

    pub async fn stop_desk(&mut self) {
        self.stop_control_plane().await;
    }

    pub async fn stop_desk_at(&mut self, n: usize) {
        self.stop_control_plane_at(n).await;
    }

    pub fn desk(&self) -> Option<&ControlPlane> {
        self.control_plane()
    }

    pub fn desks(&self) -> impl Iterator<Item = &ControlPlane> {
        self.control_planes()
    }
}

#[doc(hidden)]
impl ProcessCluster {
    pub fn ground(&self) -> &Cluster {
        self.infrastructure()
    }

    pub fn desk(&self) -> &ControlPlaneProcess {
        self.control_plane()
    }

    pub fn desks(&self) -> &[ControlPlaneProcess] {
        self.control_planes()
    }
}

#[doc(hidden)]
impl<'a> Banner<'a> {
    pub fn of_apart(cluster: &'a ProcessCluster) -> Self {
        Self::of_processes(cluster)
    }
}
