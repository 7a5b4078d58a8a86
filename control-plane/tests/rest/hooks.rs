//! What comes through hooks.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use aws_lc_rs::hmac;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::json;
use sqlx::{Connection as _, SqliteConnection};

use crate::{
    files::upload,
    stage::{Answer, Stage, blob, plain_vault},
};

pub(crate) struct Hook {
    path: String,
    secret: Vec<u8>,
}

impl Hook {
    async fn make(stage: &Stage, asked: serde_json::Value) -> Self {
        Self::of(&stage.ask("POST", "/hooks").json(&asked).send().await)
    }

    pub(crate) fn of(made: &Answer) -> Self {
        assert_eq!(made.status, 201, "{made:?}");
        let secret =
            made.json()["secret"].as_str().unwrap().strip_prefix("whsec_").unwrap().to_owned();
        let path = made.json()["path"].as_str().unwrap().to_owned();
        Self { path, secret: STANDARD.decode(secret).unwrap() }
    }

    pub(crate) async fn call(
        &self,
        stage: &Stage,
        id: &str,
        age: u64,
        body: serde_json::Value,
    ) -> Answer {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let (at, body) = ((now - age).to_string(), body.to_string());
        let key = hmac::Key::new(hmac::HMAC_SHA256, &self.secret);
        let tag = hmac::sign(&key, format!("{id}.{at}.{body}").as_bytes());
        let signature = format!("v1,{}", STANDARD.encode(tag));
        let asking = stage.bare("POST", &self.path).header("webhook-id", id);
        let asking =
            asking.header("webhook-timestamp", &at).header("webhook-signature", &signature);
        asking.body(body, "application/json").send().await
    }
}

#[tokio::test]
async fn a_signed_call_purges_once_and_no_other_does() {
    let stage = Stage::begin().await;
    let hook = Hook::make(&stage, json!({"name": "deploy"})).await;
    let asked = json!({"ids": [blob(1)]});
    let done = hook.call(&stage, "msg_1", 0, asked.clone()).await;
    assert_eq!((done.status.as_u16(), &done.json()["purge"]["by"]), (202, &json!("hook:deploy")));
    let again = hook.call(&stage, "msg_1", 0, asked.clone()).await;
    assert_eq!(again.json()["purge"]["id"], done.json()["purge"]["id"], "the same call again");
    let other = hook.call(&stage, "msg_1", 0, json!({"ids": [blob(2)]})).await;
    assert_eq!((other.status.as_u16(), other.code()), (409, "IDEMPOTENCY_TOKEN_REUSED".into()));
    let old = hook.call(&stage, "msg_2", 301, asked.clone()).await;
    assert_eq!((old.status.as_u16(), old.code()), (401, "HOOK_NOT_SIGNED".into()));
    let forged = Hook { secret: vec![0; 32], path: hook.path.clone() };
    assert_eq!(forged.call(&stage, "msg_3", 0, asked.clone()).await.status, 401);
    let elsewhere =
        Hook { secret: hook.secret.clone(), path: format!("/hooks/{}", "0".repeat(48)) };
    let elsewhere = elsewhere.call(&stage, "msg_4", 0, asked).await;
    assert_eq!((elsewhere.status.as_u16(), elsewhere.code()), (404, "HOOK_UNKNOWN".into()));
    let list = stage.ask("GET", "/hooks").send().await.json();
    assert!(list["items"][0]["usedAt"].is_string(), "{list}");
    let audit = stage.ask("GET", "/audit?key=hook:deploy&action=purge").send().await.json();
    assert_eq!(audit["items"][0]["keyName"], "hook:deploy");
}

#[tokio::test]
async fn who_knows_a_hook_but_not_its_secret_shuts_it_for_nobody() {
    let stage = Stage::with(|config| config.limits.failures_per_minute = 1).await;
    let hook = Hook::make(&stage, json!({"name": "deploy"})).await;
    let forged = Hook { secret: vec![0; 32], path: hook.path.clone() };
    let asked = json!({"ids": [blob(1)]});
    let mut codes = Vec::new();
    for n in 0..12 {
        codes.push(forged.call(&stage, &format!("forged_{n}"), 0, asked.clone()).await.code());
    }
    assert_eq!((&*codes[0], &*codes[11]), ("HOOK_NOT_SIGNED", "TOO_MANY_FAILURES"));
    assert_eq!(hook.call(&stage, "msg_1", 0, asked).await.status, 202);
}

