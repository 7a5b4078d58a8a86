use std::time::Duration;

use super::Bucket;
use crate::{
    StoreError,
    jobs::FencingToken,
    s3::{
        lifecycle::{DAY_MS, Expiration, LifecycleRule},
        model::ListQuery,
    },
    testing::{Backend, StoreExt as _, author, on_both},
};

on_both!(expired_objects_are_deleted_and_no_longer_renewed);
on_both!(changes_during_a_scan_prevent_deletion);
on_both!(each_owner_gets_one_scan_at_a_time);
on_both!(a_postponed_scan_lets_the_owners_next_bucket_run);

/// When a rule of one day expires the objects of [`Bucket::backdate`].
const EXPIRY_MS: u64 = 2 * DAY_MS;

fn rule(prefix: &str, expiration: Expiration) -> LifecycleRule {
    let (id, prefix) = (format!("rule {prefix}"), prefix.to_owned());
    LifecycleRule { id, prefix, is_legacy: false, is_enabled: true, expiration }
}

impl Bucket {
    async fn set_rules(&self, rules: &[LifecycleRule]) {
        assert!(
            self.store.set_bucket_lifecycle(&self.vault, rules, &author("test")).await.unwrap()
        );
    }

    async fn backdate(&self) {
        self.store.run("UPDATE files SET changed_at_ms = 1000").await;
        self.store.run("UPDATE folder_markers SET changed_at_ms = 1000").await;
    }

    async fn take_expiry_job(&self) -> FencingToken {
        self.store.take_job("s3_lifecycle", "test", Duration::ZERO).await.unwrap().unwrap()
    }

    /// Runs all due scans in pages of two, and returns the released spool entries.
    async fn expire(&self, now_ms: u64) -> Vec<String> {
        let (fence, mut released) = (self.take_expiry_job().await, Vec::new());
        while let Some(vault) = self.store.buckets_to_expire(now_ms).await.unwrap().pop() {
            let page = self.store.find_expired_objects(&vault, now_ms, 2).await.unwrap().unwrap();
            released.extend(self.store.delete_expired_objects(&page, fence).await.unwrap());
        }
        released
    }

    async fn remaining_keys(&self) -> Vec<String> {
        let query = ListQuery { limit: 100, ..ListQuery::default() };
        let page = self.store.list_objects(&self.vault, &query).await.unwrap();
        page.objects.into_iter().map(|object| object.key).collect()
    }

    async fn renewals(&self) -> usize {
        self.store
            .expiry_page(crate::publishing::expiry::Cohort::Certified(9), None, 100)
            .await
            .unwrap()
            .renewals(1)
            .len()
    }
}

async fn expired_objects_are_deleted_and_no_longer_renewed(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    for (key, byte) in [("kept", 1), ("logs/a", 2), ("logs/b/c", 3), ("tmp", 4)] {
        bucket.put(key, byte).await;
    }
    bucket.certify().await;
    bucket.put("logs/pending", 5).await;
    bucket.put_marker("logs/").await;
    bucket.backdate().await;
    let rules = [
        LifecycleRule { is_enabled: false, ..rule("", Expiration::Days(1)) },
        rule("logs/b/", Expiration::Days(30)),
        rule("logs/", Expiration::Days(1)),
        rule("tmp", Expiration::Date(EXPIRY_MS + DAY_MS)),
    ];
    bucket.set_rules(&rules).await;
    assert_eq!(bucket.store.bucket_lifecycle(&bucket.vault).await.unwrap(), rules);

    bucket.expire(EXPIRY_MS - 1).await;
    assert_eq!((bucket.remaining_keys().await.len(), bucket.renewals().await), (6, 4));
    assert_eq!(bucket.expire(EXPIRY_MS).await, ["logs/pending-5"]);
    assert_eq!(bucket.remaining_keys().await, ["kept", "tmp"]);
    bucket.expire(EXPIRY_MS + DAY_MS).await;
    assert_eq!(bucket.remaining_keys().await, ["kept"]);
    assert_eq!(bucket.renewals().await, 1);
    let audited = "SELECT COUNT(*) FROM audit WHERE detail LIKE '%rule logs/%'";
    assert_eq!(bucket.count(audited).await, 4);
}

async fn changes_during_a_scan_prevent_deletion(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let (store, rules) = (&bucket.store, [rule("", Expiration::Days(1))]);
    for (key, byte) in [("new bytes", 1), ("old", 2), ("same bytes", 3)] {
        bucket.put(key, byte).await;
    }
    bucket.backdate().await;
    bucket.set_rules(&rules).await;
    let page = store.find_expired_objects(&bucket.vault, EXPIRY_MS, 10).await.unwrap().unwrap();

    let (lost, fence) = (bucket.take_expiry_job().await, bucket.take_expiry_job().await);
    let result = store.delete_expired_objects(&page, lost).await;
    assert!(matches!(result, Err(StoreError::Superseded { .. })));
    store.run("UPDATE vaults SET site = 1").await;
    store.delete_expired_objects(&page, fence).await.unwrap();
    store.run("UPDATE vaults SET site = 0").await;
    bucket.set_rules(&[rule("", Expiration::Days(2))]).await;
    store.delete_expired_objects(&page, fence).await.unwrap();
    assert_eq!(bucket.remaining_keys().await.len(), 3);

    bucket.set_rules(&rules).await;
    bucket.put("new bytes", 4).await;
    bucket.put("same bytes", 3).await;
    store.delete_expired_objects(&page, fence).await.unwrap();
    assert_eq!(bucket.remaining_keys().await, ["new bytes", "same bytes"]);
}

async fn each_owner_gets_one_scan_at_a_time(on: Backend) {
    let (_fresh, store) = on.store().await;
    for name in ["a1", "a2", "b1"] {
        let bucket = Bucket::create(store.clone(), name).await;
        bucket.set_rules(&[rule("", Expiration::Days(1))]).await;
    }
    store.run("UPDATE vaults SET owner = SUBSTR(name, 1, 1)").await;
    assert_eq!(store.buckets_to_expire(1).await.unwrap().len(), 2);
}

async fn a_postponed_scan_lets_the_owners_next_bucket_run(on: Backend) {
    let (_fresh, store) = on.store().await;
    for name in ["a1", "a2"] {
        Bucket::create(store.clone(), name).await;
    }
    store.run("UPDATE vaults SET owner = 'a', lifecycle = 'undecodable'").await;
    let failing = store.buckets_to_expire(1).await.unwrap().remove(0);
    assert!(store.find_expired_objects(&failing, 1, 10).await.is_err());

    let fence = store.take_job("s3_lifecycle", "test", Duration::ZERO).await.unwrap().unwrap();
    store.postpone_expiry_scan(&failing, 2, fence).await.unwrap();
    assert_ne!(store.buckets_to_expire(1).await.unwrap()[0], failing);
    assert_eq!(store.buckets_to_expire(2).await.unwrap(), [failing]);
}
