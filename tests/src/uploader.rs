//! Uploads through the REST API of a [`Fleet`]. Every function panics on an unexpected response.

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_dev::Topology;
use wcdn_proto::Span;

use crate::{
    Fleet,
    client::{Client, Reply},
    eventually,
};

/// A REST client with an API key.
#[derive(Debug)]
pub struct Uploader {
    /// The HTTP client.
    pub client: Client,
    /// `http://…/api/v1`.
    pub api: String,
    /// The API key.
    pub key: String,
}

/// Enables the control plane, with quick retries of failed publishing.
pub fn quick_retries(topology: &mut Topology) {
    topology.control_plane = true;
    topology.control.storing.retry_after = Span::millis(50);
}

/// Completes the settings of a vault whose test depends on neither encryption, batching nor renewal.
///
/// Unless `settings` says otherwise, the vault is public, stores each file as a blob of its own, lets it expire, and serves old
/// versions and originals. A vault that requests server-side encryption is private.
pub fn plain_vault(settings: &Value) -> Value {
    let access = if settings["serverSideEncryption"] == true { "private" } else { "public" };
    let mut vault = json!({
        "access": access, "batch": false, "renew": false,
        "hideOldVersions": false, "strictImages": false,
    });
    for (name, value) in settings.as_object().expect("settings are an object") {
        vault[name] = value.clone();
    }
    vault
}

impl Uploader {
    /// Creates a client of the fleet's running control plane.
    pub fn of(fleet: &Fleet) -> Self {
        let control_plane = fleet.cluster.control_plane().expect("the fleet has a control plane");
        let api = format!("http://{}/api/v1", control_plane.http);
        Self { client: Client::default(), api, key: control_plane.key.clone() }
    }

    /// Sends a request to a path of the API.
    pub async fn ask(
        &self,
        method: Method,
        path: &str,
        media: &str,
        body: impl Into<Bytes>,
    ) -> Reply {
        let url = format!("{}{path}", self.api);
        let asking = self.client.request(method, &url).header("x-api-key", &self.key);
        asking.header("content-type", media).header("if-match", "*").body(body).send().await
    }

    /// Creates a tenant, unless it exists.
    pub async fn has_tenant(&self, name: &str) {
        let tenant = json!({"name": name}).to_string();
        let made = self.ask(Method::POST, "/tenants", "application/json", tenant).await;
        assert!(matches!(made.status, StatusCode::CREATED | StatusCode::CONFLICT), "{made:?}");
    }

    /// Creates a [`plain_vault`] with these settings.
    pub async fn has_vault(&self, settings: Value) {
        self.create_vault(plain_vault(&settings)).await;
    }

    /// Creates a vault with these settings, and the product's defaults for the others. Also creates the tenant that it names.
    pub async fn create_vault(&self, vault: Value) {
        if let Some(owner) = vault["owner"].as_str() {
            self.has_tenant(owner).await;
        }
        let made = self.ask(Method::POST, "/vaults", "application/json", vault.to_string()).await;
        assert_eq!(made.status, StatusCode::CREATED, "{made:?}");
    }

    /// Changes a vault's access mode. Files that are already on Walrus stay plain, so edges need no key for them.
    pub async fn set_access(&self, vault: &str, access: &str) {
        let path = format!("/vaults/{vault}");
        let change = json!({"access": access}).to_string();
        let changed = self.ask(Method::PATCH, &path, "application/json", change).await;
        assert_eq!(changed.status, StatusCode::OK, "{changed:?}");
    }

    /// Uploads a file into the vault "photos", and returns its ID.
    pub async fn upload(&self, name: &str, content: &Bytes) -> String {
        self.upload_to("photos", name, content).await
    }

    /// Uploads a file into a vault, and returns its ID.
    pub async fn upload_to(&self, vault: &str, name: &str, content: &Bytes) -> String {
        let sent = self.send_file(vault, name, content).await;
        assert_eq!(sent.status, StatusCode::CREATED, "{sent:?}");
        sent.json()["files"][0]["id"].as_str().expect("a file has an ID").to_owned()
    }

    /// Sends a file as a multipart form, and returns the response. A rule file may have unsupported rules.
    pub async fn send_file(&self, vault: &str, name: &str, content: &[u8]) -> Reply {
        let mut form = Vec::new();
        let mut parts = vec![("name=\"vault\"".to_owned(), vault.as_bytes())];
        if ["_redirects", "_headers"].contains(&name) {
            parts.push(("name=\"accept\"".to_owned(), "unsupported-rule".as_bytes()));
        }
        parts.push((format!("name=\"file\"; filename=\"{name}\""), content));
        for (head, content) in parts {
            let head = format!("--edge\r\ncontent-disposition: form-data; {head}\r\n\r\n");
            form.extend_from_slice(head.as_bytes());
            form.extend_from_slice(content);
            form.extend_from_slice(b"\r\n");
        }
        form.extend_from_slice(b"--edge--\r\n");
        self.ask(Method::POST, "/files", "multipart/form-data; boundary=edge", form).await
    }

    /// Returns the JSON document of a file.
    pub async fn file(&self, id: &str) -> Value {
        let reply = self.ask(Method::GET, &format!("/files/{id}"), "text/plain", "").await;
        assert_eq!(reply.status, StatusCode::OK, "{reply:?}");
        reply.json()
    }

    /// Waits until a file has this status and at least `regions` regions serve it. Returns the file.
    pub async fn sees(&self, id: &str, status: &str, regions: usize) -> Value {
        eventually(&format!("the file is {status}"), async || {
            let file = self.file(id).await;
            file["status"] == status && file["served"].as_array().expect("a list").len() >= regions
        })
        .await;
        self.file(id).await
    }

    /// Waits until a file's `problem` contains `why`.
    pub async fn is_told(&self, id: &str, why: &str) {
        eventually(&format!("it is told: {why}"), async || {
            self.file(id).await["problem"].as_str().is_some_and(|problem| problem.contains(why))
        })
        .await;
    }
}

/// Starts a fleet with a control plane, and waits until its three edges are registered.
pub async fn fleet(change: impl FnOnce(&mut Topology)) -> (Fleet, Uploader) {
    let fleet = Fleet::with(|topology| {
        quick_retries(topology);
        change(topology);
    })
    .await;
    let uploader = Uploader::of(&fleet);
    (fleet, uploader)
}

/// Injects faults into a simulated publisher.
pub async fn fault(publisher: &str, faults: Value) {
    let url = format!("{publisher}/_faults");
    let reply = Client::default().request(Method::PUT, &url).body(faults.to_string()).send().await;
    assert!(reply.status.is_success(), "{reply:?}");
}
