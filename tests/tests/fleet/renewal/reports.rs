//! The usage summary, alerts, `wcdn doctor`, files and sites report what renewals cost, and when they fail.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_dev::standin::{faults::Faults, full_node::FullNodeFaults};
use wcdn_proto::Span;
use wcdn_tests::{Fleet, bytes, eventually, sites, uploader};

use crate::support::account::{Account, text};

const ONE_WAL: u64 = 1_000_000_000;

/// Starts a network, and waits until its control plane knows the epoch and the wallet's balance.
async fn start() -> (Fleet, Account) {
    let fleet = Box::pin(Fleet::single(|topology| {
        uploader::quick_retries(topology);
        sites::configure(topology);
        topology.control.walrus.refresh_interval = Span::millis(200);
        topology.control.alerts.interval = Span::secs(1);
    }))
    .await;
    let operator = Account::new(&fleet, &fleet.cluster.control_plane().unwrap().key);
    eventually("the funding is known", async || funding(&operator).await["problem"].is_null())
        .await;
    (fleet, operator)
}

/// Creates an owner with a key and a renewing vault that have its name.
async fn tenant(fleet: &Fleet, operator: &Account, name: &str) -> Account {
    operator.rest.has_tenant(name).await;
    let key =
        operator.post("/keys", json!({"name": name, "scopes": ["*"], "owners": [name]})).await;
    let tenant = Account::new(fleet, &text(&key["key"]));
    tenant.rest.has_vault(json!({"name": name, "renew": true, "batch": false})).await;
    tenant
}

fn change_wallet(fleet: &Fleet, change: impl FnOnce(&mut Faults)) {
    fleet.cluster.standin().unwrap().change_publisher_faults(change);
}

async fn funding(operator: &Account) -> Value {
    operator.get("/usage").await["funding"].take()
}

async fn renewals(account: &Account) -> Value {
    account.get("/usage").await["renewals"].take()
}

/// Waits until a rule fires, and returns the alert's summary.
async fn alert_summary(operator: &Account, rule: &str) -> String {
    let find = async || {
        let alerts = operator.get("/alerts").await;
        alerts["items"].as_array().unwrap().iter().find(|alert| alert["rule"] == rule).cloned()
    };
    eventually(&format!("{rule} fires"), async || find().await.is_some()).await;
    text(&find().await.unwrap()["summary"])
}

/// Runs the doctor, and returns the name of each check that has this status.
async fn checks_with_status(operator: &Account, status: &str) -> Vec<String> {
    let report = operator.post("/doctor", json!({})).await;
    let checks = report["checks"].as_array().unwrap().iter();
    checks.filter(|check| check["status"] == status).map(|check| text(&check["name"])).collect()
}

/// Waits until a file, the site `shop` and its deploy all show a problem, in the API and in the CLI.
async fn wait_for_problem(operator: &Account, file: &str, expected: &str) {
    for (path, pointer) in [
        (format!("/files/{file}"), "/renewalProblem"),
        ("/sites/shop/deploys".to_owned(), "/items/0/problem"),
        ("/sites".to_owned(), "/items/0/renewalProblem"),
    ] {
        eventually(&format!("{path} shows {expected:?}"), async || {
            let response = operator.get(&path).await;
            let problem = response.pointer(pointer).and_then(Value::as_str);
            problem.is_some_and(|problem| problem.contains(expected))
        })
        .await;
    }
    assert_contains(&operator.run("sites show shop").await, expected);
    assert_contains(&operator.run(&format!("files show {file}")).await, expected);
}

#[track_caller]
fn assert_contains(text: &str, expected: &str) {
    assert!(text.contains(expected), "{expected:?} is not in {text:?}");
}

#[tokio::test]
async fn tenants_see_only_their_own_renewals_and_budget() {
    let (fleet, operator) = start().await;
    let ann = tenant(&fleet, &operator, "ann").await;
    let bob = tenant(&fleet, &operator, "bob").await;
    for (account, vault) in [(&ann, "ann"), (&bob, "bob")] {
        let file = account.rest.upload_to(vault, "same", &bytes(1, 100)).await;
        account.rest.sees(&file, "certified", 0).await;
    }

    // The shared blob is renewed once, but neither tenant can tell who pays.
    let year_frost = renewals(&operator).await["yearFrost"].take();
    assert!(year_frost.as_u64() > Some(0));
    for account in [&ann, &bob] {
        assert_eq!(renewals(account).await["yearFrost"], year_frost);
        assert_eq!(funding(account).await, Value::Null);
        for (method, path) in
            [(Method::POST, "/doctor"), (Method::GET, "/alerts"), (Method::GET, "/status")]
        {
            assert_eq!(account.send(method, path, Value::Null).await.status, StatusCode::FORBIDDEN);
        }
    }

    for (account, owner) in [(&ann, "ann"), (&bob, "bob")] {
        operator.run(&format!("owners limit {owner} --budget 0.0001")).await;
        let shortfalls = renewals(account).await["budgetShortfalls"].take();
        let [shortfall] = &shortfalls.as_array().unwrap()[..] else { panic!("{shortfalls}") };
        assert!(shortfall["owner"] == owner && shortfall["addFrostPerDay"].as_u64() > Some(0));
    }
    let summary = alert_summary(&operator, "renewal-budget-short").await;
    assert_contains(&summary, "The daily budget of owner");
    assert_contains(&summary, "WAL per day to its 0.0001 WAL");
}

