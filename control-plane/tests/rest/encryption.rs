//! Server-side encryption: the vault setting, key export and the master key check.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::{
    files::upload,
    stage::{Answer, Stage},
};

const SSE: &str = "serverSideEncryption";
const EXPORT: &str = "/files/docs%2Fa.txt/export-key";

async fn post(stage: &Stage, path: &str, body: Value) -> Answer {
    stage.ask("POST", path).json(&body).send().await
}

async fn update(stage: &Stage, vault: &str, body: Value) -> Answer {
    stage.ask("PATCH", &format!("/vaults/{vault}")).header("if-match", "*").json(&body).send().await
}

async fn master_key_check(stage: &Stage) -> Option<Value> {
    let diagnosis = post(stage, "/doctor", json!({})).await.json();
    diagnosis["checks"].as_array().unwrap().iter().find(|it| it["name"] == "master-key").cloned()
}

#[tokio::test]
async fn encryption_is_private_by_default_permanent_and_not_end_to_end() {
    let stage = Stage::begin().await;
    let vault = post(&stage, "/vaults", json!({"name": "docs", SSE: true})).await.json();
    assert_eq!(
        json!([vault[SSE], vault["access"], vault["plainTextFiles"]]),
        json!([true, "private", 0])
    );
    assert_eq!(update(&stage, "docs", json!({SSE: false})).await.json()[SSE], true);
    assert_eq!(update(&stage, "docs", json!({"access": "public"})).await.json()[SSE], true);
    assert_eq!(update(&stage, "docs", json!({SSE: false})).await.status, 400);
    let both = json!({"name": "sealed", "encrypted": true, SSE: true});
    assert_eq!(post(&stage, "/vaults", both).await.status, 400);
    post(&stage, "/vaults", json!({"name": "sealed", "encrypted": true})).await;
    assert_eq!(update(&stage, "sealed", json!({SSE: true})).await.status, 400);
}

#[tokio::test]
async fn enabling_encryption_later_covers_new_and_unsent_versions() {
    let stage = Stage::begin().await;
    post(&stage, "/vaults", json!({"name": "docs", "access": "public", "batchDelay": 3_600})).await;
    upload(&stage, &stage.key, "docs", "a.txt", "text").await;
    assert_eq!(post(&stage, EXPORT, json!({"version": 1})).await.status, 400);
    let vault = update(&stage, "docs", json!({SSE: true})).await.json();
    assert_eq!(vault["plainTextFiles"], 0);
    assert!(vault["warning"].as_str().unwrap().contains("not on Walrus yet: 1"), "{vault}");
    assert!(vault["change"].is_object(), "{vault}");
    let encrypted = async {
        while stage.ask("GET", "/files/docs%2Fa.txt").send().await.json()[SSE] != true {
            sleep(Duration::from_millis(100)).await;
        }
    };
    timeout(Duration::from_secs(60), encrypted).await.unwrap();
    let file = upload(&stage, &stage.key, "docs", "a.txt", "more").await;
    assert_eq!(json!([file[SSE], file["version"], file["size"]]), json!([true, 2, 4]));
    for (version, status) in [(1, 200), (2, 200), (3, 404), (u32::MAX, 404)] {
        assert_eq!(post(&stage, EXPORT, json!({"version": version})).await.status, status);
    }
}

#[tokio::test]
async fn every_vault_is_encrypted_unless_it_is_public_or_end_to_end() {
    let stage = Stage::begin().await;
    for (settings, expected) in [
        (json!({"name": "default"}), true),
        (json!({"name": "website", "site": true}), true),
        (json!({"name": "a", "access": "public"}), false),
        (json!({"name": "b", "access": "key"}), true),
        (json!({"name": "c", "access": "private", SSE: false}), true),
        (json!({"name": "d", "access": "private", "encrypted": true}), false),
    ] {
        let vault = post(&stage, "/vaults", settings).await.json();
        assert_eq!(vault[SSE], expected, "{vault}");
    }
    let vault = update(&stage, "a", json!({"access": "private"})).await.json();
    assert_eq!(vault[SSE], true);
    assert!(vault["warning"].as_str().unwrap().contains("encryption is now on"), "{vault}");
    post(&stage, "/vaults", json!({"name": "e", "access": "public", "encrypted": true})).await;
    assert_eq!(update(&stage, "e", json!({"access": "private"})).await.json()[SSE], false);
}

