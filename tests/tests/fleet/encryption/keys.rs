//! Export, sharing and deletion of file keys, and rotation and loss of the master key.

use std::fs;

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_dev::redis::write_cluster_key as write_key;
use wcdn_tests::{eventually, signal::Signal};

use super::{
    MARKER, VAULT,
    deployment::{Deployment, assert_body, run},
    marked,
    routes::{self, Tus},
    secret,
};
use crate::{
    serving::compression::{compressed, get},
    support::{
        account::{Account, success, text},
        network::Database,
    },
};

const UNAVAILABLE: &str = "MASTER_KEY_UNAVAILABLE";

on_both_databases!(keys_are_exported_shared_destroyed_and_rewrapped);

async fn keys_are_exported_shared_destroyed_and_rewrapped(database: Database) {
    let mut net = Box::new(Box::pin(Deployment::start(database, |_| {})).await);
    let (bob, report) = (net.tenant("bob").await, format!("{MARKER}\n").repeat(5_000));
    let content = Bytes::from(report.clone());
    success(net.ann.send(Method::PATCH, "/vaults/safe", json!({"compress": true})).await);
    let file = net.store("report.txt", &content).await;
    net.assert_served("safe/report.txt", &content).await;

    Box::pin(age_decrypts_with_the_exported_key(&net, &file, &content)).await;
    Box::pin(the_same_content_buys_nothing(&net, &file, &content)).await;
    Box::pin(another_tenant_gets_only_ciphertext(&net, &bob, &file, &content)).await;
    Box::pin(blocked_plain_text_is_rejected(&net)).await;
    Box::pin(deleting_the_last_copy_destroys_the_key(&mut net, &report)).await;
    Box::pin(rotation_replaces_the_master_key(&mut net)).await;
    assert_eq!(net.search(".", MARKER).await, "");
    assert_eq!(net.search(".", "AGE-SECRET-KEY").await, "");
    Box::pin(net.stop()).await;
}

fn export_path(file: &Value) -> String {
    format!("/files/{}/export-key", text(&file["id"]))
}

async fn age_decrypts_with_the_exported_key(net: &Deployment, file: &Value, content: &Bytes) {
    let cli = &net.ann.cli;
    let (identity, _) = cli.succeed("files export-key safe/report.txt").await;
    cli.write("key.txt", &identity);
    cli.write("blob.age", net.blob(&text(&file["blobId"])).await);
    let args = ["--decrypt", "--identity", "key.txt", "blob.age"];
    assert!(run(Command::new("age").args(args).current_dir(&cli.home)).await == *content);

    let reply = success(net.ann.send(Method::POST, &export_path(file), json!({})).await);
    assert!(identity.contains(&text(&reply.json()["identity"])));
    assert!(reply.header("cache-control").contains("no-store"));
    eventually("both exports are audited", async || {
        let page = net.operator.get("/audit?limit=100").await;
        let entries = page["items"].as_array().unwrap().iter();
        entries.filter(|it| it["action"] == "file.export_key").count() == 2
    })
    .await;
}

async fn the_same_content_buys_nothing(net: &Deployment, file: &Value, content: &Bytes) {
    let stats = format!("{}/_stats", net.publisher());
    let purchases = async || net.viewer.get(&stats).await.json()["purchases"].take();
    let before = purchases().await;
    assert_eq!(net.store("report.txt", content).await["version"], file["version"]);
    assert_eq!(net.store("again.txt", content).await["blobId"], file["blobId"]);
    routes::copy(&net.ann, "safe/report.txt", "safe/copy.txt").await;
    assert_eq!(net.file("safe/copy.txt").await["blobId"], file["blobId"]);
    assert_eq!(purchases().await, before);
}

async fn another_tenant_gets_only_ciphertext(
    net: &Deployment,
    bob: &Account,
    file: &Value,
    content: &Bytes,
) {
    let ciphertext = net.blob(&text(&file["blobId"])).await;
    bob.rest.has_vault(json!({"name": "bob"})).await;
    let id = bob.rest.upload_to("bob", "found", &ciphertext).await;
    let found = bob.rest.sees(&id, "certified", 1).await;
    assert_eq!(found["blobId"], file["blobId"]);
    assert_eq!(found["size"], ciphertext.len());
    let s3 = bob.presign(&Method::GET, "/bob/found").await;
    for url in net.urls("/cdn/n/bob/found").iter().chain([&s3]) {
        assert_body(url, &net.viewer.get(url).await, 200, &ciphertext);
    }
    for file in [file, &found] {
        let reply = bob.send(Method::POST, &export_path(file), json!({})).await;
        assert!(reply.status.is_client_error(), "{}", reply.status);
    }

    // A tenant that guesses the content cannot confirm the guess by its blob ID.
    let vault = bob.run_json("vaults update bob --server-side-encryption").await;
    assert!(vault.to_string().contains("\"plainTextFiles\":1"), "{vault}");
    let id = bob.rest.upload_to("bob", "guess", content).await;
    assert_ne!(bob.rest.sees(&id, "certified", 1).await["blobId"], file["blobId"]);
}

