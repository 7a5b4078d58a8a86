//! The sentences in which files, sites, alerts and `wcdn doctor` report renewal problems.

use std::cmp::Reverse;

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    alerts::BlockedUploads, files::model::RenewalStatus, publishing::expiry::ExpiryLoss,
};

use super::{census::Census, plan::BudgetShortfall, shrunk_budgets::ShrunkBudget};
use crate::sentence::count;

/// A coin that must be added to the publishers' wallets.
#[derive(Debug)]
pub(crate) struct CoinShortfall {
    /// "WAL" or "SUI".
    pub(crate) coin: &'static str,
    /// The amount to add, in FROST or MIST.
    pub(crate) amount: u64,
    pub(crate) message: String,
}

/// FROST in a WAL, and MIST in a SUI.
const UNITS_PER_COIN: u64 = 1_000_000_000;

/// The smallest amount that is shown, 0.0001 of a coin. Like the CLI and the dashboard, messages omit the rest.
const SHOWN_UNITS: u64 = 100_000;

/// Number of vaults that a message names.
const MAX_NAMED_VAULTS: usize = 5;

const RECOVERING: &str =
    "the storage has expired, and WCDN is trying to store the data again from the edges' caches";

/// Rounds an amount to add up, so that adding the amount that is shown is enough.
pub(crate) fn round_up(units: u64) -> u64 {
    units.div_ceil(SHOWN_UNITS).saturating_mul(SHOWN_UNITS)
}

/// Formats FROST as "WAL", or MIST as "SUI".
pub(crate) fn amount(units: u64, coin: &str) -> String {
    format!("{}.{:04} {coin}", units / UNITS_PER_COIN, units % UNITS_PER_COIN / SHOWN_UNITS)
}

/// Formats the date (UTC) of a Unix time in milliseconds.
pub(crate) fn date(time_ms: u64) -> String {
    let time =
        i64::try_from(time_ms).ok().and_then(|it| jiff::Timestamp::from_millisecond(it).ok());
    time.map(|time| time.strftime("%Y-%m-%d").to_string()).unwrap_or_default()
}

/// Describes the renewal of a file or a deploy. The result is empty if nothing has gone wrong.
pub(crate) fn status(RenewalStatus { error, is_recovering }: &RenewalStatus) -> String {
    match (*is_recovering, error.is_empty()) {
        (false, true) => String::new(),
        (false, false) => format!("renewal failed: {error}"),
        (true, true) => RECOVERING.to_owned(),
        (true, false) => format!("{RECOVERING}; last error: {error}"),
    }
}

pub(crate) fn at_risk(files: u64) -> String {
    format!("{} may expire before renewal", count(files, "file"))
}

/// Describes the failing renewals of a census, with the error that affects the most files in one group.
pub(crate) fn failing(files: u64, census: &Census) -> String {
    let groups = census.groups.iter().filter(|group| group.is_failing());
    let error = groups.max_by_key(|group| group.files).map_or("", |group| group.problem.as_str());
    format!("the renewal of {} failed: {error}", count(files, "file"))
}

pub(crate) fn budget_shortfall(shortfall: &BudgetShortfall) -> String {
    let budget = budget_name(shortfall.owner.as_deref());
    format!(
        "{budget} is too small to renew the files that expire on {}; add {} per day to its {}",
        date(shortfall.expires_at_ms),
        amount(round_up(shortfall.missing_frost_per_day()), "WAL"),
        amount(shortfall.max_frost_per_day, "WAL"),
    )
}

pub(crate) fn shrunk_budget(budget: &ShrunkBudget) -> String {
    format!(
        "{} of {} buys less storage than on {}, because prices have risen; the same storage now needs {}",
        budget_name(budget.owner.as_deref()),
        amount(budget.max_frost_per_day, "WAL"),
        date(budget.since_ms),
        amount(round_up(budget.equivalent_frost_per_day), "WAL"),
    )
}

fn budget_name(owner: Option<&str>) -> String {
    match owner {
        Some(owner) => format!("the daily budget of owner {owner:?}"),
        None => "the deployment's daily budget".to_owned(),
    }
}

/// Describes each coin that must be added, WAL first.
pub(crate) fn wallet_shortfalls(funding: &admin::Funding) -> Vec<CoinShortfall> {
    let wallet = match funding.send_to.as_str() {
        "" => String::new(),
        address => format!(" to the main wallet {address}"),
    };
    let margin = match funding.price_margin_percent {
        0 => String::new(),
        percent => format!(" if prices rise by {percent}%"),
    };
    let mut shortfalls = Vec::new();
    for (coin, missing, margin) in
        [("WAL", funding.add_frost, margin.as_str()), ("SUI", funding.add_mist, "")]
    {
        if let Some(missing @ 1..) = missing {
            let message = format!(
                "the publishers' wallets cannot pay for the renewals of the next 60 days{margin}; \
                 add {}{wallet}",
                amount(round_up(missing), coin)
            );
            shortfalls.push(CoinShortfall { coin, amount: missing, message });
        }
    }
    shortfalls
}

/// Describes unacknowledged losses, unless there are none.
pub(crate) fn losses(losses: &[ExpiryLoss]) -> Option<String> {
    let last_ms = losses.iter().map(|loss| loss.last_at_ms).max()?;
    let files = count(losses.iter().map(|loss| loss.files).sum(), "file");
    let mut largest_first = Vec::from_iter(losses);
    largest_first.sort_by_key(|loss| Reverse(loss.files));
    let named = largest_first.iter().take(MAX_NAMED_VAULTS);
    let mut vaults =
        Vec::from_iter(named.map(|loss| format!("{} in {:?}", loss.files, loss.vault)));
    if losses.len() > MAX_NAMED_VAULTS {
        vaults.push(format!(
            "and more in {}",
            count((losses.len() - MAX_NAMED_VAULTS) as u64, "other vault")
        ));
    }
    Some(format!(
        "{files} expired although renewal is on, most recently on {}: {}",
        date(last_ms),
        vaults.join(", ")
    ))
}

/// Describes the uploads that need an operator by their first problem, unless there are none.
pub(crate) fn blocked_uploads(blocked: &[BlockedUploads]) -> Option<String> {
    let problem = &blocked.first()?.problem;
    let uploads = count(blocked.iter().map(|it| it.uploads).sum(), "upload");
    Some(format!("{uploads} cannot be stored: {problem}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortfall_names_the_budget_and_rounds_the_amount_to_add_up() {
        let shortfall = BudgetShortfall {
            owner: Some("ann".to_owned()),
            max_frost_per_day: 170_000_000,
            needed_frost_per_day: 335_000_001,
            expires_at_ms: 1_798_761_600_000,
        };
        assert_eq!(
            budget_shortfall(&shortfall),
            "the daily budget of owner \"ann\" is too small to renew the files that expire on 2027-01-01; \
             add 0.1651 WAL per day to its 0.1700 WAL"
        );
        let funding = admin::Funding { add_mist: Some(1), ..Default::default() };
        assert!(wallet_shortfalls(&funding)[0].message.ends_with("add 0.0001 SUI"));
    }
}
