//! The impact of revoking a key, and takeovers of its webhooks and purge hooks.

use serde_json::{Value, json};

use super::{key, vault};
use crate::{
    files::upload,
    hooks::Hook,
    stage::{Answer, Stage, blob},
    webhooks::Receiver,
};

async fn start() -> (Stage, Receiver) {
    let stage = Stage::with(|config| config.outgoing.allow_private = true).await;
    vault(&stage, "photos").await;
    (stage, Receiver::start(&[]).await)
}

async fn post(stage: &Stage, key: &str, path: &str, body: Value) -> Answer {
    let response = stage.ask("POST", path).header("x-api-key", key).json(&body).send().await;
    assert!(response.status.is_success(), "{path}: {response:?}");
    response
}

async fn transfer(stage: &Stage, caller: &str, to: &str) -> Answer {
    let request = stage.ask("POST", "/keys/ann/transfer").header("x-api-key", caller);
    request.json(&json!({"to": to})).send().await
}

async fn enable(stage: &Stage) -> Answer {
    stage.ask("PATCH", "/webhooks/cms").json(&json!({"enabled": true})).send().await
}

fn column<'a>(items: &'a Value, field: &str) -> Vec<&'a str> {
    items.as_array().unwrap().iter().map(|item| item[field].as_str().unwrap()).collect()
}

#[tokio::test]
async fn the_impact_lists_access_until_it_is_revoked() {
    let (stage, receiver) = start().await;
    let ann = stage.make("ann", &["*"]).await;
    stage.make("bob", &["files:read"]).await;
    for (path, body) in [
        ("/keys", json!({"name": "child", "scopes": ["files:read"], "allTenants": true})),
        ("/keys/bob/rotate", json!({"grace": "0s"})),
        ("/hooks", json!({"name": "purger"})),
        (
            "/webhooks",
            json!({"name": "cms", "url": receiver.url, "events": ["*"], "allVaults": true}),
        ),
        ("/vaults/photos/members", json!({"key": "bob", "role": "viewer"})),
    ] {
        post(&stage, &ann, path, body).await;
    }
    // The audit log merges the last two.
    for ttl in ["1h", "365d", "2h"] {
        post(&stage, &ann, "/links", json!({"vault": "photos", "path": "a", "expiresIn": ttl}))
            .await;
    }
    stage.ask("GET", "/vaults/photos/link-secret").header("x-api-key", &ann).send().await;

    let impact = stage.ask("GET", "/keys/ann/impact").send().await.json();
    assert_eq!(column(&impact["stops"], "name"), ["cms", "purger", "photos"]);
    assert_eq!(impact["stops"][2]["kind"], "signed_urls");
    let commands = [
        "wcdn keys delete child",
        "wcdn links rotate photos",
        "wcdn keys rotate bob --grace 1h",
        "wcdn webhooks rotate cms",
        "wcdn vaults members delete bob --vault photos",
    ];
    assert_eq!(column(&impact["remains"], "command"), commands);
    let expiry: jiff::Timestamp =
        impact["stops"][2]["expiresAt"].as_str().unwrap().parse().unwrap();
    assert!(expiry.as_second() > jiff::Timestamp::now().as_second() + 364 * 86_400, "{impact}");

    for path in ["/keys/ann", "/keys/child", "/keys/bob"] {
        assert_eq!(stage.ask("DELETE", path).send().await.status, 202);
    }
    for path in ["/vaults/photos/link-key/rotate", "/webhooks/cms/rotate"] {
        post(&stage, &stage.key, path, json!({})).await;
    }
    let impact = stage.ask("GET", "/keys/ann/impact").send().await.json();
    assert_eq!(impact["remains"], json!([]));
}

#[tokio::test]
async fn enabling_an_orphaned_webhook_adopts_it_without_widening_it() {
    let (stage, mut receiver) = start().await;
    vault(&stage, "private").await;
    let scopes = ["hooks:admin", "files:read"];
    let ann = key(&stage, json!({"name": "ann", "scopes": scopes, "vaults": ["photos"]})).await;
    let webhook =
        json!({"name": "cms", "url": receiver.url, "events": ["custom.*"], "allVaults": true});
    post(&stage, &ann, "/webhooks", webhook).await;
    let other = json!({"name": "other", "url": receiver.url, "events": ["custom.other"], "allVaults": true});
    post(&stage, &stage.key, "/webhooks", other).await;
    stage.ask("DELETE", "/keys/ann").send().await;
    let clash = json!({"enabled": true, "name": "other"});
    let rejected = stage.ask("PATCH", "/webhooks/cms").json(&clash).send().await;
    assert_eq!(rejected.status, 409, "{rejected:?}");
    let widening = json!({"enabled": true, "vaults": null});
    let rejected = stage.ask("PATCH", "/webhooks/cms").json(&widening).send().await;
    assert_eq!(rejected.json()["error"]["fields"][0]["field"], "vaults", "{rejected:?}");
    let shown = stage.ask("GET", "/webhooks/cms").send().await;
    assert_eq!(shown.json()["createdBy"], "ann", "a rejected update transfers nothing");
    // The transfer narrows the vault filter, which changes the revision.
    let request = stage.ask("PATCH", "/webhooks/cms").header("if-match", shown.header("etag"));
    let enabled = request.json(&json!({"enabled": true})).send().await;
    assert_eq!(enabled.json()["enabled"], true, "{enabled:?}");
    for (vault, expected) in [("private", 0), ("photos", 1)] {
        let event = json!({"name": vault, "vault": vault});
        let sent = post(&stage, &stage.key, "/custom-events", event).await;
        assert_eq!(sent.json()["webhooks"], expected, "{vault}");
    }
    assert_eq!(receiver.next().await.json()["type"], "custom.photos");
}

