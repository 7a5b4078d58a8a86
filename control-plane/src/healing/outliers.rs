//! Nodes that err while others of their region do not: which of them takes no viewers for a while, and when it is tried again. Pure.
//!
//! A node is taken out only where the others can do its work: never more than a third of a region is out, and never the last one. It is tried
//! again after five minutes, then after twice as long each time within a day, and at once if the others have too much to do.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use wcdn_proto::{NodeId, Region};

/// A node as it is seen now.
#[derive(Debug, Clone)]
pub(crate) struct Seen {
    pub(crate) node: NodeId,
    pub(crate) region: Region,
    /// Whether it is there, and follows the log.
    pub(crate) is_up: bool,
    /// Whether it is to take no viewers, for whatever reason.
    pub(crate) is_out: bool,
    /// Since when it is, because it erred: Unix time in milliseconds.
    pub(crate) erring_since_ms: Option<u64>,
    /// Whether it does what a cordon says.
    pub(crate) heeds: bool,
    /// What viewers asked lately, and how much of that was answered with 5xx.
    pub(crate) requests: u64,
    pub(crate) errors: u64,
    /// How busy its processors are: 1 is all of them.
    pub(crate) cpu: f64,
}

/// What is to be done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Action {
    /// It takes no viewers for a while.
    Cordon { node: NodeId, reason: String },
    /// It takes them again.
    Return { node: NodeId, reason: &'static str },
}

/// What is remembered of nodes.
#[derive(Debug, Default)]
pub(crate) struct Outliers {
    /// Since when they err, while others do not.
    errs_since_ms: HashMap<NodeId, u64>,
    /// When they were taken out within the last day.
    out_at_ms: HashMap<NodeId, Vec<u64>>,
}

/// Fewer requests say nothing.
const LEAST: u64 = 20;

/// Shares of requests with which a node errs, and with which the others do not.
const ERRS: f64 = 0.2;
const WELL: f64 = 0.05;

/// For how long a node must err.
const LASTS_MS: u64 = 30_000;

/// How long a node is out at first, and at most.
const REST: Duration = Duration::from_secs(300);
const LONGEST: Duration = Duration::from_secs(3_600);

const DAY_MS: u64 = 86_400_000;

/// How busy the others may be: with the work of one more, and before all return.
const WITH_MORE: f64 = 0.8;
const TOO_BUSY: f64 = 0.85;

impl Outliers {
    /// What follows from what is seen now. At most one node of a region is taken out at a time.
    pub(crate) fn look(&mut self, nodes: &[Seen], now_ms: u64) -> Vec<Action> {
        let mut regions: BTreeMap<&Region, Vec<&Seen>> = BTreeMap::new();
        nodes.iter().for_each(|node| regions.entry(&node.region).or_default().push(node));
        self.errs_since_ms.retain(|known, _| nodes.iter().any(|node| node.node == *known));
        self.out_at_ms
            .retain(|_, times| times.iter().any(|at| now_ms.saturating_sub(*at) < DAY_MS));
        regions.into_values().flat_map(|region| self.look_at(&region, now_ms)).collect()
    }

    fn look_at(&mut self, region: &[&Seen], now_ms: u64) -> Vec<Action> {
        let serving: Vec<&Seen> =
            region.iter().copied().filter(|node| node.is_up && !node.is_out).collect();
        let busiest = serving.iter().map(|node| node.cpu).fold(0.0, f64::max);
        let is_short = serving.is_empty() || busiest > TOO_BUSY;
        let returning: Vec<Action> = region
            .iter()
            .filter_map(|node| {
                let out_ms = now_ms.saturating_sub(node.erring_since_ms?);
                let reason = match is_short {
                    true => "the other edges in the region are overloaded",
                    false if Duration::from_millis(out_ms) >= self.rest(&node.node) => {
                        "the cordon period ended, so the edge receives traffic again on trial"
                    }
                    false => return None,
                };
                Some(Action::Return { node: node.node.clone(), reason })
            })
            .collect();
        if !returning.is_empty() {
            return returning;
        }
        let worst = serving.iter().filter(|node| self.errs(node, &serving, now_ms));
        let worst = worst.max_by(|a, b| a.share().total_cmp(&b.share()));
        let out = region.len() - serving.len();
        let work: f64 = serving.iter().map(|node| node.cpu).sum();
        let others = serving.len().saturating_sub(1);
        let have_room =
            others > 0 && (out + 1) * 3 <= region.len() && work / (others as f64) < WITH_MORE;
        let Some(worst) = worst.filter(|node| have_room && node.heeds) else { return Vec::new() };
        self.errs_since_ms.remove(&worst.node);
        self.out_at_ms.entry(worst.node.clone()).or_default().push(now_ms);
        let reason = format!(
            "error rate of {:.0}%, far above the other edges in the region",
            worst.share() * 100.0
        );
        vec![Action::Cordon { node: worst.node.clone(), reason }]
    }

    /// Whether a node errs for long enough, while the others do not.
    fn errs(&mut self, node: &Seen, serving: &[&Seen], now_ms: u64) -> bool {
        let others = serving.iter().filter(|other| other.node != node.node && other.makes_sense());
        let (requests, errors) = others.fold((0_u64, 0_u64), |(requests, errors), other| {
            (requests.saturating_add(other.requests), errors.saturating_add(other.errors))
        });
        let others_are_well = requests >= LEAST && errors as f64 <= WELL * requests as f64;
        if !(others_are_well
            && node.makes_sense()
            && node.requests >= LEAST
            && node.share() >= ERRS)
        {
            self.errs_since_ms.remove(&node.node);
            return false;
        }
        let since = *self.errs_since_ms.entry(node.node.clone()).or_insert(now_ms);
        now_ms.saturating_sub(since) >= LASTS_MS
    }

    /// How long a node stays out.
    fn rest(&self, node: &NodeId) -> Duration {
        let times = self.out_at_ms.get(node).map_or(1, Vec::len);
        let doublings = u32::try_from(times.saturating_sub(1)).unwrap_or(u32::MAX);
        REST.saturating_mul(2_u32.saturating_pow(doublings)).min(LONGEST)
    }
}

impl Seen {
    /// Whether what it says may be true.
    fn makes_sense(&self) -> bool {
        self.errors <= self.requests
    }

    fn share(&self) -> f64 {
        self.errors as f64 / self.requests.max(1) as f64
    }
}

#[cfg(test)]
mod tests;
