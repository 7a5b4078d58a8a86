//! Outlier detection: decides when to cordon a node that returns errors while others in its region do not, and when to
//! restore it. Performs no I/O.
//!
//! A node is cordoned only if the others can handle its traffic: never more than a third of a region, and never the
//! last node. It is restored after five minutes, doubling with each cordon within a day, or immediately if the others
//! are overloaded.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use wcdn_proto::{Backoff, NodeId, Region};

/// The current observed state of a node.
#[derive(Debug, Clone)]
pub(crate) struct NodeObservation {
    pub(crate) node: NodeId,
    pub(crate) region: Region,
    /// Whether the node is connected and following the log.
    pub(crate) is_up: bool,
    /// Whether the node is cordoned, for any reason.
    pub(crate) is_cordoned: bool,
    /// When the node was cordoned for errors, in Unix milliseconds.
    pub(crate) error_cordon_since_ms: Option<u64>,
    /// Whether the node supports cordons.
    pub(crate) supports_cordon: bool,
    /// Recent requests, and how many of them got a 5xx response.
    pub(crate) requests: u64,
    pub(crate) errors: u64,
    /// CPU utilization; 1 means all cores are busy.
    pub(crate) cpu: f64,
}

/// A decision of the outlier detector.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum OutlierAction {
    /// Stop sending traffic to the node for a while.
    Cordon { node: NodeId, reason: String },
    /// Send traffic to the node again.
    Uncordon { node: NodeId, reason: &'static str },
}

/// Outlier detector, with the recent history of each node.
#[derive(Debug, Default)]
pub(crate) struct OutlierDetector {
    /// When each node became an outlier.
    failing_since_ms: HashMap<NodeId, u64>,
    /// When each node was cordoned during the last day.
    cordoned_at_ms: HashMap<NodeId, Vec<u64>>,
}

/// Minimum number of requests for a meaningful error rate.
const MIN_REQUESTS_FOR_ERROR_RATE: u64 = 20;

/// Error rates at which a node counts as failing, and up to which its peers count as healthy.
const FAILING_ERROR_RATE: f64 = 0.2;
const HEALTHY_ERROR_RATE: f64 = 0.05;

/// How long a node must be an outlier before it is cordoned.
const MIN_FAILING_MS: u64 = 30_000;

/// Initial and maximum duration of a cordon.
const CORDON_TIME: Backoff = Backoff::new(Duration::from_secs(300), Duration::from_secs(3_600));

const DAY_MS: u64 = 86_400_000;

/// CPU limits for the other nodes: the projected load that prevents a cordon, and the load at which cordons are lifted.
const MAX_PROJECTED_CPU: f64 = 0.8;
const OVERLOAD_CPU_UTILIZATION: f64 = 0.85;

impl OutlierDetector {
    /// Returns the actions for the observed state. Each call cordons at most one node per region.
    pub(crate) fn evaluate(
        &mut self,
        nodes: &[NodeObservation],
        now_ms: u64,
    ) -> Vec<OutlierAction> {
        let mut regions: BTreeMap<&Region, Vec<&NodeObservation>> = BTreeMap::new();
        nodes.iter().for_each(|node| regions.entry(&node.region).or_default().push(node));
        self.failing_since_ms.retain(|id, _| nodes.iter().any(|node| node.node == *id));
        self.cordoned_at_ms
            .retain(|_, times| times.iter().any(|at| now_ms.saturating_sub(*at) < DAY_MS));
        regions.into_values().flat_map(|region| self.evaluate_region(&region, now_ms)).collect()
    }

    fn evaluate_region(&mut self, region: &[&NodeObservation], now_ms: u64) -> Vec<OutlierAction> {
        let serving: Vec<&NodeObservation> =
            region.iter().copied().filter(|node| node.is_up && !node.is_cordoned).collect();
        let busiest = serving.iter().map(|node| node.cpu).fold(0.0, f64::max);
        let is_overloaded = serving.is_empty() || busiest > OVERLOAD_CPU_UTILIZATION;
        let uncordons: Vec<OutlierAction> = region
            .iter()
            .filter_map(|node| {
                let cordoned_ms = now_ms.saturating_sub(node.error_cordon_since_ms?);
                let reason = match is_overloaded {
                    true => "the other edges in the region are overloaded",
                    false
                        if Duration::from_millis(cordoned_ms)
                            >= self.cordon_duration(&node.node) =>
                    {
                        "the cordon period ended, so the edge receives traffic again on trial"
                    }
                    false => return None,
                };
                Some(OutlierAction::Uncordon { node: node.node.clone(), reason })
            })
            .collect();
        if !uncordons.is_empty() {
            return uncordons;
        }
        let worst = serving.iter().filter(|node| self.is_outlier(node, &serving, now_ms));
        let worst = worst.max_by(|a, b| a.error_rate().total_cmp(&b.error_rate()));
        let unavailable = region.len() - serving.len();
        let total_cpu: f64 = serving.iter().map(|node| node.cpu).sum();
        let others = serving.len().saturating_sub(1);
        let has_capacity = others > 0
            && (unavailable + 1) * 3 <= region.len()
            && total_cpu / (others as f64) < MAX_PROJECTED_CPU;
        let Some(worst) = worst.filter(|node| has_capacity && node.supports_cordon) else {
            return Vec::new();
        };
        self.failing_since_ms.remove(&worst.node);
        self.cordoned_at_ms.entry(worst.node.clone()).or_default().push(now_ms);
        let reason = format!(
            "error rate of {:.0}%, far above the other edges in the region",
            worst.error_rate() * 100.0
        );
        vec![OutlierAction::Cordon { node: worst.node.clone(), reason }]
    }

    /// Returns whether the node has been failing long enough while its peers are healthy.
    fn is_outlier(
        &mut self,
        node: &NodeObservation,
        serving: &[&NodeObservation],
        now_ms: u64,
    ) -> bool {
        let others =
            serving.iter().filter(|other| other.node != node.node && other.has_plausible_counts());
        let (requests, errors) = others.fold((0_u64, 0_u64), |(requests, errors), other| {
            (requests.saturating_add(other.requests), errors.saturating_add(other.errors))
        });
        let peers_are_healthy = requests >= MIN_REQUESTS_FOR_ERROR_RATE
            && errors as f64 <= HEALTHY_ERROR_RATE * requests as f64;
        if !(peers_are_healthy
            && node.has_plausible_counts()
            && node.requests >= MIN_REQUESTS_FOR_ERROR_RATE
            && node.error_rate() >= FAILING_ERROR_RATE)
        {
            self.failing_since_ms.remove(&node.node);
            return false;
        }
        let since = *self.failing_since_ms.entry(node.node.clone()).or_insert(now_ms);
        now_ms.saturating_sub(since) >= MIN_FAILING_MS
    }

    /// Returns how long the node stays cordoned.
    fn cordon_duration(&self, node: &NodeId) -> Duration {
        let times = self.cordoned_at_ms.get(node).map_or(1, Vec::len);
        CORDON_TIME.delay(u32::try_from(times.saturating_sub(1)).unwrap_or(u32::MAX))
    }
}

impl NodeObservation {
    /// Returns whether the reported counts are possible.
    fn has_plausible_counts(&self) -> bool {
        self.errors <= self.requests
    }

    fn error_rate(&self) -> f64 {
        self.errors as f64 / self.requests.max(1) as f64
    }
}

#[cfg(test)]
mod tests;
