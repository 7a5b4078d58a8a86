use super::Scene;
use crate::testing::{Backend, on_both};

on_both!(
    a_path_has_each_of_its_digests_once,
    new_headers_get_a_new_manifest_id,
    deploys_are_identical_only_with_the_same_paths_contents_and_rules,
);

async fn deploys_are_identical_only_with_the_same_paths_contents_and_rules(on: Backend) {
    let scene = Scene::new(on).await;
    let (first, _) = scene.upload(&[("a.js", 1), ("b.js", 2)]).await;
    for (files, expected) in [
        (&[("a.js", 1), ("b.js", 2)][..], true),
        (&[("a.js", 1), ("b.js", 3)], false),
        (&[("a.js", 1), ("c.js", 2)], false),
        (&[("a.js", 1)], false),
        (&[("a.js", 1), ("b.js", 2), ("c.js", 2)], false),
    ] {
        let (other, _) = scene.upload(files).await;
        let found = scene.store.deploys_are_identical(&first, &other).await.unwrap();
        assert_eq!(found, expected, "{files:?}");
    }
    let (other, _) = scene.upload(&[("a.js", 1), ("b.js", 2)]).await;
    let site = scene.site().await;
    scene.store.replace_deploy_headers(&site, &other.id, b"# new").await.unwrap().unwrap();
    assert!(!scene.store.deploys_are_identical(&first, &other).await.unwrap());
}

async fn a_path_has_each_of_its_digests_once(on: Backend) {
    let scene = Scene::new(on).await;
    for byte in [1, 1, 2] {
        scene.upload(&[("a.js", byte), ("b.js", byte)]).await;
    }
    let paths = ["a.js".to_owned(), "new.js".to_owned()];
    let mut found = scene.store.deployed_digests(&scene.site().await, &paths).await.unwrap();
    found.sort();
    assert_eq!(found, [1_u8, 2].map(|byte| ("a.js".to_owned(), vec![byte; 32])));
}

async fn new_headers_get_a_new_manifest_id(on: Backend) {
    let scene = Scene::new(on).await;
    let (deploy, _) = scene.upload(&[("index.html", 1)]).await;
    scene.publish(&deploy).await;
    let site = scene.site().await;
    scene.store.replace_deploy_headers(&site, &deploy.id, b"# new").await.unwrap().unwrap();
    let id = scene.site().await.live_route().unwrap().manifest;
    assert_ne!(id, site.live_route().unwrap().manifest);
    assert_eq!(scene.store.manifest(&id).await.unwrap().unwrap().headers, b"# new");
}
