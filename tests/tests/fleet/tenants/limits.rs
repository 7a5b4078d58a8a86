//! Suspensions, traffic caps and storage budgets.

use std::time::Duration;

use http::Method;
use serde_json::json;
use tokio::time::Instant;
use wcdn_proto::Span;
use wcdn_tests::{bytes, eventually, timed::assert_within, uploader::plain_vault};

use crate::support::{
    account::{success, text},
    network::{Database, Network},
};

const SITE: &str = "http://shop.localhost/";

on_both_databases!(
    only_an_operator_lifts_a_suspension,
    timed_a_site_stops_at_its_cap_and_returns_when_it_is_raised,
    an_owners_budget_holds_back_only_its_own_uploads,
);

async fn only_an_operator_lifts_a_suspension(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let (ann, operator) = (network.tenant("ann").await, &network.operator);
    ann.host("shop", &[("index.html", "1"), ("_redirects", "/go https://example.com/")]).await;
    ann.store("ann", "a", "a").await;
    let file = "http://cdn.test/cdn/n/ann/a";

    operator.run(&format!("sites suspend {SITE}go --reason phishing --wait")).await;
    assert_eq!(network.assert_status(&format!("{SITE}go"), 451).await.code(), "SUSPENDED");
    network.assert_status(file, 200).await;
    assert_eq!(ann.get("/usage").await["limits"][0]["reason"], "phishing");
    ann.assert_fails("sites resume shop", "KEY_LIMITED_TO_VAULTS").await;
    ann.run("sites limit shop --traffic 1TiB --wait").await;
    operator.run("owners resume ann --wait").await;
    ann.sites.deploy("shop", &[("index.html", "2")]).await;
    network.assert_status(SITE, 451).await;
    ann.sites.delete_site("shop").await;
    ann.host("shop", &[("index.html", "3")]).await;
    network.assert_status(SITE, 451).await;
    network.add_domain("shop", "shop.test").await;
    ann.host("moved", &[("index.html", "3")]).await;
    network.add_domain("moved", "shop.test").await;
    eventually("the suspension follows the domain", async || {
        network.visit("http://moved.localhost/").await.status == 451
    })
    .await;
    operator.run("sites resume shop --wait").await;
    assert_eq!(network.visit(SITE).await.body, "3");

    operator.run(&format!("vaults suspend {file} --wait")).await;
    success(ann.send(Method::PATCH, "/vaults/ann", json!({"name": "renamed"})).await);
    ann.rest.has_vault(json!({"name": "ann"})).await;
    ann.store("ann", "a", "b").await;
    network.assert_status(file, 451).await;
    network.assert_status("http://cdn.test/cdn/n/renamed/a", 451).await;

    ann.rest.has_vault(json!({"name": "other"})).await;
    assert_eq!(
        ann.send(Method::PATCH, "/files/ann%2Fa", json!({"vault": "other"})).await.status,
        403
    );

    operator.run(&format!("owners suspend {SITE} --wait")).await;
    ann.host("later", &[("index.html", "4")]).await;
    network.assert_status("http://later.localhost/", 451).await;
    let audit = operator.get("/audit?action=tenant.suspend").await;
    assert_eq!(audit["items"].as_array().unwrap().len(), 3);
}

