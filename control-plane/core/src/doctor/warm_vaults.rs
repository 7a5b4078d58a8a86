//! Warns about vaults and sites that should be warm and are not, or that stay warm to protect expired files.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::timeout;
use wcdn_proto::pb::admin::v1::{Check, ColdReason, WarmRegion};
use wcdn_store::{Store, keep_warm::model::ListedWarmVault};

use super::check::{CheckBuilder, format_count, format_name_list};
use crate::{fleet::Nodes, keep_warm::status::vault_status, refusal::Refusal};

const CHECK_NAME: &str = "keep-warm";

/// Time allowed for all vaults, within the deadline of the whole request.
const TIMEOUT: Duration = Duration::from_secs(15);

/// Vaults checked in one run. Each costs a request to every edge in its regions.
const MAX_VAULTS: u16 = 100;

const CONCURRENT_VAULTS: usize = 2;

/// Returns a warning for each affected vault, or nothing if no vault is kept warm.
pub(super) async fn check(store: &Store, nodes: &Nodes) -> Vec<Check> {
    let mut checks = Vec::new();
    let result = timeout(TIMEOUT, check_vaults(store, nodes, &mut checks)).await;
    let subject = CheckBuilder::new(CHECK_NAME, "");
    let next_step = "Run `wcdn doctor` again, or check a vault with `wcdn vaults warm-status`.";
    checks.push(match result {
        Ok(Ok(count)) if count == 0 || !checks.is_empty() => return checks,
        Ok(Ok(count)) => subject.pass(format!(
            "no problem in {}; the check covers up to {MAX_VAULTS}",
            format_count(count, "warm vault")
        )),
        Ok(Err(error)) => {
            subject.warn(format!("cannot run this check: {}", error.message()), next_step)
        }
        Err(_) => subject.warn(format!("the check did not finish within {TIMEOUT:?}"), next_step),
    });
    checks
}

/// Collects warnings, and returns the number of vaults checked.
async fn check_vaults(
    store: &Store,
    nodes: &Nodes,
    warnings: &mut Vec<Check>,
) -> Result<usize, Refusal> {
    let vaults = store.list_warm_vaults(MAX_VAULTS).await?;
    for batch in vaults.chunks(CONCURRENT_VAULTS) {
        let checks: Vec<_> = batch.iter().map(|vault| check_vault(store, nodes, vault)).collect();
        for warning in join_all(checks).await {
            warnings.extend(warning?);
        }
    }
    Ok(vaults.len())
}

async fn check_vault(
    store: &Store,
    nodes: &Nodes,
    listed: &ListedWarmVault,
) -> Result<Option<Check>, Refusal> {
    let Some(vault) = store.vault(&listed.id).await? else { return Ok(None) };
    let subject = CheckBuilder::new(CHECK_NAME, &vault.name);
    if listed.is_reduction_deferred {
        return Ok(Some(subject.warn(
            "the vault stays warm despite its setting, allowance or suspension, because edges may \
             hold the last copies of files that expired in it",
            "Fix their renewal. To give the files up, delete them or set `--renew=false` on their vault.",
        )));
    }
    let status = Box::pin(vault_status(store, nodes, &vault)).await?;
    let problems = list_problems(&status.progress);
    Ok((!problems.is_empty()).then(|| {
        subject.warn(
            format!("not fully warm: {}", format_name_list(problems)),
            format!("Run `wcdn vaults warm-status {}` for the next steps.", vault.id),
        )
    }))
}

/// Returns the reasons that need action, such as `no_disk in eu-west`.
fn list_problems(progress: &[WarmRegion]) -> Vec<String> {
    let mut problems = Vec::new();
    for region in progress {
        for cold in &region.cold {
            let reason = match cold.reason() {
                ColdReason::OverAllowance => "over_allowance",
                ColdReason::NoDisk => "no_disk",
                ColdReason::DiskFull => "disk_full",
                ColdReason::StorageFailing => "storage_failing",
                ColdReason::FetchFailed => "fetch_failed",
                ColdReason::EdgeTooOld => "edge_too_old",
                ColdReason::UnknownRegion => "unknown_region",
                // This reason has a size only if an edge did not respond.
                ColdReason::NamesNotLoaded if cold.bytes > 0 => "names_not_loaded",
                // Blocks are intended, and the other reasons follow every upload.
                ColdReason::Blocked
                | ColdReason::Pending
                | ColdReason::Fetching
                | ColdReason::NamesNotLoaded
                | ColdReason::Unspecified => continue,
            };
            problems.push(format!("{reason} in {}", region.region));
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use wcdn_proto::pb::admin::v1::ColdContent;

    use super::*;

    #[test]
    fn work_in_progress_and_blocks_are_not_problems() {
        let reasons = [
            ColdReason::Pending,
            ColdReason::Fetching,
            ColdReason::NamesNotLoaded,
            ColdReason::Blocked,
            ColdReason::DiskFull,
        ];
        let cold = reasons.map(|it| ColdContent { reason: it.into(), ..Default::default() }).into();
        let region = WarmRegion { region: "eu".to_owned(), cold, ..Default::default() };
        assert_eq!(list_problems(&[region]), ["disk_full in eu"]);
    }
}
