//! Requests in which a missing or empty field could mean "everything".

use serde_json::{Value, json};

use crate::{
    hooks::Hook,
    stage::{Answer, Stage},
};

/// Starts a control plane with a vault, and a key and a webhook that are restricted to it. All are called "a".
async fn start() -> Stage {
    let stage = Stage::begin().await;
    for (request, body) in [
        ("POST /vaults", json!({"name": "a"})),
        ("POST /keys", json!({"name": "a", "scopes": ["files:read"], "vaults": ["a"]})),
        (
            "POST /webhooks",
            json!({"name": "a", "url": URL, "events": ["custom.a"], "vaults": ["a"]}),
        ),
    ] {
        let response = send(&stage, request, &body).await;
        assert!(response.status.is_success(), "{request}: {response:?}");
    }
    stage
}

/// The address of webhooks that subscribe only to an event that these tests never send.
const URL: &str = "https://hooks.example/";

async fn send(stage: &Stage, request: &str, body: &Value) -> Answer {
    let (method, path) = request.split_once(' ').unwrap();
    stage.ask(method, path).header("if-match", "*").json(body).send().await
}

/// Returns each request whose wide meaning is documented: its body, the field that is blamed, and its confirmation.
#[rustfmt::skip]
fn wide_requests() -> Vec<(&'static str, Value, &'static str, &'static str, Value)> {
    let yes = || json!(true);
    vec![
        ("POST /links", json!({"vault": "a"}), "path", "covers", json!("vault")),
        ("POST /links", json!({"vault": "a", "path": ""}), "path", "covers", json!("vault")),
        ("POST /links", json!({"vault": "a", "path": "/"}), "path", "covers", json!("vault")),
        ("POST /links", json!({"vault": "a", "path": "users/"}), "path", "covers", json!("folder")),
        ("POST /keys", json!({"name": "b", "scopes": ["files:read"]}), "vaults", "allTenants", yes()),
        ("POST /keys", json!({"name": "c", "scopes": ["files:read"], "owners": []}), "vaults", "allTenants", yes()),
        ("PATCH /keys/a", json!({"vaults": []}), "vaults", "allTenants", yes()),
        ("POST /webhooks", json!({"name": "b", "url": URL, "events": ["custom.a"]}), "vaults", "allVaults", yes()),
        ("PATCH /webhooks/a", json!({"vaults": null}), "vaults", "allVaults", yes()),
        ("POST /silences", json!({"for": "1h", "reason": "x"}), "rule", "allRules", yes()),
        ("POST /silences", json!({"rule": "", "for": "1h", "reason": "x"}), "rule", "allRules", yes()),
    ]
}

#[tokio::test]
async fn purges_and_upload_urls_accept_a_confirmation_without_needing_it() {
    let stage = start().await;
    for (request, mut body, confirmation) in [
        ("POST /invalidate", json!({"vault": "a", "dryRun": true}), "allFiles"),
        ("POST /invalidate", json!({"prefix": "users/", "dryRun": true}), "allVaults"),
        ("POST /upload-urls", json!({"vault": "a", "name": "n", "maxBytes": 1}), "anyType"),
    ] {
        assert!(send(&stage, request, &body).await.status.is_success(), "{request} {body}");
        body[confirmation] = json!(true);
        assert!(send(&stage, request, &body).await.status.is_success(), "{request} {body}");
    }
    let hook = Hook::of(&send(&stage, "POST /hooks", &json!({"name": "cms"})).await);
    let mut body = json!({"vault": "a", "dryRun": true});
    assert_eq!(hook.call(&stage, "msg_1", 0, body.clone()).await.status, 200);
    body["allFiles"] = json!(true);
    assert_eq!(hook.call(&stage, "msg_2", 0, body).await.status, 200);
}

