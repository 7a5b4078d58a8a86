//! Simulated years of renewals, by the real control plane on a wall clock that jumps.
//!
//! The simulator decides whether a file is lost. `scenario.rs` describes what a seed generates, and `model.rs` what must hold.
//! The extended tests run five years, with seeds 3 and 4 if `WCDN_RENEWAL_SEEDS=3..5`.
//! A seed fixes the scenario, but not the order of concurrent purchases.

#[path = "renewal_model/conditions.rs"]
mod conditions;
#[path = "renewal_model/deployment.rs"]
mod deployment;
#[path = "renewal_model/ledger.rs"]
mod ledger;
#[path = "renewal_model/model.rs"]
mod model;
#[path = "renewal_model/priorities.rs"]
mod priorities;
#[path = "renewal_model/scenario.rs"]
mod scenario;

use std::ops::Range;

use self::{model::Model, scenario::Scenario};

/// Limit on the total cost, relative to renewing every blob in its last epoch. Early starts add about 2%.
const MAX_COST_RATIO: f64 = 1.1;

/// Returns the even or the odd seeds to run. Each half has its own tests, because one seed takes minutes.
///
/// The harness shows a test's output, with its seed and history, if the test fails.
fn seeds(parity: u64) -> Vec<u64> {
    let seeds = std::env::var("WCDN_RENEWAL_SEEDS").unwrap_or_else(|_| "0..2".to_owned());
    let (start, end) = seeds.split_once("..").expect("WCDN_RENEWAL_SEEDS is a range such as 3..5");
    let all: Range<u64> = start.parse().unwrap()..end.parse().unwrap();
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
async fn extended_five_years_with_enough_money_and_short_outages_lose_no_file_even_seeds() {
    run_five_years_with_enough_money(seeds(0)).await;
}

#[tokio::test]
async fn extended_five_years_with_enough_money_and_short_outages_lose_no_file_odd_seeds() {
    run_five_years_with_enough_money(seeds(1)).await;
}

#[tokio::test]
async fn extended_five_years_with_shortages_alert_before_and_after_every_loss_even_seeds() {
    run_five_years_with_shortages(seeds(0)).await;
}

#[tokio::test]
async fn extended_five_years_with_shortages_alert_before_and_after_every_loss_odd_seeds() {
    run_five_years_with_shortages(seeds(1)).await;
}
