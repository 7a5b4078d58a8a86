use std::time::Duration;

use super::Scene;
use crate::testing::{Backend, StoreExt as _, on_both};

on_both!(
    the_version_that_a_deploy_uses_is_renewed_after_an_overwrite,
    a_deployed_version_that_expires_with_its_overwrite_is_recoverable,
);

/// Returns a site whose only file ends in epoch 9, and has a newer version that ends in epoch 20.
async fn overwritten_deploy(on: Backend) -> Scene {
    let scene = Scene::new(on).await;
    let (deploy, _) = scene.upload(&[("index.html", 1)]).await;
    scene.publish(&deploy).await;
    let store = &scene.store;
    // A second version, with the bytes of another file, becomes the current one.
    crate::testing::add_file(store, &scene.template.vault, "other", 2).await;
    store
        .run(
            "INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by) \
        SELECT f.id, 2, b.id, '', 1, '' FROM files f, blobs b WHERE b.state = 1",
        )
        .await;
    store
        .run("UPDATE blobs SET state = 3, content = id, spool = '', end_epoch = 20 WHERE state = 1")
        .await;
    store.run("UPDATE files SET current = 2, latest = 2").await;
    store.run("UPDATE vaults SET renews = 1").await;
    scene
}

async fn a_deployed_version_that_expires_with_its_overwrite_is_recoverable(on: Backend) {
    let scene = overwritten_deploy(on).await;
    let store = &scene.store;
    let fence = store.take_job("expire", "test", Duration::ZERO).await.unwrap().unwrap();
    assert_eq!(store.expire_blobs(fence, 20).await.unwrap(), 2);
    let select = sqlx::query_scalar::<_, i64>("SELECT COUNT(*) FROM blobs WHERE recoverable = 1");
    assert_eq!(select.fetch_one(&store.readers).await.unwrap(), 2);
    assert_eq!(store.expiry_losses().await.unwrap()[0].files, 2);
}

async fn the_version_that_a_deploy_uses_is_renewed_after_an_overwrite(on: Backend) {
    let scene = overwritten_deploy(on).await;
    let store = &scene.store;
    let cohort = crate::publishing::expiry::Cohort::Certified(9);
    let due = async || store.expiry_page(cohort, None, 10).await.unwrap().renewals(5).len();
    assert_eq!(due().await, 1);
    store.run("DELETE FROM deploy_files").await;
    assert_eq!(due().await, 0);
}
