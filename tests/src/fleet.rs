//! A whole system under test.

mod runtime;
mod settle;
#[path = "../../control-plane/store/src/testing/sqlite_template.rs"]
mod sqlite_template;

use std::{net::SocketAddr, ops::Range};

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{net::UdpSocket, sync::Semaphore};
use tracing_subscriber::{EnvFilter, filter::LevelFilter};
use wcdn_dev::{Cluster, GossipPlace, Topology};
use wcdn_node::config::OriginSpec;
use wcdn_proto::BlobId;
use wcdn_walrus::{
    Encoding,
    quilt::{self, NewPatch, QuiltIndex},
};

use self::runtime::ClusterRuntime;
use crate::{
    client::{Client, Reply},
    operator::Operator,
    relay::Relay,
};

/// A system on free ports, driven through the doors its users have.
#[derive(Debug)]
pub struct Fleet {
    /// A viewer.
    pub client: Client,
    /// The system.
    pub cluster: Cluster,
    /// The code of its blobs.
    pub encoding: Encoding,
    /// The gossip socket of a stopped control plane.
    held: Option<UdpSocket>,
    /// A publisher stores eight at once, lets eight wait, and refuses more.
    storing: Semaphore,
    expects_committee: bool,
    has_rerouted_sessions: bool,
    runtime: ClusterRuntime,
    _home: TempDir,
}

/// `length` bytes that do not repeat, different for each `seed`.
pub fn bytes(seed: u64, length: usize) -> Bytes {
    let mut state = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    // Tests are not optimized, and indexing is several times faster there than appending or iterating.
    let count = length.div_ceil(8);
    let mut words = vec![[0; 8]; count];
    let slots = words.as_mut_slice();
    let mut index = 0;
    while index < count {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        slots[index] = state.to_le_bytes();
        index += 1;
    }
    let mut bytes = words.into_flattened();
    bytes.truncate(length);
    bytes.into()
}

/// The sum of all lines of a metric on a page whose labels contain `labels`.
pub(crate) fn metric(page: &[u8], name: &str, labels: &str) -> f64 {
    let text = String::from_utf8_lossy(page);
    let is_series =
        |line: &&str| line.strip_prefix(name).is_some_and(|it| it.starts_with(['{', ' ']));
    let lines = text.lines().filter(is_series).filter(|line| line.contains(labels));
    lines.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum()
}

impl Fleet {
    /// Three regions and a small Walrus.
    pub async fn start() -> Self {
        Self::with(|_| {}).await
    }

    /// The same, with something else about it.
    ///
    /// # Panics
    /// When it does not start.
    pub async fn with(change: impl FnOnce(&mut Topology)) -> Self {
        Box::pin(Self::among(Vec::new(), change)).await
    }

    /// Starts a system with a single edge, for a test that uses no other.
    ///
    /// # Panics
    /// If it does not start.
    pub async fn single(change: impl FnOnce(&mut Topology)) -> Self {
        Self::with(|topology| {
            topology.regions = 1;
            change(topology);
        })
        .await
    }

    /// The same, with the control plane and the edges at these places in the gossip.
    ///
    /// # Panics
    /// When it does not start.
    pub async fn among(places: Vec<GossipPlace>, change: impl FnOnce(&mut Topology)) -> Self {
        Self::start_on(ClusterRuntime::new(), places, change).await
    }

    /// Starts a system with a single edge on the test's own thread, so that the test can pause its clock.
    ///
    /// # Panics
    /// If it does not start.
    pub async fn on_test_clock(change: impl FnOnce(&mut Topology)) -> Self {
        let single = |topology: &mut Topology| {
            topology.regions = 1;
            change(topology);
        };
        Box::pin(Self::start_on(ClusterRuntime::CALLER, Vec::new(), single)).await
    }

