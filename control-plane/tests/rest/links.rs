//! Links to files and folders: made, and checked as an edge does it; their secret; and how they are withdrawn.

use std::time::{SystemTime, UNIX_EPOCH};

use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use wcdn_proto::link::{
    Link, LinkRefused, LinkSecret, LinkToken, SignedLink, SignedUrlRequest, SignedUrlScope,
};

use crate::stage::{Answer, Stage, plain_vault};

/// A stage with the private vault `photos` and the public vault `other`.
async fn stage() -> Stage {
    let stage = Stage::begin().await;
    for (name, access) in [("photos", "private"), ("other", "public")] {
        let vault = json!({"name": name, "access": access});
        let made = stage.ask("POST", "/vaults").json(&plain_vault(&vault)).send().await;
        assert_eq!(made.status, 201, "{made:?}");
    }
    stage
}

async fn link(stage: &Stage, key: &str, asked: Value) -> Answer {
    stage.ask("POST", "/links").header("x-api-key", key).json(&asked).send().await
}

/// The secret of `photos`, and the number of its key.
async fn secret(stage: &Stage) -> (LinkSecret, u32) {
    let told = stage.ask("GET", "/vaults/photos/link-secret").send().await.json();
    let digits = told["secret"].as_str().unwrap();
    let byte = |n: usize| u8::from_str_radix(&digits[2 * n..2 * n + 2], 16).unwrap();
    let number = told["number"].as_u64().unwrap().try_into().unwrap();
    (std::array::from_fn::<u8, 32, _>(byte).into(), number)
}

/// What an edge makes of a path whose vault is `photos`, so many seconds from now.
fn opened(
    path: &str,
    (secret, number): (LinkSecret, u32),
    later: u64,
) -> Result<Link, LinkRefused> {
    let (signed, named) = path.strip_prefix("/cdn/l/").unwrap().split_once("/photos/").unwrap();
    let named = percent_decode_str(named).decode_utf8().unwrap();
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() + later;
    let asked = SignedUrlRequest { now_s, client: [203, 0, 113, 7].into(), is_head: false };
    SignedLink::new(signed)?.check(&named, asked, |key| (key == number).then_some(secret))
}

fn told(answer: &Answer) -> (u16, String) {
    (answer.status.as_u16(), if answer.status.is_success() { String::new() } else { answer.code() })
}

#[tokio::test]
async fn signed_url_is_valid_until_expiry_even_if_the_file_does_not_exist_yet() {
    let stage = stage().await;
    let asked = json!({"vault": "photos", "path": "2026/Größe #3.txt", "expiresIn": "2h"});
    let made = link(&stage, &stage.key, asked).await;
    assert_eq!((made.status.as_u16(), &made.json()["urls"]), (200, &json!({})), "no edge is there");
    let path = made.json()["path"].as_str().unwrap().to_owned();
    assert!(path.ends_with("/photos/2026/Gr%C3%B6%C3%9Fe%20%233.txt"), "{path}");
    let link_of = opened(&path, secret(&stage).await, 0).unwrap();
    assert_eq!((link_of.key, link_of.covers), (1, SignedUrlScope::File));
    assert!(made.json()["until"].as_str().unwrap().ends_with(".000Z"), "whole seconds");
    assert!(opened(&path, secret(&stage).await, 7_000).is_ok());
    assert_eq!(opened(&path, secret(&stage).await, 7_201), Err(LinkRefused::Ended));

    let asked =
        json!({"vault": "photos", "path": "2026/", "covers": "folder", "network": "203.0.113.7"});
    let folder = link(&stage, &stage.key, asked).await.json();
    let inside = format!("{}a/b.txt", folder["path"].as_str().unwrap());
    let link_of = opened(&inside, secret(&stage).await, 3_000).unwrap();
    let network = link_of.network.map(|network| network.to_string());
    assert_eq!(
        (link_of.covers, network.as_deref()),
        (SignedUrlScope::Folder(1), Some("203.0.113.7/32"))
    );
    assert_eq!(opened(&inside, secret(&stage).await, 3_601), Err(LinkRefused::Ended), "an hour");
}

#[tokio::test]
async fn only_a_url_that_will_expire_has_an_expiry() {
    let stage = stage().await;
    for (vault, is_public) in [("photos", false), ("other", true)] {
        let request = json!({"vault": vault, "path": "a", "expiresIn": "3s"});
        let link = link(&stage, &stage.key, request).await.json();
        assert_eq!(link["public"], is_public, "{link}");
        assert_eq!(link["until"].is_null(), is_public, "{link}");
    }
}

