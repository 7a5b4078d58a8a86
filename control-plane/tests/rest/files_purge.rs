//! The content of files, purged by what they have in common.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use wcdn_proto::link::{Link, SignedUrlScope};

use crate::{
    files::upload,
    hooks::Hook,
    stage::{Answer, Stage, blob, plain_vault},
    uploads::{FORM, form},
};

/// Two pictures and a page, in two vaults.
async fn stage() -> Stage {
    // The cost of a small file's blob ID grows with the square of the number of shards, and one test uploads 250 files.
    let stage = Stage::with(|config| config.walrus.n_shards = 10).await;
    for (vault, owner) in [("photos", "ann"), ("site", "bob")] {
        stage.ensure_tenant(owner).await;
        let asked = json!({"name": vault, "owner": owner, "tags": [owner]});
        stage.ask("POST", "/vaults").json(&plain_vault(&asked)).send().await;
    }
    for (vault, name) in [("photos", "cat.png"), ("photos", "dog.png"), ("site", "index.html")] {
        upload(&stage, &stage.key, vault, name, name).await;
    }
    stage
}

async fn purge(stage: &Stage, key: &str, asked: &Value) -> Answer {
    stage.ask("POST", "/invalidate").header("x-api-key", key).json(asked).send().await
}

#[tokio::test]
async fn purge_selects_files_that_match_all_filters() {
    let stage = stage().await;
    for (asked, count) in [
        (json!({"vault": "photos"}), 2),
        (json!({"owner": "bob"}), 1),
        (json!({"tag": "ann", "prefix": "c"}), 1),
        (json!({"pattern": "*.PNG"}), 2),
        (json!({"pattern": "???.*"}), 2),
    ] {
        let done = purge(&stage, &stage.key, &asked).await;
        assert_eq!(done.status, 202, "{asked}: {done:?}");
        let told = done.json();
        assert_eq!(
            (&told["matched"], &told["purge"]["ids"]),
            (&json!(count), &json!(count)),
            "{asked}"
        );
        assert_eq!(
            done.header("location"),
            format!("/api/v1/purges/{}", told["purge"]["id"].as_str().unwrap())
        );
    }
    let none = purge(&stage, &stage.key, &json!({"vault": "photos", "owner": "bob"})).await;
    assert_eq!((none.status.as_u16(), none.code()), (404, "NO_FILES_MATCH".into()));
    let unset = purge(&stage, &stage.key, &json!({"vault": "", "prefix": "c"})).await;
    assert_eq!((unset.status.as_u16(), unset.code()), (400, "INVALID_REQUEST".into()));
    let all = json!({"all": true, "vault": "", "dryRun": true});
    assert_eq!(purge(&stage, &stage.key, &all).await.status, 200, "some programs send every field");
    let ids = purge(&stage, &stage.key, &json!({"ids": [blob(1)]})).await.json();
    assert!(ids.get("matched").is_none(), "answers to ids are as they were: {ids}");
}

#[tokio::test]
async fn dry_run_reports_the_purge_size() {
    let stage = stage().await;
    let counted = purge(&stage, &stage.key, &json!({"vault": "photos", "dryRun": true})).await;
    assert_eq!((counted.status.as_u16(), counted.json()), (200, json!({"matched": 2})));
    let audit = stage.ask("GET", "/audit?action=purge").send().await.json();
    assert_eq!(audit["items"], json!([]), "nothing was done");
}

#[tokio::test]
async fn a_purge_is_of_ids_or_of_files_and_not_of_both() {
    let stage = stage().await;
    for (asked, field) in [
        (json!({"ids": [blob(1)], "vault": "photos"}), "ids"),
        (json!({"all": true, "tag": "ann"}), "all"),
    ] {
        let wrong = purge(&stage, &stage.key, &asked).await;
        assert_eq!(
            (wrong.status.as_u16(), &wrong.json()["error"]["fields"][0]["field"]),
            (400, &json!(field))
        );
    }
}

#[tokio::test]
async fn the_same_request_under_the_same_key_is_one_purge() {
    let stage = stage().await;
    let ask = async |vault: &str| {
        let asking = stage.ask("POST", "/invalidate").header("idempotency-key", "deploy-7");
        asking.json(&json!({"vault": vault})).send().await
    };
    let (first, again) = (ask("photos").await.json(), ask("photos").await.json());
    assert_eq!(first["purge"]["id"], again["purge"]["id"]);
    let other = ask("site").await;
    assert_eq!((other.status.as_u16(), other.code()), (409, "IDEMPOTENCY_TOKEN_REUSED".into()));
}

