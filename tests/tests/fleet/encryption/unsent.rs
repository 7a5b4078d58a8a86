//! Versions that are not on Walrus yet when their vault gets encryption.

use std::fs;

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use wcdn_proto::ContentId;
use wcdn_tests::{eventually, signal::Signal, uploader::fault};

use super::{
    MARKER,
    deployment::{Deployment, assert_body},
    routes::{self, Multipart, Tus},
    secret,
};
use crate::support::{
    account::{success, text},
    network::Database,
};

on_both_databases!(unsent_versions_reach_walrus_only_as_ciphertext);

async fn unsent_versions_reach_walrus_only_as_ciphertext(database: Database) {
    let net = Box::new(Box::pin(Deployment::start_on_shared_server(database)).await);
    let ann = &net.ann;
    ann.rest.has_vault(json!({"name": "waiting", "batch": true, "batchDelay": 3_600})).await;
    ann.rest.has_vault(json!({"name": "planned", "batch": true})).await;
    ann.rest.has_vault(json!({"name": "single"})).await;
    fault(&net.publisher(), json!({"status": 503})).await;
    let page = Box::pin(deploy_and_protect(&net)).await;

    let mut files = vec![
        ("waiting/open", secret(1, 2_000)),
        ("waiting/trashed", secret(2, 2_000)),
        ("planned/a", secret(3, 2_000)),
        ("planned/b", secret(4, 2_000)),
        ("single/large", secret(5, 1_100_000)),
    ];
    for (file, content) in &files {
        let (vault, name) = file.split_once('/').unwrap();
        let id = ann.rest.upload_to(vault, name, content).await;
        if vault != "waiting" {
            wait_for_failed_attempt(&net, &id).await;
        }
    }
    let trashed = text(&net.file("waiting/trashed").await["id"]);
    success(ann.send(Method::POST, &format!("/files/{trashed}/trash"), Value::Null).await);
    let mut multipart = Multipart::create(ann, "single/parts", None).await;
    multipart.add(ann, 1, secret(6, 2_000)).await;
    ann.rest.upload_to("open", "moved", &secret(7, 2_000)).await;
    routes::copy(ann, "open/moved", "safe/copied").await;
    ann.run("files move open/moved safe/moved").await;

    let output = ann.run("vaults update waiting --server-side-encryption").await;
    assert!(output.contains("not on Walrus yet: 2") && !output.contains("remain"), "{output}");
    for vault in ["planned", "single"] {
        ann.run(&format!("vaults update {vault} --server-side-encryption")).await;
    }
    success(ann.send(Method::POST, &format!("/files/{trashed}/restore"), Value::Null).await);
    multipart.complete(ann).await;
    files.push(("single/parts", secret(6, 2_000)));
    files.push(("safe/moved", secret(7, 2_000)));
    files.push(("safe/copied", secret(7, 2_000)));
    success(ann.send(Method::PATCH, "/vaults/waiting", json!({"batchDelay": 1})).await);
    // A request that began before the change is exempt, so the publisher stays down until none is left.
    eventually("every file is encrypted", async || {
        all_files(&net).await.iter().all(|file| file["serverSideEncryption"] == true)
    })
    .await;
    Box::pin(assert_all_served(&net, &files, &page)).await;

    fault(&net.publisher(), json!({})).await;
    for file in all_files(&net).await {
        assert_stored_as_ciphertext(&net, &text(&file["id"])).await;
    }
    Box::pin(assert_all_served(&net, &files, &page)).await;
    assert_eq!(net.search("walrus", MARKER).await, "");

    // An encrypted deploy accepts an empty file, which has no key.
    ann.sites.deploy("wiki", &[("index.html", "next"), ("empty.css", "")]).await;
    Box::pin(net.stop()).await;
}

