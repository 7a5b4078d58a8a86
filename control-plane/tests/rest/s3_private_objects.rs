//! Objects with the S3 ACL `private`, which no API may make public.

use serde_json::json;

use crate::{s3_encryption::Bucket, stage::Answer};

const PRIVATE: &str = "x-amz-acl=private";
const PUBLISH: &str = "?acl=&x-amz-acl=public-read";

#[track_caller]
fn assert_error(response: &Answer, status: u16, message: &str) {
    let body = String::from_utf8_lossy(&response.body);
    assert!(response.status == status && body.contains(message), "{response:?}");
}

async fn put(bucket: &Bucket, target: &str, body: &str) {
    let response = bucket.send("PUT", target, body).await;
    assert_eq!(response.status, 200, "{target}: {response:?}");
}

#[tokio::test]
async fn a_public_bucket_rejects_private_objects() {
    let bucket = Bucket::new().await;
    let public_object = bucket.send("PUT", "/a?x-amz-acl=public-read", "text").await;
    assert_error(&public_object, 501, "separate bucket");
    put(&bucket, PUBLISH, "").await;
    for target in ["/a", "/a?x-amz-acl=public-read", "/a?x-amz-acl=bucket-owner-full-control"] {
        put(&bucket, target, "text").await;
    }
    for (method, target) in [
        ("PUT", format!("/b?{PRIVATE}")),
        ("PUT", format!("/b?{PRIVATE}&x-amz-copy-source=docs/a")),
        ("POST", format!("/b?uploads=&{PRIVATE}")),
        ("PUT", format!("/a?acl=&{PRIVATE}")),
    ] {
        assert_error(&bucket.send(method, &target, "").await, 501, "cannot keep an object private");
    }
    assert_eq!(bucket.send("HEAD", "/b", "").await.status, 404);
}

#[tokio::test]
async fn a_private_object_keeps_its_bucket_private_until_its_acl_is_removed() {
    let bucket = Bucket::new().await;
    let stage = &bucket.stage;
    let public = json!({"name": "open", "access": "public"});
    assert_eq!(stage.ask("POST", "/vaults").json(&public).send().await.status, 201);
    put(&bucket, &format!("/upload?{PRIVATE}"), "text").await;
    put(&bucket, &format!("/copy?{PRIVATE}&x-amz-copy-source=docs/upload"), "").await;
    put(&bucket, "/unmarked?x-amz-copy-source=docs/upload", "").await;
    put(&bucket, "/later", "text").await;
    put(&bucket, &format!("/later?acl=&{PRIVATE}"), "").await;
    let patch = async |path: &str, body| {
        stage.ask("PATCH", path).header("if-match", "*").json(&body).send().await.code()
    };
    for key in ["upload", "copy", "later"] {
        assert_error(&bucket.send("PUT", PUBLISH, "").await, 403, "has the S3 ACL private");
        assert_eq!(patch("/vaults/docs", json!({"access": "public"})).await, "FILE_MARKED_PRIVATE");
        let moved = patch(&format!("/files/docs%2F{key}"), json!({"vault": "open"})).await;
        assert_eq!(moved, "FILE_MARKED_PRIVATE");
        put(&bucket, &format!("/{key}?acl=&x-amz-acl=bucket-owner-full-control"), "").await;
    }
    put(&bucket, PUBLISH, "").await;
}
