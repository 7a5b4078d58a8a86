//! `wcdn doctor` passes on a healthy deployment, and names the cause of each injected fault.

#[cfg(target_os = "linux")]
#[path = "doctor/congestion.rs"]
mod congestion;
#[path = "doctor/contract.rs"]
mod contract;
#[path = "doctor/recovery.rs"]
mod recovery;

use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_dev::{
    Topology,
    standin::{full_node::FullNodeFaults, sites::examples::PAGES},
};
use wcdn_node::config::Only;
use wcdn_proto::BlobId;
use wcdn_tests::{
    Fleet, bytes, control_plane::Seat, operator::Operator, program::program, sites,
    uploader::Uploader, walrus_sites,
};
use wcdn_walrus::blob_id;

use crate::cli::transfers::User;

/// The output of one run.
#[derive(Debug)]
struct Report {
    exit_code: i32,
    checks: Vec<Value>,
}

impl Report {
    /// Returns the status and message of the first check with this name and subject.
    fn get(&self, name: &str, subject: &str) -> (&str, &str) {
        let matches =
            |it: &&Value| it["name"] == name && it["subject"].as_str().unwrap_or("") == subject;
        let check = self
            .checks
            .iter()
            .find(matches)
            .unwrap_or_else(|| panic!("no {name} {subject}: {self:#?}"));
        (check["status"].as_str().unwrap(), check["message"].as_str().unwrap())
    }

    #[track_caller]
    fn assert(&self, status: &str, name: &str, subject: &str, cause: &str) {
        let (actual, message) = self.get(name, subject);
        assert!(actual == status && message.contains(cause), "{name} {subject}: {self:#?}");
    }

    /// Returns the names of the checks that did not pass.
    fn problems(&self) -> Vec<&str> {
        let problems = self.checks.iter().filter(|check| check["status"] != "pass");
        problems.map(|check| check["name"].as_str().unwrap()).collect()
    }
}

async fn wcdn(endpoint: std::net::SocketAddr, key: &str, args: &[&str]) -> (i32, Value) {
    let mut command = Command::new(program("wcdn"));
    command.args(args).arg("--json").env("XDG_CONFIG_HOME", "/nonexistent");
    command.env("WCDN_ENDPOINT", format!("http://{endpoint}")).env("WCDN_API_KEY", key);
    let output = command.output().await.unwrap();
    let json = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    (output.status.code().unwrap(), json)
}

async fn doctor_at(endpoint: std::net::SocketAddr, key: &str, args: &[&str]) -> Report {
    let (exit_code, json) = wcdn(endpoint, key, &[&["doctor"], args].concat()).await;
    let checks = json["checks"].as_array().unwrap().clone();
    for check in &checks {
        assert_eq!(check["nextStep"].is_null(), check["status"] == "pass", "{check}");
    }
    let has_failure = checks.iter().any(|check| check["status"] == "fail");
    assert_eq!((exit_code, &json["ok"]), (i32::from(has_failure), &json!(!has_failure)));
    Report { exit_code, checks }
}

async fn doctor(fleet: &Fleet, args: &[&str]) -> Report {
    let control_plane = fleet.cluster.control_plane().unwrap();
    doctor_at(control_plane.grpc, &control_plane.key, args).await
}

/// Starts three regions that have a known blob and know their storage nodes.
async fn start(change: impl FnOnce(&mut Topology)) -> (Fleet, BlobId) {
    let body = bytes(1, 10_000);
    let fleet = Fleet::with(|topology| {
        topology.control_plane = true;
        topology.control.health.known_blob =
            blob_id(topology.encoding, std::slice::from_ref(&body)).ok();
        // Doctor must find the faults by itself.
        topology.control.health.eject = false;
        change(topology);
    })
    .await;
    let id = fleet.store(body).await;
    (fleet, id)
}

async fn fault_publisher(fleet: &Fleet, faults: Value) {
    let request = fleet.client.request(Method::PUT, &format!("{}/_faults", fleet.publisher()));
    let request = request.header("content-type", "application/json").body(faults.to_string());
    assert!(request.send().await.status.is_success());
}

#[tokio::test]
async fn a_healthy_deployment_passes_with_warnings_about_its_setup_and_pays_nothing() {
    let (fleet, _) = start(|_| {}).await;
    let stats = format!("{}/_stats", fleet.publisher());
    let stored = async || fleet.client.get(&stats).await.json()["paid_frost"].as_u64().unwrap();
    let before = stored().await;
    let report = doctor(&fleet, &[]).await;
    assert_eq!(report.exit_code, 0, "{report:#?}");
    assert_eq!(report.problems(), ["alert-channels", "exposure"], "{report:#?}");
    report.assert("warn", "alert-channels", "", "nobody is notified");
    report.assert("pass", "wallet", "", "SUI are spendable");
    report.assert("warn", "exposure", "", "anyone can fetch any blob on Walrus");
    report.assert("pass", "nodes", "", "3 edges in sync");
    for region in ["us-west", "eu-west", "asia-pacific"] {
        report.assert("pass", "read", region, "from 3 of 3 aggregators");
        report.assert("pass", "storage-nodes", region, "3 of 3 storage nodes");
        report.assert("pass", "public-url", region, "serves the blob intact");
    }
    report.assert("pass", "aggregator", "aggregator-1", "/byte-range and the Range header");
    assert_eq!(stored().await, before);

    let control_plane = fleet.cluster.control_plane().unwrap();
    let request =
        fleet.client.request(Method::POST, &format!("http://{}/api/v1/doctor", control_plane.http));
    let rest = request.header("x-api-key", &control_plane.key).send().await.json();
    assert_eq!(rest["ok"], true);
    assert_eq!(rest["checks"].as_array().unwrap().last(), report.checks.last());
}

