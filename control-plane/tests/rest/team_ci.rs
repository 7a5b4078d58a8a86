//! Trust rules, under which CI jobs exchange their tokens for sessions.

use serde_json::{Value, json};

use crate::{
    oidc::Issuer,
    sites_fixture::{success, text},
    stage::{Answer, Stage},
    team_fixture::{assert_rejected, audited, items, post_public, send, start},
};

const AUDIENCE: &str = "https://control.test";

fn rule(issuer: &Issuer) -> Value {
    json!({
        "name": "blog",
        "issuer": issuer.url(),
        "audience": AUDIENCE,
        "claims": {"repository_id": "74", "repository_owner_id": "9", "ref": "refs/heads/main"},
        "scopes": ["sites:deploy"],
        "owners": ["ann"],
    })
}

fn job() -> Value {
    json!({
        "aud": AUDIENCE, "sub": "repo:ann/blog", "repository_id": "74", "repository_owner_id": "9",
        "ref": "refs/heads/main", "event_name": "push", "run_id": "1001",
    })
}

async fn exchange(stage: &Stage, token: &str) -> Answer {
    post_public(stage, "/sign-in/token", &json!({"trustRule": "blog", "token": token})).await
}

#[tokio::test]
async fn only_the_job_that_a_rule_describes_gets_a_session() {
    let (stage, issuer) = start().await;
    success(&send(&stage, &stage.key, "POST /trust-rules", rule(&issuer)).await);
    for (claim, value, cause) in [
        ("repository_id", json!("75"), "claims"),
        ("aud", json!("https://other.test"), "audience"),
        ("ref", json!("refs/heads/main-2"), "claims"),
        ("event_name", json!("pull_request_target"), "event"),
        ("repository_owner_id", Value::Null, "claims"),
        ("exp", json!(1), "expired"),
        ("iss", json!("https://other.test"), "issuer"),
    ] {
        let mut claims = job();
        claims[claim] = value;
        assert_rejected(&stage, &exchange(&stage, &issuer.sign(&claims)).await, cause).await;
    }
    assert_eq!(items(&stage, "/sessions").await, [Value::Null; 0]);

    let token = issuer.sign(&job());
    let session = text(&success(&exchange(&stage, &token).await)["token"]);
    let entry = audited(&stage, "session.create").await.pop().unwrap();
    assert_eq!(entry["detail"]["job"]["run_id"], "1001");
    let stage = stage.restart().await;
    assert_rejected(&stage, &exchange(&stage, &token).await, "replayed").await;
    success(&send(&stage, &session, "GET /sites", Value::Null).await);

    assert_eq!(stage.ask("DELETE", "/trust-rules/blog").send().await.status, 204);
    assert_eq!(exchange(&stage, &issuer.sign(&job())).await.code(), "TRUST_RULE_UNKNOWN");
    success(&send(&stage, &stage.key, "POST /trust-rules", rule(&issuer)).await);
    assert_eq!(send(&stage, &session, "GET /sites", Value::Null).await.code(), "SESSION_ENDED");
}

#[tokio::test]
async fn a_rule_that_would_trust_too_much_is_rejected() {
    let (stage, issuer) = start().await;
    let any_branch = json!({"repository_id": "74", "repository_owner_id": "9"});
    let environment =
        json!({"repository_id": "74", "repository_owner_id": "9", "environment": "live"});
    for (field, value, problem) in [
        ("claims", environment.clone(), "set anyBranch"),
        ("claims", json!({"project_id": "5", "environment": "live"}), "set anyBranch"),
        ("anyBranch", json!(true), "requires the environment claim"),
        ("claims", json!({}), "must include project_id or sub"),
        ("claims", json!({"repository_id": "ann/blog", "ref": "a"}), "numeric repository_id"),
        ("claims", any_branch.clone(), "must include ref"),
        ("claims", json!({"project_id": "5", "ref": "main"}), "ref_path for GitLab"),
        ("claims", json!({"sub": "repo:ann/*"}), "must match exactly"),
        ("claims", json!({"sub": ""}), "is empty"),
        ("owners", json!([]), "must be set exactly"),
        ("audience", json!(" "), "is empty"),
    ] {
        let mut rule = rule(&issuer);
        rule[field] = value;
        let response = send(&stage, &stage.key, "POST /trust-rules", rule).await;
        assert!(text(&response.json()["detail"]).contains(problem), "{response:?}");
    }
    assert_eq!(items(&stage, "/trust-rules").await, [Value::Null; 0]);

    let mut previews = rule(&issuer);
    previews["claims"] = any_branch;
    previews["scopes"] = json!(["sites:preview"]);
    success(&send(&stage, &stage.key, "POST /trust-rules", previews.clone()).await);
    let again = send(&stage, &stage.key, "POST /trust-rules", previews).await;
    assert_eq!(again.code(), "TRUST_RULE_NAME_TAKEN");

    assert_eq!(stage.ask("DELETE", "/trust-rules/blog").send().await.status, 204);
    let mut protected = rule(&issuer);
    protected["claims"] = environment;
    protected["anyBranch"] = json!(true);
    success(&send(&stage, &stage.key, "POST /trust-rules", protected).await);
    let mut release = job();
    release["ref"] = json!("refs/tags/v1");
    release["environment"] = json!("live");
    success(&exchange(&stage, &issuer.sign(&release)).await);
}

#[tokio::test]
async fn doctor_warns_about_a_rule_whose_issuer_is_mistyped() {
    let (stage, issuer) = start().await;
    let mut mistyped = rule(&issuer);
    mistyped["name"] = json!("shop");
    mistyped["issuer"] = json!(format!("{}/", issuer.url()));
    for rule in [rule(&issuer), mistyped] {
        success(&send(&stage, &stage.key, "POST /trust-rules", rule).await);
    }
    let diagnosis = success(&send(&stage, &stage.key, "POST /doctor", json!({})).await);
    let checks = diagnosis["checks"].as_array().unwrap().iter();
    let statuses = checks.filter(|it| it["name"] == "trust-rules").map(|it| text(&it["status"]));
    assert_eq!(Vec::from_iter(statuses), ["pass", "warn"], "{diagnosis}");
}
