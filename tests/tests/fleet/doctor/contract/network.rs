//! A simulator with a funded publisher, and the command that runs the suite against it.

use std::{collections::BTreeMap, fs, process::Output, sync::Arc, time::Duration};

use http::{Method, StatusCode};
use serde_json::Value;
use tempfile::TempDir;
use tokio::{net::TcpListener, process::Command};
use tokio_util::sync::{CancellationToken, DropGuard};
use wcdn_dev::standin::{
    MAX_BODY, MAX_QUILT_BODY, Standin, StandinOptions,
    chain::{STAKING_OBJECT, SYSTEM_OBJECT},
    full_node::FullNodeFaults,
    funds::{MAIN_WALLET_ADDRESS, WALLET_ADDRESS},
};
use wcdn_tests::{bytes, client::Client, program::program};
use wcdn_walrus::{BaseUrl, BlobId, Encoding, HttpClient, HttpOptions, Publisher, StoreOptions};

use super::proxy::Proxy;

pub(super) const SECRET: &str = "Zr7cW4yB1fNj6Gs0";

const COIN: u64 = 1_000_000_000;

pub(super) struct Network {
    pub(super) simulator: Arc<Standin>,
    pub(super) publisher: Proxy,
    pub(super) aggregator: Proxy,
    pub(super) known_blob: BlobId,
    /// The command's options. Every endpoint is set, so that no default can lead to a real network.
    pub(super) options: BTreeMap<&'static str, String>,
    pub(super) wallets: Vec<String>,
    pub(super) dir: TempDir,
    paid_before: u64,
    _shutdown: DropGuard,
}

/// The JSON output of one run.
#[derive(Debug)]
pub(super) struct Report(pub(super) Value);

impl Network {
    /// Starts four storage nodes, and stores the known blob in the previous epoch.
    pub(super) async fn start(encoding: Encoding, visible_after: Duration) -> Self {
        let shutdown = CancellationToken::new();
        let simulator = Arc::new(start_simulator(encoding, visible_after, &shutdown).await);
        simulator.full_node.set_rate_limit(None);
        let client = Publisher::new(
            HttpClient::new(HttpOptions::default()),
            simulator.publisher_url.clone(),
        );
        let options = StoreOptions { epochs: Some(9), permanent: true, ..StoreOptions::default() };
        let known_blob = client.store(bytes(1, 3_000), options).await.unwrap().blob_id();
        simulator.chain.change(|state| state.epoch += 1);
        simulator.change_publisher_faults(|faults| {
            faults.jwt_secret = Some(SECRET.to_owned());
            // The first purchase makes a refill due.
            faults.wallet_frost = Some(6 * COIN);
            faults.wallet_mist = Some(10 * COIN);
            faults.main_wallet_frost = 20 * COIN;
            faults.main_wallet_mist = 10 * COIN;
        });
        let dir = TempDir::new().unwrap();
        let secret_file = dir.path().join("publisher.jwt");
        fs::write(&secret_file, format!("{SECRET}\n")).unwrap();
        let publisher = Proxy::start(simulator.publisher_url.clone()).await;
        let aggregator = Proxy::start(simulator.aggregator_urls[0].clone()).await;
        let options = BTreeMap::from([
            ("--network", "local".to_owned()),
            ("--publisher", publisher.url.clone()),
            ("--publisher-secret-file", secret_file.display().to_string()),
            ("--aggregator", aggregator.url.clone()),
            ("--full-node", simulator.full_node_url.to_string()),
            ("--blob", known_blob.to_string()),
            ("--part-size", "100KiB".to_owned()),
            ("--timeout", "0s".to_owned()),
        ]);
        Self {
            paid_before: paid_frost(&simulator).await,
            simulator,
            publisher,
            aggregator,
            known_blob,
            options,
            wallets: [MAIN_WALLET_ADDRESS, WALLET_ADDRESS].map(|it| it.to_string()).into(),
            dir,
            _shutdown: shutdown.drop_guard(),
        }
    }

    /// Starts a network with few shards, which encodes quickly.
    pub(super) async fn small() -> Self {
        Self::start(Encoding::new(10).unwrap(), Duration::ZERO).await
    }