    async fn start_on(
        runtime: ClusterRuntime,
        places: Vec<GossipPlace>,
        change: impl FnOnce(&mut Topology),
    ) -> Self {
        // A failed test shows the servers' warnings, or the levels in `RUST_LOG`. A benchmark's output is not captured.
        let level = if cfg!(debug_assertions) { LevelFilter::WARN } else { LevelFilter::ERROR };
        let filter = EnvFilter::builder().with_default_directive(level.into()).from_env_lossy();
        drop(tracing_subscriber::fmt().with_env_filter(filter).with_test_writer().try_init());
        let home = tempfile::tempdir().expect("a temporary folder");
        let mut topology = Topology::for_tests();
        change(&mut topology);
        if topology.control_plane {
            topology.store_template = Some(sqlite_template::sqlite_template().await);
        }
        let starting = runtime.run(Cluster::start_among(&topology, places));
        let cluster = starting.await.expect("the system starts");
        let (client, encoding) = (Client::default(), topology.encoding);
        let (storing, walrus) = (Semaphore::new(16), &topology.control.walrus);
        let expects_committee = walrus.proofs && walrus.staking_object.is_none();
        let fleet = Self {
            client,
            cluster,
            encoding,
            held: None,
            storing,
            expects_committee,
            has_rerouted_sessions: !topology.control_ways.is_empty()
                || !topology.edge.control.endpoints.is_empty(),
            runtime,
            _home: home,
        };
        fleet.settle_after_start().await;
        fleet
    }

    /// Stores a blob through the publisher.
    ///
    /// # Panics
    /// When the publisher refuses.
    pub async fn store(&self, body: Bytes) -> BlobId {
        let url = format!("{}/v1/blobs", self.publisher());
        let _place = self.storing.acquire().await;
        let reply = self.client.request(Method::PUT, &url).body(body).send().await;
        assert_eq!(reply.status, StatusCode::OK, "{reply:?}");
        let stored = reply.json();
        let id = stored["newlyCreated"]["blobObject"]["blobId"]
            .as_str()
            .or(stored["alreadyCertified"]["blobId"].as_str());
        id.expect("a blob id").parse().expect("a valid blob id")
    }

    /// Stores a blob of 500 bytes for each seed, and makes every edge have them in memory.
    ///
    /// # Panics
    /// When a publisher or an edge refuses.
    pub async fn held_everywhere(&self, seeds: Range<u64>) -> Vec<BlobId> {
        let mut ids = Vec::new();
        for seed in seeds {
            let id = self.store(bytes(seed, 500)).await;
            self.everywhere(&format!("/cdn/{id}")).await;
            ids.push(id);
        }
        ids
    }

    /// Fetches a path from every edge, and again until all of them have it in memory.
    ///
    /// # Panics
    /// When an edge refuses.
    pub async fn everywhere(&self, path: &str) {
        for edge in 0..self.cluster.edges().len() {
            self.client.get_into_memory(&self.edge(edge, path)).await;
        }
    }

    /// Stores a quilt of `(name, content, content type)` through the publisher.
    ///
    /// # Panics
    /// When the publisher refuses.
    pub async fn store_quilt(&self, files: &[(&str, Bytes, &str)]) -> (BlobId, Value) {
        let url = format!("{}/v1/quilts", self.publisher());
        let metadata: Vec<Value> = files
            .iter()
            .map(|(name, _, media)| json!({"identifier": name, "tags": {"content-type": media}}))
            .collect();
        let mut form = Vec::new();
        let mut part = |name: &str, content: &[u8]| {
            let head =
                format!("--frontier\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n");
            form.extend_from_slice(head.as_bytes());
            form.extend_from_slice(content);
            form.extend_from_slice(b"\r\n");
        };
        files.iter().for_each(|(name, content, _)| part(name, content));
        part("_metadata", Value::from(metadata).to_string().as_bytes());
        form.extend_from_slice(b"--frontier--\r\n");
        let reply = self
            .client
            .request(Method::PUT, &url)
            .header("content-type", "multipart/form-data; boundary=frontier")
            .body(form)
            .send()
            .await;
        assert_eq!(reply.status, StatusCode::OK, "{reply:?}");
        let stored = reply.json();
        let id = stored["blobStoreResult"]["newlyCreated"]["blobObject"]["blobId"].as_str();
        (id.expect("a quilt id").parse().expect("a valid id"), stored)
    }

