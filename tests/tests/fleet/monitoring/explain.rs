//! `wcdn cache explain`: the status is the edge's, the first suggested fix works, and tenants learn nothing of each other.

use http::Method;
use serde_json::{Value, json};
use wcdn_node::config::Only;
use wcdn_proto::{BlobId, Span};
use wcdn_tests::{bytes, decimal_id, eventually, uploader};

use crate::support::{
    account::{Account, success, text},
    network::{Database, Network},
};

const EDGE: &str = "http://127.0.0.1";
const SHOP: &str = "http://shop.localhost";

on_both_databases!(a_restricted_key_learns_only_about_its_own_content);

async fn explain(account: &Account, url: &str) -> Value {
    account.post("/explain", json!({"url": url})).await
}

#[track_caller]
fn assert_mentions(found: &Value, phrase: &str) {
    assert!(found.to_string().contains(phrase), "{phrase:?} is not in {found}");
}

async fn wait_for_status(network: &Network, url: &str, status: u16) {
    let what = format!("{url} returns {status}");
    eventually(&what, async || network.visit(url).await.status == status).await;
}

/// Checks that the edge and the explanation agree on the status.
async fn check(network: &Network, url: &str, status: u16, reason: &str) -> Value {
    Box::pin(wait_for_status(network, url, status)).await;
    let found = Box::pin(explain(&network.operator, url)).await;
    assert_eq!(found["status"], status, "{found}");
    assert_eq!(found["reason"], reason, "{found}");
    found
}

/// Checks the explanation, and that its first fix works. The placeholders `DIR` and `FILE` are real paths here.
async fn repair(network: &Network, url: &str, status: u16, reason: &str) -> Value {
    let found = check(network, url, status, reason).await;
    let fix = &found["fixes"][0];
    let repaired = match fix["command"].as_str() {
        Some(command) => {
            let printed = Box::pin(network.operator.run(command.trim_start_matches("wcdn "))).await;
            let signed = printed.split_whitespace().find(|word| word.contains("/cdn/l/"));
            signed.unwrap_or(url).to_owned()
        }
        None => text(&fix["url"]),
    };
    check(network, &repaired, 200, "SERVED").await;
    found
}

#[tokio::test]
async fn broken_file_urls_are_repaired() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let operator = &network.operator;
    operator.rest.has_vault(json!({"name": "photos", "owner": "ann"})).await;
    let id = text(&operator.store("photos", "Cat.txt", "cat").await["blobId"]);
    operator.store("photos", "café.txt", "coffee").await;
    operator.cli.write("FILE", "new");
    for (path, status, reason) in [
        ("photos/Cat.txt", 404, "WRONG_PREFIX"),
        ("cdn/photos/Cat.txt", 400, "WRONG_PREFIX"),
        (format!("cdn/{id}.txt").as_str(), 400, "WRONG_PREFIX"),
        (format!("cdn/{}.txt", decimal_id(&id)).as_str(), 400, "WRONG_PREFIX"),
        ("cdn/n/phtoos/Cat.txt", 404, "VAULT_NOT_FOUND"),
        ("cdn/n/photos/Catt.txt", 404, "FILE_NOT_FOUND"),
        ("cdn/n/photos/cat.txt", 404, "FILE_NOT_FOUND"),
        ("cdn/n/photos/cafe.txt", 404, "FILE_NOT_FOUND"),
        ("cdn/n/photos/never-uploaded", 404, "FILE_NOT_FOUND"),
        ("cdn/n/photos/Cat.txt?version=9", 404, "VERSION_NOT_FOUND"),
    ] {
        repair(&network, &format!("{EDGE}/{path}"), status, reason).await;
    }
    check(&network, &format!("{EDGE}/cdn/n/photos/cafe%CC%81.txt"), 200, "SERVED").await;
    let found = check(&network, &format!("{EDGE}/cdn/{}", decimal_id(&id)), 200, "SERVED").await;
    assert_eq!(found["file"], "Cat.txt", "{found}");
    check(&network, &format!("{EDGE}/cdn/short"), 400, "INVALID_PATH").await;
    let unknown = BlobId::from_bytes([7; 32]);
    check(&network, &format!("{EDGE}/cdn/{unknown}"), 404, "BLOB_NOT_FOUND").await;

    let url = format!("{EDGE}/cdn/n/photos/Cat.txt");
    for (mistake, status, reason, phrase) in [
        ("files trash photos/Cat.txt", 404, "FILE_TRASHED", "trash"),
        ("blocks create photos/Cat.txt --reason malware", 451, "BLOCKED", "malware"),
        ("vaults suspend photos", 451, "SUSPENDED", "No reason was given"),
        ("owners suspend ann --reason unpaid", 451, "SUSPENDED", "unpaid"),
        ("vaults update photos --name pictures", 404, "VAULT_RENAMED", "pictures"),
    ] {
        operator.run(&format!("{mistake} --wait")).await;
        let found = repair(&network, &url, status, reason).await;
        assert_mentions(&found, phrase);
    }

    let by_id = format!("{EDGE}/cdn/{id}");
    for (mistake, status, reason) in [
        ("files trash pictures/Cat.txt", 403, "FILE_TRASHED"),
        ("vaults suspend pictures", 451, "SUSPENDED"),
    ] {
        operator.run(&format!("{mistake} --wait")).await;
        assert_eq!(repair(&network, &by_id, status, reason).await["vault"], "pictures");
    }
    let found = operator.run_json(&format!("cache explain {id}")).await;
    assert_eq!(found["explanation"]["vault"], "pictures");

    let served = operator.run_json("cache explain pictures/Cat.txt").await;
    assert_eq!(served["id"], id);
    assert_eq!(served["explanation"]["version"], 1);
    let failed = operator.cli.run(&format!("cache explain {url}")).await;
    assert_eq!(failed.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&failed.stdout).contains("/cdn/n/pictures/Cat.txt\n"));

    operator.run("vaults delete pictures --files --wait").await;
    check(&network, &url, 404, "VAULT_DELETED").await;
    check(&network, &by_id, 403, "ID_WITHDRAWN").await;
}

