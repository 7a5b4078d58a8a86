//! What others hear of the way of an upload to Walrus.

use super::*;
use crate::testing::StoreExt as _;

on_both!(
    storing_is_announced_once_across_retries,
    failure_metric_counts_from_when_the_upload_was_given_up
);

async fn storing_is_announced_once_across_retries(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.store.run("UPDATE audit_head SET wanted = 'file.failed\nfile.storing'").await;
    scene.upload("a", 1, 0).await;
    for _ in 0..2 {
        assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Started);
        scene.store.postpone_blobs(scene.fence, &[key(1)], "busy", false, 0).await.unwrap();
    }
    scene.give_up(1, "no").await;
    // The same bytes are sent again.
    scene.upload("a", 1, 0).await;
    assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Started);
    let events = scene.store.outbox().await;
    let kinds: Vec<_> = events.iter().map(|event| event["type"].as_str().unwrap()).collect();
    assert_eq!(kinds, ["file.storing", "file.failed", "file.storing"]);
}

async fn failure_metric_counts_from_when_the_upload_was_given_up(on: Backend) {
    let scene = scene(on, false, false).await;
    let failed = async |at_ms| scene.store.alert_metrics(at_ms).await.unwrap().uploads_failed;
    scene.upload("a", 1, 0).await;
    // It is tried for a day.
    scene.store.run("UPDATE blobs SET received_at_ms = 1").await;
    assert_eq!(failed(now_ms()).await, 0);
    scene.give_up(1, "no money").await;
    assert_eq!((failed(now_ms()).await, failed(now_ms() + DAY_MS + 1).await), (1, 0));
    scene.upload("a", 1, 0).await;
    assert_eq!(failed(now_ms()).await, 0, "it is tried anew");
}
