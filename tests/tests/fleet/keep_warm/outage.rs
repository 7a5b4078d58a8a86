//! A region of edge processes that are killed, lose their disks, and lose everything outside the region.

use std::{fs, net::SocketAddr, path::PathBuf};

use futures_util::future::join_all;
use http::Method;
use serde_json::{Value, json};
use wcdn_dev::ports;
use wcdn_tests::{Fleet, eventually, program::EdgeProcess};

use super::{
    library::{self, File, Library, aggregator_requests},
    support::{enable_disk, wait_until_warm},
};
use crate::{
    names::changed,
    support::account::{Account, success, text},
};

const REGION: &str = "us-west";
const EDGES: [&str; 3] = ["us-west-1", "us-west-2", "us-west-3"];

struct Region {
    edges: Vec<EdgeProcess>,
    fleet: Fleet,
}

impl Region {
    async fn start() -> Self {
        let fleet = Box::pin(Fleet::with(|topology| {
            library::configure(topology);
            topology.edges_per_region = 0;
        }))
        .await;
        let stable_address = || SocketAddr::from(([127, 0, 0, 1], ports::quiet().unwrap()));
        let mut edges = Vec::new();
        for name in EDGES {
            let edge = EdgeProcess::of(&fleet, fleet.cluster.data_dir(), name, |config| {
                library::configure_edge(config);
                enable_disk(config, &disk_directory(&fleet, name));
                config.node.region = REGION.parse().unwrap();
                config.walrus.n_shards = fleet.encoding.n_shards();
                // Without a control plane, restarted edges find each other at their previous addresses.
                config.gossip.listen = Some(stable_address());
                config.listen.peer = Some(stable_address());
            });
            edges.push(Box::pin(edge).await);
        }
        let region = Self { edges, fleet };
        region.settle().await;
        region
    }

    /// Waits until the control plane and the edges know each other.
    async fn settle(&self) {
        self.fleet.operator().sees(EDGES.len()).await;
        self.wait_for_peers_and_disks().await;
        for (name, edge) in EDGES.iter().zip(&self.edges) {
            let saved_peers = state_directory(&self.fleet, name).join("peers");
            eventually(&format!("{name} has saved its peers and loaded the vaults"), async || {
                saved_peers.exists()
                    && edge.metric("wcdn_storage_nodes", "").await > 0.0
                    && edge.metric("wcdn_vaults_ready", "").await == 1.0
            })
            .await;
        }
    }

    async fn wait_for_peers_and_disks(&self) {
        for (name, edge) in EDGES.iter().zip(&self.edges) {
            let has_peers = async || edge.metric("wcdn_peer_nodes", "").await == EDGES.len() as f64;
            eventually(&format!("{name} knows its peers"), has_peers).await;
            let has_disk = async || edge.metric("wcdn_disk_state", "ready").await == 1.0;
            eventually(&format!("the disk of {name} is ready"), has_disk).await;
        }
    }

    /// Waits until every edge has saved the current settings of all vaults.
    async fn wait_for_vault_checkpoints(&self, operator: &Account) {
        // An edge loads this vault no earlier than those that changed before it.
        const MARKER: &str = "checkpoint-marker";
        operator.rest.has_vault(json!({"name": MARKER})).await;
        for name in EDGES {
            let path = state_directory(&self.fleet, name).join("vaults");
            eventually(&format!("{name} has saved the vaults"), async || {
                fs::read(&path).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(MARKER))
            })
            .await;
        }
    }

    /// Kills every edge, stops Walrus and the control plane, and starts the edges again.
    async fn restart_in_isolation(&mut self) {
        self.edges.iter_mut().for_each(EdgeProcess::kill);
        self.fleet.fault_all(json!({"refuse": true})).await;
        self.fleet.fault_storage_nodes(json!({"refuse": true})).await;
        self.fleet.stop_control_plane().await;
        join_all(self.edges.iter_mut().map(EdgeProcess::start_again)).await;
        self.wait_for_peers_and_disks().await;
    }

    async fn assert_served(&self, library: &Library) {
        for (name, edge) in EDGES.iter().zip(&self.edges) {
            library.assert_served(&edge.url, name).await;
        }
    }
}

fn state_directory(fleet: &Fleet, edge: &str) -> PathBuf {
    fleet.cluster.data_dir().join("edges").join(edge)
}

fn disk_directory(fleet: &Fleet, edge: &str) -> PathBuf {
    fleet.cluster.data_dir().join("disks").join(edge)
}

