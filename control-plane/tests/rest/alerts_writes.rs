//! Creating, updating and deleting alert rules and channels without losing other settings.

use serde_json::{Value, json};

use super::{ask, update};
use crate::stage::{Answer, Stage};

/// Returns a disabled channel, so that nothing is sent to it.
fn channel(name: &str) -> Value {
    let settings = json!({"url": "https://hooks.example/secret"});
    json!({"name": name, "kind": "webhook", "settings": settings, "enabled": false})
}

fn rule(name: &str) -> Value {
    json!({"name": name, "kind": "threshold", "figure": "requests", "bound": 1, "enabled": false})
}

fn outcome(response: &Answer) -> String {
    format!("{} {}", response.status.as_u16(), response.code())
}

#[tokio::test]
async fn a_create_never_overwrites_and_an_update_needs_the_current_revision() {
    let stage = Stage::begin().await;
    for (collection, code, body, field) in [
        ("/alert-rules", "ALERT_RULE", rule("mine"), "severity"),
        ("/alert-channels", "ALERT_CHANNEL", channel("mine"), "least"),
    ] {
        let find = async || {
            let list = stage.ask("GET", collection).send().await.json();
            list["items"].as_array().unwrap().iter().find(|it| it["name"] == "mine").cloned()
        };
        let created = ask(&stage, "POST", collection, body.clone()).await;
        let shown = find().await.unwrap();
        assert_eq!(created.json(), shown);
        assert_eq!(created.header("etag"), format!("\"r{}\"", shown["revision"]));
        let mut edited = shown.clone();
        edited[field] = json!("critical");
        let again = ask(&stage, "POST", collection, edited.clone()).await;
        assert_eq!(outcome(&again), format!("409 {code}_NAME_TAKEN"));

        let path = format!("{collection}/mine");
        assert_eq!(ask(&stage, "PUT", &path, edited.clone()).await.status, 428);
        let other = format!("{collection}/other");
        let renamed = stage.ask("PUT", &other).header("if-match", "*").json(&edited).send().await;
        assert_eq!(outcome(&renamed), "400 INVALID_REQUEST");
        assert_eq!(find().await.unwrap(), shown);

        let updated = update(&stage, collection, &edited).await.json();
        assert_eq!(updated[field], "critical");
        let stale = update(&stage, collection, &shown).await;
        assert_eq!(outcome(&stale), format!("412 {code}_CHANGED"));
        assert_eq!(find().await.unwrap(), updated);

        assert_eq!(stage.ask("DELETE", &path).send().await.status, 204);
        let deleted = update(&stage, collection, &updated).await;
        assert_eq!(outcome(&deleted), format!("404 {code}_UNKNOWN"));
    }
    let built_in = ask(&stage, "POST", "/alert-rules", rule("errors")).await;
    assert_eq!(outcome(&built_in), "409 ALERT_RULE_NAME_TAKEN");
}

#[tokio::test]
async fn a_channel_cannot_be_deleted_while_a_rule_names_it() {
    let stage = Stage::begin().await;
    assert_eq!(ask(&stage, "POST", "/alert-channels", channel("pager")).await.status, 200);
    let mut paging = rule("paging");
    paging["channels"] = json!(["pager"]);
    let mut paging = ask(&stage, "POST", "/alert-rules", paging).await.json();
    let refused = stage.ask("DELETE", "/alert-channels/pager").send().await;
    assert_eq!(outcome(&refused), "409 ALERT_CHANNEL_IN_USE");
    assert!(refused.json()["detail"].as_str().unwrap().contains("paging"), "{refused:?}");

    paging["channels"] = json!([]);
    assert_eq!(update(&stage, "/alert-rules", &paging).await.status, 200);
    assert_eq!(stage.ask("DELETE", "/alert-channels/pager").send().await.status, 204);
}
