//! Vaults: made, listed, changed and ended.

use serde_json::{Value, json};

use crate::{
    files::upload,
    stage::{Answer, Stage},
};

#[tokio::test]
async fn repack_is_on_by_default_only_with_server_side_encryption() {
    let stage = Stage::begin().await;
    for (settings, expected) in [
        (json!({"name": "plain", "access": "public"}), false),
        (json!({"name": "private"}), true),
        (json!({"name": "chosen", "access": "public", "repack": true}), true),
        (json!({"name": "secret", "serverSideEncryption": true}), true),
        (json!({"name": "stable", "serverSideEncryption": true, "repack": false}), false),
    ] {
        let vault = stage.ask("POST", "/vaults").json(&settings).send().await.json();
        assert_eq!(vault["repack"], expected, "{vault}");
    }
    let patch = stage.ask("PATCH", "/vaults/plain").header("if-match", "*");
    assert_eq!(patch.json(&json!({"repack": true})).send().await.status, 200);
    assert_eq!(stage.ask("GET", "/vaults/plain").send().await.json()["repack"], true);
}

#[tokio::test]
async fn vault_can_be_created_read_and_updated_with_a_matching_etag() {
    let stage = Stage::begin().await;
    stage.ensure_tenant("shop").await;
    let asked =
        json!({"name": "photos", "owner": "shop", "tags": ["web"], "epochs": 10, "maxBytes": 5000});
    let made = stage.ask("POST", "/vaults").json(&asked).send().await;
    assert_eq!((made.status.as_u16(), made.header("etag")), (201, "\"r1\""));
    let vault = made.json();
    assert_eq!(
        (&vault["owner"], &vault["epochs"], &vault["batch"]),
        (&json!("shop"), &json!(10), &json!(true))
    );
    let home = made.header("location");
    assert_eq!(home, format!("/api/v1/vaults/{}", vault["id"].as_str().unwrap()));
    let found = stage.bare("GET", home).header("x-api-key", &stage.key).send().await;
    assert_eq!(found.json(), stage.ask("GET", "/vaults/photos").send().await.json());
    let patch = |tag: &'static str, body| {
        stage.ask("PATCH", "/vaults/photos").json(&body).header("if-match", tag).send()
    };
    let changed = patch("\"r1\"", json!({"epochs": null, "renew": true})).await;
    assert_eq!((changed.status.as_u16(), changed.header("etag")), (200, "\"r2\""));
    let vault = changed.json();
    assert_eq!(
        (&vault["epochs"], &vault["renew"], &vault["tags"]),
        (&json!(null), &json!(true), &json!(["web"]))
    );
    let late = patch("\"r1\"", json!({"tags": []})).await;
    assert_eq!((late.status.as_u16(), late.code()), (412, "VAULT_CHANGED".into()));
    let blind = stage.ask("PATCH", "/vaults/photos").json(&json!({"tags": []})).send().await;
    assert_eq!(blind.status, 428);
}

#[tokio::test]
async fn batch_delay_is_stored_until_it_is_cleared() {
    let stage = Stage::begin().await;
    let settings = json!({"name": "backups", "batch": true, "batchDelay": 300});
    assert_eq!(stage.ask("POST", "/vaults").json(&settings).send().await.json()["batchDelay"], 300);
    for (patch, expected) in [
        (json!({"renew": true}), Some(json!(300))),
        (json!({"batchDelay": 3600}), Some(json!(3600))),
        (json!({"batchDelay": null}), None),
    ] {
        let update = stage.ask("PATCH", "/vaults/backups").json(&patch).header("if-match", "*");
        assert_eq!(update.send().await.status, 200);
        let vault = stage.ask("GET", "/vaults/backups").send().await.json();
        assert_eq!(vault.get("batchDelay"), expected.as_ref());
    }
}

