//! Requests self-tests from edges over their sessions.

use std::{collections::BTreeMap, time::Duration};

use futures_util::future::join_all;
use wcdn_proto::{
    BlobId,
    pb::{
        admin::v1::Check,
        edge::v1::{Ask, SelfTestRequest, SelfTestResult},
    },
};
use wcdn_store::{fleet::model::NodeRegistration, now_ms};

use super::check::CheckBuilder;
use crate::fleet::{Nodes, sessions::Unanswered, tracker::NodeStatus};

/// The two timeouts add up to less than the default `limits.call_timeout`. An edge probes for at most 20 s.
const EDGE_SETTINGS_TIMEOUT: Duration = Duration::from_secs(3);
const PROBE_TIMEOUT: Duration = Duration::from_secs(22);

/// An edge and the result of its self-test.
#[derive(Debug, Clone)]
pub(super) struct TestedEdge {
    pub(super) registration: NodeRegistration,
    pub(super) result: SelfTestResult,
    /// How far its clock is ahead, at least; negative if it is behind.
    pub(super) skew_ms: i64,
}

/// Results of the edges that ran a self-test, and a check for each edge that did not.
#[derive(Debug, Default)]
pub(super) struct SelfTestResults {
    pub(super) tested: Vec<TestedEdge>,
    pub(super) skipped: Vec<Check>,
}

/// Collects the clock and settings of every connected edge.
pub(super) async fn fetch_edge_clocks_and_settings(
    nodes: &Nodes,
    statuses: &[NodeStatus],
) -> SelfTestResults {
    let connected = statuses.iter().filter(|node| node.has_session).map(|node| &node.who);
    run_on_edges(nodes, connected, SelfTestRequest::default(), EDGE_SETTINGS_TIMEOUT).await
}

/// Probes aggregators and storage nodes from one edge in each region.
pub(super) async fn probe_regions(
    nodes: &Nodes,
    edges: &[TestedEdge],
    blob: Option<BlobId>,
) -> SelfTestResults {
    let regions: BTreeMap<_, _> =
        edges.iter().rev().map(|it| (&it.registration.region, &it.registration)).collect();
    let blob = blob.map(|blob| blob.as_bytes().to_vec().into()).unwrap_or_default();
    run_on_edges(nodes, regions.into_values(), SelfTestRequest { probe: true, blob }, PROBE_TIMEOUT)
        .await
}

async fn run_on_edges(
    nodes: &Nodes,
    edges: impl Iterator<Item = &NodeRegistration>,
    request: SelfTestRequest,
    timeout: Duration,
) -> SelfTestResults {
    let requests: Vec<_> = edges
        .map(|registration| run_on_edge(nodes, registration, request.clone(), timeout))
        .collect();
    let mut results = SelfTestResults::default();
    for result in join_all(requests).await {
        match result {
            Ok(edge) => results.tested.push(edge),
            Err(check) => results.skipped.push(check),
        }
    }
    results
}

async fn run_on_edge(
    nodes: &Nodes,
    registration: &NodeRegistration,
    request: SelfTestRequest,
    timeout: Duration,
) -> Result<TestedEdge, Check> {
    let (subject, sent_ms) = (CheckBuilder::new("nodes", &registration.node), now_ms());
    let message = Ask { self_test: Some(request), ..Ask::default() };
    match nodes
        .sessions
        .request(&registration.node, message, timeout)
        .await
        .map(|response| response.self_test)
    {
        Ok(Some(result)) => {
            let skew_ms = skew_ms(result.now_ms, sent_ms, now_ms());
            Ok(TestedEdge { registration: registration.clone(), result, skew_ms })
        }
        Ok(None) => Err(subject.warn(
            "this edge's version has no self-test, so it was not checked",
            "Upgrade the edge.",
        )),
        Err(Unanswered::NoSession | Unanswered::Busy) => Err(subject.fail(
            "the edge disconnected or was too busy to run its self-test",
            "Check the edge's log, then run wcdn doctor again.",
        )),
        Err(Unanswered::Silent) => Err(subject.fail(
            format!("the edge did not finish its self-test within {timeout:?}"),
            "Check the edge's CPU load (wcdn edges list) and its log, then run wcdn doctor again.",
        )),
    }
}

/// Returns how far a remote time lies outside the interval in which it was read. Latency never counts as skew.
pub(super) fn skew_ms(remote_ms: u64, sent_ms: u64, received_ms: u64) -> i64 {
    let nearest = remote_ms.clamp(sent_ms.min(received_ms), received_ms);
    remote_ms.checked_signed_diff(nearest).unwrap_or(i64::MAX)
}
