//! API keys.

#[path = "keys/offboarding.rs"]
mod offboarding;
#[path = "keys/rotation.rs"]
mod rotation;

use serde_json::{Value, json};

use crate::{
    files::upload,
    stage::{Answer, Stage},
    uploads::{FORM, form},
};

/// Makes a key of which this is said: its text.
async fn key(stage: &Stage, about: Value) -> String {
    let made = stage.ask("POST", "/keys").json(&about).send().await;
    assert_eq!(made.status, 201, "{made:?}");
    made.json()["key"].as_str().unwrap().to_owned()
}

/// Makes a vault: its id.
async fn vault(stage: &Stage, name: &str) -> String {
    let made = stage.ask("POST", "/vaults").json(&json!({"name": name})).send().await;
    assert_eq!(made.status, 201, "{made:?}");
    made.json()["id"].as_str().unwrap().to_owned()
}

/// Sends a file of so many bytes.
async fn send(stage: &Stage, key: &str, vault: &str, name: &str, length: usize) -> Answer {
    let form = form(&[("vault", vault)], &[(name, vec![b'a'; length].as_slice())]);
    stage.ask("POST", "/files").header("x-api-key", key).body(form, FORM).send().await
}

#[tokio::test]
async fn a_key_in_a_web_page_uploads_to_its_vault_and_does_nothing_else() {
    let stage = Stage::begin().await;
    vault(&stage, "photos").await;
    vault(&stage, "private").await;
    let about = json!({"name": "web", "scopes": ["files:upload"], "vaults": ["photos"]});
    let web = key(&stage, about).await;
    upload(&stage, &web, "photos", "cat.txt", "a cat").await;
    for (method, path) in [
        ("GET", "/files"),
        ("GET", "/files/photos%2Fcat.txt"),
        ("DELETE", "/files/photos%2Fcat.txt"),
        ("POST", "/files/delete"),
        ("GET", "/vaults"),
        ("PATCH", "/vaults/photos"),
        ("POST", "/vaults/photos/empty"),
        ("DELETE", "/vaults/photos?files=true"),
    ] {
        let refused = stage.ask(method, path).header("x-api-key", &web).send().await;
        let told = (refused.status.as_u16(), refused.code());
        assert_eq!(told, (403, "SCOPE_MISSING".into()), "{method} {path}");
    }
    let elsewhere = send(&stage, &web, "private", "a", 1).await;
    assert_eq!((elsewhere.status.as_u16(), elsewhere.code()), (404, "VAULT_UNKNOWN".into()));
}

#[tokio::test]
async fn a_key_stays_with_its_vault_whoever_has_the_name_later() {
    let stage = Stage::begin().await;
    let own = vault(&stage, "photos").await;
    let about = json!({"name": "web", "scopes": ["files:read"], "vaults": ["photos"]});
    let web = key(&stage, about).await;
    let patch = async |path: &str, body: Value| {
        stage.ask("PATCH", path).header("if-match", "*").json(&body).send().await
    };
    assert_eq!(patch("/vaults/photos", json!({"name": "old"})).await.status, 200);
    let anothers = vault(&stage, "photos").await;
    for (vault, status) in [(&own, 200), (&anothers, 404)] {
        let path = format!("/vaults/{vault}");
        let seen = stage.ask("GET", &path).header("x-api-key", &web).send().await;
        assert_eq!(seen.status, status);
    }
    // Whatever else is changed of it.
    let changed = patch("/keys/web", json!({"perMinute": 99})).await.json();
    assert_eq!((&changed["vaults"], &changed["perMinute"]), (&json!(["old"]), &json!(99)));
    assert_eq!(stage.ask("DELETE", "/vaults/old").send().await.status, 200);
    let changed = patch("/keys/web", json!({"perMinute": 98})).await.json();
    assert_eq!(changed["vaults"], json!([own]), "it is bound to what is gone, and to nothing else");
    let left = stage.ask("GET", "/vaults").header("x-api-key", &web).send().await.json();
    assert_eq!(left["items"], json!([]));
    let none = patch("/keys/web", json!({"vaults": ["fotos"]})).await;
    assert_eq!((none.status.as_u16(), none.code()), (400, "INVALID_REQUEST".into()));
    assert!(none.json()["detail"].as_str().unwrap().contains("\"fotos\", which is not a vault"));
}

