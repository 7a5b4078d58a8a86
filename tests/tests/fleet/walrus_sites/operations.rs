//! The operator's tools: the CLI, REST, the expiry alert and `wcdn doctor`.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_dev::standin::sites::{
    SiteFile,
    examples::{APP, PAGES},
};
use wcdn_tests::{
    Fleet, bytes,
    control_plane::wall_clock,
    eventually,
    uploader::Uploader,
    walrus_sites::{self, host, refresh},
};

use super::{DOCS_HOST, assert_serves, failing_with, full_node, object, one_page};
use crate::cli::transfers::User;

const JSON: &str = "application/json";

/// The duration of a simulated epoch.
const DAY_SECONDS: u64 = 86_400;

/// Runs a command, and returns its JSON output whatever the exit code.
async fn run_json(user: &User, line: &str) -> Value {
    let output = user.run(&format!("{line} --json")).await;
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{line}: {output:?}"))
}

#[tokio::test]
async fn the_cli_refreshes_lists_and_preloads_a_site() {
    let (fleet, chain) = walrus_sites::fleet(walrus_sites::disable_polling).await;
    let (user, operator, id) = (User::of(&fleet), fleet.operator(), object(1));
    let empty = json!({"domain": "wal.localhost", "sites": []});
    assert_eq!(run_json(&user, "walrus-sites").await, empty);
    let mut site = one_page("one").with_plain_blobs().with_epochs(20);
    site = site.with_file(SiteFile::new("/photo.png", bytes(1, 5_000)));
    site.name = "Blog\u{1b}[2J".to_owned();
    let version = chain.publish(id, &site).await.unwrap();
    chain.register_name("blog.sui", Some(id));
    user.succeed("walrus-sites refresh blog.sui").await;

    let listed = async || walrus_sites::list(&operator).await.remove(0);
    eventually("the expiry is known", async || listed().await.expires_at_ms > 0).await;
    let days_left = (listed().await.expires_at_ms / 1_000 - wall_clock()).div_ceil(DAY_SECONDS);
    assert_eq!(days_left, 20);
    let entry = run_json(&user, "walrus-sites").await["sites"][0].take();
    let port = fleet.address().port();
    for (field, expected) in [
        ("objectId", json!(id.to_string())),
        ("url", json!(format!("http://{}:{port}/", host(id)))),
        ("suinsNames", json!(["blog.sui"])),
        ("version", json!(version)),
        ("files", json!(2)),
        ("bytes", json!(5_003)),
    ] {
        assert_eq!(entry[field], expected, "{entry}");
    }
    let rest = Uploader::of(&fleet).ask(Method::GET, "/walrus-sites", JSON, "").await.json();
    assert_eq!(rest["items"], json!([entry]));
    let (table, _) = user.succeed("walrus-sites").await;
    assert!(table.contains(&format!("http://blog.wal.localhost:{port}/")), "{table}");
    let (table, _) = user.succeed("walrus-sites --verbose").await;
    let (url, date) = (format!("http://{}:{port}/", host(id)), &entry["expiresAt"]);
    for part in [&url, &id.to_string(), "blog.sui", &date.as_str().unwrap()[..10]] {
        assert!(table.contains(part) && !table.contains('\u{1b}'), "{part}: {table}");
    }

    assert_serves(&fleet, "blog.wal.localhost", "/", "one").await;
    let version = chain.publish(id, &site.with_file(SiteFile::new("/index.html", "two"))).await;
    let refreshed = run_json(&user, "walrus-sites refresh").await;
    assert_eq!(refreshed["sites"][0]["version"], version.unwrap(), "{refreshed}");
    assert_serves(&fleet, "blog.wal.localhost", "/", "two").await;

    // This site has had no viewer, and is not listed yet.
    user.succeed("walrus-sites preload docs.sui --wait").await;
    fleet.fault_all(json!({"refuse": true})).await;
    fleet.fault_storage_nodes(json!({"refuse": true})).await;
    assert_serves(&fleet, DOCS_HOST, "/about.html", "A about\n").await;

    let output = user.run("walrus-sites refresh nobody.sui").await;
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success() && error.contains("not registered"), "{error}");
    assert_tenants_are_rejected(&fleet).await;
}

