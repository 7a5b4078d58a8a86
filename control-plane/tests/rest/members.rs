//! Vaults that are shared: what a member may, from the wrong side, and what an encrypted vault takes.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

use crate::{
    files::upload,
    stage::{Answer, Stage},
    uploads::{FORM, form},
};

/// A stage with a vault, and a file in it.
async fn shared() -> (Stage, String) {
    let stage = Stage::begin().await;
    stage.ask("POST", "/vaults").json(&json!({"name": "photos"})).send().await;
    stage.ask("POST", "/vaults").json(&json!({"name": "other"})).send().await;
    let file = upload(&stage, &stage.key, "photos", "a.txt", "a").await;
    let id = file["id"].as_str().unwrap().to_owned();
    (stage, id)
}

/// A key that touches nothing but what is shared with it.
async fn outsider(stage: &Stage, name: &str) -> String {
    let asked = json!({"name": name, "scopes": ["files:write"], "memberOnly": true});
    let made = stage.ask("POST", "/keys").json(&asked).send().await;
    assert_eq!(made.status, 201, "{made:?}");
    made.json()["key"].as_str().unwrap().to_owned()
}

async fn share(stage: &Stage, key: &str, role: &str) {
    share_vault(stage, "photos", key, role).await;
}

async fn share_vault(stage: &Stage, vault: &str, key: &str, role: &str) {
    let asked = json!({"key": key, "role": role});
    let path = format!("/vaults/{vault}/members");
    let set = stage.ask("POST", &path).json(&asked).send().await;
    assert_eq!((set.status.as_u16(), &set.json()["role"]), (200, &json!(role)), "{set:?}");
}

fn told(answer: &Answer) -> (u16, String) {
    let is_error = answer.status.is_client_error() || answer.status.is_server_error();
    (answer.status.as_u16(), if is_error { answer.code() } else { String::new() })
}

#[tokio::test]
async fn roles_are_enforced_and_errors_name_the_missing_permission() {
    let (stage, file) = shared().await;
    let file = format!("/files/{file}");
    let trash = format!("{file}/trash");
    let tags = json!({"tags": ["x"]});
    let calls: [(&str, &str, Option<&Value>, usize); 6] = [
        ("GET", "/vaults/photos", None, 0),
        ("GET", &file, None, 0),
        ("PATCH", &file, Some(&tags), 1),
        ("GET", "/vaults/photos/members", None, 2),
        ("PATCH", "/vaults/photos", Some(&tags), 2),
        ("POST", "/vaults/photos/empty", None, 2),
    ];
    for (level, role) in ["viewer", "contributor", "owner"].into_iter().enumerate() {
        let key = outsider(&stage, role).await;
        let ask = |method, path: &str| {
            stage.ask(method, path).header("x-api-key", &key).header("if-match", "*")
        };
        assert_eq!(told(&ask("GET", &file).send().await), (404, "FILE_UNKNOWN".into()));
        assert_eq!(told(&ask("POST", &trash).send().await), (404, "FILE_UNKNOWN".into()));
        share(&stage, role, role).await;
        for (method, path, body, least) in calls {
            let asking = ask(method, path);
            let asking = if let Some(body) = body { asking.json(body) } else { asking };
            let (status, code) = told(&asking.send().await);
            let expected = if level < least { "ROLE_MISSING" } else { "" };
            assert_eq!(code, expected, "{role}: {method} {path} {status}");
        }
        let list = ask("GET", "/vaults").send().await.json();
        assert_eq!(list["items"].as_array().map(Vec::len), Some(1), "{list}");
        let other = ask("GET", "/vaults/other").send().await;
        assert_eq!(told(&other), (404, "VAULT_UNKNOWN".into()));
        let made = ask("POST", "/vaults").json(&json!({"name": "mine"})).send().await;
        assert_eq!(told(&made), (403, "KEY_LIMITED_TO_VAULTS".into()));
    }
}