#[tokio::test]
async fn a_key_uploads_no_more_than_it_may() {
    let stage = Stage::with(|config| config.uploads.max_file = "1 MiB".parse().unwrap()).await;
    vault(&stage, "photos").await;
    let about = json!({
        "name": "web", "scopes": ["files:upload"], "allTenants": true,
        "maxFile": 1_000, "maxBytes": 1_500,
    });
    let web = key(&stage, about).await;
    let about = json!({"name": "films", "scopes": ["files:upload"], "allTenants": true, "maxFile": 2_000_000});
    let films = key(&stage, about).await;
    for (key, name, length, expected) in [
        (&web, "a", 1_001, 413),
        (&web, "a", 1_000, 201),
        (&web, "b", 600, 409),
        // These bytes are the file already.
        (&web, "a", 1_000, 201),
        (&stage.key, "c", 1_500_000, 413),
        (&films, "c", 1_500_000, 201),
    ] {
        let sent = send(&stage, key, "photos", name, length).await;
        assert_eq!(sent.status, expected, "{name} {length}: {sent:?}");
    }
    assert_eq!(stage.ask("DELETE", "/files/photos%2Fa").send().await.status, 202);
    assert_eq!(send(&stage, &web, "photos", "b", 600).await.status, 201);
    let shown = stage.ask("GET", "/keys/web").send().await.json();
    assert_eq!((&shown["uploadedBytes"], &shown["maxBytes"]), (&json!(600), &json!(1_500)));
}

#[tokio::test]
async fn a_key_is_replaced_only_by_those_who_have_read_it() {
    let stage = Stage::begin().await;
    stage.make("ci", &["cache:purge"]).await;
    let ask = |method: &'static str, path: &'static str, tags: &'static str| {
        let asking = stage.ask(method, path).header("if-match", tags);
        async move {
            let answer = if method == "PATCH" {
                asking.json(&json!({"perMinute": 5})).send().await
            } else {
                asking.send().await
            };
            (answer.status.as_u16(), answer.header("etag").to_owned())
        }
    };
    for (method, path) in
        [("PATCH", "/keys/ci"), ("POST", "/keys/ci/rotate"), ("DELETE", "/keys/ci")]
    {
        for tags in ["\"r0\"", "\"r7\", \"r8\"", "W/\"r1\""] {
            assert_eq!(ask(method, path, tags).await.0, 412, "{method} {tags}");
        }
    }
    assert_eq!(ask("PATCH", "/keys/ci", "\"r9\", \"r1\"").await, (200, "\"r2\"".into()));
    assert_eq!(ask("POST", "/keys/ci/rotate", "\"r2\"").await, (200, "\"r3\"".into()));
    let known = stage.ask("GET", "/keys/ci").header("if-none-match", "W/\"r3\"").send().await;
    assert_eq!((known.status.as_u16(), known.header("etag")), (304, "\"r3\""));
    let all = (0..4).map(|_| ask("PATCH", "/keys/ci", "*"));
    let mut tags: Vec<_> = futures_util::future::join_all(all).await;
    tags.sort();
    let expected = ["\"r4\"", "\"r5\"", "\"r6\"", "\"r7\""].map(|tag| (200, tag.to_owned()));
    assert_eq!(tags, expected, "whatever is there is replaced");
    assert_eq!(ask("DELETE", "/keys/ci", "\"r6\"").await.0, 412);
    assert_eq!(ask("DELETE", "/keys/ci", "\"r7\"").await.0, 202);
}

