//! Simulated years of renewals, by the real control plane on a wall clock that jumps.
//!
//! The simulator decides whether a file is lost. `scenario.rs` describes what a seed generates, and `model.rs` what must hold.
//! Mixed scenarios add an edge, a full spool, repacking, protected sites, S3 and recoveries from backups.
//! The extended tests run five years, or further mixed scenarios, with seeds 3 and 4 if `WCDN_RENEWAL_SEEDS=3..5`.
//! A seed fixes the scenario, but not the order of concurrent purchases.

#[path = "renewal_model/clients.rs"]
mod clients;
#[path = "renewal_model/conditions.rs"]
mod conditions;
#[path = "renewal_model/deployment.rs"]
mod deployment;
#[path = "renewal_model/disaster.rs"]
mod disaster;
#[path = "renewal_model/expected.rs"]
mod expected;
#[path = "renewal_model/expiry.rs"]
mod expiry;
#[path = "renewal_model/harm.rs"]
mod harm;
#[path = "renewal_model/ledger.rs"]
mod ledger;
#[path = "renewal_model/model.rs"]
mod model;
#[path = "renewal_model/player.rs"]
mod player;
#[path = "renewal_model/prices.rs"]
mod prices;
#[path = "renewal_model/priorities.rs"]
mod priorities;
#[path = "renewal_model/privacy.rs"]
mod privacy;
#[path = "renewal_model/readable.rs"]
mod readable;
#[path = "renewal_model/scenario.rs"]
mod scenario;
#[path = "renewal_model/users.rs"]
mod users;
#[path = "renewal_model/vaults.rs"]
mod vaults;

use std::{collections::BTreeSet, ops::Range};

use self::{model::Model, scenario::Scenario};

/// Limit on the total cost, relative to renewing every blob in its last epoch. Early starts add about 2%.
const MAX_COST_RATIO: f64 = 1.1;

/// The seed of the mixed scenario in `make test`. Most seeds lack one or two of [`MIXED_CASES`].
const MIXED_SEED: u64 = 8;

/// Every kind of action, and the situations in which features have harmed each other.
const MIXED_CASES: [&str; 23] = [
    "upload",
    "overwrite",
    "delete",
    "deploy",
    "delete a deploy",
    "create a protected site",
    "protect a site",
    "make a vault private",
    "move a plain file into a private vault",
    "fill the spool",
    "free the spool",
    "restart",
    "recover",
    "repack",
    "encryption at renewal",
    "upload after a wait for budget",
    "renewal with a full spool",
    "recovery after a site's repack",
    "recovery after a deploy's deletion",
    "recovery loses an S3 object",
    "recovery loses a deploy",
    "recovery loses a budget",
    "recovery recreates a protected site",
];

/// Returns the even or the odd seeds to run. Each half has its own tests, because one seed takes minutes.
///
/// The harness shows a test's output, with its seed and history, if the test fails.
fn seeds(parity: u64, default: Range<u64>) -> Vec<u64> {
    let all = std::env::var("WCDN_RENEWAL_SEEDS").map_or(default, |seeds| {
        let (start, end) =
            seeds.split_once("..").expect("WCDN_RENEWAL_SEEDS is a range such as 3..5");
        start.parse().unwrap()..end.parse().unwrap()
    });
    all.filter(|seed| seed % 2 == parity).collect()
}

async fn run_with_enough_money(scenario: Scenario, min_renewals: u64) {
    let seed = scenario.seed;
    let outcome = Box::pin(Model::run(scenario)).await;
    assert!(outcome.renewals > min_renewals, "seed {seed}: {outcome:?}");
    assert!(outcome.early_renewals > 0, "seed {seed}: {outcome:?}");
    assert!(outcome.steps_in_outage > 0, "seed {seed}: {outcome:?}");
    assert!(outcome.cost_ratio <= MAX_COST_RATIO, "seed {seed}: {outcome:?}");
}

async fn run_five_years_with_enough_money(seeds: Vec<u64>) {
    for seed in seeds {
        run_with_enough_money(Scenario::sufficient(seed), 150).await;
    }
}

async fn run_five_years_with_shortages(seeds: Vec<u64>) {
    for seed in seeds {
        let outcome = Box::pin(Model::run(Scenario::insufficient(seed))).await;
        assert!(outcome.renewals > 0, "seed {seed}: {outcome:?}");
        assert!(!outcome.lost_vaults.is_empty(), "seed {seed}: {outcome:?}");
    }
}

/// Runs a mixed scenario, and returns the cases that it has covered.
async fn run_mixed(seed: u64) -> BTreeSet<&'static str> {
    let outcome = Box::pin(Model::run(Scenario::mixed(seed))).await;
    assert!(outcome.renewals > 0, "seed {seed}: {outcome:?}");
    assert!(outcome.cases.contains("recover"), "seed {seed}: {outcome:?}");
    outcome.cases
}

#[tokio::test]
async fn months_with_enough_money_and_short_outages_lose_no_file() {
    run_with_enough_money(Scenario::short_sufficient(0), 45).await;
}

#[tokio::test]
async fn months_with_shortages_alert_before_and_after_every_loss() {
    let outcome = Box::pin(Model::run(Scenario::short_insufficient(1))).await;
    assert!(outcome.renewals > 0, "{outcome:?}");
    for vault in ["logs", "scans", "archive"] {
        assert!(outcome.lost_vaults.contains(vault), "{vault}: {outcome:?}");
    }
}

#[tokio::test]
async fn the_forecast_holds_and_following_the_alerts_through_a_price_rise_loses_no_file() {
    let actions = Box::pin(prices::run(0, 10)).await;
    assert!(actions.transfers > 2 && actions.budget_raises > 0, "{actions:?}");
}

#[tokio::test]
async fn extended_following_the_alerts_through_years_of_moving_prices_loses_no_file() {
    for seed in [seeds(0, 1..3), seeds(1, 1..3)].concat() {
        let actions = Box::pin(prices::run(seed, 52)).await;
        assert!(actions.transfers > 2 && actions.budget_raises > 0, "seed {seed}: {actions:?}");
    }
}

#[tokio::test]
async fn months_of_mixed_features_stay_readable_and_private_and_report_all_harm() {
    assert_eq!(run_mixed(MIXED_SEED).await, BTreeSet::from(MIXED_CASES));
}

#[tokio::test]
async fn extended_five_years_with_enough_money_and_short_outages_lose_no_file_even_seeds() {
    run_five_years_with_enough_money(seeds(0, 0..2)).await;
}

#[tokio::test]
async fn extended_five_years_with_enough_money_and_short_outages_lose_no_file_odd_seeds() {
    run_five_years_with_enough_money(seeds(1, 0..2)).await;
}

#[tokio::test]
async fn extended_five_years_with_shortages_alert_before_and_after_every_loss_even_seeds() {
    run_five_years_with_shortages(seeds(0, 0..2)).await;
}

#[tokio::test]
async fn extended_five_years_with_shortages_alert_before_and_after_every_loss_odd_seeds() {
    run_five_years_with_shortages(seeds(1, 0..2)).await;
}

#[tokio::test]
async fn extended_mixed_features_stay_readable_and_private_and_report_all_harm_even_seeds() {
    for seed in seeds(0, 0..4) {
        run_mixed(seed).await;
    }
}

#[tokio::test]
async fn extended_mixed_features_stay_readable_and_private_and_report_all_harm_odd_seeds() {
    for seed in seeds(1, 0..4) {
        run_mixed(seed).await;
    }
}
