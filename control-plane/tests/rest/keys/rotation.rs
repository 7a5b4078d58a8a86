//! Retrying the rotation of an API key after its response was lost.

use serde_json::json;

use crate::stage::{Answer, Stage};

const TOKEN: &str = "0b6e5c0e-7f0c-4d0a-9d55-6a3f4c1e2b77";
const OTHER_TOKEN: &str = "7c1d2f64-30aa-4b1e-8f3b-52d9e0a4c611";

async fn rotate(stage: &Stage, secret: &str, token: &str, grace: &str) -> Answer {
    let request = stage.ask("POST", "/keys/ann/rotate").header("x-api-key", secret);
    request.header("idempotency-key", token).json(&json!({"grace": grace})).send().await
}

fn secret_of(response: &Answer) -> String {
    assert_eq!(response.status, 200, "{}", response.code());
    response.json()["key"].as_str().unwrap().to_owned()
}

async fn code_of_me(stage: &Stage, secret: &str, token: &str) -> String {
    let request = stage.ask("GET", "/me").header("x-api-key", secret);
    request.header("idempotency-key", token).send().await.code()
}

#[tokio::test]
async fn a_replaced_secret_can_only_repeat_its_own_rotation() {
    let stage = Stage::begin().await;
    let old = stage.make("ann", &["keys:admin"]).await;
    assert_eq!(rotate(&stage, &old, "guessable", "0s").await.code(), "INVALID_REQUEST");
    let new = secret_of(&rotate(&stage, &old, TOKEN, "0s").await);

    let stage = stage.restart().await;
    assert!(secret_of(&rotate(&stage, &old, TOKEN, "0s").await) == new);
    assert_eq!(rotate(&stage, &old, OTHER_TOKEN, "0s").await.code(), "API_KEY_ROTATED");
    assert_eq!(code_of_me(&stage, &old, TOKEN).await, "API_KEY_ROTATED");
    assert_eq!(code_of_me(&stage, &new, TOKEN).await, "");

    stage.run_sql("UPDATE api_keys SET rotated_at_ms = rotated_at_ms - 3600001").await;
    let stage = stage.restart().await;
    assert_eq!(rotate(&stage, &old, TOKEN, "0s").await.code(), "API_KEY_ROTATED");
    secret_of(&rotate(&stage, &new, OTHER_TOKEN, "0s").await);
    assert_eq!(rotate(&stage, &old, TOKEN, "0s").await.code(), "API_KEY_ROTATED");
}

#[tokio::test]
async fn a_rotation_whose_lost_response_would_lock_its_caller_out_is_rejected() {
    let stage = Stage::begin().await;
    let secret = stage.make("ann", &["keys:admin"]).await;
    let without_token = async |grace: &str| {
        let request = stage.ask("POST", "/keys/ann/rotate").header("x-api-key", &secret);
        request.json(&json!({"grace": grace})).send().await
    };
    for grace in ["0s", "30s"] {
        assert_eq!(without_token(grace).await.code(), "INVALID_REQUEST", "{grace}");
    }
    assert_eq!(stage.ask("GET", "/keys/ann").send().await.headers["etag"], "\"r1\"");
    secret_of(&without_token("5m").await);
}

#[tokio::test]
async fn a_repeated_rotation_takes_effect_once_and_never_revives_a_secret() {
    let stage = Stage::begin().await;
    stage.make("ann", &["files:read"]).await;
    let request = async |token, grace| rotate(&stage, &stage.key, token, grace).await;
    let (first, second) = tokio::join!(request(TOKEN, "1h"), request(TOKEN, "1h"));
    assert!(secret_of(&first) == secret_of(&second));
    assert_eq!(stage.ask("GET", "/keys/ann").send().await.headers["etag"], "\"r2\"");
    assert_eq!(request(TOKEN, "0s").await.code(), "INVALID_REQUEST", "it would keep the grace");
    secret_of(&request(OTHER_TOKEN, "0s").await);
    assert_eq!(request(TOKEN, "1h").await.code(), "INVALID_REQUEST");
}
