//! A network of one edge with a small cache, so that files of a few megabytes are read in slices.

use http::Method;
use serde_json::{Value, json};
use wcdn_dev::Topology;
use wcdn_proto::ByteSize;
use wcdn_tests::{
    Fleet,
    client::Client,
    dns::NameServer,
    sites::{self, Deployer},
    uploader::{self, Uploader},
};
use wcdn_walrus::Encoding;

/// A size above the 2 MiB that the edge caches whole. It spans three slices or upload chunks.
pub(super) const LARGE: usize = 2_200_000;

pub(super) struct Network {
    pub(super) fleet: Fleet,
    pub(super) rest: Uploader,
    pub(super) sites: Deployer,
    /// The client that replaces the HTTP/1.1 client while it is set. It cannot set `:authority` to a site's host.
    pub(super) http2: Option<Client>,
    dns: NameServer,
}

impl Network {
    pub(super) async fn start(change: impl FnOnce(&mut Topology)) -> Self {
        let dns = NameServer::start().await;
        let fleet = Box::pin(Fleet::single(|topology| {
            uploader::quick_retries(topology);
            sites::configure(topology);
            // Enough rows to verify single slices.
            topology.encoding = Encoding::new(200).unwrap();
            topology.max_body = usize::MAX;
            topology.control.sites.dns_servers = vec![dns.address()];
            topology.edge.cache.memory = ByteSize::mib(16);
            topology.edge.fetch.slice = ByteSize::mib(1);
            topology.edge.fetch.hedge = 0.0;
            topology.edge.limits.misses_per_client = 0;
            change(topology);
        }))
        .await;
        let rest = Uploader::of(&fleet);
        let sites = Deployer { operator: fleet.operator() };
        Self { fleet, rest, sites, http2: None, dns }
    }

    /// Sends an API request that must succeed.
    pub(super) async fn call(&self, method: Method, path: &str, body: Value) -> Value {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply = self.rest.ask(method, path, "application/json", body).await;
        assert!(reply.status.is_success(), "{path}: {reply:?}");
        reply.json()
    }

    /// Uploads a file with one stored header, given as `Name: value`. Returns the file's ID.
    pub(super) async fn upload_with_header(
        &self,
        vault: &str,
        name: &str,
        header: &str,
        content: &[u8],
    ) -> String {
        let field = "--edge\r\ncontent-disposition: form-data; name=";
        let head = format!(
            "{field}\"vault\"\r\n\r\n{vault}\r\n{field}\"header\"\r\n\r\n{header}\r\n\
             {field}\"file\"; filename=\"{name}\"\r\n\r\n"
        );
        let form = [head.as_bytes(), content, b"\r\n--edge--\r\n"].concat();
        let media = "multipart/form-data; boundary=edge";
        let reply = self.rest.ask(Method::POST, "/files", media, form).await;
        assert!(reply.status.is_success(), "{reply:?}");
        reply.json()["files"][0]["id"].as_str().unwrap().to_owned()
    }

    /// Adds a custom domain to the site or vault with this API path, and verifies it.
    pub(super) async fn add_domain(&self, target: &str, host: &str) {
        let path = format!("{target}/domains");
        let claim = self.call(Method::POST, &path, json!({"host": host})).await;
        self.dns.name(host, &["127.0.0.1"]);
        let token = claim["records"][0]["expected"].as_str().unwrap();
        self.dns.txt(&format!("_wcdn.{host}"), &[token]);
        self.call(Method::POST, &format!("{path}/{host}/check"), Value::Null).await;
    }

    /// Keeps uploads pending while the publisher is down.
    pub(super) async fn set_publisher_down(&self, is_down: bool) {
        let faults = if is_down { json!({"status": 503}) } else { json!({}) };
        uploader::fault(&self.fleet.publisher(), faults).await;
    }

    /// Waits until the edge knows that a file is certified. Returns its blob or patch ID.
    pub(super) async fn certified(&self, file: &str) -> String {
        let file = self.rest.sees(file, "certified", 1).await;
        self.barrier().await;
        file["blobId"].as_str().unwrap().to_owned()
    }

    /// Waits until the edge has applied every change so far.
    pub(super) async fn barrier(&self) {
        self.sites.operator.barrier().await;
    }

    pub(super) async fn purge_all(&self) {
        self.sites.operator.purge_all().await;
    }

    /// Makes every aggregator and storage node fail.
    pub(super) async fn stop_walrus(&self) {
        self.fleet.fault_all(json!({"status": 500})).await;
        self.fleet.fault_storage_nodes(json!({"status": 500})).await;
    }
}
