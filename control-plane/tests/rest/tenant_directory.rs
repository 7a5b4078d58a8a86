//! Tenants as objects, and the separation of their names from those of API keys.

use serde_json::{Value, json};
use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};

use crate::{
    sites_fixture::{success, text},
    stage::{Answer, Stage},
};

async fn post(stage: &Stage, key: &str, path: &str, body: Value) -> Answer {
    stage.ask("POST", path).header("x-api-key", key).json(&body).send().await
}

async fn tenant_key(stage: &Stage, name: &str, tenant: &str) -> Answer {
    post(stage, &stage.key, "/keys", json!({"name": name, "scopes": ["*"], "owners": [tenant]}))
        .await
}

/// Returns each tenant that a key sees, as `NAME STATE`.
async fn tenants(stage: &Stage, key: &str) -> Vec<String> {
    let list = success(&stage.ask("GET", "/tenants").header("x-api-key", key).send().await);
    let describe = |it: &Value| format!("{} {}", text(&it["name"]), text(&it["state"]));
    list["items"].as_array().unwrap().iter().map(describe).collect()
}

#[track_caller]
fn assert_rejected(response: &Answer, code: &str, message: &str) {
    assert_eq!(response.code(), code, "{response:?}");
    assert!(text(&response.json()["detail"]).contains(message), "{response:?}");
}

/// The requests that name a tenant. The update applies to the vault `own` and the key `own`.
fn requests_naming(tenant: &str) -> [(&'static str, &'static str, Value); 10] {
    [
        ("POST", "/vaults", json!({"name": "new", "owner": tenant})),
        ("POST", "/sites", json!({"name": "new", "owner": tenant})),
        ("POST", "/keys", json!({"name": "new", "scopes": ["*"], "owners": [tenant]})),
        ("POST", "/limits", json!({"owner": tenant, "trafficCapBytes": 1})),
        ("POST", "/limits/suspend", json!({"owner": tenant})),
        ("POST", "/limits/resume", json!({"owner": tenant})),
        ("POST", "/reserved-names", json!({"name": "brand", "owner": tenant})),
        (
            "POST",
            "/trust-rules",
            json!({
                "name": "ci", "issuer": "https://ci.example", "audience": "https://control.example",
                "claims": {"sub": "main"}, "scopes": ["files:read"], "owners": [tenant],
            }),
        ),
        ("PATCH", "/vaults/own", json!({"owner": tenant})),
        ("PATCH", "/keys/own", json!({"owners": [tenant]})),
    ]
}

#[tokio::test]
async fn a_request_that_names_an_unknown_or_invalid_tenant_is_rejected_and_creates_none() {
    let stage = Stage::begin().await;
    stage.make("own", &["*"]).await;
    stage.ensure_tenant("acme").await;
    success(&post(&stage, &stage.key, "/vaults", json!({"name": "own"})).await);
    let before = tenants(&stage, &stage.key).await;
    let send = async |(method, path, body): (&str, &str, Value)| {
        stage.ask(method, path).header("if-match", "*").json(&body).send().await
    };
    for (name, is_valid, message) in [
        ("acne", true, "did you mean \"acme\"?"),
        ("ACME", true, "did you mean \"acme\"?"),
        ("acme ", false, "printable characters"),
        (&"a".repeat(101), false, "printable characters"),
        ("..", false, "cannot be part of a URL"),
    ] {
        let create = (!is_valid).then(|| ("POST", "/tenants", json!({"name": name})));
        for request in requests_naming(name).into_iter().chain(create) {
            assert_rejected(&send(request).await, "INVALID_REQUEST", message);
        }
    }
    assert_eq!(tenants(&stage, &stage.key).await, before);
    for request in requests_naming("acme") {
        let response = send(request).await;
        assert!(response.status.is_success(), "{response:?}");
    }
}

