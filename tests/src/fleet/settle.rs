//! The barrier that a test passes before it acts on a fleet.

use http::StatusCode;

use super::Fleet;
use crate::eventually;

impl Fleet {
    /// Waits until every edge is ready. If a control plane is running, every edge must also have a session, have applied
    /// the whole event log, and know the storage nodes, which its first session sends after the origin pool and API keys.
    /// A fleet settles when it starts, and when an edge or the control plane restarts, unless the test reroutes sessions.
    ///
    /// # Panics
    /// If that does not happen, for example because the test has cut off an edge.
    pub async fn settle(&self) {
        self.wait_until_ready().await;
        self.wait_for_region_links().await;
        if self.cluster.control_plane().is_none() {
            return;
        }
        let (operator, edges) = (self.operator(), self.cluster.edges());
        eventually("every edge has applied the event log", async || {
            let current = operator.current_nodes().await;
            edges.iter().all(|edge| current.contains(&edge.node().config().node.id.to_string()))
        })
        .await;
        for edge in edges {
            let url = format!("{}/readyz", edge.admin_url);
            eventually("the edge has loaded the sites", async || {
                !String::from_utf8_lossy(&self.client.get(&url).await.body)
                    .contains("not ready for sites")
            })
            .await;
        }
        for edge in (0..edges.len()).filter(|_| self.expects_committee) {
            eventually("the edge knows the storage nodes", async || {
                self.metric_of(edge, "wcdn_storage_nodes", "").await > 0.0
            })
            .await;
        }
    }

    /// Restarts an edge with a changed configuration, and waits until the fleet has settled.
    ///
    /// # Panics
    /// If it does not start.
    pub async fn restart_edge(&mut self, n: usize, change: impl FnOnce(&mut wcdn_node::Config)) {
        self.runtime.run(self.cluster.restart_edge(n, change)).await.expect("the edge starts");
        self.settle_after_start().await;
    }

    pub(super) async fn settle_after_start(&self) {
        // A test that reroutes the edges' sessions decides when they connect.
        match self.has_rerouted_sessions {
            true => self.wait_until_ready().await,
            false => Box::pin(self.settle()).await,
        }
    }

    async fn wait_for_region_links(&self) {
        for (number, edge) in self.cluster.edges().iter().enumerate() {
            let regions = &edge.node().config().region_fills.regions;
            let others = regions.keys().filter(|region| **region != edge.region).count();
            if others > 0 {
                eventually("the edge is connected to the other regions", async || {
                    self.metric_of(number, "wcdn_region_fill_regions", "").await >= others as f64
                })
                .await;
            }
        }
    }

    async fn wait_until_ready(&self) {
        for edge in self.cluster.edges() {
            let url = format!("{}/readyz", edge.admin_url);
            let is_ready = async || self.client.get(&url).await.status == StatusCode::OK;
            eventually("the edge is ready", is_ready).await;
        }
    }
}