#[tokio::test]
async fn a_wallet_that_runs_out_within_60_days_raises_an_alert_with_the_amount_to_add() {
    let (fleet, operator) = start().await;
    let ann = tenant(&fleet, &operator, "ann").await;
    let file = ann.rest.upload_to("ann", "a", &bytes(1, 100)).await;
    let cost = ann.rest.sees(&file, "certified", 0).await["costFrost"].as_u64().unwrap();
    assert_eq!(funding(&operator).await["addFrost"], 0);

    // An epoch lasts a day, so the file is renewed several times within 60 days.
    change_wallet(&fleet, |wallet| {
        wallet.wallet_frost = Some(cost);
        wallet.unspendable_frost = 5 * ONE_WAL;
    });
    let summary = alert_summary(&operator, "renewal-wallet-short").await;
    let amount = summary.rsplit_once("; ").unwrap().1.strip_suffix('.').unwrap();
    assert!(amount.starts_with("add 0.") && amount.ends_with(" WAL"), "{summary}");
    let usage = operator.run("usage").await;
    for expected in [amount, "funded   until 2", "5.0000 WAL unspendable"] {
        assert_contains(&usage, expected);
    }
    let health = operator.get("/status").await["health"].take();
    assert!(
        health["funding"]["state"] == "critical" && health["fundedUntil"].is_string(),
        "{health}"
    );
    assert_contains(&health["funding"].to_string(), amount);
    let key = operator
        .post("/keys", json!({"name": "monitor", "scopes": ["nodes:read"], "allTenants": true}))
        .await;
    let health = Account::new(&fleet, &text(&key["key"])).get("/status").await["health"].take();
    assert!(health["funding"]["state"] == "unknown" && health["fundedUntil"].is_null(), "{health}");
    let warnings = checks_with_status(&operator, "warn").await;
    assert_eq!(warnings.iter().filter(|name| *name == "wallet").count(), 2, "{warnings:?}");
}

#[tokio::test]
async fn a_price_rise_shows_without_a_purchase_in_the_forecast_and_in_each_visible_budget() {
    let (fleet, operator) = start().await;
    let ann = tenant(&fleet, &operator, "ann").await;
    let bob = tenant(&fleet, &operator, "bob").await;
    let file = ann.rest.upload_to("ann", "a", &bytes(1, 100)).await;
    ann.rest.sees(&file, "certified", 0).await;
    operator.run("owners limit ann --budget 2").await;
    let chain = &fleet.cluster.standin().unwrap().chain;
    let first = chain.prices();
    let year_frost = renewals(&ann).await["yearFrost"].as_u64().unwrap();

    // The budget's price is recorded in the background, at one of these steps.
    let factor = AtomicU64::new(1);
    eventually("the budget has shrunk", async || {
        let factor = factor.fetch_add(1, Relaxed) + 1;
        chain.change(|state| {
            state.prices.storage = factor * first.storage;
            state.prices.write = factor * first.write;
        });
        !renewals(&ann).await["shrunkBudgets"][0].is_null()
    })
    .await;
    let factor = factor.into_inner();
    let is_current = async || renewals(&ann).await["yearFrost"] == factor * year_frost;
    eventually("the forecast follows the prices", is_current).await;

    let forecast = renewals(&ann).await;
    assert_eq!(forecast["prices"]["source"], "chain");
    let budget = &forecast["shrunkBudgets"][0];
    assert!(budget["equivalentFrostPerDay"].as_u64() > Some(2 * ONE_WAL), "{budget}");
    assert_eq!(renewals(&bob).await["shrunkBudgets"], json!([]));
    let usage = operator.run("usage").await;
    assert_contains(&usage, "read from the chain");
    assert_contains(&usage, "raise the daily budget of owner \"ann\" from 2.0000 WAL to ");
    assert!(checks_with_status(&operator, "warn").await.iter().any(|name| name == "prices"));

    operator.run("owners limit ann --budget 3").await;
    assert_eq!(renewals(&ann).await["shrunkBudgets"], json!([]));
}

