//! A network of one edge, with an operator and a DNS server.

use http::Uri;
use serde_json::{Value, json};
use tempfile::TempDir;
use wcdn_dev::Topology;
use wcdn_tests::{
    Fleet, client::Reply, database::migrated_postgres, dns::NameServer, sites, uploader,
};

use super::account::{Account, text};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Database {
    Sqlite,
    Postgres,
}

pub(crate) struct Network {
    pub(crate) fleet: Fleet,
    pub(crate) operator: Account,
    pub(crate) dns: NameServer,
    _data: TempDir,
}

impl Network {
    pub(crate) async fn start(database: Database, change: impl FnOnce(&mut Topology)) -> Self {
        let dns = NameServer::start().await;
        let data = tempfile::tempdir().unwrap();
        let url = match database {
            Database::Sqlite => None,
            Database::Postgres => Some(migrated_postgres().await),
        };
        let fleet = Box::pin(Fleet::single(|topology| {
            uploader::quick_retries(topology);
            sites::configure(topology);
            topology.data = Some(data.path().to_owned());
            topology.control.store.url = url.map(|url| url.parse().unwrap());
            topology.control.sites.dns_servers = vec![dns.address()];
            topology.control.uploads.match_blocked_blobs = true;
            change(topology);
        }))
        .await;
        let operator = Account::new(&fleet, &fleet.cluster.control_plane().unwrap().key);
        Self { fleet, operator, dns, _data: data }
    }

    /// Creates an owner with a key and a vault that have its name.
    pub(crate) async fn tenant(&self, name: &str) -> Account {
        self.operator.rest.has_tenant(name).await;
        let tenant = self.key(json!({"name": name, "scopes": ["*"], "owners": [name]})).await;
        tenant.rest.has_vault(json!({"name": name})).await;
        tenant
    }

    pub(crate) async fn key(&self, settings: Value) -> Account {
        Account::new(&self.fleet, &text(&self.operator.post("/keys", settings).await["key"]))
    }

    /// Adds a custom domain to a site, and verifies it.
    pub(crate) async fn add_domain(&self, site: &str, host: &str) {
        self.verify_domain(&format!("/sites/{site}/domains"), host).await;
    }

    /// Adds a custom domain to a vault, and verifies it.
    pub(crate) async fn add_vault_domain(&self, vault: &str, host: &str) {
        self.verify_domain(&format!("/vaults/{vault}/domains"), host).await;
    }

    async fn verify_domain(&self, path: &str, host: &str) {
        let claim = self.operator.post(path, json!({"host": host})).await;
        self.dns.name(host, &["127.0.0.1"]);
        self.dns.txt(&format!("_wcdn.{host}"), &[&text(&claim["records"][0]["expected"])]);
        self.operator.post(&format!("{path}/{host}/check"), Value::Null).await;
    }

    /// Returns the number of blobs that the publisher has bought, and their cost in FROST.
    pub(crate) async fn purchases(&self) -> (usize, u64) {
        let stats =
            self.fleet.client.get(&format!("{}/_stats", self.fleet.publisher())).await.json();
        (stats["purchases"].as_object().unwrap().len(), stats["paid_frost"].as_u64().unwrap())
    }

    pub(crate) async fn set_publisher_down(&self, is_down: bool) {
        uploader::fault(
            &self.fleet.publisher(),
            if is_down { json!({"status": 503}) } else { json!({}) },
        )
        .await;
    }

    /// Returns the unsigned URL of a path on the S3 port.
    pub(crate) fn s3_url(&self, path: &str) -> String {
        format!("http://{}{path}", self.fleet.cluster.control_plane().unwrap().s3_addr().unwrap())
    }

    /// Requests a URL as a viewer. Every URL without a port goes to the edge.
    pub(crate) async fn visit(&self, url: &str) -> Reply {
        let uri: Uri = url.parse().unwrap();
        match uri.port() {
            Some(_) => self.fleet.client.get(url).await,
            None => {
                sites::get(
                    &self.fleet,
                    0,
                    uri.host().unwrap(),
                    uri.path_and_query().unwrap().as_str(),
                )
                .await
            }
        }
    }

    pub(crate) async fn assert_status(&self, url: &str, status: u16) -> Reply {
        let reply = self.visit(url).await;
        assert_eq!(reply.status, status, "{url}: {reply:?}");
        reply
    }
}
