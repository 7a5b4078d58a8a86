use super::{Scene, author};
use crate::{
    fixtures::seed,
    keep_warm::{
        model::{KeepWarm, WarmDefaults},
        tests::{Follower, settle},
    },
    revision::RevisionPrecondition,
    testing::{Backend, StoreExt as _, on_both},
};

on_both!(
    a_site_keeps_its_live_deploy_and_fallback_assets_warm,
    fallback_assets_yield_to_the_owners_current_files
);

async fn a_site_keeps_its_live_deploy_and_fallback_assets_warm(on: Backend) {
    let scene = Scene::new(on).await;
    let defaults = WarmDefaults { warms_sites: true, allowance_bytes: 1 << 30 };
    scene.store.set_warm_defaults(defaults).await.unwrap();
    let mut edge = Follower::default();

    let (first, _) =
        scene.upload(&[("index.html", 1), ("a.5f0e3a1b.js", 2), ("logo.png", 5)]).await;
    assert!(warm_blobs(&scene, &mut edge).await.is_empty());
    scene.publish(&first).await;
    assert_eq!(warm_blobs(&scene, &mut edge).await, [1, 2, 5]);
    let (second, _) = scene.upload(&[("index.html", 3), ("b.5f0e3a1b.js", 4)]).await;
    scene.publish(&second).await;
    assert_eq!(warm_blobs(&scene, &mut edge).await, [2, 3, 4]);
    scene.prune(30).await;
    assert_eq!(warm_blobs(&scene, &mut edge).await, [3, 4]);

    let vault = &scene.template.vault;
    scene
        .store
        .set_keep_warm(vault, &KeepWarm::Off, &RevisionPrecondition::Any, &author())
        .await
        .unwrap()
        .unwrap();
    assert!(warm_blobs(&scene, &mut edge).await.is_empty());
}

async fn fallback_assets_yield_to_the_owners_current_files(on: Backend) {
    let scene = Scene::new(on).await;
    let store = &scene.store;
    let file_charge = scene.template.blob.length + 1_024;
    let allow_files = async |files: u64| {
        let defaults = WarmDefaults { warms_sites: true, allowance_bytes: files * file_charge };
        store.set_warm_defaults(defaults).await.unwrap();
    };
    let other = seed(store, "other", 0, 1).await;
    store.run("UPDATE vaults SET owner = 'shop'").await;
    let mut edge = Follower::default();

    allow_files(2).await;
    let (first, _) = scene.upload(&[("index.html", 1), ("a.5f0e3a1b.js", 2)]).await;
    scene.publish(&first).await;
    assert_eq!(warm_blobs(&scene, &mut edge).await, [1, 2]);
    let (second, _) = scene.upload(&[("index.html", 3), ("b.5f0e3a1b.js", 4)]).await;
    scene.publish(&second).await;
    assert_eq!(warm_blobs(&scene, &mut edge).await, [3, 4]);
    allow_files(3).await;
    assert_eq!(warm_blobs(&scene, &mut edge).await, [2, 3, 4]);

    let elsewhere = KeepWarm::Regions(vec!["us".to_owned()]);
    store
        .set_keep_warm(&other, &elsewhere, &RevisionPrecondition::Any, &author())
        .await
        .unwrap()
        .unwrap();
    assert_eq!(warm_blobs(&scene, &mut edge).await, [3, 4]);
    assert_eq!(store.warm_summary(&other).await.unwrap().unwrap().blob_bytes, 1);
    store
        .set_keep_warm(&other, &KeepWarm::Off, &RevisionPrecondition::Any, &author())
        .await
        .unwrap()
        .unwrap();
    assert_eq!(warm_blobs(&scene, &mut edge).await, [2, 3, 4]);
}

/// Returns the first byte of each warm blob's ID.
async fn warm_blobs(scene: &Scene, edge: &mut Follower) -> Vec<u8> {
    settle(&scene.store).await;
    edge.sync(&scene.store).await;
    assert!(edge.names.is_empty());
    edge.blobs.iter().map(|id| id[0]).collect()
}
