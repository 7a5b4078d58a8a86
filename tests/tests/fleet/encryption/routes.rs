//! Clients for tus, S3 multipart uploads and S3 copies, and requests that stall before their last byte.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use http::{Method, Uri};
use tokio::{io::AsyncWriteExt as _, net::TcpStream};
use wcdn_tests::client::{Asking, Reply};

use super::VAULT;
use crate::support::account::{Account, success, xml_text};

const TUS_BODY: &str = "application/offset+octet-stream";

/// A tus upload.
pub(super) struct Tus(String);

impl Tus {
    /// Starts an upload to the encrypted vault.
    pub(super) async fn create(account: &Account, name: &str, size: usize) -> Self {
        Self::create_in(account, VAULT, name, size).await
    }

    pub(super) async fn create_in(account: &Account, vault: &str, name: &str, size: usize) -> Self {
        let request =
            tus(account, Method::POST, "").header("upload-metadata", &metadata(vault, name));
        Self::send(request.header("upload-length", &size.to_string())).await
    }

    /// Uploads a part for concatenation. Like most clients, it does not name the vault.
    pub(super) async fn partial(account: &Account, part: Bytes) -> Self {
        let request = tus(account, Method::POST, "").header("upload-concat", "partial");
        let upload = Self::send(request.header("upload-length", &part.len().to_string())).await;
        success(upload.patch(account, 0, part).send().await);
        upload
    }

    pub(super) async fn concatenate(account: &Account, name: &str, parts: [Self; 2]) {
        let urls = parts.map(|part| format!("/api/v1/uploads{}", part.0)).join(" ");
        let request =
            tus(account, Method::POST, "").header("upload-metadata", &metadata(VAULT, name));
        Self::send(request.header("upload-concat", &format!("final;{urls}"))).await;
    }

    pub(super) fn patch<'a>(&self, account: &'a Account, offset: usize, body: Bytes) -> Asking<'a> {
        let request = tus(account, Method::PATCH, &self.0).header("content-type", TUS_BODY);
        request.header("upload-offset", &offset.to_string()).body(body)
    }

    /// Starts a PATCH that stalls. It has a checksum, so the control plane cannot keep any of its bytes.
    pub(super) async fn stall(&self, account: &Account, offset: usize, body: &[u8]) -> TcpStream {
        let headers = format!(
            "x-api-key: {}\r\ntus-resumable: 1.0.0\r\ncontent-type: {TUS_BODY}\r\n\
             upload-offset: {offset}\r\nupload-checksum: {}\r\n",
            account.rest.key,
            wrong_checksum()
        );
        stall("PATCH", &format!("{}/uploads{}", account.rest.api, self.0), &headers, body).await
    }

    async fn send(request: Asking<'_>) -> Self {
        let reply = success(request.send().await);
        Self(reply.header("location").split_once("/uploads").unwrap().1.to_owned())
    }
}

pub(super) fn wrong_checksum() -> String {
    format!("sha1 {}", BASE64_STANDARD.encode([0_u8; 20]))
}

/// An S3 multipart upload of two parts.
pub(super) struct Multipart {
    file: &'static str,
    id: String,
    etags: [String; 2],
}

impl Multipart {
    pub(super) async fn create(
        account: &Account,
        file: &'static str,
        header: Option<(&str, &str)>,
    ) -> Self {
        let reply = account.s3_with(Method::POST, &format!("/{file}?uploads="), header, "").await;
        Self {
            file,
            id: xml_text(&success(reply), "UploadId").to_owned(),
            etags: Default::default(),
        }
    }

    pub(super) async fn add(&mut self, account: &Account, number: usize, part: Bytes) {
        let target = format!("/{}?partNumber={number}&uploadId={}", self.file, self.id);
        let reply = success(account.s3(Method::PUT, &target, part).await);
        reply.header("etag").clone_into(&mut self.etags[number - 1]);
    }

    pub(super) async fn complete(self, account: &Account) {
        let parts = (1..).zip(&self.etags).filter(|(_, etag)| !etag.is_empty());
        let parts: String = parts
            .map(|(n, etag)| {
                format!("<Part><PartNumber>{n}</PartNumber><ETag>{etag}</ETag></Part>")
            })
            .collect();
        let body = format!("<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>");
        let target = format!("/{}?uploadId={}", self.file, self.id);
        assert_completed(account.s3(Method::POST, &target, body).await);
    }
}

/// Copies one `VAULT/NAME` to another.
pub(super) async fn copy(account: &Account, from: &str, to: &str) {
    let source = Some(("x-amz-copy-source", from));
    assert_completed(account.s3_with(Method::PUT, &format!("/{to}"), source, "").await);
}

/// Sends a request without its last byte, and returns the open connection.
pub(super) async fn stall(method: &str, url: &str, headers: &str, body: &[u8]) -> TcpStream {
    let uri: Uri = url.parse().unwrap();
    let (host, target) = (uri.authority().unwrap(), uri.path_and_query().unwrap());
    let length = body.len();
    let head = format!(
        "{method} {target} HTTP/1.1\r\nhost: {host}\r\ncontent-length: {length}\r\n{headers}\r\n"
    );
    let mut stream = TcpStream::connect(host.as_str()).await.unwrap();
    stream.write_all(&[head.as_bytes(), &body[..length - 1]].concat()).await.unwrap();
    stream
}

/// Checks the body too, because S3 can report an error with status 200.
#[track_caller]
fn assert_completed(reply: Reply) {
    assert!(!xml_text(&reply, "ETag").is_empty(), "{reply:?}");
    success(reply);
}

fn tus<'a>(account: &'a Account, method: Method, path: &str) -> Asking<'a> {
    let rest = &account.rest;
    let request = rest.client.request(method, &format!("{}/uploads{path}", rest.api));
    request.header("x-api-key", &rest.key).header("tus-resumable", "1.0.0")
}

fn metadata(vault: &str, name: &str) -> String {
    format!("vault {},filename {}", BASE64_STANDARD.encode(vault), BASE64_STANDARD.encode(name))
}