async fn timed_a_site_stops_at_its_cap_and_returns_when_it_is_raised(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let (ann, bob, operator) =
        (network.tenant("ann").await, network.tenant("bob").await, &network.operator);
    ann.host("shop", &[("index.html", &"a".repeat(1_000))]).await;
    operator.run("sites limit shop --traffic 1000B").await;
    ann.assert_fails("sites limit shop --traffic 1001B", "only an operator can raise").await;
    ann.run("sites limit shop --traffic 0").await;
    bob.assert_fails("sites limit shop --traffic 1B", "SITE_UNKNOWN").await;
    bob.assert_fails("vaults limit ann --traffic 1B", "VAULT_UNKNOWN").await;
    bob.assert_fails("owners limit ann --traffic 1B", "KEY_LIMITED_TO_VAULTS").await;
    assert_eq!(bob.get("/usage?owner=ann").await["limits"], json!([]));

    network.assert_status(SITE, 200).await;
    let reached = Instant::now();
    // HEAD requests add no traffic.
    let head = || network.fleet.client.request(Method::HEAD, &network.fleet.edge(0, "/"));
    eventually("the site is capped", async || {
        head().header("host", "shop.localhost").send().await.status == 429
    })
    .await;
    assert_within(reached.elapsed(), Duration::from_secs(30));
    ann.sites.delete_site("shop").await;
    ann.host("shop", &[("index.html", "new")]).await;
    let reply = network.assert_status(SITE, 429).await;
    assert_eq!((&*reply.code(), reply.header("retry-after")), ("SITE_TRAFFIC_CAP", "60"));

    let raised = Instant::now();
    operator.run("sites limit shop --traffic 1MiB --wait").await;
    assert_eq!(network.visit(SITE).await.body, "new");
    assert_within(raised.elapsed(), Duration::from_secs(5));

    for (cap, status) in [("1200B", 200), ("900B", 429), ("0", 200)] {
        ann.run(&format!("sites limit shop --traffic {cap} --wait")).await;
        network.assert_status(SITE, status).await;
    }
    for (action, count) in [("cap_warning", 1), ("cap_reached", 2)] {
        let audit = operator.get(&format!("/audit?action=tenant.{action}")).await;
        assert_eq!(audit["items"].as_array().unwrap().len(), count, "{audit}");
    }
}

async fn an_owners_budget_holds_back_only_its_own_uploads(database: Database) {
    let network = Network::start(database, |topology| {
        topology.control.storing.max_frost_per_day = 100_000_000_000;
    })
    .await;
    let (ann, bob, operator) =
        (network.tenant("ann").await, network.tenant("bob").await, &network.operator);
    operator.assert_fails("owners limit ann --budget 101", "exceeds the deployment's budget").await;
    operator.run("owners limit ann --budget 0.000000001").await;
    ann.assert_fails("owners limit ann --budget 5", "only an operator").await;

    let waiting = ann.rest.upload_to("ann", "a", &bytes(1, 100)).await;
    ann.rest.is_told(&waiting, "owner's daily storage budget").await;
    // Identical bytes must not wait for the other owner's budget either.
    bob.rest.sees(&bob.rest.upload_to("bob", "a", &bytes(1, 100)).await, "certified", 0).await;
    let waiting = ann.rest.upload_to("ann", "b", &bytes(2, 100)).await;
    ann.rest.is_told(&waiting, "owner's daily storage budget").await;
    operator.run("owners limit ann --budget 5").await;
    let cost = ann.rest.sees(&waiting, "certified", 0).await["costFrost"].as_u64().unwrap();

    eventually("the purchase is in the summary", async || {
        let usage = ann.get("/usage").await;
        usage["costFrost"] == cost
            && usage["limits"][0]["budget"]["remainingFrost"] == 5_000_000_000 - cost
    })
    .await;
    let usage = ann.run_json("usage").await;
    assert!(cost > 0 && usage["budget"].is_null(), "{usage}");
    let [expiry] = &usage["expiries"].as_array().unwrap()[..] else { panic!("{usage}") };
    assert!(
        expiry["vault"] == "ann" && expiry["estimatedRenewalFrost"].as_u64() > Some(0),
        "{usage}"
    );
}

