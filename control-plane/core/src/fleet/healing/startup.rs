//! The startup cordon. A new node is ready before the warm-up decision is made, so it is cordoned until then if other
//! nodes can handle its traffic.

use tokio::time::Instant;
use wcdn_proto::pb::edge::v1 as edge;
use wcdn_store::fleet::model::NodeRegistration;

use super::{Cordons, warming::STARTUP_PERIOD_S};
use crate::{
    analytics::LiveTrafficStats,
    fleet::{Nodes, tracker::State},
};

/// Another node in the same region.
#[derive(Debug, Clone, Copy)]
struct RegionPeer {
    is_serving: bool,
    /// Whether the node is known to be past its startup period.
    is_established: bool,
}

/// Duration of the startup cordon in milliseconds. By then the warm-up check has run, or no control plane is running
/// it.
const STARTUP_CORDON_MS: u64 = 10_000;

/// Returns the startup cordon for a registering node, or `None` if it may serve immediately. Call it before the
/// registration is recorded.
pub fn startup_cordon(
    cordons: &Cordons,
    nodes: &Nodes,
    live: &LiveTrafficStats,
    registration: &NodeRegistration,
) -> Option<edge::Cordon> {
    let mut statuses = nodes.tracker.lock().nodes(Instant::now());
    let is_same_incarnation = |incarnation| incarnation == registration.incarnation;
    if statuses
        .iter()
        .any(|node| node.who.node == registration.node && is_same_incarnation(node.who.incarnation))
    {
        return None;
    }
    statuses.retain(|node| {
        node.who.region == registration.region && node.who.node != registration.node
    });
    statuses.retain(|node| node.state != State::Lost);
    let reports = live.snapshot().nodes;
    let uptime_s = |name: &str| {
        let node = reports.iter().find(|node| node.node == name)?;
        node.load.map(|load| load.uptime_s)
    };
    let neighbours = statuses.iter().map(|node| RegionPeer {
        is_serving: node.state == State::Live
            && node.has_session
            && !cordons.is_cordoned(&node.who.node),
        is_established: uptime_s(node.who.node.as_str())
            .is_some_and(|uptime| uptime >= STARTUP_PERIOD_S),
    });
    let reason = "the edge just started and is waiting for its warm-up check".to_owned();
    can_spare_node(&neighbours.collect::<Vec<_>>()).then_some(edge::Cordon {
        cordoned: true,
        reason,
        for_ms: STARTUP_CORDON_MS,
    })
}

/// Returns whether the region can spare the node. Warming applies the same limits.
fn can_spare_node(neighbours: &[RegionPeer]) -> bool {
    let unavailable = neighbours.iter().filter(|other| !other.is_serving).count();
    let others_serve = neighbours.iter().any(|other| other.is_serving && other.is_established);
    others_serve && unavailable < (neighbours.len() + 1) / 3
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_is_spared_only_with_enough_established_peers() {
        let old = RegionPeer { is_serving: true, is_established: true };
        let (young, gone) =
            (RegionPeer { is_established: false, ..old }, RegionPeer { is_serving: false, ..old });
        assert!(can_spare_node(&[old, old]) && can_spare_node(&[old, young]));
        assert!(!can_spare_node(&[]) && !can_spare_node(&[old]), "the region is small");
        assert!(!can_spare_node(&[young; 8]), "all of it has just started");
        assert!(!can_spare_node(&[old, old, gone]), "one is out already");
        assert!(can_spare_node(&[old, old, old, old, gone]));
    }
}
