//! API clients whose key is bound to one owner.

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use wcdn_dev::process_cluster::ControlPlaneProcess;
use wcdn_tests::{client::Client, operator::Operator, sites::Deployer, uploader::Uploader};

pub(super) struct Tenant {
    /// The name of the owner, and of its vault.
    pub(super) name: &'static str,
    pub(super) rest: Uploader,
    pub(super) deployer: Deployer,
}

impl Tenant {
    /// Creates a key and a vault for a new owner.
    pub(super) async fn create(
        control_plane: &ControlPlaneProcess,
        name: &'static str,
    ) -> anyhow::Result<Self> {
        let tenant = Self::with_new_key(control_plane, name, name).await?;
        tenant.rest.has_vault(json!({ "name": name, "batch": false, "compress": true })).await;
        Ok(tenant)
    }

    /// Creates a key for the owner `name`.
    pub(super) async fn with_new_key(
        control_plane: &ControlPlaneProcess,
        name: &'static str,
        key_name: &str,
    ) -> anyhow::Result<Self> {
        let connect = |key: &str| {
            let api = format!("http://{}/api/v1", control_plane.http);
            let rest = Uploader { client: Client::default(), api, key: key.to_owned() };
            let deployer = Deployer { operator: Operator::new(control_plane.grpc, key) };
            Self { name, rest, deployer }
        };
        let operator = connect(&control_plane.key);
        operator.rest.has_tenant(name).await;
        let key =
            json!({ "name": key_name, "scopes": ["files:read", "files:write"], "owners": [name] });
        let created = operator.send(Method::POST, "/keys", Some(key)).await?;
        Ok(connect(created["key"].as_str().context("the response has no key")?))
    }

    /// Sends a REST request, which must succeed.
    pub(super) async fn send(
        &self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> anyhow::Result<Value> {
        let body = body.map(|body| body.to_string()).unwrap_or_default();
        let reply = self.rest.ask(method, path, "application/json", body).await;
        ensure!(reply.status.is_success(), "{path}: {reply:?}");
        Ok(reply.json())
    }

    /// Returns the items on the first page of a list.
    pub(super) async fn list(&self, path: &str) -> anyhow::Result<Vec<Value>> {
        let mut page = self.send(Method::GET, path, None).await?;
        page["items"].as_array_mut().map(std::mem::take).context("the response has no items")
    }

    /// Uploads a file, and returns its JSON document once it is certified.
    pub(super) async fn store(&self, name: &str, content: &Bytes) -> Value {
        let id = self.rest.upload_to(self.name, name, content).await;
        self.rest.sees(&id, "certified", 0).await
    }

    /// Adds a pending custom domain, and returns its JSON document.
    pub(super) async fn add_domain(&self, site: &str, host: &str) -> anyhow::Result<Value> {
        let path = format!("/sites/{site}/domains");
        self.send(Method::POST, &path, Some(json!({ "host": host }))).await
    }
}
