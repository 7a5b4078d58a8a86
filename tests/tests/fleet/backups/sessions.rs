//! Sessions and trust rules after a recovery.

use http::Method;
use serde_json::{Value, json};
use wcdn_dev::oidc::Issuer;
use wcdn_tests::{backups::RECOVER, uploader::Uploader};

use super::start;
use crate::support::account::text;

#[tokio::test]
async fn a_recovery_ends_every_session_and_returns_no_deleted_trust_rule_unnoticed() {
    let issuer = Issuer::start().await.unwrap();
    let mut deployment = start(|topology| topology.control.sso.allow_private = true).await;
    for name in ["kept", "deleted"] {
        let rule = json!({
            "name": name, "issuer": issuer.url(), "audience": "wcdn", "claims": {"sub": "job"},
            "scopes": ["files:read"], "vaults": ["photos"],
        });
        deployment.call(Method::POST, "/trust-rules", rule).await;
    }
    let exchange = || json!({"trustRule": "kept", "token": issuer.sign(&json!({"aud": "wcdn", "sub": "job"}))});
    let session = deployment.call(Method::POST, "/sign-in/token", exchange()).await;
    deployment.enable_backups().await;
    let deleted = deployment.api().ask(Method::DELETE, "/trust-rules/deleted", "", "").await;
    assert_eq!(deleted.status, 204);
    deployment.wait_until_backed_up().await;

    deployment.destroy().await;
    let report = deployment.run(RECOVER, 0).await;
    assert!(report.contains("All sessions end."), "{report}");
    deployment.start().await;
    let job = Uploader { key: text(&session["token"]).to_owned(), ..deployment.api() };
    assert_eq!(job.ask(Method::GET, "/me", "", "").await.json()["error"]["code"], "SESSION_ENDED");
    let rules = deployment.call(Method::GET, "/trust-rules", Value::Null).await;
    let names = Vec::from_iter(rules["items"].as_array().unwrap().iter().map(|it| &it["name"]));
    assert_eq!(names, ["kept"]);
    deployment.call(Method::POST, "/sign-in/token", exchange()).await;
}
