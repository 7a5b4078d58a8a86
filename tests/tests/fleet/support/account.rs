//! One API key's clients: the CLI, REST and S3.

use std::net::SocketAddr;

use bytes::Bytes;
use http::Method;
use serde_json::Value;
use wcdn_tests::{
    Fleet,
    client::{Client, Reply},
    operator::Operator,
    sites::Deployer,
    uploader::Uploader,
};

use super::presigner::Presigner;
use crate::cli::transfers::User;

pub(crate) struct Account {
    pub(crate) cli: User,
    pub(crate) rest: Uploader,
    pub(crate) sites: Deployer,
    s3_host: String,
}

impl Account {
    pub(crate) fn new(fleet: &Fleet, key: &str) -> Self {
        let control_plane = fleet.cluster.control_plane().unwrap();
        Self::at(control_plane.grpc, control_plane.http, control_plane.s3_addr().unwrap(), key)
    }

    pub(crate) fn at(grpc: SocketAddr, http: SocketAddr, s3: SocketAddr, key: &str) -> Self {
        let api = format!("http://{http}/api/v1");
        Self {
            cli: User::at(grpc, key),
            rest: Uploader { client: Client::default(), api, key: key.to_owned() },
            sites: Deployer { operator: Operator::new(grpc, key) },
            s3_host: s3.to_string(),
        }
    }

    /// Runs a command that must succeed, and returns everything that it printed.
    pub(crate) async fn run(&self, line: &str) -> String {
        let (stdout, stderr) = self.cli.succeed(line).await;
        stdout + &stderr
    }

    pub(crate) async fn run_json(&self, line: &str) -> Value {
        serde_json::from_str(&self.cli.succeed(&format!("{line} --json")).await.0).unwrap()
    }

    pub(crate) async fn assert_fails(&self, line: &str, message: &str) {
        let output = self.cli.run(line).await;
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && stderr.contains(message), "{line}: {output:?}");
    }

    pub(crate) async fn send(&self, method: Method, path: &str, body: Value) -> Reply {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.rest.ask(method, path, "application/json", body).await
    }

    pub(crate) async fn post(&self, path: &str, body: Value) -> Value {
        success(self.send(Method::POST, path, body).await).json()
    }

    pub(crate) async fn get(&self, path: &str) -> Value {
        success(self.send(Method::GET, path, Value::Null).await).json()
    }

    /// Uploads a file, and returns it once edges serve it.
    pub(crate) async fn store(&self, vault: &str, name: &str, content: &str) -> Value {
        let id = self.rest.upload_to(vault, name, &Bytes::from(content.to_owned())).await;
        self.rest.sees(&id, "certified", 1).await
    }

    /// Creates a site with these files, and returns the deploy's ID.
    pub(crate) async fn host(&self, site: &str, files: &[(&str, &str)]) -> String {
        self.sites.create_site(site).await;
        self.sites.deploy(site, files).await.id
    }

    pub(crate) async fn s3(&self, method: Method, target: &str, body: impl Into<Bytes>) -> Reply {
        self.s3_with(method, target, None, body).await
    }

    /// Sends an S3 request with a signed `x-amz-` header.
    pub(crate) async fn s3_with(
        &self,
        method: Method,
        target: &str,
        header: Option<(&str, &str)>,
        body: impl Into<Bytes>,
    ) -> Reply {
        let url = self.presign_with(&method, target, header).await;
        let (request, body): (_, Bytes) = (self.rest.client.request(method, &url), body.into());
        let request = header.iter().fold(request, |it, (name, value)| it.header(name, value));
        request.header("content-length", &body.len().to_string()).body(body).send().await
    }

    /// Returns a presigned S3 URL. The target's path and query must be in canonical form.
    pub(crate) async fn presign(&self, method: &Method, target: &str) -> String {
        self.presign_with(method, target, None).await
    }

    async fn presign_with(
        &self,
        method: &Method,
        target: &str,
        header: Option<(&str, &str)>,
    ) -> String {
        let presigner = Presigner::of(&self.rest, &self.s3_host).await;
        presigner.url(method, target, header, jiff::Timestamp::now())
    }
}

#[track_caller]
pub(crate) fn success(reply: Reply) -> Reply {
    assert!(reply.status.is_success(), "{reply:?}");
    reply
}

#[track_caller]
pub(crate) fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// Returns the text of an element in an S3 response, which is empty if there is none.
pub(crate) fn xml_text<'a>(reply: &'a Reply, element: &str) -> &'a str {
    let found = str::from_utf8(&reply.body).unwrap().split_once(&format!("<{element}>"));
    found.and_then(|(_, rest)| rest.split('<').next()).unwrap_or_default()
}