#[tokio::test]
async fn wide_requests_need_the_confirmation_that_the_error_names() {
    let stage = start().await;
    for (request, mut body, field, confirmation, value) in wide_requests() {
        let response = send(&stage, request, &body).await;
        assert_eq!(response.status, 400, "{request} {body}: {response:?}");
        let error = response.json()["error"].take();
        assert_eq!(error["fields"][0]["field"], field, "{request} {body}: {error}");
        assert!(error.to_string().contains(confirmation), "{request} {body}: {error}");

        body[confirmation] = value;
        let response = send(&stage, request, &body).await;
        assert!(response.status.is_success(), "{request} {body}: {response:?}");
    }

    // The key and the webhook are unrestricted by now, so their updates widen nothing.
    for (request, body) in [
        ("POST /links", json!({"vault": "a", "path": "users/ann.jpg"})),
        ("POST /invalidate", json!({"vault": "a", "prefix": "users/", "dryRun": true})),
        ("POST /keys", json!({"name": "d", "scopes": ["files:read"], "memberOnly": true})),
        ("PATCH /keys/a", json!({"perMinute": 5})),
        ("PATCH /webhooks/a", json!({"vaults": []})),
    ] {
        let response = send(&stage, request, &body).await;
        assert!(response.status.is_success(), "{request} {body}: {response:?}");
    }
}

#[tokio::test]
async fn other_missing_or_empty_targets_are_rejected() {
    let stage = start().await;
    let key = |field: &str| json!({"name": "b", "scopes": ["files:read"], field: [""]});
    let rule = json!({
        "name": "ci", "issuer": "https://ci.example", "audience": "https://control.example",
        "claims": {"sub": "main"}, "scopes": ["files:read"], "vaults": [],
    });
    for (request, body, status) in [
        ("POST /invalidate", json!({}), 400),
        ("POST /invalidate", json!({"ids": []}), 400),
        ("POST /invalidate", json!({"vault": "a", "prefix": ""}), 400),
        ("POST /invalidate", json!({"vault": "", "prefix": "a"}), 400),
        ("POST /preload", json!({"ids": []}), 400),
        ("POST /files/delete", json!({"files": []}), 400),
        ("POST /files/trash", json!({"files": []}), 400),
        ("POST /keys", json!({"name": "b", "scopes": []}), 400),
        ("POST /keys", key("vaults"), 400),
        ("POST /keys", key("owners"), 400),
        ("POST /keys", key("networks"), 400),
        ("POST /trust-rules", rule, 400),
        ("POST /webhooks", json!({"name": "b", "url": URL, "events": [""]}), 400),
        ("POST /webhooks", json!({"name": "b", "url": URL, "vaults": ["a"]}), 400),
        ("POST /webhooks", json!({"name": "b", "url": URL, "events": [], "vaults": ["a"]}), 400),
        ("PATCH /webhooks/a", json!({"events": []}), 400),
        ("PATCH /webhooks/a", json!({"events": null}), 400),
        (
            "POST /webhooks",
            json!({"name": "b", "url": URL, "events": ["custom.a"], "vaults": [""]}),
            404,
        ),
        ("POST /vaults/a/members", json!({"key": "a"}), 400),
        ("POST /vaults/a/invitations", json!({}), 400),
        ("POST /limits/suspend", json!({"reason": "x"}), 400),
        ("POST /limits/resume", json!({"vault": ""}), 400),
        ("POST /limits", json!({"trafficCapBytes": 1}), 400),
        ("POST /links", json!({"vault": "", "path": "a"}), 404),
        ("POST /upload-urls", json!({"vault": "a", "name": "", "maxBytes": 1}), 400),
        ("POST /upload-urls", json!({"vault": "a", "name": "n"}), 400),
        (
            "POST /upload-urls",
            json!({"vault": "a", "name": "n", "maxBytes": 1, "types": [""]}),
            400,
        ),
    ] {
        let response = send(&stage, request, &body).await;
        assert_eq!(response.status, status, "{request} {body}: {response:?}");
    }
    for path in ["/vaults/a/members", "/vaults/a/invitations", "/vaults/", "/files/", "/cache/"] {
        let response = stage.ask("DELETE", path).send().await;
        assert!(response.status.is_client_error(), "{path}: {response:?}");
    }
}
