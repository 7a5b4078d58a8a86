//! Tenants as objects, and the separation of their names from those of API keys.

use serde_json::{Value, json};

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
fn requests_naming(tenant: &str) -> [(&'static str, &'static str, Value); 7] {
    [
        ("POST", "/vaults", json!({"name": tenant, "owner": tenant})),
        ("POST", "/sites", json!({"name": tenant, "owner": tenant})),
        ("POST", "/keys", json!({"name": tenant, "scopes": ["*"], "owners": [tenant]})),
        ("POST", "/limits", json!({"owner": tenant, "trafficCapBytes": 1})),
        ("POST", "/limits/suspend", json!({"owner": tenant})),
        ("PATCH", "/vaults/own", json!({"owner": tenant})),
        ("PATCH", "/keys/own", json!({"owners": [tenant]})),
    ]
}

#[tokio::test]
async fn a_new_name_creates_a_tenant_with_a_warning_unless_the_setting_rejects_it() {
    for reject_unknown in [false, true] {
        let stage = Stage::with(|config| config.tenants.reject_unknown = reject_unknown).await;
        stage.make("own", &["*"]).await;
        success(&post(&stage, &stage.key, "/vaults", json!({"name": "own"})).await);
        let words = ["alpha", "bravo", "charlie", "delta", "echo", "foxtrot", "golf"];
        for (index, tenant) in words.into_iter().enumerate() {
            success(&post(&stage, &stage.key, "/tenants", json!({"name": tenant})).await);
            let send = async |tenant: &str| {
                let (method, path, body) = &requests_naming(tenant)[index];
                stage.ask(method, path).header("if-match", "*").json(body).send().await
            };
            let warning = success(&send(tenant).await)["warning"].to_string();
            assert!(!warning.contains("tenant"), "{warning}");

            let typo = format!("{tenant}x");
            let response = send(&typo).await;
            let suggestion = format!("did you mean {tenant:?}?");
            if reject_unknown {
                assert_rejected(&response, "INVALID_REQUEST", &suggestion);
            } else {
                let warning = text(&success(&response)["warning"]);
                assert!(warning.contains(&format!("created the tenant {typo:?}; {suggestion}")));
            }
            let is_listed = tenants(&stage, &stage.key).await.contains(&format!("{typo} active"));
            assert_eq!(is_listed, !reject_unknown, "{typo}");
        }
    }
}

#[tokio::test]
async fn a_failed_request_creates_no_tenant() {
    let stage = Stage::begin().await;
    let vault = json!({"name": "a/b", "owner": "acme"});
    assert_eq!(post(&stage, &stage.key, "/vaults", vault).await.status, 400);
    stage.make("taken", &["*"]).await;
    assert_eq!(tenant_key(&stage, "taken", "acme").await.code(), "KEY_NAME_TAKEN");
    assert_eq!(tenants(&stage, &stage.key).await, [""; 0]);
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
