//! Batches, differences, resumption and copies from peers.

use std::sync::atomic::AtomicU64;

use futures_util::future::join_all;

use super::*;
use crate::hosting::manifests::Prefetch;

/// Encodes a manifest that needs several messages.
fn large_manifest(build: &str) -> Bytes {
    let path = |number: u32| blake3::hash(format!("{build}{number}").as_bytes()).to_string();
    let paths: Vec<String> = (0..1_000).map(path).collect();
    let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
    wire_manifest(&paths, "").encode_to_vec().into()
}

struct Scene {
    _dir: tempfile::TempDir,
    api: FakeControlPlane,
    hosting: Hosting,
}

impl Scene {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let api = FakeControlPlane::default();
        let hosting = start(dir.path(), Some(&api));
        Self { _dir: dir, api, hosting }
    }

    /// Prefetches a manifest, and returns the number of bytes that the control plane sent if the edge stored it.
    async fn transfer(&self, id: &str, manifest: &Bytes) -> Option<usize> {
        self.api.0.lock().manifest = Some(manifest.clone());
        self.hosting.prefetch(vec![id.to_owned()], Prefetch::Few, None).await;
        let sent = std::mem::take(&mut self.api.0.lock().sent_bytes);
        let stored = self.hosting.stored_manifest(id).await?;
        assert_eq!(blake3::hash(&stored), blake3::hash(manifest));
        Some(sent)
    }
}

fn ids(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("{number}-tag")).collect()
}

#[tokio::test]
async fn many_manifests_take_one_round_of_calls() {
    let scene = Scene::new();
    let outcomes = scene.hosting.prefetch(ids(20), Prefetch::Few, None).await;
    assert_eq!(outcomes.values().filter(|it| matches!(it, Ok(Some(_)))).count(), 20);
    assert_eq!(scene.api.take_calls(), ["manifest"; 4]);
}

#[tokio::test]
async fn batches_stop_when_their_space_is_used_up() {
    let scene = Scene::new();
    let space = AtomicU64::new(1);
    let outcomes = scene.hosting.prefetch(ids(20), Prefetch::Few, Some(&space)).await;
    let skipped = outcomes.values().filter(|it| **it == Ok(None)).count();
    assert!((16..20).contains(&skipped), "{outcomes:?}");
}

#[tokio::test]
async fn a_new_tag_of_an_earlier_deploy_transfers_nothing() {
    let scene = Scene::new();
    let first = large_manifest("first");
    assert_eq!(scene.transfer("a-1", &first).await, Some(first.len()));
    scene.transfer("b-1", &large_manifest("second")).await.unwrap();
    assert_eq!(scene.transfer("a-2", &first).await, Some(0));
}

#[tokio::test]
async fn an_interrupted_download_resumes() {
    let scene = Scene::new();
    let manifest = large_manifest("first");
    scene.api.0.lock().max_messages = Some(1);
    assert_eq!(scene.transfer("a-1", &manifest).await, None);
    scene.api.0.lock().max_messages = None;
    let sent = scene.transfer("a-1", &manifest).await.unwrap();
    assert!(sent <= manifest.len() - (64 << 10), "{sent}");
}

#[tokio::test]
async fn a_copy_from_a_peer_must_match_the_digest_unless_no_control_plane_responds() {
    let scene = Scene::new();
    let shared = large_manifest("first");
    let other = large_manifest("second");
    scene.api.0.lock().peer_copy = Some(shared.clone());
    assert_eq!(scene.transfer("a-1", &shared).await, Some(0));
    assert_eq!(scene.transfer("b-1", &other).await, Some(other.len()));
    scene.api.0.lock().failing = Some(("manifest", CallError::NotConnected));
    assert!(scene.transfer("c-1", &shared).await.is_some());
}

#[tokio::test]
async fn stalled_loads_of_one_owner_leave_a_slot_for_another() {
    let scene = Scene::new();
    let stalled = FakeControlPlane::default();
    stalled.0.lock().is_stalled = true;
    let clients = Clients::new(&Config::default().limits);
    let load = async |id: &str, owner: &str, api: &FakeControlPlane| {
        let pay = || Ok::<_, Infallible>(clients.own_account().charge().unwrap());
        scene.hosting.manifests.load(id, OwnerKey::new(owner), false, Ok(api), pay).await.unwrap()
    };
    let ids = ids(10);
    let greedy = join_all(ids.iter().map(|id| load(id, "greedy", &stalled)));
    let other = Box::pin(async {
        // Two slots are shared, and the rest are reserved.
        while stalled.0.lock().calls.len() < 2 {
            tokio::task::yield_now().await;
        }
        load("other-tag", "other", &scene.api).await
    });
    tokio::select! {
        _ = greedy => panic!("the stalled loads ended"),
        loaded = other => loaded.unwrap(),
    };
}