async fn blocked_plain_text_is_rejected(net: &Deployment) {
    let (ann, content) = (&net.ann, marked("reported", 1, 5_000));
    let id = ann.rest.upload_to("open", "reported", &content).await;
    let blob = text(&ann.rest.sees(&id, "certified", 1).await["blobId"]);
    net.operator.run(&format!("block {blob} --wait")).await;
    let tus = Tus::create(ann, "blocked", content.len()).await;
    for reply in [
        ann.rest.send_file(VAULT, "blocked", &content).await,
        tus.patch(ann, 0, content.clone()).send().await,
    ] {
        assert_eq!(reply.code(), "FILE_BLOCKED", "{reply:?}");
    }
    assert_eq!(ann.s3(Method::PUT, "/safe/blocked", content.clone()).await.status, 403);
    assert_eq!(ann.get("/files?vault=safe&prefix=blocked").await["items"], json!([]));
    net.operator.run(&format!("unblock {blob} --wait")).await;
    net.store("blocked", &content).await;
}

async fn deleting_the_last_copy_destroys_the_key(net: &mut Deployment, report: &str) {
    const GZIP: &[(&str, &str)] = &[("accept-encoding", "gzip")];
    let (copy, urls) = (net.file("safe/copy.txt").await, net.signed_urls("safe/copy.txt").await);
    for name in ["report.txt", "again.txt"] {
        net.ann.run(&format!("files rm safe/{name} --yes --wait")).await;
        net.assert_served("safe/copy.txt", report.as_bytes()).await;
    }
    for url in &urls {
        compressed(&net.viewer, url, GZIP, ("gzip", report)).await;
    }
    // With --wait, the command succeeds only once the receipt is complete.
    net.ann.run("files rm safe/copy.txt --yes --wait").await;
    assert_eq!(net.ann.send(Method::POST, &export_path(&copy), json!({})).await.status, 404);
    assert_eq!(net.ann.s3(Method::GET, "/safe/copy.txt", "").await.status, 404);
    let id = text(&copy["blobId"]);
    let ciphertext = net.blob(&id).await;
    for is_restarted in [false, true] {
        if is_restarted {
            net.restart_edge().await;
            net.settle().await;
        }
        for url in &urls {
            assert_eq!(net.viewer.get(url).await.status, 404, "{url}");
            assert_eq!(get(&net.viewer, url, GZIP).await.status, 404, "{url}");
        }
        for url in net.urls(&format!("/cdn/{id}")) {
            assert_body(&url, &get(&net.viewer, &url, GZIP).await, 200, &ciphertext);
        }
    }
    // The same content now gets a new key, although another tenant still has the old blob.
    assert_ne!(net.store("report.txt", &report.to_owned().into()).await["blobId"], id);
}

async fn rotation_replaces_the_master_key(net: &mut Deployment) {
    let (stored, resumed) = (secret(1, 100_000), secret(2, 100_000));
    let file = net.store("stored", &stored).await;
    let tus = Tus::create(&net.ann, "resumed", resumed.len()).await;
    success(tus.patch(&net.ann, 0, resumed.slice(..70_000)).send().await);

    let new_key = net.path("new.key");
    write_key(&new_key).unwrap();
    net.stop_control_plane(Signal::Terminate).await;
    net.start_control_plane(|config| {
        let keys = &mut config.encryption;
        keys.previous_master_key_file = keys.master_key_file.replace(new_key);
    })
    .await;
    let operator = &net.operator;
    eventually("only the upload needs the previous key", async || {
        let check = master_key_check(operator).await;
        check["status"] == "warn" && check.to_string().contains("protects 1 unfinished upload")
    })
    .await;
    success(tus.patch(&net.ann, 70_000, resumed.slice(70_000..)).send().await);
    eventually("every key is rewrapped", async || {
        master_key_check(operator).await["status"] == "pass"
    })
    .await;
    net.assert_served("safe/stored", &stored).await;

    net.stop_control_plane(Signal::Terminate).await;
    net.restart_edge().await;
    net.start_control_plane(|config| {
        fs::remove_file(config.encryption.previous_master_key_file.take().unwrap()).unwrap();
    })
    .await;
    net.assert_served("safe/stored", &stored).await;
    net.assert_served("safe/resumed", &resumed).await;
    assert_eq!(net.file("safe/stored").await["blobId"], file["blobId"]);
}

