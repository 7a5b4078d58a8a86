//! A minimal S3 client that costs little CPU: Signature Version 4 with unsigned payloads, for one bucket.

use anyhow::{Context as _, ensure};
use aws_lc_rs::{digest, hmac};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use http::Method;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
pub(crate) use wcdn_tests::garage::BUCKET;
use wcdn_tests::{
    client::{Client, Reply},
    garage::REGION,
};

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const SIGNED_HEADERS: &str = "host;x-amz-content-sha256;x-amz-date";
const PAYLOAD_HASH: &str = "UNSIGNED-PAYLOAD";

pub(crate) struct S3Client {
    http: Client,
    host: String,
    access_key_id: String,
    secret: String,
}

impl S3Client {
    pub(super) fn new(port: u16, access_key_id: &str, secret: &str) -> Self {
        Self {
            http: Client::default(),
            host: format!("127.0.0.1:{port}"),
            access_key_id: access_key_id.to_owned(),
            secret: format!("AWS4{secret}"),
        }
    }

    /// Sends a request, and fails unless it succeeds. `key` must need no escaping, and `query` must be sorted.
    pub(crate) async fn send(
        &self,
        method: Method,
        key: &str,
        query: &[(&str, &str)],
        body: Bytes,
    ) -> anyhow::Result<Reply> {
        let encode = |(name, value): &(&str, &str)| {
            format!("{name}={}", utf8_percent_encode(value, RESERVED))
        };
        let query = query.iter().map(encode).collect::<Vec<_>>().join("&");
        let (host, path) = (&self.host, format!("/{BUCKET}/{key}"));
        let time = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ").to_string();
        let canonical = format!(
            "{method}\n{path}\n{query}\nhost:{host}\nx-amz-content-sha256:{PAYLOAD_HASH}\n\
             x-amz-date:{time}\n\n{SIGNED_HEADERS}\n{PAYLOAD_HASH}"
        );
        let url = format!("http://{host}{path}?{query}");
        let request = self
            .http
            .request(method, url.trim_end_matches('?'))
            .header("authorization", &self.authorization(&time, &canonical))
            .header("content-length", &body.len().to_string())
            .header("x-amz-content-sha256", PAYLOAD_HASH)
            .header("x-amz-date", &time);
        let reply = request.body(body).send().await;
        ensure!(
            reply.status.is_success() && reply.complete,
            "{url} returned {}: {}",
            reply.status,
            String::from_utf8_lossy(&reply.body)
        );
        Ok(reply)
    }

    fn authorization(&self, time: &str, canonical_request: &str) -> String {
        let scope = format!("{}/{REGION}/s3/aws4_request", time.split_at(8).0);
        let hash = digest::digest(&digest::SHA256, canonical_request.as_bytes());
        let text = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{}", HEXLOWER.encode(hash.as_ref()));
        let sign = |key: Vec<u8>, data: &str| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), data.as_bytes()).as_ref().to_vec()
        };
        let signature = scope.split('/').chain([&*text]).fold(self.secret.clone().into(), sign);
        format!(
            "AWS4-HMAC-SHA256 Credential={}/{scope},SignedHeaders={SIGNED_HEADERS},Signature={}",
            self.access_key_id,
            HEXLOWER.encode(&signature)
        )
    }
}

/// Returns the text of the first element with this name.
pub(super) fn element<'a>(xml: &'a [u8], name: &str) -> anyhow::Result<&'a str> {
    let xml = str::from_utf8(xml)?;
    let text = xml.split_once(&format!("<{name}>")).and_then(|(_, rest)| rest.split_once('<'));
    text.map(|(text, _)| text).with_context(|| format!("the response has no {name}: {xml:.500}"))
}
