use super::{Scene, author};
use crate::{
    sites::model::{Deploy, Overtaker, SiteRefused, Switch, SwitchKind},
    testing::{Backend, StoreExt as _, on_both},
};

on_both!(
    a_deploy_replaces_older_ones_and_overtakes_those_that_wait,
    a_rollback_or_promotion_overtakes_every_waiting_deploy,
    a_switch_fails_if_it_was_checked_against_another_live_deploy,
    a_repeated_publication_does_not_undo_a_rollback,
    a_switch_without_a_record_overtakes_only_earlier_deploys,
);

/// Creates an unpublished deploy with a home page and a script of its own.
async fn create(scene: &Scene, n: u8) -> Deploy {
    let script = format!("main.3f9a1c7{n}.js");
    scene.upload(&[("index.html", n), (script.as_str(), n + 100)]).await.0
}

async fn assert_overtaken(scene: &Scene, deploy: &Deploy, by: Overtaker) {
    let site = scene.site().await;
    let refused = SiteRefused::Overtaken { deploy: deploy.id.clone(), by };
    let switch = Switch { replaces: &site.live, kind: SwitchKind::Publish };
    let announced = scene.store.announce_deploy(&site, &deploy.id, switch).await.unwrap();
    assert_eq!(announced.unwrap_err(), refused);
    assert_eq!(scene.switch_to(deploy, false).await.unwrap_err(), refused);
    assert_eq!(scene.site().await.live, site.live);
}

async fn a_deploy_replaces_older_ones_and_overtakes_those_that_wait(on: Backend) {
    let scene = Scene::new(on).await;
    let first = create(&scene, 1).await;
    let slow = create(&scene, 2).await;
    let third = create(&scene, 3).await;
    let fourth = create(&scene, 4).await;
    scene.publish(&first).await;
    scene.announce(&slow, SwitchKind::Publish).await;
    assert_eq!(scene.publish(&third).await.base, first.id);
    assert_overtaken(&scene, &slow, Overtaker::NewerDeploy(third.id.clone())).await;
    assert_eq!(scene.served().await[1], ["main.3f9a1c71.js"]);

    assert_eq!(scene.publish(&fourth).await.base, third.id);
    assert_overtaken(&scene, &slow, Overtaker::NewerDeploy(third.id)).await;
}

async fn a_rollback_or_promotion_overtakes_every_waiting_deploy(on: Backend) {
    let scene = Scene::new(on).await;
    let first = scene.publish(&create(&scene, 1).await).await;
    let second = create(&scene, 2).await;
    let waiting = create(&scene, 3).await;
    let (preview, _) = scene.upload_as(&[("index.html", 4)], true).await;
    scene.publish(&second).await;
    // The site returns to the deploy that was live when `waiting` was created.
    scene.publish(&first).await;
    assert_overtaken(&scene, &waiting, Overtaker::Rollback(first.id.clone())).await;

    // The target is live already.
    let waiting = create(&scene, 5).await;
    scene.publish(&first).await;
    assert_overtaken(&scene, &waiting, Overtaker::Rollback(first.id)).await;

    let waiting = create(&scene, 6).await;
    let site = scene.site().await;
    scene.store.publish_deploy(&site, &preview, None, 2, &author()).await.unwrap().unwrap();
    scene.publish(&preview).await;
    assert_overtaken(&scene, &waiting, Overtaker::Rollback(preview.id.clone())).await;
    assert_eq!(scene.publish(&create(&scene, 7).await).await.base, preview.id);
}

async fn a_switch_fails_if_it_was_checked_against_another_live_deploy(on: Backend) {
    let scene = Scene::new(on).await;
    let older = create(&scene, 1).await;
    let newer = create(&scene, 2).await;
    let site = scene.site().await;
    let switch = Switch { replaces: &site.live, kind: SwitchKind::Publish };
    scene.publish(&older).await;

    let changed = SiteRefused::LiveChanged(newer.id.clone());
    let announced = scene.store.announce_deploy(&site, &newer.id, switch).await;
    assert_eq!(announced.unwrap().unwrap_err(), changed);
    let published = scene.store.publish_deploy(&site, &newer, Some(switch), 2, &author()).await;
    assert_eq!(published.unwrap().unwrap_err(), changed);
    assert_eq!(scene.publish(&newer).await.base, older.id);
}

async fn a_repeated_publication_does_not_undo_a_rollback(on: Backend) {
    let scene = Scene::new(on).await;
    let good = scene.publish(&create(&scene, 1).await).await;
    let bad = create(&scene, 2).await;
    let site = scene.site().await;
    scene.publish(&bad).await;
    scene.publish(&good).await;
    let route = scene.site().await.live_route();

    // This call has read the site and the deploy before both switches.
    let switch = Switch { replaces: &site.live, kind: SwitchKind::Publish };
    scene.store.announce_deploy(&site, &bad.id, switch).await.unwrap().unwrap();
    scene.store.publish_deploy(&site, &bad, Some(switch), 2, &author()).await.unwrap().unwrap();
    assert_eq!(scene.site().await.live_route(), route);
}

async fn a_switch_without_a_record_overtakes_only_earlier_deploys(on: Backend) {
    for change in [
        // An older control plane rolls back.
        "UPDATE sites SET live = (SELECT id FROM deploys WHERE number = 1)",
        // A recovery finds that the live deploy was deleted.
        "UPDATE sites SET live = ''",
    ] {
        let scene = Scene::new(on).await;
        scene.publish(&create(&scene, 1).await).await;
        let second = create(&scene, 2).await;
        let earlier = create(&scene, 3).await;
        scene.publish(&second).await;
        scene.store.run(change).await;
        assert_overtaken(&scene, &earlier, Overtaker::Unknown).await;

        let later = create(&scene, 4).await;
        assert_eq!(scene.publish(&later).await.base, later.base);
    }
}
