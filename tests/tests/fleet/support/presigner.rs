//! Presigned S3 URLs.

use aws_lc_rs::{digest, hmac};
use http::Method;
use jiff::Timestamp;
use wcdn_tests::uploader::Uploader;

/// The S3 credentials of one API key.
pub(crate) struct Presigner {
    host: String,
    id: String,
    secret: String,
}

impl Presigner {
    /// Requests the credentials of the client's own key, for the S3 API at `host`.
    pub(crate) async fn of(rest: &Uploader, host: &str) -> Self {
        let get = async |path: &str| {
            let reply = rest.ask(Method::GET, path, "application/json", "").await;
            assert!(reply.status.is_success(), "{path}: {reply:?}");
            reply.json()
        };
        let id = get("/me").await["key"]["id"].as_str().unwrap().to_owned();
        let credentials = get(&format!("/keys/{id}/s3-credentials")).await;
        let secret = credentials["secretAccessKey"].as_str().unwrap().to_owned();
        Self { host: host.to_owned(), id, secret }
    }

    /// Returns a URL that is valid for an hour from `now`. The target's path and query must be in canonical form.
    pub(crate) fn url(
        &self,
        method: &Method,
        target: &str,
        header: Option<(&str, &str)>,
        now: Timestamp,
    ) -> String {
        let Self { host, id, secret } = self;
        let mut headers = vec![("host", host.as_str())];
        headers.extend(header);
        headers.sort_unstable();
        let names = headers.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(";");
        let lines: String =
            headers.iter().map(|(name, value)| format!("{name}:{value}\n")).collect();
        let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
        let scope = now.strftime("%Y%m%d/auto/s3/aws4_request").to_string();
        let (path, rest) = target.split_at(target.find('?').unwrap_or(target.len()));
        let query = format!(
            "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential={id}/{scope}&X-Amz-Date={time}\
             &X-Amz-Expires=3600&X-Amz-SignedHeaders={names}{rest}"
        );
        let query = query.replace('/', "%2F").replace(';', "%3B").replace('?', "&");
        let canonical = format!("{method}\n{path}\n{query}\n{lines}\n{names}\nUNSIGNED-PAYLOAD");
        let digest = hex(digest::digest(&digest::SHA256, canonical.as_bytes()).as_ref());
        let message = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{digest}");
        let mut signature = format!("AWS4{secret}").into_bytes();
        for part in scope.split('/').chain([message.as_str()]) {
            let key = hmac::Key::new(hmac::HMAC_SHA256, &signature);
            signature = hmac::sign(&key, part.as_bytes()).as_ref().to_vec();
        }
        format!("http://{host}{path}?{query}&X-Amz-Signature={}", hex(&signature))
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