#[tokio::test]
async fn a_vault_that_becomes_public_stops_encrypting_unless_that_was_requested() {
    let stage = Stage::begin().await;
    assert_eq!(post(&stage, "/vaults", json!({"name": "docs"})).await.json()["access"], "private");
    assert_eq!(upload(&stage, &stage.key, "docs", "a.txt", "secret").await[SSE], true);
    for (index, (patch, is_encrypted, is_automatic)) in [
        (json!({"access": "key", SSE: false}), true, true),
        (json!({"access": "public", SSE: false}), false, false),
        (json!({"access": "private"}), true, true),
        (json!({"access": "public"}), false, false),
        (json!({"access": "private"}), true, true),
        (json!({SSE: true}), true, false),
        (json!({"access": "public"}), true, false),
    ]
    .into_iter()
    .enumerate()
    {
        let vault = update(&stage, "docs", patch).await.json();
        assert_eq!(vault[SSE], is_encrypted, "{vault}");
        assert_eq!(vault["automaticEncryption"] == true, is_automatic, "{vault}");
        let warning = vault["warning"].as_str().unwrap_or_default();
        assert_eq!(warning.contains("stored on Walrus in plain text"), !is_encrypted, "{vault}");
        let name = format!("{index}.txt");
        let file = upload(&stage, &stage.key, "docs", &name, &name).await;
        assert_eq!(file[SSE] == true, is_encrypted, "{file}");
        assert_eq!(
            post(&stage, EXPORT, json!({})).await.status,
            200,
            "the first file keeps its key"
        );
    }
}

#[tokio::test]
async fn only_identical_files_of_one_vault_share_their_ciphertext() {
    let stage = Stage::begin().await;
    for name in ["docs", "other"] {
        post(&stage, "/vaults", json!({"name": name, "batchDelay": 3_600})).await;
    }
    let first = upload(&stage, &stage.key, "docs", "a.txt", "text").await;
    assert!(first["cid"].is_string() && first["size"] == 4, "{first}");
    // A file that is not batched is encrypted as a stream, instead of in memory.
    for (batches, vault, content, is_shared) in [
        (true, "docs", "text", true),
        (true, "docs", "more", false),
        (true, "other", "text", false),
        (false, "docs", "text", true),
    ] {
        update(&stage, vault, json!({"batch": batches})).await;
        let name = format!("{content}-{batches}.txt");
        let file = upload(&stage, &stage.key, vault, &name, content).await;
        assert_eq!(file["cid"] == first["cid"], is_shared, "{file}");
    }
}

#[tokio::test]
async fn a_private_vault_of_an_older_version_encrypts_from_the_first_request() {
    let stage = Stage::begin().await;
    post(&stage, "/vaults", json!({"name": "docs", "access": "public", "renew": false})).await;
    stage
        .run_sql("UPDATE vaults SET access = 3, hide_old_versions = 0, defaults_version = 0")
        .await;
    let stage = stage.restart().await;
    assert_eq!(upload(&stage, &stage.key, "docs", "a.txt", "text").await[SSE], true);
    let vault = stage.ask("GET", "/vaults/docs").send().await.json();
    assert_eq!(json!([vault["hideOldVersions"], vault["renew"]]), json!([true, false]));
}

#[tokio::test]
async fn an_empty_file_is_reported_as_encrypted_and_exports_a_key() {
    let stage = Stage::begin().await;
    post(&stage, "/vaults", json!({"name": "docs", SSE: true})).await;
    assert_eq!(upload(&stage, &stage.key, "docs", "a.txt", "").await[SSE], true);
    let key = stage.ask("POST", EXPORT).send().await.json();
    assert!(key["identity"].as_str().unwrap().starts_with("AGE-SECRET-KEY-1"));
}

#[tokio::test]
async fn site_vault_is_not_encrypted_by_default_and_never_public_once_it_is() {
    let stage = Stage::begin().await;
    let site = post(&stage, "/sites", json!({"name": "blog"})).await.json();
    let vault = site["vaultId"].as_str().unwrap();
    assert_eq!(update(&stage, vault, json!({"access": "private"})).await.json()[SSE], false);
    assert_eq!(update(&stage, vault, json!({SSE: true})).await.status, 200);
    assert_eq!(update(&stage, vault, json!({"access": "public"})).await.status, 400);
}

#[tokio::test]
async fn only_an_owner_exports_a_key_and_the_export_is_audited() {
    let stage = Stage::begin().await;
    post(&stage, "/vaults", json!({"name": "docs", "batch": false})).await;
    let file = upload(&stage, &stage.key, "docs", "a.txt", "text").await;
    let settings = json!({"name": "member", "scopes": ["files:write"], "memberOnly": true});
    let member = post(&stage, "/keys", settings).await.json();
    let export_as = async |role: &str| {
        post(&stage, "/vaults/docs/members", json!({"key": "member", "role": role})).await;
        stage.ask("POST", EXPORT).header("x-api-key", member["key"].as_str().unwrap()).send().await
    };
    assert_eq!(export_as("contributor").await.status, 403);
    let exported = export_as("owner").await;
    assert_eq!(exported.header("cache-control"), "no-store");
    let key = exported.json();
    assert!(key["identity"].as_str().unwrap().starts_with("AGE-SECRET-KEY-1"));
    assert_eq!(key["content"], file["blobId"]);
    let log = stage.ask("GET", "/audit/export").send().await.body;
    let log = str::from_utf8(&log).unwrap();
    assert!(log.contains("file.export_key") && !log.contains("AGE-SECRET-KEY"));
}

