//! What every publisher refuses as it is helps itself no more: somebody is told.

use serde_json::Value;

use super::*;
use crate::testing::StoreExt as _;

on_both!(
    rejection_by_all_publishers_is_reported_once_per_reason,
    needs_operator_flag_follows_the_last_attempt
);

/// What webhooks are to hear: why a file is not stored.
async fn told(store: &Store) -> Vec<String> {
    store.chain_audit().await.unwrap();
    let bodies: Vec<String> =
        sqlx::query_scalar("SELECT body FROM outbox WHERE kind = 'file.delayed' ORDER BY number")
            .fetch_all(&store.readers)
            .await
            .unwrap();
    let problem = |body: String| {
        let event: Value = serde_json::from_str(&body).unwrap();
        event["data"]["problem"].as_str().unwrap().to_owned()
    };
    bodies.into_iter().map(problem).collect()
}

async fn rejection_by_all_publishers_is_reported_once_per_reason(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.store.run("UPDATE audit_head SET wanted = 'file.delayed'").await;
    let refuse = async |problem: &str, at_ms| {
        let ids = [key(1)];
        scene
            .store
            .postpone_rejected_blobs(scene.fence, &ids[0].blob(), &ids, problem, at_ms)
            .await
            .unwrap();
    };
    let next_try = async || scene.version("a").await.stored.next_try_at_ms;
    scene.upload("a", 1, 0).await;
    assert_eq!(next_try().await, 0, "it was not tried yet");
    refuse("it is too large for one", 7).await;
    refuse("it is too large for one", 9).await;
    assert_eq!((next_try().await, told(&scene.store).await.len()), (9, 1));
    refuse("it is too large for one and two", 11).await;
    assert_eq!(told(&scene.store).await[1..], ["it is too large for one and two"]);
    assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Started);
    assert_eq!(next_try().await, 0, "somebody is at it");

    // Walrus has it, and somebody wants it there for longer.
    scene.certify(1, &[(1, ContentId::Blob(blob(1)))], 40, 0).await;
    scene.upload("a", 1, 9).await;
    refuse("it is too large for one", 13).await;
    assert_eq!((next_try().await, told(&scene.store).await.len()), (0, 2));
}

async fn needs_operator_flag_follows_the_last_attempt(on: Backend) {
    let scene = scene(on, false, false).await;
    let (store, fence, ids) = (&scene.store, scene.fence, [key(1)]);
    let needs_operator = async || scene.version("a").await.stored.needs_operator;
    scene.upload("a", 1, 0).await;
    assert!(!needs_operator().await, "it was not tried yet");
    store.postpone_rejected_blobs(fence, &ids[0].blob(), &ids, "it is too large", 7).await.unwrap();
    assert!(needs_operator().await);
    store.postpone_blobs(fence, &ids, "one is busy", false, 9).await.unwrap();
    assert!(!needs_operator().await);
    assert!(store.blocked_uploads().await.unwrap().is_empty());
    store.postpone_blobs(fence, &ids, "its wallet may be empty", true, 11).await.unwrap();
    assert!(needs_operator().await);
    assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Started);
    assert!(!needs_operator().await, "somebody is at it");
    let blocked = store.blocked_uploads().await.unwrap();
    let blocked = Vec::from_iter(blocked.iter().map(|it| (it.problem.as_str(), it.uploads)));
    assert_eq!(blocked, [("its wallet may be empty", 1)], "a retry does not resolve the alert");
}
