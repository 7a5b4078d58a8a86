//! Failed attempts count against the daily budget for as long as they may have been paid.

use super::*;
use crate::testing::StoreExt as _;

on_both!(
    a_batch_counts_as_unpaid_only_if_no_request_can_have_been_paid,
    server_errors_count_once_for_each_blob_and_publisher,
    a_hold_is_released_when_nothing_was_bought,
    a_reused_purchase_counts_once_and_is_recorded_as_an_estimate,
    a_blob_that_is_given_up_keeps_its_estimated_cost,
);

/// An attempt within a daily budget of 100.
pub(super) fn attempt<'a>(
    scene: &'a Scene,
    of: &'a [BlobKey; 1],
    publisher: &'a str,
    frost: u64,
) -> PublishAttempt<'a> {
    let (blob, until_ms) = (of[0].blob(), now_ms() + DAY_MS);
    PublishAttempt {
        blob,
        uploads: of,
        payer: scene.vault.id.as_str(),
        attempt: 1,
        publisher,
        deadline_ms: until_ms,
        max_cost_frost: frost,
        max_frost_per_day: 100,
        estimated_cost_frost: frost,
        reserves: Default::default(),
    }
}

impl Scene {
    /// Starts an attempt that the budget allows, and fails it.
    pub(super) async fn fail(
        &self,
        n: u8,
        publisher: &str,
        frost: u64,
        outcome: FailedAttemptCost,
    ) {
        let of = [key(n)];
        let attempt = attempt(self, &of, publisher, frost);
        assert_eq!(
            self.store.begin_attempt(self.fence, &attempt).await.unwrap(),
            BeginAttemptOutcome::Started
        );
        self.store.fail_attempt(self.fence, &attempt, outcome).await.unwrap();
    }

    async fn spent(&self) -> i64 {
        let sum = sqlx::query_scalar("SELECT CAST(COALESCE(SUM(frost), 0) AS BIGINT) FROM spent");
        sum.fetch_one(&self.store.readers).await.unwrap()
    }
}

async fn server_errors_count_once_for_each_blob_and_publisher(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.upload("a", 1, 0).await;
    for publisher in ["one", "one", "one", "two", "two"] {
        scene.fail(1, publisher, 50, FailedAttemptCost::ServerError).await;
    }
    scene.fail(1, "one", 50, FailedAttemptCost::RetryRejected).await;
    scene.store.take_over_pending_uploads(scene.fence).await.unwrap();
    assert_eq!(scene.spent().await, 100);
    let purchases =
        scene.store.unconfirmed_purchases(&blob(1), scene.vault.id.as_str()).await.unwrap();
    let attempts: BTreeMap<_, _> =
        purchases.iter().map(|it| (&*it.publisher, it.attempts)).collect();
    assert_eq!(attempts, BTreeMap::from([("one", 4), ("two", 2)]));
    scene.upload("b", 2, 0).await;
    assert_eq!(scene.begin(2, 1).await, BeginAttemptOutcome::OverBudget);
    assert_eq!(scene.begin(1, 50).await, BeginAttemptOutcome::Started, "a retry draws on its hold");
}

async fn a_hold_is_released_when_nothing_was_bought(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.upload("a", 1, 0).await;
    scene.fail(1, "one", 50, FailedAttemptCost::Unpaid).await;
    assert!(
        scene
            .store
            .unconfirmed_purchases(&blob(1), scene.vault.id.as_str())
            .await
            .unwrap()
            .is_empty()
    );
    scene.fail(1, "one", 50, FailedAttemptCost::ServerError).await;
    scene.fail(1, "one", 50, FailedAttemptCost::NotRegistered).await;
    assert_eq!(scene.spent().await, 0);
    scene.fail(1, "one", 50, FailedAttemptCost::ServerError).await;
    scene.certify(1, &[(1, ContentId::Blob(blob(1)))], 40, 30).await;
    assert_eq!(scene.spent().await, 30, "the reported cost replaces the hold");
}

