//! The fleet under test, its held publisher, and the content that has reached Walrus.
//!
//! The control plane has one publishing slot. Between calls of [`Network::publish_pending`], a filler upload occupies it,
//! so that every other upload is either on Walrus or unsent, and never in flight.

use std::collections::HashSet;

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use wcdn_proto::Span;
use wcdn_tests::{
    Fleet,
    client::Reply,
    eventually,
    sites::{self, Deployer},
    uploader::{self, Uploader},
};

use crate::{names::changed, support::walrus_contents::WalrusContents};

pub(super) struct Network {
    pub(super) fleet: Fleet,
    pub(super) api: Uploader,
    pub(super) deployer: Deployer,
    walrus: WalrusContents,
    /// Contents that must never reach Walrus in plain text.
    secrets: HashSet<String>,
    fillers: usize,
}

impl Network {
    pub(super) async fn start(edges: usize) -> Self {
        let (fleet, deployer) = sites::fleet(|topology| {
            topology.regions = edges;
            topology.control.storing.at_once = 1;
            topology.control.storing.timeout = Span::secs(3_600);
        })
        .await;
        let api = Uploader::of(&fleet);
        api.has_vault(json!({"name": "fillers"})).await;
        let mut network = Self {
            fleet,
            api,
            deployer,
            walrus: WalrusContents::default(),
            secrets: HashSet::new(),
            fillers: 0,
        };
        network.hold_publisher().await;
        network
    }

    /// Makes a change through the REST API, and waits for its receipt.
    pub(super) async fn change(&self, method: Method, path: &str, body: &Value) {
        println!("{method} {path} {body}");
        changed(&self.fleet, &self.api, (method, path), body).await;
    }

    /// Asserts that a POST request is rejected because it would end a protection.
    pub(super) async fn assert_rejected(&self, path: &str, body: &Value) {
        println!("POST {path} {body}, which must fail");
        let reply = self.api.ask(Method::POST, path, "application/json", body.to_string()).await;
        assert_eq!(reply.status, 409, "{reply:?}");
        assert_eq!(reply.json()["error"]["code"], "DEPLOY_PROTECTED");
        // If the request changed anything, the next check must see it.
        self.deployer.operator.barrier().await;
    }

    /// Records that `content` is in a vault with encryption. Content that was sent earlier stays readable.
    pub(super) fn require_encryption(&mut self, content: &str) {
        if !self.is_on_walrus(content) {
            self.secrets.insert(content.to_owned());
        }
    }

    /// Records that the user chose to store `content` without encryption.
    pub(super) fn allow_plain_text(&mut self, content: &str) {
        self.secrets.remove(content);
    }

    /// Lets the publisher store everything that is pending, checks what it received, and holds it again.
    pub(super) async fn publish_pending(&mut self) {
        println!("release the publisher");
        let in_flight = self.walrus.count_new_blobs(&self.fleet).await;
        assert_eq!(in_flight, 1, "only the filler reaches a held publisher");
        uploader::fault(&self.fleet.publisher(), json!({})).await;
        // This upload queues behind those of trashed files, which the list omits.
        let filler = self.upload_filler().await;
        eventually("every file is certified", async || {
            let page =
                self.api.ask(Method::GET, "/files?limit=1000", "text/plain", "").await.json();
            assert!(page["next"].is_null(), "too many files; run fewer seeds at a time");
            page["items"].as_array().unwrap().iter().all(|file| file["status"] == "certified")
        })
        .await;
        self.walrus.scan(&self.fleet).await;
        assert!(self.is_on_walrus(&filler), "the scan finds plain text");
        let leaked: Vec<_> = self.secrets.iter().filter(|it| self.is_on_walrus(it)).collect();
        assert!(leaked.is_empty(), "on Walrus in plain text: {leaked:?}");
        self.hold_publisher().await;
    }

    async fn hold_publisher(&mut self) {
        uploader::fault(&self.fleet.publisher(), json!({"hold_at": 1})).await;
        self.upload_filler().await;
        eventually("the filler is at the publisher", async || {
            self.walrus.count_new_blobs(&self.fleet).await > 0
        })
        .await;
    }

    /// Uploads a file outside the model, and returns its content.
    async fn upload_filler(&mut self) -> String {
        self.fillers += 1;
        let name = format!("filler-{}.txt", self.fillers);
        self.api.upload_to("fillers", &name, &Bytes::from(name.clone())).await;
        name
    }

    fn is_on_walrus(&self, content: &str) -> bool {
        self.walrus.contains(content.as_bytes())
    }
}

/// The content of a successful response, or the status of any other.
pub(super) type Outcome = Result<String, u16>;

pub(super) fn outcome(reply: &Reply) -> Outcome {
    match reply.status.as_u16() {
        200 => Ok(String::from_utf8_lossy(&reply.body).into_owned()),
        status => Err(status),
    }
}
