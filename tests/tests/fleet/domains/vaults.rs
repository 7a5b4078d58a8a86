//! The custom domains of vaults. The conformance test and the tenant matrix cover their HTTP behavior, takedowns and billing.

use http::Method;
use serde_json::{Value, json};
use wcdn_tests::{eventually, sites};

use crate::{
    images::{PHOTO, png_size},
    names::signed_urls::link,
    support::{
        account::{Account, success, text},
        network::{Database, Network},
    },
};

const HOST: &str = "assets.customer.test";

async fn update_vault(network: &Network, vault: &str, settings: Value) {
    success(network.operator.send(Method::PATCH, &format!("/vaults/{vault}"), settings).await);
    network.fleet.operator().barrier().await;
}

async fn file_url(account: &Account, file: &Value) -> String {
    text(&account.get(&format!("/files/{}", text(&file["id"]))).await["url"])
}

async fn wait_for_body(network: &Network, path: &str, body: &str) {
    let url = format!("http://{HOST}{path}");
    eventually(&format!("{url} serves {body:?}"), async || network.visit(&url).await.body == body)
        .await;
}

async fn status(network: &Network, path: &str) -> u16 {
    network.visit(&format!("http://{HOST}{path}")).await.status.as_u16()
}

on_both_databases!(a_domain_serves_its_own_vault_under_the_rules_of_named_urls);

async fn a_domain_serves_its_own_vault_under_the_rules_of_named_urls(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let ann = network.tenant("ann").await;
    let bob = network.tenant("bob").await;
    ann.store("ann", "a b.html", "first").await;
    ann.store("ann", "a b.html", "second").await;
    ann.store("ann", "health", "a file").await;
    let other = bob.store("bob", "b.txt", "other").await;
    network.add_vault_domain("ann", HOST).await;
    wait_for_body(&network, "/a%20b.html", "second").await;
    wait_for_body(&network, "/a%20b.html?version=1", "first").await;
    wait_for_body(&network, "/health", "a file").await;

    // Uploads share cookies with the application on the parent domain, so they must not run scripts.
    let page = network.visit(&format!("http://{HOST}/a%20b.html")).await;
    assert!(page.header("content-security-policy").starts_with("sandbox"), "{page:?}");

    let foreign = link(&bob.rest, json!({"vault": "bob", "path": "b.txt"})).await;
    let blob = format!("/cdn/{}", text(&other["blobId"]));
    for path in ["/", "/missing", "/cdn/n/bob/b.txt", &blob, &foreign] {
        assert_eq!(status(&network, path).await, 404, "{path}");
    }
    network
        .operator
        .assert_fails(&format!("purge http://{HOST}{foreign}"), "matches no file")
        .await;
    let explained = bob.post("/explain", json!({"url": format!("http://{HOST}/health")})).await;
    assert!(!explained.to_string().contains("\"ann\""), "{explained}");

    let photo = ann.rest.upload_to("ann", "photo.jpg", &PHOTO.into()).await;
    ann.rest.sees(&photo, "certified", 1).await;
    let rules = json!({"name": "renamed", "resizeImages": true, "allowedReferrers": ["app.test"]});
    update_vault(&network, "ann", rules).await;
    let variant = network.visit(&format!("http://{HOST}/photo.jpg?width=64&format=png")).await;
    assert_eq!(png_size(&variant), [64, 48]);
    for (host, path, page, expected) in [
        (HOST, "/health", "app.test", 200),
        (HOST, "/health", HOST, 200),
        (HOST, "/health", "other.test", 403),
        ("cdn.test", "/cdn/n/renamed/health", HOST, 200),
    ] {
        let request = sites::request(&network.fleet, 0, host, path);
        let reply = request.header("referer", &format!("https://{page}/")).send().await;
        assert_eq!(reply.status, expected, "{host} from {page}");
    }

    update_vault(&network, "renamed", json!({"access": "private"})).await;
    assert_eq!(status(&network, "/health").await, 403);
    let signed = link(&ann.rest, json!({"vault": "renamed", "path": "health"})).await;
    assert_eq!(status(&network, &signed).await, 200);

    // The receipt is final, although the edge loads its host list later.
    ann.run(&format!("domains delete {HOST} --vault renamed --yes --wait")).await;
    assert_eq!(status(&network, &signed).await, 404);
}

