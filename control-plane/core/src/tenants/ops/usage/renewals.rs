//! The parts of the usage summary that follow from the census. Performs no I/O.

use std::{cmp::Reverse, collections::BTreeMap};

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{publishing::expiry::Cohort, vaults::model::VaultScope};

use crate::{
    analytics::ops::format_month,
    price::PriceModel,
    renewal::{BudgetShortfall, Census, EpochStatus, Group, Outlook, Role, ShrunkBudget, text},
};

/// Maximum number of vaults whose next expiry is listed.
const MAX_EXPIRIES: usize = 20;

/// Maximum number of vaults whose saving from repacking is listed.
const MAX_REPACK_SAVINGS: usize = 20;

const NOT_COUNTED: &str = "the stored files have not been counted yet; try again in a few minutes";

/// Selects the groups in `scope`. An empty `owner` matches all.
pub(super) fn visible_census(census: &Census, scope: &VaultScope, owner: &str) -> Census {
    let is_visible = |group: &&Group| {
        let is_in_scope = match scope {
            VaultScope::All => true,
            VaultScope::Only { owners, vaults } => {
                owners.contains(&group.owner)
                    || vaults.iter().any(|vault| vault.as_str() == group.key.vault)
            }
        };
        is_in_scope && (owner.is_empty() || owner == group.owner)
    };
    let mut groups = Vec::from_iter(census.groups.iter().filter(is_visible).cloned());
    if *scope != VaultScope::All {
        // A lower cost would reveal that another tenant stores the same content.
        for group in groups.iter_mut().filter(|group| group.key.role == Role::Shares) {
            group.key.role = Role::Pays;
        }
    }
    Census { taken_at_ms: census.taken_at_ms, groups }
}

/// Selects the budgets that `scope` may see. An empty `owner` matches all.
pub(super) fn visible_budgets(
    budgets: Vec<ShrunkBudget>,
    scope: &VaultScope,
    owner: &str,
) -> Vec<admin::ShrunkBudget> {
    let is_visible = |budget: &ShrunkBudget| match (scope, &budget.owner) {
        (_, Some(other)) if !owner.is_empty() && other != owner => false,
        (VaultScope::All, _) => true,
        (VaultScope::Only { owners, .. }, Some(owner)) => owners.contains(owner),
        (VaultScope::Only { .. }, None) => false,
    };
    let to_wire = |budget: ShrunkBudget| admin::ShrunkBudget {
        owner: budget.owner.unwrap_or_default(),
        max_frost_per_day: budget.max_frost_per_day,
        equivalent_frost_per_day: text::round_up(budget.equivalent_frost_per_day),
        since_ms: budget.since_ms,
    };
    budgets.into_iter().filter(is_visible).map(to_wire).collect()
}

/// Selects the groups of one vault.
pub(super) fn vault_census(census: &Census, vault_id: &str) -> Census {
    let groups = census.groups.iter().filter(|group| group.key.vault == vault_id);
    Census { taken_at_ms: census.taken_at_ms, groups: groups.cloned().collect() }
}

/// Forecasts the renewals of `census`. `outlook` is that of the same census, unless the epoch is unknown.
pub(super) fn forecast(
    census: &Census,
    outlook: Option<&Outlook>,
    epoch: EpochStatus,
    owner: &str,
) -> admin::RenewalForecast {
    if !census.is_taken() {
        return admin::RenewalForecast { warning: NOT_COUNTED.to_owned(), ..Default::default() };
    }
    let is_confirmed = matches!(epoch, EpochStatus::Confirmed(_));
    let without_plan = admin::RenewalForecast {
        counted_at_ms: census.taken_at_ms,
        warning: if is_confirmed { String::new() } else { epoch.describe() },
        files_expired: census.files_expired(),
        ..Default::default()
    };
    let Some(outlook) = outlook else { return without_plan };
    let forecast = outlook.forecast();
    let months = forecast.months().into_iter().map(|(start_ms, cost)| admin::RenewalMonth {
        month: format_month(start_ms),
        cost_frost: cost.frost,
    });
    let mut shortfalls = outlook.plan.budget_shortfalls();
    shortfalls.retain(|it| owner.is_empty() || it.owner.as_deref().is_none_or(|it| it == owner));
    admin::RenewalForecast {
        months: months.collect(),
        year_frost: forecast.year().frost,
        files_at_risk: outlook.files_at_risk(),
        files_failing: outlook.files_failing(),
        budget_shortfalls: shortfalls.into_iter().map(shortfall_to_wire).collect(),
        repack_savings: repack_savings(census, outlook.plan.inputs.price),
        ..without_plan
    }
}

/// Sums each vault's groups of its earliest end epoch, and lists the vaults that expire first. The caller adds the times.
pub(super) fn next_expiries(census: &Census, price: PriceModel) -> Vec<admin::NextExpiry> {
    let mut by_vault = BTreeMap::<&str, admin::NextExpiry>::new();
    // The census is sorted by cohort, so a vault's first group has its earliest end.
    for group in census.groups.iter().filter(|group| group.key.cohort > Cohort::Certified(0)) {
        let end_epoch = group.key.cohort.end_epoch();
        let first = by_vault.entry(group.key.vault.as_str()).or_insert_with(|| admin::NextExpiry {
            vault: group.vault_name.clone(),
            end_epoch,
            renews: group.renews(),
            ..Default::default()
        });
        if first.end_epoch == end_epoch {
            let frost = group.units.saturating_mul(price.unit_frost(group.key.term));
            first.files += group.files;
            first.estimated_renewal_frost = first.estimated_renewal_frost.saturating_add(frost);
        }
    }
    let mut expiries = Vec::from_iter(by_vault.into_values());
    expiries.sort_by(|a, b| a.end_epoch.cmp(&b.end_epoch).then_with(|| a.vault.cmp(&b.vault)));
    expiries.truncate(MAX_EXPIRIES);
    expiries
}

/// Lists the vaults that would save most with `repack` on.
fn repack_savings(census: &Census, price: PriceModel) -> Vec<admin::RepackSaving> {
    let mut by_vault = BTreeMap::<&str, u64>::new();
    for group in census.groups.iter().filter(|group| group.repack_saving_units > 0) {
        let frost = group.repack_saving_units.saturating_mul(price.unit_frost(group.key.term));
        let total = by_vault.entry(group.vault_name.as_str()).or_default();
        *total = total.saturating_add(frost);
    }
    let mut savings = Vec::new();
    for (vault, saving_frost) in by_vault {
        savings.push(admin::RepackSaving { vault: vault.to_owned(), saving_frost });
    }
    savings.sort_by_key(|saving| Reverse(saving.saving_frost));
    savings.truncate(MAX_REPACK_SAVINGS);
    savings
}

fn shortfall_to_wire(shortfall: BudgetShortfall) -> admin::BudgetShortfall {
    admin::BudgetShortfall {
        add_frost_per_day: text::round_up(shortfall.missing_frost_per_day()),
        max_frost_per_day: shortfall.max_frost_per_day,
        expires_at_ms: shortfall.expires_at_ms,
        owner: shortfall.owner.unwrap_or_default(),
    }
}
