//! The system with each part in a process of its own, as `wcdn-dev --processes` runs it.

use std::{fs::File, os::unix::fs::MetadataExt as _, path::Path, process::Stdio};

use http::{Method, StatusCode};
use tokio::process::{Child, Command};
use wcdn_dev::{ProcessCluster, Topology, apart::ProcessInfo};
use wcdn_proto::pb::admin::v1::NodeState;
use wcdn_tests::{
    bytes, client::Client, eventually, operator::Operator, program::program, signal::Signal,
};

fn topology(data: &Path) -> Topology {
    let mut topology = Topology::for_tests();
    topology.control_plane = true;
    topology.data = Some(data.to_owned());
    topology
}

pub(crate) async fn store(apart: &ProcessCluster, body: bytes::Bytes) -> String {
    let publisher = &apart.ground().standin().expect("it has a Walrus").publisher_url;
    let url = format!("{publisher}/v1/blobs");
    let reply = Client::default().request(Method::PUT, &url).body(body).send().await;
    let id = reply.json()["newlyCreated"]["blobObject"]["blobId"].clone();
    id.as_str().expect("it is new").to_owned()
}

/// Kills the process of a part, and waits until it is gone with its ports.
pub(crate) async fn kill(run: &ProcessInfo) {
    Signal::Kill.send(run.pid);
    let process = format!("/proc/{}", run.pid);
    eventually("the process is gone", || async { !Path::new(&process).exists() }).await;
}

pub(crate) async fn again(run: &ProcessInfo, admin: &str) -> Child {
    let mut words = run.command.split_whitespace();
    let mut command = Command::new(words.next().expect("a program"));
    // Appends to the log of the first run, which a failed test prints.
    let config = Path::new(words.clone().last().expect("a configuration file"));
    let log = File::options().append(true).open(config.with_extension("log")).unwrap();
    command.args(words).stdout(Stdio::null()).stderr(log).kill_on_drop(true);
    let child = command.spawn().expect("it starts");
    wait_until_ready(admin).await;
    child
}

async fn wait_until_ready(admin: &str) {
    let url = format!("{admin}/readyz");
    eventually("it is ready", || async {
        let answer = Client::default().request(Method::GET, &url).response().await;
        answer.is_ok_and(|answer| answer.status() == StatusCode::OK)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edge_and_the_control_plane_are_killed_and_started_again_as_the_banner_says() {
    let data = tempfile::tempdir().unwrap();
    let topology = topology(data.path());
    let apart = ProcessCluster::start(&topology).await.unwrap();
    let control_plane = apart.control_plane();
    let operator = Operator::new(control_plane.grpc, &control_plane.key);
    operator.sees(3).await;
    // An edge has a session before it has applied its first snapshot, and returns 503 until then.
    for edge in apart.edges() {
        wait_until_ready(&edge.admin_url).await;
    }
    let id = store(&apart, bytes(4_000, 1)).await;
    let source = async |url: &str| {
        let reply = Client::default().get(&format!("{url}/cdn/{id}")).await;
        assert_eq!(reply.status, StatusCode::OK, "{url}: {:?}", reply.body);
        reply.header("x-cache").to_owned()
    };
    for edge in apart.edges() {
        assert_eq!(source(&edge.url).await, "MISS");
        assert_eq!(source(&edge.url).await, "HIT");
    }

    let victim = &apart.edges()[2];
    kill(&victim.run).await;
    let change = operator.begin_purge(&[&id]).await;
    let _edge = again(&victim.run, &victim.admin_url).await;
    operator.complete(&change).await;
    for edge in apart.edges() {
        assert_eq!(source(&edge.url).await, "MISS", "{}", edge.name);
    }

    kill(&control_plane.run).await;
    for edge in apart.edges() {
        assert_eq!(source(&edge.url).await, "HIT", "{}", edge.name);
        let ready = Client::default().get(&format!("{}/readyz", edge.admin_url)).await;
        assert_eq!(ready.status, StatusCode::OK);
    }
    let _control_plane =
        again(&control_plane.run, &format!("http://{}", control_plane.admin)).await;
    operator.sees(3).await;
    let receipt = operator.purge(&[&id]).await;
    assert!(receipt.nodes.iter().all(|node| node.state() == NodeState::Applied), "{receipt:?}");
    apart.stop().await;
}

/// Stops it while it makes an account at Tusky, which takes minutes: its stand-in Walrus serves by then.
const STOPPED: &str = r#"
ip link set lo up
"$0" --processes --data data --tusky-files 100000 2> log &
until (exec 3<> /dev/tcp/127.0.0.1/4590) 2> /dev/null; do kill -0 $! && sleep 0.1 || exit; done
kill $! && wait $!
"#;

#[test]
#[ignore = "needs Linux namespaces"]
fn whoever_stops_it_while_it_starts_does_not_wait_until_it_has() {
    let home = tempfile::tempdir().unwrap();
    let mut shell = std::process::Command::new("timeout");
    shell.args(["60", "unshare"]);
    if std::fs::metadata(home.path()).unwrap().uid() != 0 {
        shell.args(["--map-current-user", "--keep-caps"]);
    }
    shell.args(["--net", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", STOPPED]);
    let output = shell.arg(program("wcdn-dev")).current_dir(home.path()).output().unwrap();
    let log = std::fs::read_to_string(home.path().join("log")).unwrap_or_default();
    assert!(output.status.success(), "{output:?}\n{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_outlives_a_restart_of_everything() {
    let data = tempfile::tempdir().unwrap();
    let apart = ProcessCluster::start(&topology(data.path())).await.unwrap();
    let operator = Operator::new(apart.control_plane().grpc, &apart.control_plane().key);
    operator.sees(3).await;
    let id = store(&apart, bytes(4_000, 2)).await;
    operator.block(&[&id]).await;
    apart.stop().await;

    let apart = ProcessCluster::start(&topology(data.path())).await.unwrap();
    for edge in apart.edges() {
        let reply = Client::default().get(&format!("{}/cdn/{id}", edge.url)).await;
        assert_eq!(reply.status, StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS, "{}", edge.name);
    }
    apart.stop().await;
}
