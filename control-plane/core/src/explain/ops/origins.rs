//! Origin outages. A dry run fetches no file, so the evidence comes from probes and from edges' reports.

use tokio::time::Instant;
use wcdn_store::{
    now_ms,
    origins::model::target::{Kind, Target},
};

use super::{Explainer, report::Report};
use crate::refusal::Refusal;

/// The state of the aggregators in the pool.
#[derive(Default)]
struct Aggregators {
    total: usize,
    /// Number of those whose latest request or probe failed.
    failing: usize,
    /// Whether any has recently responded to an edge with 429 or 503.
    is_throttling: bool,
}

impl Explainer<'_> {
    /// Explains what can go wrong in the fetch that the dry run omitted.
    pub(super) async fn explain_fetch(&self, report: &mut Report) -> Result<(), Refusal> {
        if !report.is_served() || !report.routed.needs_fetch {
            return Ok(());
        }
        let Aggregators { total, failing, is_throttling } = self.aggregators().await?;
        if failing > 0 && failing == total {
            // The status depends on how the next fetch fails.
            report.routed.status = 0;
            report.cause(
                "ORIGINS_DOWN",
                "The URL is valid, but this edge has not cached the content, and all origins are \
                 failing. Viewers get 502, 503 or 504, unless another cache has the content.",
            );
        } else if failing > 0 || is_throttling {
            report.note(
                "This edge has not cached the content, and origins have recently failed or \
                 throttled requests. Viewers may get 502, 503 or 504.",
            );
        } else {
            if self.is_operator() {
                report.note(
                    "This edge has not cached the content, and did not test whether an origin \
                     returns it. If viewers get 404, 502, 503 or 504, run `wcdn origins probe`.",
                );
            } else if !report.response.vault.is_empty() || !report.response.site.is_empty() {
                report
                    .note("This edge has not cached the content, so its next response is slower.");
            }
            return Ok(());
        }
        report.suggest_command("As an operator, find out why origins fail", "wcdn origins probe");
        Ok(())
    }

    async fn aggregators(&self) -> Result<Aggregators, Refusal> {
        let stored = self.store.in_time(self.store.origins()).await?;
        let targets = Target::all(&self.health.pools.now());
        let now = Instant::now();
        let traffic = self.health.traffic.lock();
        let mut found = Aggregators::default();
        for Target { key, .. } in targets.iter().filter(|it| it.key.kind == Kind::Aggregator) {
            let probes = stored.get(key).map_or(&[][..], |origin| &origin.probes[..]);
            // Alerts wait for several failures, but one explains the error that a user just saw.
            let is_unreachable = traffic.words.is_unreachable(&key.name, probes, now, now_ms());
            found.total += 1;
            found.failing += usize::from(is_unreachable != Some(false));
            let regions = traffic.of(&key.name, now);
            found.is_throttling |= regions.iter().any(|(_, seen)| seen.counts.throttled > 0);
        }
        Ok(found)
    }
}
