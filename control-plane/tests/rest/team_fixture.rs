//! A control plane whose people sign in at a simulated provider.

use serde_json::{Value, json};
use wcdn_control_plane::Config;

use crate::{
    oidc::{Issuer, parameter},
    sites_fixture::{success, text},
    stage::{Answer, Stage},
};

pub(crate) const CLIENT_ID: &str = "wcdn";

/// Enables sign-in. The groups `ann` and `bob` may do everything in the tenant of that name, and the group `admin` in all.
pub(crate) fn configure(config: &mut Config, issuer: &Issuer) {
    let role =
        |name: &str| json!({"name": name, "groups": [name], "scopes": ["*"], "tenants": [name]});
    let admin = json!({"name": "admin", "groups": ["admin"], "scopes": ["*"], "all_tenants": true});
    let sso = json!({
        "issuer": issuer.url(),
        "client_id": CLIENT_ID,
        "dashboard_url": "https://control.test",
        "allow_private": true,
        "role": [role("ann"), role("bob"), admin],
    });
    config.sso = serde_json::from_value(sso).unwrap();
    config.limits.anonymous_per_minute = 1_000;
}

pub(crate) async fn start() -> (Stage, Issuer) {
    let issuer = Issuer::start().await.unwrap();
    let stage = Stage::with(|config| configure(config, &issuer)).await;
    for tenant in ["ann", "bob"] {
        stage.ensure_tenant(tenant).await;
    }
    (stage, issuer)
}

/// Sends a request without an API key.
pub(crate) async fn post_public(stage: &Stage, path: &str, body: &Value) -> Answer {
    stage.ask("POST", path).without("x-api-key").json(body).send().await
}

/// Sends a request with a key or a session. A null body is omitted.
pub(crate) async fn send(stage: &Stage, key: &str, request: &str, body: Value) -> Answer {
    let (method, path) = request.split_once(' ').unwrap();
    let request = stage.ask(method, path).header("x-api-key", key);
    if body.is_null() { request } else { request.json(&body) }.send().await
}

/// Starts a sign-in. Returns the claims of the person's ID token, and the callback without its code.
pub(crate) async fn begin(stage: &Stage, name: &str, groups: &[&str]) -> (Value, Value) {
    let started = success(&stage.ask("POST", "/sign-in/start").without("x-api-key").send().await);
    let url = text(&started["url"]);
    let (_, query) = url.split_once('?').unwrap();
    let email = format!("{name}@example.com");
    let nonce = parameter(query, "nonce");
    let claims =
        json!({"aud": CLIENT_ID, "sub": name, "email": email, "groups": groups, "nonce": nonce});
    (claims, json!({"secret": started["secret"], "state": parameter(query, "state")}))
}

pub(crate) async fn finish(stage: &Stage, mut callback: Value, id_token: &str) -> Answer {
    callback["code"] = json!(id_token);
    post_public(stage, "/sign-in/finish", &callback).await
}

/// Signs a person in, and returns the session's token.
pub(crate) async fn sign_in(stage: &Stage, issuer: &Issuer, name: &str, group: &str) -> String {
    let (claims, callback) = begin(stage, name, &[group]).await;
    text(&success(&finish(stage, callback, &issuer.sign(&claims)).await)["token"])
}

/// Returns the items of a list that the first key reads.
pub(crate) async fn items(stage: &Stage, path: &str) -> Vec<Value> {
    success(&stage.ask("GET", path).send().await)["items"].as_array().unwrap().clone()
}

/// Returns the audit entries with an action, oldest first.
pub(crate) async fn audited(stage: &Stage, action: &str) -> Vec<Value> {
    // This call first writes the entries that are still being merged.
    success(&stage.ask("GET", "/keys/first/impact").send().await);
    let export = stage.ask("GET", &format!("/audit/export?action={action}")).send().await;
    let lines = String::from_utf8(export.body.to_vec()).unwrap();
    lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Checks that a sign-in was rejected and audited with this cause.
pub(crate) async fn assert_rejected(stage: &Stage, response: &Answer, cause: &str) {
    assert_eq!((response.status.as_u16(), &*response.code()), (401, "SIGN_IN_REJECTED"), "{cause}");
    let target = format!("SIGN_IN_REJECTED {cause}");
    let entries = audited(stage, "session.create").await;
    let last = entries.last().unwrap();
    assert!(text(&last["target"]).starts_with(&target), "{last} for {response:?}");
    assert_eq!(last["outcome"], "refused");
}
