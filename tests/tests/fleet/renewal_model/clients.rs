//! Requests to the S3 API and to the edge.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use http::Method;
use jiff::Timestamp;
use wcdn_tests::{client::Reply, sites};

use super::{deployment::Deployment, expected::PASSWORD, vaults::BUCKET};
use crate::support::{account::success, presigner::Presigner};

/// An S3 client of [`BUCKET`], whose clock is that of the control plane.
pub(super) struct Bucket<'a> {
    deployment: &'a Deployment,
    presigner: Presigner,
}

impl<'a> Bucket<'a> {
    pub(super) async fn open(deployment: &'a Deployment) -> Self {
        let presigner = Presigner::of(&deployment.api, &deployment.s3_host).await;
        Self { deployment, presigner }
    }

    pub(super) async fn send(&self, method: Method, key: &str, body: Bytes) -> Reply {
        let now = Timestamp::from_millisecond(self.deployment.now_ms().cast_signed()).unwrap();
        let url = self.presigner.url(&method, &format!("/{}/{key}", BUCKET.name), None, now);
        let request = self.deployment.api.client.request(method, &url);
        request.header("content-length", &body.len().to_string()).body(body).send().await
    }

    pub(super) async fn keys(&self) -> Vec<String> {
        let reply = success(self.send(Method::GET, "?list-type=2", Bytes::new()).await);
        let elements = str::from_utf8(&reply.body).unwrap().split("<Key>").skip(1);
        elements.map(|rest| rest.split_once('<').unwrap().0.to_owned()).collect()
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Login {
    Anonymous,
    Password,
}

/// Requests a path of a site, or of one of its deploys, from the edge.
pub(super) async fn visit(
    deployment: &Deployment,
    (site, deploy): (&str, Option<&str>),
    path: &str,
    login: Login,
) -> Reply {
    let host = match deploy {
        Some(id) => format!("{id}--{site}.localhost"),
        None => format!("{site}.localhost"),
    };
    let path = format!("/{}", path.trim_end_matches("index.html"));
    let mut request = sites::request(&deployment.servers.fleet, 0, &host, &path);
    if login == Login::Password {
        let credentials = STANDARD.encode(format!(":{PASSWORD}"));
        request = request.header("authorization", &format!("Basic {credentials}"));
    }
    request.send().await
}

/// Requests `VAULT/NAME` from the edge without a signature.
pub(super) async fn get_by_name(deployment: &Deployment, path: &str) -> Reply {
    deployment.servers.fleet.get(&format!("/cdn/n/{path}")).await
}