#[tokio::test]
async fn a_tenants_webhook_moves_only_within_the_tenant() {
    let (stage, receiver) = start().await;
    let scopes = ["hooks:admin", "files:read", "keys:admin"];
    let tenant_key = async |name: &str, owner: &str| {
        stage.ensure_tenant(owner).await;
        key(&stage, json!({"name": name, "scopes": scopes, "owners": [owner]})).await
    };
    let ann = tenant_key("ann", "acme").await;
    let rival = tenant_key("rival", "globex").await;
    tenant_key("bob", "acme").await;
    post(
        &stage,
        &ann,
        "/webhooks",
        json!({"name": "cms", "url": receiver.url, "events": ["*"], "allVaults": true}),
    )
    .await;
    stage.ask("DELETE", "/keys/ann").send().await;
    assert_eq!(transfer(&stage, &rival, "rival").await.status, 403);
    assert_eq!(transfer(&stage, &stage.key, "rival").await.status, 400);
    let rejected = enable(&stage).await.json();
    assert!(rejected["detail"].as_str().unwrap().contains("wcdn keys transfer"), "{rejected}");
    let moved = transfer(&stage, &stage.key, "bob").await.json();
    assert_eq!(moved["disabledWebhooks"], json!(["cms"]));
    assert_eq!(enable(&stage).await.json()["createdBy"], "bob");
}

#[tokio::test]
async fn a_transfer_needs_permissions_and_keeps_hooks_working() {
    let (stage, receiver) = start().await;
    let ann = stage.make("ann", &["hooks:admin", "cache:purge", "keys:admin"]).await;
    stage.make("weak", &["hooks:admin", "keys:admin"]).await;
    stage.make("strong", &["*"]).await;
    let hook = Hook::of(&post(&stage, &ann, "/hooks", json!({"name": "purger"})).await);
    post(
        &stage,
        &ann,
        "/webhooks",
        json!({"name": "cms", "url": receiver.url, "events": ["*"], "allVaults": true}),
    )
    .await;
    assert_eq!(transfer(&stage, &ann, "strong").await.code(), "BEYOND_CALLER");
    // This key could have the webhook, but not the purge hook, so neither moves.
    assert_eq!(transfer(&stage, &stage.key, "weak").await.status, 400);
    let expected = json!({"webhooks": ["cms"], "disabledWebhooks": [], "hooks": ["purger"]});
    assert_eq!(transfer(&stage, &stage.key, "strong").await.json(), expected);
    stage.ask("DELETE", "/keys/ann").send().await;
    assert_eq!(stage.ask("GET", "/webhooks/cms").send().await.json()["enabled"], true);
    assert_eq!(hook.call(&stage, "one", 0, json!({"ids": [blob(1)]})).await.status, 202);
    assert_eq!(hook.call(&stage, "all", 0, json!({"all": true})).await.status, 403);
}

#[tokio::test]
async fn audit_entries_name_their_targets_but_keep_the_ids() {
    let (stage, _) = start().await;
    let file = upload(&stage, &stage.key, "photos", "a.txt", "a").await;
    let page = stage.ask("GET", "/audit?action=file.upload").send().await.json();
    assert_eq!(page["items"][0]["target"], file["id"]);
    assert_eq!(page["items"][0]["targetName"], "photos/a.txt");
}

#[tokio::test]
async fn the_impact_includes_secrets_that_revoked_descendants_read() {
    let (stage, _) = start().await;
    let ann = stage.make("ann", &["*"]).await;
    for name in ["kid", "twin"] {
        let child =
            post(&stage, &ann, "/keys", json!({"name": name, "scopes": ["*"], "allTenants": true}))
                .await
                .json();
        let secret = child["key"].as_str().unwrap();
        stage.ask("GET", "/vaults/photos/link-secret").header("x-api-key", secret).send().await;
    }
    for path in ["/keys/ann", "/keys/kid", "/keys/twin"] {
        assert_eq!(stage.ask("DELETE", path).send().await.status, 202);
    }
    let impact = stage.ask("GET", "/keys/ann/impact").send().await.json();
    assert_eq!(column(&impact["remains"], "command"), ["wcdn links rotate photos"]);
}

#[tokio::test]
async fn an_expired_descendant_is_listed_while_its_signed_urls_are_valid() {
    let (stage, _) = start().await;
    let ann = stage.make("ann", &["*"]).await;
    let kid =
        post(&stage, &ann, "/keys", json!({"name": "kid", "scopes": ["*"], "allTenants": true}))
            .await
            .json();
    let link = json!({"vault": "photos", "path": "a", "expiresIn": "365d"});
    post(&stage, kid["key"].as_str().unwrap(), "/links", link).await;
    stage.run_sql("UPDATE api_keys SET expires_at_ms = 1 WHERE name = 'kid'").await;
    let remains =
        async || stage.ask("GET", "/keys/ann/impact").send().await.json()["remains"].take();
    assert_eq!(column(&remains().await, "command"), ["wcdn keys delete kid"]);
    assert_eq!(stage.ask("DELETE", "/keys/kid").send().await.status, 202);
    assert_eq!(remains().await, json!([]));
}
