//! Edge-reported counts of blobs verified by storage node hashes and by recomputing the blob ID.

use std::collections::HashMap;

use parking_lot::Mutex;
use wcdn_proto::{NodeId, pb::edge::v1::Checks};

/// Verification counters of each connected edge since it started.
#[derive(Debug, Default)]
pub struct VerificationCounters {
    /// Counters by node, with the number of the session that reported them.
    by_node: Mutex<HashMap<NodeId, (u64, Checks)>>,
}

impl VerificationCounters {
    /// Records an edge's counters.
    pub fn record(&self, node: &NodeId, session: u64, checks: Checks) {
        let mut by_node = self.by_node.lock();
        // Ignore late reports from an older session.
        if by_node.get(node).is_none_or(|(reporting_session, _)| *reporting_session <= session) {
            by_node.insert(node.clone(), (session, checks));
        }
    }

    /// Removes an edge's counters when the session that reported them ends.
    pub fn remove_session(&self, node: &NodeId, session: u64) {
        let mut by_node = self.by_node.lock();
        if by_node.get(node).is_some_and(|(reporting_session, _)| *reporting_session == session) {
            by_node.remove(node);
        }
    }

    /// Returns the totals across all edges.
    pub(crate) fn sum(&self) -> Checks {
        self.by_node.lock().values().fold(Checks::default(), |sum, (_, checks)| Checks {
            by_proof: sum.by_proof.saturating_add(checks.by_proof),
            by_id: sum.by_id.saturating_add(checks.by_id),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verification_counts_are_summed_over_connected_edges() {
        let (counts, [a, b]) =
            (VerificationCounters::default(), ["a", "b"].map(|id| id.parse().unwrap()));
        let checks = |by_proof, by_id| Checks { by_proof, by_id };
        counts.record(&a, 1, checks(5, 1));
        counts.record(&b, 2, checks(10, 2));
        counts.record(&a, 3, checks(7, 1));
        counts.record(&a, 1, checks(6, 1));
        assert_eq!(counts.sum(), checks(17, 3));
        counts.remove_session(&a, 1);
        assert_eq!(counts.sum(), checks(17, 3), "it has another session");
        counts.remove_session(&a, 3);
        assert_eq!(counts.sum(), checks(10, 2));
    }
}
