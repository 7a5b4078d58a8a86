//! A year at steady prices, which the forecast must predict, and then years in which prices move by up to ten times.
//!
//! The publisher has a main wallet that refills the paying one. The operator sends exactly the amounts that the alerts state,
//! and raises the daily budget only by the amount that an alert states. No file may be lost.

use http::Method;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use serde_json::Value;
use wcdn_dev::standin::funds::{MAIN_WALLET_ADDRESS, WALLET_ADDRESS};
use wcdn_tests::eventually;

use super::{
    conditions::{Conditions, DAY, EPOCH, HOUR, epoch_end, log},
    deployment::Deployment,
    users::Users,
    vaults::{PHOTOS, Vault},
};

const VAULTS: [Vault; 3] = [
    Vault { first_files: 8, ..PHOTOS },
    Vault { name: "logs", epochs: 8, first_files: 4, ..PHOTOS },
    // Its first renewal is a month after the first rise, and then costs more than a day's budget for each blob.
    Vault { name: "scans", epochs: 30, first_files: 5, ..PHOTOS },
];

/// The lowest prices. A blob of the model then costs 0.28 WAL a year, like one of 10 MiB on mainnet.
const BASE_PERCENT: u64 = 10_000;

/// The first daily budget in FROST, which pays for four such blobs.
const FIRST_BUDGET: u64 = 1_200_000_000;

/// Maximum number of times that the operator must act in one step. Gas for a refill can take a second transfer.
const MAX_ACTIONS: usize = 4;

/// How often the operator had to act.
#[derive(Debug, Default)]
pub(super) struct Actions {
    pub(super) transfers: u64,
    pub(super) budget_raises: u64,
}

struct Operator {
    deployment: Deployment,
    budget: u64,
    actions: Actions,
}

/// Runs the steady year, and `moving_epochs` more.
pub(super) async fn run(seed: u64, moving_epochs: u64) -> Actions {
    let mut operator = Box::pin(Operator::start()).await;
    let forecast = operator.usage().await["renewals"]["yearFrost"].as_u64().unwrap();
    let paid_before = operator.paid().await;
    for _ in 0..365 * DAY / EPOCH {
        Box::pin(operator.run_epoch(1)).await;
    }
    let spent = operator.paid().await - paid_before;
    println!("the forecast was {forecast} FROST, and the year cost {spent}");
    assert!(forecast.abs_diff(spent) <= spent / 20);

    let random = &mut StdRng::seed_from_u64(seed);
    // The worst rise comes first, and without warning.
    let mut factor = 10;
    for _ in 0..moving_epochs {
        Box::pin(operator.run_epoch(factor)).await;
        if random.random_bool(0.2) {
            factor = random.random_range(1..=10);
        }
    }
    operator.actions
}

impl Operator {
    /// Stores the files, and leaves both wallets nearly empty.
    async fn start() -> Self {
        let mut deployment = Box::pin(Deployment::start(PHOTOS.epochs, |topology| {
            topology.control.storing.wallets = vec![MAIN_WALLET_ADDRESS, WALLET_ADDRESS];
            topology.control.storing.price_margin_percent = 20;
        }))
        .await;
        deployment.advance(2 * HOUR, conditions(1)).await;
        let mut users = Users::new(deployment);
        for vault in &VAULTS {
            users.create_vault(vault).await;
            for _ in 0..vault.first_files {
                users.upload_new(vault.name).await;
            }
        }
        let mut deployment = users.deployment;
        deployment.settle().await;
        deployment.simulator().change_publisher_faults(|faults| {
            faults.wallet_frost = Some(50_000_000);
            faults.wallet_mist = Some(0);
        });
        deployment.set_budget(FIRST_BUDGET).await;
        deployment.settle().await;
        Self { deployment, budget: FIRST_BUDGET, actions: Actions::default() }
    }

    /// Moves to the next epoch, whose prices are `factor` times the lowest, and continues day by day while there are purchases.
    async fn run_epoch(&mut self, factor: u64) {
        let mut time = epoch_end(self.deployment.now()) + 2 * HOUR;
        loop {
            let paid = self.paid().await;
            self.deployment.advance(time, conditions(factor)).await;
            self.deployment.settle().await;
            let storage_frost = conditions(factor).prices().storage;
            eventually("the forecast uses the new prices", async || {
                self.usage().await["renewals"]["prices"]["storageFrost"] == storage_frost
            })
            .await;
            self.follow_alerts().await;
            for file in self.deployment.settle().await {
                let is_stored = self.deployment.end_epoch(&file).is_some();
                assert!(is_stored && file.status == "certified", "{file:?}");
            }
            if self.paid().await == paid {
                return;
            }
            time = self.deployment.now() + DAY + 60;
        }
    }

    async fn follow_alerts(&mut self) {
        for _ in 0..=MAX_ACTIONS {
            let Some((subject, amount)) = self.next_alert().await else { return };
            log(self.deployment.now(), &format!("adding {amount} to {subject}"));
            if subject == "deployment" {
                self.budget += amount;
                self.actions.budget_raises += 1;
                self.deployment.set_budget(self.budget).await;
            } else {
                self.actions.transfers += 1;
                self.deployment.simulator().change_publisher_faults(|faults| match subject {
                    "WAL" => faults.main_wallet_frost += amount,
                    _ => faults.main_wallet_mist += amount,
                });
                self.deployment.mark_changed();
            }
            self.deployment.settle().await;
        }
        panic!("the amounts in the alerts are never enough: {}", self.usage().await);
    }

    /// Returns the subject and the amount of a current alert. The usage summary shows whether to wait for one.
    async fn next_alert(&self) -> Option<(&'static str, u64)> {
        let found = parking_lot::Mutex::new(None);
        eventually("an alert states the amount that is missing", async || {
            let usage = self.usage().await;
            let Some(expected) = first_shortfall(&usage) else {
                return usage["funding"]["problem"].is_null();
            };
            let alerts = self.deployment.list("/alerts").await;
            let is_stated = alerts.iter().any(|alert| {
                alert["subject"] == expected.0 && stated_amount(alert) == Some(expected.1)
            });
            *found.lock() = is_stated.then_some(expected);
            is_stated
        })
        .await;
        found.into_inner()
    }

    async fn usage(&self) -> Value {
        self.deployment.call(Method::GET, "/usage", Value::Null).await
    }

    async fn paid(&self) -> u64 {
        self.deployment.publisher_stats().await["paid_frost"].as_u64().unwrap()
    }
}

fn conditions(factor: u64) -> Conditions {
    Conditions { price_percent: factor * BASE_PERCENT, ..Conditions::HEALTHY }
}

fn first_shortfall(usage: &Value) -> Option<(&'static str, u64)> {
    let amounts = [
        ("deployment", &usage["renewals"]["budgetShortfalls"][0]["addFrostPerDay"]),
        ("SUI", &usage["funding"]["addMist"]),
        ("WAL", &usage["funding"]["addFrost"]),
    ];
    amounts.into_iter().find_map(|(subject, amount)| {
        Some((subject, amount.as_u64().filter(|amount| *amount > 0)?))
    })
}

/// Parses the amount in "…; add 1.2050 WAL…", in billionths.
fn stated_amount(alert: &Value) -> Option<u64> {
    let (_, rest) = alert["summary"].as_str()?.split_once("; add ")?;
    let (amount, _) = rest.split_once(' ')?;
    Some(amount.replace('.', "").parse::<u64>().ok()? * 100_000)
}
