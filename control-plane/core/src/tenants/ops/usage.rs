//! The usage summary: spending, limits, the next expiries, and the forecast and funding of renewals.

mod renewals;
mod term_savings;

use std::sync::Arc;

use wcdn_config::Storing;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    analytics::{BucketCounters, BucketSize},
    now_ms,
    vaults::model::VaultScope,
};

use crate::{
    analytics::ops::format_month,
    auth::Caller,
    committee::CommitteeTracker,
    ops::parse,
    records::Records,
    refusal::Refusal,
    renewal::{Group, Outlook, RenewalPlanner, funding},
    uploads::UploadPipeline,
    vaults,
};

/// Builds the summary. Like every tenant read, it runs in the caller's turn, which includes the census of a small store.
pub async fn summary(
    records: &Records,
    committees: &CommitteeTracker,
    planner: &RenewalPlanner,
    storing: &Storing,
    intake: &UploadPipeline,
    caller: &Caller,
    admin::GetUsageSummaryRequest { owner, vault }: admin::GetUsageSummaryRequest,
) -> Result<admin::GetUsageSummaryResponse, Refusal> {
    parse::search_terms([("owner", &owner)])?;
    let store = &records.store;
    let now_ms = now_ms();
    let scope = caller.accessible_vaults(store).await?;
    let vault = match vault.as_str() {
        "" => None,
        name => Some(vaults::ops::find(records, caller, name).await?),
    };
    let selected = match &vault {
        Some(vault) => VaultScope::Only { owners: Vec::new(), vaults: vec![vault.id.clone()] },
        None => scope.clone(),
    };
    let month_ms = BucketSize::Month.bucket_start(now_ms);
    let mut total = BucketCounters::default();
    let mut stored_bytes = 0_u64;
    for ((_, vault_owner), usage) in store.in_time(store.usage(month_ms, now_ms, &selected)).await?
    {
        if owner.is_empty() || owner == vault_owner {
            total.add(&usage);
            stored_bytes = stored_bytes.saturating_add(usage.stored_bytes);
        }
    }

    let whole = planner.current_census().await?;
    let mut census = Arc::new(renewals::visible_census(&whole, &scope, &owner));
    let (outlook, funding) = match &scope {
        VaultScope::All => {
            let needs_funds = intake.config().enabled || whole.groups.iter().any(Group::renews);
            let outlook = planner.outlook(whole).await?;
            let funding = funding::funding(planner.wallets(), outlook.as_ref());
            let is_relevant = needs_funds || !funding.wallets.is_empty();
            (outlook, is_relevant.then_some(funding))
        }
        // The real start times would reveal how much other tenants store, so a tenant's renewals are planned on their own.
        VaultScope::Only { owners, .. } => {
            let outlook = planner.outlook(Arc::clone(&census)).await?;
            (outlook.map(|it| it.with_only_budgets_of(owners)), None)
        }
    };
    // The plan covers the other vaults too, because they share its budgets.
    if let Some(vault) = &vault {
        census = Arc::new(renewals::vault_census(&census, vault.id.as_str()));
    }
    let outlook = outlook.map(|it| Outlook { census: Arc::clone(&census), ..it });
    let payer = vault.as_ref().map_or(&owner, |vault| &vault.settings.owner);
    // A forecast and the prices that it names must agree.
    let price = outlook.as_ref().map_or_else(|| planner.price(), |it| it.plan.inputs.price);
    let term_savings = match &outlook {
        Some(outlook) => term_savings::list(store, outlook, storing.epochs).await?,
        None => Vec::new(),
    };
    let forecast = admin::RenewalForecast {
        term_savings,
        prices: Some(price.to_wire()),
        shrunk_budgets: renewals::visible_budgets(planner.shrunk_budgets().await?, &scope, payer),
        ..renewals::forecast(&census, outlook.as_ref(), planner.epoch_status(), payer)
    };

    let mut expiries = renewals::next_expiries(&census, price);
    for expiry in &mut expiries {
        expiry.expires_at_ms = committees.epoch_start_ms(expiry.end_epoch).unwrap_or(0);
    }
    // The deployment's budget would reveal what other tenants spend.
    let max_frost = if caller.key.settings.is_bound() { 0 } else { storing.max_frost_per_day };
    Ok(admin::GetUsageSummaryResponse {
        month: format_month(month_ms),
        cost_frost: total.cost_frost,
        estimated_cost_frost: total.estimated_cost_frost,
        traffic_bytes: total.bytes,
        stored_bytes,
        budget: store.in_time(store.deployment_budget(max_frost, now_ms)).await?,
        limits: store.in_time(store.list_limits(&selected, &owner, now_ms)).await?,
        expiries,
        renewals: Some(forecast),
        funding,
        vault_id: vault.map(|vault| vault.id.to_string()).unwrap_or_default(),
    })
}