#[tokio::test]
async fn a_vault_is_made_by_the_short_path_too() {
    let stage = Stage::begin().await;
    let asking = stage.bare("POST", "/upload/vaults").header("x-api-key", &stage.key);
    let made = asking.json(&json!({"name": "photos", "epochs": 10, "renew": false})).send().await;
    assert_eq!(made.status, 201, "{made:?}");
    let mut created = made.json();
    let warning = created.as_object_mut().unwrap().remove("warning").unwrap();
    assert!(warning.as_str().unwrap().contains("disappears within 10 Walrus epochs"), "{warning}");
    let found = stage.ask("GET", "/vaults/photos").send().await;
    assert_eq!((found.status.as_u16(), found.json()), (200, created));
    assert_eq!(found.json()["epochs"], 10);
}

#[tokio::test]
async fn a_vault_renews_and_batches_unless_the_request_says_otherwise() {
    let stage = Stage::begin().await;
    let me = stage.ask("GET", "/me").send().await.json();
    assert_eq!((&me["defaultRenew"], &me["defaultBatch"]), (&json!(true), &json!(true)));
    for (request, renews, batches) in [
        (json!({"name": "a"}), true, true),
        (json!({"name": "b", "renew": false}), false, true),
        (json!({"name": "c", "batch": false}), true, false),
    ] {
        let vault = stage.ask("POST", "/vaults").json(&request).send().await.json();
        assert_eq!((&vault["renew"], &vault["batch"]), (&json!(renews), &json!(batches)));
        assert_eq!(vault.get("warning").is_none(), renews, "{vault}");
    }
}

#[tokio::test]
async fn old_versions_and_originals_are_hidden_unless_the_request_says_otherwise() {
    let stage = Stage::begin().await;
    let flags = |vault: Value| json!([vault["hideOldVersions"], vault["strictImages"]]);
    let create = async |body| stage.ask("POST", "/vaults").json(&body).send().await.json();
    assert_eq!(flags(create(json!({"name": "a", "access": "public"})).await), json!([true, true]));
    stage.ask("POST", "/sites").json(&json!({"name": "blog"})).send().await;
    assert_eq!(stage.ask("GET", "/vaults/site-blog").send().await.json()["strictImages"], true);

    let open = json!({"name": "b", "hideOldVersions": false, "strictImages": false});
    assert_eq!(flags(create(open).await), json!([false, false]));
    for (patch, is_strict) in [
        (json!({"resizeImages": true, "strictImages": false}), false),
        (json!({"resizeImages": true}), false),
        (json!({"resizeImages": false}), false),
        (json!({"resizeImages": true}), true),
    ] {
        let update = stage.ask("PATCH", "/vaults/b").header("if-match", "*").json(&patch);
        assert_eq!(flags(update.send().await.json()), json!([false, is_strict]), "{patch}");
    }
}

#[tokio::test]
async fn vault_name_must_be_unique_and_valid_in_a_path() {
    let stage = Stage::begin().await;
    let make = |name: &str| stage.ask("POST", "/vaults").json(&json!({"name": name})).send();
    assert_eq!(make("photos").await.json()["owner"], "first", "that of the key");
    let again = make("photos").await;
    assert_eq!((again.status.as_u16(), again.code()), (409, "VAULT_NAME_TAKEN".into()));
    for name in ["", "a/b", "..", "vlt_01jd8m5x2q9v7k3w4r6t8y0z"] {
        let wrong = make(name).await;
        assert_eq!(
            (wrong.status.as_u16(), wrong.code()),
            (400, "INVALID_REQUEST".into()),
            "{name}"
        );
    }
}