#[tokio::test]
async fn denied_urls_are_repaired() {
    let network =
        Network::start(Database::Sqlite, |it| it.edge.content.only = Some(Only::Names)).await;
    let operator = &network.operator;
    operator.rest.has_vault(json!({"name": "papers", "access": "private"})).await;
    let id = text(&operator.store("papers", "a", "private text").await["blobId"]);
    repair(&network, &format!("{EDGE}/cdn/n/papers/a"), 403, "VAULT_NOT_PUBLIC").await;
    let found = repair(&network, &format!("{EDGE}/cdn/{id}"), 403, "NOT_SERVED_HERE").await;
    assert!(!found.to_string().contains("pins create"), "{found}");

    let sign = async |options: &str| {
        let link = operator.run_json(&format!("links create papers/a {options}")).await;
        format!("{EDGE}{}", text(&link["path"]))
    };
    let revoked = sign("").await;
    operator.run("links rotate papers --wait").await;
    let expired = sign("--expires 3s").await;
    let altered = sign("").await.replace("/cdn/l/", "/cdn/l/1");
    for (url, word) in [(revoked, "revoked"), (altered, "modified"), (expired, "expired")] {
        let found = repair(&network, &url, 403, "SIGNED_URL_REJECTED").await;
        assert!(text(&found["summary"]).contains(word), "{found}");
        assert_eq!(found["url"], format!("{EDGE}/cdn/l/REDACTED/papers/a"));
        assert_mentions(&found, "1 hour unless you add --expires");
    }

    operator.run("vaults limit papers --traffic 1B --wait").await;
    let found = repair(&network, &sign("").await, 429, "TRAFFIC_CAP").await;
    assert_mentions(&found, "The cap is 1 B, and this month's traffic is");
    assert_mentions(&found, "0 removes the cap");
}

#[tokio::test]
async fn files_that_are_not_on_walrus_are_repaired() {
    let network = Network::start(Database::Sqlite, |topology| {
        topology.control.uploads.serve_pending = false;
        topology.control.storing.give_up_after = Span::secs(1);
        topology.control.walrus.refresh_interval = Span::millis(200);
    })
    .await;
    let operator = &network.operator;
    let url = format!("{EDGE}/cdn/n/photos/a");
    operator.rest.has_vault(json!({"name": "photos", "renew": false})).await;
    uploader::fault(&network.fleet.publisher(), json!({"fail_after_payment": true})).await;
    let file = operator.rest.upload("a", &bytes(1, 5_000)).await;
    operator.rest.sees(&file, "failed", 0).await;
    uploader::fault(&network.fleet.publisher(), json!({})).await;
    repair(&network, &url, 404, "UPLOAD_FAILED").await;

    network.fleet.cluster.standin().unwrap().chain.change(|state| state.epoch += 60);
    operator.rest.sees(&file, "expired", 0).await;
    operator.cli.write("FILE", "again");
    repair(&network, &url, 404, "STORAGE_EXPIRED").await;

    operator.run("vaults update photos --batch --batch-delay 1h").await;
    success(operator.s3(Method::PUT, "/photos/b", "waiting").await);
    check(&network, &format!("{EDGE}/cdn/n/photos/b"), 404, "UPLOAD_PENDING").await;
}