    /// Starts a simulator that claims to be the public network `name`.
    pub(super) async fn posing_as(name: &str) -> Self {
        let mut network = Self::start(Encoding::PUBLIC, Duration::ZERO).await;
        network.break_full_node(|faults| faults.chain = Some(name.to_owned()));
        network.options.insert("--network", name.to_owned());
        network.options.insert("--staking-object", STAKING_OBJECT.to_string());
        network.options.insert("--system-object", SYSTEM_OBJECT.to_string());
        // The simulator's WAL is another coin type.
        network.wallets.clear();
        network
    }

    pub(super) fn break_full_node(&self, change: impl FnOnce(&mut FullNodeFaults)) {
        let mut faults = FullNodeFaults::default();
        change(&mut faults);
        self.simulator.full_node.set_faults(faults);
    }

    pub(super) async fn break_aggregator(&self, faults: Value) {
        set_faults(&self.simulator.aggregator_urls, &faults).await;
    }

    /// Sets the faults of the last `count` storage nodes.
    pub(super) async fn break_storage_nodes(&self, count: usize, faults: Value) {
        let urls = &self.simulator.storage_node_urls;
        set_faults(&urls[urls.len() - count..], &faults).await;
    }

    /// Returns the FROST that the publisher has paid since the start.
    pub(super) async fn paid(&self) -> u64 {
        paid_frost(&self.simulator).await - self.paid_before
    }

    pub(super) async fn run_with(&self, flags: &[&str]) -> Output {
        let mut command = Command::new(program("wcdn"));
        command.args(["doctor", "walrus"]).args(flags).env("XDG_CONFIG_HOME", "/nonexistent");
        command.args(self.options.iter().map(|(name, value)| format!("{name}={value}")));
        command.args(self.wallets.iter().map(|address| format!("--wallet={address}")));
        command.output().await.unwrap()
    }

    pub(super) async fn run(&self) -> Report {
        let output = self.run_with(&["--json"]).await;
        let json = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
        let report = Report(json);
        let is_ok = report.names("fail").is_empty();
        assert_eq!(report.0["ok"], is_ok, "{report:#?}");
        assert_eq!(output.status.code(), Some(i32::from(!is_ok)), "{output:?}");
        report
    }
}

impl Report {
    pub(super) fn cases(&self) -> &[Value] {
        self.0["cases"].as_array().unwrap()
    }

    /// Returns the names of the cases with this status.
    pub(super) fn names(&self, status: &str) -> Vec<&str> {
        let cases = self.cases().iter().filter(|case| case["status"] == status);
        cases.map(|case| case["name"].as_str().unwrap()).collect()
    }

    #[track_caller]
    pub(super) fn assert(&self, name: &str, status: &str, result: &str) {
        let case = self.cases().iter().find(|case| case["name"] == name).unwrap();
        let matches = case["status"] == status && case["result"].as_str().unwrap().contains(result);
        assert!(matches, "expected {status} with {result:?}: {case:#}");
    }
}

async fn start_simulator(
    encoding: Encoding,
    visible_after: Duration,
    shutdown: &CancellationToken,
) -> Standin {
    let listener = async || TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut storage_nodes = Vec::new();
    for _ in 0..4 {
        storage_nodes.push(listener().await);
    }
    let options = StandinOptions {
        encoding,
        publisher: listener().await,
        aggregators: vec![listener().await],
        storage_nodes,
        full_node: listener().await,
        epoch_duration: Duration::from_secs(86_400),
        dir: None,
        visible_after,
        max_body: MAX_BODY,
        max_quilt_body: MAX_QUILT_BODY,
    };
    Standin::start(options, shutdown.clone()).await.unwrap()
}

async fn paid_frost(simulator: &Standin) -> u64 {
    let stats = Client::default().get(&format!("{}/_stats", simulator.publisher_url)).await;
    stats.json()["paid_frost"].as_u64().unwrap()
}

async fn set_faults(urls: &[BaseUrl], faults: &Value) {
    let client = Client::default();
    for url in urls {
        let request = client.request(Method::PUT, &format!("{url}/_faults"));
        assert_eq!(request.body(faults.to_string()).send().await.status, StatusCode::OK);
    }
}