#[tokio::test]
async fn a_hook_purges_files_and_only_those_that_its_maker_may_touch() {
    let stage = stage().await;
    let key = stage.make("ci", &["hooks:admin", "cache:purge"]).await;
    let making = stage.ask("POST", "/hooks").header("x-api-key", &key);
    let hook = Hook::of(&making.json(&json!({"name": "deploy"})).send().await);
    let counted = hook.call(&stage, "msg_1", 0, json!({"pattern": "*", "dryRun": true})).await;
    assert_eq!((counted.status.as_u16(), counted.json()), (200, json!({"matched": 3})));
    let bound = stage.ask("PATCH", "/keys/ci").header("if-match", "*");
    assert_eq!(bound.json(&json!({"owners": ["bob"]})).send().await.status, 200);
    let done = hook.call(&stage, "msg_2", 0, json!({"pattern": "*"})).await;
    assert_eq!((done.status.as_u16(), &done.json()["matched"]), (202, &json!(1)));
}

#[tokio::test]
async fn restricted_key_purges_only_its_own_files() {
    let stage = stage().await;
    let asked =
        json!({"name": "bob", "scopes": ["cache:purge", "cache:purge_all"], "owners": ["bob"]});
    let made = stage.ask("POST", "/keys").json(&asked).send().await.json();
    let key = made["key"].as_str().unwrap();
    let all = purge(&stage, key, &json!({"pattern": "*"})).await.json();
    assert_eq!(all["matched"], 1, "{all}");
    let files = stage.ask("GET", "/files").send().await.json();
    for file in files["items"].as_array().unwrap() {
        let is_own = file["vault"] == "site";
        let done = purge(&stage, key, &json!({"ids": [file["blobId"]]})).await;
        assert_eq!(done.status, if is_own { 202 } else { 400 }, "{file}: {done:?}");
    }
    let everything = purge(&stage, key, &json!({"all": true})).await;
    assert_eq!(
        (everything.status.as_u16(), everything.code()),
        (403, "KEY_LIMITED_TO_VAULTS".into())
    );
}

/// Sends a request whose path has a URL in place of an ID.
async fn by_url(stage: &Stage, key: &str, method: &str, route: &str, url: &str) -> Answer {
    let path = route.replace("{}", &utf8_percent_encode(url, NON_ALPHANUMERIC).to_string());
    stage.ask(method, &path).header("x-api-key", key).send().await
}

/// Returns a signed URL for `path` in the vault `photos` that expired long ago.
async fn expired(stage: &Stage, covers: SignedUrlScope, path: &str) -> String {
    let secret = stage.ask("GET", "/vaults/photos/link-secret").send().await.json();
    let digits = secret["secret"].as_str().unwrap();
    let byte = |n: usize| u8::from_str_radix(digits.get(2 * n..2 * n + 2).unwrap(), 16).unwrap();
    let link = Link { until_s: 1, key: 1, covers, is_head_only: false, network: None };
    let signed = link.sign(&std::array::from_fn::<u8, 32, _>(byte).into(), path);
    format!("https://cdn.example/cdn/l/{signed}/photos/{path}")
}

#[tokio::test]
async fn every_call_that_takes_an_id_takes_a_named_or_signed_url() {
    let stage = stage().await;
    let first = upload(&stage, &stage.key, "photos", "a/größe.txt", "one").await;
    let second = upload(&stage, &stage.key, "photos", "a/größe.txt", "two").await;
    let signed = expired(&stage, SignedUrlScope::File, "a/größe.txt").await;
    for (url, file) in [
        ("https://cdn.example/cdn/n/photos/a/gro%CC%88%C3%9Fe.txt", &second),
        ("/cdn/n/photos/a/größe.txt?x=y&version=1", &first),
        (&format!("{signed}?version=1"), &second),
    ] {
        let explained = by_url(&stage, &stage.key, "GET", "/blobs/{}/explain", url).await;
        assert_eq!(explained.json()["id"], file["blobId"], "{url}");
        for (list, route) in [("/pins", "/pins/{}"), ("/blocks", "/blocks/{}")] {
            assert_eq!(by_url(&stage, &stage.key, "PUT", route, url).await.status, 202);
            let listed = stage.ask("GET", list).send().await.json();
            let mut items = listed["items"].as_array().unwrap().iter();
            assert!(items.any(|item| item["id"] == file["blobId"]), "{url}: {listed}");
            assert_eq!(by_url(&stage, &stage.key, "DELETE", route, url).await.status, 202);
            assert_eq!(stage.ask("GET", list).send().await.json()["items"], json!([]));
        }
        assert_eq!(purge(&stage, &stage.key, &json!({"ids": [url]})).await.status, 202);
    }
    let folder = expired(&stage, SignedUrlScope::Folder(0), "").await;
    assert_eq!(
        purge(&stage, &stage.key, &json!({"ids": [folder]})).await.json()["purge"]["ids"],
        3
    );
}

