//! The deployment's public URL, and URLs that `content.only` would reject.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_node::config::Only;
use wcdn_tests::{Fleet, bytes, eventually, relay::Relay, sites, uploader};

use crate::{cli::transfers::User, support::account::Account};

/// Runs a command with `--json`, whatever its exit status.
async fn json_of(user: &User, line: &str) -> Value {
    let output = user.run(&format!("{line} --json")).await;
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{line}: {output:?}"))
}

/// Returns the standard output and standard error of a command that must succeed.
async fn text_of(user: &User, line: &str) -> String {
    let (stdout, stderr) = user.succeed(line).await;
    stdout + &stderr
}

#[tokio::test]
async fn files_signed_urls_and_s3_redirects_use_the_public_url() {
    // Edges reject this host, which is below the sites domain, unless they know it as their own.
    const HOST: &str = "global.cdn.localhost";
    let public = format!("http://{HOST}");
    let (fleet, operator) = uploader::fleet(|topology| {
        topology.regions = 1;
        topology.control.cdn.public_url = Some(public.parse().unwrap());
        topology.edge.content.only = Some(Only::Names);
    })
    .await;
    let user = User::of(&fleet);
    operator.has_vault(json!({"name": "docs"})).await;
    user.write("a.txt", "text");
    let path = "/cdn/n/docs/a.txt";
    let url = format!("{public}{path}");
    for line in ["upload a.txt --vault docs --wait --verbose", "files show docs/a.txt"] {
        let text = text_of(&user, line).await;
        assert!(text.contains(&url), "{text}");
        assert_eq!(text.matches("/cdn/").count(), text.matches(&url).count(), "{text}");
    }
    assert_eq!(sites::get(&fleet, 0, HOST, path).await.body, "text");

    let file = operator.file("docs%2Fa.txt").await;
    assert_eq!(file["url"], url);
    assert_eq!(file["urlsByName"], json!({"us-west": fleet.edge(0, path)}));
    assert_eq!(file["namesOnly"], true);
    assert!(file["blobUrl"].is_null() && file["urls"]["us-west"].is_string(), "{file}");

    let (signed, notes) = user.succeed("links create docs/a.txt").await;
    assert_eq!(signed.lines().count(), 1, "{signed}");
    assert!(notes.contains("does not expire"), "{notes}");
    let signed_path = signed.trim_end().strip_prefix(&public).unwrap();
    assert_eq!(sites::get(&fleet, 0, HOST, signed_path).await.body, "text");
    assert_eq!(json_of(&user, "links secret docs").await["publicUrl"], public);
    let s3 = fleet.cluster.control_plane().unwrap().s3_addr().unwrap();
    let unsigned = format!("http://{s3}/docs/a.txt");
    assert_eq!(fleet.client.get(&unsigned).await.body, "text");
    let browser = fleet.client.request(http::Method::GET, &unsigned);
    assert_eq!(browser.header("sec-fetch-dest", "image").send().await.header("location"), url);
    let query = "?width=64&height=64&fit=cover&format=webp&download=a%20b";
    let redirect = fleet.client.get(&format!("http://{s3}/docs/a.txt{query}")).await;
    assert_eq!(redirect.header("location"), format!("{url}{query}"));

    user.succeed(&format!("purge {url} --wait")).await;
    let deleted = text_of(&user, "files delete docs/a.txt").await;
    assert!(deleted.contains("stays readable") && !deleted.contains("/cdn/"), "{deleted}");
    let refused = user.run("sites create cdn").await;
    assert!(String::from_utf8_lossy(&refused.stderr).contains("in use or reserved"), "{refused:?}");
}

#[tokio::test]
async fn urls_appear_once_their_content_is_pinned() {
    let (fleet, deployer) = sites::fleet(|topology| {
        topology.regions = 1;
        topology.control.cdn.public_url = Some("https://cdn.example.test".parse().unwrap());
        topology.edge.content.only = Some(Only::Pinned);
    })
    .await;
    let user = User::of(&fleet);
    deployer.create_site("www").await;
    assert!(deployer.deploy("www", &[("index.html", "home")]).await.needs_pin);
    user.succeed("vaults create docs --access public --batch=false").await;
    user.write("a.txt", "text");
    let listings = ["files show docs/a.txt", "sites list", "sites show www"];
    for line in ["upload a.txt --vault docs --wait"].into_iter().chain(listings) {
        let text = text_of(&user, line).await;
        assert!(text.contains("pinned (content.only)") && !text.contains("://"), "{text}");
    }
    assert!(text_of(&user, "links create docs/a.txt").await.contains("once it is pinned"));
    assert_eq!(sites::get(&fleet, 0, "www.localhost", "/").await.status, StatusCode::FORBIDDEN);

    user.succeed("cache pins create docs/a.txt http://www.localhost/index.html --wait").await;
    for line in listings {
        let text = text_of(&user, line).await;
        assert!(!text.contains("content.only") && text.contains("://"), "{text}");
    }
    assert_eq!(sites::get(&fleet, 0, "www.localhost", "/").await.body, "home");
    let file = json_of(&user, "files show docs/a.txt").await;
    for field in ["url", "blobUrl"] {
        let path = file[field].as_str().unwrap().strip_prefix("https://cdn.example.test").unwrap();
        assert_eq!(fleet.get(path).await.body, "text");
    }

    let refused = user.run("domains create cdn.example.test --site www").await;
    assert!(
        String::from_utf8_lossy(&refused.stderr).contains("reserved for the CDN"),
        "{refused:?}"
    );
}

#[tokio::test]
async fn doctor_checks_that_the_public_url_reaches_an_edge() {
    let balancer = Relay::bind().await.unwrap();
    let url = format!("http://{}", balancer.address());
    let fleet = Fleet::single(|topology| {
        topology.control_plane = true;
        topology.control.cdn.public_url = Some(url.parse().unwrap());
    })
    .await;
    let user = User::of(&fleet);
    let other_server = fleet.cluster.control_plane().unwrap().admin;
    let aggregator = fleet.aggregator(0).trim_start_matches("http://").parse().unwrap();
    for (server, status, message) in [
        (fleet.address(), "pass", "in us-west"),
        (other_server, "fail", "does not reach an edge"),
        (aggregator, "fail", "such as a Walrus aggregator"),
    ] {
        balancer.sever();
        balancer.lead_to(server);
        let report = json_of(&user, "doctor").await;
        let mut checks = report["checks"].as_array().unwrap().iter();
        let check = checks.find(|check| check["name"] == "public-url").unwrap();
        assert_eq!(check["status"], status, "{check}");
        let text = check["message"].as_str().unwrap();
        assert!(text.starts_with(&url) && text.contains(message), "{check}");
    }
}

#[tokio::test]
async fn s3_reads_use_the_region_of_the_control_plane() {
    let (fleet, operator) = uploader::fleet(|topology| {
        topology.regions = 2;
        topology.control.gossip.region = "eu-west".parse().unwrap();
    })
    .await;
    operator.has_vault(json!({"name": "docs"})).await;
    // An imported file is never in the spool, so every read needs an edge.
    let content = bytes(1, 1_000);
    let account = Account::new(&fleet, &operator.key);
    account.cli.write("list.csv", format!("a,{}\n", fleet.store(content.clone()).await));
    account.run("import list list.csv --vault docs").await;
    let served = async || fleet.metric_of(1, "wcdn_requests_total", "").await;
    let before = served().await;
    for _ in 0..12 {
        assert_eq!(account.s3(Method::GET, "/docs/a", "").await.body, content);
    }
    eventually("eu-west has counted every read", async || served().await >= before + 12.0).await;
}
