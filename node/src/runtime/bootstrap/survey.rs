//! Decisions from the statuses of the region's other edges.

use std::collections::BTreeSet;

use wcdn_types::{NodeId, Position, pb::edge::v1::RegionDrain};

use crate::peer::state::{EdgeStatus, StateError};

/// One reply from each known peer.
#[derive(Debug, Default)]
pub(super) struct Survey(pub(super) Vec<Reply>);

#[derive(Debug)]
pub(super) struct Reply {
    pub(super) node: NodeId,
    /// Whether gossip has heard from the peer recently. It lists stopped edges for 15 minutes.
    pub(super) is_live: bool,
    pub(super) status: Result<EdgeStatus, StateError>,
}

/// The reason that an edge must not receive traffic yet.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Hold {
    #[error(
        "looking for the region's other edges; if this persists, check that gossip.seeds resolve"
    )]
    Searching,
    #[error("edge {0} has state that this edge has not loaded yet")]
    Behind(NodeId),
    #[error("edge {0} may have state that this edge lacks, but {1}")]
    Unknown(NodeId, StateError),
    #[error(
        "edge {0} serves content from an unrelated event log; recover the control plane's database"
    )]
    UnrelatedLog(NodeId),
}

impl Survey {
    /// Returns the reason that an edge with status `own` may serve less than its peers, if there is one.
    pub(super) fn hold(&self, own: &EdgeStatus, has_searched: bool) -> Option<Hold> {
        if own.is_loaded && own.has_content {
            return None;
        }
        let from_peer = self.0.iter().find_map(|reply| reply.hold(own));
        from_peer.or_else(|| (!has_searched).then_some(Hold::Searching))
    }

    /// Returns the loaded peers whose state undoes nothing that this edge or another peer has confirmed.
    pub(super) fn sources(&self, own: &EdgeStatus) -> Vec<(&NodeId, &EdgeStatus)> {
        let Some(lineage) = self.lineage(own) else { return Vec::new() };
        let mut related: Vec<_> = self.statuses().filter(|(_, it)| it.lineage == lineage).collect();
        let latest = related.iter().map(|(_, it)| it.applied()).fold(own.applied(), Position::max);
        related.retain(|(_, it)| it.is_loaded && it.applied() == latest);
        related
    }

    pub(super) fn has_silent_peer(&self) -> bool {
        self.0.iter().any(|it| it.is_live && it.status == Err(StateError::Unreachable))
    }

    /// Returns the drain state of each peer of a lineage. Drains are not in the log, so any peer may have the latest.
    pub(super) fn drains(&self, lineage: &str) -> Vec<RegionDrain> {
        let related = self.statuses().filter(|(_, it)| it.lineage == lineage);
        related.filter_map(|(_, it)| it.drain.clone()).collect()
    }

    /// Returns the lineage to follow, or `None` if it is ambiguous. Positions of unrelated logs cannot be compared, and
    /// the log of an empty replacement database has the higher epoch.
    fn lineage(&self, own: &EdgeStatus) -> Option<String> {
        if !own.lineage.is_empty() {
            return Some(own.lineage.clone());
        }
        let any_has_content = self.statuses().any(|(_, it)| it.has_content);
        let relevant = self.statuses().filter(|(_, it)| it.has_content == any_has_content);
        let mut lineages: BTreeSet<String> = relevant.map(|(_, it)| it.lineage.clone()).collect();
        lineages.remove("");
        lineages.pop_first().filter(|_| lineages.is_empty())
    }

    fn statuses(&self) -> impl Iterator<Item = (&NodeId, &EdgeStatus)> {
        self.0.iter().filter_map(|reply| Some((&reply.node, reply.status.as_ref().ok()?)))
    }
}