#[tokio::test]
async fn edges_that_serve_only_their_own_content_get_no_exposure_warning() {
    let (fleet, _) = start(|topology| topology.edge.content.only = Some(Only::Names)).await;
    let settings = json!({"url": "http://127.0.0.1:9/alerts"});
    let channel = json!({"name": "ops", "kind": "webhook", "settings": settings});
    let operator = Uploader::of(&fleet);
    let created = operator
        .ask(Method::POST, "/alert-channels", "application/json", channel.to_string())
        .await;
    assert!(created.status.is_success(), "{created:?}");
    let report = doctor(&fleet, &[]).await;
    assert_eq!(report.problems(), [""; 0], "{report:#?}");
}

#[tokio::test]
async fn a_live_site_fails_while_an_edge_rejects_one_of_its_files() {
    let (mut fleet, deployer) = sites::fleet(|topology| {
        topology.regions = 1;
        topology.edge.content.only = Some(Only::Names);
        walrus_sites::configure(topology);
        topology.control.walrus_sites.allow = vec![PAGES.to_string().parse().unwrap()];
    })
    .await;
    deployer.create_site("undeployed").await;
    deployer.create_site("www").await;
    deployer.deploy("www", &[("index.html", "home")]).await;
    assert!(!doctor(&fleet, &[]).await.problems().contains(&"site-pins"));
    assert_eq!(sites::get(&fleet, 0, "www.localhost", "/").await.body, "home");

    Box::pin(fleet.restart_edge(0, |config| config.content.only = Some(Only::Pinned))).await;
    assert_eq!(sites::get(&fleet, 0, "www.localhost", "/").await.status, StatusCode::FORBIDDEN);
    doctor(&fleet, &[]).await.assert("fail", "site-pins", "www", "403: index.html");

    User::of(&fleet).succeed("cache pins create http://www.localhost/index.html --wait").await;
    assert!(!doctor(&fleet, &[]).await.problems().contains(&"site-pins"));

    // The home page keeps its pin, but the new file has none.
    deployer.deploy("www", &[("index.html", "home"), ("app.js", "script")]).await;
    fleet.cluster.standin().unwrap().sites.publish_examples().await.unwrap();
    walrus_sites::refresh(&fleet.operator(), PAGES).await;
    let report = doctor(&fleet, &[]).await;
    report.assert("fail", "site-pins", &PAGES.to_string(), "unpinned files");
    report.assert(
        "fail",
        "site-pins",
        "www",
        "1 unpinned file of the live deploy with 403: app.js",
    );
}

#[tokio::test]
async fn no_reachable_aggregator_fails_although_the_blob_is_cached() {
    let (fleet, id) = start(|_| {}).await;
    fleet.everywhere(&format!("/cdn/{id}")).await;
    fleet.fault_all(json!({"refuse": true})).await;
    let report = doctor(&fleet, &[]).await;
    assert_eq!(report.exit_code, 1);
    report.assert("fail", "read", "eu-west", "no aggregator is reachable");
    report.assert("pass", "public-url", "eu-west", "serves the blob intact");
}

#[tokio::test]
async fn each_faulty_aggregator_is_named_with_its_fault() {
    let (fleet, _) = start(|it| it.regions = 1).await;
    fleet.fault(0, json!({"status": 502})).await;
    fleet.fault(1, json!({"ignore_ranges": true})).await;
    let report = doctor(&fleet, &[]).await;
    assert_eq!(report.exit_code, 0, "edges fail over: {report:#?}");
    report.assert("warn", "aggregator", "aggregator-1", "502");
    report.assert("pass", "aggregator", "aggregator-2", "ignores the Range header");

    fleet.fault(0, json!({"corrupt": true})).await;
    let report = doctor(&fleet, &[]).await;
    report.assert("fail", "aggregator", "aggregator-1", "do not match the blob ID");
    report.assert("pass", "read", "us-west", "from 2 of 3 aggregators");
}

#[tokio::test]
async fn blob_of_another_network_is_not_reported_as_an_outage() {
    let (fleet, _) = start(|it| it.regions = 1).await;
    // One ID in 64 starts with a hyphen.
    let missing = BlobId::from_bytes([0xf8; 32]).to_string();
    assert!(missing.starts_with('-'));
    let report = doctor(&fleet, &["--blob", &missing]).await;
    report.assert("fail", "read", "us-west", &format!("has blob {missing}"));
}

