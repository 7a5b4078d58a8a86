//! Edges whose control plane starts with an empty or a restored database.

use std::{fs, path::Path, time::Duration};

use http::Method;
use tempfile::TempDir;
use tokio::time::interval;
use wcdn_control_plane::{commands, config};
use wcdn_store::{Location, Store};
use wcdn_tests::{
    Fleet,
    client::Client,
    eventually,
    sites::{self, Deployer},
};

use super::DiskFleet;

const HOST: &str = "blog.localhost";
const DATABASE: &str = "control-plane.db";

/// Starts one edge in each region, and deploys a site.
async fn start(regions: usize) -> (DiskFleet, config::Store, TempDir) {
    let data = tempfile::tempdir().unwrap();
    let fleet = Box::pin(DiskFleet::start(|topology| {
        sites::configure(topology);
        topology.regions = regions;
        topology.data = Some(data.path().to_owned());
    }))
    .await;
    let deployer = Deployer { operator: fleet.operator() };
    deployer.create_site("blog").await;
    deployer.deploy("blog", &[("index.html", "home")]).await;
    let path = data.path().join("control-plane").join(DATABASE);
    (fleet, config::Store { path, ..config::Store::default() }, data)
}

/// Moves the database and its spool between two subdirectories of `data`. The keys stay.
fn move_database(data: &Path, from: &str, to: &str) {
    fs::create_dir_all(data.join(to)).unwrap();
    for entry in fs::read_dir(data.join(from)).unwrap().map(Result::unwrap) {
        if entry.file_name().to_string_lossy().starts_with(DATABASE) {
            fs::rename(entry.path(), data.join(to).join(entry.file_name())).unwrap();
        }
    }
}

async fn wait_for_rejection(fleet: &Fleet, edge: usize) {
    eventually("the edge rejects the log", async || {
        fleet.metric_of(edge, "wcdn_unrelated_log", "").await == 1.0
    })
    .await;
}

/// Requests the site until a request fails, and returns its status.
async fn first_failure(url: String) -> u16 {
    let client = Client::default();
    let mut pace = interval(Duration::from_millis(20));
    loop {
        pace.tick().await;
        let reply = client.request(Method::GET, &url).header("host", HOST).send().await;
        if reply.body != "home" {
            return reply.status.as_u16();
        }
    }
}

/// Runs an empty control plane. Edge 1 restarts with its state, and edge 2 without.
async fn run_empty_replacement(fleet: &mut Fleet, data: &Path) {
    let epoch = fleet.metric("wcdn_events_epoch", "").await;
    move_database(data, "control-plane", "real");
    fleet.start_control_plane_unsettled().await;
    Box::pin(fleet.cluster.restart_edge(1, |_| {})).await.unwrap();
    let empty = Some(data.join("empty-edge"));
    Box::pin(fleet.cluster.restart_edge(2, |config| config.node.state_dir = empty)).await.unwrap();

    let operator = fleet.operator();
    let change = operator.begin_purge(&[wcdn_tests::storm::any_blob()]).await;
    let new_epoch = change.last.unwrap().epoch as f64;
    eventually("the empty edge follows the replacement", async || {
        fleet.metric_of(2, "wcdn_events_epoch", "").await == new_epoch
    })
    .await;
    for edge in 0..2 {
        wait_for_rejection(fleet, edge).await;
        eventually("the edge serves its saved site", async || {
            sites::get(fleet, edge, HOST, "/").await.body == "home"
        })
        .await;
        assert_eq!(fleet.metric_of(edge, "wcdn_events_epoch", "").await, epoch);
    }
    fleet.stop_control_plane().await;
    move_database(data, "control-plane", "mistake");
    move_database(data, "real", "control-plane");
}

#[tokio::test(flavor = "multi_thread")]
async fn edges_ignore_an_empty_replacement_and_keep_their_disks_after_the_restore() {
    let (mut fleet, store, data) = Box::pin(start(3)).await;
    let ids = fleet.held_everywhere(0..2).await;
    for edge in 0..2 {
        fleet.wait_until_written(edge, 2).await;
        assert_eq!(sites::get(&fleet, edge, HOST, "/").await.body, "home");
    }
    let backup = data.path().join("backup.db");
    Box::pin(commands::backup(&store, &backup)).await.unwrap();
    fleet.operator().purge(&ids[1..]).await;

    let viewer = first_failure(fleet.edge(0, "/"));
    let recovery = Box::pin(async {
        fleet.stop_control_plane().await;
        Box::pin(run_empty_replacement(&mut fleet, data.path())).await;
        Box::pin(commands::restore(&backup, &store)).await.unwrap();
        fleet.start_control_plane().await;
    });
    tokio::select! {
        () = recovery => {}
        status = viewer => panic!("the site returned {status}"),
    }

    for edge in 0..3 {
        assert_eq!(fleet.metric_of(edge, "wcdn_unrelated_log", "").await, 0.0);
        eventually("the edge serves the restored site", async || {
            sites::get(&fleet, edge, HOST, "/").await.body == "home"
        })
        .await;
    }
    for edge in 0..2 {
        for (id, source) in ids.iter().zip(["disk", "walrus"]) {
            let reply = fleet.client.get(&fleet.edge(edge, &format!("/cdn/{id}"))).await;
            assert_eq!(reply.header("x-source"), source, "edge {edge}");
        }
    }
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edge_that_missed_a_purge_of_the_restored_log_discards_its_disk() {
    let (mut fleet, store, data) = Box::pin(start(1)).await;
    let id = fleet.held_everywhere(0..1).await[0];
    fleet.wait_until_written(0, 1).await;
    // Without the signing key, the edge applies no events.
    let trusted = fleet.cluster.edges()[0].node().config().gossip.issuer_keys.clone();
    let untrusted = vec!["00".repeat(32)];
    let restart = fleet.cluster.restart_edge(0, |config| config.gossip.issuer_keys = untrusted);
    Box::pin(restart).await.unwrap();
    fleet.operator().begin_purge(&[id]).await;
    fleet.stop_control_plane().await;
    let backup = data.path().join("backup.db");
    Box::pin(commands::backup(&store, &backup)).await.unwrap();
    Box::pin(commands::restore(&backup, &store)).await.unwrap();
    let restart = fleet.cluster.restart_edge(0, |config| config.gossip.issuer_keys = trusted);
    Box::pin(restart).await.unwrap();
    fleet.start_control_plane().await;
    fleet.wait_until_ready(0).await;
    assert_eq!(fleet.get(&format!("/cdn/{id}")).await.header("x-source"), "walrus");
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn adoption_makes_an_edge_follow_a_running_replacement() {
    let (mut fleet, store, data) = Box::pin(start(1)).await;
    fleet.stop_control_plane().await;
    move_database(data.path(), "control-plane", "lost");
    fleet.start_control_plane_unsettled().await;
    wait_for_rejection(&fleet, 0).await;

    let store = Box::pin(Store::open(&Location::File(store.path))).await.unwrap();
    assert_eq!(store.unrelated_edges().await.unwrap().len(), 1);
    store.adopt_edges().await.unwrap();
    fleet.settle().await;
    assert!(store.unrelated_edges().await.unwrap().is_empty());
    assert_eq!(fleet.metric("wcdn_unrelated_log", "").await, 0.0);
    assert_eq!(sites::get(&fleet, 0, HOST, "/index.html").await.status, 404);
    store.close().await;
    fleet.stop().await;
}
