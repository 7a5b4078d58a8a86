//! Why a URL was slow: the traces that edges keep of their recent fetches.

use std::{cmp::Reverse, time::Duration};

use futures_util::future::join_all;
use tokio::time::Instant;
use wcdn_proto::pb::edge::v1::{Ask, FetchOutcome, FetchStep, FetchTrace};

use super::{Explainer, report::Report};
use crate::fleet::tracker::State;

/// Timeout for all edges. They respond from memory.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum number of edges whose fetch is reported.
const MAX_FETCHES: usize = 3;

impl Explainer<'_> {
    /// Reports the slowest recent fetches of the URL's content. Any edge may have served the viewer, so all are queried.
    pub(super) async fn explain_slowness(&self, report: &mut Report) {
        // A report names only the sites and vaults that the caller can access. Anybody can write the URL of a blob.
        let is_own = !report.response.site.is_empty() || !report.response.vault.is_empty();
        if report.routed.contents.is_empty() || !(is_own || self.is_operator()) {
            return;
        }
        let nodes = &self.urls.nodes;
        let mut edges = nodes.tracker.lock().nodes(Instant::now());
        edges.retain(|edge| edge.has_session && edge.state != State::Lost);
        let queries = edges.iter().map(|edge| {
            let ask = Ask { trace_contents: report.routed.contents.clone(), ..Ask::default() };
            async move {
                let answer = nodes.sessions.request(&edge.who.node, ask, TIMEOUT).await.ok()?;
                Some((edge.who.node.to_string(), answer.trace?))
            }
        });
        let mut traces: Vec<_> = join_all(queries).await.into_iter().flatten().collect();
        traces.sort_by_key(|(_, trace)| Reverse(trace.duration_ms));
        for (edge, mut trace) in traces.into_iter().take(MAX_FETCHES) {
            if !self.is_operator() {
                trace.detail.clear();
            }
            report.response.fetches.push(describe(&edge, &trace));
        }
    }
}

fn describe(edge: &str, trace: &FetchTrace) -> String {
    let seconds = i64::try_from(trace.started_at_ms / 1_000).unwrap_or_default();
    let time = jiff::Timestamp::from_second(seconds).unwrap_or_default();
    let mut sentences = vec![format!("{} ms on {edge} at {time}.", trace.duration_ms)];
    sentences.extend(trace.steps.iter().map(describe_step));
    if !trace.detail.is_empty() {
        sentences.push(format!("Details: {}.", trace.detail));
    }
    sentences.join(" ")
}

fn describe_step(step: &FetchStep) -> String {
    let source = match step.source.as_str() {
        "disk" => "Disk",
        "keepers" => "Warm copies",
        "redis" => "Redis",
        "neighbors" => "Other edges",
        "regions" => "Other regions",
        "network" => "Origins",
        newer => newer,
    };
    let outcome = match step.outcome() {
        FetchOutcome::Found => "found",
        FetchOutcome::Missing => "not found",
        FetchOutcome::Failed => "failed",
        FetchOutcome::Cancelled | FetchOutcome::Unspecified => "cancelled",
        FetchOutcome::Decided => "ended the fetch",
    };
    format!("{source}: {outcome} after {} ms.", step.duration_ms)
}
