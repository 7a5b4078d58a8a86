//! The text of `wcdn usage` about renewals and the wallets that pay for them.

use wcdn_proto::pb::admin::v1::{
    BudgetShortfall, CoinBalance, Funding, RenewalForecast, RenewalMonth, RepackSaving,
    ShrunkBudget, StoragePrices, TermSaving, Wallet,
};

use crate::{table::Table, text};

/// A label and its value.
type Row = (&'static str, String);

/// Returns the totals, followed by the possible savings and the problems. An older control plane sends neither part, and a tenant gets no funding.
pub(super) fn summary_rows(
    forecast: Option<&RenewalForecast>,
    funding: Option<&Funding>,
) -> Vec<Row> {
    let mut rows = Vec::from_iter(forecast.map(|it| ("renewals", yearly_cost(it))));
    rows.extend(forecast.and_then(|it| it.prices.as_ref()).map(|it| ("prices", prices(it))));
    rows.extend(funding.map(|it| ("funded", funded_until(it))));
    let savings = forecast.map(|it| it.repack_savings.as_slice()).unwrap_or_default();
    rows.extend(savings.iter().map(|saving| ("saving", repack_saving(saving))));
    let savings = forecast.map(|it| it.term_savings.as_slice()).unwrap_or_default();
    rows.extend(savings.iter().map(|saving| ("saving", term_saving(saving))));
    let mut problems = forecast.map(forecast_problems).unwrap_or_default();
    problems.extend(funding.map(funding_problems).unwrap_or_default());
    rows.extend(problems.into_iter().map(|problem| ("warning", problem)));
    rows
}

pub(super) fn wallet_table(wallets: &[Wallet]) -> Table<3> {
    let mut table = Table::new(["WALLET", "WAL", "SUI"]);
    for wallet in wallets {
        table.row([
            format!("{}{}", wallet.address, if wallet.is_main { " (main)" } else { "" }).into(),
            balance(wallet.wal, text::wal).into(),
            balance(wallet.sui, text::sui).into(),
        ]);
    }
    table
}

/// Lists the months that have renewals.
pub(super) fn month_table(months: &[RenewalMonth]) -> Table<2> {
    let mut table = Table::new(["MONTH", "RENEWALS (ESTIMATED)"]);
    for it in months.iter().filter(|it| it.cost_frost > 0) {
        table.row([(&it.month).into(), text::wal(it.cost_frost).into()]);
    }
    table
}

fn yearly_cost(forecast: &RenewalForecast) -> String {
    if forecast.months.is_empty() {
        return "unknown".to_owned();
    }
    format!("{} in the next 12 months", text::wal(forecast.year_frost))
}

fn prices(StoragePrices { source, storage_frost, write_frost }: &StoragePrices) -> String {
    let source = match source.as_str() {
        "chain" => "read from the chain",
        "purchase" => "estimated from the last purchase",
        _ => "assumed, because no real price is known yet",
    };
    format!("{storage_frost} FROST per encoded MiB and epoch, and {write_frost} once; {source}")
}

fn repack_saving(RepackSaving { vault, saving_frost }: &RepackSaving) -> String {
    let amount = text::wal(*saving_frost);
    format!(
        "vault {vault:?} would save {amount} per renewal with `wcdn vaults update VAULT --repack`"
    )
}

fn term_saving(TermSaving { vault, epochs, year_frost }: &TermSaving) -> String {
    let amount = text::wal(*year_frost);
    format!(
        "vault {vault:?} would save {amount} a year with `wcdn vaults update VAULT --epochs {epochs}`"
    )
}

fn funded_until(funding: &Funding) -> String {
    match text::date(funding.funded_until_ms) {
        Some(date) if funding.outlasts_forecast => format!("until {date} or later"),
        Some(date) if funding.funded_until_ms <= text::Moment::now().unix_ms() => {
            let verb = if funding.price_margin_percent > 0 { "may not" } else { "cannot" };
            format!("until {date}; renewals that are due now {verb} be paid for")
        }
        Some(date) if funding.price_margin_percent > 0 => {
            format!("until {date}, even if prices rise by {}%", funding.price_margin_percent)
        }
        Some(date) => format!("until {date}"),
        None => format!("unknown: {}", funding.problem),
    }
}

fn forecast_problems(forecast: &RenewalForecast) -> Vec<String> {
    let mut problems = Vec::from_iter(wcdn_json::some(forecast.warning.clone()));
    for (files, problem) in [
        (forecast.files_expired, "expired although renewal is on; `wcdn files list` shows which"),
        (forecast.files_at_risk, "may expire before renewal"),
        (forecast.files_failing, "failed to renew; `wcdn files list` shows why"),
    ] {
        if files > 0 {
            problems.push(format!("{} {problem}", text::count(files, "file")));
        }
    }
    problems.extend(forecast.budget_shortfalls.iter().map(budget_problem));
    problems.extend(forecast.shrunk_budgets.iter().map(shrunk_budget));
    problems
}

fn budget_name(owner: &str) -> String {
    match owner {
        "" => "the deployment's daily budget".to_owned(),
        owner => format!("the daily budget of owner {owner:?}"),
    }
}

fn shrunk_budget(budget: &ShrunkBudget) -> String {
    format!(
        "prices have risen since {}; raise {} from {} to {} to buy the same storage",
        text::date(budget.since_ms).unwrap_or_default(),
        budget_name(&budget.owner),
        text::wal(budget.max_frost_per_day),
        text::wal(budget.equivalent_frost_per_day),
    )
}

fn budget_problem(shortfall: &BudgetShortfall) -> String {
    let budget = budget_name(&shortfall.owner);
    format!(
        "add {} to {budget} of {}, or files may expire on {}",
        text::wal(shortfall.add_frost_per_day),
        text::wal(shortfall.max_frost_per_day),
        text::date(shortfall.expires_at_ms).unwrap_or_default(),
    )
}

fn funding_problems(funding: &Funding) -> Vec<String> {
    let wal = funding.add_frost.filter(|frost| *frost > 0).map(text::wal);
    let sui = funding.add_mist.filter(|mist| *mist > 0).map(text::sui);
    let amounts = Vec::from_iter(wal.into_iter().chain(sui)).join(" and ");
    let mut problems = Vec::new();
    if !amounts.is_empty() {
        let wallet = match funding.send_to.as_str() {
            "" => "the wallet".to_owned(),
            address => format!("the main wallet {address}"),
        };
        problems.push(format!("add {amounts} to {wallet} for the renewals of the next 60 days"));
    }
    for wallet in funding.wallets.iter().filter(|wallet| !wallet.problem.is_empty()) {
        problems.push(format!("the balance of {} is unknown: {}", wallet.address, wallet.problem));
    }
    let mut balances = funding.wallets.iter().flat_map(|wallet| [wallet.wal, wallet.sui]).flatten();
    if balances.any(|balance| balance.unspendable > 0) {
        let advice =
            "some funds are unspendable; see docs/production/mainnet.md#convert-an-address-balance";
        problems.push(advice.to_owned());
    }
    problems
}

fn balance(balance: Option<CoinBalance>, format_amount: fn(u64) -> String) -> String {
    match balance {
        None => "unknown".to_owned(),
        Some(CoinBalance { spendable, unspendable: 0 }) => format_amount(spendable),
        Some(CoinBalance { spendable, unspendable }) => {
            format!("{} (and {} unspendable)", format_amount(spendable), format_amount(unspendable))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_balance_is_shown_with_its_reason_and_never_as_zero() {
        let wallet = Wallet {
            address: "0x1".to_owned(),
            problem: "timeout".to_owned(),
            ..Wallet::default()
        };
        assert_eq!(balance(wallet.wal, text::wal), "unknown");
        let funding = Funding {
            problem: "no balance".to_owned(),
            wallets: vec![wallet],
            ..Funding::default()
        };
        let expected = [
            ("funded", "unknown: no balance".to_owned()),
            ("warning", "the balance of 0x1 is unknown: timeout".to_owned()),
        ];
        assert_eq!(summary_rows(None, Some(&funding)), expected);
    }
}
