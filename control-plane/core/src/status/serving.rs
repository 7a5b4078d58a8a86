//! Judges whether viewers and uploads are served.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use wcdn_proto::{NodeId, pb::edge::v1::StorageProblem};

use super::answer::{Answer, Level, Unreadable};
use crate::{backups::format_age, doctor::storage, sentence::count, uploads::health::UploadHealth};

/// Share of failed requests, in percent, from which a region counts as failing. The alert `errors` uses the same.
const MAX_ERROR_PERCENT: u64 = 5;

/// Minimum number of requests for the error rate to be meaningful.
const MIN_REQUESTS: u64 = 20;

#[derive(Debug)]
pub(super) struct ServingFacts {
    pub(super) edges: Vec<Edge>,
    pub(super) storage_problems: Vec<(NodeId, StorageProblem)>,
    pub(super) drained_regions: Result<BTreeSet<String>, Unreadable>,
    pub(super) aggregators: Result<Aggregators, Unreadable>,
    /// The reached traffic caps, each named like "vault photos".
    pub(super) reached_caps: Result<Vec<String>, Unreadable>,
    /// Whether the caller may see the names of those caps.
    pub(super) names_caps: bool,
    /// The last minute's traffic of each region.
    pub(super) traffic: BTreeMap<String, Traffic>,
    pub(super) uploads: Result<UploadHealth, Unreadable>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Traffic {
    pub(super) requests: u64,
    pub(super) failures: u64,
}

#[derive(Debug)]
pub(super) struct Edge {
    pub(super) name: String,
    pub(super) region: String,
    pub(super) state: EdgeState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EdgeState {
    Serving,
    Cordoned,
    /// The edge has not confirmed the event log for this long.
    Unreachable(Duration),
    /// The edge shut down cleanly, which matters only if its region has no other.
    Stopped,
}

/// The aggregators in the origin pool.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Aggregators {
    pub(super) total: u64,
    /// Unhealthy or ejected.
    pub(super) unavailable: u64,
}

impl ServingFacts {
    fn has_storage_problem(&self, name: &str) -> bool {
        self.storage_problems.iter().any(|(edge, _)| edge.as_str() == name)
    }
}

pub(super) fn assess(facts: &ServingFacts) -> Answer {
    let mut answer = Answer::default();
    assess_errors(&facts.traffic, &mut answer);
    assess_regions(facts, &mut answer);
    for (edge, problem) in &facts.storage_problems {
        answer.add(Level::Warning, format!("edge {edge} {}", storage::describe(problem)));
    }
    for Edge { name, state, .. } in &facts.edges {
        match state {
            EdgeState::Serving | EdgeState::Stopped => {}
            EdgeState::Cordoned => answer.add(Level::Warning, format!("edge {name} is cordoned")),
            // The edge has reported its storage problem, so the network is not the cause.
            EdgeState::Unreachable(age) if facts.has_storage_problem(name) => {
                let age = format_age(*age);
                let message = format!(
                    "edge {name} has not confirmed events for {age}, so receipts wait for it"
                );
                answer.add(Level::Warning, message);
            }
            EdgeState::Unreachable(age) => {
                let age = format_age(*age);
                let message = format!(
                    "edge {name} has been unreachable for {age}, and may still serve purged content"
                );
                answer.add(Level::Warning, message);
            }
        }
    }
    if let Some(&Aggregators { total, unavailable }) = answer.known("origins", &facts.aggregators)
        && unavailable > 0
    {
        let level = if unavailable == total { Level::Critical } else { Level::Warning };
        let verb = if unavailable == 1 { "is" } else { "are" };
        let total = count(total, "aggregator");
        answer.add(level, format!("{unavailable} of {total} {verb} unhealthy or ejected"));
    }
    assess_caps(facts, &mut answer);
    if let Some(uploads) = answer.known("state of uploads", &facts.uploads) {
        for problem in uploads.describe_rejection().into_iter().chain(uploads.describe_overdue()) {
            answer.add(Level::Warning, problem);
        }
    }
    answer
}

fn assess_errors(traffic: &BTreeMap<String, Traffic>, answer: &mut Answer) {
    let mut total = Traffic::default();
    let mut has_failing_region = false;
    for (region, traffic) in traffic {
        total.requests = total.requests.saturating_add(traffic.requests);
        total.failures = total.failures.saturating_add(traffic.failures);
        if let Some(percent) = traffic.excessive_error_percent() {
            let message =
                format!("{percent}% of requests failed in region {region} in the last minute");
            answer.add(Level::Critical, message);
            has_failing_region = true;
        }
    }
    // Each region may have too few requests to be judged alone.
    if !has_failing_region && let Some(percent) = total.excessive_error_percent() {
        answer.add(Level::Critical, format!("{percent}% of requests failed in the last minute"));
    }
}

impl Traffic {
    fn excessive_error_percent(self) -> Option<u64> {
        // A transfer can fail in a later minute than the one that counted its request.
        let percent = self.failures.min(self.requests).saturating_mul(100) / self.requests.max(1);
        (self.requests >= MIN_REQUESTS && percent >= MAX_ERROR_PERCENT).then_some(percent)
    }
}

fn assess_regions(facts: &ServingFacts, answer: &mut Answer) {
    let none = BTreeSet::new();
    let drained = answer.known("region drains", &facts.drained_regions).unwrap_or(&none);
    let mut serving = BTreeMap::<&str, u64>::new();
    for edge in facts.edges.iter().filter(|edge| !drained.contains(&edge.region)) {
        *serving.entry(&edge.region).or_default() += u64::from(edge.state == EdgeState::Serving);
    }
    let edges: u64 = serving.values().sum();
    let regions = serving.values().filter(|edges| **edges > 0).count() as u64;
    if facts.edges.is_empty() {
        answer.add(Level::Critical, "no edge is connected");
    } else if serving.is_empty() {
        answer.add(Level::Critical, "every region is drained");
    } else if edges > 0 {
        let verb = if edges == 1 { "is" } else { "are" };
        let edges = count(edges, "edge");
        answer.add(Level::Ok, format!("{edges} in {} {verb} serving", count(regions, "region")));
    }
    for (region, _) in serving.iter().filter(|(_, edges)| **edges == 0) {
        let message = format!("no edge in region {region} is live and receiving traffic");
        answer.add(Level::Critical, message);
    }
    for region in drained {
        answer.add(Level::Warning, format!("region {region} is drained"));
    }
}

fn assess_caps(facts: &ServingFacts, answer: &mut Answer) {
    let Some(caps) = answer.known("traffic caps", &facts.reached_caps) else { return };
    if facts.names_caps {
        for cap in caps {
            answer.add(Level::Warning, format!("{cap} has reached its traffic cap"));
        }
    } else if !caps.is_empty() {
        answer.add(
            Level::Warning,
            "a traffic cap is reached; its name is visible only with the scope analytics:read",
        );
    }
}