#[tokio::test]
async fn usage_names_the_cost_of_a_short_term_until_its_command_is_run() {
    let (fleet, operator) = start().await;
    let ann = tenant(&fleet, &operator, "ann").await;
    let bob = tenant(&fleet, &operator, "bob").await;
    operator.run("vaults update ann --epochs 2").await;
    for (account, vault, seed) in [(&ann, "ann", 1), (&bob, "bob", 2)] {
        let file = account.rest.upload_to(vault, "a", &bytes(seed, 100)).await;
        account.rest.sees(&file, "certified", 0).await;
    }
    assert_eq!(renewals(&bob).await["termSavings"], json!([]));
    let before = renewals(&ann).await;
    assert_contains(&operator.run("usage").await, "`wcdn vaults update VAULT --epochs 26`");

    operator.run("vaults update ann --epochs 26").await;
    let after = renewals(&ann).await;
    assert_eq!(after["termSavings"], json!([]));
    let saved = before["yearFrost"].as_u64().unwrap() - after["yearFrost"].as_u64().unwrap();
    let promised = before["termSavings"][0]["yearFrost"].as_u64().unwrap();
    // Unlike an average year, the next one begins with a renewal, and can end with one.
    let renewal_frost = fleet.cluster.standin().unwrap().chain.prices().storage * 26;
    assert!(saved.abs_diff(promised) < 2 * renewal_frost, "{saved} of {promised}");
}

#[tokio::test]
async fn prices_from_the_chain_survive_a_restart_while_the_full_node_is_down() {
    let (mut fleet, operator) = start().await;
    let simulator = fleet.cluster.standin().unwrap();
    let storage = 7 * simulator.chain.prices().storage;
    // The second change shows only after the pass that saved the first has ended.
    for write in [1, 2] {
        simulator.chain.change(|state| {
            state.prices.storage = storage;
            state.prices.write = write;
        });
        let is_read = async || renewals(&operator).await["prices"]["writeFrost"] == write;
        eventually("the prices are read", is_read).await;
    }
    let faults = FullNodeFaults { status: Some(StatusCode::BAD_GATEWAY), ..Default::default() };
    simulator.full_node.set_faults(faults);
    fleet.stop_control_plane().await;
    fleet.start_control_plane_unsettled().await;

    let operator = Account::new(&fleet, &fleet.cluster.control_plane().unwrap().key);
    let prices = renewals(&operator).await["prices"].take();
    assert!(prices["source"] == "chain" && prices["storageFrost"] == storage, "{prices}");
}

#[tokio::test]
async fn payment_errors_fail_the_doctor_while_the_balance_is_unknown() {
    let (fleet, operator) = start().await;
    let faults = FullNodeFaults { status: Some(StatusCode::BAD_GATEWAY), ..Default::default() };
    fleet.cluster.standin().unwrap().full_node.set_faults(faults);
    let is_unknown = async || funding(&operator).await["fundedUntil"].is_null();
    eventually("the balance is unknown", is_unknown).await;
    let unknown = funding(&operator).await;
    let wallet = &unknown["wallets"][0];
    assert!(unknown["addFrost"].is_null() && wallet["wal"].is_null(), "{unknown}");
    assert!(wallet["problem"].is_string(), "{unknown}");

    change_wallet(&fleet, |wallet| wallet.wallet_frost = Some(0));
    let ann = tenant(&fleet, &operator, "ann").await;
    ann.rest.upload_to("ann", "a", &bytes(1, 100)).await;
    assert_contains(&alert_summary(&operator, "uploads-blocked").await, "wallet may be empty");
    assert!(checks_with_status(&operator, "fail").await.iter().any(|name| name == "wallet"));
}

#[tokio::test]
async fn a_failed_renewal_shows_on_the_site_and_its_loss_stays_until_it_is_acknowledged() {
    let (fleet, operator) = start().await;
    operator.host("shop", &[("index.html", "<h1>Shop</h1>")]).await;
    let id = text(&operator.get("/files").await["items"][0]["id"]);
    let end_epoch = operator.rest.sees(&id, "certified", 0).await["endEpoch"].as_u64().unwrap();
    let end_epoch = u32::try_from(end_epoch).unwrap();
    // This stores the deploy's count of files, which must not hide the problems below.
    assert!(operator.get("/sites/shop/deploys").await["items"][0]["problem"].is_null());

    change_wallet(&fleet, |wallet| wallet.wallet_frost = Some(0));
    let chain = &fleet.cluster.standin().unwrap().chain;
    chain.change(|state| state.epoch = end_epoch - 1);
    wait_for_problem(&operator, &id, "wallet").await;
    assert_eq!(renewals(&operator).await["filesAtRisk"], 1);
    assert!(checks_with_status(&operator, "fail").await.iter().any(|name| name == "renewals"));

    chain.change(|state| state.epoch = end_epoch);
    wait_for_problem(&operator, &id, "trying to store").await;
    assert_eq!(renewals(&operator).await["filesExpired"], 1);
    assert_contains(&alert_summary(&operator, "renewing-files-expired").await, "site-shop");
    let has_loss = async || {
        checks_with_status(&operator, "fail").await.iter().any(|name| name == "expired-files")
    };
    assert!(has_loss().await);
    assert_contains(&operator.run("alerts acknowledge").await, "site-shop");
    assert!(!has_loss().await);
    assert!(checks_with_status(&operator, "warn").await.iter().any(|name| name == "renewals"));
    let audit = operator.get("/audit?action=alert.acknowledge").await;
    assert_eq!(audit["items"][0]["detail"]["files"], 1, "{audit}");
}