#[tokio::test]
async fn killed_edges_serve_every_warm_file_without_walrus_or_a_control_plane() {
    let mut region = Box::pin(Region::start()).await;
    let mut library = Box::pin(Library::upload(&region.fleet)).await;
    let operator = &library.operator;
    // The event omits this header, so the journal cannot restore the name. Only the index has it.
    let header = Some(("content-disposition", "attachment; filename=report.txt"));
    success(operator.s3_with(Method::PUT, "/plain/download.txt", header, "download").await);
    library.files.push(File::named("plain", "download.txt", "download".into()));
    operator.store("plain", "overwritten.txt", "first version").await;
    operator.run("vaults create www --website --batch=false --keep-warm --access public").await;
    operator.store("www", "dir/index.html", "folder page").await;
    library.files.push(File::named("www", "dir/", "folder page".into()));
    wait_until_warm(&operator.rest, "www", &[REGION]).await;
    let deleted = operator.store("plain", "deleted.txt", "deleted").await;
    library.wait_until_warm(&[REGION]).await;
    region.wait_for_vault_checkpoints(operator).await;
    // One edge also caches the names that are about to change. No other file is read before the outage.
    for name in ["overwritten.txt", "deleted.txt"] {
        let url = format!("{}/cdn/n/plain/{name}", region.edges[0].url);
        let reply = region.fleet.client.get(&url).await;
        assert_eq!(reply.status, 200, "{name}: {reply:?}");
    }

    operator.store("plain", "overwritten.txt", "second version").await;
    library.files.push(File::named("plain", "overwritten.txt", "second version".into()));
    library.wait_until_warm(&[REGION]).await;
    let path = format!("/files/{}", text(&deleted["id"]));
    changed(&region.fleet, &operator.rest, (Method::DELETE, &path), &Value::Null).await;
    Box::pin(region.restart_in_isolation()).await;

    region.assert_served(&library).await;
    for (name, edge) in EDGES.iter().zip(&region.edges) {
        // Only a control plane can confirm that a name does not exist.
        for (path, statuses) in
            [("plain/deleted.txt", [404, 503]), ("members/with-key.bin", [401, 403])]
        {
            let reply = region.fleet.client.get(&format!("{}/cdn/n/{path}", edge.url)).await;
            assert!(statuses.contains(&reply.status.as_u16()), "{name}, {path}: {reply:?}");
        }
    }

    // Only a peer's index can list the blobs for an edge that loses its disk during the outage.
    region.edges[0].kill();
    fs::remove_dir_all(disk_directory(&region.fleet, EDGES[0])).unwrap();
    region.edges[0].start_again().await;
    region.wait_for_peers_and_disks().await;
    let emptied = &region.edges[0];
    let is_refilling = async || emptied.metric("wcdn_disk_records", "").await > 0.0;
    eventually("the edge refills before any read", is_refilling).await;
    assert!(disk_directory(&region.fleet, EDGES[0]).join("warm-index.redb").exists());
    library.assert_served(&emptied.url, "the edge that lost its disk").await;
}

#[tokio::test]
async fn replaced_edges_lost_edges_and_first_reads_need_no_aggregator() {
    let mut region = Box::pin(Region::start()).await;
    let library = Box::pin(Library::upload(&region.fleet)).await;
    library.wait_until_warm(&[REGION]).await;
    let requests = aggregator_requests(&region.fleet).await;

    // No original copy outlasts the loop, and each blob's first owner is empty once.
    for (n, name) in EDGES.into_iter().enumerate() {
        region.edges[n].kill();
        fs::remove_dir_all(disk_directory(&region.fleet, name)).unwrap();
        fs::remove_dir_all(state_directory(&region.fleet, name)).unwrap();
        region.edges[n].start_again().await;
        region.settle().await;
        library.wait_until_warm(&[REGION]).await;
        assert_eq!(aggregator_requests(&region.fleet).await, requests, "after replacing {name}");
    }

    let lookups =
        || join_all(region.edges.iter().map(|it| it.metric("wcdn_names_asked_total", "")));
    let before = lookups().await;
    region.assert_served(&library).await;
    assert_eq!(lookups().await, before, "name lookups of each edge");
    assert_eq!(aggregator_requests(&region.fleet).await, requests, "after the first reads");

    // Once the other two edges have taken over the copies of a lost one, each of them has every file.
    region.edges[2].kill();
    library.wait_until_warm(&[REGION]).await;
    region.edges[1].kill();
    region.edges[0].start_again().await;
    let last = &region.edges[0];
    let has_disk = async || last.metric("wcdn_disk_state", "ready").await == 1.0;
    eventually("the disk of the last edge is ready", has_disk).await;
    library.assert_served(&last.url, "the last edge").await;
    assert_eq!(aggregator_requests(&region.fleet).await, requests, "after losing two edges");
}
