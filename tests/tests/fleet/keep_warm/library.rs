//! Warm vaults and a site, with files in each storage layout and behind each kind of access.

use bytes::Bytes;
use http::Method;
use serde_json::json;
use wcdn_dev::Topology;
use wcdn_node::Config;
use wcdn_proto::{BlobId, ByteSize};
use wcdn_tests::{
    Fleet, bytes,
    client::{Client, Reply},
    sites, uploader,
};
use wcdn_walrus::Encoding;

use super::support::wait_until_warm;
use crate::{names::signed_urls::link, support::account::Account};

/// A size above the 2 MiB that the edges cache whole.
const SLICED_BYTES: usize = 2_200_000;

const VAULTS: [&str; 4] = ["plain", "batched", "members", "site-blog"];

const SITE_FILES: [(&str, &str); 2] = [("index.html", "<h1>home</h1>"), ("app.js", "start();")];

pub(super) fn configure(topology: &mut Topology) {
    uploader::quick_retries(topology);
    sites::configure(topology);
    // Enough rows to verify single slices.
    topology.encoding = Encoding::new(200).unwrap();
    topology.control.sites.domain = "localhost".to_owned();
    topology.control.sites.keep_warm = true;
    configure_edge(&mut topology.edge);
}

pub(super) fn configure_edge(config: &mut Config) {
    config.cache.memory = ByteSize::mib(16);
    config.fetch.slice = ByteSize::mib(1);
    // Tests count the requests to Walrus.
    config.fetch.hedge = 0.0;
    config.verify.recheck = 0.0;
}

/// A viewer's request, and the bytes that it must return.
pub(super) struct File {
    path: String,
    content: Bytes,
    header: Option<(&'static str, String)>,
}

impl File {
    pub(super) fn named(vault: &str, name: &str, content: Bytes) -> Self {
        Self { path: format!("/cdn/n/{vault}/{name}"), content, header: None }
    }

    /// Requests the file from the edge at `url`, and returns a description of a wrong response.
    async fn check(&self, client: &Client, url: &str) -> Option<String> {
        let mut request = client.request(Method::GET, &format!("{url}{}", self.path));
        if let Some((name, value)) = &self.header {
            request = request.header(name, value);
        }
        let Reply { status, headers, body, complete, .. } = request.send().await;
        let is_correct = status == 200 && complete && body == self.content;
        let start = body.slice(..body.len().min(200));
        (!is_correct).then(|| {
            format!("{}: {status}, {} bytes\n{start:?}\n{headers:?}", self.path, body.len())
        })
    }
}

pub(super) struct Library {
    pub(super) operator: Account,
    pub(super) files: Vec<File>,
}

impl Library {
    /// Stores the files on Walrus. It requests none of them from an edge.
    pub(super) async fn upload(fleet: &Fleet) -> Self {
        let operator = Account::new(fleet, &fleet.cluster.control_plane().unwrap().key);
        operator
            .run("vaults create plain --batch=false --keep-warm --access public --renew=false")
            .await;
        operator.run("vaults create batched --batch=true --batch-delay 1h --keep-warm --access public --renew=false").await;
        operator.run("vaults create members --batch=false --access public --renew=false").await;
        let uploads = [
            ("plain", "empty.bin", 0),
            ("plain", "small.bin", 1_000),
            ("plain", "medium.bin", 70_000),
            ("plain", "sliced.bin", SLICED_BYTES),
            ("batched", "a.bin", 500),
            ("batched", "b.bin", 10_000),
            ("batched", "c.bin", 70_000),
            ("members", "with-key.bin", 2_000),
            ("members", "signed.bin", 3_000),
        ];
        let mut ids = Vec::new();
        let mut files = Vec::new();
        for (seed, (vault, name, length)) in (1..).zip(uploads) {
            let mut file = File::named(vault, name, bytes(seed, length));
            ids.push(operator.rest.upload_to(vault, name, &file.content).await);
            match name {
                "with-key.bin" => file.header = Some(("x-api-key", operator.rest.key.clone())),
                "signed.bin" => {
                    file.path = link(&operator.rest, json!({"vault": vault, "path": name})).await;
                }
                _ => {}
            }
            files.push(file);
        }
        // This closes the batch.
        operator.run("vaults update batched --batch-delay 1s").await;
        operator.host("blog", &SITE_FILES).await;
        files.extend(SITE_FILES.map(|(name, content)| File {
            path: format!("/{}", name.trim_end_matches("index.html")),
            content: content.into(),
            header: Some(("host", "blog.localhost".to_owned())),
        }));
        for id in &ids {
            operator.rest.sees(id, "certified", 0).await;
        }
        operator.rest.set_access("members", "key").await;
        // Unlike the others, this vault has files before it is kept warm.
        operator.run("vaults update members --keep-warm").await;
        Self { operator, files }
    }

    pub(super) async fn wait_until_warm(&self, regions: &[&str]) {
        for vault in VAULTS {
            wait_until_warm(&self.operator.rest, vault, regions).await;
        }
    }

    /// Requests each file once from the edge at `url`.
    pub(super) async fn assert_served(&self, url: &str, context: &str) {
        let client = Client::default();
        let mut failures = Vec::new();
        for file in &self.files {
            failures.extend(file.check(&client, url).await);
        }
        assert!(failures.is_empty(), "{context}:\n{}", failures.join("\n"));
    }
}

/// Returns each blob that the publisher has stored, with the number of aggregator requests for it.
pub(super) async fn aggregator_requests(fleet: &Fleet) -> Vec<(BlobId, u64)> {
    let stats = fleet.client.get(&format!("{}/_stats", fleet.publisher())).await.json();
    let mut requests = Vec::new();
    for id in stats["purchases"].as_object().unwrap().keys() {
        let id: BlobId = id.parse().unwrap();
        requests.push((id, fleet.fetches(&id).await));
    }
    requests
}