    /// Stores files with any tags as a quilt, laid out here, after `change` had a hand in it.
    ///
    /// # Panics
    /// When they make no quilt, or the publisher refuses.
    pub async fn store_built(
        &self,
        files: Vec<NewPatch>,
        change: impl FnOnce(&mut [u8], &QuiltIndex),
    ) -> (BlobId, QuiltIndex) {
        let built = quilt::build(self.encoding, files).expect("files make a quilt");
        let mut blob = built.blob.to_vec();
        change(&mut blob, &built.index);
        (self.store(blob.into()).await, built.index)
    }

    /// What an edge is told to fill from.
    ///
    /// # Panics
    /// Never: aggregators have names.
    pub fn origins(&self) -> Vec<OriginSpec> {
        let standin = self.cluster.standin().expect("a stand-in Walrus");
        let named = (1..).zip(&standin.aggregator_urls).map(|(n, url)| {
            OriginSpec::new(format!("aggregator-{n}").parse().expect("a name"), url.clone())
        });
        named.collect()
    }

    /// Somebody with the key to its control plane.
    ///
    /// # Panics
    /// When that does not run.
    pub fn operator(&self) -> Operator {
        let control_plane = self.cluster.control_plane().expect("a control plane");
        Operator::new(control_plane.grpc, &control_plane.key)
    }

    /// `http://…` of the publisher.
    pub fn publisher(&self) -> String {
        let standin = self.cluster.standin().expect("a stand-in Walrus");
        standin.publisher_url.to_string().trim_end_matches('/').to_owned()
    }

    /// `http://…` of an aggregator, from 0.
    pub fn aggregator(&self, n: usize) -> String {
        let standin = self.cluster.standin().expect("a stand-in Walrus");
        standin.aggregator_urls[n].to_string().trim_end_matches('/').to_owned()
    }

    /// `http://…` of a path on an edge, from 0.
    pub fn edge(&self, n: usize, path: &str) -> String {
        format!("{}{path}", self.cluster.edges()[n].url)
    }

    /// Where the first edge listens.
    ///
    /// # Panics
    /// Never: an edge has an address.
    pub fn address(&self) -> SocketAddr {
        let url = &self.cluster.edges()[0].url;
        url.trim_start_matches("http://").parse().expect("an address")
    }

    /// `https://…` of a path on the first edge.
    ///
    /// # Panics
    /// When it has no certificate.
    pub fn tls(&self, path: &str) -> String {
        let url = self.cluster.edges()[0].tls_url.as_ref();
        format!("{}{path}", url.expect("the edge has a certificate"))
    }

    /// GET of a path on the first edge.
    pub async fn get(&self, path: &str) -> Reply {
        self.client.get(&self.edge(0, path)).await
    }

    /// Makes an aggregator misbehave; `{}` heals it.
    ///
    /// # Panics
    /// When the stand-in does not know the fault.
    pub async fn fault(&self, aggregator: usize, faults: Value) {
        let url = format!("{}/_faults", self.aggregator(aggregator));
        let asking = self.client.request(Method::PUT, &url);
        let asking = asking.header("content-type", "application/json");
        let reply = asking.body(faults.to_string()).send().await;
        assert!(reply.status.is_success(), "{reply:?}");
    }

    /// Makes every aggregator misbehave alike.
    pub async fn fault_all(&self, faults: Value) {
        for aggregator in 0..3 {
            self.fault(aggregator, faults.clone()).await;
        }
    }

