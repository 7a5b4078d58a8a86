//! Files that Mysten's SDK has encoded appear in a vault that follows their wallet.

use std::fs;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_dev::standin::chain::{STAKING_OBJECT, SYSTEM_OBJECT};
use wcdn_tests::{Fleet, bytes, eventually, tools::tool, uploader::fleet};
use wcdn_walrus::ObjectId;

use crate::desk::{printed, script};

const OWNER: ObjectId = ObjectId::from_bytes([0xa1; 32]);

/// Encodes files, each with its name and media type, as a quilt. Returns its blob ID and its bytes.
async fn encode_with_sdk(fleet: &Fleet, files: &[(&str, &str, Bytes)]) -> (String, Bytes) {
    let files = files.iter().map(|(name, media_type, content)| {
        let contents = BASE64_STANDARD.encode(content);
        json!({"identifier": name, "tags": {"content-type": media_type}, "contents": contents})
    });
    let input = json!({
        "fullNode": fleet.cluster.standin().unwrap().full_node_url.to_string(),
        "storageNodes": [],
        "systemObject": SYSTEM_OBJECT.to_string(),
        "stakingObject": STAKING_OBJECT.to_string(),
        "files": Vec::from_iter(files),
    });
    let home = tempfile::tempdir().unwrap();
    let file = home.path().join("input.json");
    fs::write(&file, input.to_string()).unwrap();
    let mut node = Command::new("node");
    node.arg(script("walrus-encode.mjs")).arg(tool("walrus/node_modules")).arg(file);
    let quilt: Value = serde_json::from_str(&printed(&mut node).await).unwrap();
    let content = BASE64_STANDARD.decode(quilt["content"].as_str().unwrap()).unwrap();
    (quilt["blobId"].as_str().unwrap().to_owned(), content.into())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_files_of_a_quilt_from_the_sdk_are_served_with_no_further_step() {
    let (fleet, uploader) = fleet(|topology| topology.regions = 1).await;
    uploader.has_vault(json!({"name": "nfts"})).await;
    let follow = json!({"address": OWNER.to_string()}).to_string();
    let reply = uploader.ask(Method::POST, "/vaults/nfts/follow", "application/json", follow).await;
    assert!(reply.status.is_success(), "{reply:?}");

    let files = [
        ("art/1", "image/png", bytes(1, 9_000)),
        ("1.json", "application/json", Bytes::from_static(b"{\"name\": \"One\"}")),
    ];
    let (quilt, content) = encode_with_sdk(&fleet, &files).await;
    let wallets = &fleet.cluster.standin().unwrap().wallets;
    let stored = wallets.store(OWNER, content, 5).await.unwrap();

    for (name, media_type, content) in &files {
        let path = format!("/cdn/n/nfts/{quilt}/{name}");
        eventually(name, async || fleet.get(&path).await.body == *content).await;
        let file = uploader.file(&format!("nfts/{quilt}/{name}").replace('/', "%2F")).await;
        assert!(file["contentType"].as_str().unwrap().starts_with(media_type), "{file}");
        assert_eq!(file["size"], content.len());
        assert_eq!(file["suiObject"], stored.object.to_string());
        let by_patch_id = fleet.get(&format!("/cdn/{}", file["blobId"].as_str().unwrap())).await;
        assert!(by_patch_id.body == *content, "{name}: {}", by_patch_id.status);
    }
}
