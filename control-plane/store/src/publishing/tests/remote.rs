//! Bytes that Tusky is to store.

use super::*;
use crate::vaults::change::VaultChange;

on_both!(
    tusky_location_is_tracked_until_walrus_has_the_blob,
    announced_id_survives_a_change_of_storage_backend,
);

/// Has this endpoint store the vault; publishers, if it has no name.
async fn is_stored_by(scene: &Scene, backend: &str) {
    let (backend, by) = (Some(backend.to_owned()), Author::internal("test"));
    let change = VaultChange { backend, epochs: Some(0), ..VaultChange::default() };
    scene.store.update_vault(&scene.vault.id, 0, change, &by).await.unwrap().unwrap();
}

async fn tusky_location_is_tracked_until_walrus_has_the_blob(on: Backend) {
    let scene = scene(on, false, false).await;
    let (store, fence, id) = (&scene.store, scene.fence, key(1));
    is_stored_by(&scene, "tusky").await;
    scene.upload("a", 1, 0).await;
    let place = store.remote_destination(&id, "tusky").await.unwrap().unwrap();
    assert_eq!((place.vault.as_str(), place.name.as_str()), ("photos", "a"));
    assert_eq!(store.remote_destination(&id, "another").await.unwrap(), None);
    store.set_remote_file(fence, &id, "tusky", "991f", &place.file).await.unwrap();
    store.schedule_remote_check(fence, &id, "wait", now_ms()).await.unwrap();
    let open = scene.open_at(BackendKind::Tusky).await.remove(0);
    assert_eq!((open.backend.as_str(), open.remote.as_str()), ("tusky", "tusky 991f"));
    assert_eq!(scene.version("a").await.stored.state, VersionState::Storing);
    store.clear_remote_file(fence, &id).await.unwrap();
    assert!(scene.open_at(BackendKind::Tusky).await[0].remote.is_empty(), "it is sent anew");

    // Its bytes come again, and Walrus may have them no more: nobody says when they end.
    store.set_remote_file(fence, &id, "tusky", "991f", &place.file).await.unwrap();
    scene.certify_for(26, 1, &[(1, ContentId::Blob(id.blob()))], 0, 0).await;
    scene.upload("again", 1, 0).await;
    let open = scene.open_at(BackendKind::Tusky).await.remove(0);
    assert_eq!((open.end_epoch, open.remote.as_str()), (Some(0), ""), "it may be gone there");
    store.schedule_remote_check(fence, &id, "wait", now_ms()).await.unwrap();
    let stored = scene.version("a").await.stored;
    assert_eq!((stored.state, stored.problem.as_str()), (VersionState::Certified, ""));
}

async fn announced_id_survives_a_change_of_storage_backend(on: Backend) {
    let scene = scene(on, false, false).await;
    let ids = |open: Vec<PendingBlob>| open.into_iter().map(|it| it.id).collect::<Vec<_>>();
    scene.upload("told", 1, 0).await;
    is_stored_by(&scene, "tusky").await;
    scene.upload("not yet", 2, 0).await;
    assert_eq!(ids(scene.open().await), [key(1)]);
    assert_eq!(ids(scene.open_at(BackendKind::Tusky).await), [key(2)]);
    is_stored_by(&scene, "").await;
    assert_eq!(scene.open().await.len(), 2);
    assert!(scene.open_at(BackendKind::Tusky).await.is_empty());
}