#[tokio::test]
async fn unreachable_storage_nodes_and_publishers_fail() {
    let (fleet, _) = start(|it| it.regions = 1).await;
    fleet.fault_storage_nodes(json!({"refuse": true})).await;
    fault_publisher(&fleet, json!({"refuse": true})).await;
    let report = doctor(&fleet, &[]).await;
    report.assert("fail", "storage-nodes", "us-west", "no storage node returns metadata");
    report.assert("fail", "publisher", "publisher-1", "is unavailable");
    report.assert("pass", "read", "us-west", "read and verified");
}

#[tokio::test]
async fn an_expired_certificate_fails_on_the_edge_and_at_its_public_url() {
    let (folder, key) = (tempfile::tempdir().unwrap(), rcgen::KeyPair::generate().unwrap());
    let mut params = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
    params.not_after = rcgen::date_time_ymd(2020, 1, 2);
    let files = ["tls.crt", "tls.key"].map(|name| folder.path().join(name));
    std::fs::write(&files[0], params.self_signed(&key).unwrap().pem()).unwrap();
    std::fs::write(&files[1], key.serialize_pem()).unwrap();
    let (mut fleet, _) = start(|topology| {
        topology.edge.listen.tls = Some(([127, 0, 0, 1], 0).into());
        [topology.edge.tls.certificate, topology.edge.tls.key] = files.map(Some);
    })
    .await;
    let url = fleet.tls("").parse().unwrap();
    fleet.restart_edge(1, |config| config.node.url = Some(url)).await;
    let report = doctor(&fleet, &[]).await;
    report.assert("fail", "certificate", "us-west", "expired at 2020-01-02T00:00:00Z");
    report.assert("fail", "certificate", "public URL", "expired at 2020-01-02T00:00:00Z");
    report.assert("fail", "public-url", "eu-west", "certificate");
}

#[tokio::test]
async fn a_stopped_region_a_dead_redis_and_an_unreachable_full_node_are_reported() {
    let (mut fleet, _) = start(|topology| {
        let port = wcdn_dev::ports::quiet().unwrap();
        topology.edge.redis.urls = vec![format!("redis://127.0.0.1:{port}").parse().unwrap()];
    })
    .await;
    let faults = FullNodeFaults { status: Some(StatusCode::BAD_GATEWAY), ..Default::default() };
    fleet.cluster.standin().unwrap().full_node.set_faults(faults);
    let report = doctor(&fleet, &[]).await;
    report.assert("warn", "redis", "eu-west", "unavailable to eu-west-1");
    report.assert("warn", "committee", "", "cannot be refreshed");

    let elsewhere = |config: &mut wcdn_node::Config| {
        config.node.id = "eu-west-2".parse().unwrap();
        (config.node.region, config.node.state_dir) = ("eu-west".parse().unwrap(), None);
    };
    fleet.restart_edge(0, elsewhere).await;
    fleet.operator().sees(3).await;
    doctor(&fleet, &[]).await.assert("fail", "nodes", "us-west", "us-west-1 has stopped");
}

#[tokio::test]
async fn a_skewed_clock_fails() {
    let data = tempfile::tempdir().unwrap();
    let (mut fleet, _) = start(|topology| {
        topology.regions = 1;
        topology.data = Some(data.path().to_owned());
    })
    .await;
    let mut seat = Seat::of(fleet.cluster.control_plane().unwrap(), data.path());
    fleet.cluster.stop_control_plane().await;
    seat.set_clock(3_600);
    let _process = seat.start().await;
    Operator::new(seat.grpc, &seat.key).sees(1).await;
    let report = doctor_at(seat.grpc, &seat.key, &[]).await;
    report.assert("fail", "clock", "us-west-1", "behind the control plane");
    report.assert("warn", "read", "us-west", "no known blob");
}

#[tokio::test]
async fn the_paid_check_finds_an_empty_wallet_and_leaves_no_file() {
    let (fleet, _) = start(|_| {}).await;
    let control_plane = fleet.cluster.control_plane().unwrap();
    let run = async |args: &[&str]| wcdn(control_plane.grpc, &control_plane.key, args).await.1;
    doctor(&fleet, &["--upload", "ops"]).await.assert("fail", "upload", "ops", "ops");
    run(&["vaults", "create", "ops", "--access=public", "--batch=false"]).await;
    let report = doctor(&fleet, &["--upload", "ops"]).await;
    report.assert("pass", "upload", "ops", "every region fetched it");

    fault_publisher(&fleet, json!({"wallet_frost": 0})).await;
    let report = doctor(&fleet, &["--upload", "ops"]).await;
    report.assert("fail", "upload", "ops", "wallet");
    report.assert("fail", "wallet", "", "the wallet is empty");
    assert_eq!(run(&["files", "--vault", "ops"]).await["files"], json!([]));
}