#[tokio::test]
async fn without_the_master_key_only_public_vaults_accept_writes() {
    let mut stage = Stage::begin().await;
    post(&stage, "/vaults", json!({"name": "docs", SSE: true})).await;
    upload(&stage, &stage.key, "docs", "a.txt", "text").await;
    assert_eq!(master_key_check(&stage).await.unwrap()["status"], "pass");
    stage.config.encryption.master_key_file.as_mut().unwrap().set_file_name("lost.key");
    let stage = stage.restart().await;
    assert_eq!(master_key_check(&stage).await.unwrap()["status"], "fail");
    for (path, body) in [(EXPORT, json!({})), ("/vaults", json!({"name": "new"}))] {
        let response = post(&stage, path, body).await;
        assert_eq!((response.status.as_u16(), &*response.code()), (503, "MASTER_KEY_UNAVAILABLE"));
    }
    post(&stage, "/vaults", json!({"name": "open", "access": "public"})).await;
    assert!(upload(&stage, &stage.key, "open", "a.txt", "text").await[SSE].is_null());
    assert_eq!(update(&stage, "open", json!({"access": "private"})).await.json()[SSE], true);
}

#[tokio::test]
async fn the_master_key_is_created_next_to_the_signing_key_by_default() {
    let stage = Stage::with(|config| config.encryption.master_key_file = None).await;
    assert!(stage.config.cluster.signing_key_file.with_file_name("master.key").exists());
    assert_eq!(master_key_check(&stage).await.unwrap()["status"], "pass");
}

#[tokio::test]
async fn only_an_owner_exports_a_catalog_and_pending_files_are_reported() {
    let stage = Stage::begin().await;
    post(&stage, "/vaults", json!({"name": "docs", SSE: true})).await;
    upload(&stage, &stage.key, "docs", "a.txt", "text").await;
    let settings = json!({"name": "member", "scopes": ["files:write"], "memberOnly": true});
    let member = post(&stage, "/keys", settings).await.json();
    let export_as = async |role: &str| {
        post(&stage, "/vaults/docs/members", json!({"key": "member", "role": role})).await;
        let request = stage.ask("POST", "/vaults/docs/export");
        request.header("x-api-key", member["key"].as_str().unwrap()).send().await
    };
    assert_eq!(export_as("contributor").await.status, 403);
    let exported = export_as("owner").await;
    assert_eq!(exported.header("cache-control"), "no-store");
    let page = exported.json();
    assert_eq!(json!([page["files"], page["incompleteFiles"]]), json!([0, 1]));
    assert!(page["warnings"][0].as_str().unwrap().starts_with("a.txt: omitted version 1"));
    assert!(!page["catalog"].as_str().unwrap().contains("\"member\""));
    let log = stage.ask("GET", "/audit/export").send().await.body;
    assert!(str::from_utf8(&log).unwrap().contains("vault.export"));

    post(&stage, "/vaults", json!({"name": "sealed", "encrypted": true})).await;
    let catalog = post(&stage, "/vaults/sealed/export", json!({})).await.json()["catalog"].take();
    assert!(catalog.as_str().unwrap().contains("\"format\":2"));
    post(&stage, "/vaults/sealed/members", json!({"key": "member", "role": "contributor"})).await;
    let body = json!({"vault": "sealed", "catalog": catalog});
    let request = stage.ask("POST", "/imports/catalog").json(&body);
    assert_eq!(
        request.header("x-api-key", member["key"].as_str().unwrap()).send().await.status,
        403
    );
    assert_eq!(post(&stage, "/vaults/docs/export", json!({"cursor": "AAAA"})).await.status, 400);
}

#[tokio::test]
async fn an_unusable_catalog_or_destination_is_rejected_before_anything_changes() {
    let stage = Stage::begin().await;
    post(&stage, "/vaults", json!({"name": "docs", SSE: true})).await;
    post(&stage, "/vaults", json!({"name": "open", "access": "public"})).await;
    let site = post(&stage, "/sites", json!({"name": "blog"})).await.json();
    let page = post(&stage, "/vaults/docs/export", json!({})).await.json();
    let catalog = page["catalog"].as_str().unwrap();
    for (vault, catalog, problem) in [
        ("new", catalog.replace("\"format\":1", "\"format\":3"), "has format 3"),
        ("new", catalog.replace("\"network\":\"", "\"network\":\"x"), "Walrus network"),
        ("new", catalog.replace("export_key", "other"), "is not a vault export"),
        ("new", format!("{catalog}{{\"file\":"), "invalid file record"),
        ("open", catalog.to_owned(), "has public access"),
        (site["vaultId"].as_str().unwrap(), catalog.to_owned(), "deploys"),
    ] {
        let request = json!({"vault": vault, "catalog": catalog, "createVault": true});
        let response = post(&stage, "/imports/catalog", request).await;
        assert_eq!(response.status, 400);
        assert!(response.json()["detail"].as_str().unwrap().contains(problem), "{response:?}");
    }
    assert_eq!(stage.ask("GET", "/vaults/new").send().await.status, 404);
    let request = json!({"vault": "open", "catalog": catalog, "allowWiderAccess": true});
    assert_eq!(post(&stage, "/imports/catalog", request).await.status, 200);
}