#[tokio::test]
async fn moving_a_file_out_requires_delete_permission() {
    let (stage, file) = shared().await;
    let eve = outsider(&stage, "eve").await;
    share_vault(&stage, "other", "eve", "owner").await;
    let path = format!("/files/{file}");
    let take = || {
        let asking = stage.ask("PATCH", &path).header("x-api-key", &eve).header("if-match", "*");
        asking.json(&json!({"vault": "other"})).send()
    };
    share(&stage, "eve", "contributor").await;
    assert_eq!(told(&take().await), (403, "ROLE_MISSING".into()));
    share(&stage, "eve", "owner").await;
    assert_eq!(told(&take().await), (200, String::new()));
}

#[tokio::test]
async fn owner_is_a_member_while_their_key_is_valid() {
    let (stage, _) = shared().await;
    outsider(&stage, "bob").await;
    let asked = json!({
        "name": "ci", "scopes": ["files:write"], "expiresAt": "2999-01-01", "allTenants": true,
    });
    let made = stage.ask("POST", "/keys").json(&asked).send().await.json();
    let ci = made["key"].as_str().unwrap();
    let add = |key: &str| {
        let asking = stage.ask("POST", "/vaults/photos/members").header("x-api-key", ci);
        asking.json(&json!({"key": key, "role": "owner"})).send()
    };
    let own = add("ci").await;
    assert_eq!((own.status.as_u16(), &own.json()["until"]), (200, &Value::Null), "{own:?}");
    assert_eq!(told(&add("bob").await), (403, "BEYOND_CALLER".into()));
}

#[tokio::test]
async fn removed_member_loses_access_immediately() {
    let (stage, file) = shared().await;
    let key = outsider(&stage, "bob").await;
    share(&stage, "bob", "viewer").await;
    let read = || stage.ask("GET", &format!("/files/{file}")).header("x-api-key", &key).send();
    assert_eq!(read().await.status, 200);
    let removed = stage.ask("DELETE", "/vaults/photos/members?key=bob").send().await;
    assert_eq!(removed.status, 204);
    assert_eq!(told(&read().await), (404, "FILE_UNKNOWN".into()));
    let again = stage.ask("DELETE", "/vaults/photos/members?key=bob").send().await;
    assert_eq!(told(&again), (404, "MEMBER_UNKNOWN".into()));
}

#[tokio::test]
async fn invitation_is_single_use_and_limited_to_its_creators_access() {
    let (stage, _) = shared().await;
    let [ann, bob] = [outsider(&stage, "ann").await, outsider(&stage, "bob").await];
    let invite = |key: &str, asked: Value| {
        stage.ask("POST", "/vaults/photos/invitations").header("x-api-key", key).json(&asked).send()
    };
    let made = invite(&stage.key, json!({"role": "owner", "until": "2999-01-01"})).await;
    assert_eq!(made.status, 201, "{made:?}");
    let code = made.json()["code"].as_str().unwrap().to_owned();
    let accept = |key: &str| {
        stage.ask("POST", &format!("/invitations/{code}")).header("x-api-key", key).send()
    };
    let joined = accept(&ann).await;
    assert_eq!((joined.status.as_u16(), &joined.json()["vault"]), (200, &json!("photos")));
    assert_eq!(told(&accept(&bob).await), (404, "INVITATION_UNKNOWN".into()));
    // An owner until some day invites nobody for ever, and learns nothing of the names of keys.
    let beyond = invite(&ann, json!({"role": "viewer"})).await;
    assert_eq!(told(&beyond), (403, "BEYOND_CALLER".into()));
    let asked = json!({"key": "bob", "role": "viewer", "until": "2998-01-01"});
    let named = stage.ask("POST", "/vaults/photos/members").header("x-api-key", &ann).json(&asked);
    assert_eq!(told(&named.send().await), (404, "KEY_UNKNOWN".into()));
}