#[tokio::test]
async fn an_origin_outage_is_the_cause_only_for_uncached_files() {
    let network = Network::start(Database::Sqlite, |topology| {
        topology.control.uploads.serve_pending = false;
    })
    .await;
    let ann = network.tenant("ann").await;
    ann.store("ann", "cached", "one").await;
    ann.store("ann", "uncached", "two").await;
    let cached = format!("{EDGE}/cdn/n/ann/cached");
    let uncached = format!("{EDGE}/cdn/n/ann/uncached");
    check(&network, &cached, 200, "SERVED").await;
    // If this fetched the file, the outage would not affect it.
    assert_eq!(explain(&ann, &uncached).await["reason"], "SERVED");

    network.fleet.fault_all(json!({"status": 500})).await;
    eventually("the outage is the cause", async || {
        network.operator.cli.run("origins probe").await;
        explain(&ann, &uncached).await["reason"] == "ORIGINS_DOWN"
    })
    .await;
    assert!(network.visit(&uncached).await.status.is_server_error());
    let found = explain(&ann, &uncached).await;
    assert_eq!(found["fixes"][0]["command"], "wcdn origins probe");
    check(&network, &cached, 200, "SERVED").await;
}

#[tokio::test]
async fn a_slow_fetch_is_explained_to_its_tenant_and_in_more_detail_to_the_operator() {
    let network = Network::start(Database::Sqlite, |topology| {
        topology.control.uploads.serve_pending = false;
    })
    .await;
    let (ann, bob) = (network.tenant("ann").await, network.tenant("bob").await);
    let id = text(&ann.store("ann", "slow", "one").await["blobId"]);
    let by_name = format!("{EDGE}/cdn/n/ann/slow");
    assert!(explain(&ann, &by_name).await["fetches"].is_null());

    network.fleet.fault_all(json!({"latency_ms": 300})).await;
    wait_for_status(&network, &by_name, 200).await;
    eventually("the fetch has ended", async || explain(&ann, &by_name).await["fetches"].is_array())
        .await;
    let fetch = text(&explain(&ann, &by_name).await["fetches"][0]);
    let (_, network_step) = fetch.split_once("Origins: found after ").expect(&fetch);
    let milliseconds = network_step.split(' ').next();
    assert!(milliseconds.unwrap().parse::<u64>().unwrap() >= 300, "{fetch}");
    assert!(!fetch.contains("Details"), "{fetch}");

    let printed = network.operator.run(&format!("cache explain {by_name}")).await;
    assert!(printed.contains("Details: "), "{printed}");
    for url in [by_name, format!("{EDGE}/cdn/{id}")] {
        assert_mentions(&explain(&network.operator, &url).await, "read from");
        assert!(explain(&bob, &url).await["fetches"].is_null());
    }

    // A copy of the same bytes does not reveal when the original was read.
    assert_eq!(text(&bob.store("bob", "copy", "one").await["blobId"]), id);
    let copy = format!("{EDGE}/cdn/n/bob/copy");
    wait_for_status(&network, &copy, 200).await;
    assert!(explain(&bob, &copy).await["fetches"].is_null());
    assert!(explain(&ann, &format!("{EDGE}/cdn/n/ann/slow")).await["fetches"].is_array());
}

#[tokio::test]
async fn fetches_of_quilt_files_and_ipfs_content_name_their_servers() {
    let network = Network::start(Database::Sqlite, |topology| topology.ipfs = true).await;
    let mut urls = vec![format!("{EDGE}/ipfs/{}", network.fleet.ipfs().add_file(&bytes(1, 700)))];
    // The first quilt is fetched whole, and the second by its columns.
    for filler in [700, 4_300_000] {
        let files = [("a", bytes(1, 700), "image/png"), ("filler", bytes(2, filler), "image/png")];
        let (quilt, _) = network.fleet.store_quilt(&files).await;
        urls.push(format!("{EDGE}/cdn/{quilt}/a"));
    }
    for url in urls {
        network.assert_status(&url, 200).await;
        eventually(&format!("the trace of {url} names a server"), async || {
            explain(&network.operator, &url).await["fetches"].to_string().contains("read from")
        })
        .await;
    }
}

