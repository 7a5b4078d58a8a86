//! Rollbacks, restores and S3 requests for content that has expired on Walrus.

use serde_json::json;
use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};

use crate::{
    files::upload,
    s3_encryption::Bucket,
    stage::{Stage, plain_vault},
};

/// Marks content as expired, as the expiry job does.
async fn expire(stage: &Stage, content: &str) {
    let options = SqliteConnectOptions::new().filename(&stage.config.store.path);
    let mut database = SqliteConnection::connect_with(&options).await.unwrap();
    let update = sqlx::query("UPDATE blobs SET state = 5, spool = '' WHERE digest = $1")
        .bind(blake3::hash(content.as_bytes()).as_bytes().to_vec());
    assert_eq!(update.execute(&mut database).await.unwrap().rows_affected(), 1);
}

#[tokio::test]
async fn rollback_and_restore_reject_expired_content() {
    let stage = Stage::begin().await;
    // The files wait for their batch, so the publishing job does not change their state.
    let vault = json!({"name": "notes", "batch": true, "batchDelay": 3600});
    assert_eq!(stage.ask("POST", "/vaults").json(&plain_vault(&vault)).send().await.status, 201);
    upload(&stage, &stage.key, "notes", "a.txt", "first").await;
    let file = upload(&stage, &stage.key, "notes", "a.txt", "second").await;
    let path = format!("/files/{}", file["id"].as_str().unwrap());

    expire(&stage, "first").await;
    let rollback = stage.ask("PUT", &format!("{path}/current")).json(&json!({"version": 1}));
    let rollback = rollback.send().await;
    assert_eq!((rollback.status.as_u16(), rollback.code()), (409, "FILE_EXPIRED".into()));
    assert_eq!(stage.ask("GET", &path).send().await.json()["version"], 2);

    assert_eq!(stage.ask("POST", &format!("{path}/trash")).send().await.status, 200);
    expire(&stage, "second").await;
    let restore = stage.ask("POST", &format!("{path}/restore")).send().await;
    assert_eq!((restore.status.as_u16(), restore.code()), (409, "FILE_EXPIRED".into()));
    assert!(stage.ask("GET", &path).send().await.json()["trashedAt"].is_string());
}

#[tokio::test]
async fn an_expired_object_is_missing_for_head_and_does_not_keep_its_bucket() {
    let bucket = Bucket::public().await;
    let patch = bucket.stage.ask("PATCH", "/vaults/docs").header("if-match", "*");
    assert_eq!(patch.json(&json!({"batchDelay": 3600})).send().await.status, 200);
    assert_eq!(bucket.send("PUT", "/a", "text").await.status, 200);
    expire(&bucket.stage, "text").await;
    assert_eq!(bucket.send("HEAD", "/a", "").await.status, 404);
    let read = bucket.send("GET", "/a", "").await;
    assert!(str::from_utf8(&read.body).unwrap().contains("InvalidObjectState"), "{read:?}");

    assert_eq!(bucket.send("PUT", "/a", "text").await.status, 200);
    assert_eq!(bucket.send("GET", "/a", "").await.body, "text");
    assert_eq!(bucket.send("DELETE", "", "").await.status, 409);

    expire(&bucket.stage, "text").await;
    assert_eq!(bucket.send("DELETE", "", "").await.status, 204);
    assert_eq!(bucket.stage.ask("GET", "/vaults/docs").send().await.status, 404);
}
