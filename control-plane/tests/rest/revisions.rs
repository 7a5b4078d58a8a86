//! Conditional updates of webhooks, sites, keep-warm settings and limits.

use serde_json::{Value, json};

use crate::{
    sites_fixture::{Hosting, success},
    stage::{Answer, Stage},
    webhooks::Receiver,
};

fn etag(resource: &Value) -> String {
    format!("\"r{}\"", resource["revision"].as_u64().unwrap())
}

async fn send_if(stage: &Stage, method: &str, path: &str, etag: &str, body: &Value) -> Answer {
    stage.ask(method, path).header("if-match", etag).json(body).send().await
}

async fn current_etag(stage: &Stage, path: &str) -> String {
    let response = stage.ask("GET", path).send().await;
    assert_eq!(response.header("etag"), etag(&success(&response)), "{path}");
    response.header("etag").to_owned()
}

#[track_caller]
fn assert_conflict(response: &Answer) {
    assert_eq!(response.status, 412, "{response:?}");
    assert_eq!(response.code(), "SETTINGS_CHANGED");
}

#[tokio::test]
async fn an_outdated_etag_changes_nothing() {
    let hosting = Hosting::start().await;
    let stage = &hosting.stage;
    let ann = hosting.tenant("ann").await;
    let receiver = Receiver::start(&[]).await;
    let webhook =
        json!({"name": "cms", "url": receiver.url, "events": ["custom.a"], "allVaults": true});
    success(&ann.post("/webhooks", webhook).await);
    let keep_warm = format!("/vaults/{}/keep-warm", ann.vault);
    for (method, path, field, first, second) in [
        ("PATCH", "/webhooks/cms", "events", json!(["custom.b"]), json!(["custom.c"])),
        ("PATCH", "/webhooks/cms", "enabled", json!(false), json!(true)),
        ("PATCH", "/sites/ann", "forceHttps", json!(true), json!(false)),
        ("PUT", keep_warm.as_str(), "enabled", json!(false), json!(true)),
    ] {
        let shown = current_etag(stage, path).await;
        let saved = send_if(stage, method, path, &shown, &json!({field: first})).await;
        assert_eq!(success(&saved)[field], first, "{path}");
        assert_eq!(saved.header("etag"), current_etag(stage, path).await, "{path}");

        let late = json!({field: second});
        assert_conflict(&send_if(stage, method, path, &shown, &late).await);
        assert_eq!(success(&stage.ask("GET", path).send().await)[field], first, "{path}");

        let unconditional = stage.ask(method, path).json(&late).send().await;
        assert_eq!(success(&unconditional)[field], second, "{path}");
    }
}

#[tokio::test]
async fn a_deploy_keeps_the_revisions_of_its_site() {
    let hosting = Hosting::start().await;
    let stage = &hosting.stage;
    let ann = hosting.tenant("ann").await;
    let keep_warm = format!("/vaults/{}/keep-warm", ann.vault);
    let site_etag = current_etag(stage, &ann.site).await;
    let keep_warm_etag = current_etag(stage, &keep_warm).await;
    ann.deploy_page("home").await;
    assert_eq!(current_etag(stage, &ann.site).await, site_etag);
    assert_eq!(current_etag(stage, &keep_warm).await, keep_warm_etag);
}

#[tokio::test]
async fn limits_start_at_revision_one_and_reject_an_outdated_etag() {
    let hosting = Hosting::start().await;
    let stage = &hosting.stage;
    hosting.tenant("ann").await;
    let cap = |bytes: u64| json!({"site": "ann", "trafficCapBytes": bytes});
    let saved = success(&send_if(stage, "POST", "/limits", "\"r1\"", &cap(5_000)).await);

    assert_conflict(&send_if(stage, "POST", "/limits", "\"r1\"", &cap(9_000)).await);
    let listed = success(&stage.ask("GET", "/usage").send().await)["limits"][0].take();
    assert_eq!(listed["operatorCapBytes"], 5_000);
    assert_eq!(etag(&listed), etag(&saved["limits"]));

    let removed = success(&send_if(stage, "POST", "/limits", &etag(&listed), &cap(0)).await);
    assert_eq!(removed["limits"]["revision"], 1);
}
