//! Server-side encryption through the S3 API, with presigned requests.

use bytes::Bytes;
use http::Request;
use http_body_util::{BodyExt as _, Full};
use hyper_util::{client::legacy::Client, rt::TokioExecutor};
use serde_json::json;

use crate::{
    s3_limits::{create_key, presign},
    stage::{Answer, Stage},
};

const SSE: &str = "x-amz-server-side-encryption";

/// A control plane with the bucket `docs`, and credentials for it.
pub(crate) struct Bucket {
    pub(crate) stage: Stage,
    id: String,
    secret: String,
}

impl Bucket {
    pub(crate) async fn new() -> Self {
        let stage = Stage::with(|config| config.listen.s3 = Some(([127, 0, 0, 1], 0).into())).await;
        let (id, secret) = create_key(&stage, json!({"name": "app", "scopes": ["*"]})).await;
        let bucket = Self { stage, id, secret };
        assert_eq!(bucket.send("PUT", "", "").await.status, 200);
        bucket
    }

    /// Creates a public bucket, which does not encrypt by itself.
    pub(crate) async fn public() -> Self {
        let bucket = Self::new().await;
        bucket.set_access("public").await;
        bucket
    }

    async fn set_access(&self, access: &str) {
        let update = self.stage.ask("PATCH", "/vaults/docs").header("if-match", "*");
        assert_eq!(update.json(&json!({"access": access})).send().await.status, 200);
    }

    pub(crate) async fn send(&self, method: &str, target: &str, body: &str) -> Answer {
        let url = presign(&self.stage, &self.id, &self.secret, method, &format!("/docs{target}"));
        let request =
            Request::builder().method(method).uri(url).header("content-length", body.len());
        let request = request.body(Full::new(Bytes::from(body.to_owned()))).unwrap();
        let client = Client::builder(TokioExecutor::new()).build_http();
        let (head, body) = client.request(request).await.unwrap().into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        Answer { status: head.status, headers: head.headers, body }
    }

    /// Sends a request that must succeed and report encryption.
    async fn encrypted(&self, method: &str, target: &str, body: &str) -> Answer {
        let response = self.send(method, target, body).await;
        let result = (response.status.as_u16(), response.header(SSE));
        assert_eq!(result, (200, "AES256"), "{method} {target}: {response:?}");
        response
    }
}

fn element(response: &Answer, name: &str) -> String {
    let (_, rest) =
        str::from_utf8(&response.body).unwrap().split_once(&format!("<{name}>")).unwrap();
    rest.split_once('<').unwrap().0.to_owned()
}

#[tokio::test]
async fn header_encrypts_one_object_and_its_copies() {
    let bucket = Bucket::public().await;
    let plain = bucket.send("PUT", "/plain", "text").await;
    assert_eq!((plain.status.as_u16(), plain.header(SSE)), (200, ""));
    let written = bucket.encrypted("PUT", &format!("/a?{SSE}=AES256"), "text").await;
    assert_eq!(written.header("etag"), plain.header("etag"));
    for (key, query) in [
        ("/b", "docs/a".to_owned()),
        ("/c", "docs/a&x-amz-metadata-directive=REPLACE".to_owned()),
        ("/plain", format!("docs/plain&{SSE}=AES256")),
    ] {
        bucket.encrypted("PUT", &format!("{key}?x-amz-copy-source={query}"), "").await;
        assert_eq!(bucket.encrypted("HEAD", key, "").await.header("content-length"), "4");
        assert_eq!(bucket.encrypted("GET", key, "").await.body, "text");
    }
    for suffix in ["=aws%3Akms", "-customer-algorithm=AES256"] {
        assert_eq!(bucket.send("PUT", &format!("/d?{SSE}{suffix}"), "").await.status, 501);
    }
}

#[tokio::test]
async fn multipart_upload_is_encrypted_and_stays_so_when_copied_by_part() {
    let bucket = Bucket::public().await;
    let created = bucket.encrypted("POST", &format!("/a?uploads=&{SSE}=AES256"), "").await;
    let id = element(&created, "UploadId");
    let part = bucket.encrypted("PUT", &format!("/a?partNumber=1&uploadId={id}"), "text").await;
    let parts = format!(
        "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{}</ETag></Part></CompleteMultipartUpload>",
        part.header("etag")
    );
    for _attempt in 0..2 {
        bucket.encrypted("POST", &format!("/a?uploadId={id}"), &parts).await;
    }
    assert_eq!(bucket.encrypted("GET", "/a", "").await.body, "text");

    let id = element(&bucket.send("POST", "/b?uploads=", "").await, "UploadId");
    let copy = format!("/b?partNumber=1&uploadId={id}&x-amz-copy-source=docs/a");
    bucket.encrypted("PUT", &copy, "").await;
    assert_eq!(bucket.send("POST", &format!("/b?uploadId={id}"), &parts).await.status, 200);
    assert_eq!(bucket.encrypted("GET", "/b", "").await.body, "text");
}

#[tokio::test]
async fn requested_bucket_encryption_outlasts_its_deletion_and_public_access() {
    let (bucket, target) = (Bucket::new().await, "?encryption=");
    bucket.encrypted("PUT", "/default", "text").await;
    bucket.set_access("public").await;
    assert_eq!(bucket.send("GET", target, "").await.status, 404);
    bucket.set_access("private").await;
    let configuration = "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>\
        <SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>";
    assert_eq!(bucket.send("PUT", target, configuration).await.status, 200);
    assert_eq!(bucket.send("DELETE", target, "").await.status, 204);
    bucket.set_access("public").await;
    assert_eq!(element(&bucket.send("GET", target, "").await, "SSEAlgorithm"), "AES256");
    bucket.encrypted("PUT", "/a", "text").await;
    for method in ["PUT", "HEAD", "GET"] {
        bucket.encrypted(method, "/empty", "").await;
    }
}
