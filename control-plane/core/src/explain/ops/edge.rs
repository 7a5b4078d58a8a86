//! Dry runs on an edge, requested over the session that the edge has opened.

use std::time::Duration;

use tokio::time::Instant;
use url::Url;
use wcdn_proto::pb::edge::v1::{Ask, DryRunRequest};

use super::{Explainer, report::Report};
use crate::fleet::{sessions::Unanswered, tracker::State};

/// Timeout for one edge. It is below the CLI's default timeout for the whole request.
const TIMEOUT: Duration = Duration::from_secs(8);

impl Explainer<'_> {
    /// Routes the URL with its host. The caller must be allowed to know what that host serves.
    pub(super) async fn route_by_host(&self, report: &mut Report) {
        let request = DryRunRequest { url: report.url.to_string(), client: String::new() };
        Box::pin(self.dry_run(report, request)).await;
    }

    /// Routes a named or signed URL for a viewer with the IP address `client`, which may be empty. The host counts only if it is
    /// the vault's domain.
    pub(super) async fn route_by_path(&self, report: &mut Report, client: String) {
        let url = match report.is_on_vault_domain {
            true => report.url.to_string(),
            // An IP address never selects a site.
            false => format!("http://0.0.0.0{}", report.path_and_query()),
        };
        Box::pin(self.dry_run(report, DryRunRequest { url, client })).await;
    }

    async fn dry_run(&self, report: &mut Report, request: DryRunRequest) {
        let nodes = &self.urls.nodes;
        let mut edges = nodes.tracker.lock().nodes(Instant::now());
        edges.retain(|edge| edge.has_session && edge.state != State::Lost);
        // Settings such as `content.only` can differ, so the edge that the URL names goes first.
        edges.sort_by_cached_key(|edge| {
            let url = Url::parse(&edge.who.edge_url).ok();
            let is_other_host = url.as_ref().and_then(Url::host_str) != report.url.host_str();
            let is_other_port = url.as_ref().and_then(Url::port) != report.url.port();
            (is_other_host, is_other_port, edge.state != State::Live)
        });
        for edge in edges {
            let ask = Ask { dry_run: Some(request.clone()), ..Ask::default() };
            let answer = nodes.sessions.request(&edge.who.node, ask, TIMEOUT).await;
            match answer.map(|answer| answer.dry_run) {
                Ok(Some(result)) => {
                    report.routed = result;
                    report.response.edge = edge.who.node.to_string();
                    // A rule can return these statuses too, but without an error code.
                    if (502..=504).contains(&report.routed.status) && !report.routed.code.is_empty()
                    {
                        report.cause_from_edge("EDGE_ERROR");
                        report
                            .suggest_command("As an operator, check the deployment", "wcdn doctor");
                    }
                    return;
                }
                Err(Unanswered::Silent) => break,
                Ok(None) | Err(_) => {}
            }
        }
        let text = "No edge routed the URL. The edges are disconnected, busy, or older than the control plane.";
        report.cause("NO_EDGE", text);
        report.suggest_command("As an operator, check the deployment", "wcdn doctor");
    }
}