#[tokio::test]
async fn vault_names_are_unicode_normalized() {
    let stage = Stage::begin().await;
    let make = |name: &str| stage.ask("POST", "/vaults").json(&json!({"name": name})).send();
    let made = make("Gro\u{308}\u{df}e").await.json();
    assert_eq!(made["name"], "Gr\u{f6}\u{df}e");
    for name in ["Gr\u{f6}\u{df}e", "Gro\u{308}\u{df}e"] {
        let again = make(name).await;
        assert_eq!((again.status.as_u16(), again.code()), (409, "VAULT_NAME_TAKEN".into()));
        upload(&stage, &stage.key, name, "a.txt", "a").await;
    }
    for name in ["Gr%C3%B6%C3%9Fe", "Gro%CC%88%C3%9Fe"] {
        let found = stage.ask("GET", &format!("/vaults/{name}")).send().await.json();
        assert_eq!((&found["id"], &found["files"]), (&made["id"], &json!(1)), "{name}");
        let file = stage.ask("GET", &format!("/files/{name}%2Fa.txt")).send().await.json();
        assert_eq!(file["vaultId"], made["id"], "{name}");
    }
    let written = "Gro\u{308}\u{df}e";
    let key = json!({"name": "web", "scopes": ["files:read"], "vaults": [written]});
    assert_eq!(stage.ask("POST", "/keys").json(&key).send().await.status, 201);
    let purge = json!({"vault": written});
    assert_eq!(stage.ask("POST", "/invalidate").json(&purge).send().await.status, 202);
}

/// Who gets its files by name, for how long browsers keep them, and whether it is a website.
fn named(vault: &Value) -> [&Value; 3] {
    ["access", "maxAge", "site"].map(|field| &vault[field])
}

#[tokio::test]
async fn named_url_settings_are_stored_and_announced_to_edges() {
    let stage = Stage::begin().await;
    let make = async |asked: Value| stage.ask("POST", "/vaults").json(&asked).send().await.json();
    let defaults = [&json!("private"), &json!(0), &json!(false)];
    assert_eq!(named(&make(json!({"name": "photos"})).await), defaults);
    assert_eq!(named(&make(json!({"name": "sealed", "encrypted": true})).await), defaults);
    let asked = json!({"name": "site", "access": "key", "maxAge": 300, "site": true});
    assert_eq!(named(&make(asked).await), [&json!("key"), &json!(300), &json!(true)]);
    let patch = async |body: Value| {
        let asking = stage.ask("PATCH", "/vaults/site").json(&body).header("if-match", "*");
        asking.send().await.json()
    };
    let changed = patch(json!({"access": "private", "maxAge": null})).await;
    assert_eq!(named(&changed), [&json!("private"), &json!(0), &json!(true)]);
    let receipt = format!("/changes/{}", changed["change"]["id"].as_str().unwrap());
    let receipt = stage.ask("GET", &receipt).send().await.json();
    assert_eq!(receipt["change"]["kind"], "names");
    let found = stage.ask("GET", "/vaults/site").send().await.json();
    assert_eq!(named(&found), named(&changed));
    for other in [json!({"tags": ["x"]}), json!({"access": "private"})] {
        assert_eq!(patch(other.clone()).await["change"], json!(null), "{other}");
    }
    assert_eq!(patch(json!({"name": "home"})).await["change"]["kind"], "names");
}

#[tokio::test]
async fn vault_and_membership_changes_are_announced_to_edges_immediately() {
    let stage = Stage::begin().await;
    stage.make("ann", &["files:read"]).await;
    let head = async || stage.ask("GET", "/status").send().await.json()["head"].clone();
    let mut before = head().await;
    for (method, path, body) in [
        ("POST", "/vaults", json!({"name": "photos"})),
        ("POST", "/vaults/photos/members", json!({"key": "ann", "role": "viewer"})),
        ("DELETE", "/vaults/photos/members?key=ann", Value::Null),
        ("DELETE", "/vaults/photos", Value::Null),
    ] {
        let asking = stage.ask(method, path);
        let asking = if body.is_null() { asking } else { asking.json(&body) };
        let done = asking.send().await;
        assert!(done.status.is_success(), "{method} {path}: {done:?}");
        let after = head().await;
        assert_ne!(after, before, "{method} {path}");
        before = after;
    }
}

