use super::Scene;
use crate::{
    sites::kept::PurgedFiles,
    testing::{Backend, StoreExt as _, on_both},
};

on_both!(
    names_decide_what_is_kept_even_for_deploys_of_an_older_release,
    a_purged_file_is_served_only_while_its_deploy_is_live,
);

const SCRIPT: &str = "assets/app-B3xK9aQz.js";

async fn names_decide_what_is_kept_even_for_deploys_of_an_older_release(on: Backend) {
    let scene = Scene::new(on).await;
    // Only the script that both deploys have shows that the second name has a hash.
    let hashed = ["a.5f0e3a1b.onnx", "assets/app-DarkMode.js"];
    let files = [(SCRIPT, 1), (hashed[0], 2), (hashed[1], 3), ("customers.json", 4)];
    scene.publish(&scene.upload(&files).await.0).await;
    scene.publish(&scene.upload(&[(SCRIPT, 1)]).await.0).await;
    assert_eq!(scene.served().await[1], hashed);
    scene.store.run("UPDATE deploy_files SET is_asset = 1 - is_asset").await;
    assert_eq!(scene.served().await[1], hashed);
}

async fn a_purged_file_is_served_only_while_its_deploy_is_live(on: Backend) {
    let scene = Scene::new(on).await;
    let first = scene.publish(&scene.upload(&[("index.html", 1), (SCRIPT, 2)]).await.0).await;
    let purge = async || {
        scene.store.purge_kept_files(&scene.template.vault, &[SCRIPT.to_owned()]).await.unwrap();
    };
    purge().await;
    let second = scene.publish(&scene.upload(&[("index.html", 3)]).await.0).await;
    assert_eq!(scene.served().await[1], [SCRIPT], "a purge does not affect the live deploy");

    let before = scene.site().await.live_route().unwrap().fallback_manifest;
    purge().await;
    let after = scene.site().await.live_route().unwrap().fallback_manifest;
    assert_ne!(before, after);
    assert!(scene.served().await[1].is_empty());
    let listed = scene.store.manifest_with(&after, PurgedFiles::Listed).await.unwrap().unwrap();
    assert_eq!(listed.files[0].path, SCRIPT);

    scene.publish(&first).await;
    assert_eq!(scene.served().await[0], [SCRIPT, "index.html"]);
    scene.publish(&second).await;
    assert!(scene.served().await[1].is_empty());
}
