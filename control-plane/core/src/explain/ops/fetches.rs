//! Why a URL was slow: the traces that edges keep of their recent fetches.

use std::{cmp::Reverse, time::Duration};

use bytes::Bytes;
use futures_util::future::join_all;
use tokio::time::Instant;
use wcdn_proto::pb::edge::v1::{Ask, FetchOutcome, FetchStep, FetchTrace};
use wcdn_store::vaults::model::VaultScope;

use super::{Explainer, report::Report};
use crate::{fleet::tracker::State, refusal::Refusal};

/// Timeout for all edges. They respond from memory.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum number of edges whose fetch is reported.
const MAX_FETCHES: usize = 3;

impl Explainer<'_> {
    /// Reports the slowest recent fetches of the URL's content. Any edge may have served the viewer, so all are queried.
    pub(super) async fn explain_slowness(&self, report: &mut Report) -> Result<(), Refusal> {
        let contents = self.traceable_contents(report).await?;
        if contents.is_empty() {
            return Ok(());
        }
        let nodes = &self.urls.nodes;
        let mut edges = nodes.tracker.lock().nodes(Instant::now());
        edges.retain(|edge| edge.has_session && edge.state != State::Lost);
        let queries = edges.iter().map(|edge| {
            let ask = Ask { trace_contents: contents.clone(), ..Ask::default() };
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
        Ok(())
    }

    /// Returns the URL's contents whose traces the caller may see.
    async fn traceable_contents(&self, report: &Report) -> Result<Vec<Bytes>, Refusal> {
        let mut contents = report.routed.contents.clone();
        let VaultScope::Only { owners, vaults } = &self.scope else { return Ok(contents) };
        // A report names only the sites and vaults that the caller can access. A blob URL proves no access.
        if report.response.site.is_empty() && report.response.vault.is_empty() {
            return Ok(Vec::new());
        }
        // Traces belong to content, so uploading a copy of another tenant's file would reveal when that file was read.
        let ids: Vec<_> = contents.iter().map(|content| content.to_vec()).collect();
        let first_holders = self.store.in_time(self.store.content_owners(&ids)).await?;
        contents.retain(|content| {
            first_holders.get(&content[..]).is_none_or(|holder| {
                owners.contains(&holder.owner)
                    || holder.vault.parse().is_ok_and(|vault| vaults.contains(&vault))
            })
        });
        Ok(contents)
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