#[tokio::test]
async fn returned_urls_use_a_domain_only_while_it_works() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let ann = network.tenant("ann").await;
    let file = ann.store("ann", "a b/ü.txt", "content").await;
    let ambiguous = ann.store("ann", "cdn/l/a.txt", "like a signed URL").await;
    let is_on_domain = async || file_url(&ann, &file).await.starts_with(&format!("http://{HOST}:"));
    let check = async || ann.post(&format!("/vaults/ann/domains/{HOST}/check"), Value::Null).await;

    let claim = ann.run_json(&format!("domains add {HOST} --vault ann")).await;
    assert_eq!([&claim["vault"], &claim["site"], &claim["state"]], ["ann", "", "pending"]);
    assert!(text(&claim["records"][1]["expected"]).starts_with("vlt-"), "{claim}");
    network.dns.txt(&format!("_wcdn.{HOST}"), &[&text(&claim["records"][0]["expected"])]);
    let verified = check().await;
    assert!(verified["state"] == "verified" && verified["reachable"] == false, "{verified}");
    assert!(!is_on_domain().await);

    network.dns.name(HOST, &["127.0.0.1"]);
    assert_eq!(check().await["reachable"], true);
    let url = file_url(&ann, &file).await;
    assert!(is_on_domain().await && url.ends_with("/a%20b/%C3%BC.txt"), "{url}");
    wait_for_body(&network, "/a%20b/%C3%BC.txt", "content").await;
    assert!(file_url(&ann, &ambiguous).await.ends_with("/cdn/n/ann/cdn/l/a.txt"));

    let signed = ann.post("/links", json!({"vault": "ann", "path": "a b/ü.txt"})).await;
    assert!(text(&signed["url"]).starts_with(&format!("http://{HOST}:")), "{signed}");
    let secret = ann.get("/vaults/ann/link-secret").await;
    assert_eq!(signed["url"], text(&secret["domainUrl"]) + &text(&signed["path"]));
    let redirect = network.visit(&network.s3_url("/ann/a%20b/%C3%BC.txt?download=true")).await;
    assert_eq!(redirect.header("location"), format!("{url}?download=true"), "{redirect:?}");

    let impact = network.operator.run("keys delete ann --dry-run").await;
    assert!(impact.contains(&format!("domains delete {HOST} --vault vlt_")), "{impact}");

    network.operator.rest.has_tenant("bob").await;
    let transfer =
        network.operator.send(Method::PATCH, "/vaults/ann", json!({"owner": "bob"})).await;
    assert!(transfer.status == 400 && transfer.json().to_string().contains(HOST), "{transfer:?}");

    // The domain's next owner must not receive new signed URLs.
    network.dns.txt(&format!("_wcdn.{HOST}"), &["another value"]);
    assert_eq!(check().await["state"], "failing");
    assert!(!is_on_domain().await);

    let is_alerting = async || {
        let alerts = network.operator.get("/alerts").await;
        let mut alerts = alerts["items"].as_array().unwrap().iter();
        alerts.any(|alert| alert["rule"] == "domain-failing" && alert.to_string().contains(HOST))
    };
    eventually("the alert fires", is_alerting).await;
    let report = network.operator.post("/doctor", json!({})).await;
    let mut checks = report["checks"].as_array().unwrap().iter();
    let warning = checks.find(|check| check["name"] == "custom-domain").unwrap();
    assert_eq!([&warning["subject"], &warning["status"]], [HOST, "warn"]);
}

#[tokio::test]
async fn a_domain_moves_between_a_site_and_vaults_and_ends_with_its_vault() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let ann = network.tenant("ann").await;
    let file = ann.store("ann", "index.html", "vault").await;
    ann.host("blog", &[("index.html", "site")]).await;
    ann.assert_fails(&format!("domains add {HOST} --vault site-blog"), "belongs to a site").await;

    network.add_domain("blog", HOST).await;
    wait_for_body(&network, "/", "site").await;
    network.add_vault_domain("ann", HOST).await;
    wait_for_body(&network, "/index.html", "vault").await;
    assert!(file_url(&ann, &file).await.contains(HOST));

    ann.rest.has_vault(json!({"name": "empty"})).await;
    network.add_vault_domain("empty", HOST).await;
    network.fleet.operator().barrier().await;
    assert_eq!(status(&network, "/index.html").await, 404);
    assert!(!file_url(&ann, &file).await.contains(HOST));

    ann.run("vaults delete empty --yes --wait").await;
    let listed = ann.run_json("domains list").await;
    let states = listed["domains"].as_array().unwrap().iter().map(|domain| text(&domain["state"]));
    assert_eq!(Vec::from_iter(states), ["pending"; 2]);
    network.add_domain("blog", HOST).await;
    wait_for_body(&network, "/", "site").await;
}

#[tokio::test]
async fn a_domain_without_a_certificate_leaves_urls_when_the_scheme_becomes_https() {
    let mut network = Network::start(Database::Sqlite, |_| {}).await;
    let ann = network.tenant("ann").await;
    let file = ann.store("ann", "a.txt", "content").await;
    network.add_vault_domain("ann", HOST).await;
    assert!(file_url(&ann, &file).await.contains(HOST));

    let fleet = &mut network.fleet;
    fleet.stop_control_plane().await;
    fleet.cluster.reconfigure_control_plane(|it| it.sites.url_scheme = "https".to_owned());
    fleet.start_control_plane().await;
    eventually("URLs leave the domain", async || !file_url(&ann, &file).await.contains(HOST)).await;
}