#[tokio::test]
async fn a_url_names_its_api_key_unless_an_older_edge_would_reject_it() {
    let stage = stage().await;
    let signer = async || {
        let made = link(&stage, &stage.key, json!({"vault": "photos", "path": "a"})).await.json();
        let token = made["path"].as_str().unwrap().split('/').nth(3).unwrap();
        LinkToken::unverified(token).unwrap().signer.map(|id| id.to_string())
    };
    let remains =
        async || stage.ask("GET", "/keys/first/impact").send().await.json()["remains"].take();
    let me = stage.ask("GET", "/me").send().await.json();
    assert_eq!(signer().await.as_deref(), me["key"]["id"].as_str());
    assert_eq!(remains().await, json!([]));

    // An older version registers an edge without the column.
    let register = "INSERT INTO nodes (node, region, incarnation, version, edge_url, strict, epoch, seq) \
                    VALUES ('old', 'eu', 1, '0.1.0', '', 0, 1, 0)";
    stage.run_sql(register).await;
    assert_eq!(signer().await, None);
    assert_eq!(remains().await[0]["command"], "wcdn links rotate photos");
}

#[tokio::test]
async fn a_link_by_the_id_of_a_vault_has_it_in_its_path() {
    let stage = stage().await;
    let vault = stage.ask("GET", "/vaults/photos").send().await.json();
    let made =
        link(&stage, &stage.key, json!({"vault": vault["id"], "covers": "vault"})).await.json();
    let end = format!("/{}/", vault["id"].as_str().unwrap());
    assert!(made["path"].as_str().unwrap().ends_with(&end), "{made}");
}

#[tokio::test]
async fn the_response_says_what_it_covers_and_the_path_must_match_the_request() {
    let stage = stage().await;
    for (path, covered_path, named) in [
        ("a/b.txt", json!("a/b.txt"), "file"),
        ("a/", json!("a/"), "folder"),
        ("", Value::Null, "vault"),
        ("/", Value::Null, "vault"),
    ] {
        for covers in [None, Some("file"), Some("folder"), Some("vault")] {
            let request = json!({"vault": "photos", "path": path, "covers": covers});
            let response = link(&stage, &stage.key, request).await.json();
            if covers.unwrap_or("file") == named {
                assert_eq!(response["covers"], named, "{path} {covers:?}");
                assert_eq!(response["coveredPath"], covered_path, "{path} {covers:?}");
            } else {
                assert_eq!(response["error"]["fields"][0]["field"], "path", "{path} {covers:?}");
            }
        }
    }
}

#[tokio::test]
async fn a_variant_is_signed_only_with_valid_options_in_a_vault_that_resizes() {
    let stage = stage().await;
    let vault = json!({"name": "avatars", "resizeImages": true});
    assert_eq!(stage.ask("POST", "/vaults").json(&plain_vault(&vault)).send().await.status, 201);
    let sign = async |vault: &str, image: &Value| {
        let request = json!({"vault": vault, "path": "a.jpg", "image": image});
        link(&stage, &stage.key, request).await.json()
    };
    let image = json!({"width": 128, "height": 64, "fit": "cover", "format": "webp"});
    let signed = sign("avatars", &image).await;
    assert_eq!(signed["image"], image);
    assert!(signed["path"].as_str().unwrap().contains("~f~i_w128_h64_cover_webp~"), "{signed}");
    for (vault, image, field) in [
        ("photos", image, "image"),
        ("avatars", json!({"width": 0}), "image.width"),
        ("avatars", json!({"fit": ""}), "image.fit"),
        ("avatars", json!({"width": 64, "fit": "cover"}), "image.fit"),
        ("avatars", json!({"format": "gif"}), "image.format"),
    ] {
        assert_eq!(sign(vault, &image).await["error"]["fields"][0]["field"], field, "{image}");
    }
}

#[tokio::test]
async fn invalid_input_is_reported_with_its_field() {
    let stage = stage().await;
    for (field, value) in [
        ("path", "a/../b"),
        ("path", "a//"),
        ("until", "tomorrow"),
        ("until", "2020-01-01"),
        ("until", "2999-01-01"),
        ("expiresIn", "1"),
        ("network", "10.0.0.0/33"),
        ("network", ""),
    ] {
        let asked = json!({"vault": "photos", "covers": "vault", field: value});
        let refused = link(&stage, &stage.key, asked).await;
        assert_eq!(told(&refused), (400, "INVALID_REQUEST".into()), "{field} {value}");
        assert_eq!(refused.json()["error"]["fields"][0]["field"], field, "{refused:?}");
    }
    let both = json!({"vault": "photos", "until": "2026-12-31", "expiresIn": "1h"});
    assert_eq!(told(&link(&stage, &stage.key, both).await), (400, "INVALID_REQUEST".into()));
    let none = link(&stage, &stage.key, json!({"vault": "fotos"})).await;
    assert_eq!(told(&none), (404, "VAULT_UNKNOWN".into()));
}

