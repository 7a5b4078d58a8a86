//! Deleting one version of a split file, with and without encryption.

use http::Method;
use serde_json::json;
use wcdn_tests::{Fleet, bytes};

use super::support::{PART, PATH, assert_body, start, store};
use crate::support::account::{Account, text};

const FILE: &str = "/files/films%2Fa.bin";

#[tokio::test]
async fn parts_are_purged_with_the_last_version_that_uses_them() {
    let (fleet, account) = start(|_| {}).await;
    account.rest.has_vault(json!({"name": "films", "access": "public"})).await;
    let content = bytes(1, PART + 1_000);
    store(&fleet, &account, &content).await;
    let parts = cache_parts(&fleet, &account).await;
    // Both versions have the same first part.
    let shorter = content.slice(..PART + 500);
    store(&fleet, &account, &shorter).await;

    Box::pin(delete_first_version(&fleet, &account, &content)).await;
    assert_eq!(fleet.get(&parts[0]).await.header("x-cache"), "HIT");
    assert_withdrawn_and_purged(&fleet, &parts[1]).await;
    assert_body(&fleet.get(PATH).await, &shorter);
}

#[tokio::test]
async fn an_encrypted_version_is_deleted_with_its_key_and_frees_its_plain_size() {
    let (fleet, account) = start(|_| {}).await;
    let vault = json!({"name": "films", "access": "public", "serverSideEncryption": true});
    account.rest.has_vault(vault).await;
    let content = bytes(1, PART + 1_000);
    store(&fleet, &account, &content).await;
    let parts = cache_parts(&fleet, &account).await;
    let current = bytes(2, 100);
    store(&fleet, &account, &current).await;
    let export = format!("{FILE}/export-key");
    account.post(&export, json!({"version": 1})).await;

    Box::pin(delete_first_version(&fleet, &account, &content)).await;
    for part in &parts {
        assert_withdrawn_and_purged(&fleet, part).await;
    }
    let reply = account.send(Method::POST, &export, json!({"version": 1})).await;
    assert_eq!(reply.code(), "VERSION_UNKNOWN");
    assert_eq!(account.get("/vaults/films").await["bytes"], 100);
    assert_body(&fleet.get(PATH).await, &current);
}

async fn assert_withdrawn_and_purged(fleet: &Fleet, path: &str) {
    assert_eq!(fleet.get(path).await.code(), "NOT_SERVED_HERE");
    let nodes = fleet.operator().explain(&path.trim_start_matches("/cdn/")).await;
    assert!(nodes.iter().filter_map(|node| node.holding.as_ref()).all(|it| it.tier.is_empty()));
}

/// Reads both parts of the current version through the edge, and returns their URL paths.
async fn cache_parts(fleet: &Fleet, account: &Account) -> [String; 2] {
    let file = account.get(FILE).await;
    let paths = [0_usize, 1].map(|index| format!("/cdn/{}", text(&file["parts"][index]["blobId"])));
    for path in &paths {
        assert_eq!(fleet.get(path).await.status, 200);
    }
    paths
}

async fn delete_first_version(fleet: &Fleet, account: &Account, content: &[u8]) {
    let path = format!("{PATH}?version=1");
    assert_body(&fleet.get(&path).await, content);
    account.run("files delete-version films/a.bin 1 --wait").await;
    assert_eq!(fleet.get(&path).await.code(), "NAME_NOT_FOUND");
}
