use wcdn_proto::pb::admin::v1::VersionState;

use super::{Bucket, if_match, if_none_match};
use crate::{
    db::states::with_states,
    s3::model::{ListQuery, ObjectFilter, ObjectRefused},
    testing::{Backend, StoreExt as _, on_both},
};

on_both!(
    listings_omit_expired_objects_and_their_prefixes,
    an_expired_object_is_stored_again,
    a_failed_object_is_absent_once_its_bytes_are_lost,
    the_stored_version_behind_a_lost_upload_keeps_the_bucket,
    an_object_with_a_missing_spool_entry_is_absent_until_it_is_replaced,
);

impl Bucket {
    /// Certifies the pending objects at a cost, and marks them as expired.
    async fn expire_on_walrus(&self) {
        self.certify().await;
        let expire = "UPDATE blobs SET state = 5, cost_frost = 7, estimated_cost_frost = 3";
        self.store.run(expire).await;
    }
}

async fn listings_omit_expired_objects_and_their_prefixes(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    for key in ["a", "gone/a", "kept/a", "u\u{308}"] {
        bucket.put(key, 1).await;
    }
    bucket.expire_on_walrus().await;
    assert!(!bucket.store.has_objects(&bucket.vault).await.unwrap());
    bucket.put("kept/b", 2).await;
    bucket.put_marker("marker/").await;

    let query = ListQuery { delimiter: "/".into(), limit: 2, ..ListQuery::default() };
    let page = bucket.store.list_objects(&bucket.vault, &query).await.unwrap();
    assert_eq!(page.common_prefixes, ["kept/", "marker/"]);
    assert_eq!((page.objects.len(), page.next), (0, None));

    let query = ListQuery { limit: 9, ..ListQuery::default() };
    let absent = bucket.store.list_filtered_objects(&bucket.vault, &query, ObjectFilter::Absent);
    let keys: Vec<String> = absent.await.unwrap().objects.into_iter().map(|it| it.key).collect();
    assert_eq!(keys, ["a", "gone/a", "kept/a", "u\u{308}"]);
}

async fn an_expired_object_is_stored_again(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    bucket.put("a", 1).await;
    bucket.expire_on_walrus().await;
    assert!(bucket.find("a").await.unwrap().is_absent());
    assert_eq!(bucket.put_if("a", 1, if_match("e1")).await.unwrap_err(), ObjectRefused::NoSuchKey);
    assert_eq!(bucket.delete(&[("a", if_match("other"))]).await.results, [Ok(())]);

    let written = bucket.put_if("a", 1, if_none_match("*")).await.unwrap();
    assert!(written.needs_spool);
    let stored = written.object.content.unwrap().version.stored;
    assert_eq!(stored.state, VersionState::Received);
    assert_eq!((stored.cost_frost, stored.estimated_cost_frost), (0, 0));
    assert!(bucket.store.has_objects(&bucket.vault).await.unwrap());
}

async fn a_failed_object_is_absent_once_its_bytes_are_lost(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let is_listed = async || bucket.store.has_objects(&bucket.vault).await.unwrap();
    bucket.put("a", 1).await;
    bucket.store.run("UPDATE blobs SET state = 4, retained = spool, spool = ''").await;
    assert!(is_listed().await);
    assert!(!bucket.find("a").await.unwrap().is_absent());
    let refused = bucket.put_if("a", 1, if_none_match("*")).await.unwrap_err();
    assert_eq!(refused, ObjectRefused::PreconditionFailed);

    bucket.store.run("UPDATE blobs SET retained = ''").await;
    assert!(!is_listed().await);
    assert!(bucket.find("a").await.unwrap().is_absent());
    assert!(!bucket.store.has_recoverable_objects(&bucket.vault).await.unwrap());

    let written = bucket.put_if("a", 1, if_none_match("*")).await.unwrap();
    assert!(written.needs_spool);
    assert_eq!(written.object.content.unwrap().version.stored.state, VersionState::Received);
    assert!(is_listed().await);
}

async fn the_stored_version_behind_a_lost_upload_keeps_the_bucket(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    bucket.put("a", 1).await;
    bucket.certify().await;
    bucket.put("a", 2).await;
    bucket.store.run("UPDATE blobs SET state = 4, spool = '' WHERE state = 1").await;
    assert!(!bucket.store.has_objects(&bucket.vault).await.unwrap());
    assert!(bucket.store.has_recoverable_objects(&bucket.vault).await.unwrap());

    let expire =
        with_states!("UPDATE blobs SET state = {blob.expired} WHERE state = {blob.failed}");
    bucket.store.run(expire).await;
    assert!(!bucket.store.has_objects(&bucket.vault).await.unwrap());
    assert!(bucket.store.has_recoverable_objects(&bucket.vault).await.unwrap());
}

async fn an_object_with_a_missing_spool_entry_is_absent_until_it_is_replaced(on: Backend) {
    // With a planned location, the row keeps its entry for a search on Walrus.
    let pending = "UPDATE blobs SET content = id";
    let failed = "UPDATE blobs SET content = id, state = 4, retained = spool, spool = ''";
    for setup in [pending, failed] {
        let (_fresh, bucket) = Bucket::open(on).await;
        let store = &bucket.store;
        bucket.put("a", 1).await;
        store.run(setup).await;
        let entry = bucket.find("a").await.unwrap().content.unwrap().spool.unwrap();
        assert_eq!(store.fail_lost_spool_entries(&[entry]).await.unwrap(), 0);

        assert!(!store.has_objects(&bucket.vault).await.unwrap(), "{setup}");
        assert!(bucket.find("a").await.unwrap().is_absent(), "{setup}");
        assert!(store.has_recoverable_objects(&bucket.vault).await.unwrap(), "{setup}");
        let refused = bucket.put_if("a", 1, if_match("e1")).await.unwrap_err();
        assert_eq!(refused, ObjectRefused::NoSuchKey);
        bucket.put_if("a", 2, if_none_match("*")).await.unwrap();
        assert!(store.has_objects(&bucket.vault).await.unwrap());
    }
}