    /// Holds the first edge's requests to aggregators until the returned relays are healed.
    ///
    /// # Panics
    /// If the fleet has a control plane, which would replace the edge's origins.
    pub async fn hold_origin_requests(&self) -> Vec<Relay> {
        assert!(self.cluster.control_plane().is_none());
        let node = self.cluster.edges()[0].node();
        let (mut config, mut relays) = (node.config().clone(), Vec::new());
        for (n, origin) in config.origins.iter_mut().enumerate() {
            let relay = Relay::bind().await.expect("a free port");
            relay.cut();
            let address = self.aggregator(n).trim_start_matches("http://").parse();
            relay.lead_to(address.expect("an address"));
            origin.url = format!("http://{}", relay.address()).parse().expect("a URL");
            relays.push(relay);
        }
        assert!(node.reload(&config).expect("the origins are valid").needs_restart.is_empty());
        relays
    }

    /// Makes every storage node misbehave alike.
    ///
    /// # Panics
    /// When the stand-in does not know the fault.
    pub async fn fault_storage_nodes(&self, faults: Value) {
        for url in &self.cluster.standin().expect("a stand-in Walrus").storage_node_urls {
            let url = format!("{}/_faults", url.to_string().trim_end_matches('/'));
            let asking = self.client.request(Method::PUT, &url).body(faults.to_string());
            let reply = asking.send().await;
            assert!(reply.status.is_success(), "{reply:?}");
        }
    }

    /// How often a blob was fetched from aggregators, all together.
    pub async fn fetches(&self, id: &BlobId) -> u64 {
        let mut sum = 0;
        for aggregator in 0..3 {
            let stats = self.client.get(&format!("{}/_stats", self.aggregator(aggregator))).await;
            sum += stats.json()["by_blob"][id.to_string()].as_u64().unwrap_or(0);
        }
        sum
    }

    /// The sum of all lines of a metric of the first edge whose labels contain `labels`.
    pub async fn metric(&self, name: &str, labels: &str) -> f64 {
        self.metric_of(0, name, labels).await
    }

    /// The same of another edge.
    pub async fn metric_of(&self, edge: usize, name: &str, labels: &str) -> f64 {
        let url = format!("{}/metrics", self.cluster.edges()[edge].admin_url);
        // A pooled connection could be closed mid-request, because the admin port limits how long one lasts.
        metric(&Client::default().get(&url).await.body, name, labels)
    }

    /// Stops the control plane.
    ///
    /// # Panics
    /// When there is none.
    pub async fn stop_control_plane(&mut self) {
        let gossip = self.cluster.control_plane().expect("a control plane").gossip;
        self.cluster.stop_control_plane().await;
        self.held = Some(UdpSocket::bind(gossip).await.expect("the port is still free"));
    }

    /// Starts it again where it was, with what it knew, and waits until the fleet has settled.
    ///
    /// # Panics
    /// When it does not come up.
    pub async fn start_control_plane(&mut self) {
        self.start_control_plane_unsettled().await;
        self.settle_after_start().await;
    }

    /// Starts the control plane again, for a test whose edges cannot reconnect.
    ///
    /// # Panics
    /// If it does not start.
    pub async fn start_control_plane_unsettled(&mut self) {
        // `Cluster::stop_control_plane` holds no ports.
        let Some(udp) = self.held.take() else {
            let starting = self.runtime.run(self.cluster.start_control_plane(None));
            return starting.await.expect("the control plane starts");
        };
        // It gets this very socket: had it to bind another, a process that is just being started anywhere might still have
        // the port. What came meanwhile came to nobody.
        let socket = udp.into_std().expect("a socket");
        while socket.recv(&mut [0; 1]).is_ok() {}
        let advertise = socket.local_addr().expect("an address");
        let socket = UdpSocket::from_std(socket).expect("a socket");
        let place = GossipPlace { socket, advertise };
        let starting = self.runtime.run(self.cluster.start_control_plane(Some(place)));
        starting.await.expect("the control plane starts");
    }

    /// Drains and stops everything.
    pub async fn stop(self) {
        Box::pin(self.cluster.stop()).await;
    }
}