#[tokio::test]
async fn readers_sign_urls_for_a_day_and_revokers_for_longer() {
    let stage = stage().await;
    let reader = stage.make("reader", &["files:read"]).await;
    let asked = json!({"name": "ann", "scopes": ["files:write"], "memberOnly": true});
    let made = stage.ask("POST", "/keys").json(&asked).send().await.json();
    let ann = made["key"].as_str().unwrap();
    let share = async |role: &str| {
        let asked = json!({"key": "ann", "role": role});
        let set = stage.ask("POST", "/vaults/photos/members").json(&asked).send().await;
        assert_eq!(set.status, 200, "{set:?}");
    };
    let tried = async |key: &str, vault: &str, span: &str| {
        told(&link(&stage, key, json!({"vault": vault, "path": "a", "expiresIn": span})).await)
    };
    let own_secret = async |key: &str| {
        let asking = stage.ask("GET", "/vaults/photos/link-secret").header("x-api-key", key);
        told(&asking.send().await)
    };
    let done = (200, String::new());
    assert_eq!(tried(&reader, "photos", "24h").await, done);
    assert_eq!(tried(&reader, "photos", "7d").await, (403, "BEYOND_CALLER".into()));
    assert_eq!(own_secret(&reader).await, (403, "SCOPE_MISSING".into()));
    assert_eq!(tried(ann, "photos", "1h").await, (404, "VAULT_UNKNOWN".into()));
    share("viewer").await;
    assert_eq!(tried(ann, "photos", "24h").await, done);
    assert_eq!(tried(ann, "photos", "7d").await, (403, "BEYOND_CALLER".into()));
    assert_eq!(tried(ann, "other", "1h").await, (404, "VAULT_UNKNOWN".into()));
    assert_eq!(own_secret(ann).await, (403, "ROLE_MISSING".into()));
    share("owner").await;
    assert_eq!(tried(ann, "photos", "7d").await, done);
    assert_eq!(own_secret(ann).await, done);
    let page = stage.make("page", &["files:upload"]).await;
    assert_eq!(tried(&page, "photos", "1h").await, (403, "SCOPE_MISSING".into()));
}

#[tokio::test]
async fn key_rotation_revokes_signed_urls_immediately_or_after_a_grace() {
    let stage = stage().await;
    let made = link(&stage, &stage.key, json!({"vault": "photos", "path": "a.txt"})).await.json();
    let path = made["path"].as_str().unwrap();
    let first = secret(&stage).await;
    let rotate = async |body: Value| {
        stage.ask("POST", "/vaults/photos/link-key/rotate").json(&body).send().await
    };
    let rotated = rotate(json!({"grace": "1h"})).await;
    assert_eq!((rotated.status.as_u16(), &rotated.json()["number"]), (202, &json!(2)));
    let receipt = stage.bare("GET", rotated.header("location")).header("x-api-key", &stage.key);
    assert_eq!(receipt.send().await.json()["change"]["id"], rotated.json()["change"]["id"]);
    let second = secret(&stage).await;
    assert!(second.0 != first.0 && second.1 == 2);
    assert_eq!(opened(path, second, 0), Err(LinkRefused::Withdrawn));
    assert!(opened(path, first, 0).is_ok(), "edges know the former one for an hour yet");

    for number in 3..=8 {
        assert_eq!(rotate(json!({"grace": "1h"})).await.json()["number"], number);
    }
    let refused = rotate(json!({"grace": "1h"})).await;
    assert_eq!(told(&refused), (400, "INVALID_REQUEST".into()));
    assert_eq!(refused.json()["error"]["fields"][0]["field"], "grace", "{refused:?}");
    assert_eq!(rotate(Value::Null).await.json()["number"], 9, "an end to all is always possible");
    let entries = stage.ask("GET", "/audit?action=link.rotate").send().await.json();
    assert_eq!(entries["items"].as_array().map(Vec::len), Some(8), "{entries}");
}
