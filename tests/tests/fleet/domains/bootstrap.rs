//! New edges in a region that has lost its control plane.

use wcdn_gossip::frame::SigningKey;
use wcdn_node::Config;
use wcdn_tests::{region, uploader::Uploader};

use super::*;
use crate::names::{changed, signed_urls::link_of_new_key};

const DOMAIN: &str = "www.customer.test";

/// Replaces an edge with one that has the state directory `dir`, and knows only edge `seed`.
async fn replace(
    fleet: &mut Fleet,
    edge: usize,
    seed: usize,
    dir: &Path,
    change: impl FnOnce(&mut Config),
) {
    let seed = fleet.cluster.edges()[seed].node().config().gossip.advertise.unwrap();
    let restarting = fleet.cluster.restart_edge(edge, |config| {
        config.node.state_dir = Some(dir.to_owned());
        config.gossip.seeds = vec![seed.to_string()];
        config.ready_requires_state = true;
        config.control.start_grace = Span::secs(600);
        change(config);
    });
    Box::pin(restarting).await.unwrap();
}

async fn readiness(fleet: &Fleet, edge: usize) -> Reply {
    fleet.client.get(&format!("{}/readyz", fleet.cluster.edges()[edge].admin_url)).await
}

async fn wait_until_ready(fleet: &Fleet, edge: usize) {
    eventually("the edge is ready", async || readiness(fleet, edge).await.status == 200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn new_edges_serve_what_their_peers_confirmed_without_a_control_plane() {
    let dns = NameServer::start().await;
    let data = tempfile::tempdir().unwrap();
    let (mut fleet, deployer, _certificate) = start(&dns, |topology| {
        region::reading_through_each_other(topology);
        topology.regions = 1;
    })
    .await;
    let api = Api::of(&fleet);
    let root = data.path().join("root.pem");
    api.verify(&dns, "blog", DOMAIN).await;
    assert!(api.upload(DOMAIN, DOMAIN, &root).await.0.status.is_success());
    eventually("the certificate is served", async || {
        curl(&fleet, 0, DOMAIN, &root).await.is_some()
    })
    .await;
    deployer.create_site("gone").await;
    deployer.deploy("gone", &[("index.html", "gone")]).await;
    deployer.delete_site("gone").await;
    let owner = Uploader::of(&fleet);
    for vault in ["notes", "diary"] {
        owner.has_vault(json!({ "name": vault })).await;
        let file = owner.upload_to(vault, "a.txt", &vault.into()).await;
        owner.sees(&file, "certified", 0).await;
    }
    changed(&fleet, &owner, (Method::PATCH, "/vaults/diary"), &json!({"access": "private"})).await;
    let revoked = link_of_new_key(&fleet, "ann", json!({"vault": "diary", "path": "a.txt"})).await;
    deployer.operator.complete(&deployer.operator.revoke_key("ann").await).await;
    let blocked = fleet.store("blocked".into()).await;
    let blocked_path = format!("/cdn/{blocked}");
    deployer.operator.block(&[blocked]).await;
    let region = fleet.cluster.edges()[0].region.clone();
    api.ok(Method::POST, &format!("/regions/{region}/drain"), json!({"force": true})).await;
    eventually("the region is drained", async || fleet.get("/health").await.status == 503).await;
    assert_eq!(fleet.get("/cdn/n/notes/a.txt").await.body, "notes");
    let denied = fleet.get("/cdn/n/diary/a.txt").await.status;
    assert!(denied.is_client_error());
    fleet.stop_control_plane().await;

    let assert_serves = async |fleet: &Fleet, edge: usize| {
        wait_until_ready(fleet, edge).await;
        let page = sites::get(fleet, edge, "blog.localhost", "/").await;
        assert_eq!(page.body, "blog");
        assert!(page.header("cache-status").contains("unconfirmed"), "{page:?}");
        assert_eq!(curl(fleet, edge, DOMAIN, &root).await.as_deref(), Some("blog"));
        let get = async |path: &str| fleet.client.get(&fleet.edge(edge, path)).await;
        assert_eq!(get("/cdn/n/notes/a.txt").await.body, "notes");
        assert_eq!(get("/cdn/n/diary/a.txt").await.status, denied);
        assert_eq!(get(&revoked).await.status, 403);
        assert_eq!(get(&blocked_path).await.status, 451);
        assert_eq!(get("/health").await.body, "region_drained");
    };

    // Edge 1 cannot verify the state, so it stays empty. Edge 2 starts with no other seed.
    let trusted = fleet.cluster.edges()[1].node().config().gossip.issuer_keys.clone();
    replace(&mut fleet, 1, 0, &data.path().join("1"), |config| {
        config.gossip.issuer_keys = vec![SigningKey::from_seed(&[9; 32]).public().to_string()];
        config.control.start_grace = Span::millis(10);
    })
    .await;
    replace(&mut fleet, 2, 1, &data.path().join("2"), |_| {}).await;
    assert_serves(&fleet, 2).await;
    assert!(sites::get(&fleet, 2, "gone.localhost", "/").await.status.as_u16() >= 400);
    eventually("the empty edge reports why it is not ready", async || {
        let reply = readiness(&fleet, 1).await;
        reply.status == 503 && reply.body.starts_with(b"starting\nedge ")
    })
    .await;
    assert_eq!(fleet.client.get(&fleet.edge(1, "/health")).await.body, "sites_not_loaded");

    // The copy and its proof survive a restart, and supply edges after the last original one is gone.
    replace(&mut fleet, 2, 1, &data.path().join("2"), |_| {}).await;
    wait_until_ready(&fleet, 2).await;
    replace(&mut fleet, 0, 2, &data.path().join("0"), |_| {}).await;
    replace(&mut fleet, 1, 2, &data.path().join("1"), |config| config.gossip.issuer_keys = trusted)
        .await;
    for edge in 0..3 {
        assert_serves(&fleet, edge).await;
    }

    fleet.start_control_plane().await;
    fleet.operator().unblock(&[blocked]).await;
    assert_eq!(fleet.get(&blocked_path).await.body, "blocked");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_first_install_becomes_ready_with_and_without_a_control_plane() {
    let data = tempfile::tempdir().unwrap();
    let mut fleet = Fleet::single(|topology| {
        topology.control_plane = true;
        topology.peers = true;
        topology.edge.ready_requires_state = true;
    })
    .await;
    fleet.stop_control_plane().await;
    fleet
        .restart_edge(0, |config| {
            config.node.state_dir = Some(data.path().to_owned());
            config.control.start_grace = Span::millis(10);
        })
        .await;
    assert_eq!(readiness(&fleet, 0).await.status, 200);
    assert_eq!(fleet.get("/health").await.body, "sites_not_loaded");
}