impl Reply {
    fn hold(&self, own: &EdgeStatus) -> Option<Hold> {
        let node = self.node.clone();
        match &self.status {
            Ok(peer) if own.is_loaded => (peer.has_content && peer.lineage != own.lineage)
                .then_some(Hold::UnrelatedLog(node)),
            Ok(peer) => {
                // Two edges that are both partly loaded must not wait for each other.
                let has_more = peer.is_loaded || (peer.has_content && !own.has_content);
                has_more.then_some(Hold::Behind(node))
            }
            Err(StateError::Unreachable) if !self.is_live => None,
            Err(error) => (!own.is_loaded).then_some(Hold::Unknown(node, *error)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn loaded(lineage: &str, epoch: u64, seq: u64) -> EdgeStatus {
        EdgeStatus {
            position: Some(Position { epoch, seq }.into()),
            lineage: lineage.to_owned(),
            is_loaded: true,
            has_content: true,
            drain: None,
        }
    }

    fn survey(statuses: impl IntoIterator<Item = Result<EdgeStatus, StateError>>) -> Survey {
        let replies = statuses.into_iter().enumerate().map(|(n, status)| Reply {
            node: format!("edge-{n}").parse().unwrap(),
            is_live: true,
            status,
        });
        Survey(replies.collect())
    }

    fn sources(own: &EdgeStatus, peers: [EdgeStatus; 2]) -> Vec<String> {
        survey(peers.map(Ok)).sources(own).iter().map(|(node, _)| node.to_string()).collect()
    }

    #[test]
    fn only_the_most_advanced_peer_is_a_source() {
        let new = EdgeStatus::default();
        assert_eq!(sources(&new, [loaded("a", 1, 5), loaded("a", 1, 6)]), ["edge-1"]);
        assert_eq!(sources(&new, [loaded("a", 2, 0), loaded("a", 1, 6)]), ["edge-0"]);
        let loading = EdgeStatus { is_loaded: false, ..loaded("a", 1, 6) };
        assert!(sources(&loading, [loaded("a", 1, 5), new.clone()]).is_empty());
        assert!(sources(&new, [loaded("a", 1, 5), loading]).is_empty());
    }

    #[test]
    fn an_unrelated_log_never_wins_by_its_epoch() {
        let new = EdgeStatus::default();
        let replacement = EdgeStatus { has_content: false, ..loaded("b", 2, 0) };
        assert_eq!(sources(&new, [loaded("a", 1, 5), replacement.clone()]), ["edge-0"]);
        assert!(sources(&new, [loaded("a", 1, 5), loaded("b", 2, 1)]).is_empty());
        assert_eq!(sources(&loaded("a", 1, 1), [loaded("a", 1, 5), loaded("b", 2, 1)]), ["edge-0"]);
        let hold = survey([Ok(loaded("a", 1, 5))]).hold(&replacement, true);
        assert!(matches!(hold, Some(Hold::UnrelatedLog(_))));
    }

    #[test]
    fn empty_edges_do_not_vouch_for_each_other_but_a_first_install_becomes_ready() {
        let new = EdgeStatus::default();
        let empty = survey([Ok(new.clone())]);
        assert!(empty.sources(&new).is_empty());
        assert_eq!(empty.hold(&new, false), Some(Hold::Searching));
        assert_eq!(empty.hold(&new, true), None);
        let mixed = survey([Ok(new.clone()), Ok(loaded("a", 1, 5))]);
        assert!(matches!(mixed.hold(&new, true), Some(Hold::Behind(_))));
    }

    #[test]
    fn older_and_silent_peers_hold_an_empty_edge_but_stopped_ones_do_not() {
        let new = EdgeStatus::default();
        for error in [StateError::Unsupported, StateError::Unreachable] {
            let mut peers = survey([Err(error)]);
            assert!(peers.hold(&new, true).is_some());
            assert_eq!(peers.hold(&loaded("a", 1, 5), true), None);
            peers.0[0].is_live = false;
            assert_eq!(peers.hold(&new, true).is_none(), error == StateError::Unreachable);
        }
    }
}