#[tokio::test]
async fn website_vault_urls_are_repaired() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let operator = &network.operator;
    let url = |path: &str| format!("{EDGE}/cdn/n/www/{path}");
    operator.rest.has_vault(json!({"name": "www"})).await;
    let rules = "/old /about 302\n/team /missing.html 200\n/news /about.html 200";
    operator.store("www", "_redirects", rules).await;
    operator.store("www", "about.html", "about").await;
    operator.store("www", "news.html", "news").await;
    // The fix makes the vault a website.
    repair(&network, &url("about"), 404, "FILE_NOT_FOUND").await;

    let found = explain(operator, &url("old")).await;
    assert_eq!(found["redirects"][0]["rule"], "_redirects line 1");
    assert_eq!(found["file"], "about.html");

    operator.run("files trash www/news.html --wait").await;
    let found = check(&network, &url("news"), 200, "SERVED").await;
    assert_eq!(found["rule"], "_redirects line 3");
    assert_eq!(found["file"], "about.html");

    operator.run("files trash www/about.html --wait").await;
    repair(&network, &url("about"), 404, "FILE_TRASHED").await;
    operator.cli.write("_redirects", "/team /about.html 200");
    repair(&network, &url("team"), 404, "RULE_TARGET_MISSING").await;
}

#[tokio::test]
async fn broken_site_urls_are_repaired() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let operator = &network.operator;
    operator.cli.write("DIR/index.html", "home");
    operator.cli.write("DIR/pricing.html", "prices");
    operator.run("deploy DIR --site shop --preview").await;
    repair(&network, &format!("{SHOP}/"), 404, "NO_LIVE_DEPLOY").await;
    repair(&network, "http://shpo.localhost/", 404, "SITE_NOT_FOUND").await;
    repair(&network, &format!("{SHOP}/Pricing"), 404, "PAGE_NOT_FOUND").await;

    let without_prices = operator.sites.deploy("shop", &[("index.html", "home")]).await;
    let found = repair(&network, &format!("{SHOP}/pricing"), 404, "FILE_IN_OTHER_DEPLOY").await;
    assert_mentions(&found, "replaces the whole live deploy");
    assert_mentions(&found, "source folder");
    assert_mentions(&found, "wcdn sites download shop --deploy");
    operator.sites.delete_deploy(&without_prices).await;
    let deleted = format!("http://{}--shop.localhost/", without_prices.id);
    repair(&network, &deleted, 404, "DEPLOY_NOT_FOUND").await;

    let rules = "/a /b 301\n/b /a 301\n/plans /pricng.html 200\n/old /pricing 302\n\
                 /out https://example.com/ 302\n/gone /index.html 410\n/c /faq 301\n/faq /c 301!";
    operator.cli.write("DIR/_redirects", rules);
    operator.cli.write("DIR/faq.html", "answers");
    operator.run("deploy DIR --site shop").await;
    check(&network, &format!("{SHOP}/out"), 302, "REDIRECT").await;
    check(&network, &format!("{SHOP}/gone"), 410, "RULE_STATUS").await;
    assert_eq!(explain(operator, &format!("{SHOP}/old")).await["file"], "pricing.html");
    let found = check(&network, &format!("{SHOP}/a"), 301, "REDIRECT_LOOP").await;
    assert_eq!(found["redirects"][1]["rule"], "_redirects line 2: /b /a 301");
    assert_mentions(&found, "In the loop: _redirects line 1: /a /b 301");
    let found = check(&network, &format!("{SHOP}/c"), 301, "REDIRECT_LOOP").await;
    assert_mentions(&found, "Remove _redirects line 8, or its `!`");
    operator.cli.write("DIR/_redirects", "/plans /pricing.html 200");
    let found = repair(&network, &format!("{SHOP}/plans"), 404, "RULE_TARGET_MISSING").await;
    assert!(found.to_string().contains("line 3 of _redirects to /pricing.html"), "{found}");
    repair(&network, &format!("{SHOP}/account/settings"), 404, "PAGE_NOT_FOUND").await;

    check(&network, "http://shop.test/", 404, "DOMAIN_NOT_FOUND").await;
    let claim = operator.post("/sites/shop/domains", json!({"host": "shop.test"})).await;
    let found = check(&network, "http://shop.test/", 404, "DOMAIN_UNVERIFIED").await;
    network.dns.name("shop.test", &["127.0.0.1"]);
    network.dns.txt("_wcdn.shop.test", &[&text(&claim["records"][0]["expected"])]);
    operator.cli.run(text(&found["fixes"][0]["command"]).trim_start_matches("wcdn ")).await;
    check(&network, "http://shop.test/", 200, "SERVED").await;
}