#[tokio::test]
async fn an_unsent_version_is_held_while_the_master_key_is_missing() {
    let mut net = Box::new(Box::pin(Deployment::start(Database::Sqlite, |_| {})).await);
    let content = secret(1, 2_000);
    net.ann.rest.has_vault(json!({"name": "waiting", "batch": true, "batchDelay": 3_600})).await;
    let id = net.ann.rest.upload_to("waiting", "a", &content).await;
    let key = net.path("control-plane/master.key");
    let saved = net.path("saved.key");
    net.stop_control_plane(Signal::Terminate).await;
    fs::rename(&key, &saved).unwrap();
    net.start_control_plane(|_| {}).await;

    net.ann.run("files move waiting/a safe/a --wait").await;
    net.ann.rest.is_told(&id, "master key is missing").await;
    net.assert_served("safe/a", &content).await;

    net.stop_control_plane(Signal::Terminate).await;
    fs::rename(&saved, &key).unwrap();
    net.start_control_plane(|_| {}).await;
    assert_stored_as_ciphertext(&net, &id).await;
    net.assert_served("safe/a", &content).await;
    Box::pin(net.stop()).await;
}

#[tokio::test]
async fn a_tus_upload_that_began_before_encryption_is_stored_as_ciphertext() {
    let net = Box::new(Box::pin(Deployment::start(Database::Sqlite, |_| {})).await);
    let ann = &net.ann;
    let content = secret(1, 2_000);
    ann.rest.has_vault(json!({"name": "single"})).await;
    let upload = Tus::create_in(ann, "single", "a", content.len()).await;
    success(upload.patch(ann, 0, content.slice(..1_000)).send().await);
    ann.run("vaults update single --server-side-encryption").await;
    success(upload.patch(ann, 1_000, content.slice(1_000..)).send().await);

    assert_stored_as_ciphertext(&net, &text(&net.file("single/a").await["id"])).await;
    net.assert_served("single/a", &content).await;
    assert_eq!(net.search("walrus", MARKER).await, "");
    Box::pin(net.stop()).await;
}

/// Publishes a page that is not on Walrus, gives its site a password, and returns the page.
async fn deploy_and_protect(net: &Deployment) -> String {
    let page = format!("<p>{MARKER}</p>");
    net.ann.sites.create_site("wiki").await;
    net.ann.cli.write("dist/index.html", &page);
    net.ann.cli.write("password", "open sesame");
    net.ann.run("deploy dist --site wiki --instant").await;
    net.ann.run("sites protect wiki --password-file password --wait").await;
    page
}

async fn wait_for_failed_attempt(net: &Deployment, id: &str) {
    eventually("an attempt has failed", async || {
        net.ann.rest.file(id).await["problem"].as_str().is_some_and(|it| !it.is_empty())
    })
    .await;
}

async fn all_files(net: &Deployment) -> Vec<Value> {
    let site_vault = text(&net.ann.get("/sites/wiki").await["vaultId"]);
    let mut files = Vec::new();
    for vault in ["waiting", "planned", "single", "safe", site_vault.as_str()] {
        let page = net.ann.get(&format!("/files?vault={vault}")).await;
        files.extend_from_slice(page["items"].as_array().unwrap());
    }
    assert_eq!(files.len(), 9);
    files
}

async fn assert_all_served(net: &Deployment, files: &[(&str, Bytes)], page: &str) {
    for (file, content) in files {
        net.assert_served(file, content).await;
    }
    for url in net.urls("/") {
        let request = net.viewer.request(Method::GET, &url).header("host", "wiki.localhost");
        // The credentials are ":open sesame".
        let reply = request.header("authorization", "Basic Om9wZW4gc2VzYW1l").send().await;
        assert_body(&url, &reply, 200, page.as_bytes());
    }
}

async fn assert_stored_as_ciphertext(net: &Deployment, id: &str) {
    let file = net.ann.rest.sees(id, "certified", 0).await;
    let path = match text(&file["blobId"]).parse::<ContentId>().unwrap() {
        ContentId::Blob(id) => id.to_string(),
        ContentId::Patch(id) => format!("by-quilt-patch-id/{id}"),
    };
    assert!(net.blob(&path).await.starts_with(b"age-encryption.org/v1\n"), "{file}");
    assert_eq!(file["version"], 1);
}
