//! `wcdn usage`: spending, limits, renewals and their funding.

mod renewals;

use wcdn_json::tenants::UsageSummary;
use wcdn_proto::pb::admin::v1::{
    Budget, GetUsageSummaryRequest, GetUsageSummaryResponse, Limits, NextExpiry,
};

use super::site_option;
use crate::{
    args::tenants::UsageArgs,
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::Table,
    text::{self, NOTHING},
};

pub(super) async fn show(
    client: &mut Client,
    output: &Output,
    args: UsageArgs,
) -> Result<CommandOutcome, Failure> {
    let usage = match site_option::vault_of(client, args.site).await?.or(args.vault) {
        Some(vault) => fetch_for_vault(client, vault).await?,
        None => fetch(client, args.owner.unwrap_or_default()).await?,
    };
    if output.is_json() {
        output.document(&UsageSummary::from(usage))?;
        return Ok(CommandOutcome::Done);
    }
    let totals = [
        ("month", text::plain(&usage.month)),
        ("spent", text::cost(usage.cost_frost, usage.estimated_cost_frost)),
        ("traffic", text::bytes(usage.traffic_bytes)),
        ("stored", text::bytes(usage.stored_bytes)),
    ];
    let budget = usage
        .budget
        .map(|it| ("budget", format!("{} left for the deployment, per 24 hours", remaining(it))));
    let outlook = renewals::summary_rows(usage.renewals.as_ref(), usage.funding.as_ref());
    for (label, value) in totals.into_iter().chain(budget).chain(outlook) {
        output.line(&text::plain(&format!("{label:<8} {value}")))?;
    }
    if let Some(funding) = usage.funding.as_ref().filter(|it| !it.wallets.is_empty()) {
        output.line("")?;
        output.uncut_table(&renewals::wallet_table(&funding.wallets))?;
    }
    if let Some(forecast) = usage.renewals.as_ref().filter(|it| it.year_frost > 0) {
        output.line("")?;
        output.table(&renewals::month_table(&forecast.months))?;
    }
    if !usage.limits.is_empty() {
        output.line("")?;
        output.table(&limits_table(&usage.limits))?;
    }
    if !usage.expiries.is_empty() {
        output.line("")?;
        output.table(&expiry_table(&usage.expiries))?;
    }
    Ok(CommandOutcome::Done)
}

pub(super) async fn fetch(
    client: &mut Client,
    owner: String,
) -> Result<GetUsageSummaryResponse, Failure> {
    send(client, GetUsageSummaryRequest { owner, vault: String::new() }).await
}

async fn fetch_for_vault(
    client: &mut Client,
    vault: String,
) -> Result<GetUsageSummaryResponse, Failure> {
    let usage = send(client, GetUsageSummaryRequest { owner: String::new(), vault }).await?;
    // An older control plane ignores the filter, and returns the totals of all vaults.
    if usage.vault_id.is_empty() {
        let told = "the control plane cannot filter usage by site or vault; \
                    upgrade it, or run `wcdn stats --usage`";
        return Err(Failure::Declined { told: told.to_owned() });
    }
    Ok(usage)
}

async fn send(
    client: &mut Client,
    request: GetUsageSummaryRequest,
) -> Result<GetUsageSummaryResponse, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.tenants.get_usage_summary(request).await;
    client.call("the usage summary", request, rpc).await
}

pub(super) fn limits_table(all: &[Limits]) -> Table<8> {
    let mut table = Table::new([
        "NAME",
        "KIND",
        "TENANT",
        "TRAFFIC",
        "MONTHLY CAP",
        "DAILY BUDGET LEFT",
        "WARM ALLOWANCE",
        "STATE",
    ]);
    if all.iter().all(|it| it.warm_allowance_bytes.is_none()) {
        table.hide(&["WARM ALLOWANCE"]);
    }
    for it in all {
        let caps = [(it.operator_cap_bytes, "operator"), (it.tenant_cap_bytes, "tenant")];
        let cap = caps.into_iter().filter(|(bytes, _)| *bytes > 0).min();
        let cap =
            cap.map_or(NOTHING.to_owned(), |(bytes, by)| format!("{} ({by})", text::bytes(bytes)));
        let state = match it.restriction.as_str() {
            "" => "serving".to_owned(),
            "SUSPENDED" if it.suspended_at_ms == 0 => "its owner is suspended".to_owned(),
            "SUSPENDED" if it.reason.is_empty() => "suspended".to_owned(),
            "SUSPENDED" => format!("suspended: {}", it.reason),
            "OWNER_TRAFFIC_CAP" if it.kind != "owner" => "its owner's cap is reached".to_owned(),
            _ => "cap reached".to_owned(),
        };
        table.row([
            (&it.name).into(),
            (&it.kind).into(),
            (&it.owner).into(),
            text::bytes(it.traffic_bytes).into(),
            cap.into(),
            it.budget.map_or(NOTHING.to_owned(), remaining).into(),
            it.warm_allowance_bytes.map_or(NOTHING.to_owned(), text::bytes).into(),
            state.into(),
        ]);
    }
    table
}

fn expiry_table(expiries: &[NextExpiry]) -> Table<5> {
    let mut table = Table::new([
        "VAULT",
        "NEXT EXPIRY (ESTIMATED)",
        "FILES",
        "RENEWS",
        "RENEWAL COST (ESTIMATED)",
    ]);
    for it in expiries {
        let date =
            text::date(it.expires_at_ms).unwrap_or_else(|| format!("epoch {}", it.end_epoch));
        table.row([
            (&it.vault).into(),
            date.into(),
            it.files.to_string().into(),
            if it.renews { "yes" } else { "no" }.into(),
            text::wal(it.estimated_renewal_frost).into(),
        ]);
    }
    table
}

fn remaining(budget: Budget) -> String {
    format!("{} of {}", text::wal(budget.remaining_frost), text::wal(budget.max_frost_per_day))
}
