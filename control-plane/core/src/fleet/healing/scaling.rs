//! Recommended number of nodes per region, based on CPU usage, for an external autoscaler. Performs no I/O.

use std::{cmp::Ordering, collections::BTreeMap, time::Duration};

use wcdn_proto::Region;

/// The recommended node count of each region.
#[derive(Debug, Default)]
pub(crate) struct ScalingRecommender(BTreeMap<Region, NodeCountRecommendation>);

#[derive(Debug)]
struct NodeCountRecommendation {
    nodes: u32,
    /// A different count that is waiting out its stabilization window.
    pending: Option<PendingScaleChange>,
}

#[derive(Debug, Clone, Copy)]
struct PendingScaleChange {
    direction: Ordering,
    since_ms: u64,
    /// The count closest to the current recommendation seen during the window.
    nodes: u32,
}

/// Stabilization windows for scaling up and down.
const SCALE_UP_WINDOW: Duration = Duration::from_secs(120);
const SCALE_DOWN_WINDOW: Duration = Duration::from_secs(1_800);

const MAX_RECOMMENDED_NODES: u32 = 1_000;

impl ScalingRecommender {
    /// Records a region's total CPU load, where 1 is one fully busy node and `target` is the desired load per node.
    /// Returns the new recommendation if it changed.
    pub(crate) fn record_load(
        &mut self,
        region: &Region,
        load: f64,
        target: f64,
        now_ms: u64,
    ) -> Option<u32> {
        let nodes = (1..MAX_RECOMMENDED_NODES)
            .find(|nodes| f64::from(*nodes) * target >= load)
            .unwrap_or(MAX_RECOMMENDED_NODES);
        let Some(recommendation) = self.0.get_mut(region) else {
            self.0.insert(region.clone(), NodeCountRecommendation { nodes, pending: None });
            return None;
        };
        recommendation.update(nodes, now_ms).then_some(recommendation.nodes)
    }

    /// Returns the recommendation for each region, and drops regions that no longer exist.
    pub(crate) fn recommendations(
        &mut self,
        exists: impl Fn(&Region) -> bool,
    ) -> Vec<(Region, u32)> {
        self.0.retain(|region, _| exists(region));
        self.0
            .iter()
            .map(|(region, recommendation)| (region.clone(), recommendation.nodes))
            .collect()
    }
}

impl NodeCountRecommendation {
    fn update(&mut self, nodes: u32, now_ms: u64) -> bool {
        let direction = nodes.cmp(&self.nodes);
        if direction == Ordering::Equal {
            self.pending = None;
            return false;
        }
        let before = self.pending.filter(|pending| pending.direction == direction);
        let mut pending =
            before.unwrap_or(PendingScaleChange { direction, since_ms: now_ms, nodes });
        let (nearest, window) = match direction {
            Ordering::Greater => (pending.nodes.min(nodes), SCALE_UP_WINDOW),
            _ => (pending.nodes.max(nodes), SCALE_DOWN_WINDOW),
        };
        pending.nodes = nearest;
        if Duration::from_millis(now_ms.saturating_sub(pending.since_ms)) < window {
            self.pending = Some(pending);
            return false;
        }
        (self.nodes, self.pending) = (nearest, None);
        true
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// What is wanted anew, and in which minute, if a region is that busy minute after minute.
    fn told(busy: impl IntoIterator<Item = f64>) -> Vec<(u64, u32)> {
        let (region, mut scaling) = ("eu".parse().unwrap(), ScalingRecommender::default());
        let noted = (0..).zip(busy).filter_map(|(minute, busy)| {
            Some((minute, scaling.record_load(&region, busy, 0.6, minute * 60_000)?))
        });
        noted.collect()
    }

    #[test]
    fn scales_up_quickly_and_down_after_half_an_hour() {
        let day = [vec![1.0; 5], vec![2.9; 10], vec![0.5; 40]].concat();
        assert_eq!(told(day), [(7, 5), (45, 1)]);
        assert!(told([1.0, 5.0, 1.0, 5.0, 1.0, 5.0]).is_empty(), "it never lasts");
    }

    proptest! {
        #[test]
        fn noise_changes_nothing(busy in prop::collection::vec(1.3_f64..1.7, 1..200)) {
            prop_assert!(told(busy).is_empty());
        }

        #[test]
        fn recommended_node_count_stays_within_bounds_for_any_load(busy: f64) {
            prop_assert!(told([1.0, busy, busy, busy]).iter().all(|(_, nodes)| (1..=MAX_RECOMMENDED_NODES).contains(nodes)));
        }
    }
}
