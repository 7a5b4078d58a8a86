//! The forecast and funding of renewals, which are part of the usage summary.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{some, time};

/// The renewals of the next 365 days, at current prices, and the files that need attention.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RenewalForecast {
    /// Time when the stored files were counted. Null if they have not been counted yet.
    #[schema(format = DateTime)]
    counted_at: Option<String>,
    /// Reason why the forecast is missing or its dates are uncertain.
    warning: Option<String>,
    /// The cost by calendar month (UTC), starting with the current one. Empty if there is no forecast.
    months: Vec<RenewalMonth>,
    /// The sum of `months`, in FROST (10⁻⁹ WAL).
    year_frost: u64,
    /// Number of files that are due for renewal, and will not be renewed a week before they expire.
    files_at_risk: u64,
    /// Number of files that have not expired, and whose last renewal failed.
    files_failing: u64,
    /// Number of files that expired although their vault renews, and that have not been stored again.
    files_expired: u64,
    /// The daily budgets that are too small for the renewals that start within 60 days.
    budget_shortfalls: Vec<BudgetShortfall>,
    /// Up to 20 vaults that would renew for less with `repack` on, the largest saving first.
    #[schema(required = false)]
    repack_savings: Vec<RepackSaving>,
    /// The prices that all estimates use.
    #[schema(required = false)]
    prices: Option<StoragePrices>,
    /// The daily budgets that buy less storage than when they were set, because prices have risen by more than the margin.
    #[schema(required = false)]
    shrunk_budgets: Vec<ShrunkBudget>,
    /// Up to 20 vaults whose renewals would cost at least 10% less with a longer term, the largest saving first.
    #[schema(required = false)]
    term_savings: Vec<TermSaving>,
}

/// The amount that a vault would save with a longer term.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct TermSaving {
    /// Name of the vault.
    vault: String,
    /// The term to set, in epochs.
    epochs: u32,
    /// The estimated saving in an average year, in FROST.
    year_frost: u64,
}

/// The prices of one storage unit, which is a MiB after encoding.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct StoragePrices {
    /// Where they come from: `chain`, `purchase` for the last purchase, or `default`.
    #[schema(example = "chain")]
    source: String,
    /// The price for each epoch, in FROST.
    storage_frost: u64,
    /// The one-time fee, in FROST.
    write_frost: u64,
}

/// A daily budget that buys less storage than when it was set.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct ShrunkBudget {
    /// The owner that has the budget. Null for the deployment's budget.
    owner: Option<String>,
    /// The budget, in FROST.
    max_frost_per_day: u64,
    /// The budget that would buy the same storage now, in FROST, rounded up to 0.0001 WAL.
    equivalent_frost_per_day: u64,
    /// Time when the budget was set.
    #[schema(format = DateTime)]
    since: Option<String>,
}

/// The amount that a vault would save with `repack` on.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct RepackSaving {
    /// Name of the vault.
    vault: String,
    /// The estimated saving each time that all of its files are renewed, in FROST.
    saving_frost: u64,
}

/// The renewals that start in one calendar month.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct RenewalMonth {
    #[schema(example = "2026-12")]
    month: String,
    /// The estimated cost, in FROST.
    cost_frost: u64,
}

/// A daily budget that is too small to renew files in time.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct BudgetShortfall {
    /// The owner that has the budget. Null for the deployment's budget.
    owner: Option<String>,
    /// The current budget, in FROST.
    max_frost_per_day: u64,
    /// The amount by which to raise the budget, in FROST, rounded up to 0.0001 WAL.
    add_frost_per_day: u64,
    /// Estimated expiry of the first files that are affected.
    #[schema(format = DateTime)]
    expires_at: Option<String>,
}

/// The publishers' wallets, and how long they pay for the renewals of the whole deployment. New uploads are not included.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Funding {
    /// Time until which the wallets and the deployment's budget pay for renewals. Null if unknown.
    #[schema(format = DateTime)]
    funded_until: Option<String>,
    /// Whether `fundedUntil` is only the end of the forecast, because the funds last even longer.
    outlasts_forecast: bool,
    /// Reason why `fundedUntil` and the amounts to add are unknown.
    problem: Option<String>,
    /// The WAL to add for the renewals that start within 60 days, in FROST, rounded up to 0.0001 WAL. Null if unknown.
    add_frost: Option<u64>,
    /// The SUI to add for their gas, in MIST (10⁻⁹ SUI), rounded up to 0.0001 SUI. Null if unknown.
    add_mist: Option<u64>,
    /// The wallets in `storing.wallets`.
    wallets: Vec<Wallet>,
    /// The price rise, in percent, that `fundedUntil` and the amounts to add allow for.
    #[schema(required = false)]
    price_margin_percent: u32,
    /// The main wallet to which to send those amounts. Null if no main wallet is known.
    #[schema(required = false)]
    send_to: Option<String>,
}