#[tokio::test]
async fn a_url_reveals_neither_its_signature_nor_files_beyond_the_callers_access() {
    let stage = stage().await;
    let private = stage.ask("PATCH", "/vaults/photos").header("if-match", "*");
    assert_eq!(private.json(&json!({"access": "private"})).send().await.status, 200);
    let signed = expired(&stage, SignedUrlScope::File, "cat.png").await;
    let signature = signed.split(['/', '~']).find(|part| part.len() == 43).unwrap();
    for url in [signed.replace("cat.png", "dog.png"), format!("see {signed}")] {
        let rejected = by_url(&stage, &stage.key, "PUT", "/blocks/{}", &url).await;
        let body = String::from_utf8_lossy(&rejected.body).replace("%2D", "-").replace("%5F", "_");
        assert!(rejected.status == 400 && !body.contains(signature.get(..12).unwrap()), "{body}");
    }
    let monitor = stage.make("monitor", &["cache:read", "cache:purge"]).await;
    let named = "/cdn/n/photos/cat.png";
    assert_eq!(by_url(&stage, &monitor, "GET", "/blobs/{}", named).await.code(), "SCOPE_MISSING");
    assert_eq!(by_url(&stage, &monitor, "GET", "/blobs/{}", &signed).await.status, 200);
    assert_eq!(by_url(&stage, &monitor, "DELETE", "/cache/{}", named).await.status, 202);
    let bob = json!({"name": "bob", "scopes": ["*"], "owners": ["bob"]});
    let bob = stage.ask("POST", "/keys").json(&bob).send().await.json();
    let detail = async |url: &str| {
        let rejected = purge(&stage, bob["key"].as_str().unwrap(), &json!({"ids": [url]})).await;
        (rejected.status, rejected.json()["detail"].as_str().unwrap().replace(url, ""))
    };
    assert_eq!(detail(named).await, detail("/cdn/n/nowhere/cat.png").await);
}

#[tokio::test]
async fn a_vault_larger_than_one_batch_gets_the_same_responses() {
    let stage = stage().await;
    for part in 0..10 {
        let names: Vec<String> = (0..25).map(|n| format!("{part}/{n}.txt")).collect();
        let files: Vec<(&str, &[u8])> = names.iter().map(|it| (&**it, it.as_bytes())).collect();
        let sent = stage.ask("POST", "/files").body(form(&[("vault", "photos")], &files), FORM);
        assert_eq!(sent.send().await.status, 201);
    }
    let pinned = by_url(&stage, &stage.key, "PUT", "/pins/{}", "/cdn/n/photos/dog.png").await;
    assert_eq!(pinned.status, 202);
    assert_eq!(purge(&stage, &stage.key, &json!({"vault": "photos"})).await.status, 409);
    let ask = async || {
        let asking = stage.ask("POST", "/invalidate").header("idempotency-key", "deploy-7");
        asking.json(&json!({"vault": "photos", "force": true})).send().await.json()
    };
    let (first, again) = (ask().await, ask().await);
    assert_eq!((&first["matched"], &first["purge"]["ids"]), (&json!(252), &json!(252)));
    assert_eq!(first, again);
    let deleted = stage.ask("DELETE", "/vaults/photos?files=true").send().await;
    let change = deleted.json()["changes"][0].clone();
    assert_eq!(
        (deleted.status.as_u16(), deleted.json()),
        (202, json!({"files": 252, "changes": [change]}))
    );
    let receipt = stage.bare("GET", deleted.header("location")).header("x-api-key", &stage.key);
    assert_eq!(receipt.send().await.json()["change"], change);
    assert_eq!(stage.ask("GET", "/vaults/photos").send().await.status, 404);
}

#[tokio::test]
async fn a_rejected_purge_shows_a_purge_only_key_no_blob_id_that_it_did_not_send() {
    let stage = stage().await;
    let url = "/cdn/n/photos/cat.png";
    let explained = by_url(&stage, &stage.key, "GET", "/blobs/{}/explain", url).await.json();
    let id = explained["id"].as_str().unwrap();
    assert_eq!(by_url(&stage, &stage.key, "PUT", "/pins/{}", url).await.status, 202);
    let key = stage.make("ci", &["cache:purge"]).await;
    for (request, is_shown) in [
        (json!({"ids": [url]}), false),
        (json!({"vault": "photos"}), false),
        (json!({"ids": [id]}), true),
    ] {
        let rejected = purge(&stage, &key, &request).await;
        let body = String::from_utf8_lossy(&rejected.body);
        assert_eq!((rejected.code(), body.contains(id)), ("PINNED".into(), is_shown), "{body}");
    }
}
