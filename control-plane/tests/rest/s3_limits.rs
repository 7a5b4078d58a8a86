//! Rate limits, allowed addresses and auditing of signed S3 requests.

use aws_lc_rs::{digest, hmac};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Empty};
use hyper_util::{client::legacy::Client, rt::TokioExecutor};
use serde_json::{Value, json};

use crate::stage::Stage;

/// Creates an API key, and returns its access key ID and secret access key.
pub(crate) async fn create_key(stage: &Stage, mut settings: Value) -> (String, String) {
    settings["allTenants"] = json!(true);
    let created = stage.ask("POST", "/keys").json(&settings).send().await.json();
    let id = created["id"].as_str().unwrap();
    let credentials = stage.ask("GET", &format!("/keys/{id}/s3-credentials")).send().await.json();
    (id.to_owned(), credentials["secretAccessKey"].as_str().unwrap().to_owned())
}

/// Returns a presigned URL. The target's parameters must be encoded and sorted, and start with a lowercase letter.
pub(crate) fn presign(stage: &Stage, id: &str, secret: &str, method: &str, target: &str) -> String {
    let (path, parameters) = target.split_at(target.find('?').unwrap_or(target.len()));
    let parameters = parameters.replace('?', "&");
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let (host, now) = (stage.plane.s3_addr().unwrap(), jiff::Timestamp::now());
    let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
    let scope = now.strftime("%Y%m%d/auto/s3/aws4_request").to_string();
    let query = format!(
        "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential={id}/{scope}&X-Amz-Date={time}\
         &X-Amz-Expires=60&X-Amz-SignedHeaders=host{parameters}"
    )
    .replace('/', "%2F");
    let canonical = format!("{method}\n{path}\n{query}\nhost:{host}\n\nhost\nUNSIGNED-PAYLOAD");
    let digest = hex(digest::digest(&digest::SHA256, canonical.as_bytes()).as_ref());
    let text = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{digest}");
    let mut signature = format!("AWS4{secret}").into_bytes();
    for part in scope.split('/').chain([text.as_str()]) {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &signature);
        signature = hmac::sign(&key, part.as_bytes()).as_ref().to_vec();
    }
    format!("http://{host}{path}?{query}&X-Amz-Signature={}", hex(&signature))
}

/// Sends a presigned ListBuckets request, and returns the error code or "OK".
async fn list_buckets(stage: &Stage, id: &str, secret: &str) -> String {
    let url = presign(stage, id, secret, "GET", "/");
    let client = Client::builder(TokioExecutor::new()).build_http::<Empty<Bytes>>();
    let response = client.get(url.parse().unwrap()).await.unwrap();
    if response.status() == 200 {
        return "OK".to_owned();
    }
    let body = response.into_body().collect().await.unwrap().to_bytes();
    let (_, code) = str::from_utf8(&body).unwrap().split_once("<Code>").unwrap();
    code.split_once('<').unwrap().0.to_owned()
}

#[tokio::test]
async fn wrong_signatures_are_limited_by_address_and_never_lock_out_the_key() {
    let stage = Stage::with(|config| {
        config.listen.s3 = Some(([127, 0, 0, 1], 0).into());
        config.limits.failures_per_minute = 2;
        config.s3.per_minute = 1;
    })
    .await;
    let (id, secret) = create_key(&stage, json!({"name": "app", "scopes": ["*"]})).await;
    let settings = json!({"name": "own-limit", "scopes": ["*"], "perMinute": 2});
    let (other_id, other_secret) = create_key(&stage, settings).await;
    let settings = json!({"name": "remote", "scopes": ["*"], "networks": ["10.0.0.0/8"]});
    let (remote_id, remote_secret) = create_key(&stage, settings).await;
    // Keys that exist at startup are exempt from the limit on lookups.
    let stage = stage.restart().await;
    for (step, (id, secret, expected)) in [
        ("0000000000", &*secret, "InvalidAccessKeyId"),
        (&id, "wrong", "SignatureDoesNotMatch"),
        (&id, "wrong", "SlowDown"),
        ("0000000001", &secret, "SlowDown"),
        (&id, &secret, "OK"),
        (&id, &secret, "SlowDown"),
        (&other_id, &other_secret, "OK"),
        (&other_id, &other_secret, "OK"),
        (&other_id, &other_secret, "SlowDown"),
        (&remote_id, &remote_secret, "AccessDenied"),
    ]
    .into_iter()
    .enumerate()
    {
        assert_eq!(list_buckets(&stage, id, secret).await, expected, "step {step}");
    }

    // Shutting down writes the pending audit entries.
    let stage = stage.restart().await;
    let export = stage.ask("GET", "/audit/export").send().await;
    let entries = serde_json::Deserializer::from_slice(&export.body).into_iter::<Value>();
    let entries: Vec<Value> = entries.map(Result::unwrap).collect();
    for (action, key, target) in [
        ("key.used", "app", ""),
        ("key.refused", "", "API_KEY_UNKNOWN"),
        ("key.refused", "app", "RATE_LIMITED"),
        ("key.refused", "remote", "ADDRESS_NOT_ALLOWED"),
    ] {
        let fields = |entry: &Value| {
            ["action", "keyName", "target"]
                .map(|name| entry[name].as_str().unwrap_or("").to_owned())
        };
        assert!(
            entries.iter().any(|it| fields(it) == [action, key, target]),
            "{action} {key} {target}"
        );
    }
}
