//! A control plane with a minimal Walrus publisher, and tenants that deploy sites to it.

use std::{path::PathBuf, time::Duration};

use axum::{Json, Router, routing::put};
use bytes::Bytes;
use serde_json::{Value, json};
use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use tokio::{
    net::TcpListener,
    time::{sleep, timeout},
};
use tokio_util::task::{AbortOnDropHandle, TaskTracker};
use wcdn_walrus::blob_id;

use crate::{
    files::upload,
    stage::{Answer, PATIENCE, Stage},
};

pub(crate) const RETAINED_DEPLOYS: u32 = 3;

/// The paths of a site, with their content.
pub(crate) type Files<'a> = &'a [(&'a str, &'a str)];

pub(crate) struct Hosting {
    pub(crate) stage: Stage,
    database: PathBuf,
    _publisher: AbortOnDropHandle<()>,
}

/// A tenant with one site, which has the tenant's name.
pub(crate) struct Tenant<'a> {
    stage: &'a Stage,
    pub(crate) key: String,
    pub(crate) site: String,
    pub(crate) vault: String,
}

async fn store_blob(content: Bytes) -> Json<Value> {
    let id = blob_id(crate::stage::encoding(), &[content]).unwrap().to_string();
    Json(json!({"alreadyCertified": {"blobId": id, "object": "0x1", "endEpoch": 35}}))
}

impl Hosting {
    pub(crate) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let publisher = format!("name = 'mock'\nurl = 'http://{}'", listener.local_addr().unwrap());
        let router = Router::new().route("/v1/blobs", put(store_blob));
        let serving =
            TaskTracker::new().spawn(async { axum::serve(listener, router).await.unwrap() });
        let mut database = PathBuf::new();
        let stage = Stage::with(|config| {
            config.publishers = vec![toml::from_str(&publisher).unwrap()];
            config.sites.domain = "sites.test".to_owned();
            config.sites.retained_deploys = RETAINED_DEPLOYS;
            config.outgoing.allow_private = true;
            config.limits.key_per_minute = 0;
            database.clone_from(&config.store.path);
        })
        .await;
        Self { stage, database, _publisher: AbortOnDropHandle::new(serving) }
    }

    pub(crate) async fn tenant(&self, name: &str) -> Tenant<'_> {
        let stage = &self.stage;
        stage.ensure_tenant(name).await;
        let settings = json!({"name": name, "scopes": ["*"], "owners": [name]});
        let key = text(&stage.ask("POST", "/keys").json(&settings).send().await.json()["key"]);
        let mut tenant =
            Tenant { stage, key, site: format!("/sites/{name}"), vault: String::new() };
        let created = tenant.post("/sites", json!({"name": name})).await;
        assert_eq!(created.status, 201, "{created:?}");
        tenant.vault = text(&created.json()["vaultId"]);
        // The mock publisher does not build quilts.
        let patch =
            stage.ask("PATCH", &format!("/vaults/{}", tenant.vault)).header("if-match", "*");
        assert_eq!(patch.json(&json!({"batch": false})).send().await.status, 200);
        tenant
    }

    /// Marks content as expired, as the expiry job does when a full node reports its end epoch.
    pub(crate) async fn expire(&self, content: &str) {
        let options = SqliteConnectOptions::new().filename(&self.database);
        let mut database = SqliteConnection::connect_with(&options).await.unwrap();
        let update = sqlx::query("UPDATE blobs SET state = 5 WHERE digest = $1")
            .bind(blake3::hash(content.as_bytes()).as_bytes().to_vec());
        assert_eq!(update.execute(&mut database).await.unwrap().rows_affected(), 1);
    }
}

impl Tenant<'_> {
    pub(crate) async fn send(&self, method: &str, path: &str) -> Answer {
        self.stage.ask(method, path).header("x-api-key", &self.key).send().await
    }

    pub(crate) async fn post(&self, path: &str, body: Value) -> Answer {
        self.stage.ask("POST", path).header("x-api-key", &self.key).json(&body).send().await
    }

    pub(crate) async fn get(&self, path: &str) -> Value {
        success(&self.send("GET", path).await)
    }

    /// Polls a path until `is_done` accepts the response.
    pub(crate) async fn wait_for(&self, path: &str, is_done: impl Fn(&Value) -> bool) -> Value {
        let mut last = Value::Null;
        let polling = async {
            while {
                last = self.get(path).await;
                !is_done(&last)
            } {
                sleep(Duration::from_millis(20)).await;
            }
        };
        let result = timeout(PATIENCE, polling).await;
        assert!(result.is_ok(), "{path} is still {last}");
        last
    }

    pub(crate) fn deploy_path(&self, deploy: &Value) -> String {
        format!("{}/deploys/{}", self.site, text(&deploy["id"]))
    }

    pub(crate) async fn create(&self, manifest: Value) -> Answer {
        self.post(&format!("{}/deploys", self.site), manifest).await
    }

    pub(crate) async fn upload(&self, missing: &Value, content: &str) {
        upload(self.stage, &self.key, &self.vault, &text(&missing["uploadName"]), content).await;
    }

    /// Uploads what a new deploy lacks, and waits until it is ready.
    pub(crate) async fn complete(&self, deploy: &Value, files: Files<'_>) {
        for missing in deploy["missing"].as_array().unwrap() {
            let (_, content) = files.iter().find(|(path, _)| missing["path"] == *path).unwrap();
            self.upload(missing, content).await;
        }
        self.wait_for(&self.deploy_path(deploy), |deploy| deploy["state"] == "ready").await;
    }

    /// Creates a deploy that is ready to be published.
    pub(crate) async fn prepare(&self, files: Files<'_>) -> Value {
        let deploy = success(&self.create(manifest(files)).await);
        self.complete(&deploy, files).await;
        deploy
    }

    pub(crate) async fn publish(&self, deploy: &Value) -> Answer {
        self.send("POST", &format!("{}/publish", self.deploy_path(deploy))).await
    }

    /// Makes a site with only this home page live.
    pub(crate) async fn deploy_page(&self, page: &str) -> Value {
        success(&self.publish(&self.prepare(&[("index.html", page)]).await).await)
    }

    /// Rolls back to a deploy, or to the default target if `deploy` is null.
    pub(crate) async fn roll_back(&self, deploy: &Value) -> Answer {
        self.post(&format!("{}/rollback", self.site), json!({"deploy": deploy["id"]})).await
    }

    pub(crate) async fn live_deploy(&self) -> Value {
        self.get(&self.site).await["liveDeploy"].take()
    }
}

pub(crate) fn manifest(files: Files<'_>) -> Value {
    let entry = |(path, content): &(&str, &str)| {
        let digest = blake3::hash(content.as_bytes()).to_string();
        json!({"path": path, "digest": digest, "size": content.len()})
    };
    json!({"files": files.iter().map(entry).collect::<Vec<_>>()})
}

pub(crate) fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

#[track_caller]
pub(crate) fn success(response: &Answer) -> Value {
    assert!(response.status.is_success(), "{response:?}");
    response.json()
}