#[tokio::test]
async fn an_upload_whose_master_key_was_removed_fails_permanently() {
    let mut net = Box::new(Box::pin(Deployment::start(Database::Sqlite, |_| {})).await);
    let content = secret(1, 2_000);
    let tus = Tus::create(&net.ann, "a", content.len()).await;
    success(tus.patch(&net.ann, 0, content.slice(..1_000)).send().await);
    let new_key = net.path("new.key");
    write_key(&new_key).unwrap();
    net.stop_control_plane(Signal::Terminate).await;
    net.start_control_plane(|config| config.encryption.master_key_file = Some(new_key)).await;
    for status in [400_u16, 404] {
        let reply = tus.patch(&net.ann, 1_000, content.slice(1_000..)).send().await;
        assert_eq!(reply.status, status, "{reply:?}");
    }
    Box::pin(net.stop()).await;
}

/// Returns the result of `wcdn doctor` for the master key.
async fn master_key_check(operator: &Account) -> Value {
    let report: Value =
        serde_json::from_slice(&operator.cli.run("doctor --json").await.stdout).unwrap();
    let mut checks = report["checks"].as_array().unwrap().iter();
    checks.find(|it| it["name"] == "master-key").unwrap_or_else(|| panic!("{report}")).clone()
}

#[tokio::test]
async fn a_restored_backup_needs_its_master_key() {
    let mut net = Box::new(Box::pin(Deployment::start(Database::Sqlite, |_| {})).await);
    let content = secret(1, 100_000);
    let file = net.store("a", &content).await;
    net.ann.store("open", "a", "public").await;
    net.assert_served("safe/a", &content).await;
    let [url, _] = net.signed_urls("safe/a").await;
    net.dump().await;

    net.stop_control_plane(Signal::Terminate).await;
    net.restart_edge().await;
    assert_eq!(net.viewer.get(&url).await.status, 503, "an edge does not save keys");
    net.run_control_plane(&["restore", "dump"]).await;

    let (key, saved) = (net.path("control-plane/master.key"), net.path("saved.key"));
    let digits = fs::read_to_string(&key).unwrap();
    assert_eq!(net.search(".", digits.trim()).await, "./control-plane/master.key\n");
    fs::rename(&key, &saved).unwrap();
    for has_wrong_key in [false, true] {
        if has_wrong_key {
            write_key(&key).unwrap();
        }
        net.start_control_plane(|config| config.cluster.create_keys = true).await;
        assert_eq!(key.exists(), has_wrong_key, "a lost master key must not be replaced");
        for reply in [
            net.viewer.get(&url).await,
            net.ann.rest.send_file(VAULT, "b", &secret(2, 2_000)).await,
            net.ann.send(Method::POST, &export_path(&file), json!({})).await,
            net.ann
                .send(Method::PATCH, "/vaults/open", json!({"serverSideEncryption": true}))
                .await,
        ] {
            assert!(reply.status == 503 && reply.code() == UNAVAILABLE, "{reply:?}");
        }
        let reply = net.ann.s3(Method::GET, "/safe/a", "").await;
        let has_cause = String::from_utf8_lossy(&reply.body).contains("master key");
        assert!(reply.status == 503 && has_cause, "{reply:?}");
        assert_eq!(master_key_check(&net.operator).await["status"], "fail");
        net.assert_served("open/a", b"public").await;
        net.stop_control_plane(Signal::Terminate).await;
    }

    fs::rename(&saved, &key).unwrap();
    net.start_control_plane(|_| {}).await;
    eventually("the edge has the key", async || net.viewer.get(&url).await.status == 200).await;
    net.assert_served("safe/a", &content).await;
    assert_eq!(net.search(".", MARKER).await, "");
    Box::pin(net.stop()).await;
}
