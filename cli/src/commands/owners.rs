//! `wcdn owners`: lists, suspends and limits tenants.

use std::collections::BTreeMap;

use serde::Serialize;
use wcdn_json::tenants::TenantLimits;
use wcdn_proto::pb::admin::v1::{Limits, Vault};

use super::{
    tenants::{self, Kind},
    usage, vaults,
};
use crate::{
    args::{VaultsListArgs, tenants::OwnersCommand},
    client::Client,
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::Table,
};

#[derive(Debug, Serialize)]
struct OwnerListJson {
    owners: Vec<Owner>,
    /// Null if the API key cannot read limits.
    limits: Option<Vec<TenantLimits>>,
}

#[derive(Debug, Default, Serialize)]
struct Owner {
    name: String,
    sites: u64,
    /// Includes the vaults of sites.
    vaults: u64,
    files: u64,
    bytes: u64,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    command: OwnersCommand,
) -> Result<CommandOutcome, Failure> {
    match command {
        OwnersCommand::List => list(client, output).await,
        OwnersCommand::Suspend { subject, args } => {
            tenants::suspend(client, output, Kind::Owner, subject.name, args).await
        }
        OwnersCommand::Resume { subject, wait } => {
            tenants::resume(client, output, Kind::Owner, subject.name, wait).await
        }
        OwnersCommand::Limit { subject, cap, owner } => {
            tenants::limit(client, output, Kind::Owner, subject.name, cap, Some(owner)).await
        }
    }
}

async fn list(client: &mut Client, output: &Output) -> Result<CommandOutcome, Failure> {
    let all = VaultsListArgs { search: None, owner: None, tag: None };
    let vaults = vaults::fetch_all(client, all).await?;
    let limits: Option<Vec<Limits>> = match usage::fetch(client, String::new()).await {
        Err(failure) if failure.is_forbidden() => None,
        summary => Some(summary?.limits.into_iter().filter(|it| it.kind == "owner").collect()),
    };
    let owners = sum_by_owner(&vaults, limits.as_deref().unwrap_or_default());
    if output.is_json() {
        let limits = limits.map(|all| all.into_iter().map(TenantLimits::from).collect());
        output.document(&OwnerListJson { owners, limits })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["NAME", "SITES", "VAULTS", "FILES", "SIZE"]);
    for owner in &owners {
        table.row([
            (&owner.name).into(),
            owner.sites.to_string().into(),
            owner.vaults.to_string().into(),
            owner.files.to_string().into(),
            output.size(owner.bytes).into(),
        ]);
    }
    output.table(&table)?;
    if owners.is_empty() {
        output.remark("no owners are visible to this API key")?;
    }
    if let Some(limits) = limits.filter(|all| !all.is_empty() && !output.is_quiet()) {
        output.line("")?;
        output.table(&usage::limits_table(&limits))?;
    }
    Ok(CommandOutcome::Done)
}

/// Sums the vaults of each owner. An owner can have limits before it has a vault.
fn sum_by_owner(vaults: &[Vault], limits: &[Limits]) -> Vec<Owner> {
    let mut owners = BTreeMap::<&str, Owner>::new();
    for limit in limits {
        owners.entry(limit.name.as_str()).or_default();
    }
    for vault in vaults {
        let owner = owners.entry(vault.owner.as_str()).or_default();
        owner.sites += u64::from(!vault.hosted_site.is_empty());
        owner.vaults += 1;
        owner.files = owner.files.saturating_add(vault.files);
        owner.bytes = owner.bytes.saturating_add(vault.bytes);
    }
    owners.into_iter().map(|(name, owner)| Owner { name: name.to_owned(), ..owner }).collect()
}