#[tokio::test]
async fn encrypted_vault_accepts_only_encrypted_files() {
    let (stage, plain) = shared().await;
    let made = stage.ask("POST", "/vaults").json(&json!({"name": "safe", "encrypted": true}));
    assert_eq!(made.send().await.json()["encrypted"], true);
    let send = |vault: &str, bytes: &[u8]| {
        let form = form(&[("vault", vault)], &[("a", bytes)]);
        stage.ask("POST", "/files").body(form, FORM).send()
    };
    assert_eq!(told(&send("safe", b"plain").await), (409, "FILE_NOT_ENCRYPTED".into()));
    let sealed = send("safe", b"age-encryption.org/v1\n-> X25519 a\n").await;
    assert_eq!(sealed.status, 201, "{sealed:?}");
    let sealed = sealed.json()["files"][0]["id"].as_str().unwrap().to_owned();
    for (file, vault) in [(&plain, "safe"), (&sealed, "photos")] {
        let moved = stage.ask("PATCH", &format!("/files/{file}")).header("if-match", "*");
        let moved = moved.json(&json!({"vault": vault})).send().await;
        assert_eq!(told(&moved), (409, "VAULT_ENCRYPTED".into()), "to {vault}");
    }
}

#[tokio::test]
async fn keys_are_replaced_by_owners_who_may_write_and_read_by_none_who_may_only_upload() {
    let (stage, _) = shared().await;
    stage.ask("POST", "/vaults").json(&json!({"name": "safe", "encrypted": true})).send().await;
    let key = |letter: &str| format!("age1{}", letter.repeat(58));
    let copy = |number: u32, to: &str| {
        let sealed = STANDARD.encode("age-encryption.org/v1\n-> X25519 a\n");
        json!({"number": number, "recipient": key(to), "sealed": sealed})
    };
    let secret = |after: u32, to: &str| json!({"after": after, "recipient": key("q"), "recovery": key("r"), "copies": [copy(0, to)]});
    let add = |asked: Value| stage.ask("POST", "/vaults/safe/secrets").json(&asked).send();
    assert_eq!(told(&add(secret(0, "a")).await), (400, "INVALID_REQUEST".into()), "no recovery");
    assert_eq!(add(secret(0, "r")).await.status, 201);
    assert_eq!(told(&add(secret(0, "r")).await), (409, "VAULT_SECRET_CHANGED".into()));
    let bob = outsider(&stage, "bob").await;
    let asked = json!({"key": "bob", "role": "viewer", "recipient": key("a")});
    assert_eq!(stage.ask("POST", "/vaults/safe/members").json(&asked).send().await.status, 200);
    let seal = |by: &str, to: &str| {
        let asked = json!({"copies": [copy(1, to)]});
        stage.ask("PUT", "/vaults/safe/secrets").header("x-api-key", by).json(&asked).send()
    };
    let [reader, page] =
        [stage.make("reader", &["files:read"]).await, stage.make("page", &["files:upload"]).await];
    assert_eq!(told(&seal(&bob, "r").await), (403, "ROLE_MISSING".into()));
    assert_eq!(told(&seal(&reader, "r").await), (403, "SCOPE_MISSING".into()));
    assert_eq!(seal(&bob, "a").await.status, 204);
    assert_eq!(seal(&stage.key, "r").await.status, 204);
    let path = format!("/vaults/safe/secrets?recipient={}", key("a"));
    let secrets = stage.ask("GET", &path).header("x-api-key", &bob).send().await.json();
    assert_eq!(secrets["items"][0]["sealed"], copy(1, "a")["sealed"]);
    assert_eq!(secrets["items"][0]["sealedTo"], json!([key("a"), key("r")]));
    // Whoever opens a page has its key.
    let secrets = stage.ask("GET", &path).header("x-api-key", &page).send().await.json();
    let latest = &secrets["items"][0];
    assert_eq!((&latest["recipient"], &latest["recovery"]), (&json!(key("q")), &json!(key("r"))));
    assert_eq!((&latest["sealed"], &latest["sealedTo"]), (&Value::Null, &json!([])));
}
