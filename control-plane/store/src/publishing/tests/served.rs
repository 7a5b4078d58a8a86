//! It is told once of each version that every region has it, whoever had the turn meanwhile.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::*;
use crate::{db::query_plan, publishing::served::select_unserved, testing::StoreExt as _};

on_both!(
    blobs_missing_from_a_region_are_found_without_a_full_scan,
    availability_in_all_regions_is_announced_once
);

/// What webhooks are to hear, by the names of files and the numbers of their versions.
async fn told(store: &Store) -> Vec<(String, u64)> {
    store.chain_audit().await.unwrap();
    let bodies: Vec<String> =
        sqlx::query_scalar("SELECT body FROM outbox WHERE kind = 'file.served' ORDER BY number")
            .fetch_all(&store.readers)
            .await
            .unwrap();
    let event = |body: String| {
        let data = serde_json::from_str::<Value>(&body).unwrap()["data"].take();
        assert_eq!(data["regions"], json!(["eu", "us"]));
        (data["name"].as_str().unwrap().to_owned(), data["version"].as_u64().unwrap())
    };
    bodies.into_iter().map(event).collect()
}

/// It is looked for every minute, however many versions there are.
async fn blobs_missing_from_a_region_are_found_without_a_full_scan(on: Backend) {
    let (_fresh, store) = query_plan::seeded(on).await;
    let mut readers = store.readers.acquire().await.unwrap();
    let select = select_unserved(&readers, 10);
    let plan = query_plan::explain(&mut readers, select).await;
    assert!(plan.steps.iter().any(|step| step.contains("versions_unserved")), "{plan:#?}");
    plan.assert_reads_at_most(10, &on);
}

async fn availability_in_all_regions_is_announced_once(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.store.run("UPDATE audit_head SET wanted = 'file.served'").await;
    let regions = BTreeSet::from(["eu", "us"].map(str::to_owned));
    let note = async |fence| {
        scene.store.mark_served_everywhere(fence, &regions, &[blob(1), blob(2)]).await
    };
    for (name, n) in [("a", 1), ("b", 1), ("c", 2), ("d", 3)] {
        scene.upload(name, n, 0).await;
    }
    assert!(scene.store.unserved_blobs(10).await.unwrap().is_empty(), "Walrus has none of them");
    note(scene.fence).await.unwrap();
    assert!(told(&scene.store).await.is_empty());
    for n in [1, 3] {
        scene.certify(n, &[(n, ContentId::Blob(blob(n)))], 40, 0).await;
    }
    assert_eq!(scene.store.unserved_blobs(10).await.unwrap().len(), 2);
    note(scene.fence).await.unwrap();
    let mut first = told(&scene.store).await;
    first.sort_unstable();
    assert_eq!(first, [("a".to_owned(), 1), ("b".to_owned(), 1)]);

    // Whoever takes over does it again.
    scene.store.leave_job(scene.fence).await.unwrap();
    let next = scene.store.take_job("storing", "next", Duration::from_secs(60)).await;
    let next = next.unwrap().unwrap();
    assert!(matches!(note(scene.fence).await, Err(StoreError::Superseded { .. })));
    note(next).await.unwrap();
    assert_eq!(told(&scene.store).await.len(), 2);

    // A new version of the same bytes is another one.
    scene.upload("a", 3, 0).await;
    scene.upload("a", 1, 0).await;
    note(next).await.unwrap();
    assert_eq!(told(&scene.store).await[2..], [("a".to_owned(), 3)]);
    assert_eq!(scene.store.unserved_blobs(10).await.unwrap(), [blob(3)], "some region lacks it");
}
