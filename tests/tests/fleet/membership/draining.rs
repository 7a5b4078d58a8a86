//! Draining regions through the CLI and the REST API, as seen by the edges' public health check.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_tests::{
    Fleet,
    client::{Client, Reply},
    eventually, sites,
    uploader::Uploader,
};

use crate::cli::transfers::User;

async fn until_health(fleet: &Fleet, edge: usize, status: u16, body: &str) {
    eventually(&format!("/health of edge {edge} returns {body}"), async || {
        let reply = fleet.client.get(&fleet.edge(edge, "/health")).await;
        reply.status == status && reply.body == body
    })
    .await;
}

async fn post(api: &Uploader, path: &str, body: Value) -> Reply {
    api.ask(Method::POST, path, "application/json", body.to_string()).await
}

/// Returns the item of a list whose `field` is `value`, or null.
async fn find(api: &Uploader, path: &str, field: &str, value: &str) -> Value {
    let list = api.ask(Method::GET, path, "text/plain", "").await.json();
    let mut items = list["items"].as_array().unwrap().iter();
    items.find(|item| item[field] == value).cloned().unwrap_or_default()
}

#[tokio::test]
async fn a_drained_region_fails_its_health_check_and_keeps_serving() {
    let (mut fleet, deployer) = sites::fleet(|_| {}).await;
    let user = User::of(&fleet);
    let api = Uploader::of(&fleet);
    let [first, second, third] = [0, 1, 2].map(|n| fleet.cluster.edges()[n].region.to_string());
    deployer.create_site("blog").await;
    deployer.deploy("blog", &[("index.html", "home"), ("health", "site health")]).await;
    until_health(&fleet, 0, 200, "OK").await;

    let (text, _) = user.succeed(&format!("regions drain {first} --reason upgrade")).await;
    assert!(text.contains("DNS moves viewers away"), "{text}");
    until_health(&fleet, 0, 503, "region_drained").await;
    until_health(&fleet, 1, 200, "OK").await;
    assert_eq!(Client::http2().get(&fleet.edge(0, "/health")).await.body, "region_drained");
    assert_eq!(sites::get(&fleet, 0, "blog.localhost", "/health").await.body, "site health");
    assert_eq!(fleet.get("/status").await.status, StatusCode::OK);
    let (table, _) = user.succeed("regions list").await;
    let row = table.lines().find(|line| line.starts_with(&first)).unwrap();
    assert!(row.contains("drained") && row.contains("upgrade"), "{table}");
    let entry = find(&api, "/audit?action=region.drain", "target", &first).await;
    assert_eq!(entry["detail"]["reason"], "upgrade");
    let report = String::from_utf8(user.run("doctor --json").await.stdout).unwrap();
    assert!(report.contains(&format!("wcdn regions resume {first}")), "{report}");

    // An edge without saved state joins the drained region, and still becomes ready.
    fleet.restart_edge(0, |config| config.node.state_dir = None).await;
    until_health(&fleet, 0, 503, "region_drained").await;

    // Neither a drained region nor a fully cordoned one can receive the third region's viewers.
    user.succeed(&format!("edges cordon {second}-1")).await;
    until_health(&fleet, 1, 503, "cordoned").await;
    assert_eq!(find(&api, "/regions", "region", &second).await["state"], "unavailable");
    let path = format!("/regions/{third}/drain");
    assert_eq!(post(&api, &path, json!({})).await.code(), "LAST_SERVING_REGION");
    assert_eq!(post(&api, &path, json!({"force": true})).await.json()["state"], "drained");
    let (text, _) = user.succeed(&format!("regions drain {third} --force")).await;
    assert!(text.contains("no other region is serving"), "{text}");
    until_health(&fleet, 2, 503, "region_drained").await;

    user.succeed(&format!("regions resume {first}")).await;
    until_health(&fleet, 0, 200, "OK").await;
    assert!(find(&api, "/audit?action=region.resume", "target", &first).await.is_object());

    // A region without edges needs force, and is listed only while it is drained.
    for path in ["/regions/planned/drain", "/regions/planned/resume"] {
        assert_eq!(post(&api, path, json!({})).await.code(), "REGION_UNKNOWN");
    }
    let invalid = post(&api, "/regions/EU!/drain", json!({"force": true})).await;
    assert_eq!(invalid.code(), "INVALID_REQUEST");
    let (text, _) = user.succeed("regions drain planned --force").await;
    assert!(text.contains("it has no edges"), "{text}");
    assert_eq!(find(&api, "/regions", "region", "planned").await["edges"], 0);
    post(&api, "/regions/planned/resume", json!({})).await;
    assert!(find(&api, "/regions", "region", "planned").await.is_null());

    // A restart waits until every edge is ready, which a cordoned edge is not.
    user.succeed(&format!("edges uncordon {second}-1")).await;
    until_health(&fleet, 1, 200, "OK").await;
    fleet.stop_control_plane().await;
    assert_eq!(fleet.get("/health").await.body, "OK", "an outage does not fail the check");
    fleet.restart_edge(2, |_| {}).await;
    until_health(&fleet, 2, 503, "region_drained").await;
}
