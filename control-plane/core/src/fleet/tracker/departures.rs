//! Nodes that left on purpose: they stopped cleanly, or an operator forgot them.
//!
//! Such a node stays in memory as a tombstone, so that late gossip and the store do not add it again. Any later
//! sign of life makes it a normal node again.

use std::time::Duration;

use tokio::time::Instant;
use wcdn_proto::NodeId;
use wcdn_store::fleet::model::{NodeDepartureKind, PersistedNode};

use super::{NodeStatus, Tracker, node::Node};

/// How long after a departure the node's last datagrams may still arrive.
const LATE_DATAGRAM_GRACE_PERIOD: Duration = Duration::from_secs(2);

impl Tracker {
    /// Records that a node has finished draining. Returns false if a newer session has taken over its name.
    pub fn record_stopped(&mut self, name: &NodeId, session: u64, now: Instant) -> bool {
        let is_current = self.nodes.get(name).is_some_and(|node| node.session == Some(session));
        if is_current {
            self.record_departure(name, NodeDepartureKind::Stopped, now, now);
            self.departed.insert(name.clone());
        }
        is_current
    }

    /// Forgets a lost or stopped node. A node that has just returned is kept, and stored again.
    pub fn forget(&mut self, name: &NodeId, now: Instant) {
        if self.nodes.get(name).is_some_and(|node| node.lost.is_some()) {
            self.record_departure(name, NodeDepartureKind::Forgotten, now, now);
            self.departed.insert(name.clone());
        } else {
            self.registered.insert(name.clone());
        }
    }

    /// Returns a node, unless it is unknown or forgotten. A stopped node has the state `Lost`.
    pub fn find_node_status(&self, name: &NodeId, now: Instant) -> Option<NodeStatus> {
        let node = self
            .nodes
            .get(name)
            .filter(|node| node.departure != Some(NodeDepartureKind::Forgotten))?;
        Some(node.standing(&self.heads, self.windows, now))
    }

    /// Returns the nodes that stopped cleanly, with the state `Lost`.
    pub(crate) fn stopped_nodes(&self, now: Instant) -> Vec<NodeStatus> {
        let stopped =
            self.nodes.values().filter(|node| node.departure == Some(NodeDepartureKind::Stopped));
        stopped.map(|node| node.standing(&self.heads, self.windows, now)).collect()
    }

    /// Returns the nodes that left since the last call, each with the number of its last session.
    pub(crate) fn take_departed_nodes(&mut self) -> Vec<(NodeId, u64)> {
        std::mem::take(&mut self.vacated)
    }

    /// Applies a departure or a return that another control plane stored. Returns whether the record was handled.
    pub(super) fn apply_persisted_departure(
        &mut self,
        persisted: &PersistedNode,
        now: Instant,
    ) -> bool {
        let name = &persisted.registration.node;
        let Some(node) = self.nodes.get_mut(name) else { return false };
        let since = persisted.lost_ago.map(|ago| now.checked_sub(ago).unwrap_or(now));
        match (node.departure, persisted.departure.zip(since)) {
            (None, None) => return false,
            (None, Some((departure, since))) => {
                let has_returned = node.who.incarnation > persisted.registration.incarnation
                    || node.last_message.is_some_and(|at| at > since + LATE_DATAGRAM_GRACE_PERIOD);
                if has_returned && node.lost.is_none() {
                    return false;
                }
                // A node that returned and was then lost stays lost, unless an operator forgot it.
                if !has_returned || departure == NodeDepartureKind::Forgotten {
                    self.registered.remove(name);
                    self.record_departure(name, departure, since, now);
                }
            }
            // The store is behind.
            (Some(_), _) if self.departed.contains(name) => {}
            (Some(_), Some((departure, _))) => node.departure = Some(departure),
            (Some(_), None) => {
                (node.who, node.departure) = (persisted.registration.clone(), None);
                (node.lost, node.heard) = (since, now);
                if since.is_none() {
                    let applied = node.applied;
                    self.wait_for(name, applied);
                }
            }
        }
        true
    }

    fn record_departure(
        &mut self,
        name: &NodeId,
        departure: NodeDepartureKind,
        since: Instant,
        now: Instant,
    ) {
        let Some(node) = self.nodes.get_mut(name) else { return };
        (node.departure, node.lost) = (Some(departure), Some(since));
        self.vacated.push((name.clone(), node.latest_session));
        for open in self.open.values_mut() {
            self.lines -= usize::from(open.release(name, now));
        }
    }
}

/// Returns whether a message that arrived at `received_at` may have been sent before the node left.
pub(super) fn predates_departure(node: &Node, received_at: Instant) -> bool {
    node.departure.is_some()
        && node.lost.is_some_and(|since| received_at <= since + LATE_DATAGRAM_GRACE_PERIOD)
}
