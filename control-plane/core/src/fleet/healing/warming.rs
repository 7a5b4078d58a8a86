//! Decides which newly started nodes to warm, and which to cordon until their caches are filled. Performs no I/O.

use std::collections::HashMap;

use wcdn_proto::{NodeId, Region};

/// The current observed state of a node.
#[derive(Debug, Clone)]
pub(crate) struct WarmupObservation {
    pub(crate) node: NodeId,
    pub(crate) region: Region,
    /// Identifier of this run of the node's process.
    pub(crate) incarnation: u64,
    /// Uptime in seconds; `None` if not reported.
    pub(crate) uptime_s: Option<u64>,
    /// Whether the node is connected and receives traffic.
    pub(crate) is_serving: bool,
    /// Whether the node supports cordons.
    pub(crate) supports_cordon: bool,
    /// When the node was cordoned for a cold cache, in Unix milliseconds.
    pub(crate) cold_since_ms: Option<u64>,
    /// Whether the node's preload has finished.
    pub(crate) is_warm: bool,
}

/// A warm-up decision.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum WarmupAction {
    /// Preload the region's most requested content. `cordon` holds back traffic until then, if other nodes can serve
    /// it.
    Warm { node: NodeId, region: Region, cordon: bool },
    /// Send traffic to the node.
    Uncordon(NodeId),
}

/// Warm-up state: the incarnation of each node that was last warmed.
#[derive(Debug, Default)]
pub(crate) struct WarmupTracker(HashMap<NodeId, u64>);

/// Uptime below which a node counts as newly started, in seconds.
pub(super) const STARTUP_PERIOD_S: u64 = 90;

/// Maximum time for which a cold node stays cordoned.
const WARMUP_TIMEOUT_MS: u64 = 60_000;

impl WarmupTracker {
    /// Returns the actions for the observed state.
    pub(crate) fn evaluate(
        &mut self,
        nodes: &[WarmupObservation],
        now_ms: u64,
    ) -> Vec<WarmupAction> {
        let mut actions = Vec::new();
        let mut cordoned: HashMap<&Region, usize> = HashMap::new();
        for node in nodes {
            let region_nodes = || nodes.iter().filter(|other| other.region == node.region);
            let others_serve = region_nodes()
                .any(|other| other.node != node.node && other.is_serving_past_startup());
            // Never cordon in a small region: a rolling update stops the next node as soon as this one is ready.
            let max_unavailable = region_nodes().count() / 3;
            let unavailable = region_nodes().filter(|other| !other.is_serving).count();
            if let Some(since) = node.cold_since_ms {
                let waited = now_ms.saturating_sub(since);
                if node.is_warm
                    || waited >= WARMUP_TIMEOUT_MS
                    || !others_serve
                    || unavailable > max_unavailable
                {
                    actions.push(WarmupAction::Uncordon(node.node.clone()));
                }
                continue;
            }
            let is_starting = node.uptime_s.is_some_and(|uptime| uptime < STARTUP_PERIOD_S);
            let already_warmed = self.0.get(&node.node) == Some(&node.incarnation);
            if !(node.is_serving && is_starting) || already_warmed {
                continue;
            }
            self.0.insert(node.node.clone(), node.incarnation);
            let newly_cordoned = cordoned.entry(&node.region).or_default();
            let cordon = node.supports_cordon
                && others_serve
                && unavailable + *newly_cordoned < max_unavailable;
            *newly_cordoned += usize::from(cordon);
            let (node, region) = (node.node.clone(), node.region.clone());
            actions.push(WarmupAction::Warm { node, region, cordon });
        }
        self.0.retain(|id, _| nodes.iter().any(|node| node.node == *id));
        actions
    }
}

impl WarmupObservation {
    fn is_serving_past_startup(&self) -> bool {
        self.is_serving && self.uptime_s.is_none_or(|uptime| uptime >= STARTUP_PERIOD_S)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes of one region, by how many seconds ago they started.
    fn region(uptimes: &[u64]) -> Vec<WarmupObservation> {
        let node = |(n, uptime_s): (usize, &u64)| WarmupObservation {
            node: format!("eu-{n}").parse().unwrap(),
            region: "eu".parse().unwrap(),
            incarnation: 7,
            uptime_s: Some(*uptime_s),
            is_serving: true,
            supports_cordon: true,
            cold_since_ms: None,
            is_warm: false,
        };
        uptimes.iter().enumerate().map(node).collect()
    }

    /// Who is warmed, and whether it takes no viewers meanwhile.
    fn warmed(nodes: &[WarmupObservation]) -> Vec<(String, bool)> {
        let actions = WarmupTracker::default().evaluate(nodes, 0).into_iter();
        let warmed = actions.filter_map(|action| match action {
            WarmupAction::Warm { node, cordon, .. } => Some((node.to_string(), cordon)),
            WarmupAction::Uncordon(_) => None,
        });
        warmed.collect()
    }

    #[test]
    fn a_node_that_starts_beside_others_waits_until_it_is_warm() {
        assert_eq!(warmed(&region(&[5_000, 4_000, 3])), [("eu-2".to_owned(), true)]);
        assert!(warmed(&region(&[5_000, 4_000])).is_empty());
        let mut nodes = region(&[5_000, 4_000, 3]);
        let mut warming = WarmupTracker::default();
        assert_eq!(warming.evaluate(&nodes, 0).len(), 1);
        assert!(warming.evaluate(&nodes, 1_000).is_empty(), "once for each start");
        (nodes[2].is_serving, nodes[2].cold_since_ms) = (false, Some(1_000));
        assert!(warming.evaluate(&nodes, 30_000).is_empty());
        let back = [WarmupAction::Uncordon("eu-2".parse().unwrap())];
        assert_eq!(warming.evaluate(&nodes, 61_000), back, "it waited long enough");
        nodes[1].is_serving = false;
        assert_eq!(warming.evaluate(&nodes, 5_000), back, "another one is gone");
        (nodes[1].is_serving, nodes[2].is_warm) = (true, true);
        assert_eq!(warming.evaluate(&nodes, 5_000), back);
    }

    #[test]
    fn only_serving_node_skips_warmup() {
        assert_eq!(warmed(&region(&[3])), [("eu-0".to_owned(), false)]);
        assert_eq!(warmed(&region(&[5_000, 3])), [("eu-1".to_owned(), false)]);
        let whole = warmed(&region(&[3, 4, 5]));
        assert!(whole.len() == 3 && whole.iter().all(|(_, cordon)| !cordon));
        let most = warmed(&region(&[5_000, 3, 4, 5, 6, 7]));
        assert_eq!(most.iter().filter(|(_, cordon)| *cordon).count(), 2, "a third of the region");
        let mut alone = region(&[5_000, 3]);
        (alone[1].is_serving, alone[1].cold_since_ms, alone[0].is_serving) =
            (false, Some(0), false);
        assert_eq!(
            WarmupTracker::default().evaluate(&alone, 1_000).len(),
            1,
            "the other one is gone"
        );
    }
}