/// A publisher's wallet.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Wallet {
    /// The Sui address.
    address: String,
    /// The WAL balance, in FROST. Null if unknown.
    wal: Option<CoinBalance>,
    /// The SUI balance, in MIST. Null if unknown.
    sui: Option<CoinBalance>,
    /// Reason why the balances are unknown.
    problem: Option<String>,
    /// Whether this is a main wallet, which only refills the others. Only its whole refills count as funds.
    #[schema(required = false)]
    is_main: bool,
}

/// A wallet's funds in one coin, in the coin's smallest unit.
#[derive(Debug, Serialize, ToSchema)]
struct CoinBalance {
    /// The amount that the publisher can spend.
    spendable: u64,
    /// The amount that arrived as a Sui address balance. The publisher cannot spend it until it is converted to coins.
    unspendable: u64,
}

impl From<admin::RenewalForecast> for RenewalForecast {
    fn from(forecast: admin::RenewalForecast) -> Self {
        let convert_month =
            |it: admin::RenewalMonth| RenewalMonth { month: it.month, cost_frost: it.cost_frost };
        Self {
            counted_at: time(forecast.counted_at_ms),
            warning: some(forecast.warning),
            months: forecast.months.into_iter().map(convert_month).collect(),
            year_frost: forecast.year_frost,
            files_at_risk: forecast.files_at_risk,
            files_failing: forecast.files_failing,
            files_expired: forecast.files_expired,
            budget_shortfalls: forecast.budget_shortfalls.into_iter().map(Into::into).collect(),
            repack_savings: forecast.repack_savings.into_iter().map(Into::into).collect(),
            prices: forecast.prices.map(Into::into),
            shrunk_budgets: forecast.shrunk_budgets.into_iter().map(Into::into).collect(),
            term_savings: forecast.term_savings.into_iter().map(Into::into).collect(),
        }
    }
}

impl From<admin::TermSaving> for TermSaving {
    fn from(admin::TermSaving { vault, epochs, year_frost }: admin::TermSaving) -> Self {
        Self { vault, epochs, year_frost }
    }
}

impl From<admin::StoragePrices> for StoragePrices {
    fn from(prices: admin::StoragePrices) -> Self {
        let admin::StoragePrices { source, storage_frost, write_frost } = prices;
        Self { source, storage_frost, write_frost }
    }
}

impl From<admin::ShrunkBudget> for ShrunkBudget {
    fn from(budget: admin::ShrunkBudget) -> Self {
        Self {
            owner: some(budget.owner),
            max_frost_per_day: budget.max_frost_per_day,
            equivalent_frost_per_day: budget.equivalent_frost_per_day,
            since: time(budget.since_ms),
        }
    }
}

impl From<admin::RepackSaving> for RepackSaving {
    fn from(saving: admin::RepackSaving) -> Self {
        Self { vault: saving.vault, saving_frost: saving.saving_frost }
    }
}

impl From<admin::BudgetShortfall> for BudgetShortfall {
    fn from(shortfall: admin::BudgetShortfall) -> Self {
        Self {
            owner: some(shortfall.owner),
            max_frost_per_day: shortfall.max_frost_per_day,
            add_frost_per_day: shortfall.add_frost_per_day,
            expires_at: time(shortfall.expires_at_ms),
        }
    }
}

impl From<admin::Funding> for Funding {
    fn from(funding: admin::Funding) -> Self {
        Self {
            funded_until: time(funding.funded_until_ms),
            outlasts_forecast: funding.outlasts_forecast,
            problem: some(funding.problem),
            add_frost: funding.add_frost,
            add_mist: funding.add_mist,
            wallets: funding.wallets.into_iter().map(Into::into).collect(),
            price_margin_percent: funding.price_margin_percent,
            send_to: some(funding.send_to),
        }
    }
}

impl From<admin::Wallet> for Wallet {
    fn from(wallet: admin::Wallet) -> Self {
        let convert = |it: admin::CoinBalance| CoinBalance {
            spendable: it.spendable,
            unspendable: it.unspendable,
        };
        Self {
            address: wallet.address,
            wal: wallet.wal.map(convert),
            sui: wallet.sui.map(convert),
            problem: some(wallet.problem),
            is_main: wallet.is_main,
        }
    }
}
