//! The share of a vault that is warm in each region, from the reports of its edges.

use std::{collections::BTreeMap, time::Duration};

use futures_util::future::join_all;
use tokio::time::Instant;
use wcdn_proto::{
    NodeId,
    pb::{
        admin::v1::{ColdContent, ColdReason, KeepWarmStatus, WarmRegion},
        edge::v1::{Ask, WarmReport},
    },
};
use wcdn_store::{
    Store,
    keep_warm::model::{KeepWarm, WarmSummary},
    vaults::model::Vault,
};

use crate::{
    fleet::{Nodes, tracker::State},
    refusal::Refusal,
};

const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

/// The highest share while any reason remains, because some reasons have no size.
const MAX_INCOMPLETE_SHARE: f64 = 0.99;

/// An edge's report, or the reason why it has none.
type EdgeReport = Result<WarmReport, ColdReason>;

/// Returns a vault's setting and progress, without the messages of the reasons.
///
/// # Errors
/// Database errors.
pub(crate) async fn vault_status(
    store: &Store,
    nodes: &Nodes,
    vault: &Vault,
) -> Result<KeepWarmStatus, Refusal> {
    let query = store.in_time(store.warm_summary(&vault.id));
    let summary = store.in_turn(vault.owner_key(), query).await?.unwrap_or_default();
    let regions = match &summary.setting {
        KeepWarm::Regions(regions) => regions.clone(),
        _ => Vec::new(),
    };
    let mut edges = nodes.tracker.lock().nodes(Instant::now());
    edges.retain(|edge| edge.state != State::Lost);
    edges.retain(|edge| summary.setting.includes(edge.who.region.as_str()));
    let mut by_region: BTreeMap<String, Vec<EdgeReport>> = BTreeMap::new();
    by_region.extend(regions.iter().map(|region| (region.clone(), Vec::new())));
    by_region.extend(edges.iter().map(|edge| (edge.who.region.to_string(), Vec::new())));
    edges.retain(|edge| edge.has_session);
    let requests: Vec<_> =
        edges.iter().map(|edge| request_report(nodes, &edge.who.node, vault)).collect();
    let reports = join_all(requests).await;
    for (edge, report) in edges.iter().zip(reports) {
        by_region.entry(edge.who.region.to_string()).or_default().push(report);
    }
    let progress = by_region.iter().map(|(region, reports)| progress(&summary, region, reports));
    Ok(KeepWarmStatus {
        enabled: matches!(summary.setting, KeepWarm::AllRegions | KeepWarm::Regions(_)),
        regions,
        is_default: summary.is_default,
        owner: vault.settings.owner.clone(),
        allowance_bytes: summary.allowance_bytes,
        used_bytes: summary.used_bytes,
        progress: progress.collect(),
        revision: summary.revision,
    })
}

async fn request_report(nodes: &Nodes, node: &NodeId, vault: &Vault) -> EdgeReport {
    let ask = Ask { warm_vault: vault.id.to_string(), ..Ask::default() };
    match nodes.sessions.request(node, ask, REPORT_TIMEOUT).await {
        Ok(answer) => answer.warm.ok_or(ColdReason::EdgeTooOld),
        Err(_) => Err(ColdReason::NamesNotLoaded),
    }
}

/// The bytes that a region's edges report, with each copy of a blob counted.
#[derive(Default)]
struct Copies {
    held: u128,
    cold: BTreeMap<ColdReason, u128>,
}

impl Copies {
    fn count(summary: &WarmSummary, region: &str, reports: &[EdgeReport]) -> Self {
        let mut copies = Self::default();
        if reports.is_empty() {
            copies.add(ColdReason::UnknownRegion, summary.blob_bytes);
            return copies;
        }
        // Two edges hold each blob. An edge without counts is assumed to have an even share.
        let edges = reports.len() as u64;
        let expected = summary.blob_bytes.saturating_mul(edges.min(2));
        let even_share = expected.div_ceil(edges);
        for report in reports {
            match report {
                Err(reason) => copies.add(*reason, even_share),
                Ok(report) if !report.has_disk => copies.add(ColdReason::NoDisk, even_share),
                Ok(report) => {
                    copies.add_report(report);
                    if !summary.is_covered_by(region, &report.cursor) {
                        let reason = match report.has_storage_problem {
                            true => ColdReason::StorageFailing,
                            false => ColdReason::NamesNotLoaded,
                        };
                        copies.add(reason, 0);
                    }
                }
            }
        }
        // No edge counts the blobs that it has not heard of, or that are still assigned to a lost edge.
        let unassigned = u128::from(expected).saturating_sub(copies.total());
        if unassigned > 0 {
            let is_stuck = copies.cold.contains_key(&ColdReason::StorageFailing);
            let reason = if is_stuck { ColdReason::StorageFailing } else { ColdReason::Fetching };
            *copies.cold.entry(reason).or_default() += unassigned;
        }
        copies
    }