#[tokio::test]
async fn rules_that_edges_cannot_apply_are_explained() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let operator = &network.operator;
    let proxy = "/api/* https://api.example/:splat 200";
    operator.host("shop", &[("index.html", "home"), ("_redirects", proxy)]).await;
    let found = check(&network, &format!("{SHOP}/api/mint"), 501, "RULE_STATUS").await;
    assert_mentions(&found, proxy);

    operator.rest.has_vault(json!({"name": "www"})).await;
    operator.store("www", "_headers", "/staff/*\n  Basic-Auth: ann:sesame").await;
    operator.store("www", "staff/plan.html", "plan").await;
    operator.run("vaults update www --website --wait").await;
    repair(&network, &format!("{EDGE}/cdn/n/www/staff/plan"), 403, "BASIC_AUTH_RULE").await;
}

#[tokio::test]
async fn passwords_are_explained() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let operator = &network.operator;
    operator.cli.write("password", "correct horse battery");
    operator.cli.write("DIR/index.html", "home");
    operator.cli.write("DIR/staff/index.html", "staff");
    operator.cli.write("DIR/_headers", "/staff/*\n  Basic-Auth: ann:correct-horse\n");
    operator.run("deploy DIR --site shop").await;
    check(&network, &format!("{SHOP}/staff/"), 401, "BASIC_AUTH_RULE").await;
    // Explanations have no limit on guesses, so they must not check a password.
    let with_password = explain(operator, "http://ann:correct-horse@shop.localhost/staff/").await;
    assert_eq!(with_password, explain(operator, &format!("{SHOP}/staff/")).await);

    operator.run("sites protect shop --previews-only --password-file password --wait").await;
    let preview = operator.run_json("deploy DIR --site shop --preview").await;
    let url = format!("http://{}--shop.localhost/", text(&preview["deploy"]["id"]));
    check(&network, &url, 401, "SITE_PASSWORD").await;
    operator.run("sites unprotect shop --wait").await;
    check(&network, &url, 404, "DEPLOY_PROTECTED").await;
}

async fn a_restricted_key_learns_only_about_its_own_content(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let ann = network.tenant("ann").await;
    let bob = network.tenant("bob").await;
    let vault = ann.get("/vaults/ann").await["id"].take();
    let one_vault = json!({"name": "one", "scopes": ["files:read"], "vaults": [vault]});
    let one_vault = network.key(one_vault).await;
    let urls = [
        "http://127.0.0.1/cdn/n/plans/a.txt",
        "http://127.0.0.1/cdn/n/plan/a.txt",
        "http://127.0.0.1/cdn/n/drafts/a.txt",
        "http://127.0.0.1/plans/a.txt",
        "http://shop.localhost/",
        "http://shopp.localhost/",
        "/cdn/n/shop/index.html",
        "shop.test/",
        "http://shop.test/",
        "http://www.shop.test/",
        "http://shop.test/cdn/n/bob/a.txt",
    ];
    let explain_all = async || {
        let mut all = Vec::new();
        for url in urls {
            all.push([explain(&bob, url).await, explain(&one_vault, url).await]);
        }
        all
    };
    let before = Box::pin(explain_all()).await;

    ann.rest.has_vault(json!({"name": "drafts"})).await;
    ann.run("vaults update drafts --name plans --wait").await;
    let id = text(&ann.store("plans", "a.txt", "a").await["blobId"]);
    ann.host("shop", &[("index.html", "home")]).await;
    network.add_domain("shop", "shop.test").await;
    assert_eq!(Box::pin(explain_all()).await, before);

    let by_id = format!("{EDGE}/cdn/{id}");
    let found = explain(&bob, &by_id).await;
    assert!(found["status"].is_null() && found["vault"].is_null(), "{found}");
    assert_eq!(explain(&ann, &by_id).await["file"], "a.txt");
    assert_eq!(explain(&ann, urls[2]).await["reason"], "VAULT_RENAMED");
    assert_eq!(explain(&ann, &format!("{SHOP}/missing")).await["reason"], "PAGE_NOT_FOUND");
    assert_eq!(ann.run_json(&format!("cache explain {SHOP}/")).await["explanation"]["status"], 200);
    assert_mentions(&explain(&ann, &format!("{SHOP}/missing")).await, "the deploy's only page");

    let found = ann.run_json("cache explain shop/index.html").await;
    assert_eq!(found["explanation"]["site"], "shop");
    let url = text(&found["explanation"]["url"]);
    let found = explain(&ann, url.strip_prefix("http://").unwrap()).await;
    assert_eq!(found["url"], url);
    assert_mentions(&found, "http:// was assumed");

    network.operator.run("vaults suspend ann --reason unpaid --wait").await;
    let url = format!("{EDGE}/cdn/n/ann/a.txt");
    assert_mentions(&check(&network, &url, 451, "SUSPENDED").await, "unpaid");
    assert!(!explain(&one_vault, &url).await.to_string().contains("unpaid"));
}
