//! Edges whose state volume or cache volume is full or read-only.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_control_plane::{commands, config};
use wcdn_proto::{BlobId, Span, pb::admin::v1::NodeState};
use wcdn_tests::{bytes, eventually, operator::line, uploader::Uploader};

use super::process::DiskProcess;
use crate::{
    keep_warm::support::keep_warm_in,
    names::changed,
    support::volume::{Failure, Volume, enter_mount_namespace},
};

const VOLUME_MIB: u64 = 48;

/// Waits until the metric, the status and the doctor report the failure, with its path and cause.
async fn assert_reported(node: &DiskProcess, volume: &Volume, failure: Failure, store: &str) {
    let cause = match failure {
        Failure::Full => "No space left on device",
        Failure::ReadOnly => "Read-only file system",
    };
    let directory = volume.directory();
    let expected = [directory.to_str().unwrap(), store, cause];
    let is_named = |text: &str| expected.iter().all(|part| text.contains(part));
    eventually(&format!("the status names {expected:?}"), async || {
        let serving = node.fleet.operator().status().await.health.unwrap().serving.unwrap();
        is_named(&serving.summary) || serving.details.iter().any(|it| is_named(it))
    })
    .await;
    assert!(node.edge.metric("wcdn_storage_problems", "").await > 0.0);
    let report = api(node, Method::POST, "/doctor").await;
    let is_warning = |check: &Value| {
        check["name"] == "edge-storage" && is_named(check["message"].as_str().unwrap())
    };
    assert!(report["checks"].as_array().unwrap().iter().any(is_warning), "{report}");
}

async fn api(node: &DiskProcess, method: Method, path: &str) -> Value {
    Uploader::of(&node.fleet).ask(method, path, "application/json", "").await.json()
}

async fn status_of(node: &DiskProcess, path: &str) -> StatusCode {
    node.fleet.client.get(&format!("{}/cdn/{path}", node.edge.url)).await.status
}

async fn wait_for_recovery(node: &DiskProcess) {
    eventually("every store is saved", async || {
        node.edge.metric("wcdn_storage_problems", "").await == 0.0
    })
    .await;
}