    fn add_report(&mut self, report: &WarmReport) {
        self.held += u128::from(report.held_bytes);
        for (reason, bytes) in [
            (ColdReason::Fetching, report.fetching_bytes),
            (ColdReason::FetchFailed, report.failed_bytes),
            (ColdReason::DiskFull, report.disk_full_bytes),
            (ColdReason::Blocked, report.blocked_bytes),
        ] {
            if bytes > 0 {
                self.add(reason, bytes);
            }
        }
    }

    fn add(&mut self, reason: ColdReason, bytes: u64) {
        *self.cold.entry(reason).or_default() += u128::from(bytes);
    }

    fn total(&self) -> u128 {
        self.held + self.cold.values().sum::<u128>()
    }
}

fn progress(summary: &WarmSummary, region: &str, reports: &[EdgeReport]) -> WarmRegion {
    let copies = Copies::count(summary, region, reports);
    let to_vault_bytes = |bytes: u128| {
        let scaled = bytes.saturating_mul(summary.blob_bytes.into()) / copies.total().max(1);
        u64::try_from(scaled).unwrap_or(u64::MAX)
    };
    let warm_bytes = to_vault_bytes(copies.held);
    let mut cold: BTreeMap<ColdReason, u64> =
        copies.cold.iter().map(|(reason, bytes)| (*reason, to_vault_bytes(*bytes))).collect();
    let unlisted = [
        (ColdReason::Pending, summary.pending_bytes),
        (ColdReason::OverAllowance, summary.rejected_bytes),
    ];
    cold.extend(unlisted.into_iter().filter(|(_, bytes)| *bytes > 0));
    if summary.is_suspended {
        cold.entry(ColdReason::Blocked).or_default();
    } else if summary.is_updating {
        cold.entry(ColdReason::NamesNotLoaded).or_default();
    }
    let total_bytes = summary.blob_bytes + summary.pending_bytes + summary.rejected_bytes;
    let share = warm_bytes as f64 / total_bytes.max(1) as f64;
    let warm_share = if cold.is_empty() { 1.0 } else { share.min(MAX_INCOMPLETE_SHARE) };
    let cold = cold.into_iter().map(|(reason, bytes)| ColdContent {
        reason: reason.into(),
        bytes,
        message: String::new(),
    });
    WarmRegion { region: region.to_owned(), warm_share, warm_bytes, cold: cold.collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holding(held_bytes: u64) -> WarmReport {
        WarmReport { has_disk: true, held_bytes, ..WarmReport::default() }
    }

    fn status(summary: &WarmSummary, reports: &[EdgeReport]) -> (f64, Vec<(ColdReason, u64)>) {
        let region = progress(summary, "eu", reports);
        (region.warm_share, region.cold.iter().map(|it| (it.reason(), it.bytes)).collect())
    }

    #[test]
    fn a_region_is_warm_only_with_both_copies() {
        let summary = WarmSummary { blob_bytes: 100, ..WarmSummary::default() };
        assert_eq!(status(&summary, &[Ok(holding(100))]), (1.0, vec![]));
        assert_eq!(status(&summary, &[50, 70, 80].map(holding).map(Ok)), (1.0, vec![]));
        assert_eq!(status(&summary, &[]), (0.0, vec![(ColdReason::UnknownRegion, 100)]));
        for (second, reason) in [
            (Ok(holding(0)), ColdReason::Fetching),
            (Ok(WarmReport { disk_full_bytes: 100, ..holding(0) }), ColdReason::DiskFull),
            (Ok(WarmReport::default()), ColdReason::NoDisk),
            (Err(ColdReason::EdgeTooOld), ColdReason::EdgeTooOld),
        ] {
            assert_eq!(status(&summary, &[Ok(holding(100)), second]), (0.5, vec![(reason, 50)]));
        }
    }

    #[test]
    fn missing_names_and_rejected_files_lower_the_share() {
        let reports = [Ok(holding(100))];
        let behind = WarmSummary { blob_bytes: 100, last_seq: 1, ..WarmSummary::default() };
        assert_eq!(status(&behind, &reports), (0.99, vec![(ColdReason::NamesNotLoaded, 0)]));
        let stuck = [Ok(WarmReport { has_storage_problem: true, ..holding(25) })];
        assert_eq!(status(&behind, &stuck), (0.25, vec![(ColdReason::StorageFailing, 75)]));
        let over = WarmSummary { blob_bytes: 100, rejected_bytes: 300, ..WarmSummary::default() };
        assert_eq!(status(&over, &reports), (0.25, vec![(ColdReason::OverAllowance, 300)]));
    }
}
