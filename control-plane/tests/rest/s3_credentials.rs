//! Who can read the S3 credentials of an API key.

use serde_json::{Value, json};

use crate::stage::{Answer, Stage};

async fn start() -> Stage {
    Stage::with(|config| config.listen.s3 = Some(([127, 0, 0, 1], 0).into())).await
}

async fn read(stage: &Stage, caller: &str, key: &str) -> Answer {
    let path = format!("/keys/{key}/s3-credentials");
    stage.ask("GET", &path).header("x-api-key", caller).send().await
}

async fn secret(stage: &Stage, caller: &str, key: &str) -> String {
    let response = read(stage, caller, key).await;
    assert_eq!(response.status, 200, "{response:?}");
    response.json()["secretAccessKey"].as_str().unwrap().to_owned()
}

fn error(response: &Answer) -> String {
    format!("{} {}", response.status.as_u16(), response.code())
}

#[tokio::test]
async fn only_the_key_itself_or_a_key_that_may_rotate_it_reads_the_secret() {
    let stage = start().await;
    stage.ensure_tenant("shop").await;
    let settings = json!({"name": "app", "scopes": ["files:upload"], "owners": ["shop"]});
    let created = stage.ask("POST", "/keys").json(&settings).send().await.json();
    let (id, app) = (created["id"].as_str().unwrap(), created["key"].as_str().unwrap());
    let own = read(&stage, app, "app").await;
    assert_eq!(own.header("cache-control"), "no-store");
    let secret_key = secret(&stage, &stage.key, id).await;
    let endpoint = format!("http://{}", stage.plane.s3_addr().unwrap());
    let expected = json!({
        "accessKeyId": id, "secretAccessKey": secret_key, "endpoint": endpoint, "region": "auto",
    });
    assert_eq!(own.json(), expected);
    assert_eq!(secret(&stage, app, id).await, secret_key);

    // Neither a key without keys:admin nor an administrator with fewer scopes can tell an existing key from a missing one.
    for (name, scope) in [("peer", "files:write"), ("weak-admin", "keys:admin")] {
        let caller = stage.make(name, &[scope]).await;
        assert_ne!(secret(&stage, &caller, name).await, secret_key);
        let mut messages = Vec::new();
        for key in ["app", "nobody"] {
            let response = read(&stage, &caller, key).await;
            assert_eq!(error(&response), "404 KEY_UNKNOWN");
            messages.push(response.json()["detail"].as_str().unwrap().replace(key, ""));
        }
        assert_eq!(messages[0], messages[1]);
    }

    let export = stage.ask("GET", "/audit/export?action=key.s3_credentials").send().await;
    let log = String::from_utf8(export.body.to_vec()).unwrap();
    assert!(!log.contains(&secret_key));
    let entries: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let readers = |target: &str| -> Vec<&str> {
        let entries = entries.iter().filter(|entry| entry["target"] == target);
        entries.map(|entry| entry["keyName"].as_str().unwrap()).collect()
    };
    assert_eq!(readers(id), ["app", "first", "app"]);
    assert_eq!(readers("KEY_UNKNOWN"), ["peer", "weak-admin"]);
}

#[tokio::test]
async fn a_rotated_out_secret_reads_only_its_own_credentials() {
    let stage = start().await;
    let old = stage.make("admin", &["*"]).await;
    let old_secret = secret(&stage, &old, "admin").await;
    let rotation = stage.ask("POST", "/keys/admin/rotate").json(&json!({"grace": "1h"}));
    let rotated = rotation.send().await.json();
    let new_secret = secret(&stage, rotated["key"].as_str().unwrap(), "admin").await;
    assert_ne!(new_secret, old_secret);
    assert_eq!(secret(&stage, &stage.key, "admin").await, new_secret);
    for key in ["admin", rotated["id"].as_str().unwrap()] {
        assert_eq!(secret(&stage, &old, key).await, old_secret);
    }
    assert_eq!(stage.ask("DELETE", "/keys/admin").send().await.status, 202);
    assert_eq!(error(&read(&stage, &stage.key, "admin").await), "409 KEY_ENDED");
    assert_eq!(error(&read(&stage, &old, "admin").await), "401 API_KEY_REVOKED");
}

#[tokio::test]
async fn the_endpoint_follows_the_configuration() {
    let disabled = Stage::begin().await;
    assert_eq!(error(&read(&disabled, &disabled.key, "first").await), "409 S3_DISABLED");
    let stage = Stage::with(|config| {
        config.listen.s3 = Some(([127, 0, 0, 1], 0).into());
        config.s3.public_url = Some("https://s3.example.com/".parse().unwrap());
    })
    .await;
    assert_eq!(
        read(&stage, &stage.key, "first").await.json()["endpoint"],
        "https://s3.example.com"
    );
}