#[tokio::test]
async fn shared_bytes_are_renewed_by_the_owner_that_has_a_budget_left() {
    let network = Network::start(Database::Sqlite, |it| {
        it.control.walrus.refresh_interval = Span::millis(500)
    })
    .await;
    let enter = async |epoch| {
        network.fleet.cluster.standin().unwrap().chain.change(|state| state.epoch = epoch);
        let committee = async || network.fleet.operator().status().await.committee;
        eventually("the epoch is known", async || {
            committee().await.is_some_and(|it| it.epoch == epoch)
        })
        .await;
    };
    let (operator, mut vaults) = (&network.operator, Vec::new());
    for owner in ["ann", "bob"] {
        operator.rest.has_tenant(owner).await;
        let vault = json!({"name": owner, "owner": owner, "epochs": 2, "renew": true});
        vaults.push((text(&operator.post("/vaults", plain_vault(&vault)).await["id"]), owner));
        assert_eq!(operator.store(owner, "a", "shared").await["endEpoch"], 36);
    }
    // With equal terms, the vault with the higher ID is asked to pay first.
    vaults.sort();
    operator.run(&format!("owners limit {} --budget 0.000000001", vaults[1].1)).await;
    enter(35).await;
    let file = format!("/files/{}%2Fa", vaults[0].1);
    eventually("the file is renewed", async || operator.get(&file).await["endEpoch"] == 37).await;
}

#[tokio::test]
async fn redirects_and_missing_pages_count_as_requests_to_their_site() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let ann = network.tenant("ann").await;
    ann.host("shop", &[("index.html", "home"), ("_redirects", "/old / 301")]).await;
    network.assert_status("http://shop.localhost/old", 301).await;
    network.assert_status("http://shop.localhost/missing", 404).await;
    eventually("both requests are billed", async || {
        let usage = ann.get("/analytics/usage").await;
        usage["usages"].as_array().unwrap().iter().any(|vault| vault["requests"] == 2)
    })
    .await;
}

#[tokio::test]
async fn owners_and_site_reports_cover_only_the_selected_and_visible_vaults() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let operator = &network.operator;
    let ann = network.tenant("ann").await;
    let bob = network.tenant("bob").await;
    // The site's vault cannot get its usual name.
    ann.rest.has_vault(json!({"name": "site-shop"})).await;
    ann.store("site-shop", "unrelated", "12345").await;
    ann.host("shop", &[("index.html", "1")]).await;
    operator.run("sites limit shop --traffic 1MiB").await;
    operator.rest.has_tenant("eve").await;
    operator.run("owners limit eve --traffic 1MiB").await;

    let listed = operator.run_json("owners list").await;
    let owners = listed["owners"].as_array().unwrap();
    let owner = |name: &str| owners.iter().find(|it| it["name"] == name).unwrap();
    assert!(owner("ann")["sites"] == 1 && owner("ann")["vaults"] == 3, "{listed}");
    assert!(owner("eve")["vaults"] == 0 && listed["limits"][0]["name"] == "eve", "{listed}");
    let own = json!({
        "name": "bob", "sites": 0, "vaults": 1, "files": 0, "bytes": 0,
        "state": "active", "createdAt": owner("bob")["createdAt"], "createdBy": null,
    });
    assert_eq!(bob.run_json("owners list").await, json!({"owners": [own], "limits": []}));

    let total = owner("ann")["bytes"].as_u64().unwrap();
    for account in [operator, &ann] {
        let site = account.run_json("usage --site shop").await;
        assert!(site["storedBytes"] == total - 5 && site["limits"][0]["name"] == "shop", "{site}");
        let empty = account.run_json("usage --vault ann").await;
        assert!(empty["expiries"] == json!([]) && empty["limits"] == json!([]), "{empty}");
    }
    bob.assert_fails("usage --site shop", "SITE_UNKNOWN").await;
    bob.assert_fails("usage --vault ann", "VAULT_UNKNOWN").await;

    let vault = text(&ann.get("/sites/shop").await["vaultId"]);
    operator.run("vaults members create bob --site shop").await;
    assert!(operator.run(&format!("vaults members list --vault {vault}")).await.contains("bob"));
    for command in ["files list", "vaults export"] {
        let listed = ann.run(&format!("{command} --site shop")).await;
        assert!(listed.lines().count() > 1 && !listed.contains("unrelated"), "{listed}");
    }
}