async fn a_reused_purchase_counts_once_and_is_recorded_as_an_estimate(on: Backend) {
    let scene = scene(on, false, false).await;
    for (n, outcome) in [(1, FailedAttemptCost::ServerError), (2, FailedAttemptCost::Unknown)] {
        scene.upload(&n.to_string(), n, 0).await;
        scene.fail(n, "one", 30, outcome).await;
        assert_eq!(scene.begin(n, 30).await, BeginAttemptOutcome::Started);
        let mut certification = scene.certification(5, n, &[(n, ContentId::Blob(blob(n)))], 40, 30);
        certification.estimated_cost_frost = 30;
        let mut tx = scene.store.write().await.unwrap();
        certify::mark_certified(&mut tx, &certification, sql(now_ms())).await.unwrap();
        tx.commit().await.unwrap();
        assert_eq!(scene.spent().await, 30 * i64::from(n));
        let stored = scene.version(&n.to_string()).await.stored;
        assert_eq!((stored.cost_frost, stored.estimated_cost_frost), (30, 30));
        assert!(
            scene
                .store
                .unconfirmed_purchases(&blob(n), scene.vault.id.as_str())
                .await
                .unwrap()
                .is_empty()
        );
    }
}

async fn a_blob_that_is_given_up_keeps_its_estimated_cost(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.upload("a", 1, 0).await;
    scene.fail(1, "one", 30, FailedAttemptCost::Unknown).await;
    scene.fail(1, "two", 30, FailedAttemptCost::NotRegistered).await;
    scene.store.run("UPDATE audit_head SET wanted = 'file.failed'").await;
    scene.give_up(1, "timeout").await;
    let event = &scene.store.outbox().await[0]["data"];
    assert!(event["costFrost"] == 30 && event["estimatedCostFrost"] == 30, "{event}");
    let stored = scene.version("a").await.stored;
    assert_eq!(
        (stored.state, stored.cost_frost, stored.estimated_cost_frost),
        (VersionState::Failed, 30, 30)
    );
    scene
        .store
        .charge_abandoned_quilt_purchases(scene.fence, &blob(1), scene.vault.id.as_str(), &[key(1)])
        .await
        .unwrap();
    assert_eq!(scene.version("a").await.stored.cost_frost, 30, "an estimate is charged once");
}

async fn a_batch_counts_as_unpaid_only_if_no_request_can_have_been_paid(on: Backend) {
    use FailedAttemptCost::{NotRegistered, ServerError, Unknown, Unpaid};
    let scene = scene(on, false, true).await;
    let (store, vault) = (&scene.store, scene.vault.id.as_str());
    let unpaid = async || {
        let batches = store.unpaid_batches(vault, 26).await.unwrap();
        Vec::from_iter(batches.iter().map(|batch| batch.quilt.as_bytes()[0]))
    };
    // Each quilt has one file, and the same ID. The first only waits for a budget.
    let outcomes = [None, Some(Unpaid), Some(ServerError), Some(NotRegistered), Some(Unknown)];
    for (n, outcome) in (1..).zip(outcomes) {
        scene.upload(&n.to_string(), n, 0).await;
        let patch = ContentId::Patch(QuiltPatchId::new(blob(n), 1, 2).unwrap());
        store.assign_patch_ids(scene.fence, vault, &[(key(n), Some(patch))]).await.unwrap();
        if let Some(outcome) = outcome {
            scene.fail(n, "one", 10, outcome).await;
        }
    }
    assert!(unpaid().await.is_empty(), "none is postponed yet");
    let keys = [1, 2, 3, 4, 5].map(key);
    store.postpone_blobs(scene.fence, &keys, "waiting", false, now_ms() + DAY_MS).await.unwrap();
    assert_eq!(unpaid().await, [1, 2, 4]);

    let rejected = async || {
        let batches = store.unpaid_batches(vault, 26).await.unwrap();
        Vec::from_iter(batches.iter().map(|batch| batch.is_rejected))
    };
    store.postpone_rejected_blobs(scene.fence, &blob(2), &[key(2)], "no", 0).await.unwrap();
    assert_eq!(rejected().await, [false, true, false]);
    store.postpone_blobs(scene.fence, &keys, "the wallet is empty", true, 0).await.unwrap();
    assert_eq!(rejected().await, [false; 3]);

    scene.give_up(5, "timeout").await;
    store.retry_uploads(&scene.vault.id, None, &Author::internal("test")).await.unwrap();
    store.postpone_blobs(scene.fence, &keys, "waiting", false, now_ms()).await.unwrap();
    assert_eq!(unpaid().await, [1, 2, 4], "a purchase that was written off can still be reused");

    store
        .run(
            "INSERT INTO pins (content, note, pinned_by, pinned_at_ms) \
             SELECT content, '', 'test', 1 FROM blobs WHERE spool = 'place of 2'",
        )
        .await;
    assert_eq!(unpaid().await, [1, 4]);
    store.run("UPDATE vaults SET server_side_encryption = 1").await;
    assert!(unpaid().await.is_empty());
}
