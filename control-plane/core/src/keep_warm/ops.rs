//! Operations that read and change the keep-warm setting of a vault.

use std::collections::BTreeSet;

use wcdn_proto::pb::admin::v1::{self as admin, ColdReason};
use wcdn_store::{
    keep_warm::model::KeepWarm,
    revision::RevisionPrecondition,
    vaults::{VaultRefused, model::Vault},
};

use super::status::vault_status;
use crate::{auth::Caller, fleet::Nodes, ops::parse, records::Records, refusal::Refusal, vaults};

pub async fn get(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    request: admin::GetKeepWarmRequest,
) -> Result<admin::GetKeepWarmResponse, Refusal> {
    let vault = vaults::ops::find(records, caller, &request.vault).await?;
    Ok(admin::GetKeepWarmResponse { status: Some(describe(records, nodes, &vault).await?) })
}

pub async fn set(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    request: admin::SetKeepWarmRequest,
) -> Result<admin::SetKeepWarmResponse, Refusal> {
    let vault = vaults::ops::find(records, caller, &request.vault).await?;
    let setting = parse_setting(request.enabled, &request.regions)?;
    let replaces = RevisionPrecondition::from_wire(request.revisions);
    let saved =
        records.store.set_keep_warm(&vault.id, &setting, &replaces, &caller.author()).await?;
    saved.map_err(|refused| match refused {
        VaultRefused::RevisionMismatch { .. } => {
            Refusal::SettingsChanged { resource: "the keep-warm setting" }
        }
        other => other.into(),
    })?;
    // The setting takes effect with the vault's next name event.
    vaults::ops::try_notify_edges(records, caller).await;
    Ok(admin::SetKeepWarmResponse { status: Some(describe(records, nodes, &vault).await?) })
}

/// Parses a setting. A region need not have edges yet: the status reports it until it has.
fn parse_setting(enabled: Option<bool>, regions: &[String]) -> Result<KeepWarm, Refusal> {
    let regions = BTreeSet::from_iter(parse::regions(regions)?.iter().map(ToString::to_string));
    match enabled {
        Some(true) if regions.is_empty() => Ok(KeepWarm::AllRegions),
        Some(true) => Ok(KeepWarm::Regions(Vec::from_iter(regions))),
        _ if !regions.is_empty() => Err(Refusal::invalid("regions", "requires enabled to be true")),
        Some(false) => Ok(KeepWarm::Off),
        None => Ok(KeepWarm::Default),
    }
}

async fn describe(
    records: &Records,
    nodes: &Nodes,
    vault: &Vault,
) -> Result<admin::KeepWarmStatus, Refusal> {
    let mut status = Box::pin(vault_status(&records.store, nodes, vault)).await?;
    for cold in status.progress.iter_mut().flat_map(|region| &mut region.cold) {
        cold.message = message(cold.reason()).to_owned();
    }
    Ok(status)
}

fn message(reason: ColdReason) -> &'static str {
    match reason {
        ColdReason::Unspecified => "not warm",
        ColdReason::Pending => "not stored on Walrus yet",
        ColdReason::OverAllowance => "over the owner's warm allowance; an operator can raise it",
        ColdReason::NoDisk => "an edge has no working disk cache; check cache.disk",
        ColdReason::DiskFull => "an edge's disk cache is full; raise cache.disk.size or add edges",
        ColdReason::Fetching => "being fetched",
        ColdReason::FetchFailed => "a fetch failed and will be retried",
        ColdReason::Blocked => "blocked or suspended",
        ColdReason::NamesNotLoaded => "an edge has not confirmed the current list of files yet",
        ColdReason::EdgeTooOld => "an edge is too old to keep files warm; upgrade it",
        ColdReason::UnknownRegion => "the region has no connected edge; check its name",
        ColdReason::StorageFailing => {
            "an edge cannot save the list of files; run `wcdn doctor` for the path and the cause"
        }
    }
}