#[tokio::test]
async fn whoever_calls_a_hook_that_was_ended_is_a_stranger_again() {
    let stage = Stage::with(|config| config.limits.failures_per_minute = 1).await;
    let hook = Hook::make(&stage, json!({"name": "deploy"})).await;
    let asked = json!({"ids": [blob(1)]});
    assert_eq!(hook.call(&stage, "msg_0", 0, asked.clone()).await.status, 202);
    let list = stage.ask("GET", "/hooks").send().await.json();
    let id = list["items"][0]["id"].as_str().unwrap().to_owned();
    assert_eq!(stage.ask("DELETE", &format!("/hooks/{id}")).send().await.status, 204);
    let mut codes = Vec::new();
    for n in 1..=12 {
        codes.push(hook.call(&stage, &format!("msg_{n}"), 0, asked.clone()).await.code());
    }
    assert_eq!((&*codes[0], &*codes[11]), ("HOOK_UNKNOWN", "TOO_MANY_FAILURES"));
}

#[tokio::test]
async fn a_hook_ends_with_the_time_of_the_key_that_made_it() {
    let stage = Stage::begin().await;
    let soon = SystemTime::now() + Duration::from_secs(3_600);
    let soon = jiff::Timestamp::try_from(soon).unwrap().to_string();
    let asked = json!({
        "name": "brief", "scopes": ["hooks:admin", "cache:purge"], "expiresAt": soon, "allTenants": true,
    });
    let made = stage.ask("POST", "/keys").json(&asked).send().await.json();
    let key = made["key"].as_str().unwrap().to_owned();
    let asking = stage.bare("POST", "/api/v1/hooks").header("x-api-key", &key);
    let hook = Hook::of(&asking.json(&json!({"name": "brief"})).send().await);
    let asked = json!({"ids": [blob(1)]});
    assert_eq!(hook.call(&stage, "msg_0", 0, asked.clone()).await.status, 202);
    let url = format!("sqlite:{}", stage.config.store.path.display());
    let mut store = SqliteConnection::connect(&url).await.unwrap();
    for age in [
        "UPDATE api_keys SET expires_at_ms = expires_at_ms - 3600000 WHERE name = 'brief'",
        "UPDATE hooks SET expires_at_ms = expires_at_ms - 3600000",
    ] {
        sqlx::query(age).execute(&mut store).await.unwrap();
    }
    let answer = hook.call(&stage, "msg_1", 0, asked).await;
    assert_eq!((answer.status.as_u16(), answer.code()), (401, "HOOK_EXPIRED".into()));
}

#[tokio::test]
async fn a_hook_does_what_it_may_and_nothing_else() {
    let stage = Stage::begin().await;
    let some = Hook::make(&stage, json!({"name": "some"})).await;
    let all = some.call(&stage, "msg_1", 0, json!({"all": true})).await;
    assert_eq!((all.status.as_u16(), all.code()), (403, "SCOPE_MISSING".into()));
    let force = some.call(&stage, "msg_2", 0, json!({"ids": [blob(1)], "force": true})).await;
    assert_eq!((force.status.as_u16(), force.code()), (403, "HOOK_MAY_NOT_FORCE".into()));
    let wrong = some.call(&stage, "msg_3", 0, json!({"delete": "everything"})).await;
    assert_eq!((wrong.status.as_u16(), wrong.code()), (400, "INVALID_REQUEST".into()));
    let every = Hook::make(&stage, json!({"name": "every", "all": true, "force": true})).await;
    assert_eq!(
        every.call(&stage, "msg_1", 0, json!({"all": true, "force": true})).await.status,
        202
    );
    assert_eq!(stage.ask("DELETE", "/hooks/some").send().await.status, 204, "by its name");
    let list = stage.ask("GET", "/hooks").send().await.json();
    for hook in list["items"].as_array().unwrap() {
        let path = format!("/hooks/{}", hook["id"].as_str().unwrap());
        assert_eq!(stage.ask("DELETE", &path).send().await.status, 204);
    }
    let gone = every.call(&stage, "msg_2", 0, json!({"all": true})).await;
    assert_eq!((gone.status.as_u16(), gone.code()), (404, "HOOK_UNKNOWN".into()));
}