#[tokio::test]
async fn invalid_vault_settings_are_reported_with_the_remedy() {
    let stage = Stage::begin().await;
    stage.ask("POST", "/vaults").json(&json!({"name": "photos"})).send().await;
    for (field, wrong, remedy) in [
        ("access", json!("everybody"), "`private`"),
        ("batchDelay", json!(3601), "3600"),
        ("maxAge", json!(31_536_001), "31536000"),
        ("maxAge", json!(-1), "whole number"),
        ("site", json!("yes"), "boolean"),
    ] {
        let (mut new, mut patch) = (json!({"name": "other"}), json!({}));
        new[field] = wrong.clone();
        patch[field] = wrong;
        let made = stage.ask("POST", "/vaults").json(&new).send().await;
        let changing = stage.ask("PATCH", "/vaults/photos").json(&patch);
        for refused in [made, changing.header("if-match", "*").send().await] {
            assert_eq!(refused.code(), "INVALID_REQUEST", "{new}");
            let told = &refused.json()["error"]["fields"][0];
            assert_eq!(told["field"], field);
            assert!(told["problem"].as_str().unwrap().contains(remedy), "{told}");
        }
    }
}

#[tokio::test]
async fn vault_list_supports_filters() {
    let stage = Stage::begin().await;
    for (name, owner, tag) in [("a-web", "ann", "x"), ("b-web", "bob", "x"), ("c", "ann", "y")] {
        stage.ensure_tenant(owner).await;
        let asked = json!({"name": name, "owner": owner, "tags": [tag]});
        assert_eq!(stage.ask("POST", "/vaults").json(&asked).send().await.status, 201);
    }
    let names = |answer: Answer| -> Vec<String> {
        let page = answer.json();
        let items = page["items"].as_array().unwrap().iter();
        items.map(|vault| vault["name"].as_str().unwrap().to_owned()).collect()
    };
    for (query, expected) in [
        ("", &["a-web", "b-web", "c"][..]),
        ("?q=WEB", &["a-web", "b-web"]),
        ("?owner=ann", &["a-web", "c"]),
        ("?tag=x&owner=bob", &["b-web"]),
    ] {
        let found = names(stage.ask("GET", &format!("/vaults{query}")).send().await);
        assert_eq!(found, expected, "{query}");
    }
    let first = stage.ask("GET", "/vaults?limit=2").send().await.json();
    let next = format!("/vaults?cursor={}", first["next"].as_str().unwrap());
    assert_eq!(names(stage.ask("GET", &next).send().await), ["c"]);
}

#[tokio::test]
async fn nonempty_vault_is_deleted_only_together_with_its_files() {
    let stage = Stage::begin().await;
    stage.ask("POST", "/vaults").json(&json!({"name": "photos"})).send().await;
    for name in ["a.txt", "b.txt"] {
        upload(&stage, &stage.key, "photos", name, name).await;
    }
    let full = stage.ask("GET", "/vaults/photos").send().await.json();
    assert_eq!((&full["files"], &full["bytes"]), (&json!(2), &json!(10)));
    let refused = stage.ask("DELETE", "/vaults/photos").send().await;
    assert_eq!((refused.status.as_u16(), refused.code()), (409, "VAULT_NOT_EMPTY".into()));
    let emptied = stage.ask("POST", "/vaults/photos/empty").send().await;
    assert_eq!((emptied.status.as_u16(), &emptied.json()["files"]), (202, &json!(2)));
    let receipt = stage.bare("GET", emptied.header("location")).header("x-api-key", &stage.key);
    assert_eq!(receipt.send().await.json()["change"]["id"], emptied.json()["changes"][0]["id"]);
    let again = stage.ask("POST", "/vaults/photos/empty").send().await;
    assert_eq!((again.status.as_u16(), again.json()), (200, json!({"files": 0, "changes": []})));
    upload(&stage, &stage.key, "photos", "c.txt", "c").await;
    let gone = stage.ask("DELETE", "/vaults/photos?files=true").send().await;
    assert_eq!((gone.status.as_u16(), &gone.json()["files"]), (202, &json!(1)));
    let none = stage.ask("GET", "/vaults/photos").send().await;
    assert_eq!((none.status.as_u16(), none.code()), (404, "VAULT_UNKNOWN".into()));
}