#[tokio::test]
async fn a_key_is_made_changed_rotated_and_revoked() {
    let stage = Stage::begin().await;
    let asked =
        json!({"name": "ci", "scopes": ["cache:purge"], "perMinute": 7, "allTenants": true});
    let made = stage.ask("POST", "/keys").json(&asked).send().await;
    assert_eq!((made.status.as_u16(), made.header("etag")), (201, "\"r1\""));
    let (id, key) = (made.json()["id"].clone(), made.json()["key"].as_str().unwrap().to_owned());
    assert!(made.header("location").ends_with(id.as_str().unwrap()));
    let me = stage.ask("GET", "/me").header("x-api-key", &key).send().await.json();
    assert_eq!((&me["key"]["name"], &me["address"]), (&json!("ci"), &json!("127.0.0.1")));
    let bearer = format!("Bearer {key}");
    let me = stage.ask("GET", "/me").without("x-api-key").header("authorization", &bearer);
    assert_eq!(me.send().await.status, 200);
    let patch = |tag: &'static str, body| {
        stage.ask("PATCH", "/keys/ci").json(&body).header("if-match", tag).send()
    };
    let changed = patch("\"r1\"", json!({"scopes": ["nodes:read"], "perMinute": null})).await;
    assert_eq!((changed.status.as_u16(), changed.header("etag")), (200, "\"r2\""));
    assert_eq!(
        (&changed.json()["scopes"], &changed.json()["perMinute"]),
        (&json!(["nodes:read"]), &json!(null))
    );
    let late = patch("\"r1\"", json!({"scopes": ["*"]})).await;
    assert_eq!((late.status.as_u16(), late.code()), (412, "KEY_CHANGED".into()));
    let kept = patch("*", json!({"networks": ["127.0.0.0/8"]})).await.json();
    assert_eq!(
        (&kept["scopes"], &kept["networks"]),
        (&json!(["nodes:read"]), &json!(["127.0.0.0/8"]))
    );
    assert_eq!(stage.ask("GET", "/nodes").header("x-api-key", &key).send().await.status, 200);
    for (wrong, problem) in [
        (json!({"grace": "91d"}), "grace is 91d; the maximum is 90d"),
        (json!({"at": "2020-01-01"}), "at must be between now and one year from now"),
    ] {
        let refused = stage.ask("POST", "/keys/ci/rotate").json(&wrong).send().await;
        assert_eq!(refused.json()["detail"], problem);
    }
    let rotated = stage.ask("POST", "/keys/ci/rotate").json(&json!({"grace": "0s"})).send().await;
    let second = rotated.json()["key"].as_str().unwrap().to_owned();
    let old = stage.ask("GET", "/me").header("x-api-key", &key).send().await;
    assert_eq!((old.status.as_u16(), old.code()), (401, "API_KEY_ROTATED".into()));
    assert_eq!(stage.ask("GET", "/me").header("x-api-key", &second).send().await.status, 200);
    let revoked = stage.ask("DELETE", "/keys/ci?reason=leaked").send().await;
    assert_eq!(
        (revoked.status.as_u16(), &revoked.json()["change"]["kind"]),
        (202, &json!("key.revoke"))
    );
    let gone = stage.ask("GET", "/me").header("x-api-key", &second).send().await;
    assert_eq!((gone.status.as_u16(), gone.code()), (401, "API_KEY_REVOKED".into()));
    let list = stage.ask("GET", "/keys?ended=true").send().await.json();
    assert_eq!(list["items"].as_array().unwrap().len(), 2);
    let text = stage.ask("GET", "/keys?ended=true").send().await;
    let text = String::from_utf8(text.body.to_vec()).unwrap();
    assert!(
        !text.contains(&key[16..]) && !text.contains(&second[16..]),
        "no text of a key is told"
    );
}

#[tokio::test]
async fn a_name_that_looks_like_another_is_refused() {
    let stage = Stage::begin().await;
    for name in ["first\u{200b}", "f\u{456}rst", "\u{200b}hook:deploy"] {
        for path in ["/keys", "/hooks"] {
            let asked = json!({"name": name, "scopes": ["cache:purge"], "allTenants": true});
            let hook = json!({"name": name});
            let asked = if path == "/keys" { asked } else { hook };
            let refused = stage.ask("POST", path).json(&asked).send().await;
            assert_eq!((refused.status.as_u16(), refused.code()), (400, "INVALID_REQUEST".into()));
        }
    }
}

#[tokio::test]
async fn no_key_is_called_as_a_part_of_the_program_whose_steps_are_listed_by_name() {
    let stage = Stage::begin().await;
    for name in ["control-plane", "healing", "health", "storing"] {
        let asked = json!({"name": name, "scopes": ["audit:read"], "allTenants": true});
        let refused = stage.ask("POST", "/keys").json(&asked).send().await;
        assert_eq!((refused.status.as_u16(), refused.code()), (400, "INVALID_REQUEST".into()));
        let steps = stage.ask("GET", &format!("/audit?key={name}&limit=5")).send().await;
        assert_eq!(steps.status, 200, "{steps:?}");
    }
}