#[tokio::test]
async fn a_hook_ends_with_its_key_and_keys_that_it_made_are_named() {
    let stage = Stage::begin().await;
    let body = json!({"ids": [blob(1)]});
    for end in ["revoked", "rotated", "narrowed"] {
        let key = stage.make(end, &["cache:purge", "hooks:admin", "keys:admin"]).await;
        let child =
            json!({"name": format!("{end}-child"), "scopes": ["cache:purge"], "allTenants": true});
        let asking = stage.ask("POST", "/keys").header("x-api-key", &key);
        assert_eq!(asking.json(&child).send().await.status, 201);
        let asking = stage.ask("POST", "/hooks").header("x-api-key", &key);
        let hook = Hook::of(&asking.json(&json!({"name": end})).send().await);
        assert_eq!(hook.call(&stage, "before", 0, body.clone()).await.status, 202);
        let path = format!("/keys/{end}");
        let (answer, expected) = match end {
            "revoked" => (stage.ask("DELETE", &path).send().await, 404),
            "rotated" => {
                let asking = stage.ask("POST", &format!("{path}/rotate"));
                (asking.json(&json!({"grace": "0s"})).send().await, 404)
            }
            _ => {
                let asking = stage.ask("PATCH", &path).header("if-match", "*");
                (asking.json(&json!({"scopes": ["hooks:admin"]})).send().await, 403)
            }
        };
        assert!(answer.status.is_success(), "{answer:?}");
        if end == "revoked" {
            assert_eq!(answer.json()["made"], json!(["revoked-child"]));
        }
        let after = hook.call(&stage, "after", 0, body.clone()).await;
        assert_eq!(after.status.as_u16(), expected, "{end}: {after:?}");
    }
}

#[tokio::test]
async fn a_hook_reaches_no_further_than_the_key_that_made_it() {
    let stage = Stage::begin().await;
    for vault in ["shared", "private"] {
        stage.ask("POST", "/vaults").json(&plain_vault(&json!({"name": vault}))).send().await;
        upload(&stage, &stage.key, vault, "a.txt", vault).await;
    }
    let key = stage.make("maker", &["cache:purge", "hooks:admin"]).await;
    let asking = stage.ask("POST", "/hooks").header("x-api-key", &key);
    let hook = Hook::of(&asking.json(&json!({"name": "deploy"})).send().await);
    let body = json!({"ids": [blob(1)]});
    assert_eq!(hook.call(&stage, "free", 0, body.clone()).await.status, 202);
    let asking = stage.ask("PATCH", "/keys/maker").header("if-match", "*");
    let bound = asking.json(&json!({"memberOnly": true})).send().await;
    assert!(bound.status.is_success(), "{bound:?}");
    let member = json!({"key": "maker", "role": "contributor"});
    stage.ask("POST", "/vaults/shared/members").json(&member).send().await;
    let refused = hook.call(&stage, "bound", 0, body).await;
    assert_eq!((refused.status.as_u16(), refused.code()), (400, "INVALID_REQUEST".into()));
    let all = hook.call(&stage, "files", 0, json!({"prefix": "a", "dryRun": true})).await;
    assert_eq!(all.json()["matched"], 1, "{all:?}");
}

#[tokio::test]
async fn a_key_that_ended_hides_no_key_that_it_made() {
    let stage = Stage::begin().await;
    let scopes = ["cache:purge", "keys:admin"];
    let mut maker = stage.make("one", &scopes).await;
    for name in ["two", "three"] {
        let asking = stage.ask("POST", "/keys").header("x-api-key", &maker);
        let made =
            asking.json(&json!({"name": name, "scopes": scopes, "allTenants": true})).send().await;
        maker = made.json()["key"].as_str().unwrap().to_owned();
    }
    for name in ["two", "one"] {
        let ended = stage.ask("DELETE", &format!("/keys/{name}")).send().await;
        assert_eq!(ended.json()["made"], json!(["three"]), "{name}");
    }
}
