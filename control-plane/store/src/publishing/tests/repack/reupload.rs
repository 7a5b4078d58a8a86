//! Uploads that repair the files of an expired quilt.

use super::*;

on_both!(
    ids_pins_and_blocks_follow_a_reuploaded_file,
    a_patch_id_never_resolves_to_itself,
    an_upload_leaves_its_quilt_only_after_the_expiry,
);

/// Certifies a quilt of these uploads until epoch 50.
async fn store_in(scene: &Scene, quilt: u8, files: &[u8]) {
    let files = Vec::from_iter(files.iter().map(|&n| (n, content(quilt, n))));
    commit(scene, Action::Certify(Box::new(scene.certification(5, quilt, &files, 50, 0)))).await;
}

async fn ids_pins_and_blocks_follow_a_reuploaded_file(on: Backend) {
    let scene = with_quilt(on).await;
    commit(&scene, Action::Pin { ids: vec![blob(OLD)], note: String::new() }).await;
    scene.store.expire_blobs(scene.fence, 40).await.unwrap();
    for n in 1..=4 {
        scene.upload(&n.to_string(), n, 0).await;
    }
    block(&scene, content(OLD, 2)).await;
    store_in(&scene, NEW, &[1, 2]).await;
    store_in(&scene, NEWEST, &[3, 4]).await;
    assert_eq!(current(&scene, patch(OLD, 1)).await, Some(patch(NEW, 1)));
    assert!(blocked_patches(&scene).await.contains(&content(NEW, 2)));
    for quilt in [OLD, NEW, NEWEST] {
        assert_eq!(scene.store.pin(&blob(quilt)).await.unwrap().is_some(), quilt != OLD);
    }
}

async fn a_patch_id_never_resolves_to_itself(on: Backend) {
    let scene = with_quilt(on).await;
    scene.store.expire_blobs(scene.fence, 40).await.unwrap();
    scene.upload("1", 1, 0).await;
    let planned = [(key(1), Some(content(OLD, 1)))];
    scene.store.assign_patch_ids(scene.fence, scene.vault.id.as_str(), &planned).await.unwrap();
    assert_eq!(current(&scene, patch(OLD, 1)).await, None);
    store_in(&scene, OLD, &[1]).await;
    assert_eq!(current(&scene, patch(OLD, 1)).await, None);
}

async fn an_upload_leaves_its_quilt_only_after_the_expiry(on: Backend) {
    let scene = with_quilt(on).await;
    scene.upload("1", 1, 0).await;
    let upload = scene.open().await.remove(0);
    assert!(!scene.store.leave_expired_quilt(scene.fence, &upload, 39).await.unwrap());
    assert!(scene.store.leave_expired_quilt(scene.fence, &upload, 40).await.unwrap());
    let queued = scene.open().await.remove(0);
    assert_eq!((queued.quilt, queued.end_epoch, queued.spool), (None, None, upload.spool));
    store_in(&scene, NEW, &[1]).await;
    assert_eq!(current(&scene, patch(OLD, 1)).await, Some(patch(NEW, 1)));
}