#[tokio::test]
async fn a_tenant_that_an_earlier_version_created_by_reference_can_be_suspended() {
    let stage = Stage::begin().await;
    stage.make("app", &["*"]).await;
    let options = SqliteConnectOptions::new().filename(&stage.config.store.path);
    let mut database = SqliteConnection::connect_with(&options).await.unwrap();
    let grant = sqlx::query("UPDATE api_keys SET owners = 'acme ' WHERE name = 'app'");
    grant.execute(&mut database).await.unwrap();
    success(&post(&stage, &stage.key, "/limits/suspend", json!({"owner": "acme "})).await);
    assert_eq!(tenants(&stage, &stage.key).await, ["acme  active"]);
}

#[tokio::test]
async fn a_tenant_gets_the_vaults_of_a_key_with_its_name_only_on_request() {
    let stage = Stage::begin().await;
    let staff = stage.make("initech", &["*"]).await;
    let vault = success(&post(&stage, &staff, "/vaults", json!({"name": "payroll"})).await);
    assert_eq!(vault["owner"], "initech");
    assert_eq!(tenants(&stage, &stage.key).await, ["initech api_key"]);
    assert_rejected(&tenant_key(&stage, "app", "initech").await, "INVALID_REQUEST", "--adopt");
    let create = async |adopt: bool| {
        post(&stage, &stage.key, "/tenants", json!({"name": "initech", "adopt": adopt})).await
    };
    assert_rejected(&create(false).await, "TENANT_NAME_TAKEN", "unrestricted API key");

    assert_eq!(success(&create(true).await)["vaults"], 1);
    let customer = text(&success(&tenant_key(&stage, "app", "initech").await)["key"]);
    let later = success(&post(&stage, &staff, "/vaults", json!({"name": "bonuses"})).await);
    assert_eq!(later["owner"], "key:initech");
    for (vault, status) in [("/vaults/payroll", 200), ("/vaults/bonuses", 404)] {
        let response = stage.ask("GET", vault).header("x-api-key", &customer).send().await;
        assert_eq!(response.status, status, "{vault}");
    }
    assert_eq!(tenants(&stage, &customer).await, ["initech active"]);
    assert_eq!(tenant_key(&stage, "other", "key:initech").await.code(), "INVALID_REQUEST");
}

#[tokio::test]
async fn only_an_unused_tenant_can_be_deleted_and_its_name_does_not_return_by_itself() {
    let stage = Stage::begin().await;
    stage.ensure_tenant("acme").await;
    let key = text(&success(&tenant_key(&stage, "app", "acme").await)["key"]);
    success(&post(&stage, &key, "/vaults", json!({"name": "photos"})).await);
    let reader = json!({"name": "reader", "scopes": ["files:read"], "vaults": ["photos"]});
    success(&post(&stage, &stage.key, "/keys", reader).await);
    let shown = success(&stage.ask("GET", "/tenants/acme").send().await);
    assert_eq!((&shown["keys"], &shown["vaults"]), (&json!(["app", "reader"]), &json!(1)));
    let twin = post(&stage, &stage.key, "/tenants", json!({"name": "ACME"})).await;
    assert_rejected(&twin, "INVALID_REQUEST", "only in case");
    let own = success(&stage.ask("GET", "/tenants/acme").header("x-api-key", &key).send().await);
    assert_eq!((&own["keys"], &own["createdBy"]), (&json!([]), &Value::Null));
    assert_rejected(&stage.ask("GET", "/tenants/acmee").send().await, "TENANT_UNKNOWN", "\"acme\"");

    for blocker in ["/vaults/photos", "/keys/app"] {
        assert_eq!(stage.ask("DELETE", "/tenants/acme").send().await.code(), "TENANT_IN_USE");
        assert!(stage.ask("DELETE", blocker).send().await.status.is_success());
    }
    assert_eq!(stage.ask("DELETE", "/tenants/acme").send().await.status, 204);
    let stage = stage.restart().await;
    assert_eq!(tenants(&stage, &stage.key).await, [""; 0]);
    assert_rejected(&tenant_key(&stage, "next", "acme").await, "INVALID_REQUEST", "deleted tenant");
}