async fn assert_tenants_are_rejected(fleet: &Fleet) {
    let operator = Uploader::of(fleet);
    let scopes = ["files:read", "files:write", "cache:read", "cache:purge", "cache:preload"];
    operator.has_tenant("acme").await;
    let key = json!({"name": "tenant", "scopes": scopes, "owners": ["acme"]}).to_string();
    let created = operator.ask(Method::POST, "/keys", JSON, key).await.json();
    let key = created["key"].as_str().unwrap_or_else(|| panic!("{created}")).to_owned();
    let tenant = Uploader { key, ..operator };
    for (method, path, body) in [
        (Method::GET, "/walrus-sites", ""),
        (Method::POST, "/walrus-sites/refresh", "{}"),
        (Method::POST, "/walrus-sites/docs.sui/preload", "{}"),
    ] {
        let reply = tenant.ask(method, path, JSON, body).await;
        assert_eq!(reply.status, StatusCode::FORBIDDEN, "{path}: {reply:?}");
    }
    let (path, body) = (format!("/sites/{PAGES}/domains"), r#"{"host": "acme.example"}"#);
    let reply = tenant.ask(Method::POST, &path, JSON, body).await;
    assert_eq!(reply.status, StatusCode::NOT_FOUND, "{reply:?}");
}

#[tokio::test]
async fn an_alert_fires_before_an_allowed_site_expires() {
    let (expiring, lasting) = (object(1), object(2));
    let (fleet, chain) = walrus_sites::fleet(|topology| {
        topology.regions = 1;
        let allowed = [expiring, lasting].map(|id| id.to_string().parse().unwrap());
        topology.control.walrus_sites.allow = allowed.into();
    })
    .await;
    for (id, epochs) in [(lasting, 30), (expiring, 3)] {
        chain.publish(id, &one_page(&format!("{epochs} days")).with_epochs(epochs)).await.unwrap();
        refresh(&fleet.operator(), id).await;
    }
    let api = Uploader::of(&fleet);
    let firing = async || {
        let alerts = api.ask(Method::GET, "/alerts", JSON, "").await.json();
        let alerts = alerts["items"].as_array().unwrap().iter();
        Vec::from_iter(alerts.filter(|alert| alert["rule"] == "walrus-site-expiring").cloned())
    };
    eventually("the alert fires", async || !firing().await.is_empty()).await;
    let alerts = firing().await;
    assert_eq!((alerts.len(), &alerts[0]["severity"]), (1, &json!("warning")), "{alerts:?}");
    assert!(alerts[0].to_string().contains(&expiring.to_string()), "{alerts:?}");
}

#[tokio::test]
async fn doctor_checks_each_full_node() {
    let (fleet, _) = walrus_sites::fleet(|topology| {
        topology.regions = 1;
        topology.full_nodes = 2;
    })
    .await;
    refresh(&fleet.operator(), APP).await;
    let user = User::of(&fleet);
    let statuses = async || {
        let report = run_json(&user, "doctor").await;
        let checks = report["checks"].as_array().unwrap();
        [0, 1].map(|n| {
            let address = full_node(&fleet, n).url().authority();
            let is_about_node = |check: &&Value| {
                check["name"] == "full-node" && check["subject"].to_string().contains(address)
            };
            let check = checks.iter().find(is_about_node);
            check.unwrap_or_else(|| panic!("no check of {address}: {report}"))["status"].clone()
        })
    };
    assert_eq!(statuses().await, ["pass", "pass"]);
    full_node(&fleet, 1).set_faults(failing_with(StatusCode::BAD_GATEWAY));
    assert_eq!(statuses().await, ["pass", "warn"]);
    full_node(&fleet, 0).set_faults(failing_with(StatusCode::BAD_GATEWAY));
    assert_eq!(statuses().await, ["fail", "fail"]);
}