async fn restart_on_failing_state_volume(failure: Failure) {
    let home = tempfile::tempdir().unwrap();
    let state = Volume::mount(home.path().to_owned(), VOLUME_MIB);
    let cache = tempfile::tempdir().unwrap();
    let state_dir = Some(state.directory());
    let mut node = DiskProcess::start(cache.path(), |it| it.node.state_dir = state_dir).await;
    node.wait_for_state("ready").await;
    node.fleet.operator().sees(1).await;
    let [cached, purged, blocked, blocked_later] = node.fill([9_000; 4]).await;
    let owner = Uploader::of(&node.fleet);
    owner.has_vault(json!({"name": "photos", "access": "public"})).await;
    let file = owner.upload("a.bin", &bytes(9, 100)).await;
    owner.sees(&file, "certified", 0).await;
    eventually("the file is public", async || status_of(&node, "n/photos/a.bin").await == 200)
        .await;
    let private = json!({"access": "private"});
    changed(&node.fleet, &owner, (Method::PATCH, "/vaults/photos"), &private).await;
    node.fleet.operator().purge(&[purged.id]).await;
    node.fleet.operator().block(&[blocked.id]).await;
    node.edge.kill();
    state.fail(failure);

    // Without a control plane, only the saved state knows the confirmed changes.
    node.fleet.stop_control_plane().await;
    node.restart().await;
    node.assert_on_disk(&cached).await;
    node.assert_from_origin(&purged).await;
    assert_eq!(status_of(&node, &blocked.id.to_string()).await, 451);
    assert_ne!(status_of(&node, "n/photos/a.bin").await, 200);

    // The edge misses a block that does not fit in the journal's last page.
    node.edge.kill();
    node.fleet.start_control_plane_unsettled().await;
    let mut ids: Vec<_> = (0..=u8::MAX).map(|n| BlobId::from_bytes([n; 32])).collect();
    ids.push(blocked_later.id);
    let block = node.fleet.operator().begin_block(&ids).await;
    node.fleet.fault_all(json!({"refuse": true})).await;
    node.fleet.fault_storage_nodes(json!({"refuse": true})).await;
    node.restart().await;
    assert_reported(&node, &state, failure, "event journal").await;
    assert_eq!(status_of(&node, &blocked_later.id.to_string()).await, 451);
    eventually("the edge uses its disk cache", async || {
        status_of(&node, &cached.id.to_string()).await == 200
    })
    .await;
    let receipt = node.fleet.operator().receipt(&block).await;
    assert_ne!(line(&receipt, "edge").unwrap().state(), NodeState::Applied);

    state.repair(failure);
    node.fleet.operator().applied_by("edge", &block).await;
    wait_for_recovery(&node).await;
    node.edge.kill();
    node.fleet.stop_control_plane().await;
    node.restart().await;
    assert_eq!(status_of(&node, &blocked_later.id.to_string()).await, 451);
    node.assert_on_disk(&cached).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn an_edge_restarts_on_a_full_state_volume() {
    if enter_mount_namespace("disk::volumes::an_edge_restarts_on_a_full_state_volume") {
        Box::pin(restart_on_failing_state_volume(Failure::Full)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn an_edge_restarts_on_a_read_only_state_volume() {
    if enter_mount_namespace("disk::volumes::an_edge_restarts_on_a_read_only_state_volume") {
        Box::pin(restart_on_failing_state_volume(Failure::ReadOnly)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn a_new_edge_that_can_save_nothing_enforces_blocks() {
    if !enter_mount_namespace("disk::volumes::a_new_edge_that_can_save_nothing_enforces_blocks") {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let volume = Volume::mount(home.path().to_owned(), VOLUME_MIB);
    volume.fail(Failure::ReadOnly);
    let node = DiskProcess::start(&volume.directory().join("cache"), |config| {
        config.node.state_dir = Some(volume.directory().join("state"));
        config.control.start_grace = Span::secs(1);
    })
    .await;
    assert_reported(&node, &volume, Failure::ReadOnly, "event journal").await;
    let blob = node.store(1, 9_000).await;
    node.assert_from_origin(&blob).await;
    let block = node.fleet.operator().begin_block(&[blob.id]).await;
    let url = format!("{}/cdn/{}", node.edge.url, blob.id);
    eventually("the block is enforced", async || {
        // The edge resets a response that is in progress when the block arrives.
        let response = node.fleet.client.request(http::Method::GET, &url).response().await;
        response.is_ok_and(|response| response.status() == 451)
    })
    .await;

    volume.repair(Failure::ReadOnly);
    node.fleet.operator().applied_by("edge", &block).await;
    wait_for_recovery(&node).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn an_edge_follows_a_restore_that_it_cannot_save() {
    if !enter_mount_namespace("disk::volumes::an_edge_follows_a_restore_that_it_cannot_save") {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let state = Volume::mount(home.path().to_owned(), VOLUME_MIB);
    let cache = tempfile::tempdir().unwrap();
    let state_dir = Some(state.directory());
    let mut node = DiskProcess::start(cache.path(), |it| it.node.state_dir = state_dir).await;
    node.wait_for_state("ready").await;
    node.fleet.operator().sees(1).await;
    let [cached, purged, blocked] = node.fill([9_000; 3]).await;
    // Without the lineage in this file, the edge would discard its disk cache in a new epoch.
    eventually("the names are saved", async || state.directory().join("names").exists()).await;
    node.edge.kill();
    state.fail(Failure::ReadOnly);

    // The restore starts a log epoch, so the edge needs a snapshot. It contains the purge.
    node.fleet.stop_control_plane().await;
    let path = node.data.path().join("control-plane/control-plane.db");
    let store = config::Store { path, ..config::Store::default() };
    let backup = node.data.path().join("backup.db");
    Box::pin(commands::backup(&store, &backup)).await.unwrap();
    Box::pin(commands::restore(&backup, &store)).await.unwrap();
    node.fleet.start_control_plane_unsettled().await;
    let purge = node.fleet.operator().begin_purge(&[purged.id]).await;
    node.restart().await;
    assert_reported(&node, &state, Failure::ReadOnly, "event journal").await;
    node.assert_on_disk(&cached).await;
    node.assert_from_origin(&purged).await;

    let block = node.fleet.operator().begin_block(&[blocked.id]).await;
    eventually("the block is enforced", async || {
        status_of(&node, &blocked.id.to_string()).await == 451
    })
    .await;
    assert_eq!(node.edge.metric("wcdn_gossip_catch_ups_total", "snapshot").await, 1.0);
    for change in [&purge, &block] {
        let receipt = node.fleet.operator().receipt(change).await;
        assert!(line(&receipt, "edge").is_none_or(|it| it.state() != NodeState::Applied));
    }

    state.repair(Failure::ReadOnly);
    node.fleet.operator().applied_by("edge", &block).await;
    wait_for_recovery(&node).await;
    node.edge.kill();
    node.fleet.stop_control_plane().await;
    node.restart().await;
    assert_eq!(status_of(&node, &blocked.id.to_string()).await, 451);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn a_full_cache_volume_is_the_reason_that_a_vault_is_cold() {
    if !enter_mount_namespace(
        "disk::volumes::a_full_cache_volume_is_the_reason_that_a_vault_is_cold",
    ) {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let cache = Volume::mount(home.path().to_owned(), VOLUME_MIB);
    let node = DiskProcess::start(&cache.directory(), |_| {}).await;
    node.wait_for_state("ready").await;
    node.fleet.operator().sees(1).await;
    cache.fail(Failure::Full);
    let owner = Uploader::of(&node.fleet);
    owner.has_vault(json!({"name": "photos", "access": "public"})).await;
    let file = owner.upload("a.bin", &bytes(1, 9_000)).await;
    owner.sees(&file, "certified", 0).await;
    let path = "/vaults/photos/keep-warm";
    let enabled = owner.ask(Method::PUT, path, "application/json", r#"{"enabled": true}"#).await;
    assert_eq!(enabled.status, StatusCode::OK);

    assert_reported(&node, &cache, Failure::Full, "warm index").await;
    let progress = api(&node, Method::GET, path).await["progress"][0].take();
    let cold = progress["cold"].as_array().unwrap();
    let has_reason = |reason: &str| cold.iter().any(|it| it["reason"] == reason);
    assert!(has_reason("storage_failing") && !has_reason("fetching"), "{progress}");

    cache.repair(Failure::Full);
    keep_warm_in(&owner, "photos", progress["region"].as_str().unwrap()).await;
    wait_for_recovery(&node).await;
}
